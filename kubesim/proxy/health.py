"""kube-proxy's health check endpoints: its own health, and the health check node ports of Services.

For a Service with externalTrafficPolicy Local, a load balancer polls the healthCheckNodePort of each node. It sends
traffic only to the nodes that respond with 200, which are those with a local endpoint.

Upstream: pkg/proxy/healthcheck/service_health.go, proxy_health.go. Left out: metrics, and failing /healthz on a node
that is being deleted.
"""

import json

import msgspec

from kubesim.api.traffic import HttpCall
from kubesim.proxy.rules import NodeRules

HEALTHZ_PORT = 10256
METRICS_PORT = 10249  # Only on the loopback interface.


class HealthResponse(msgspec.Struct, frozen=True):
    """The HTTP response to a health check."""

    code: int
    headers: dict[str, str]
    body: bytes


def handle_health_check(rules: NodeRules, port: int, call: HttpCall, now: str) -> HealthResponse | None:
    """Returns kube-proxy's response on a port of its node, or None if it does not listen there."""
    if port == HEALTHZ_PORT:
        return _proxy_health(call, now)
    for entry, each in rules.ports():
        if each.health_check_node_port == port:
            return _service_health(each.namespace, each.service, entry.local_ready_endpoints(rules.node.name))
    return None


def handle_metrics(mode: str, call: HttpCall) -> HealthResponse:
    """Returns the response on the metrics port, which also reports the proxy mode."""
    headers = {"Content-Type": "text/plain; charset=utf-8"}
    if call.path == "/proxyMode":
        return HealthResponse(200, headers, mode.encode())
    return HealthResponse(501, headers, b"kubesim: only /proxyMode is simulated on kube-proxy's metrics port.\n")


def _proxy_health(call: HttpCall, now: str) -> HealthResponse:
    path = call.path.partition("?")[0]
    if path not in ("/healthz", "/livez"):
        return HealthResponse(404, {"Content-Type": "text/plain; charset=utf-8"}, b"404 page not found\n")
    health: dict[str, object] = {"lastUpdated": now, "currentTime": now}
    if path == "/healthz":
        health["nodeEligible"] = True
    health["healthy"] = True
    health["status"] = {"IPv4": {"lastUpdated": now, "healthy": True}}
    body = json.dumps(health, separators=(",", ":"))
    return HealthResponse(200, {"Content-Type": "application/json", "X-Content-Type-Options": "nosniff"}, body.encode())


def _service_health(namespace: str, name: str, count: int) -> HealthResponse:
    body = {
        "service": {"namespace": namespace, "name": name},
        "localEndpoints": count,
        "serviceProxyHealthy": True,
    }
    headers = {
        "Content-Type": "application/json",
        "X-Content-Type-Options": "nosniff",
        "X-Load-Balancing-Endpoint-Weight": str(count),
    }
    return HealthResponse(200 if count else 503, headers, json.dumps(body, indent="\t").encode())
