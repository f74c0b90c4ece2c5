"""The endpoints of a Service port, read from its EndpointSlices.

Upstream: pkg/proxy/endpoint.go, endpointslicecache.go. Left out: IPv6 and FQDN addresses.
"""

from collections.abc import Iterable

import msgspec

from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object

PortKey = tuple[str, str]  # Name and protocol of a port.
NO_HINTS: frozenset[str] = frozenset()


class Endpoint(msgspec.Struct, frozen=True, gc=False):
    """An address and a port, with the conditions and hints of the endpoint."""

    ip: str
    port: int
    address: str  # "ip:port", precomputed because many rules contain it.
    ready: bool = True
    serving: bool = True
    terminating: bool = False
    node: str = ""
    zone_hints: frozenset[str] = NO_HINTS
    node_hints: frozenset[str] = NO_HINTS
    pod: str = ""  # The Pod's name, used only in explanations.


def endpoints_of(slices: Iterable[Object]) -> dict[PortKey, tuple[Endpoint, ...]]:
    """All endpoints of a Service by port. As upstream, each port's endpoints are sorted as strings."""
    found: dict[PortKey, dict[str, Endpoint]] = {}
    for obj in slices:
        if obj.get("addressType") != "IPv4":
            continue
        for entry in obj.get("endpoints") or ():
            for port in obj.get("ports") or ():
                if not port.get("port") or not entry.get("addresses"):
                    continue
                endpoint = _endpoint(entry, port["port"])
                by_address = found.setdefault((port.get("name") or "", port.get("protocol") or "TCP"), {})
                # An address may occur twice: in two slices, or for a terminating Pod and a new one.
                if endpoint.address not in by_address or not endpoint.terminating:
                    by_address[endpoint.address] = endpoint
    return {key: tuple(by_address[each] for each in sorted(by_address)) for key, by_address in found.items()}


def _endpoint(entry: Object, port: int) -> Endpoint:
    conditions = entry.get("conditions") or {}
    hints = entry.get("hints") or {}
    ip = entry["addresses"][0]
    return Endpoint(
        ip=ip,
        port=port,
        address=f"{ip}:{port}",
        ready=is_endpoint_ready(entry),
        serving=conditions.get("serving") is not False,
        terminating=bool(conditions.get("terminating")),
        node=entry.get("nodeName") or "",
        zone_hints=frozenset(each["name"] for each in hints["forZones"]) if hints.get("forZones") else NO_HINTS,
        node_hints=frozenset(each["name"] for each in hints["forNodes"]) if hints.get("forNodes") else NO_HINTS,
        pod=(entry.get("targetRef") or {}).get("name", ""),
    )
