"""Control API: shows the proxy rules of a node, and traces a packet."""

from typing import Any

import msgspec

from kubesim.api.errors import BadRequestError, NotFoundError
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.proxy import MODES
from kubesim.why.network.packet import TraceError, trace_packet


def proxy_rules(cluster: SimCluster, body: Object) -> Object:
    """The rules of a node's kube-proxy: {"node", "mode", "service"}."""
    node, mode, service = (str(body.get(key) or "") for key in ("node", "mode", "service"))
    kernels = cluster.pod_network.kernels
    if node not in kernels:
        raise NotFoundError(f'there is no node "{node}"; available: {", ".join(kernels) or "none"}')
    if mode and mode not in MODES:
        raise BadRequestError(f'"{mode}" is not a kube-proxy mode; available: {", ".join(MODES)}')
    kernel = kernels[node]
    rules = kernel.rules(mode)
    if service and "/" not in service:
        service = f"default/{service}"
    ports = [(entry, port) for entry, port in rules.ports() if service in ("", f"{port.namespace}/{port.service}")]
    if service and not ports:
        raise NotFoundError(f'{node} has no rules for a Service "{service}": it does not exist or has no cluster IP')
    process = cluster.pod_network.proxy_process(node)
    now = cluster.sim.clock.now()
    return {
        "node": node,
        "mode": rules.config.mode,
        "kubeProxy": process.state.value if process is not None else "absent",
        "revision": rules.table.revision,
        "staleSeconds": None if kernel.frozen_seconds is None else round(now - kernel.frozen_seconds, 3),
        "isLate": kernel.is_late,
        "services": [_service(rules.categories(entry, port), port) for entry, port in ports],
        "rules": list(rules.text(service)),
    }


def _service(found: Any, port: Any) -> Object:
    return {
        "name": port.name,
        "protocol": port.protocol,
        "clusterIP": port.cluster_ip,
        "port": port.port,
        "nodePort": port.node_port or None,
        "endpoints": [endpoint.address for endpoint in found.cluster],
        "localEndpoints": [endpoint.address for endpoint in found.local],
    }


async def trace_packet_path(cluster: SimCluster, body: Object) -> Object:
    """Traces the path of a packet: {"from", "to", "namespace"}."""
    source = str(body.get("from") or "")
    target = str(body.get("to") or "")
    if not source or not target:
        raise BadRequestError('specify a source and a destination: {"from": "pod/web", "to": "db:5432"}')
    try:
        trace = await trace_packet(cluster, source, target, str(body.get("namespace") or "default"))
    except TraceError as error:
        raise NotFoundError(str(error)) from None
    answer: Object = msgspec.to_builtins(trace)
    return answer | {"from": answer.pop("source"), "to": answer.pop("target"), "arrived": trace.arrived}
