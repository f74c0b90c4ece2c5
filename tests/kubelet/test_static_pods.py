"""Static Pods and their mirror Pods, on a whole cluster."""

from typing import Any

import msgspec
import pytest

from kubesim.api.errors import TransportError
from kubesim.api.pod_references import api_reference
from kubesim.api.resources import PODS
from kubesim.api.views import PodSpec
from kubesim.cluster import SimCluster
from kubesim.kubelet import Kubelet, KubeletConfiguration, default_nodes
from kubesim.kubelet.static_pods import static_pod
from kubesim.kubelet.status.status_manager import readiness
from kubesim.runtime.cri import File
from kubesim.sim import Simulation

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


def write_manifest(world: Any, more: str = "", name: str = "web.yaml") -> None:
    """Writes a manifest that ends with the fields of its container, followed by `more`."""
    head = "apiVersion: v1\nkind: Pod\nmetadata: {name: web, creationTimestamp: null}\n"
    text = f"{head}spec:\n  containers:\n  - name: c\n    image: nginx:1.27\n{more}\n"
    world.runtime.written_files[f"etc/kubernetes/manifests/{name}"] = File(text.encode())
    world.kubelet.read_manifests()


@pytest.mark.parametrize(
    ("more", "error"),
    [
        ("  -", "spec.containers[1].name: Required value"),
        ("    env: [null]", "spec.containers[0].env[0].name: Required value"),
        ("    envFrom: [null]", "must specify one of: `configMapRef` or `secretRef`"),
        ("    restartPolicyRules: [null]", "spec.containers[0].restartPolicyRules[0].action: Required value"),
        ("    ports: [null]", "spec.containers[0].ports[0].containerPort: Required value"),
        ("  volumes: [null]", "spec.volumes[0].name: Required value"),
        ("  volumes: [{name: v, hostPath: {}}]", "spec.volumes[0].hostPath.path: Required value"),
        ("  initContainers: [{name: i}]", "spec.initContainers[0].image: Required value"),
        ("  - {name: c, image: redis}", 'spec.containers[1].name: Duplicate value: "c"'),
        ("    volumeMounts: [{name: v, mountPath: /v}]", 'spec.containers[0].volumeMounts[0].name: Not found: "v"'),
        ("  serviceAccountName: robot", "static pods may not reference serviceaccounts"),
        ("  serviceAccount: robot", "static pods may not reference serviceaccounts"),
    ],
)
async def test_an_invalid_manifest_is_skipped_with_an_error_in_the_journal(
    sim: Simulation, new_world: Any, monkeypatch: pytest.MonkeyPatch, more: str, error: str
) -> None:
    world = new_world(sim, start=False)
    lines: list[str] = []
    monkeypatch.setattr(world.runtime.journal, "complain", lines.append)
    world.start()
    await world.run_until(1)
    write_manifest(world, more)
    assert not world.kubelet.pods
    assert error in lines[0]


@pytest.mark.parametrize(
    "more",
    [
        "",
        "---",
        "    image: nginx:1.27",
        "    env:",
        "    command: [sh, -c, sleep 100, null]",
        "    resources: {limits: {cpu: 0.5}}",
    ],
)
async def test_a_manifest_is_decoded_like_a_request(sim: Simulation, new_world: Any, more: str) -> None:
    world = new_world(sim)
    await world.run_until(1)
    write_manifest(world, more)
    await world.run_until(3)
    assert [pod.status["phase"] for pod in world.kubelet.pods.values()] == ["Running"]


async def test_the_last_file_by_name_wins_if_two_define_the_same_pod(sim: Simulation, new_world: Any) -> None:
    world = new_world(sim)
    await world.run_until(1)
    write_manifest(world, "  hostname: backup", "web.yaml.bak")
    write_manifest(world, "  hostname: edited")
    await world.run_until(10)
    assert world.pod("web-node-1")["spec"]["hostname"] == "backup"


async def test_the_deletion_of_an_outdated_mirror_pod_is_retried(sim: Simulation, new_world: Any) -> None:
    world = new_world(sim)
    await world.run_until(1)
    write_manifest(world, "  hostname: old")
    await world.run_until(3)
    world.api.failing = lambda _: TransportError("refused", definite=True) if sim.clock.now() < 5 else None
    write_manifest(world, "  hostname: new")
    await world.run_until(20)
    assert world.pod("web-node-1")["spec"]["hostname"] == "new"


def test_the_toleration_of_a_static_pod_replaces_a_matching_one() -> None:
    toleration = {"operator": "Exists", "effect": "NoExecute"}
    spec = {**MANIFEST["spec"], "tolerations": [{**toleration, "tolerationSeconds": 5}]}
    assert static_pod({**MANIFEST, "spec": spec}, "node-1", "").object["spec"]["tolerations"] == [toleration]


async def test_a_failure_to_create_the_mirror_pod_is_in_the_journal(sim: Simulation, new_world: Any) -> None:
    world = new_world(sim)
    await world.run_until(1)
    world.api.failing = lambda _: TransportError("refused", definite=True)
    write_manifest(world, "")
    await world.run_until(2)
    assert '"Failed creating a mirror pod" err="refused"' in "".join(world.runtime.journal.lines())


@pytest.mark.parametrize(("command", "remains"), [("[sleep, '999']", True), ("[]", False)])
async def test_a_mirror_pod_remains_until_its_static_pod_has_terminated(
    sim: Simulation, new_world: Any, command: str, remains: bool
) -> None:
    """Unlike nginx, sleep ignores SIGTERM."""
    world = new_world(sim)
    await world.run_until(1)
    write_manifest(world, f"    command: {command}")
    await world.run_until(5)
    world.runtime.written_files.clear()
    world.kubelet.read_manifests()
    await world.run_until(34)
    assert (world.pod("web-node-1") is not None) == remains
    await world.run_until(38)
    assert world.pod("web-node-1") is None


async def test_a_mirror_pod_is_created_once_its_name_is_free(sim: Simulation, new_world: Any) -> None:
    world = new_world(sim)
    world.bind("web-node-1")
    await world.run_until(1)
    write_manifest(world)
    await world.run_until(5)
    await world.delete("web-node-1")
    await world.run_until(15)
    assert world.status("web-node-1")["phase"] == "Running"
