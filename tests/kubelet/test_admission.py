"""Kubelet admission: the last check before a Pod runs."""

from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from kubesim.api.resources import NODES, PODS
from kubesim.api.scheduling import pod_requests
from kubesim.api.stored import Stored
from kubesim.api.views import Node, PodSpec
from kubesim.kubelet import KubeletConfiguration, NodeConfig
from kubesim.kubelet.admission import Admission
from kubesim.kubelet.pod_state import PodState, new_pod_state
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
NODE = NodeConfig("node-1", capacity={"cpu": "1", "memory": "1Gi", "pods": "3"}, images=("nginx:1.27",))

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
IS_HDD = {"matchExpressions": [{"key": "disk", "operator": "In", "values": ["hdd"]}]}


def pod_of(spec: Any, **metadata: Any) -> PodState:
    """A Pod that was bound to the node."""
    pod = {
        "metadata": {"name": "p", "namespace": "default", "uid": "u", **metadata},
        "spec": {"containers": [], **spec},
    }
    return new_pod_state(Stored(1, pod), 0, "2024-01-13T09:00:00Z")


def asking(cpu: str) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "nginx:1.27", "resources": {"requests": {"cpu": cpu}}}]


async def test_a_pod_that_does_not_fit_fails_permanently(sim: Simulation, new_world: NewWorld) -> None:
    """spec.nodeName bypasses the scheduler, but not kubelet admission."""
    world = new_world(sim, node=NODE)
    world.bind("a", asking("700m"))
    world.bind("b", asking("400m"))
    await world.run_until(5)
    assert world.status("a")["phase"] == "Running"
    refused = world.status("b")
    assert (refused["phase"], refused["reason"]) == ("Failed", "OutOfcpu")
    assert refused["message"] == (
        "Pod was rejected: Node didn't have enough resource: cpu, requested: 400, used: 700, capacity: 1000"
    )
    assert "containerStatuses" not in refused


async def test_a_terminated_pod_frees_its_resources(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NODE)
    world.bind("a", asking("700m"))
    await world.run_until(5)
    await world.delete("a")
    await world.run_until(10)
    world.bind("b", asking("700m"))
    await world.run_until(20)
    assert world.status("b")["phase"] == "Running"


async def test_a_node_rejects_pods_beyond_max_pods(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NODE)
    for name in "abcd":
        world.bind(name)
    await world.run_until(5)
    assert [world.status(name)["phase"] for name in "abcd"] == ["Running", "Running", "Running", "Failed"]
    assert world.status("d")["reason"] == "OutOfpods"


async def test_a_restarted_kubelet_keeps_its_running_pods(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NODE)
    world.bind("a", asking("700m"))
    await world.run_until(5)
    await world.crash_kubelet()
    world.start()
    await world.run_until(10)
    world.bind("b", asking("400m"))
    await world.run_until(20)
    assert (world.status("a")["phase"], world.status("b")["phase"]) == ("Running", "Failed")


def test_pod_requests_account_for_init_containers_sidecars_and_overhead() -> None:
    """A Pod needs the larger of its biggest init container and the sum of what runs at the same time."""

    def one(cpu: str, **more: Any) -> dict[str, Any]:
        return {"name": "x", "resources": {"requests": {"cpu": cpu}}, **more}

    raw = {
        "containers": [one("100m"), one("200m")],
        "initContainers": [one("700m"), one("50m", restartPolicy="Always")],
        "overhead": {"cpu": "10m", "memory": "1Mi"},
    }
    assert pod_requests(msgspec.convert(raw, PodSpec)) == {"cpu": 710, "memory": 1 << 20}


def test_an_extended_resource_is_checked_only_if_the_node_has_it() -> None:
    """An extended resource that the node does not list may be a cluster-level resource."""
    asking_gpu = {"containers": [{"name": "c", "resources": {"requests": {"example.com/gpu": "2"}}}]}
    assert Admission(NODE).admit(pod_of(asking_gpu)) is None
    with_gpu = NodeConfig("node-1", capacity={**NODE.capacity, "example.com/gpu": "1"})
    lack = "Node didn't have enough resource: example.com/gpu, requested: 2, used: 0, capacity: 1"
    assert Admission(with_gpu).admit(pod_of(asking_gpu))[:2] == ("OutOfexample.com/gpu", f"Pod was rejected: {lack}")


@pytest.mark.parametrize(
    ("labels", "taint", "spec", "reason"),
    [
        ({}, {}, {"nodeSelector": {"disk": "ssd"}}, "NodeAffinity"),
        ({"disk": "ssd"}, {}, {"nodeSelector": {"disk": "ssd"}}, ""),
        (
            {"disk": "ssd"},
            {},
            {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [IS_HDD]}}}},
            "NodeAffinity",
        ),
        ({}, {"key": "a", "effect": "NoExecute"}, {}, "TaintToleration"),
        ({}, {"key": "a", "effect": "NoExecute"}, {"tolerations": [{"operator": "Exists"}]}, ""),
        ({}, {"key": "a", "effect": "NoSchedule"}, {}, ""),
    ],
)
def test_admission_checks_node_affinity_and_no_execute_taints(labels: Any, taint: Any, spec: Any, reason: str) -> None:
    admission = Admission(NODE)
    node = {"metadata": {"name": "node-1", "labels": labels}, "spec": {"taints": [taint] if taint else []}}
    admission.set_node(msgspec.convert(node, Node))
    refused = admission.admit(pod_of(spec))
    assert (refused[0] if refused else "") == reason
    if refused:
        assert refused[1].startswith(f"Pod was rejected: Predicate {reason} failed: node(s) ")


def test_a_pod_for_another_operating_system_is_rejected() -> None:
    """The kubelet checks spec.os, but the scheduler does not."""
    words = "Pod was rejected: Failed to admit pod as the OS field doesn't match node OS"
    assert Admission(NODE).admit(pod_of({"os": {"name": "windows"}}))[:2] == ("PodOSNotSupported", words)
    assert Admission(NODE).admit(pod_of({"os": {"name": "linux"}})) is None
    labelled = Admission(NODE).admit(pod_of({}, labels={"kubernetes.io/os": "windows"}))
    assert labelled is not None
    assert labelled[0] == "PodOSSelectorNodeLabelDoesNotMatch"


def test_two_pods_cannot_use_the_same_host_port() -> None:
    admission = Admission(NODE)

    def port(number: int, **more: Any) -> Any:
        return {"containers": [{"name": "c", "ports": [{"containerPort": 80, "hostPort": number, **more}]}]}

    assert admission.admit(pod_of(port(80))) is None
    refused = admission.admit(pod_of(port(80, hostIP="10.0.0.1")))
    assert refused is not None
    assert refused[0] == "NodePorts"
    assert admission.admit(pod_of(port(80, protocol="UDP"))) is None
    assert admission.admit(pod_of(port(81))) is None


@pytest.mark.parametrize(
    "needs", [{"resources": {"requests": {"cpu": "700m"}}}, {"ports": [{"containerPort": 80, "hostPort": 80}]}]
)
async def test_a_force_deleted_pod_does_not_block_admission(sim: Simulation, new_world: NewWorld, needs: Any) -> None:
    world = new_world(sim, node=NODE)
    containers = [{"name": "c", "image": "nginx:1.27", "command": ["sleep", "3600"], **needs}]
    world.bind("a", containers)
    await world.run_until(5)
    await world.delete("a", grace=0)
    world.bind("b", containers)
    await world.run_until(10)
    assert world.status("b")["phase"] == "Running"


async def test_a_starting_kubelet_reads_its_node_before_it_admits_pods(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, start=False)
    world.bind("linux", nodeSelector={"kubernetes.io/os": "linux"})
    world.bind("ssd", nodeSelector={"disk": "ssd"})
    world.start()
    await world.run_until(2)
    assert [world.status(name).get("reason") for name in ("linux", "ssd")] == [None, "NodeAffinity"]


def test_an_extended_resource_that_was_added_to_the_node_is_checked() -> None:
    admission = Admission(NODE)
    admission.set_node(msgspec.convert({"metadata": {}, "status": {"allocatable": {"x.io/dongle": "1"}}}, Node))
    spec = {"containers": [{"name": "c", "resources": {"requests": {"x.io/dongle": "1"}}}]}
    assert admission.admit(pod_of(spec)) is None
    assert admission.admit(pod_of(spec)).reason == "OutOfx.io/dongle"


@pytest.mark.parametrize(
    ("name", "is_allowed"),
    [("net.core.somaxconn", True), ("net/ipv4/tcp_keepalive_time", True), ("net.ipv4.tcp_keepalive_interval", False)],
)
def test_sysctls_are_matched_exactly_with_dots_or_slashes(name: str, is_allowed: bool) -> None:
    node = NodeConfig("node-1", configuration=KubeletConfiguration(allowed_unsafe_sysctls=("net/core/*",)))
    pod = pod_of({"securityContext": {"sysctls": [{"name": name, "value": "1"}]}})
    assert (Admission(node).admit(pod) is None) == is_allowed


async def test_the_kubelet_reads_its_node_again_before_a_node_affinity_rejection(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    await world.run_until(2)
    world.api.streams = [each for each in world.api.streams if each.request.resource is not NODES]
    await world.client.patch(NODES, "node-1", {"metadata": {"labels": {"disk": "ssd"}}})
    for name, disk in (("ssd", "ssd"), ("hdd", "hdd"), ("deleted", "ssd")):
        world.bind(name, nodeSelector={"disk": disk})
    world.api.remove(PODS, "default/deleted")
    await world.run_until(5)
    assert (world.status("ssd")["phase"], world.status("hdd")["reason"]) == ("Running", "NodeAffinity")
    assert len(world.runtime.pods()) == 1
