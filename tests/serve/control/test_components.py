"""Stopping and starting individual components has the same effects as in a real cluster."""

from typing import Any

import pytest

from kubesim.api.conditions import condition
from kubesim.api.errors import ApiError, ServerTimeoutError, TransportError
from kubesim.api.http_answers import error_of_status
from kubesim.api.resources import NODES, PODS
from kubesim.api.wire import Options
from kubesim.apiserver.admission.pod_security import evaluate_pods_in_namespace
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.apiserver.pod_security import policy_to_evaluate
from kubesim.cli.cluster.status import show_nodes
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods
from kubesim.kubelet import default_nodes
from kubesim.serve.control.nodes import list_nodes
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("admin", groups=(MASTERS,))


async def switch(cluster: SimCluster, name: str, verb: str, **body: str) -> dict[str, Any]:
    return await Control(cluster).handle(ADMIN, "POST", f"{PREFIX}components/{name}/{verb}", body)


async def test_without_a_scheduler_new_pods_stay_pending(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.settle()
    assert await switch(cluster, "scheduler", "stop") == {"component": "scheduler", "node": "", "state": "stopped"}
    await cluster.kubectl.run("scale deployment web --replicas=3")
    await cluster.run_for(60)
    assert (cluster.count(PODS, phase="Running"), cluster.count(PODS, phase="Pending")) == (2, 1)
    await switch(cluster, "scheduler", "start")
    await cluster.run_for(30)
    assert cluster.count(PODS, phase="Running") == 3


async def test_without_a_controller_manager_no_pod_is_replaced(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.settle()
    await switch(cluster, "controller-manager", "stop")
    await cluster.kubectl.run(f"delete pod {cluster.pods('web')[0].name}")
    await cluster.run_for(60)
    assert len(cluster.pods("web")) == 1
    await switch(cluster, "controller-manager", "start")
    await cluster.run_for(30)
    assert len(cluster.pods("web")) == 2


async def test_without_an_apiserver_containers_keep_running(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=1")
    await cluster.settle()
    [pod] = cluster.pods("web")
    await switch(cluster, "apiserver", "stop")
    with pytest.raises(TransportError):
        await cluster.client.list(PODS)
    await cluster.run_for(20)
    runtime = cluster.runtimes[pod.object["spec"]["nodeName"]]
    assert [container.name for container in runtime.pod_status(pod.uid).running()] == ["nginx"]
    await switch(cluster, "apiserver", "start")
    await cluster.run_for(5)
    assert (await cluster.client.list(PODS, options=Options())).items


async def test_without_etcd_api_requests_time_out(cluster: SimCluster) -> None:
    await switch(cluster, "etcd", "stop")
    with pytest.raises(ServerTimeoutError, match="etcdserver: request timed out") as read:
        await cluster.client.list(PODS)
    with pytest.raises(ApiError) as write:
        await cluster.client.create(NODES, {"metadata": {"name": "new"}})
    status = write.value.status()
    assert (read.value.code, status["code"], status.get("reason")) == (504, 500, None)
    assert not error_of_status(status).definite
    written = await cluster.kubectl("create namespace shop", check=False)
    assert "Error from server: etcdserver: request timed out" in written.stderr
    await switch(cluster, "etcd", "start")
    assert (await cluster.client.list(NODES)).items


async def test_a_node_without_its_kubelet_is_marked_ready_unknown(
    cluster: SimCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    await switch(cluster, "kubelet", "stop", node="node-2")
    await cluster.run_for(60)
    node = cluster.get(NODES, "node-2")
    assert node is not None
    assert condition(node.object, "Ready")["status"] == "Unknown"
    show_nodes(list_nodes(cluster)["nodes"])
    assert capsys.readouterr().err == "The kubelet of node-2 is not running (stopped).\n"
    await switch(cluster, "kubelet", "start", node="node-2")
    await cluster.run_for(5)


@pytest.mark.parametrize(
    ("name", "body", "told"),
    [
        ("kubelet", {}, "every node has a kubelet; specify one of node-1, node-2, node-3"),
        ("kubelet", {"node": "node-9"}, 'this cluster has no "kubelet/node-9"'),
        ("scheduler", {"node": "node-1"}, "scheduler is not a node component; remove node-1"),
        ("brain", {}, 'unknown component "brain"; available: apiserver, '),
    ],
)
async def test_an_invalid_component_or_node_is_rejected_with_a_hint(
    cluster: SimCluster, name: str, body: dict[str, str], told: str
) -> None:
    with pytest.raises(ApiError) as refused:
        await switch(cluster, name, "stop", **body)
    assert refused.value.message.startswith(told)


async def test_kube_system_shows_the_components_with_their_logs() -> None:
    first, second = default_nodes(2)
    pods = ControlPlanePods(first)
    async with SimCluster((pods.node, second), seed=1) as own:
        pods.follow(own)
        await own.run_for(5)
        names = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
        assert [pod.name for pod in own.all(PODS)] == [f"{name}-node-1" for name in names]
        level = policy_to_evaluate({"pod-security.kubernetes.io/enforce": "baseline"})[0].enforce
        told = evaluate_pods_in_namespace(own.all(PODS), "kube-system", level)
        assert told[-1] == "etcd-node-1 (and 3 other pods): host namespaces, hostPath volumes"
        await own.kubectl.run("create deployment web --image=nginx --replicas=1")
        await own.settle()
        told = await own.client.logs("kube-scheduler-node-1", "kube-system")
        assert "Successfully assigned default/web-" in told.splitlines()[-1]
        assert "Scaled up replica set web-" in await own.client.logs("kube-controller-manager-node-1", "kube-system")
        control = Control(own, control_plane=pods)
        await control.handle(ADMIN, "POST", f"{PREFIX}components/scheduler/stop", {})
        await own.run_for(5)
        assert own.get(PODS, "kube-system/kube-scheduler-node-1") is None
        await control.handle(ADMIN, "POST", f"{PREFIX}components/scheduler/start", {})
        await own.run_for(5)
        assert own.get(PODS, "kube-system/kube-scheduler-node-1") is not None


async def test_a_component_of_a_powered_off_node_cannot_be_started(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    with pytest.raises(ApiError, match="node-2 is powered off"):
        await switch(cluster, "kubelet", "start", node="node-2")


async def test_a_running_scheduler_does_not_wait_for_its_lease(cluster: SimCluster) -> None:
    assert (await switch(cluster, "scheduler", "start"))["lease_seconds"] == 0
