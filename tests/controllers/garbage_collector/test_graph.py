"""Tests of kubesim.controllers.owner_graph."""

from typing import Any

from kubesim.api.stored import Stored
from kubesim.controllers.owner_graph import FOREGROUND, NO_WORK, ORPHAN, OwnerGraph

KINDS = {"d": ("apps/v1", "Deployment"), "r": ("apps/v1", "ReplicaSet"), "p": ("v1", "Pod"), "n": ("v1", "Node")}


def thing(uid: str, *owners: str, blocks: bool = True, deleting: str | None = None, phase: str = "") -> Stored:
    """An object; the first letter of its uid says its kind. `deleting`: by which finalizer it is held."""
    api_version, kind = KINDS[uid[0]]
    metadata: dict[str, Any] = {"name": uid, "namespace": "default", "uid": uid}
    if owners:
        metadata["ownerReferences"] = [
            {"apiVersion": KINDS[owner[0]][0], "kind": KINDS[owner[0]][1], "name": owner, "uid": owner,
             "blockOwnerDeletion": blocks}
            for owner in owners
        ]  # fmt: skip
    if deleting is not None:
        metadata |= {"deletionTimestamp": "2024-01-13T09:00:00Z", "finalizers": [deleting] if deleting else []}
    return Stored(1, {"apiVersion": api_version, "kind": kind, "metadata": metadata, "status": {"phase": phase}})


def graph_of(*things: Stored) -> OwnerGraph:
    graph = OwnerGraph()
    for stored in things:
        graph.add_object(stored)
    return graph


def test_removing_an_owner_enqueues_its_dependents() -> None:
    graph = graph_of(thing("r"), thing("p1", "r"), thing("p2", "r"))
    assert list(graph.remove_object("r").to_delete) == ["p1", "p2"]
    assert "r" not in graph.nodes


def test_an_unknown_owner_becomes_a_virtual_node_and_is_enqueued() -> None:
    """Events of different kinds arrive in any order, so the owner may still appear or be long gone."""
    graph = OwnerGraph()
    assert list(graph.add_object(thing("p1", "r")).to_delete) == ["r"]
    assert graph.nodes["r"].is_virtual
    assert list(graph.add_object(thing("r")).to_delete) == []
    assert not graph.nodes["r"].is_virtual
    assert list(graph.nodes["r"].dependents) == ["p1"]


def test_an_owner_that_turns_out_not_to_exist_enqueues_its_dependents() -> None:
    graph = graph_of(thing("p1", "r"))
    assert list(graph.remove_object("r").to_delete) == ["p1"]


def test_an_ordinary_update_enqueues_nothing() -> None:
    graph = graph_of(thing("r"), thing("p1", "r"))
    assert graph.update_object(thing("p1", "r"), thing("p1", "r", phase="Running")) is NO_WORK


def test_foreground_deletion_enqueues_the_dependents_and_waits_for_blocking_ones() -> None:
    """The owner is enqueued too, because it may have no dependents."""
    graph = graph_of(thing("r"), thing("p1", "r"), thing("p2", "r", blocks=False))
    asked = graph.update_object(thing("r"), thing("r", deleting=FOREGROUND))
    assert list(asked.to_delete) == ["p1", "p2", "r"]
    assert [node.identity.uid for node in graph.nodes["r"].blocking_dependents()] == ["p1"]
    assert graph.update_object(thing("r", deleting=FOREGROUND), thing("r", deleting=FOREGROUND, phase="x")) is NO_WORK


def test_a_waiting_owner_is_enqueued_when_a_dependent_is_deleted() -> None:
    graph = graph_of(thing("r", deleting=FOREGROUND), thing("p1", "r"))
    assert list(graph.remove_object("p1").to_delete) == ["r"]


def test_a_waiting_owner_is_enqueued_when_a_dependent_stops_blocking_it() -> None:
    graph = graph_of(thing("r", deleting=FOREGROUND), thing("p1", "r"), thing("p2", "r"))
    assert list(graph.update_object(thing("p1", "r"), thing("p1")).to_delete) == ["r"]
    assert list(graph.update_object(thing("p2", "r"), thing("p2", "r", blocks=False)).to_delete) == ["r"]
    assert list(graph.nodes["r"].dependents) == ["p2"]


def test_orphan_deletion_enqueues_only_the_owner() -> None:
    graph = graph_of(thing("d"), thing("r", "d"))
    asked = graph.update_object(thing("d"), thing("d", deleting=ORPHAN))
    assert (list(asked.to_delete), list(asked.to_orphan)) == ([], ["d"])


def test_deletion_that_began_before_the_collector_started_is_not_missed() -> None:
    graph = OwnerGraph()
    assert list(graph.add_object(thing("d", deleting=ORPHAN)).to_orphan) == ["d"]
    assert list(graph.add_object(thing("r", deleting=FOREGROUND)).to_delete) == ["r"]
    assert graph.nodes["r"].is_deleting_dependents


def test_an_object_with_two_owners_stays_in_the_graph_until_it_is_gone() -> None:
    graph = graph_of(thing("r1"), thing("r2"), thing("p", "r1", "r2"))
    assert list(graph.remove_object("r1").to_delete) == ["p"]
    assert list(graph.nodes["r2"].dependents) == ["p"]


def test_a_cluster_scoped_owner_of_a_namespaced_object_is_found_once_it_is_seen() -> None:
    """The owner is assumed to be in the dependent's namespace until it is observed."""
    graph = graph_of(thing("p", "n"))
    assert graph.nodes["n"].identity.namespace == "default"
    metadata = {"name": "n", "uid": "n"}
    graph.add_object(Stored(1, {"apiVersion": "v1", "kind": "Node", "metadata": metadata}))
    assert graph.nodes["n"].identity.namespace == ""


def test_removing_an_unknown_object_enqueues_nothing() -> None:
    """A delete event can arrive twice."""
    assert OwnerGraph().remove_object("r") is NO_WORK


def test_a_virtual_owner_is_verified_again_when_it_regains_a_dependent() -> None:
    graph = graph_of(thing("p1", "r"))
    graph.remove_object("p1")
    assert list(graph.add_object(thing("p2", "r")).to_delete) == ["r"]
    assert list(graph.add_object(thing("p3", "r")).to_delete) == []
