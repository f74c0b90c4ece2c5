"""The order of nodes, and the log of changes."""

from collections.abc import Callable

from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler import snapshot as module
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.snapshot import Snapshot


def infos(node: Callable[..., Stored], zones: dict[str, str]) -> list[NodeInfo]:
    return [
        NodeInfo(name, node(name, labels={"topology.kubernetes.io/zone": zone} if zone else {}).view(Node))
        for name, zone in zones.items()
    ]


def test_nodes_are_ordered_round_robin_across_zones(node: Callable[..., Stored]) -> None:
    nodes = infos(node, {"a1": "a", "a2": "a", "a3": "a", "b1": "b", "x": "", "b2": "b"})
    assert [info.name for info in Snapshot(nodes).nodes] == ["a1", "b1", "x", "a2", "b2", "a3"]


def test_the_log_returns_the_changes_since_a_position(node: Callable[..., Stored]) -> None:
    snapshot = Snapshot(infos(node, {"a": "", "b": "", "c": ""}))
    position = snapshot.changes.position
    snapshot.touch({"b": True, "unknown": True, "c": False})
    assert list(snapshot.changes.since(position)) == [1]
    assert list(snapshot.changes.since(snapshot.changes.position)) == []
    assert list(snapshot.group_changes.since(0)) == [1, 2]


def test_the_log_reports_that_a_reader_fell_too_far_behind(node: Callable[..., Stored], monkeypatch) -> None:
    monkeypatch.setattr(module, "CHANGES_MIN", 4)
    snapshot = Snapshot(infos(node, {"a": ""}))
    start = snapshot.changes.position
    for _ in range(5):
        snapshot.touch({"a": True})
    assert snapshot.changes.since(start) is None
    assert snapshot.changes.position == start + 5
    assert list(snapshot.changes.since(snapshot.changes.position - 1)) == [0]


def test_adding_a_node_changes_the_layout(node: Callable[..., Stored]) -> None:
    snapshot = Snapshot(infos(node, {"a": ""}))
    layout, position = snapshot.layout, snapshot.changes.position
    snapshot.rebuild(infos(node, {"b": "", "a": ""}))
    assert snapshot.layout > layout
    assert (snapshot.index["a"], snapshot.get("zzz"), len(snapshot)) == (1, None, 2)
    assert snapshot.changes.position == position


def test_images_are_counted_over_the_nodes(node: Callable[..., Stored]) -> None:
    nodes = [NodeInfo(n, node(n, images={"nginx": 1} if n != "c" else {"db": 1}).view(Node)) for n in "abc"]
    snapshot = Snapshot(nodes)
    version = snapshot.images_version
    assert snapshot.image_nodes == {"nginx": 2, "db": 1}
    snapshot.count_images()
    assert snapshot.images_version > version


def test_the_deprecated_zone_label_also_defines_a_zone(node: Callable[..., Stored]) -> None:
    labelled = node("a", labels={"failure-domain.beta.kubernetes.io/zone": "east"})
    assert NodeInfo("a", labelled.view(Node)).zone == ("", "east")
