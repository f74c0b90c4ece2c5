"""A container that ends with its node or its runtime is not blamed for that."""

import pytest

from kubesim.cluster import SimCluster
from kubesim.kubelet.node_config import NodeConfig
from tests.explained import ask, said, stated

pytestmark = pytest.mark.cluster(nodes=1)
CAUSE = "ended because node node-1 went down (exit code 255)"


async def reboot(cluster: SimCluster, seconds: float) -> None:
    await cluster.run_for(seconds)
    cluster.faults.crash("node-1")
    await cluster.run_for(1)
    cluster.faults.restart("node-1")
    await cluster.run_for(4)


async def test_a_pod_that_failed_in_a_reboot_names_the_node_and_not_the_logs(cluster: SimCluster) -> None:
    await cluster.kubectl("run once --image=busybox --restart=Never -- sleep 9999")
    await cluster.kubectl("create job sums --image=busybox -- sleep 9999")
    await reboot(cluster, 20)
    answer = ask(cluster, "pod/once")
    stated(answer, "kubelet.termination.interrupted", cause=CAUSE)
    assert not any("kubectl logs" in remedy for remedy in answer["remedies"])
    assert CAUSE in said(cluster, "job/sums")


async def test_a_restart_after_a_reboot_names_the_node(cluster: SimCluster) -> None:
    await cluster.kubectl("create deployment web --image=nginx")
    await cluster.kubectl("run web --image=nginx")
    await reboot(cluster, 20)
    stated(ask(cluster, "pod/web"), "kubelet.restart.new-sandbox", cause=CAUSE)
    assert CAUSE in said(cluster, "deployment/web")


@pytest.mark.cluster(nodes=[NodeConfig("node-1", runtime="docker")])
async def test_a_backoff_after_crashes_of_docker_names_the_runtime(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx")
    for _ in range(2):
        await cluster.run_for(5)
        cluster.faults.crash("runtime/node-1")
        cluster.faults.restart("runtime/node-1")
    await cluster.run_for(4)
    cause = "ended because the container runtime of node node-1 went down (exit code 137)"
    stated(ask(cluster, "pod/web"), "kubelet.container.crash-loop-interrupted", cause=cause)


async def test_a_pod_that_is_starting_again_after_a_reboot_leads_with_the_reboot(cluster: SimCluster) -> None:
    slow = {"name": "main", "image": "nginx", "readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 30}}
    init = {"name": "setup", "image": "busybox", "command": ["sleep", "20"]}
    for name, spec in (("slow", {}), ("init", {"initContainers": [init]})):
        spec = spec | {"containers": [slow]}
        await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    await reboot(cluster, 60)
    for name in ("slow", "init"):
        assert "ended because node node-1 went down" in ask(cluster, f"pod/{name}")["reasons"][0]
