"""Tests of kubesim.controllers.node_lifecycle.health."""

from typing import Any

from kubesim.api.stored import Stored
from kubesim.controllers.node_lifecycle.health import NodeHealth, new_node_health, plan_node_health
from kubesim.flags.configuration import NodeLifecycleConfiguration

SECOND = 1_000_000_000
CREATED = "2024-01-13T09:00:00Z"
UNIX_OFFSET_NS = 1_705_136_400 * SECOND  # CREATED is virtual time 0.
NOW = "2024-01-13T09:01:00Z"


def node(ready: str | None = "True", heartbeat: str = CREATED, **pressure: str) -> Stored:
    conditions: list[dict[str, Any]] = [
        {"type": type_, "status": status, "reason": "KubeletSaysSo", "message": "well", "lastHeartbeatTime": heartbeat,
         "lastTransitionTime": CREATED}
        for type_, status in {**pressure, **({"Ready": ready} if ready else {})}.items()
    ]  # fmt: skip
    metadata = {"name": "node-1", "uid": "u", "creationTimestamp": CREATED}
    return Stored(1, {"metadata": metadata, "spec": {}, "status": {"conditions": conditions}})


def lease(renewed: str) -> Stored:
    return Stored(2, {"metadata": {"name": "node-1", "namespace": "kube-node-lease"}, "spec": {"renewTime": renewed}})


def watched(stored: Stored, at_seconds: int = 0) -> NodeHealth:
    health = new_node_health(stored, at_seconds * SECOND, UNIX_OFFSET_NS, NodeLifecycleConfiguration())
    health.observe_node(stored, at_seconds * SECOND)
    return health


def test_the_grace_period_expires_after_exactly_50_seconds_without_a_heartbeat() -> None:
    """The grace period of v1.36 is 50 s, counted from when the controller observed the last heartbeat."""
    health = watched(node(), at_seconds=5)
    assert plan_node_health(health, 55 * SECOND - 1, NOW) is None
    assert plan_node_health(health, 55 * SECOND, NOW) is not None


def test_only_a_renewed_lease_counts_as_a_heartbeat() -> None:
    health = watched(node())
    health.observe_lease(lease("2024-01-13T09:00:10.000000Z"), 12 * SECOND)
    assert health.deadline_ns == 62 * SECOND
    health.observe_lease(lease("2024-01-13T09:00:10.000000Z"), 30 * SECOND)
    assert health.deadline_ns == 62 * SECOND
    health.observe_lease(None, 31 * SECOND)  # Deleted: no sign of life, and no reason to forget the last one.
    assert health.deadline_ns == 62 * SECOND


def test_the_kubelets_clock_does_not_matter() -> None:
    """The kubelet's timestamps are only compared with each other."""
    health = watched(node(), at_seconds=100)
    health.observe_lease(lease("1999-12-31T23:59:00.000000Z"), 110 * SECOND)
    health.observe_lease(lease("1999-12-31T23:59:10.000000Z"), 120 * SECOND)
    assert health.deadline_ns == 170 * SECOND


def test_a_new_heartbeat_time_in_the_status_counts_as_a_heartbeat() -> None:
    health = watched(node())
    health.observe_node(node(heartbeat="2024-01-13T09:00:40Z"), 41 * SECOND)
    assert health.deadline_ns == 91 * SECOND


def test_all_conditions_that_the_kubelet_posts_become_unknown() -> None:
    """The kubelet does not write NetworkUnavailable, so that condition stays."""
    stored = node(MemoryPressure="False", NetworkUnavailable="False")
    update = plan_node_health(watched(stored), 50 * SECOND, NOW)
    assert update is not None
    conditions = {condition["type"]: condition for condition in update["status"]["conditions"]}
    assert conditions["Ready"] == {
        "type": "Ready",
        "status": "Unknown",
        "reason": "NodeStatusUnknown",
        "message": "Kubelet stopped posting node status.",
        "lastHeartbeatTime": CREATED,
        "lastTransitionTime": NOW,
    }
    assert conditions["MemoryPressure"]["reason"] == "NodeStatusUnknown"
    assert conditions["NetworkUnavailable"]["status"] == "False"
    assert conditions["DiskPressure"]["reason"] == "NodeStatusNeverUpdated"
    assert conditions["DiskPressure"]["message"] == "Kubelet never posted node status."
    assert stored.object["status"]["conditions"][0]["status"] == "False"  # What came from the cache is untouched.


def test_a_node_whose_kubelet_never_posted_gets_a_minute_from_its_creation() -> None:
    health = watched(node(ready=None), at_seconds=20)
    assert plan_node_health(health, 60 * SECOND - 1, NOW) is None
    update = plan_node_health(health, 60 * SECOND, NOW)
    assert update is not None
    assert {condition["reason"] for condition in update["status"]["conditions"]} == {"NodeStatusNeverUpdated"}


def test_conditions_that_are_already_unknown_are_not_written_again() -> None:
    health = watched(node("Unknown"))
    assert plan_node_health(health, 500 * SECOND, NOW) is None


def test_removing_the_ready_condition_is_not_a_heartbeat() -> None:
    health = watched(node())
    for second in (30, 35):
        health.observe_node(node(ready=None), second * SECOND)
    assert health.deadline_ns == 60 * SECOND
