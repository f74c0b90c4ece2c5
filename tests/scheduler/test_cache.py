"""The scheduler cache: assumed Pods, their confirmation, and incremental snapshots."""

from collections.abc import Callable

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

HALF = {"cpu": "500m", "memory": "1Gi"}


@pytest.fixture
def cache(node: Callable[..., Stored]) -> SchedulerCache:
    cache = SchedulerCache()
    cache.set_node(node("n1").view(Node))
    cache.set_node(node("n2").view(Node))
    return cache


def test_an_assumed_pod_is_counted_on_its_node_immediately(cache: SchedulerCache, info: Callable[..., PodInfo]) -> None:
    pod = info("a", requests=HALF)
    cache.assume_pod(pod, "n1")
    assert cache.nodes["n1"].requested == {"cpu": 500, "memory": 1024**3}
    assert cache.is_assumed(pod.uid)


def test_the_informer_confirms_without_counting_twice(cache: SchedulerCache, info: Callable[..., PodInfo]) -> None:
    cache.assume_pod(info("a", requests=HALF), "n1")
    confirmed = info("a", requests=HALF, node="n1", revision=2)
    cache.add_pod(confirmed, "n1")
    assert cache.nodes["n1"].requested["cpu"] == 500
    assert cache.pod(confirmed.uid) is confirmed
    assert not cache.is_assumed(confirmed.uid)
    cache.forget_pod(confirmed.uid)  # Too late: it is a fact now.
    assert cache.node_of(confirmed.uid) == "n1"


def test_forgetting_an_assumed_pod_releases_its_resources(cache: SchedulerCache, info: Callable[..., PodInfo]) -> None:
    pod = info("a", requests=HALF, ports=[{"hostPort": 80}])
    cache.assume_pod(pod, "n1")
    cache.forget_pod(pod.uid)
    n1 = cache.nodes["n1"]
    assert (n1.requested, n1.pods, n1.ports, n1.non_zero_cpu) == ({}, {}, {}, 0)


def test_an_assumed_pod_moves_to_the_node_that_the_informer_reports(
    cache: SchedulerCache, info: Callable[..., PodInfo]
) -> None:
    cache.assume_pod(info("a", requests=HALF), "n1")
    cache.add_pod(info("a", requests=HALF, node="n2", revision=2), "n2")
    assert cache.nodes["n1"].requested == {}
    assert cache.nodes["n2"].requested["cpu"] == 500


def test_pods_of_a_deleted_node_stay_in_the_cache(
    cache: SchedulerCache, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    """The node can return before its Pods are deleted, and must not look empty then."""
    pod = info("a", requests=HALF, node="n1")
    cache.add_pod(pod, "n1")
    cache.remove_node("n1")
    snapshot = Snapshot()
    cache.update_snapshot(snapshot)
    assert list(snapshot.index) == ["n2"]
    cache.set_node(node("n1").view(Node))
    cache.update_snapshot(snapshot)
    assert snapshot.get("n1").requested["cpu"] == 500
    cache.remove_node("n1")
    cache.remove_pod(pod.uid)
    assert list(cache.nodes) == ["n2"]
    cache.remove_node("n1")  # Nothing left to remove.


def test_a_heartbeat_changes_nothing(cache: SchedulerCache, node: Callable[..., Stored]) -> None:
    def send_heartbeat(time: str) -> None:
        status = node("n1").object["status"] | {"conditions": [{"type": "Ready", "lastHeartbeatTime": time}]}
        cache.set_node(Stored(2, node("n1").object | {"status": status}).view(Node))

    send_heartbeat("2026-01-01T00:00:00Z")
    snapshot = Snapshot()
    cache.update_snapshot(snapshot)
    position, generation = snapshot.changes.position, cache.nodes["n1"].generation
    send_heartbeat("2026-01-01T00:05:00Z")
    cache.update_snapshot(snapshot)
    assert (snapshot.changes.position, cache.nodes["n1"].generation) == (position, generation)


def test_a_snapshot_update_touches_only_what_changed(cache: SchedulerCache, info: Callable[..., PodInfo]) -> None:
    snapshot = Snapshot()
    cache.update_snapshot(snapshot)
    position, layout = snapshot.changes.position, snapshot.layout
    cache.assume_pod(info("a"), "n2")
    cache.update_snapshot(snapshot)
    assert list(snapshot.changes.since(position)) == [snapshot.index["n2"]]
    assert snapshot.layout == layout


def test_labels_that_binding_copies_from_the_node_change_only_groups(
    cache: SchedulerCache, info: Callable[..., PodInfo]
) -> None:
    cache.assume_pod(info("a", labels={"app": "a"}), "n1")
    snapshot = Snapshot()
    cache.update_snapshot(snapshot)
    position, groups = snapshot.changes.position, snapshot.group_changes.position
    labels = {"app": "a", "topology.kubernetes.io/zone": "z"}
    cache.add_pod(info("a", labels=labels, node="n1", revision=2), "n1")
    cache.update_snapshot(snapshot)
    assert list(snapshot.changes.since(position)) == []
    assert list(snapshot.group_changes.since(groups)) == [snapshot.index["n1"]]
    assert [group.labels for group in cache.nodes["n1"].groups] == [labels]
    cache.add_pod(info("a", labels={"app": "b"}, node="n1", revision=3), "n1")
    cache.update_snapshot(snapshot)
    assert list(snapshot.changes.since(position)) == [snapshot.index["n1"]]


def test_a_status_update_of_a_pod_is_no_change(cache: SchedulerCache, info: Callable[..., PodInfo]) -> None:
    cache.add_pod(info("a", node="n1"), "n1")
    generation = cache.nodes["n1"].generation
    cache.add_pod(info("a", node="n1", phase="Running", revision=2), "n1")
    assert cache.nodes["n1"].generation == generation


@settings(deadline=None)
@given(
    steps=st.lists(st.tuples(st.sampled_from(["assume", "forget", "add", "remove"]), st.integers(0, 3)), max_size=30)
)
def test_the_totals_of_a_node_always_equal_the_sum_of_its_pods(
    node: Callable[..., Stored], info: Callable[..., PodInfo], steps: list[tuple[str, int]]
) -> None:
    cache = SchedulerCache()
    for name in ("n0", "n1"):
        cache.set_node(node(name).view(Node))
    for step, number in steps:
        pod = info(f"p{number}", requests={"cpu": f"{number}00m"}, ports=[{"hostPort": 80 + number}])
        match step:
            case "assume" if not cache.node_of(pod.uid):
                cache.assume_pod(pod, f"n{number % 2}")
            case "forget":
                cache.forget_pod(pod.uid)
            case "add":
                cache.add_pod(pod, f"n{(number + len(steps)) % 2}")
            case "remove":
                cache.remove_pod(pod.uid)
    for place in cache.nodes.values():
        assert place.requested.get("cpu", 0) == sum(pod.shape.requests["cpu"] for pod in place.pods.values())
        assert place.non_zero_cpu == sum(pod.shape.non_zero_cpu for pod in place.pods.values())
        assert len(place.ports) == len(place.pods)
