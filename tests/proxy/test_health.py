"""kube-proxy's health endpoints and warnings."""

import json

import pytest

from kubesim.api.resources import EVENTS, PODS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import Connection, HttpCall, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.proxy import ProxyConfig
from kubesim.proxy.health import HEALTHZ_PORT, handle_health_check
from kubesim.proxy.table import Table

from .conftest import rules, service, slice_of

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {
        "type": "LoadBalancer",
        "externalTrafficPolicy": "Local",
        "selector": {"app": "web"},
        "ports": [{"port": 80}],
    },
}


async def ask(cluster: SimCluster, node: str, port: int, path: str = "/") -> Reply:
    address = cluster.pod_network.kernels[node].address
    connection = Connection("203.0.113.10", address, port, data=HttpCall(path=path))
    reply: Reply = await cluster.sim.network.request("outside", kernel_of("outside"), connection)
    return reply


@pytest.mark.cluster(nodes=1, proxy=ProxyConfig(mode="ipvs"))
async def test_kube_proxy_warns_that_ipvs_mode_is_deprecated(cluster: SimCluster) -> None:
    """ipvs mode is deprecated since Kubernetes 1.35, in favor of nftables."""
    events = [each.object for each in cluster.all(EVENTS) if each.object["reason"] == "IPVSDeprecation"]
    assert [(event["involvedObject"]["name"], event["type"]) for event in events] == [("node-1", "Warning")]
    assert events[0]["message"].startswith("The ipvs proxier is now deprecated and may be removed")


async def test_the_health_check_node_port_reports_whether_a_node_has_ready_endpoints(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.apply(WEB)
    await cluster.run_for(15)
    service = cluster.get(SERVICES, "default/web")
    assert service is not None
    port = service.object["spec"]["healthCheckNodePort"]
    home = cluster.all(PODS)[0].object["spec"]["nodeName"]
    replies = {node: await ask(cluster, node, port) for node in ("node-1", "node-2", "node-3")}
    assert {node: reply.code for node, reply in replies.items()} == {
        node: 200 if node == home else 503 for node in replies
    }
    said = {"service": {"namespace": "default", "name": "web"}, "localEndpoints": 1, "serviceProxyHealthy": True}
    assert json.loads(replies[home].body) == said


async def test_kube_proxy_is_healthy_while_it_runs(cluster: SimCluster) -> None:
    """After kube-proxy exits, its health port refuses connections, although its rules still work."""
    assert (await ask(cluster, "node-1", HEALTHZ_PORT, "/healthz")).code == 200
    assert (await ask(cluster, "node-1", HEALTHZ_PORT, "/other")).code == 404
    cluster.faults.crash("kube-proxy/node-1")
    await cluster.run_for(1)
    assert (await ask(cluster, "node-1", HEALTHZ_PORT, "/healthz")).outcome == "refused"


def test_the_health_check_counts_the_endpoints_of_all_ports() -> None:
    table = Table()
    ports = [{"name": "unused", "port": 81}, {"name": "p80", "port": 80}]
    web = service("a/web", "172.30.0.1", ports=ports, healthCheckNodePort=30000)
    table.put("a/web", web, slice_of(("10.180.0.1", {"nodeName": "n1"})))
    response = handle_health_check(rules(table), 30000, HttpCall(), "NOW")
    assert response is not None
    assert (response.code, response.body[-1:]) == (200, b"}")


@pytest.mark.parametrize(("path", "eligible"), [("/healthz", '"nodeEligible":true,'), ("/livez", "")])
def test_kube_proxy_reports_the_health_of_each_ip_family(path: str, eligible: str) -> None:
    response = handle_health_check(rules(Table()), HEALTHZ_PORT, HttpCall(path=path), "NOW")
    assert response is not None
    assert response.body.decode() == (
        f'{{"lastUpdated":"NOW","currentTime":"NOW",{eligible}"healthy":true,'
        '"status":{"IPv4":{"lastUpdated":"NOW","healthy":true}}}'
    )


@pytest.mark.cluster(nodes=1)
async def test_the_health_port_accepts_a_tcp_connection_without_a_request(cluster: SimCluster) -> None:
    kernel = cluster.pod_network.kernels["node-1"]
    for protocol, outcome in (("TCP", "connected"), ("UDP", "refused")):
        reply = await kernel.connect(Connection(kernel.address, kernel.address, HEALTHZ_PORT, protocol))
        assert reply.outcome == outcome
