"""Which Pods a ReplicaSet deletes first."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.controllers.pod_ranking import (
    DELETION_COST_ANNOTATION,
    Candidate,
    Rank,
    age_bucket,
    compare,
    deletion_cost,
    get_pods_to_delete,
)
from kubesim.sim import parse_timestamp
from tests.decided import deciding

NOW = parse_timestamp("2024-01-13T10:00:00Z")


def pod(
    uid: str, *, node: str = "n1", phase: str = "Running", ready: str = "2024-01-13T09:00:00Z", cost: str = "",
    restarts: int = 0, created: str = "2024-01-13T09:00:00Z", deleted: str = "",
) -> Stored:  # fmt: skip
    """A Pod; `ready` is since when, "" means not ready."""
    metadata: dict[str, Any] = {"name": uid, "namespace": "default", "uid": uid, "creationTimestamp": created}
    if cost:
        metadata["annotations"] = {DELETION_COST_ANNOTATION: cost}
    if deleted:
        metadata["deletionTimestamp"] = deleted
    condition = {"type": "Ready", "status": "True" if ready else "False", "lastTransitionTime": ready or created}
    statuses = [{"name": "c", "restartCount": restarts}]
    status = {"phase": phase, "conditions": [condition], "containerStatuses": statuses}
    return Stored(1, {"metadata": metadata, "spec": {"nodeName": node}, "status": status})


def pods_to_delete(pods, count, related, now) -> list[Stored]:
    return [victim.pod for victim in get_pods_to_delete(pods, count, related, now, owner="ReplicaSet web", desired=1)]


@pytest.mark.parametrize(
    ("rule", "victim", "values"),
    [
        ("pod-ranking.unscheduled", pod("z", node=""), {}),
        ("pod-ranking.phase", pod("z", phase="Pending"), {}),
        ("pod-ranking.not-ready", pod("z", ready=""), {}),
        ("pod-ranking.deletion-cost", pod("z", cost="-5"), {"cost": -5, "kept_cost": 0}),
        ("pod-ranking.crowded-node", pod("z", node="n2"), {"on_node": 2, "kept_on_node": 1}),
        ("pod-ranking.ready-time", pod("z", ready="2024-01-13T09:59:00Z"), {}),
        ("pod-ranking.restarts", pod("z", restarts=2), {"restarts": 2, "kept_restarts": 0}),
        ("pod-ranking.newer", pod("z", created="2024-01-13T09:59:00Z"), {}),
        ("pod-ranking.tie", pod("a"), {}),
    ],
)
async def test_the_decision_names_the_criterion(sim, rule, victim, values) -> None:
    pods = [pod("kept"), victim]
    related = [*pods, pod("sibling", node="n2")]
    (selected,) = get_pods_to_delete(pods, 1, related, NOW, owner="ReplicaSet web", desired=1)
    assert selected.pod is victim
    sim.decisions.record("test", "Pod default/victim", selected.decision)
    deciding(sim, "Pod default/victim", rule, kept="kept", actual=2, desired=1, **values)


def order(*pods: Stored) -> list[str]:
    """The uids of the Pods in the order in which they would go."""
    related = list(pods)
    return [pods_to_delete(pods, count, related, NOW)[-1].uid for count in range(1, len(pods))]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        pytest.param(pod("z", node="", phase="Pending", ready=""), pod("a", ready=""), id="not assigned"),
        pytest.param(pod("z", phase="Pending", ready=""), pod("a", ready=""), id="pending"),
        pytest.param(pod("z", phase="Unknown"), pod("a"), id="unknown phase before running"),
        pytest.param(pod("z", ready=""), pod("a"), id="not ready"),
        pytest.param(pod("z", cost="-5"), pod("a"), id="cheap by annotation"),
        pytest.param(pod("z"), pod("a", cost="100"), id="the other is dear by annotation"),
        pytest.param(pod("z", ready="2024-01-13T09:59:00Z"), pod("a"), id="ready for a short time"),
        pytest.param(pod("z", restarts=3), pod("a"), id="restarted more often"),
        pytest.param(pod("z", created="2024-01-13T09:59:00Z"), pod("a"), id="younger"),
        pytest.param(pod("a"), pod("z"), id="all alike, so the uid decides"),
        pytest.param(pod("a"), pod("z", ready="2024-01-13T09:05:00Z"), id="ages alike in log2, so the uid decides"),
        pytest.param(
            pod("a"), pod("z", ready="2024-01-13T09:05:00Z", restarts=9), id="ages alike but not equal: uid at once"
        ),
    ],
)
def test_each_criterion_decides_when_all_before_it_are_equal(first: Stored, second: Stored) -> None:
    assert order(first, second) == [first.uid]
    assert order(second, first) == [first.uid]


def test_a_pod_that_shares_its_node_with_siblings_is_deleted_before_a_younger_one() -> None:
    alone = pod("alone", node="n1", ready="2024-01-13T09:59:59Z")
    crowded = [pod(f"crowd-{number}", node="n2") for number in range(2)]
    assert order(alone, *crowded) == ["crowd-0", "crowd-1"]


def test_siblings_of_other_replica_sets_count_and_terminated_ones_do_not() -> None:
    """The old and the new ReplicaSet of a Deployment are spread over the nodes together."""
    one, two = pod("a", node="n1"), pod("b", node="n2")
    sibling = pod("c", node="n2")
    leaving = pod("d", node="n1", deleted="2024-01-13T09:59:00Z")
    ended = pod("e", node="n1", phase="Failed")
    assert pods_to_delete([one, two], 1, [one, two, sibling, leaving, ended], NOW) == [two]


def test_pods_are_not_ranked_when_all_of_them_are_deleted() -> None:
    pods = [pod("b"), pod("a")]
    assert pods_to_delete(pods, 5, pods, NOW) == pods


@pytest.mark.parametrize(
    ("text", "cost"),
    [
        ("7", 7),
        ("-7", -7),
        ("", 0),
        ("007", 0),
        ("-007", -7),
        ("-2147483648", -(2**31)),
        ("2147483647", 2**31 - 1),
        ("+7", 0),
        ("x", 0),
        ("2147483648", 0),
    ],
)
def test_a_deletion_cost_must_be_a_plain_number_of_32_bits(text: str, cost: int) -> None:
    assert deletion_cost(pod("a", cost=text).view(Pod)) == cost


def test_ages_fall_into_buckets_of_powers_of_two_nanoseconds() -> None:
    assert age_bucket(NOW, NOW) == -1
    assert age_bucket(NOW - 3000, NOW) == age_bucket(NOW - 3600, NOW) == 41
    assert age_bucket(NOW - 60, NOW) == 35


candidates = st.builds(
    Candidate,
    st.builds(Rank, st.booleans(), st.integers(0, 2), st.booleans(), st.integers(-1, 1), st.integers(-2, 0)),
    st.sampled_from([None, NOW - 3600, NOW - 3500, NOW - 10]),
    st.tuples(st.integers(0, 2), st.integers(0, 1)),
    st.sampled_from([NOW - 3600, NOW - 3500, NOW - 10]),
    st.uuids().map(str),
)


@given(candidates, candidates)
def test_any_two_different_pods_have_a_strict_order(first: Candidate, second: Candidate) -> None:
    """The ranking has no ties, so a run is repeatable."""
    if first.uid == second.uid:
        return
    forth, back = compare(first, second, NOW), compare(second, first, NOW)
    assert forth != 0
    assert (forth < 0) == (back > 0)


@given(st.lists(candidates, min_size=3, max_size=3, unique_by=lambda candidate: candidate.uid))
def test_the_ranking_is_transitive_when_ready_times_are_equal(three: list[Candidate]) -> None:
    first, second, third = (candidate._replace(ready_since=NOW - 60) for candidate in three)
    if compare(first, second, NOW) < 0 and compare(second, third, NOW) < 0:
        assert compare(first, third, NOW) < 0


@given(st.permutations(range(6)), st.lists(candidates, min_size=6, max_size=6, unique_by=lambda one: one.uid))
def test_the_ranking_does_not_depend_on_the_order_of_the_cache(shuffled: list[int], six: list[Candidate]) -> None:
    pods = [pod(one.uid, cost=str(one.rank.deletion_cost), restarts=one.restarts[0]) for one in six]
    again = [pods[index] for index in shuffled]
    assert pods_to_delete(pods, 3, pods, NOW) == pods_to_delete(again, 3, again, NOW)
