"""What the whole-cluster figure shows of the control plane: its components, and their links to the API servers."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal

from kubesim.client.balanced import CONNECTED, MOVED
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, What
from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.node_views import POWERED_OFF
from kubesim.presentation.figures.timers import Timer
from kubesim.presentation.picture.actors import APISERVER, CLIENTS, CONTROLLER_MANAGER, ETCD, SCHEDULER
from kubesim.presentation.picture.etcd import MEMBERS as ETCD_MEMBERS
from kubesim.presentation.picture.raft_steps import quorum_of
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange

COMPONENTS = (CLIENTS, SCHEDULER, CONTROLLER_MANAGER, APISERVER, ETCD)
CONNECTION_EVENTS = (CONNECTED, MOVED)
CONTROL_PLANE_EVENTS = (*CONNECTION_EVENTS, ETCD_MEMBERS)
LEASE_ACQUIRED = "leader-election.acquired"
STOPPED = "stopped"
FULL = "full"
NO_QUORUM = "no quorum"


class Link(View, frozen=True):
    """A connection to the API server. A client is `waiting` if the server's host is off, because it gets no error."""

    state: Literal["open", "broken", "waiting", "noHeartbeats"] = "open"
    server: str = ""  # If there are several.


class Server(View, frozen=True):
    """One of several API servers, or a member of etcd."""

    name: str
    problem: str = ""


class Component(View, frozen=True):
    """kubectl, or a component of the control plane."""

    link: Link
    problem: str = ""
    members: Sequence[Server] = ()  # Of etcd.
    timer: Timer | None = None  # Until the Lease of its previous process expires.
    is_restarted: bool = False

    @property
    def has_fault(self) -> bool:
        """Whether a fault has affected it."""
        return bool(self.problem or self.is_restarted or any(each.problem for each in self.members))


class ControlPlane:
    """Follows failovers, restarts, missing heartbeats and etcd's members."""

    def __init__(self, cluster: ClusterState) -> None:
        self.restarted: set[str] = set()  # Processes that run again after a fault.
        self._cluster = cluster
        self._is_etcd_full = False
        self._servers: list[str] = []
        self._members: Sequence[Mapping[str, Any]] = ()
        self._connections: dict[str, str] = {}  # The server of each client.
        self._lease_seconds: dict[str, float] = {}
        self._lease_timers: dict[str, Timer] = {}
        self._without_heartbeats: set[str] = set()

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Record) and source.event in CONNECTION_EVENTS:
            self._servers = source.fields.get("servers", self._servers)
            self._connections[source.fields["client"]] = source.fields["new"]
        elif isinstance(source, Record) and source.event == ETCD_MEMBERS:
            self._members = source.fields["members"]
        elif isinstance(source, DecisionRecord) and source.rule.id == LEASE_ACQUIRED:
            self._lease_seconds[source.by] = source.values.get("lease_seconds", 0)
            self._lease_timers.pop(source.by, None)
        elif isinstance(source, Line):
            self._observe_line(source)
        elif isinstance(source, OutageChange):
            self._observe_outages(source, moment.seconds)

    def _observe_line(self, line: Line) -> None:
        if line.type in (What.ETCD_FULL, What.ETCD_DISARMED):
            self._is_etcd_full = line.type == What.ETCD_FULL
        elif line.type == What.HEARTBEAT_MISSED:
            self._without_heartbeats.update(line.nodes)
        elif line.type == What.HEARTBEAT_RESUMED:
            self._without_heartbeats.difference_update(line.nodes)

    def _observe_outages(self, change: OutageChange, now: float) -> None:
        for name, state in change.states.items():
            if state != "running":
                self.restarted.discard(name)
                continue
            self.restarted.add(name)
            for process in (SCHEDULER, CONTROLLER_MANAGER) if name == "control-plane" else (name,):
                if seconds := self._lease_seconds.get(process):
                    self._lease_timers[process] = Timer("Lease expiry", now, now + seconds)

    def components(self, focus: Focus) -> dict[str, Component]:
        """Returns all components by name."""
        components = {CLIENTS: Component(self._link("kubectl"))}
        for name in (SCHEDULER, CONTROLLER_MANAGER, APISERVER):
            is_stopped = self._is_stopped(name)
            link = self._link(name, is_working=not (is_stopped or self._cluster.is_partitioned(name, APISERVER)))
            components[name] = Component(
                link,
                STOPPED if is_stopped else self._stopped_replicas(name),
                timer=self._lease_timers.get(name) if link.state == "open" and not focus.is_asking else None,
                is_restarted=name in self.restarted and not focus.is_live,
            )
        return components | {ETCD: self._etcd()}

    def servers(self) -> list[Server]:
        """Returns the API servers; none if the cluster has only one."""
        return [self._server(process) for process in self._servers]

    def link_of_node(self, name: str, *, is_running: bool, is_named: bool) -> Link:
        """Returns the link of a node's kubelet. A node that a stop names also shows that its heartbeats need etcd."""
        link = self._link(f"kubelet/{name}", is_working=is_running)
        is_overdue = name in self._without_heartbeats or (
            is_named and self._etcd().problem in (STOPPED, FULL, NO_QUORUM)
        )
        return Link("noHeartbeats", link.server) if link.state == "open" and is_overdue else link

    def _link(self, client: str, *, is_working: bool = True) -> Link:
        server = self._server(self._connections.get(client, ""))
        if not is_working or self._is_stopped(APISERVER) or server.problem == STOPPED:
            return Link("broken", server.name)
        return Link("waiting" if server.problem else "open", server.name)

    def _server(self, process: str) -> Server:
        host = process.rpartition("/")[2]
        if host in self._cluster.stopped:
            return Server(host, POWERED_OFF)
        return Server(host, STOPPED if process in self._cluster.stopped else "")

    def _etcd(self) -> Component:
        members = tuple(map(self._member, self._members))
        problems = [each.problem for each in members]
        problem = ""
        if self._is_stopped(ETCD):
            problem = STOPPED
        elif members and not self._has_quorum({each.name for each in members if each.problem != STOPPED}):
            problem = NO_QUORUM
        elif self._is_etcd_full or FULL in problems:
            problem = FULL
        words = problem or self._stopped_replicas(ETCD)
        is_cut = self._cluster.is_partitioned(ETCD, APISERVER)
        return Component(self._link(ETCD, is_working=problem in ("", FULL) and not is_cut), words, members)

    def _has_quorum(self, running: set[str]) -> bool:
        reached = (running.difference(each.get("cut", ())) for each in self._members if each["name"] in running)
        return any(len(names) >= quorum_of(self._members) for names in reached)

    def _member(self, fields: Mapping[str, Any]) -> Server:
        name = fields["name"]
        if fields.get("role") == STOPPED or self._server(f"{ETCD}/{name}").problem:
            return Server(name, STOPPED)
        return Server(name, FULL if fields.get("alarm") else "")

    def _stopped_replicas(self, component: str) -> str:
        """`1 stopped`. An old recording has no list of the API servers or of etcd's members."""
        hosts = {each.rpartition("/")[2] for each in self._cluster.stopped}
        count = sum(host.removeprefix(f"{component}-").isdecimal() for host in hosts)
        return f"{count} {STOPPED}" if count else ""

    def _is_stopped(self, component: str) -> bool:
        """Whether a component or its host is stopped. Several API servers or etcd members have separate hosts."""
        is_separate = {APISERVER: bool(self._servers), ETCD: bool(self._servers or self._members)}
        stopped = self._cluster.stopped
        return component in stopped or ("control-plane" in stopped and not is_separate.get(component))
