"""kube-proxy's health endpoints and warnings."""

from __future__ import annotations

import json

import pytest

from kubesim.api.resources import EVENTS, PODS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import Connection, HttpCall, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.proxy import ProxyConfig
from kubesim.proxy.health import HEALTHZ_PORT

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
