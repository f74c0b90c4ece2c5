"""The observer publishes every change once, in the order of revisions, at the end of the instant."""

import io
from typing import Any

import pytest

from kubesim.api.custom_resources import rows_of
from kubesim.api.resources import CONFIG_MAPS, CUSTOM_RESOURCE_DEFINITIONS, NODES, PODS, Resource
from kubesim.api.stored import Stored
from kubesim.client.observer import is_heartbeat
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change, RecordingWriter, decode_lines


def config(name: str, color: str = "blue") -> dict[str, object]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"color": color}}


@pytest.mark.cluster(nodes=0)
async def test_a_change_has_the_old_and_the_new_object(cluster: SimCluster) -> None:
    changes: list[Change] = []
    cluster.observer.listen(changes.append)
    await cluster.client.create(CONFIG_MAPS, config("a"), "default")
    await cluster.client.merge_patch(CONFIG_MAPS, "a", {"data": {"color": "red"}}, "default")
    await cluster.client.delete(CONFIG_MAPS, "a", "default")
    await cluster.run_for(1)
    mine = [change for change in changes if change.new.name == "a"]
    assert [change.verb for change in mine] == ["ADDED", "MODIFIED", "DELETED"]
    assert mine[0].old is None
    assert mine[1].old is not None
    assert (mine[1].old.object["data"], mine[1].object["data"]) == ({"color": "blue"}, {"color": "red"})
    assert "default/a" not in cluster.observer.latest["ConfigMap"]


async def test_changes_come_in_the_order_of_their_revisions_across_kinds(cluster: SimCluster) -> None:
    revisions: list[int] = []
    cluster.observer.listen(lambda change: revisions.append(change.revision))
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=5")
    await cluster.run_for(20)
    assert len(revisions) > 50
    assert revisions == sorted(set(revisions))


@pytest.mark.cluster(nodes=0)
async def test_a_listener_can_unsubscribe(cluster: SimCluster) -> None:
    changes: list[Change] = []
    leave = cluster.observer.listen(changes.append)
    leave()
    await cluster.client.create(CONFIG_MAPS, config("a"), "default")
    await cluster.run_for(1)
    assert changes == []


@pytest.mark.cluster(nodes=2)
async def test_existing_objects_can_be_published_as_added(cluster: SimCluster) -> None:
    found = cluster.observer.initial()
    assert all(change.initial and change.verb == "ADDED" for change in found)
    assert {change.new.name for change in found if change.resource is NODES} == {"node-1", "node-2"}
    assert [change.revision for change in found] == sorted(change.revision for change in found)


async def test_a_recording_names_writer_and_cause_and_summarizes_heartbeats(cluster: SimCluster) -> None:
    out = io.BytesIO()
    writer = RecordingWriter(out, cluster.sim.trace, {"scenario": {"name": "x"}})
    cluster.observer.listen(writer.change)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(30)
    cluster.faults.crash("node-2")
    await cluster.run_for(70)
    cluster.faults.restart("node-2")
    await cluster.run_for(30)
    rows = list(decode_lines(out.getvalue().splitlines()))
    assert rows[0] == {"t": 0.0, "meta": {"scenario": {"name": "x"}}}
    bound = next(row for row in rows if row.get("kind") == "Pod" and row["object"]["spec"].get("nodeName"))
    created = next(row for row in rows if row.get("kind") == "Pod" and row["verb"] == "ADDED")
    assert (bound["by"], bound["cause"]) == ("scheduler", [created["rev"]])
    assert bound["object"]["metadata"]["resourceVersion"] == str(bound["rev"])
    assert not [row for row in rows if row.get("kind") == "Lease"]
    (last,) = [row["lease_last"] for row in rows if "lease_last" in row]
    (gap,) = [row["lease_gap"] for row in rows if "lease_gap" in row]
    assert last["node"] == gap["node"] == "node-2"
    assert gap["seconds"] > 70
    assert cluster.all(PODS)


def version(name: str, *, is_current: bool = True) -> dict[str, Any]:
    schema = {"openAPIV3Schema": {"type": "object"}}
    return {"name": name, "served": is_current, "storage": is_current, "schema": schema}


async def define_gateways(cluster: SimCluster, group: str) -> Resource:
    names = {"kind": "Gateway", "plural": "gateways"}
    spec = {"group": group, "scope": "Cluster", "names": names, "versions": [version("v1")]}
    await cluster.client.create(CUSTOM_RESOURCE_DEFINITIONS, {"metadata": {"name": f"gateways.{group}"}, "spec": spec})
    return await patch_definition(cluster, f"gateways.{group}", {})


async def patch_definition(cluster: SimCluster, name: str, spec: dict[str, Any]) -> Resource:
    await cluster.client.merge_patch(CUSTOM_RESOURCE_DEFINITIONS, name, {"spec": spec})
    await cluster.run_for(5)
    return rows_of((await cluster.client.get(CUSTOM_RESOURCE_DEFINITIONS, name)).object)[0]


async def create(cluster: SimCluster, resource: Resource, name: str) -> None:
    obj = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": {"name": name}}
    await cluster.client.create(resource, obj)
    await cluster.run_for(10)


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize("spec", [{}, {"names": {"shortNames": ["gw"]}}])
async def test_a_recreated_custom_resource_is_observed_once(cluster: SimCluster, spec: dict[str, Any]) -> None:
    await create(cluster, await define_gateways(cluster, "a.io"), "old")
    await patch_definition(cluster, "gateways.a.io", spec)
    changes: list[Change] = []
    cluster.observer.listen(changes.append)
    await cluster.client.delete(CUSTOM_RESOURCE_DEFINITIONS, "gateways.a.io")
    await cluster.run_for(1)
    await create(cluster, await define_gateways(cluster, "a.io"), "new")
    assert [change.verb for change in changes if change.kind == "Gateway"] == ["DELETED", "ADDED"]


@pytest.mark.cluster(nodes=0)
async def test_a_custom_resource_is_observed_after_its_first_version_is_retired(cluster: SimCluster) -> None:
    await create(cluster, await define_gateways(cluster, "a.io"), "a")
    versions = [version("v1", is_current=False), version("v2")]
    gateways = await patch_definition(cluster, "gateways.a.io", {"versions": versions})
    await create(cluster, gateways, "b")
    assert [each.name for each in cluster.all(gateways)] == ["a", "b"]


@pytest.mark.cluster(nodes=0)
async def test_custom_resources_of_the_same_kind_in_two_groups_are_read_separately(cluster: SimCluster) -> None:
    first = await define_gateways(cluster, "a.io")
    second = await define_gateways(cluster, "b.io")
    await create(cluster, first, "web")
    await create(cluster, second, "web")
    assert [each.object["apiVersion"] for each in cluster.all(first)] == ["a.io/v1"]
    await cluster.client.delete(CUSTOM_RESOURCE_DEFINITIONS, "gateways.b.io")
    await cluster.run_for(1)
    assert [each.object["apiVersion"] for each in cluster.all(first)] == ["a.io/v1"]


@pytest.mark.parametrize(
    ("metadata", "expected"), [({}, True), ({"labels": {"a": "b"}}, False), ({"annotations": {"a": "b"}}, False)]
)
def test_labelling_or_annotating_a_node_is_not_a_heartbeat(metadata: dict[str, Any], expected: bool) -> None:
    old = Stored(1, {"metadata": {"name": "a"}, "status": {}})
    new = Stored(2, {"metadata": {"name": "a", **metadata}, "status": {}})
    assert is_heartbeat(Change(0, "MODIFIED", NODES, old, new)) == expected


@pytest.mark.parametrize("target", ["apiserver", "control-plane"])
@pytest.mark.cluster(nodes=1)
async def test_changes_after_an_outage_are_published_without_a_backoff(cluster: SimCluster, target: str) -> None:
    cluster.faults.crash(target)
    await cluster.run_for(60)
    cluster.faults.restart(target)
    await cluster.run_for(0.1)
    changes: list[Change] = []
    cluster.observer.listen(changes.append)
    await cluster.client.create(CONFIG_MAPS, config("a"), "default")
    await cluster.client.delete(CONFIG_MAPS, "a", "default")
    await cluster.run_for(0.1)
    assert [change.verb for change in changes if change.new.name == "a"] == ["ADDED", "DELETED"]


@pytest.mark.cluster(nodes=0)
async def test_the_observer_lists_again_if_etcd_was_compacted_before_a_restart(cluster: SimCluster) -> None:
    for name in ("a", "b", "c"):
        await cluster.client.create(CONFIG_MAPS, config(name), "default")
    await cluster.etcd.compact(cluster.etcd.store.revision)
    cluster.faults.crash("apiserver")
    cluster.faults.restart("apiserver")
    await cluster.run_for(0.1)
    assert len(cluster.observer.informers.of(PODS).gaps) == 2
