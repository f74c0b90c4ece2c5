"""Volumes that outlive their Pod: hostPath directories and network storage."""

import pytest

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

MISSING = "cat: can't open '/v/a': No such file or directory\n"


def pod(name: str, script: str, volume: Object, node: str = "node-1") -> Object:
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", script]}
    container |= {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    spec = {"containers": [container], "restartPolicy": "Never", "volumes": [{"name": "v", **volume}], "nodeName": node}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def claimed(**source: Object) -> list[Object]:
    """A volume, and a claim that is bound to it."""
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"},
              "spec": {**common, "capacity": {"storage": "1Gi"}, **source}}  # fmt: skip
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
             "spec": {**common, "resources": {"requests": {"storage": "1Gi"}}}}  # fmt: skip
    return [volume, claim]


async def written_and_read(cluster: SimCluster, volume: Object, node: str) -> str:
    """What a Pod on `node` finds that another one on node-1 has written before it was deleted."""
    await cluster.apply(pod("writer", "echo kept > /v/a", volume))
    await cluster.run_for(15)
    await cluster.kubectl.run("delete pod writer")
    await cluster.apply(pod("reader", "cat /v/a 2>&1", volume, node))
    await cluster.run_for(15)
    return await cluster.client.logs("reader")


@pytest.mark.parametrize(("node", "found"), [("node-1", "kept\n"), ("node-2", MISSING)])
async def test_host_path_data_stays_on_its_node(cluster: SimCluster, node: str, found: str) -> None:
    assert await written_and_read(cluster, {"hostPath": {"path": "/data"}}, node) == found


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ({"nfs": {"server": "nfs.example.com", "path": "/"}}, "kept\n"),
        ({"hostPath": {"path": "/data"}}, MISSING),
    ],
)
async def test_pvc_data_follows_the_pod_to_another_node_only_with_network_storage(
    cluster: SimCluster, source: Object, found: str
) -> None:
    for obj in claimed(**source):
        await cluster.apply(obj)
    await cluster.run_for(20)
    assert await written_and_read(cluster, {"persistentVolumeClaim": {"claimName": "data"}}, "node-2") == found
