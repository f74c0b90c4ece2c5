"""A replay sees and deletes only its own PersistentVolumes."""

from __future__ import annotations

from kubesim.api.resources import PERSISTENT_VOLUMES
from kubesim.client.client import Client
from kubesim.cluster import ADMIN
from kubesim.interop.realcluster.renaming import RenamedTransport
from kubesim.interop.realcluster.storage import reclaim_volumes, storage_needed


async def create_volumes(client: Client) -> None:
    for name, namespace, uid in (("pvc-1", "run", "1"), ("pvc-2", "shop", "2"), ("static", "run", "3")):
        spec = {
            "accessModes": ["ReadWriteOnce"],
            "capacity": {"storage": "1Gi"},
            "hostPath": {"path": "/data"},
            "claimRef": {"namespace": namespace, "name": name, "uid": uid},
        }
        volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}
        await client.create(PERSISTENT_VOLUMES, volume)


async def test_only_a_volume_that_was_provisioned_for_the_replay_is_reclaimed(cluster) -> None:
    await create_volumes(cluster.client)
    await reclaim_volumes(cluster.client, ["run"], lambda _: None)
    volumes = (await cluster.client.list(PERSISTENT_VOLUMES)).items
    assert [each.object["spec"]["persistentVolumeReclaimPolicy"] for each in volumes] == ["Delete", "Retain", "Retain"]


async def test_the_volumes_of_other_namespaces_are_hidden(cluster) -> None:
    await create_volumes(cluster.client)
    transport = RenamedTransport(cluster.client.transport, {}, "run", "run", may_disrupt=False)
    renamed = Client(transport, "test", credential=ADMIN)
    assert [each.name for each in (await renamed.list(PERSISTENT_VOLUMES)).items] == ["pvc-1", "static"]


async def test_a_cluster_without_the_class_standard_is_told_how_to_get_it(cluster) -> None:
    (need,) = await storage_needed(cluster.client)
    assert "default-storageclass" in need
