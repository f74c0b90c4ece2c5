"""Objects that move from the scope of one ResourceQuota to that of another."""

import asyncio

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import (
    CUSTOM_RESOURCE_DEFINITIONS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    RESOURCE_QUOTAS,
)
from kubesim.api.wire import MERGE_PATCH
from kubesim.controllers.resource_quota import ResourceQuotaController
from tests.controllers.requests import create, define_scalable_kind, delete


async def create_quota(client, name, resource, scope):
    spec = {"hard": {resource: "1"}, "scopeSelector": {"matchExpressions": [scope]}}
    await client.create(RESOURCE_QUOTAS, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})
    await asyncio.sleep(2)


async def usage(client):
    await asyncio.sleep(2)
    quotas = (await client.list(RESOURCE_QUOTAS, "default")).items
    return {quota.name: int(*quota.object["status"]["used"].values()) for quota in quotas}


async def test_a_deadline_moves_a_pod_to_the_terminating_scope(cluster):
    client = cluster.client
    await create_quota(client, "jobs", "pods", {"scopeName": "Terminating", "operator": "Exists"})
    await create_quota(client, "servers", "pods", {"scopeName": "NotTerminating", "operator": "Exists"})
    spec = {"containers": [{"name": "c", "image": "nginx"}]}
    deadline = {"spec": {"activeDeadlineSeconds": 600}}
    await client.create(PODS, {"metadata": {"name": "a", "namespace": "default"}, "spec": spec})
    assert await usage(client) == {"jobs": 0, "servers": 1}
    await client.patch(PODS, "a", deadline, namespace="default", patch_type=MERGE_PATCH)
    assert await usage(client) == {"jobs": 1, "servers": 0}
    await client.create(PODS, {"metadata": {"name": "b", "namespace": "default"}, "spec": spec})
    with pytest.raises(ForbiddenError, match="exceeded quota: jobs"):
        await client.patch(PODS, "b", deadline, namespace="default", patch_type=MERGE_PATCH)


async def test_a_pvc_counts_for_both_attributes_classes_until_its_volume_is_modified(cluster):
    client = cluster.client
    for name in ("fast", "slow"):
        scope = {"scopeName": "VolumeAttributesClass", "operator": "In", "values": [name]}
        await create_quota(client, name, "persistentvolumeclaims", scope)
    size = {"storage": "1Gi"}
    shared = {"accessModes": ["ReadWriteOnce"], "storageClassName": "", "volumeAttributesClassName": "fast"}
    volume = {**shared, "capacity": size, "csi": {"driver": "csi.example.com", "volumeHandle": "a"}}
    claim = {**shared, "resources": {"requests": size}}
    await client.create(PERSISTENT_VOLUMES, {"metadata": {"name": "a"}, "spec": volume})
    await client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "a", "namespace": "default"}, "spec": claim})
    assert await usage(client) == {"fast": 1, "slow": 0}
    options = {"namespace": "default", "patch_type": MERGE_PATCH}
    await client.patch(PERSISTENT_VOLUME_CLAIMS, "a", {"spec": {"volumeAttributesClassName": "slow"}}, **options)
    assert await usage(client) == {"fast": 1, "slow": 1}
    modified = {"status": {"currentVolumeAttributesClassName": "slow"}}
    await client.patch(PERSISTENT_VOLUME_CLAIMS, "a", modified, subresource="status", **options)
    assert await usage(client) == {"fast": 0, "slow": 1}


async def test_deleting_a_crd_releases_the_quota_of_its_objects(sim, plane):
    count = "count/herds.example.com"
    async with plane(sim, [ResourceQuotaController]) as cluster:
        await create(cluster, RESOURCE_QUOTAS, "herds", spec={"hard": {count: "1"}})
        for start in (0, 20):
            herds = await define_scalable_kind(cluster)
            await cluster.at(start + 5)
            await create(cluster, herds, "a")
            await cluster.at(start + 15)
            assert (await cluster.get(RESOURCE_QUOTAS, "herds"))["status"]["used"] == {count: "1"}
            await delete(cluster, CUSTOM_RESOURCE_DEFINITIONS, "herds.example.com")
            await cluster.at(start + 20)
            assert (await cluster.get(RESOURCE_QUOTAS, "herds"))["status"]["used"] == {count: "0"}
