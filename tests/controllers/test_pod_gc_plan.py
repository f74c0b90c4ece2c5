"""Tests of the decisions in kubesim.controllers.pod_gc."""

from typing import Any

from kubesim.api.stored import Stored
from kubesim.controllers.pod_gc import is_out_of_service, plan_terminated, plan_terminating, with_failure

NOW = "2024-01-13T09:10:00Z"


def pod(name: str, phase: str, minute: int = 0, **more: Any) -> Stored:
    metadata = {"name": name, "namespace": "default", "creationTimestamp": f"2024-01-13T09:{minute:02d}:00Z"}
    metadata |= {key: value for key, value in more.items() if key == "deletionTimestamp"}
    status = {"phase": phase} | {key: value for key, value in more.items() if key == "reason"}
    return Stored(1, {"metadata": metadata, "spec": {}, "status": status})


def node(ready: str, *keys: str) -> Stored:
    spec = {"taints": [{"key": key, "effect": "NoExecute"} for key in keys]}
    return Stored(
        1, {"metadata": {"name": "n"}, "spec": spec, "status": {"conditions": [{"type": "Ready", "status": ready}]}}
    )


def names(pods: list[Stored]) -> list[str]:
    return [stored.name for stored in pods]


def test_terminated_pods_beyond_the_limit_are_deleted_evicted_ones_first_then_the_oldest() -> None:
    pods = [
        pod("young", "Succeeded", 5),
        pod("old", "Failed", 1),
        pod("evicted", "Failed", 9, reason="Evicted"),
        pod("alive", "Running", 0),
    ]
    assert names(plan_terminated(pods, 1)) == ["evicted", "old"]
    assert plan_terminated(pods, 3) == []


def test_terminating_pods_are_deleted_oldest_first() -> None:
    pods = [
        pod("b", "Pending", 2, deletionTimestamp=NOW),
        pod("a", "Pending", 1, deletionTimestamp=NOW),
        pod("c", "Pending", 0),
    ]
    assert names(plan_terminating(pods)) == ["a", "b"]


def test_a_node_is_out_of_service_only_if_it_has_the_taint_and_is_not_ready() -> None:
    assert is_out_of_service(node("Unknown", "node.kubernetes.io/out-of-service"))
    assert not is_out_of_service(node("True", "node.kubernetes.io/out-of-service"))
    assert not is_out_of_service(node("Unknown", "node.kubernetes.io/unreachable"))


def test_a_pod_is_marked_failed_before_its_deletion_unless_it_has_terminated() -> None:
    """An owner that counts its Pods, such as a Job, must see the final phase of each one."""
    failed = with_failure(pod("p", "Running"), "PodGC: node no longer exists", NOW)
    assert failed["status"]["phase"] == "Failed"
    (condition,) = failed["status"]["conditions"]
    assert (condition["type"], condition["reason"]) == ("DisruptionTarget", "DeletionByPodGC")
    assert "conditions" not in with_failure(pod("p", "Pending"), "", NOW)["status"]
    done = pod("p", "Succeeded")
    assert with_failure(done, "PodGC: node no longer exists", NOW) is done.object
