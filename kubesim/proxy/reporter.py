"""Reports kube-proxy's rules and the traffic to Services as trace records, while a viewer has asked for them.

The records are bounded. The shared table is reported once and not for each node. Requests are counted per path over
the last few seconds, and the counts are reported when a path appears or disappears, and otherwise rarely. Single
connections are reported only up to a limit per minute.

Upstream has no counterpart: kube-proxy only exports metrics.
"""

import asyncio
from collections import Counter, deque
from collections.abc import Mapping
from itertools import islice
from typing import NamedTuple

import msgspec

from kubesim.api.stored import Object
from kubesim.api.traffic import (
    PACKET,
    PROXY_CURRENT,
    PROXY_RULES,
    PROXY_STALE,
    REPORTED_SERVICES_MAX,
    SERVICE_TRAFFIC,
    TRAFFIC_WINDOW_SECONDS,
    Connection,
)
from kubesim.proxy.config import ProxyNode
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.feed import ServiceFeed, is_users_service
from kubesim.proxy.table import Entry, Table
from kubesim.proxy.topology import categorize_endpoints, is_same_on_all_nodes
from kubesim.sim import Simulation

ENDPOINTS_MAX = 12
PATHS_MAX = 40
BATCH_SECONDS = 0.0001  # Collects everything that happens at one instant.
TICK_SECONDS = 1.0
REFRESH_SECONDS = 10.0
PACKET_WINDOW_SECONDS = 60
PACKETS_MAX = 60  # In one window, apart from packet traces.
CLIENT_PACKETS_MAX = 15  # So that a load generator leaves room for a student's request.
NO_NODE = ProxyNode("", "")


class RulesReporter:
    """Emits PROXY_RULES records: without `node` for the shared table, and with it for a node that has its own."""

    def __init__(self, sim: Simulation, feed: ServiceFeed) -> None:
        self._sim = sim
        self._feed = feed
        self._changed: dict[str, None] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._own: dict[str, Object] = {}  # The Services of each node that does not use the shared table.
        self._stale: dict[str, dict[str, None]] = {}  # Those of them that differ from it.
        self._late: dict[str, ServiceFeed] = {}  # By node. They are in `_own` only while their tables differ.
        feed.on_change = self._service_changed
        feed.on_removal = self._endpoints_removed

    def report_all(self, own_tables: Mapping[str, Table]) -> None:
        """Reports the shared table, and the tables of the nodes that do not use it."""
        if PROXY_RULES in self._sim.trace.details:
            self._sim.trace.emit(PROXY_RULES, services=describe_table(self._feed.current()), complete=True)
            self._own = {}
            for node, table in own_tables.items():
                self._report_node(node, table)
            self._report_late_nodes()
            for key in self._feed.pending:
                self._service_changed(key)
            if self._late:
                self._report_soon()

    def report_feed(self, node: str, feed: ServiceFeed) -> None:
        """Reports that a node follows the shared feed or its own."""
        if feed is self._feed:
            if self._late.pop(node, None) is None or node in self._own:
                self._report_node(node, None)
        else:
            self._late[node] = feed
            feed.on_change = feed.on_removal = self._late_service_changed

    def report_frozen(self, node: str, table: Table) -> None:
        """Reports that a node keeps `table`."""
        self._late.pop(node, None)
        self._report_node(node, table)

    def _report_late_nodes(self) -> None:
        for node, feed in self._late.items():
            services = describe_table(feed.current())
            if services == describe_table(self._feed.current()):
                if node in self._own:
                    self._report_node(node, None)
            elif services != self._own.get(node):
                self._report_node(node, feed.current())

    def _report_node(self, node: str, table: Table | None) -> None:
        """Reports that a node keeps `table`, or with None that it uses the shared table again."""
        self._own.pop(node, None)
        was_stale = self._stale.pop(node, {}) if table is None else {}
        if PROXY_RULES not in self._sim.trace.details:
            return
        services = None if table is None else describe_table(table)
        self._sim.trace.emit(PROXY_RULES, node=node, services=services)
        if services is not None:
            self._own[node] = services
        elif PROXY_CURRENT in self._sim.trace.details:
            for key in was_stale:
                self._sim.trace.emit(PROXY_CURRENT, **service_fields(key), by=f"kube-proxy/{node}", node=node)

    def remove_node(self, node: str) -> None:
        """Stops comparing the table of a node that has left the cluster."""
        self._own.pop(node, None)
        self._stale.pop(node, None)
        self._late.pop(node, None)

    def _report_stale(self, changed: Object) -> None:
        """Reports the running nodes that have missed a change of a Service for the first time."""
        for node, own in self._own.items():
            stale = self._stale.setdefault(node, {})
            for key, service in changed.items():
                is_known = key in own or len(own) < REPORTED_SERVICES_MAX
                if is_known and key not in stale and own.get(key) != service and not self._sim.network.is_down(node):
                    stale[key] = None
                    self._sim.trace.emit(PROXY_STALE, **service_fields(key), by=f"kube-proxy/{node}", node=node)

    def _service_changed(self, key: str) -> None:
        if PROXY_RULES in self._sim.trace.details and is_users_service(key):
            self._changed[key] = None
            if self._timer is None or self._late:
                self._report_soon()

    def _endpoints_removed(self, key: str) -> None:
        if PROXY_RULES in self._sim.trace.details and is_users_service(key):
            self._report_late_nodes()
            self._report_services([key])

    def _late_service_changed(self, key: str) -> None:
        if PROXY_RULES in self._sim.trace.details and is_users_service(key):
            self._report_soon()

    def _report_soon(self) -> None:
        """Replaces the timer, which may be waiting for the sync of another feed."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._sim.loop.call_later(BATCH_SECONDS, self._report_changes)

    def _report_changes(self) -> None:
        """Reports the synced changes, and waits for the next sync for the others."""
        self._timer = None
        self._feed.current()
        self._report_late_nodes()
        synced = [key for key in self._changed if key not in self._feed.pending]
        self._changed = {key: None for key in self._changed if key in self._feed.pending}
        if synced:
            self._report_services(synced)
        waiting = [feed for feed in self._late.values() if feed.pending]
        if self._changed:
            waiting.append(self._feed)
        if waiting:
            seconds = min(feed.seconds_until_sync() for feed in waiting)
            self._timer = self._sim.loop.call_later(seconds + BATCH_SECONDS, self._report_changes)

    def _report_services(self, keys: list[str]) -> None:
        table = self._feed.current()
        services = {key: describe_entry(table.get(key)) for key in keys}
        self._sim.trace.emit(PROXY_RULES, services=services)
        if PROXY_STALE in self._sim.trace.details:
            self._report_stale(services)


def service_fields(key: str) -> Object:
    """The fields with which a record names the Service "namespace/name"."""
    namespace, _, name = key.partition("/")
    return {"kind": "Service", "namespace": namespace, "name": name}


def describe_table(table: Table) -> Object:
    """The first Services of a table, by "namespace/name"."""
    keyed = ((entry.service.key, entry) for entry in table.entries() if entry.service is not None and entry.ports)
    shown = islice(((key, entry) for key, entry in keyed if is_users_service(key)), REPORTED_SERVICES_MAX)
    return {key: describe_entry(entry) for key, entry in shown}


def describe_entry(entry: Entry | None) -> Object | None:
    """The address and the usable endpoints of a Service; None if it needs no rules."""
    if entry is None or not entry.ports:
        return None
    endpoints: dict[str, Endpoint] = {}
    for port in entry.ports:
        cluster_wide = msgspec.structs.replace(port, internal_local=False, external_local=False)
        endpoints |= {
            each.ip: each for each in categorize_endpoints(entry.endpoints(port), cluster_wide, NO_NODE).cluster
        }
    return {
        "clusterIP": entry.ports[0].cluster_ip,
        "count": len(endpoints),
        "endpoints": [[each.ip, each.pod] for each in islice(endpoints.values(), ENDPOINTS_MAX)],
        "dependsOnNode": not all(is_same_on_all_nodes(port, entry.endpoints(port)) for port in entry.ports),
    }


class Path(NamedTuple):
    """The route and the result of a request. `pod` and `node` are the chosen endpoint's, if there is one."""

    sender: str  # The client's node, or "outside".
    service: str
    pod: str
    node: str
    failure: str  # "" for a success.


class TrafficReporter:
    """Emits SERVICE_TRAFFIC records with the requests that ended in the last TRAFFIC_WINDOW_SECONDS, and PACKET."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._ticks: deque[tuple[float, Counter[Path]]] = deque()
        self._new: Counter[Path] = Counter()
        self._reported: Counter[Path] = Counter()
        self._reported_seconds = 0.0
        self._window = 0.0
        self._packets: Counter[str] = Counter()  # By source address, in the current window.
        self._timer: asyncio.TimerHandle | None = None

    def wants(self, service: str) -> bool:
        """Whether requests to the Service "namespace/name" are counted."""
        details = self._sim.trace.details
        return bool(service) and (SERVICE_TRAFFIC in details or PACKET in details) and is_users_service(service)

    def report_packet(self, node: str, connection: Connection, endpoint: str, path: Path) -> None:
        """Reports a connection that the rules of `node` sent to the address `endpoint`, or with "" rejected."""
        if PACKET not in self._sim.trace.details or not (connection.trace or self._has_room(connection.source)):
            return
        self._sim.trace.emit(
            PACKET,
            **service_fields(path.service),
            node=node,
            source=path.sender if connection.arrived else connection.source,
            destination=connection.destination,
            endpoint=endpoint,
            endpoint_pod=path.pod,
            arrived=not path.failure or path.failure.startswith("HTTP"),
            failure=path.failure,
        )

    def _has_room(self, source: str) -> bool:
        window = self._sim.clock.now() // PACKET_WINDOW_SECONDS
        if window != self._window:
            self._window = window
            self._packets.clear()
        if self._packets[source] >= CLIENT_PACKETS_MAX or self._packets.total() >= PACKETS_MAX:
            return False
        self._packets[source] += 1
        return True

    def count(self, path: Path) -> None:
        """Counts one request."""
        if SERVICE_TRAFFIC not in self._sim.trace.details:
            return
        self._new[path] += 1
        if self._timer is None:
            self._timer = self._sim.loop.call_later(BATCH_SECONDS, self._tick)

    def _tick(self) -> None:
        now = self._sim.clock.now()
        self._ticks.append((now, self._new))
        self._new = Counter()
        while now - self._ticks[0][0] > TRAFFIC_WINDOW_SECONDS - TICK_SECONDS / 2:
            self._ticks.popleft()
        counts = sum((each for _, each in self._ticks), Counter[Path]())
        is_old = now - self._reported_seconds >= REFRESH_SECONDS
        if counts.keys() != self._reported.keys() or (is_old and counts != self._reported):
            self._sim.trace.emit(SERVICE_TRAFFIC, paths=bounded_paths(counts))
            self._reported = counts
            self._reported_seconds = now
        self._timer = self._sim.loop.call_later(TICK_SECONDS, self._tick) if counts else None


def bounded_paths(counts: Counter[Path]) -> list[list[str | int]]:
    """Each path with its count. If there are too many, Pods are left out, and then nodes and senders too."""
    for left_out in ({}, {"pod": ""}, {"pod": "", "node": "", "sender": ""}):
        merged = Counter[Path]()
        for path, count in counts.items():
            merged[path._replace(**left_out)] += count
        if len(merged) <= PATHS_MAX:
            break
    return [[*path, count] for path, count in sorted(merged.items())[:PATHS_MAX]]
