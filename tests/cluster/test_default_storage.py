"""The storage that every new cluster has."""

import pytest

from kubesim.addons import Addons
from kubesim.cluster import SimCluster

CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


async def is_bound(cluster):
    await cluster.apply(CLAIM)
    await cluster.run_for(1)
    return cluster.count("pvc", phase="Bound") == 1


async def test_the_provisioner_starts_at_the_first_claim_and_has_no_pod(cluster):
    assert "storage-provisioner" not in cluster.faults.targets()
    assert await is_bound(cluster)
    assert "storage-provisioner" in cluster.faults.targets()
    assert (cluster.count("pods"), cluster.custom_components) == (0, [])


@pytest.mark.cluster(default_storage=False)
async def test_a_cluster_can_have_no_default_storage_class(cluster):
    assert not await is_bound(cluster)
    assert cluster.count("storageclasses") == 0


@pytest.mark.parametrize("addon", ["default-storageclass", "storage-provisioner"])
async def test_its_addons_can_be_disabled_before_the_first_claim_and_enabled_again(cluster, addon):
    await Addons(cluster).disable(addon)
    assert not await is_bound(cluster)
    await Addons(cluster).enable(addon)
    await cluster.run_until(lambda: cluster.count("pvc", phase="Bound") == 1, timeout_seconds=60)


async def test_the_built_in_objects_change_no_other_uid():
    uids = []
    for options in ({}, {"default_storage": False, "writes_policy": False}):
        async with SimCluster(1, **options) as cluster:
            await cluster.kubectl("create configmap mine")
            await cluster.run_for(1)
            uids.append(cluster.get("configmaps", "default/mine").uid)
    assert uids[0] == uids[1]
