"""Nominated nodes."""

from collections.abc import Callable
from typing import Any

from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.queue.nominator import Nominator

Make = Callable[..., PodInfo]


def promised(info: Make, name: str, node: str, **kwargs: Any) -> PodInfo:
    pod = info(name, **kwargs)
    stored = type(pod.stored)(2, {**pod.stored.object, "status": {"phase": "Pending", "nominatedNodeName": node}})
    return pod.renewed(stored)


def test_a_nominated_pod_counts_against_other_pods_of_equal_or_lower_priority(info: Make) -> None:
    nominator, waiting = Nominator(), info("waiting", priority=10)
    nominator.nominate(waiting, "node-1")
    assert nominator.competing_pods(info("low", priority=0), "node-1") == [waiting]
    assert nominator.competing_pods(info("equal", priority=10), "node-1") == [waiting]
    assert nominator.competing_pods(info("high", priority=11), "node-1") == []
    assert nominator.competing_pods(waiting, "node-1") == []
    assert nominator.competing_pods(info("low"), "node-2") == []


def test_a_nomination_survives_a_pod_update_that_does_not_include_it_yet(info: Make) -> None:
    """Another update can arrive between the nomination and its watch event."""
    nominator, pod = Nominator(), info("web")
    nominator.nominate(pod, "node-1")
    nominator.update(pod, info("web", labels={"a": "b"}))
    assert nominator.node_of("uid-web") == "node-1"
    nominator.update(promised(info, "web", "node-1"), info("web"))
    assert nominator.node_of("uid-web") == ""
    assert len(nominator) == 0


def test_a_new_scheduler_reads_nominations_from_the_pod_status(info: Make) -> None:
    nominator = Nominator()
    nominator.add_from_status(promised(info, "web", "node-2"))
    assert [pod.name for pod in nominator.nominated_pods_for_node("node-2")] == ["web"]
    nominator.forget("uid-web")
    assert nominator.nominated_pods_for_node("node-2") == ()
