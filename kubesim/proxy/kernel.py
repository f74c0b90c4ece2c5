"""The network stack of one node: the rules that kube-proxy programmed, the routes and the connection state.

The rules belong to the kernel and not to kube-proxy. They survive a kube-proxy crash, and are lost when the node is
powered off. The kernel receives connections at the endpoint `net/NODE`, from local containers, from the node itself and
from other nodes. It evaluates its rules (`rules.py`), then delivers the connection to a local container or forwards it
to another node.

As in Linux (tcp_syn_retries=6), a lost SYN is retransmitted after 1, 2, 4 … seconds, until the connection times out.
Left out: retransmitting a SYN that a rule or a NetworkPolicy has dropped.
"""

import asyncio
from collections.abc import Callable
from html import escape
from typing import TYPE_CHECKING, Protocol

import msgspec

from kubesim.api.attempts import is_failure
from kubesim.api.certificates import SIGNED
from kubesim.api.connection import ConnectionFactory
from kubesim.api.tokens import Trust
from kubesim.api.traffic import (
    ANSWERED,
    AT_API_SERVER,
    AT_EGRESS_POLICY,
    AT_INGRESS_POLICY,
    AT_NETWORK,
    AT_POD,
    AT_ROUTE,
    AT_SERVICE,
    CONNECTED,
    LOST,
    NO_TLS,
    REFUSED,
    SITES_ADDRESS,
    TCP,
    UDP,
    UNREACHABLE,
    UNTRUSTED,
    Addresses,
    Connection,
    Hop,
    HttpCall,
    Name,
    Reply,
    attach_reply,
    attached_reply,
    containers_on,
    kernel_of,
)
from kubesim.proxy.apiserver_port import certificate_of, handle_request
from kubesim.proxy.attempt_log import AttemptLog
from kubesim.proxy.config import IPTABLES, ProxyConfig, ProxyNode
from kubesim.proxy.feed import ServiceFeed
from kubesim.proxy.network_policy import EGRESS, INGRESS
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, ConnectionState, Packet, Verdict
from kubesim.proxy.policy_agent import PolicyAgent
from kubesim.proxy.reporter import Path, RulesReporter, TrafficReporter
from kubesim.proxy.routes import Routes
from kubesim.proxy.table import Table
from kubesim.sim import Network, Simulation

# The rule modules are imported on first use, because most runs never need them.
if TYPE_CHECKING:
    from kubesim.proxy.rules import NodeRules

SYN_TIMEOUTS_SECONDS = (1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0)  # For the first SYN and each retransmission.
SHORTEST_TIMEOUT_NS = 500_000_000  # A connection that is canceled earlier ended with its process.
APISERVER = "apiserver"
TIMED_OUT = "timed out"
NO_LISTENER = "connection refused"


class Resolver(Protocol):
    """Resolves names: either the cluster's DNS or the fallback in `names_fallback.py`."""

    async def resolve(self, question: Name, kernel: Kernel, unanswered: list[Reply], /) -> Addresses:
        """Returns the addresses of a name. Before it waits for a retry, it adds the failed query to `unanswered`."""
        ...


class SharedNetwork(Protocol):
    """The state that all nodes share. `kubesim.proxy.network.PodNetwork` implements it."""

    routes: Routes
    config: ProxyConfig
    resolver: Resolver
    policies: PolicyAgent
    apiserver: ConnectionFactory | None
    trust: Trust | None
    has_node_ports_on_host: bool
    attempts: AttemptLog
    rules_reporter: RulesReporter
    traffic_reporter: TrafficReporter


class Kernel:
    """The network stack of the node `name`, whose IP is `address`."""

    def __init__(self, sim: Simulation, name: str, address: str, shared: SharedNetwork) -> None:
        self.name = name
        self.address = address
        self.routes = shared.routes
        self.config = shared.config
        self.memory = ConnectionState()
        self.policies = shared.policies
        self.feed: ServiceFeed | None = None  # The source of the rules, while kube-proxy updates them.
        self.on_feed_changed: Callable[[], None] = lambda: None
        self.has_kube_proxy = False  # Whether the kube-proxy process is running.
        # When kube-proxy stopped updating the rules, or None if they are current.
        self.frozen_seconds: float | None = None
        # Redirects a connection to a hostPort to its Pod. Only the container runtime knows these ports.
        self.map_host_port: Callable[[Connection], Connection] = lambda connection: connection
        self._sim = sim
        self._random = sim.chance.stream(f"kernel/{name}")
        self._tracing = sim.chance.stream(f"kernel/{name}/tracing")
        self._shared = shared
        self._table = Table()
        self._zone = ""  # The node's zone when the rules were frozen.
        sim.network.attach(kernel_of(name), name, self.handle)

    # -- rules ----------------------------------------------------------------------------------------

    @property
    def table(self) -> Table:
        """The Services that this node has rules for."""
        return self.feed.current() if self.feed is not None else self._table

    @property
    def is_current(self) -> bool:
        """Whether kube-proxy keeps the rules up to date."""
        return self.feed is not None

    @property
    def is_late(self) -> bool:
        """Whether kube-proxy has its own watches, because a fault delays their events."""
        return self.feed is not None and not self.feed.is_shared

    def rules(self, mode: str = "") -> NodeRules:
        """The node's rules. With `mode`, the rules that kube-proxy would generate in that mode."""
        from kubesim.proxy.rules import NodeRules

        config = self.config if not mode else msgspec.structs.replace(self.config, mode=mode)
        zone = self.feed.zone_of(self.name) if self.feed is not None else self._zone
        return NodeRules(self.table, ProxyNode(self.name, self.address, zone), config)

    def follow(self, feed: ServiceFeed) -> None:
        """Uses the table of `feed` from now on, because kube-proxy is connected."""
        self.feed = feed
        self.frozen_seconds = None
        self._shared.rules_reporter.report_feed(self.name, feed)
        self.on_feed_changed()

    def freeze(self) -> None:
        """Freezes the rules, because kube-proxy is disconnected or has crashed."""
        if self.feed is not None:
            self._table = self.feed.copy()
            self._zone = self.feed.zone_of(self.name)
            self.feed = None
            self.frozen_seconds = self._sim.clock.now()
            self._shared.rules_reporter.report_frozen(self.name, self._table)
            self.on_feed_changed()

    def detach(self) -> None:
        """Removes the node from the network."""
        self._sim.network.detach(kernel_of(self.name))
        self._sim.network.detach(containers_on(self.name))

    def power_off(self) -> None:
        """Clears all rules and connection state."""
        self.feed = None
        self._table = Table()
        self.memory.forget()
        self.frozen_seconds = None
        self._shared.rules_reporter.report_frozen(self.name, self._table)
        self.on_feed_changed()

    # -- packets --------------------------------------------------------------------------------------

    async def handle(self, message: Connection | Name) -> Reply | Addresses:
        """Handles a name lookup or a connection sent to `net/NODE`."""
        if isinstance(message, Name):
            return await self._look_up(message)
        if message.arrived:  # Each connection is reported once, on the sender's node.
            return await self.connect(message)
        return await self.connect(message, sender=self.name)

    async def _look_up(self, question: Name) -> Addresses:
        unanswered: list[Reply] = []
        try:
            found = await self._shared.resolver.resolve(question, self, unanswered)
        except asyncio.CancelledError as error:  # The client has stopped waiting.
            for reply in unanswered[-1:]:
                attach_reply(error, reply)
                self._shared.attempts.note_lookup(self.name, question, Addresses(reason="timeout", unanswered=reply))
            raise
        self._shared.attempts.note_lookup(self.name, question, found)
        return found

    async def connect(self, connection: Connection, *, sender: str = "") -> Reply:
        """Routes a connection and returns the outcome. With `sender`, the client's node, a failure is recorded."""
        if connection.translated:  # The previous node has already chosen the endpoint.
            return await self._deliver(connection, connection.source, ())
        if connection.destination.startswith("127.") and self._is_localhost_node_port(connection):
            connection = msgspec.structs.replace(connection, source=self.address, destination=self.address)
        verdict = self.evaluate(connection)
        service = verdict.service.partition(":")[0]
        is_request = connection.trace or not connection.probing
        is_counted = is_request and not connection.hidden and self._shared.traffic_reporter.wants(service)
        began_ns = self._sim.clock.now_ns()
        try:
            reply = await (self._apply_and_count if is_counted else self._apply)(connection, verdict)
        except asyncio.CancelledError as error:  # The client has stopped waiting.
            reply = self._timed_out(connection, verdict, attached_reply(error))
            attach_reply(error, reply)
            if sender and self._sim.clock.now_ns() - began_ns >= SHORTEST_TIMEOUT_NS:
                self._shared.attempts.note_connection(sender, connection, reply, entry=self.name)
            raise
        if service and not reply.service and is_failure(reply):
            reply = msgspec.structs.replace(reply, service=service)
        if sender:
            self._shared.attempts.note_connection(sender, connection, reply, service, self.name)
        if connection.loopback and not service and self._shared.has_node_ports_on_host:
            return self._with_node_port_notice(connection, reply)
        return reply

    def _with_node_port_notice(self, connection: Connection, reply: Reply) -> Reply:
        """Explains the refusal if a program has used the result of `minikube ip` for a node port."""
        if reply.outcome != REFUSED or not self.table.at("", connection.port, connection.protocol):
            return reply
        notice = (
            f"kubesim: 127.0.0.1, which `minikube ip` prints, reaches the node port {connection.port} only from your "
            f"computer. Here, use the node's address: {self.address}:{connection.port}"
        )
        return msgspec.structs.replace(reply, notice=notice)

    def _timed_out(self, connection: Connection, verdict: Verdict, further: Reply | None) -> Reply:
        """The outcome for a client that has stopped waiting. `further` is what a later hop has reported."""
        service = verdict.service.partition(":")[0]
        node = self.routes.node_of(verdict.address)
        reply = Reply(
            LOST, source=connection.source, address=verdict.address, port=verdict.port, node=node, hop=AT_NETWORK,
            service=service,
        )  # fmt: skip
        if further is None or (call := further.failed_call) is None:
            return further if further is not None and further.route is not None else reply  # Behind an Ingress.
        namespace, _, pod = call.pod.partition("/")
        return msgspec.structs.replace(
            reply, hop=AT_POD, node=call.node, namespace=namespace, pod=pod, route=further.route, failed_call=call
        )

    def _is_localhost_node_port(self, connection: Connection) -> bool:
        """Only in iptables mode does a node serve its node ports on 127.0.0.1 too."""
        return self.config.mode == IPTABLES and bool(self.table.at("", connection.port, connection.protocol))

    async def _apply_and_count(self, connection: Connection, verdict: Verdict) -> Reply:
        service = verdict.service.partition(":")[0]
        entry = self.table.get(service)
        endpoint = entry.endpoint_at(verdict.address) if entry is not None else None
        sender = (self.routes.node_of(connection.source) or "outside") if connection.arrived else self.name
        pod = endpoint.pod if endpoint else ""
        node = endpoint.node if endpoint else ""
        path = Path(sender, service, pod, node, TIMED_OUT)
        try:
            reply = await self._apply(connection, verdict)
            path = path._replace(failure=describe_failure(reply))
            if reply.pod and reply.address == verdict.address:  # A stale rule can lead to a new Pod with the old IP.
                path = path._replace(pod=reply.pod)
            return reply
        finally:  # Also when the client stops waiting.
            self._shared.traffic_reporter.count(path)
            chosen = verdict.address if verdict.action == ACCEPT else ""
            self._shared.traffic_reporter.report_packet(self.name, connection, chosen, path)

    async def _apply(self, connection: Connection, verdict: Verdict) -> Reply:
        hops = self._rules_hop(connection, verdict) if connection.trace else ()
        if verdict.action in (REJECT, DROP):
            outcome = REFUSED if verdict.action == REJECT else LOST
            return self.failed(connection, outcome, AT_SERVICE, self._failure_reason(verdict), hops)
        if not connection.arrived:
            to = (verdict.address, verdict.port, connection.protocol)
            if why := self.policies.denial_reason(EGRESS, connection.source, *to):
                denied = msgspec.structs.replace(connection, destination=verdict.address, port=verdict.port)
                return self.failed(denied, LOST, AT_EGRESS_POLICY, why, hops)
        forwarded = msgspec.structs.replace(
            connection,
            destination=verdict.address,
            port=verdict.port,
            source=self.address if self._masquerades(connection, verdict) else connection.source,
            translated=verdict.was_translated,
        )
        return await self._deliver(forwarded, connection.source, hops)

    def _masquerades(self, connection: Connection, verdict: Verdict) -> bool:
        """Whether the source becomes this node's address. The CNI plugin does that for Pod traffic to another node."""
        if verdict.masquerade or connection.source.startswith("127."):
            return True
        return not connection.arrived and self.routes.node_with_address(verdict.address) not in ("", self.name)

    def evaluate(self, connection: Connection) -> Verdict:
        """Evaluates kube-proxy's rules for a connection."""
        from_here = not connection.arrived and connection.source == self.address
        packet = Packet(connection.source, connection.destination, connection.port, connection.protocol, from_here)
        now = self._sim.clock.now()
        draw = self._tracing if connection.probing else self._random  # A packet trace must not change a seeded run.
        verdict = self.rules().route(packet, draw=draw.random, memory=self.memory, now=now)
        if not connection.probing:
            self.memory.commit(verdict, packet.source, now)
        return verdict

    async def _deliver(self, connection: Connection, client: str, hops: tuple[Hop, ...]) -> Reply:
        """Delivers a connection locally, or forwards it to the node that has its destination.

        `client` is the source before this node has masqueraded it. Local Pods' NetworkPolicies see that address,
        because the kernel filters a packet before SNAT.
        """
        if (connection.destination, connection.port) == self.routes.apiserver:
            return with_hops(await self._to_apiserver(connection), hops)
        if connection.destination == SITES_ADDRESS and connection.port in (80, 443):
            return with_hops(site_reply(connection), hops)
        node = self.name if connection.destination.startswith("127.") else self.routes.node_of(connection.destination)
        if not node:
            return self.failed(connection, LOST, AT_ROUTE, f"no route leads to {connection.destination}", hops)
        if node == self.name:
            if connection.destination == self.address:
                connection = self.map_host_port(connection)
            if why := self._ingress_denial(connection, client):
                denied = msgspec.structs.replace(connection, source=client)
                return self.failed(denied, LOST, AT_INGRESS_POLICY, why, hops)
            if (response := self._health_check_reply(connection)) is not None:
                return with_hops(response, hops)
            handler = self._sim.network.handler(containers_on(node))
            if handler is None:
                return self.failed(connection, REFUSED, AT_POD, NO_LISTENER, hops)
            reply: Reply = await handler(connection)
            return with_hops(reply, hops)
        return with_hops(await self._forward(msgspec.structs.replace(connection, arrived=True), node), hops)

    def _health_check_reply(self, connection: Connection) -> Reply | None:
        """kube-proxy's response on one of its health check ports, or None if it does not listen on that port."""
        is_loopback = connection.destination.startswith("127.")
        is_local = is_loopback or connection.destination == self.address
        if not is_local or connection.protocol != TCP or not self.has_kube_proxy:
            return None
        from kubesim.proxy import health

        call = connection.data if isinstance(connection.data, HttpCall) else HttpCall("HEAD")
        response = health.handle_health_check(self.rules(), connection.port, call, self._sim.clock.timestamp())
        if is_loopback and connection.port == health.METRICS_PORT:
            response = health.handle_metrics(self.config.mode, call)
        if response is None:
            return None
        if connection.data is None:
            return Reply(
                CONNECTED, source=connection.source, address=self.address, port=connection.port, node=self.name
            )
        hops = (Hop("answer", self.name, f"kube-proxy: HTTP {response.code}"),) if connection.trace else ()
        return Reply(
            NO_TLS if call.tls else ANSWERED,
            response.code,
            response.headers,
            response.body,
            source=connection.source,
            address=self.address,
            port=connection.port,
            node=self.name,
            hops=hops,
        )

    def _ingress_denial(self, connection: Connection, client: str) -> str:
        """Why NetworkPolicies deny this ingress connection, or "". A node can always reach its own Pods."""
        if client == self.address:
            return ""
        to = (connection.destination, connection.port, connection.protocol)
        return self.policies.denial_reason(INGRESS, client, *to)

    async def _forward(self, connection: Connection, node: str) -> Reply:
        network = self._sim.network
        here = kernel_of(self.name)
        there = kernel_of(node)
        if not await cross(network, here, there, connection):
            return self.failed(connection, LOST, AT_NETWORK, f"{node} is unreachable from {self.name}", ())
        handler = network.handler(there)
        if handler is None:
            return self.failed(connection, UNREACHABLE, AT_NETWORK, f"{node} is not a node of this cluster", ())
        reply: Reply = await handler(connection)
        if not await cross(network, there, here, connection):
            return self.failed(
                connection, LOST, AT_NETWORK, f"the reply from {node} cannot reach {self.name}", reply.hops
            )
        return reply

    async def _to_apiserver(self, connection: Connection) -> Reply:
        network = self._sim.network
        here = kernel_of(self.name)
        apiserver = self._shared.apiserver
        if apiserver is None or network.refuses(here, APISERVER):
            return self.failed(connection, REFUSED, AT_API_SERVER, "the API server is not listening", ())
        for way in ((here, APISERVER), (APISERVER, here)):
            if not await cross(network, *way, connection):
                return self.failed(connection, LOST, AT_API_SERVER, f"{way[1]} is unreachable from {way[0]}", ())
        hops = (Hop("node", APISERVER, "the API server"),) if connection.trace else ()
        reply = Reply(
            CONNECTED,
            source=connection.source,
            address=connection.destination,
            port=connection.port,
            node=APISERVER,
            hops=hops,
            hop=AT_API_SERVER,
        )
        call = connection.data
        if not isinstance(call, HttpCall):
            return reply
        trust = self._shared.trust
        certificates = ""
        if call.check is not None:
            certificates = certificate_of(trust) if trust is not None else SIGNED
            if reason := call.distrust(certificates):
                return msgspec.structs.replace(reply, outcome=UNTRUSTED, reason=reason, certificates=certificates)
        code, headers, body = await handle_request(call, apiserver)
        return msgspec.structs.replace(
            reply, outcome=ANSWERED, code=code, headers=headers, body=body, certificates=certificates
        )

    # -- packet traces ----------------------------------------------------------------------------------

    def failed(self, connection: Connection, outcome: str, hop: str, reason: str, hops: tuple[Hop, ...]) -> Reply:
        """The reply for a connection that ends on this node."""
        if connection.trace:
            hops = (*hops, Hop("lost" if outcome != REFUSED else "refused", self.name, reason))
        return Reply(
            outcome,
            reason=reason,
            source=connection.source,
            address=connection.destination,
            port=connection.port,
            node=self.name,
            hops=hops,
            hop=hop,
        )

    def _failure_reason(self, verdict: Verdict) -> str:
        last = verdict.hits[-1].rule if verdict.hits else ""
        lacks_endpoints = verdict.action == REJECT or "has no local endpoints" in last or "@no-endpoint" in last
        if not (verdict.service and lacks_endpoints):
            return f"{verdict.action} by {last}"
        if self.rules().has_endpoints(verdict.service):
            return f"{verdict.service} has no endpoints on this node, and its policy is Local"
        return f"{verdict.service} has no endpoints"

    def _rules_hop(self, connection: Connection, verdict: Verdict) -> tuple[Hop, ...]:
        """The matching rules of this node as a hop; none if no rule matched."""
        if not verdict.hits:
            return ()
        details = tuple(f"{hit.table}  {hit.rule}" for hit in verdict.hits)
        destination = f"{connection.destination}:{connection.port}"
        chosen = f"; chosen: {verdict.address}:{verdict.port}" if verdict.action == ACCEPT else f": {verdict.action}"
        text = f"{destination} is {verdict.service}{chosen}" if verdict.service else f"{destination}{chosen}"
        facts = {
            "service": verdict.service,
            "endpoint": f"{verdict.address}:{verdict.port}",
            "mode": self.config.mode,
            "masquerade": verdict.masquerade,
            "verdict": verdict.action,
        }
        return (Hop("rules", self.name, text, details, facts),)


async def cross(network: Network, source: str, target: str, connection: Connection) -> bool:
    """Sends a packet of a connection between two nodes, and returns whether it arrived."""
    if connection.probing and network.is_cut(source, target):
        return False  # A trace must not wait until a held link is released.
    if connection.probing or connection.protocol == UDP:  # Neither is retransmitted.
        return await network.cross(source, target)
    for timeout_seconds in SYN_TIMEOUTS_SECONDS:
        if await network.cross(source, target):
            return True
        await asyncio.sleep(timeout_seconds)
    return False


def describe_failure(reply: Reply) -> str:
    """`refused`, `HTTP 503`; "" if the request succeeded."""
    if reply.outcome in (ANSWERED, CONNECTED):
        return f"HTTP {reply.code}" if reply.code >= 400 else ""
    return TIMED_OUT if reply.outcome == LOST else reply.outcome


def site_reply(connection: Connection) -> Reply:
    """The response of a site on the simulated internet. Every client trusts its certificate."""
    reply = Reply(CONNECTED, source=connection.source, address=connection.destination, port=connection.port)
    if not isinstance(connection.data, HttpCall):
        return reply
    host = escape(connection.data.headers.get("host", ""))
    page = f"<html><head><title>{host}</title></head><body>A simulated page stands in for this site.</body></html>\n"
    return msgspec.structs.replace(
        reply, outcome=ANSWERED, code=200, headers={"Content-Type": "text/html"}, body=page.encode()
    )


def with_hops(reply: Reply, hops: tuple[Hop, ...]) -> Reply:
    """Prepends hops to a reply's trace."""
    return msgspec.structs.replace(reply, hops=(*hops, *reply.hops)) if hops else reply
