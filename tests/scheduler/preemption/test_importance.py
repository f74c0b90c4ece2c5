"""Which Pods are spared first."""

from collections.abc import Callable

from kubesim.api.stored import Stored
from kubesim.scheduler.pod_info import PodInfo, PodShapes
from kubesim.scheduler.preemption.importance import get_earliest_pod_start_time, sort_by_importance

MakePod = Callable[..., Stored]
MORNING, NOON = "2026-01-01T06:00:00Z", "2026-01-01T12:00:00Z"


def started(pod: MakePod, name: str, since: str, priority: int = 0) -> PodInfo:
    stored = pod(name, priority=priority)
    return PodShapes().pod_info(Stored(1, {**stored.object, "status": {"phase": "Running", "startTime": since}}))


def names(pods: list[PodInfo]) -> list[str]:
    return [pod.name for pod in pods]


def test_pods_are_sorted_by_priority_and_then_by_start_time(pod: MakePod) -> None:
    pods = [started(pod, "late", NOON), started(pod, "early", MORNING), started(pod, "high", NOON, priority=5)]
    assert names(sort_by_importance(pods)) == ["high", "early", "late"]


def test_pods_that_have_not_started_come_last_and_keep_their_order(pod: MakePod) -> None:
    pods = [started(pod, name, "") for name in ("b", "c", "a")]
    assert names(sort_by_importance([*pods, started(pod, "running", NOON)])) == ["running", "b", "c", "a"]


def test_the_earliest_start_time_considers_only_the_highest_priority_victims(pod: MakePod) -> None:
    victims = [started(pod, "a", NOON, priority=3), started(pod, "b", MORNING, priority=1)]
    assert get_earliest_pod_start_time(victims) == NOON
