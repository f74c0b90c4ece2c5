"""The Service rules of a node before, during and after a network partition."""

import asyncio

import pytest

from kubesim.api.resources import PODS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, LOST, REFUSED, Connection, HttpCall, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.proxy import MODES, ProxyConfig
from kubesim.proxy.tunnel import ServiceTunnel
from kubesim.why.network.packet import trace_packet

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": [{"port": 80}]},
}


async def serve(cluster: SimCluster, replicas: int = 2, **spec: str) -> None:
    """A Deployment of web servers behind a Service, known to all nodes."""
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.apply(WEB | {"spec": WEB["spec"] | spec})
    await cluster.run_for(15)


async def ask(cluster: SimCluster, node: str, address: str = "10.96.7.7", port: int = 80) -> Reply:
    """A request of a process on a node."""
    kernel = cluster.pod_network.kernels[node]
    connection = Connection(kernel.address, address, port, data=HttpCall())
    reply: Reply = await cluster.sim.network.request(node, kernel_of(node), connection)
    return reply


def endpoints(cluster: SimCluster, node: str) -> int:
    """How many endpoints of the Service a node knows."""
    rules = cluster.pod_network.kernels[node].rules()
    return sum(len(rules.categories(*each).cluster) for each in rules.ports() if each[1].service == "web")


async def test_a_cluster_ip_is_reachable_from_every_node(cluster: SimCluster) -> None:
    await serve(cluster)
    replies = [await ask(cluster, node) for node in ("node-1", "node-2", "node-3") for _ in range(8)]
    assert {reply.outcome for reply in replies} == {ANSWERED}
    assert {reply.pod for reply in replies} == {pod.name for pod in cluster.all(PODS)}


async def test_a_service_without_ready_endpoints_refuses_connections(cluster: SimCluster) -> None:
    await serve(cluster, replicas=0)
    reply = await ask(cluster, "node-1")
    assert (reply.outcome, reply.reason) == (REFUSED, "default/web has no endpoints")


async def test_a_partitioned_node_still_routes_to_dead_pods(cluster: SimCluster) -> None:
    await serve(cluster)
    cluster.faults.partition("kube-proxy/node-1", "apiserver")
    await cluster.kubectl.run("delete deployment web")
    await cluster.run_for(5)
    assert (await ask(cluster, "node-1")).outcome == LOST
    assert (await ask(cluster, "node-2")).outcome == REFUSED
    cluster.faults.repair("kube-proxy/node-1", "apiserver")
    await cluster.run_for(1)  # TCP brings what it could not deliver.
    assert (await ask(cluster, "node-1")).outcome == REFUSED


async def test_after_a_long_partition_kube_proxy_relists_with_back_off(cluster: SimCluster) -> None:
    """The client closes a watch after 45 seconds without a response."""
    await serve(cluster)
    cluster.faults.partition("kube-proxy/node-1", "apiserver")
    await cluster.kubectl.run("delete deployment web")
    await cluster.run_for(120)
    cluster.faults.repair("kube-proxy/node-1", "apiserver")
    await cluster.run_for(1)
    assert endpoints(cluster, "node-1") == 2
    await cluster.run_for(60)
    assert endpoints(cluster, "node-1") == 0


async def test_rules_outlive_a_crashed_kube_proxy(cluster: SimCluster) -> None:
    await serve(cluster, replicas=1)
    cluster.faults.crash("kube-proxy/node-1")
    assert (await ask(cluster, "node-1")).outcome == ANSWERED
    await cluster.kubectl.run("scale deployment web --replicas=3")
    await cluster.run_for(20)
    assert (endpoints(cluster, "node-1"), endpoints(cluster, "node-2")) == (1, 3)
    cluster.faults.restart("kube-proxy/node-1")
    await cluster.run_for(1)
    assert endpoints(cluster, "node-1") == 3


async def test_changes_within_one_second_are_batched(cluster: SimCluster) -> None:
    """With minSyncPeriod, the first change is written at once and later ones after one second."""
    await serve(cluster, replicas=1)
    feed = cluster.pod_network.feed
    await cluster.apply(named("first"))
    await cluster.run_for(0.1)
    assert feed.current().get("default/first") is not None
    await cluster.apply(named("second"))
    await cluster.run_for(0.3)
    assert feed.current().get("default/second") is None
    await cluster.run_for(0.59)
    assert feed.current().get("default/second") is None
    await cluster.run_for(0.02)
    assert feed.current().get("default/second") is not None


async def test_connections_to_a_pod_on_a_crashed_node_get_no_response(cluster: SimCluster) -> None:
    await serve(cluster, replicas=3)
    pod = cluster.all(PODS)[0].object
    dead = pod["spec"]["nodeName"]
    alive = "node-1" if dead != "node-1" else "node-2"
    cluster.faults.crash(dead)
    started = cluster.sim.clock.now()
    reply = await ask(cluster, alive, pod["status"]["podIP"])
    assert reply.outcome == LOST
    assert cluster.sim.clock.now() - started == 127  # SYN, and six more after 1, 2, 4 … seconds.


async def test_a_pod_that_does_not_listen_refuses_connections(cluster: SimCluster) -> None:
    await serve(cluster, replicas=1)
    pod = cluster.all(PODS)[0].object
    address = pod["status"]["podIP"]
    assert (await ask(cluster, "node-1", address, 81)).outcome == REFUSED
    assert (await ask(cluster, "node-1", "10.244.1.200")).outcome == LOST
    assert (await ask(cluster, "node-1", "198.51.100.1")).outcome == LOST


@pytest.mark.cluster(nodes=0)
async def test_a_cluster_without_nodes_has_no_kernels(cluster: SimCluster) -> None:
    assert cluster.pod_network.kernels == {}


async def test_removing_a_node_removes_its_routes(cluster: SimCluster) -> None:
    await cluster.remove_node("node-3")
    assert cluster.pod_network.routes.node_of("10.244.3.5") == ""
    assert (await ask(cluster, "node-1", "10.244.3.5")).outcome == LOST


@pytest.mark.parametrize(
    "mode", [pytest.param(mode, marks=pytest.mark.cluster(nodes=2, proxy=ProxyConfig(mode))) for mode in MODES]
)
async def test_a_failure_names_the_local_traffic_policy(cluster: SimCluster, mode: str) -> None:
    await serve(cluster, replicas=1, internalTrafficPolicy="Local")
    reasons = {(await ask(cluster, node)).reason for node in ("node-1", "node-2")}
    assert reasons == {"", "default/web has no endpoints on this node, and its policy is Local"}, mode


async def test_a_tunnel_enters_at_a_stale_node_if_only_that_has_a_local_endpoint(cluster: SimCluster) -> None:
    await serve(cluster, replicas=1, internalTrafficPolicy="Local")
    cluster.faults.crash(f"kube-proxy/{cluster.all(PODS)[0].object['spec']['nodeName']}")
    await cluster.run_for(1)
    service = await cluster.client.get(SERVICES, "web", "default")
    tunnel = ServiceTunnel(cluster.sim, cluster.pod_network)
    assert (await tunnel.connect(service.object, [], Connection("", "", 80, data=HttpCall()))).outcome == ANSWERED


@pytest.mark.parametrize("link", [("outside", "node-1"), ("node-1", "outside")])
async def test_an_external_client_needs_both_directions_of_a_link(cluster: SimCluster, link: tuple[str, str]) -> None:
    assert (await trace_packet(cluster, "outside", "node-1:10256")).arrived
    cluster.sim.network.link(*link).partitioned = True
    trace = await trace_packet(cluster, "outside", "node-1:10256")
    assert trace.verdict == "no response: node-1 is unreachable from outside"


async def test_an_external_connection_to_a_node_that_is_removed_is_lost(cluster: SimCluster) -> None:
    connection = Connection("", cluster.pod_network.kernels["node-3"].address, 80)
    cluster.faults.crash("node-3")
    waiting = asyncio.create_task(cluster.pod_network.outside.connect(connection))
    await cluster.run_for(2)
    await cluster.remove_node("node-3")
    assert (await waiting).outcome == LOST


@pytest.mark.parametrize(
    ("protocol", "seconds", "outcome"), [("TCP", 62, REFUSED), ("TCP", 64, LOST), ("UDP", 2, LOST)]
)
async def test_a_syn_is_retransmitted_six_times_and_a_datagram_never(
    cluster: SimCluster, protocol: str, seconds: int, outcome: str
) -> None:
    here, there, _ = cluster.pod_network.kernels.values()
    cluster.faults.partition(here.name, there.name)
    cluster.sim.loop.call_later(seconds, cluster.faults.repair, here.name, there.name)
    assert (await here.connect(Connection(here.address, there.address, 81, protocol))).outcome == outcome


def named(name: str) -> Object:
    """A Service without a selector."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"ports": [{"port": 80}]},
    }
