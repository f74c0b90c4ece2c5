"""The reclaim policy Recycle, from the deletion of a PVC to the volume's next use."""

import pytest

from kubesim.api.resources import PERSISTENT_VOLUMES, PODS
from kubesim.cluster import SimCluster
from tests.decided import decided, deciding
from tests.explained import ask, stated

pytestmark = pytest.mark.cluster(nodes=1)
SIZE = {"storage": "1Gi"}
SPEC = {"storageClassName": "manual", "accessModes": ["ReadWriteOnce"]}
VOLUME = "PersistentVolume reused"
HOST_PATH = {"hostPath": {"path": "/data/reused"}}


async def create(cluster, kind, name, **spec):
    await cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec})


async def create_volume(cluster, source):
    policy = {"persistentVolumeReclaimPolicy": "Recycle"}
    await create(cluster, "PersistentVolume", "reused", capacity=SIZE, **policy, **SPEC, **source)


async def claim_and_release(cluster):
    await create(cluster, "PersistentVolumeClaim", "data", resources={"requests": SIZE}, **SPEC)
    await cluster.run_for(1)
    await cluster.kubectl("delete pvc data")


async def status(cluster):
    return (await cluster.client.get(PERSISTENT_VOLUMES, "reused")).object["status"]


@pytest.mark.parametrize("source", [HOST_PATH, {"nfs": {"server": "nas", "path": "/exports"}}])
async def test_a_recycled_volume_is_emptied_and_becomes_available(cluster: SimCluster, source) -> None:
    await create_volume(cluster, source)
    container = {"name": "main", "image": "busybox", "command": ["sleep", "999"]}
    container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    for name in ("first", "second"):
        await create(cluster, "PersistentVolumeClaim", name, resources={"requests": SIZE}, **SPEC)
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
        await create(cluster, "Pod", name, containers=[container], volumes=volumes, terminationGracePeriodSeconds=1)
        await cluster.run_for(15)
        assert await cluster.kubectl(f"exec {name} -- sh -c 'ls -A /data; mkdir /data/a; touch /data/a/b'") == ""
        await cluster.kubectl(f"delete pod,pvc {name}")
        await cluster.run_for(30)
        assert (await status(cluster))["phase"] == "Available"
        assert (await cluster.client.list(PODS)).items == []
    decided(cluster.sim, VOLUME, "pv.recycling", pod="recycler-for-reused")
    stated(ask(cluster, "pv/reused"), "pv.recycler.finished", claim="default/second")


async def test_a_volume_without_a_recycler_fails(cluster: SimCluster) -> None:
    await create_volume(cluster, {"fc": {"wwids": ["a"]}})
    await claim_and_release(cluster)
    await cluster.run_for(1)
    assert (await status(cluster))["phase"] == "Failed"
    deciding(cluster.sim, VOLUME, "pv.recycle-failed", problem="No recycler plugin found for the volume!")


async def test_a_volume_fails_if_its_recycler_pod_fails(cluster: SimCluster) -> None:
    await create_volume(cluster, HOST_PATH)
    await cluster.kubectl("cordon node-1")
    await claim_and_release(cluster)
    await cluster.run_for(1)
    failed = {"status": {"phase": "Failed", "message": "too slow"}}
    await cluster.client.patch(PODS, "recycler-for-reused", failed, "default", subresource="status")
    await cluster.run_for(0.1)
    assert (await status(cluster))["message"] == "Recycle failed: failed to recycle volume: too slow"
    assert (await cluster.client.list(PODS)).items == []
