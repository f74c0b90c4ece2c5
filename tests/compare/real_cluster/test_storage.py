"""A replay sees and deletes only its own PersistentVolumes."""

from unittest.mock import AsyncMock

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import NAMESPACES, PERSISTENT_VOLUMES
from kubesim.client.client import Client
from kubesim.cluster import ADMIN
from kubesim.compare.real_cluster.cleanup import clean
from kubesim.compare.real_cluster.drivers import Driver
from kubesim.compare.real_cluster.journal import Undo
from kubesim.compare.real_cluster.renaming import RenamedTransport
from kubesim.compare.real_cluster.storage import reclaim_volumes, storage_needed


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


@pytest.mark.cluster(default_storage=False)
async def test_a_cluster_without_the_class_standard_is_told_how_to_get_it(cluster) -> None:
    (need,) = await storage_needed(cluster.client)
    assert "default-storageclass" in need


async def test_a_namespace_that_already_existed_keeps_its_volumes(cluster) -> None:
    await create_volumes(cluster.client)
    await cluster.kubectl("create namespace shop")
    transport = RenamedTransport(cluster.client.transport, {}, "run", "run", may_disrupt=True)
    with pytest.raises(ForbiddenError):
        await Client(transport, "test", credential=ADMIN).delete(NAMESPACES, "shop")
    await clean(
        cluster.client, Driver("none", {}, {}), "run", Undo(made=[("v1", "namespaces", "shop")]), lambda _: None
    )
    volume = await cluster.client.get(PERSISTENT_VOLUMES, "pvc-2")
    assert volume.object["spec"]["persistentVolumeReclaimPolicy"] == "Retain"


async def test_a_volume_that_the_user_may_not_change_does_not_abort_the_cleanup(cluster, monkeypatch) -> None:
    await create_volumes(cluster.client)
    monkeypatch.setattr(cluster.client, "merge_patch", AsyncMock(side_effect=ForbiddenError("forbidden")))
    told: list[str] = []
    await reclaim_volumes(cluster.client, ["run"], told.append)
    assert "ask an administrator" in told[-1]
