"""The Services and EndpointSlices that kube-proxy knows, in one table that all up-to-date nodes share.

An entry is one Service with its EndpointSlices. Entries are immutable, and a change replaces the entry. Ports,
endpoints and rules are computed on first use and cached in the entry. So an unused Service costs almost nothing, and a
thousand nodes cost as much as one. A disconnected node keeps a shallow copy of the table.

Upstream, where each node has its own: pkg/proxy/servicechangetracker.go, endpointschangetracker.go.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from kubesim.api.stored import Object, Stored
from kubesim.proxy.endpoint import Endpoint, PortKey, endpoints_of
from kubesim.proxy.service_port import ServicePort, ports_of

Address = tuple[str, int, str]  # IP ("" for a node port), port, protocol.


class Entry:
    """One Service and its EndpointSlices at one moment. `leaving` has the endpoints whose rules are being removed."""

    __slots__ = ("_endpoints", "_ports", "cache", "leaving", "service", "slices")

    def __init__(self, service: Stored | None, slices: dict[str, Stored], leaving: Sequence[Object] = ()) -> None:
        self.service = service
        self.slices = slices
        self.leaving = leaving
        self.cache: dict[Any, Any] = {}  # Generated rules, keyed by their other inputs.
        self._ports: tuple[ServicePort, ...] | None = None
        self._endpoints: dict[PortKey, tuple[Endpoint, ...]] | None = None

    @property
    def ports(self) -> tuple[ServicePort, ...]:
        """The ports that need rules."""
        if self._ports is None:
            self._ports = ports_of(self.service.object) if self.service is not None else ()
        return self._ports

    @property
    def slice_objects(self) -> list[Object]:
        """The EndpointSlices from which the rules are generated."""
        return [*self.leaving, *(stored.object for _, stored in sorted(self.slices.items()))]

    def endpoints(self, port: ServicePort) -> tuple[Endpoint, ...]:
        """All endpoints of a port, including those that are not ready."""
        if self._endpoints is None:
            self._endpoints = endpoints_of(self.slice_objects)
        return self._endpoints.get((port.port_name, port.protocol), ())

    def endpoint_at(self, ip: str) -> Endpoint | None:
        """The endpoint with this IP address, on any port."""
        if "by ip" not in self.cache:
            self.cache["by ip"] = {each.ip: each for port in self.ports for each in self.endpoints(port)}
        found: Endpoint | None = self.cache["by ip"].get(ip)
        return found

    def local_ready_endpoints(self, node: str) -> int:
        """The number of ready addresses on a node, on any port. The health check node port reports it."""
        endpoints = (each for port in self.ports for each in self.endpoints(port))
        return len({each.ip for each in endpoints if each.ready and each.node == node})

    def addresses(self) -> Iterator[tuple[Address, ServicePort]]:
        """Yields every address at which the Service receives traffic."""
        for port in self.ports:
            for ip in (port.cluster_ip, *port.external_ips, *port.load_balancer_ips):
                yield (ip, port.port, port.protocol), port
            if port.node_port:
                yield ("", port.node_port, port.protocol), port


EntryPort = tuple[Entry, ServicePort]


class Table:
    """Entries by "namespace/name" of their Service."""

    def __init__(self, entries: dict[str, Entry] | None = None, revision: int = 0) -> None:
        self.revision = revision
        self._entries: dict[str, Entry] = entries if entries is not None else {}
        self._index: dict[Address, dict[str, ServicePort]] = {}  # By key of the entry.
        # Changed keys, with the entry that is still indexed.
        self._stale: dict[str, Entry | None] = dict.fromkeys(self._entries)

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: str) -> Entry | None:
        """The entry of the Service called "namespace/name"."""
        return self._entries.get(key)

    def entries(self) -> Iterable[Entry]:
        """All entries, sorted by key."""
        return (entry for _, entry in sorted(self._entries.items()))

    def put(self, key: str, service: Stored | None, slices: dict[str, Stored], leaving: Sequence[Object] = ()) -> None:
        """Replaces an entry, or removes it if there is neither a Service nor an EndpointSlice."""
        self._stale.setdefault(key, self._entries.get(key))
        if service is None and not slices:
            self._entries.pop(key, None)
        else:
            self._entries[key] = Entry(service, slices, leaving)

    def copy(self) -> Table:
        """Returns a copy that later changes do not affect."""
        return Table(dict(self._entries), self.revision)

    def at(self, address: str, port: int, protocol: str) -> list[EntryPort]:
        """The Service ports at this address, sorted by key. An empty `address` selects node ports."""
        self._refresh()
        keys = self._index.get((address, port, protocol), {})
        return [(self._entries[key], keys[key]) for key in sorted(keys)]

    def has_address(self, address: str) -> bool:
        """Whether any Service has this IP address."""
        self._refresh()
        return any(known[0] == address and keys for known, keys in self._index.items())

    def _refresh(self) -> None:
        """Updates the index for the entries that changed since the last read."""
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
