"""PodDisruptionBudgets in preemption."""

from collections.abc import Callable
from typing import Any

from kubesim.api.stored import Stored
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.budgets import filter_victims_with_pdb_violation, read_budgets

Make = Callable[..., PodInfo]


def budget(selector: Any, allowed: int, disrupted: dict[str, str] | None = None, namespace: str = "default") -> Stored:
    return Stored(1, {
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "pdb", "namespace": namespace},
        "spec": {"selector": selector}, "status": {"disruptionsAllowed": allowed, "disruptedPods": disrupted or {}},
    })  # fmt: skip


WEB = {"matchLabels": {"app": "web"}}


def violating(pods: list[PodInfo], *budgets: Stored) -> list[str]:
    return [pod.name for pod in filter_victims_with_pdb_violation(pods, read_budgets(budgets))[0]]


def test_victims_beyond_the_allowed_disruptions_violate_the_pdb(info: Make) -> None:
    pods = [info(name, labels={"app": "web"}) for name in ("a", "b", "c")] + [info("other", labels={"app": "db"})]
    assert violating(pods, budget(WEB, 1)) == ["b", "c"]


def test_a_pod_that_violates_one_pdb_does_not_use_up_the_next(info: Make) -> None:
    pods = [info("both", labels={"app": "web", "tier": "front"}), info("front", labels={"tier": "front"})]
    assert violating(pods, budget(WEB, 0), budget({"matchLabels": {"tier": "front"}}, 1)) == ["both"]


def test_a_pod_in_disrupted_pods_is_not_counted_again(info: Make) -> None:
    """disruptedPods lists evictions that the disruption controller has not observed yet."""
    pods = [info(name, labels={"app": "web"}) for name in ("a", "b")]
    assert violating(pods, budget(WEB, 1, {"a": "2026-01-01T00:00:00Z"})) == []


def test_a_pdb_with_a_missing_empty_or_invalid_selector_protects_no_pod(info: Make) -> None:
    """Unlike eviction, preemption treats an empty selector as matching nothing."""
    pods = [info("a", labels={"app": "web"})]
    nonsense = {"matchExpressions": [{"key": "app", "operator": "Like", "values": ["w"]}]}
    assert violating(pods, budget(None, 0), budget({}, 0), budget(nonsense, 0)) == []
    assert violating(pods, budget(WEB, 0, namespace="team-a")) == []
    assert violating([info("bare")], budget({"matchExpressions": [{"key": "x", "operator": "DoesNotExist"}]}, 0)) == []
