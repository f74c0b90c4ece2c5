"""Static Pods and their mirror Pods, on a whole cluster."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from kubesim.api.resources import PODS
from kubesim.api.views import PodSpec
from kubesim.cluster import SimCluster
from kubesim.kubelet import Kubelet, KubeletConfiguration, default_nodes
from kubesim.kubelet.static_pods import api_reference, static_pod
from kubesim.kubelet.status_manager import readiness

MANIFEST: dict[str, Any] = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "etcd", "namespace": "kube-system", "labels": {"component": "etcd"}},
    "spec": {"hostNetwork": True, "priorityClassName": "system-node-critical",
             "containers": [{"name": "etcd", "image": "nginx:1.29"}]},
}  # fmt: skip
KEY = "kube-system/etcd-node-1"


def nodes() -> tuple[Any, ...]:
    (node,) = default_nodes(1)
    return (msgspec.structs.replace(node, configuration=KubeletConfiguration(static_pods=(MANIFEST,))),)


async def test_a_static_pod_has_a_mirror() -> None:
    async with SimCluster(nodes(), seed=1) as own:
        await own.run_for(30)
        pod = own.get(PODS, KEY)
        assert pod is not None
        metadata, status = pod.object["metadata"], pod.object["status"]
        annotations = metadata["annotations"]
        assert annotations["kubernetes.io/config.source"] == "file"
        assert annotations["kubernetes.io/config.mirror"] == annotations["kubernetes.io/config.hash"]
        assert metadata["ownerReferences"][0]["kind"] == "Node"
        assert (status["phase"], status["qosClass"], status["podIP"]) == ("Running", "BestEffort", "192.168.49.2")
        assert pod.object["spec"]["tolerations"][0] == {"operator": "Exists", "effect": "NoExecute"}
        assert pod.object["spec"]["priority"] == 2_000_001_000


async def test_a_deleted_mirror_pod_is_recreated_and_the_container_keeps_running() -> None:
    async with SimCluster(nodes(), seed=1) as own:
        await own.run_for(30)
        before = own.get(PODS, KEY)
        assert before is not None
        await own.kubectl.run("delete pod etcd-node-1 -n kube-system --wait=false")
        await own.run_for(5)
        after = own.get(PODS, KEY)
        assert after is not None
        assert after.uid != before.uid
        was, now = (each.object["status"]["containerStatuses"][0] for each in (before, after))
        assert (now["containerID"], now["restartCount"]) == (was["containerID"], 0)
        assert after.object["status"]["phase"] == "Running"


async def test_a_static_pod_outlives_its_kubelet() -> None:
    async with SimCluster(nodes(), seed=1) as own:
        await own.run_for(30)
        before = own.get(PODS, KEY)
        own.faults.crash("kubelet/node-1")
        await own.run_for(20)
        own.faults.restart("kubelet/node-1")
        await own.run_for(20)
        after = own.get(PODS, KEY)
        assert before is not None
        assert after is not None
        assert after.uid == before.uid
        assert after.object["status"]["containerStatuses"][0]["restartCount"] == 0
        assert after.object["status"]["phase"] == "Running"


@pytest.mark.parametrize(
    ("needs", "told"),
    [
        ({"serviceAccountName": "robot"}, "serviceaccounts"),
        ({"volumes": [{"name": "v", "configMap": {"name": "settings"}}]}, "configmaps"),
        ({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}, "persistentvolumeclaims"),
        ({"volumes": [{"name": "v", "hostPath": {"path": "/etc"}}, {"name": "w", "emptyDir": {}}]}, ""),
    ],
)
def test_a_static_pod_cannot_reference_api_objects(needs: dict[str, Any], told: str) -> None:
    """Since v1.34, the kubelet rejects such a static Pod."""
    assert api_reference(msgspec.convert({**MANIFEST["spec"], **needs}, PodSpec)) == told


async def test_a_rejected_static_pod_has_no_mirror_pod() -> None:
    manifest = {**MANIFEST, "spec": {**MANIFEST["spec"], "serviceAccountName": "robot"}}
    (node,) = default_nodes(1)
    node = msgspec.structs.replace(node, configuration=KubeletConfiguration(static_pods=(manifest,)))
    async with SimCluster((node,), seed=1) as own:
        await own.run_for(30)
        assert own.get(PODS, KEY) is None


async def test_a_static_pod_stops_when_its_manifest_is_removed() -> None:
    folder = [MANIFEST]
    (node,) = default_nodes(1)
    node = msgspec.structs.replace(node, configuration=KubeletConfiguration(static_pods=folder))
    async with SimCluster((node,), seed=1) as own:
        kubelet = own.running("kubelet/node-1")
        assert isinstance(kubelet, Kubelet)
        before = own.get(PODS, KEY)
        assert before is not None
        folder.clear()
        kubelet.read_manifests()
        await own.run_for(5)
        assert own.get(PODS, KEY) is None
        assert not own.runtimes["node-1"].pods()
        folder.append(MANIFEST)
        kubelet.read_manifests()
        await own.run_for(5)
        after = own.get(PODS, KEY)
        assert after is not None
        assert after.object["status"]["phase"] == "Running"


def test_a_static_pod_gets_the_defaults_of_a_pod() -> None:
    limits = {"cpu": "8", "memory": "1Gi"}
    container = {"name": "c", "image": "nginx", "resources": {"limits": limits}, "ports": [{"containerPort": 80}]}
    spec = {"hostNetwork": True, "containers": [container], "initContainers": [{**container, "name": "init"}]}
    pod = static_pod({"metadata": {"name": "web", "namespace": ""}, "spec": spec}, "node-1", "")
    assert (pod.key, pod.object["status"]["qosClass"]) == ("default/web-node-1", "Guaranteed")
    for each in (*pod.object["spec"]["containers"], *pod.object["spec"]["initContainers"]):
        assert (each["resources"]["requests"], each["ports"][0]["hostPort"]) == (limits, 80)


async def test_the_ready_condition_of_a_mirror_pod_is_restored() -> None:
    """The node lifecycle controller overwrites it during a network partition."""
    async with SimCluster(nodes(), seed=1) as own:
        await own.run_for(30)
        patch = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}
        await own.client.patch(PODS, "etcd-node-1", patch, "kube-system", subresource="status")
        await own.run_for(1)
        for expected in ("False", "True"):
            pod = own.get(PODS, KEY)
            assert pod is not None
            assert readiness(pod.object["status"]) == expected
            await own.run_for(11)
