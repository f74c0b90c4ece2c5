"""Service environment variables in the style of Docker links, such as `DB_SERVICE_HOST` and `DB_PORT_5432_TCP`.

A container gets variables only for the Services that existed in its namespace when it started, so the creation order
matters to programs that use them. With `enableServiceLinks: false`, only the `kubernetes` Service is included. kubesim
computes the variables on demand.

Upstream: pkg/kubelet/envvars/envvars.go.
"""

from collections.abc import Iterable

from kubesim.api.stored import Object

KUBERNETES_SERVICE: Object = {
    "metadata": {"name": "kubernetes"},
    "spec": {"clusterIP": "10.96.0.1", "ports": [{"name": "https", "port": 443, "protocol": "TCP"}]},
}


def service_links(services: Iterable[Object], started_at: str) -> dict[str, str]:
    """The variables for the `kubernetes` Service and those that existed at `started_at` (RFC 3339, or "" for now)."""
    found: dict[str, str] = {}
    for service in (KUBERNETES_SERVICE, *services):
        if not started_at or service["metadata"].get("creationTimestamp", "") <= started_at:
            found |= variables(service)
    return found


def variables(service: Object) -> dict[str, str]:
    """The variables for one Service; a headless one has none."""
    spec = service.get("spec") or {}
    name = service["metadata"]["name"].upper().replace("-", "_")
    address = spec.get("clusterIP", "")
    ports = spec.get("ports") or ()
    if address in ("", "None") or not ports:
        return {}
    found = {f"{name}_SERVICE_HOST": address, f"{name}_SERVICE_PORT": str(ports[0]["port"])}
    for port in ports:
        if port.get("name"):
            found[f"{name}_SERVICE_PORT_{port['name'].upper().replace('-', '_')}"] = str(port["port"])
    first = ports[0]
    found[f"{name}_PORT"] = f"{first.get('protocol', 'TCP').lower()}://{address}:{first['port']}"
    for port in ports:
        protocol = port.get("protocol", "TCP")
        number = str(port["port"])
        prefix = f"{name}_PORT_{number}_{protocol}"
        found |= {
            prefix: f"{protocol.lower()}://{address}:{number}",
            f"{prefix}_PROTO": protocol.lower(),
            f"{prefix}_PORT": number,
            f"{prefix}_ADDR": address,
        }
    return found
