"""The DaemonSet kube-proxy of a new served cluster, and the processes that its Pods represent."""

from functools import partial

from kubesim.api.conditions import is_ready
from kubesim.api.resources import PODS
from kubesim.kubelet import NodeConfig
from kubesim.serve.control.components import switch
from kubesim.serve.control.network import proxy_rules
from kubesim.serve.control.saved_scenario import saved_scenario
from kubesim.sim import run
from tests.flags.test_manifests import served

with_proxy = partial(served, kube_proxy_pods=True, complete_manifests=True)
DELETE_PODS = "delete pods -n kube-system -l k8s-app=kube-proxy"


def proxy_nodes(cluster):
    return sorted(pod.object["spec"]["nodeName"] for pod in cluster.all(PODS) if pod.name.startswith("kube-proxy"))


def services_with_rules(cluster):
    rules = str(proxy_rules(cluster, {"node": "node-1"}))
    return [name for name in ("earlier", "later") if f"default/{name}" in rules]


def runs(cluster, node="node-1"):
    return cluster.pod_network.proxy_process(node).is_running


async def test_all_system_pods_are_ready_after_the_boot(tmp_path):
    async with with_proxy(tmp_path) as (cluster, _):
        assert cluster.sim.clock.now() == 30
        assert [is_ready(pod.object) for pod in cluster.all(PODS)] == [True] * 5
        described = str(await cluster.kubectl.run("describe pod -n kube-system -l component=kube-scheduler"))
        assert "https://127.0.0.1:probe-port/livez delay=10s timeout=15s period=10s" in described
        assert "period=10s successThreshold=1 failureThreshold=8" in described


async def test_only_simulated_nodes_get_a_pod(tmp_path):
    async with with_proxy(tmp_path) as (cluster, _):
        metadata = {"name": "laptop", "labels": {"kubernetes.io/os": "linux"}}
        await cluster.apply({"apiVersion": "v1", "kind": "Node", "metadata": metadata})
        cluster.add_node(NodeConfig("node-2"))
        await cluster.run_for(30)
        assert proxy_nodes(cluster) == ["node-1", "node-2"]
        assert runs(cluster, "node-2")


async def test_the_rules_stay_while_a_deleted_pod_is_replaced(tmp_path):
    async with with_proxy(tmp_path) as (cluster, _):
        await cluster.kubectl.run("create service clusterip earlier --tcp=80")
        await cluster.faults.stop("scheduler")
        await cluster.kubectl.run(DELETE_PODS)
        await cluster.run_for(5)
        await cluster.kubectl.run("create service clusterip later --tcp=80")
        await cluster.run_for(5)
        assert services_with_rules(cluster) == ["earlier"]
        cluster.faults.restart("scheduler")
        await cluster.run_for(30)
        assert services_with_rules(cluster) == ["earlier", "later"]


async def test_a_stopped_proxy_starts_only_with_a_new_container(tmp_path):
    async with with_proxy(tmp_path) as (cluster, _):
        result = await switch(cluster, None, "kube-proxy", "stop", {"node": "node-1"})
        assert "Deleting that Pod" in result["note"]
        for name in ("kubelet/node-1", "runtime/node-1"):
            cluster.faults.crash(name)
            cluster.faults.restart(name)
        await cluster.run_for(30)
        assert not runs(cluster)
        await cluster.kubectl.run(DELETE_PODS)
        await cluster.run_for(10)
        assert runs(cluster)


async def test_after_a_reboot_the_proxy_runs_only_if_it_has_a_pod(tmp_path):
    async def reboot():
        cluster.faults.crash("node-1")
        await cluster.run_for(5)
        cluster.faults.restart("node-1")
        await cluster.run_for(30)

    async with with_proxy(tmp_path) as (cluster, _):
        await reboot()
        assert runs(cluster)
        await cluster.kubectl.run("delete daemonset -n kube-system kube-proxy")
        await reboot()
        assert not runs(cluster)
        assert "no running Pod" in (await switch(cluster, None, "kube-proxy", "start", {"node": "node-1"}))["note"]


async def test_a_changed_configuration_gets_a_notice_and_a_missing_one_crashes_the_proxy(tmp_path):
    async def log_after(data):
        await cluster.kubectl.run(f"""patch configmap -n kube-system kube-proxy -p '{{"data": {data}}}'""")
        await cluster.kubectl.run("rollout restart daemonset -n kube-system kube-proxy")
        await cluster.run_for(10)
        return str(await cluster.kubectl.run("logs -n kube-system -l k8s-app=kube-proxy"))

    async with with_proxy(tmp_path) as (cluster, _):
        assert "changes have no effect" in await log_after('{"config.conf": "mode: ipvs"}')
        assert runs(cluster)
        assert "open /var/lib/kube-proxy/config.conf: no such file" in await log_after('{"config.conf": null}')
        assert not runs(cluster)
        assert list(await saved_scenario(cluster, "saved", {}, {})) == ["scenario.yaml"]


def test_a_restart_without_the_proxy_removes_the_pods_until_the_next_restart(tmp_path):
    async def start(saved, without, nodes):
        async with with_proxy(tmp_path, saved, without=without) as (cluster, save):
            await cluster.run_for(10)
            assert proxy_nodes(cluster) == nodes
            assert without or runs(cluster)
            return save()

    saved = run(partial(start, None, (), ["node-1"]))
    saved = run(partial(start, saved, ("proxy",), []))
    run(partial(start, saved, (), ["node-1"]))
