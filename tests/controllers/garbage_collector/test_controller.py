"""Tests of kubesim.controllers.garbage_collector, against a real apiserver."""

from typing import Any

from kubesim.api.meta import owner_reference
from kubesim.api.resources import CONFIG_MAPS, LEASES, NODES, PODS, SECRETS
from kubesim.api.stored import Object
from kubesim.controllers.garbage_collector import GarbageCollector
from kubesim.sim import Simulation

CONTROLLERS = (GarbageCollector,)
GHOST = {"apiVersion": "v1", "kind": "ConfigMap", "name": "ghost", "uid": "never-existed"}


async def config_map(cluster: Any, name: str, *owners: Object, finalizers: tuple[str, ...] = ()) -> Object:
    metadata: Object = {"name": name, "namespace": "default", "ownerReferences": list(owners)}
    metadata["finalizers"] = list(finalizers)
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}
    return (await cluster.client.create(CONFIG_MAPS, body)).object


async def chain(cluster: Any) -> None:
    """grandmother ← mother ← child, all ConfigMaps: any kind can own any other."""
    grandmother = await config_map(cluster, "grandmother")
    mother = await config_map(cluster, "mother", owner_reference(grandmother))
    await config_map(cluster, "child", owner_reference(mother))


async def family(cluster: Any) -> list[str]:
    return [name for name in await cluster.names(CONFIG_MAPS, "default") if name != "kube-root-ca.crt"]


def watching(cluster: Any) -> list[str]:
    """The order in which ConfigMaps were deleted."""
    return [stored.name for _, verb, stored in cluster.seen if verb == "DELETED"]


async def test_background_deletion_deletes_the_owner_first(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS, [CONFIG_MAPS]) as cluster:
        await chain(cluster)
        await cluster.at(1)
        await cluster.client.delete(CONFIG_MAPS, "grandmother", "default", propagation_policy="Background")
        await cluster.at(2)
        assert watching(cluster) == ["grandmother", "mother", "child"]


async def test_foreground_deletion_deletes_the_owner_last(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS, [CONFIG_MAPS]) as cluster:
        await chain(cluster)
        await cluster.at(1)
        await cluster.client.delete(CONFIG_MAPS, "grandmother", "default", propagation_policy="Foreground")
        await cluster.at(2)
        assert watching(cluster) == ["child", "mother", "grandmother"]
        held = [s.object["metadata"].get("finalizers") for _, _, s in cluster.seen if s.name == "grandmother"]
        assert ["foregroundDeletion"] in held


async def test_orphan_deletion_keeps_dependents_and_removes_their_owner_reference(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS, [CONFIG_MAPS]) as cluster:
        await chain(cluster)
        await cluster.at(1)
        await cluster.client.delete(CONFIG_MAPS, "grandmother", "default", propagation_policy="Orphan")
        await cluster.at(2)
        assert await family(cluster) == ["child", "mother"]
        assert "ownerReferences" not in (await cluster.get(CONFIG_MAPS, "mother"))["metadata"]
        assert "ownerReferences" in (await cluster.get(CONFIG_MAPS, "child"))["metadata"]


async def test_an_object_whose_owner_uid_does_not_exist_is_deleted(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        namesake = await config_map(cluster, "ghost")
        await config_map(cluster, "haunted", GHOST)
        await config_map(cluster, "loved", owner_reference(namesake))
        await cluster.at(2)
        assert await family(cluster) == ["ghost", "loved"]


async def test_an_object_with_one_existing_owner_is_kept(sim: Simulation, plane: Any) -> None:
    """The dangling owner reference is removed."""
    async with plane(sim, CONTROLLERS) as cluster:
        real = await config_map(cluster, "real")
        await config_map(cluster, "haunted", GHOST, owner_reference(real) | {"controller": False})
        await cluster.at(2)
        haunted = await cluster.get(CONFIG_MAPS, "haunted")
        assert [owner["name"] for owner in haunted["metadata"]["ownerReferences"]] == ["real"]


async def test_a_non_blocking_dependent_can_outlive_a_foreground_deletion(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        for name, blocks in (("patient", True), ("hasty", False)):
            owner = await config_map(cluster, name)
            reference = owner_reference(owner) | {"blockOwnerDeletion": blocks}
            await config_map(cluster, f"{name}-child", reference, finalizers=("example.com/hold",))
            await cluster.client.delete(CONFIG_MAPS, name, "default", propagation_policy="Foreground")
        await cluster.at(2)
        assert await family(cluster) == ["hasty-child", "patient", "patient-child"]
        await cluster.client.merge_patch(CONFIG_MAPS, "patient-child", {"metadata": {"finalizers": None}}, "default")
        await cluster.at(3)
        assert await family(cluster) == ["hasty-child"]


async def test_deleting_a_cluster_scoped_owner_deletes_its_namespaced_dependents(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        node = await cluster.node("node-1", beating=False)
        reference = {"apiVersion": "v1", "kind": "Node", "name": "node-1", "uid": node.uid}
        metadata = {"name": "node-1", "namespace": "kube-node-lease", "ownerReferences": [reference]}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": {}}
        await cluster.client.create(LEASES, lease)
        await cluster.at(1)
        assert await cluster.names(LEASES, "kube-node-lease") == ["node-1"]
        await cluster.client.delete(NODES, "node-1")
        await cluster.at(2)
        assert await cluster.names(LEASES, "kube-node-lease") == []


async def test_foreground_deletion_of_an_ownership_cycle_completes(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        one = await config_map(cluster, "one")
        two = await config_map(cluster, "two", owner_reference(one))
        patch = {"metadata": {"ownerReferences": [owner_reference(two)]}}
        await cluster.client.merge_patch(CONFIG_MAPS, "one", patch, "default")
        await cluster.client.delete(CONFIG_MAPS, "one", "default", propagation_policy="Foreground")
        await cluster.at(10)
        assert await family(cluster) == []


async def test_an_object_whose_owner_kind_is_not_served_is_kept(sim: Simulation, plane: Any) -> None:
    """The kind might be registered later, so deleting the object would be unsafe."""
    async with plane(sim, CONTROLLERS) as cluster:
        stranger = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "w", "uid": "w"}
        await config_map(cluster, "kept", stranger)
        await cluster.at(10)
        assert await family(cluster) == ["kept"]


async def test_a_cluster_scoped_object_with_a_namespaced_owner_is_never_collected(sim: Simulation, plane: Any) -> None:
    """The namespace of the owner is unknown."""
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.client.merge_patch(NODES, "node-1", {"metadata": {"ownerReferences": [GHOST]}})
        await cluster.at(10)
        assert await cluster.names(NODES) == ["node-1"]


async def test_objects_without_owners_are_never_collected(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s", "namespace": "default"}}
        await cluster.client.create(SECRETS, secret)
        await cluster.pod("bare", ready="True")
        await cluster.at(10)
        assert await cluster.names(SECRETS) == ["s"]
        assert await cluster.names(PODS) == ["bare"]
