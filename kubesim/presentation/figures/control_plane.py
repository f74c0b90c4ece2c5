"""What the whole-cluster figure shows of the control plane: connections to several API servers, and etcd's alarm."""

from __future__ import annotations

from kubesim.client.balanced import CONNECTED, MOVED
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, What
from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.presentation.picture.actors import APISERVER, ETCD
from kubesim.presentation.picture.etcd import MEMBERS as ETCD_MEMBERS
from kubesim.sim import Record

CONNECTION_EVENTS = (CONNECTED, MOVED)
CONTROL_PLANE_EVENTS = (*CONNECTION_EVENTS, ETCD_MEMBERS)


class Server(View, frozen=True):
    """One of several API servers, with the components that are connected to it, such as `kubelet/node-1`."""

    name: str
    clients: list[str]
    is_stopped: bool = False


class ControlPlane:
    """Follows failovers and the NOSPACE alarm."""

    def __init__(self, cluster: ClusterState) -> None:
        self.is_etcd_full = False
        self._cluster = cluster
        self._servers: list[str] = []
        self._has_etcd_members = False
        self._connections: dict[str, str] = {}  # The server of each client.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Record) and source.event in CONNECTION_EVENTS:
            self._servers = source.fields.get("servers", self._servers)
            self._connections[source.fields["client"]] = source.fields["new"]
        elif isinstance(source, Record) and source.event == ETCD_MEMBERS:
            self._has_etcd_members = True
        elif isinstance(source, Line) and source.type in (What.ETCD_FULL, What.ETCD_DISARMED):
            self.is_etcd_full = source.type == What.ETCD_FULL

    def is_stopped(self, component: str) -> bool:
        """Whether a component or its host is stopped. Several API servers or etcd members have separate hosts."""
        is_separate = {APISERVER: bool(self._servers), ETCD: bool(self._servers) or self._has_etcd_members}
        stopped = self._cluster.stopped
        return component in stopped or ("control-plane" in stopped and not is_separate.get(component))

    def servers(self) -> list[Server]:
        """Returns the API servers; none if the cluster has only one."""
        return [self._server(process) for process in self._servers]

    def _server(self, process: str) -> Server:
        host = process.rpartition("/")[2]
        clients = sorted(client for client, server in self._connections.items() if server == process)
        return Server(host, clients, is_stopped=not self._cluster.stopped.isdisjoint((process, host)))

    def describe(self) -> list[str]:
        """Returns the text alternative."""
        sentences = [f"Connected to {each.name}: {', '.join(each.clients) or 'none'}." for each in self.servers()]
        return [*sentences, "etcd is full."] if self.is_etcd_full else sentences
