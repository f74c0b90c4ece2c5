"""What a ReplicaSet needs, decided from Pods alone."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.controllers.replica_set import BURST_REPLICAS, IN_SYNC, SCALE_DOWN, SCALE_UP, ReplicaPlan, plan_replicas
from kubesim.controllers.replica_set_status import ReplicaCounts, calculate_status, count_replicas, failure_conditions
from kubesim.sim import parse_timestamp

NOW = parse_timestamp("2024-01-13T10:00:00Z")


def pod(name: str, ready_since: str = "", labels: dict[str, str] | None = None) -> Stored:
    """A running Pod, ready since then or not at all."""
    metadata = {"name": name, "namespace": "default", "uid": name, "creationTimestamp": "2024-01-13T09:00:00Z"}
    condition = {"type": "Ready", "status": "True", "lastTransitionTime": ready_since}
    status: dict[str, Any] = {"phase": "Running", "conditions": [condition] if ready_since else []}
    return Stored(1, {"metadata": {**metadata, "labels": labels or {}}, "spec": {"nodeName": "n1"}, "status": status})


def pods(count: int) -> list[Stored]:
    return [pod(f"p{number:04d}") for number in range(count)]


def test_the_plan_creates_missing_pods_and_deletes_surplus_ones() -> None:
    three = pods(3)
    assert plan_replicas("ReplicaSet web", 3, three, list, NOW) == ReplicaPlan(IN_SYNC(desired=3, actual=3))
    assert plan_replicas("ReplicaSet web", 5, three, list, NOW) == ReplicaPlan(
        SCALE_UP(desired=5, actual=3, count=2), create=2
    )
    down = SCALE_DOWN(desired=1, actual=3, count=2)
    plan = plan_replicas("ReplicaSet web", 1, three, lambda: three, NOW)
    assert plan.decision == down
    assert [victim.pod for victim in plan.delete] == three[:2]


def test_one_step_creates_or_deletes_at_most_500() -> None:
    assert plan_replicas("ReplicaSet web", 5000, [], list, NOW).create == BURST_REPLICAS
    assert len(plan_replicas("ReplicaSet web", 0, pods(501), list, NOW).delete) == BURST_REPLICAS


@given(st.integers(0, 50), st.integers(0, 50))
def test_applying_a_plan_reaches_the_desired_replica_count(desired: int, existing: int) -> None:
    there = pods(existing)
    plan = plan_replicas("ReplicaSet web", desired, there, lambda: there, NOW)
    assert existing + plan.create - len(plan.delete) == desired
    assert not (plan.create and plan.delete)
    assert len({victim.pod.uid for victim in plan.delete}) == len(plan.delete)


def test_a_pod_is_available_once_it_was_ready_for_long_enough() -> None:
    active = [pod("a", "2024-01-13T09:59:50Z"), pod("b", "2024-01-13T09:59:57Z"), pod("c")]
    counts = count_replicas(active, 0, {}, 10, NOW)
    assert counts == ReplicaCounts(3, 3, 2, 1, 0, 7.0, active[2:])
    assert count_replicas(active, 0, {}, 0, NOW) == ReplicaCounts(3, 3, 2, 2, 0, None, active[2:])


def test_fully_labeled_pods_carry_all_labels_of_the_template() -> None:
    active = [pod("a", labels={"app": "web", "tier": "x", "more": "y"}), pod("b", labels={"app": "web"})]
    assert count_replicas(active, 2, {"app": "web", "tier": "x"}, 0, NOW).fully_labeled == 1


def test_the_status_omits_zero_counts_but_always_has_replicas() -> None:
    """This matches the first status that a real cluster writes."""
    empty = calculate_status(ReplicaCounts(), 1, (), terminating=True)
    assert empty == {"replicas": 0, "terminatingReplicas": 0, "observedGeneration": 1}
    full = calculate_status(ReplicaCounts(3, 3, 2, 1), 4, (), terminating=False)
    assert list(full) == [
        "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas", "observedGeneration"
    ]  # fmt: skip


def test_the_failure_condition_is_set_once_and_cleared_by_success() -> None:
    """The condition keeps the first message, although later attempts fail with other Pod names."""
    first = failure_conditions((), -2, ValueError("quota"), "2024-01-13T10:00:00Z")
    assert first == [
        {
            "type": "ReplicaFailure", "status": "True", "lastTransitionTime": "2024-01-13T10:00:00Z",
            "reason": "FailedCreate", "message": "quota",
        }
    ]  # fmt: skip
    assert failure_conditions(first, -2, ValueError("other"), "2024-01-13T10:00:09Z") == first
    assert failure_conditions(first, 0, None, "2024-01-13T10:00:09Z") == []


@pytest.mark.parametrize(("surplus", "reason"), [(-1, "FailedCreate"), (1, "FailedDelete")])
def test_the_failure_reason_distinguishes_creation_from_deletion(surplus: int, reason: str) -> None:
    assert failure_conditions((), surplus, ValueError(), "")[0]["reason"] == reason
