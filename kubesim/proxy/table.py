"""All Services and endpoints that a kube-proxy knows: one table, shared by every node that is up to date.

An entry is one Service with its slices; it never changes, a change puts another in its place. What entries mean (their
ports, their endpoints, the rules made of them) is computed when it is read, and kept with the entry. So a Service
that is not used costs nothing, and a thousand nodes cost as much as one. A node that was cut off keeps a copy of the
table: references only.
Upstream, where each node has its own: pkg/proxy/servicechangetracker.go, endpointschangetracker.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import msgspec

from kubesim.api.stored import Stored
from kubesim.proxy.config import NodeFacts
from kubesim.proxy.service_port import Endpoint, PortKey, ServicePort, endpoints_of, ports_of

Address = tuple[str, int, str]  # IP ("" for a node port), port, protocol.


class Entry:
    """One Service and its slices, of one moment."""

    __slots__ = ("_endpoints", "_ports", "made", "service", "slices")

    def __init__(self, service: Stored | None, slices: dict[str, Stored]) -> None:
        self.service = service
        self.slices = slices
        self.made: dict[Any, Any] = {}  # Rules, by what they depend on beside this entry.
        self._ports: tuple[ServicePort, ...] | None = None
        self._endpoints: dict[PortKey, tuple[Endpoint, ...]] | None = None

    @property
    def ports(self) -> tuple[ServicePort, ...]:
        """The ports for which there are rules."""
        if self._ports is None:
            self._ports = ports_of(self.service.object) if self.service is not None else ()
        return self._ports

    def endpoints(self, port: ServicePort) -> tuple[Endpoint, ...]:
        """All endpoints behind a port, usable or not."""
        if self._endpoints is None:
            self._endpoints = endpoints_of(stored.object for _, stored in sorted(self.slices.items()))
        return self._endpoints.get((port.port_name, port.protocol), ())

    def addresses(self) -> Iterator[tuple[Address, ServicePort]]:
        """Where packets for it come in."""
        for port in self.ports:
            for ip in (port.cluster_ip, *port.external_ips, *port.load_balancer_ips):
                yield (ip, port.port, port.protocol), port
            if port.node_port:
                yield ("", port.node_port, port.protocol), port


Found = tuple[Entry, ServicePort]


class Table:
    """Entries by "namespace/name" of their Service."""

    def __init__(self, entries: dict[str, Entry] | None = None, revision: int = 0) -> None:
        self.revision = revision
        self._entries: dict[str, Entry] = entries if entries is not None else {}
        self._index: dict[Address, dict[str, ServicePort]] = {}  # By key of the entry.
        self._stale: dict[str, Entry | None] = dict.fromkeys(self._entries)  # Changed, with what the index knows.

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: str) -> Entry | None:
        """The entry of the Service called "namespace/name"."""
        return self._entries.get(key)

    def entries(self) -> Iterable[Entry]:
        """All of them, sorted by name."""
        return (entry for _, entry in sorted(self._entries.items()))

    def put(self, key: str, service: Stored | None, slices: dict[str, Stored]) -> None:
        """Replaces an entry; neither Service nor slices: it is gone."""
        self._stale.setdefault(key, self._entries.get(key))
        if service is None and not slices:
            self._entries.pop(key, None)
        else:
            self._entries[key] = Entry(service, slices)

    def copy(self) -> Table:
        """The table as it is now, which later changes do not touch."""
        return Table(dict(self._entries), self.revision)

    def at(self, address: str, port: int, protocol: str) -> list[Found]:
        """The entries with this address, in order of their names; `address` "" means a port of the node."""
        self._refresh()
        keys = self._index.get((address, port, protocol), {})
        return [(self._entries[key], keys[key]) for key in sorted(keys)]

    def has_address(self, address: str) -> bool:
        """Whether some port of this address is a Service's."""
        self._refresh()
        return any(known[0] == address for known in self._index)

    def _refresh(self) -> None:
        """Brings the index up to date with what changed since the last read."""
        if not self._stale:
            return
        for key, old in self._stale.items():
            if old is not None:
                for address, _ in old.addresses():
                    if (keys := self._index.get(address)) is not None:
                        keys.pop(key, None)
            entry = self._entries.get(key)
            if entry is not None:
                for address, port in entry.addresses():
                    self._index.setdefault(address, {})[key] = port
        self._stale.clear()


# -- topology ------------------------------------------------------------------------------------------
# Which endpoints of a Service a node may send packets to. Pure.
#
# Ready ones; if there are none anywhere, those that end but still serve. Hints (from trafficDistribution) narrow the
# choice to the node or its zone, if every ready endpoint has one and some are meant for here.
# Upstream: pkg/proxy/topology.go.

SAME_NODE = "PreferSameNode"
SAME_ZONE = "PreferSameZone"
ANYWHERE = ""


class Categories(msgspec.Struct, frozen=True):
    """The usable endpoints for policy Cluster and for policy Local, both together, and whether there are any at all."""

    cluster: tuple[Endpoint, ...]
    local: tuple[Endpoint, ...]
    reachable: tuple[Endpoint, ...]
    exist: bool


def is_same_on_all_nodes(port: ServicePort, endpoints: Sequence[Endpoint]) -> bool:
    """Whether every node comes to the same result: then it is worked out once for all of them."""
    return not port.uses_local_endpoints and not any(each.zone_hints or each.node_hints for each in endpoints)


def categorize(endpoints: Sequence[Endpoint], port: ServicePort, node: NodeFacts) -> Categories:
    """The endpoints of a port as `node` may use them."""
    cluster: tuple[Endpoint, ...] = ()
    local: tuple[Endpoint, ...] = ()
    mode = ANYWHERE
    exist = False
    local_is_ending = False
    if port.uses_cluster_endpoints:
        mode = topology_mode(endpoints, node)
        cluster = tuple(each for each in endpoints if each.ready and fits(each, mode, node))
        cluster = cluster or tuple(each for each in endpoints if is_ending(each))
        exist = bool(cluster)
    if not port.uses_local_endpoints:
        return Categories(cluster, (), cluster, exist)
    exist = exist or any(each.ready or is_ending(each) for each in endpoints)
    here = [each for each in endpoints if each.node == node.name]
    local = tuple(each for each in here if each.ready)
    if not local:
        local = tuple(each for each in here if is_ending(each))
        local_is_ending = bool(local)
    if not port.uses_cluster_endpoints:
        return Categories((), local, local, exist)
    if mode == ANYWHERE and not local_is_ending:
        return Categories(cluster, local, cluster, exist)
    both = {each.address: each for each in (*cluster, *local)}
    return Categories(cluster, local, tuple(both[address] for address in sorted(both)), exist)


def is_ending(endpoint: Endpoint) -> bool:
    """Whether an endpoint ends but still answers."""
    return endpoint.serving and endpoint.terminating and not endpoint.ready


def topology_mode(endpoints: Sequence[Endpoint], node: NodeFacts) -> str:
    """How near the endpoints have to be, as far as their hints say."""
    ready = [each for each in endpoints if each.ready]
    if not ready:
        return ANYWHERE
    if all(each.node_hints for each in ready) and any(node.name in each.node_hints for each in ready):
        return SAME_NODE
    if all(each.zone_hints for each in ready) and any(node.zone in each.zone_hints for each in ready):
        return SAME_ZONE
    return ANYWHERE


def fits(endpoint: Endpoint, mode: str, node: NodeFacts) -> bool:
    """Whether an endpoint is near enough."""
    if mode == SAME_NODE:
        return node.name in endpoint.node_hints
    return mode != SAME_ZONE or node.zone in endpoint.zone_hints
