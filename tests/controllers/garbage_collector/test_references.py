"""Invalid owner references, and races between the garbage collector and other clients."""

import pytest

from kubesim.api.meta import owner_reference
from kubesim.api.resources import CONFIG_MAPS, CUSTOM_RESOURCE_DEFINITIONS, EVENTS, NAMESPACES, NODES, SECRETS
from kubesim.api.stored import Stored
from kubesim.controllers.garbage_collector import GarbageCollector
from kubesim.controllers.owner_graph import FOREGROUND, Identity, OwnerGraph
from tests.controllers.requests import create, define_scalable_kind, delete, patch

CONTROLLERS = (GarbageCollector,)
OWNER = Identity("v1", "ConfigMap", "default", "owner", "o")
HOLD = ["example.com/hold"]


def config_map(name, uid, namespace="default", metadata=None, **reference):
    metadata = {"name": name, "namespace": namespace, "uid": uid, **(metadata or {})}
    if uid != "o":
        metadata["ownerReferences"] = [
            {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "o"} | reference
        ]
    return Stored(1, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})


def owned_by(*owners, **changes):
    return {"ownerReferences": [owner_reference(owner) | {"controller": False} | changes for owner in owners]}


@pytest.mark.parametrize("is_owner_first", [True, False])
@pytest.mark.parametrize(
    ("reference", "is_checked", "is_reported"),
    [
        ({}, False, False),
        ({"namespace": "annex"}, True, True),
        ({"namespace": ""}, True, True),
        ({"kind": "Secret"}, True, False),
        ({"apiVersion": "v2"}, True, False),
    ],
)
def test_a_reference_that_disagrees_with_the_owner_is_checked(is_owner_first, reference, is_checked, is_reported):
    graph = OwnerGraph()
    objects = [config_map("owner", "o"), config_map("dependent", "d", **reference)]
    work = [graph.add_object(each) for each in (objects if is_owner_first else reversed(objects))][-1]
    assert list(work.to_delete) == (["d"] if is_checked else [])
    assert [uid for _, uid in work.cross_namespace] == (["o"] if is_reported else [])


def test_a_virtual_owner_is_verified_under_each_of_its_identities():
    graph = OwnerGraph()
    graph.add_object(config_map("stray", "s", "annex"))
    assert list(graph.add_object(config_map("good", "g")).to_delete) == ["g"]
    assert list(graph.add_object(config_map("twin", "t", "annex")).to_delete) == []
    graph.add_object(config_map("last", "l", "zoo"))
    assert list(graph.remove_absent(graph.nodes["o"].identity).to_delete) == ["s", "t"]
    assert graph.nodes["o"].identity == OWNER
    assert list(graph.remove_absent(OWNER).to_delete) == ["g"]
    assert graph.nodes["o"].identity.namespace == "zoo"


def test_a_finalizer_that_is_added_during_a_deletion_starts_the_orphaning():
    graph = OwnerGraph()
    deleting = config_map("owner", "o", metadata={"deletionTimestamp": "now"})
    graph.add_object(deleting)
    graph.add_object(config_map("d", "d"))
    assert list(graph.remove_object("d").to_delete) == []
    orphaning = config_map("owner", "o", metadata={"deletionTimestamp": "now", "finalizers": ["orphan"]})
    assert list(graph.update_object(deleting, orphaning).to_orphan) == ["o"]


def test_a_virtual_owner_without_other_identities_is_removed():
    graph = OwnerGraph()
    graph.add_object(config_map("good", "g"))
    assert list(graph.remove_absent(OWNER).to_delete) == ["g"]
    assert "o" not in graph.nodes


def test_a_late_answer_about_a_wrong_identity_keeps_the_observed_owner():
    graph = OwnerGraph()
    for each in (config_map("stray", "s", "annex"), config_map("good", "g"), config_map("owner", "o")):
        graph.add_object(each)
    assert list(graph.remove_absent(Identity("v1", "ConfigMap", "annex", "owner", "o")).to_delete) == ["s"]
    assert list(graph.remove_absent(OWNER).to_delete) == ["s", "g"]
    assert "o" not in graph.nodes


def test_only_a_blocking_reference_to_a_waiting_owner_enqueues_it():
    graph = OwnerGraph()
    blocking = config_map("d", "d", blockOwnerDeletion=True)
    loose = config_map("d", "d")
    graph.add_object(config_map("owner", "o", metadata={"finalizers": [FOREGROUND]}))
    graph.add_object(blocking)
    assert list(graph.update_object(blocking, loose).to_delete) == []
    deleting = config_map("owner", "o", metadata={"finalizers": [FOREGROUND], "deletionTimestamp": "now"})
    work = graph.update_object(config_map("owner", "o", metadata={"finalizers": [FOREGROUND]}), deleting)
    assert list(work.to_delete) == ["d", "o"]
    assert graph.nodes["o"].is_being_deleted
    assert not graph.nodes["d"].is_being_deleted
    assert list(graph.update_object(loose, config_map("d", "d", controller=True)).to_delete) == []
    assert list(graph.update_object(loose, blocking).to_delete) == []
    assert (
        list(graph.update_object(blocking, config_map("d", "d", blockOwnerDeletion=True, controller=True)).to_delete)
        == []
    )


async def test_a_dependent_with_an_invalid_reference_is_deleted_and_the_valid_ones_stay(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await create(cluster, NAMESPACES, "annex")
        owner = await create(cluster, CONFIG_MAPS, "o")
        second = await create(cluster, CONFIG_MAPS, "o2")
        local = await create(cluster, CONFIG_MAPS, "o3", {"namespace": "annex"})
        await create(cluster, SECRETS, "good", owned_by(owner, second))
        await create(cluster, SECRETS, "stray", {"namespace": "annex", **owned_by(owner, local)})
        await create(cluster, SECRETS, "wrong-name", owned_by(owner, name="other"))
        await create(cluster, SECRETS, "wrong-kind", owned_by(owner, kind="Service"))
        await cluster.client.delete(CONFIG_MAPS, "o3", "annex")
        await delete(cluster, CONFIG_MAPS, "o2")
        assert await cluster.names(SECRETS) == ["good"]
        reference = f"[v1/ConfigMap, namespace: annex, name: o, uid: {owner['metadata']['uid']}]"
        message = f'ownerRef {reference} does not exist in namespace "annex"'
        assert await cluster.events("OwnerRefInvalidNamespace") == [("stray", "Warning", message, 1)]
        assert len(await cluster.names(EVENTS, "annex")) == 1
        reads = len(cluster.sent("get", CONFIG_MAPS))
        await delete(cluster, CONFIG_MAPS, "o")
        assert await cluster.names(SECRETS) == []
        assert len(cluster.sent("get", CONFIG_MAPS)) == reads  # The owner is known to be deleted.


async def test_a_cluster_scoped_object_with_a_namespaced_owner_is_not_changed_at_all(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        owner = await create(cluster, CONFIG_MAPS, "o")
        other = await create(cluster, NODES, "other")
        await create(cluster, NODES, "node", owned_by(other, owner))
        await delete(cluster, NODES, "other")
        await delete(cluster, CONFIG_MAPS, "o")
        assert len((await cluster.get(NODES, "node"))["metadata"]["ownerReferences"]) == 2
        assert len(await cluster.events("OwnerRefInvalidNamespace")) == 1


async def test_a_deletion_is_repeated_after_a_conflict_unless_the_owners_have_changed(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        for name, metadata in (("relabelled", {"labels": {"a": "b"}}), ("released", {"ownerReferences": None})):
            await create(cluster, SECRETS, name, owned_by(await create(cluster, CONFIG_MAPS, "o")))
            cluster.before(
                "delete",
                SECRETS,
                lambda name=name, metadata=metadata: cluster.client.merge_patch(
                    SECRETS, name, {"metadata": metadata}, "default"
                ),
            )
            await delete(cluster, CONFIG_MAPS, "o")
        assert await cluster.names(SECRETS) == ["released"]
        assert cluster.sent("delete", SECRETS) == [0.2, 0.2, 0.5]


async def test_an_owner_that_is_not_watched_is_polled(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        event = await create(cluster, EVENTS, "e", involvedObject={"namespace": "default"})
        await create(cluster, SECRETS, "s", owned_by(event, apiVersion="events.k8s.io/v1"))
        await delete(cluster, EVENTS, "e")
        await cluster.at(1)
        assert await cluster.names(SECRETS) == []


async def test_a_dependent_that_cannot_be_orphaned_keeps_the_owner_but_not_the_other_dependents(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        owner = await create(cluster, CONFIG_MAPS, "o")
        await create(cluster, SECRETS, "stuck", owned_by(owner))
        await create(cluster, CONFIG_MAPS, "free", owned_by(owner))
        cluster.refuse("patch", SECRETS, times=6)
        await delete(cluster, CONFIG_MAPS, "o", propagation_policy="Orphan")
        assert "ownerReferences" not in (await cluster.get(CONFIG_MAPS, "free"))["metadata"]
        assert "o" in await cluster.names(CONFIG_MAPS)
        await cluster.at(1)
        assert await cluster.names(CONFIG_MAPS) == ["free"]
        assert await cluster.names(SECRETS) == ["stuck"]


async def test_the_finalizers_of_a_dependent_choose_the_propagation_policy(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        owner = await create(cluster, CONFIG_MAPS, "o")
        middle = await create(cluster, CONFIG_MAPS, "middle", {"finalizers": ["orphan", *HOLD], **owned_by(owner)})
        await create(cluster, SECRETS, "leaf", owned_by(middle))
        await delete(cluster, CONFIG_MAPS, "o")
        assert (await cluster.get(CONFIG_MAPS, "middle"))["metadata"]["finalizers"] == HOLD
        assert "ownerReferences" not in (await cluster.get(SECRETS, "leaf"))["metadata"]


async def test_a_foreground_deletion_releases_a_dependent_that_has_another_owner(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        owners = [await create(cluster, CONFIG_MAPS, name) for name in ("first", "second")]
        await create(cluster, SECRETS, "shared", owned_by(*owners))
        await delete(cluster, CONFIG_MAPS, "first", propagation_policy="Foreground")
        assert await cluster.names(CONFIG_MAPS) == ["second"]
        assert await cluster.names(SECRETS) == ["shared"]


async def test_a_cycle_of_custom_objects_is_deleted_in_the_foreground(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await define_scalable_kind(cluster)
        two = await create(cluster, herds, "two", owned_by(await create(cluster, herds, "one")))
        await patch(cluster, herds, "one", {"metadata": owned_by(two)})
        await delete(cluster, herds, "one", propagation_policy="Foreground")
        assert await cluster.names(herds) == []


async def test_deleting_a_crd_deletes_the_dependents_that_refer_to_an_older_version(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await define_scalable_kind(cluster)
        (version,) = (await cluster.get(CUSTOM_RESOURCE_DEFINITIONS, herds.qualified))["spec"]["versions"]
        versions = [version, version | {"name": "v2", "storage": False}]
        await patch(cluster, CUSTOM_RESOURCE_DEFINITIONS, herds.qualified, {"spec": {"versions": versions}})
        owner = await create(cluster, herds, "one")
        for name in ("v1", "v2", "v3"):
            await create(cluster, SECRETS, name, owned_by(owner, apiVersion=f"example.com/{name}"))
        await delete(cluster, CUSTOM_RESOURCE_DEFINITIONS, herds.qualified)
        assert await cluster.names(SECRETS) == ["v3"]  # That version was never served.


async def test_a_restarted_garbage_collector_lists_custom_objects_before_it_orphans(cluster):
    herds = await define_scalable_kind(cluster)
    await create(cluster, herds, "one", owned_by(await create(cluster, CONFIG_MAPS, "o")))
    cluster.sim.faults.crash("controller-manager")
    await delete(cluster, CONFIG_MAPS, "o", propagation_policy="Orphan")
    cluster.sim.faults.restart("controller-manager")
    await cluster.run_for(30)
    assert not (await cluster.client.get(herds, "one", "default")).metadata.owner_references
