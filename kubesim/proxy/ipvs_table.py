"""A node in the IPVS mode: packet evaluation, and the output of `ipvsadm -Ln` and `ipset save`.

Upstream: pkg/proxy/ipvs/proxier.go, ipset.go.
"""

from collections.abc import Iterable, Iterator

from kubesim.proxy.ipvs import (
    BALANCER,
    BALANCER_FW,
    BALANCER_LOCAL,
    CLUSTER_IP,
    EXTERNAL_IP,
    LOOP_BACK,
    SOURCE_CIDR,
    IpvsPort,
    VirtualServer,
    node_port_member,
)
from kubesim.proxy.ipvs_iptables import (
    ACCEPTED_SETS,
    BALANCER_MARK,
    EXTERNAL,
    FILTER,
    HAIRPIN,
    LOCAL_BALANCER,
    MARKS,
    MASQUERADE,
    NAT,
    NON_POD_SOURCE,
    PORTAL,
    RULES,
    SOURCE_DENIED,
    UNKNOWN_PORT,
    blocked_rule,
    save,
)
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, ConnectionState, Hit, Packet, Verdict, in_cidr

IPVS = "ipvs"
HEAD = (
    "IP Virtual Server version 1.2.1 (size=4096)",
    "Prot LocalAddress:Port Scheduler Flags",
    "  -> RemoteAddress:Port           Forward Weight ActiveConn InActConn",
)
TYPES = {
    "KUBE-CLUSTER-IP": "hash:ip,port", "KUBE-EXTERNAL-IP": "hash:ip,port", "KUBE-EXTERNAL-IP-LOCAL": "hash:ip,port",
    "KUBE-HEALTH-CHECK-NODE-PORT": "bitmap:port", "KUBE-IPVS-IPS": "hash:ip", "KUBE-LOAD-BALANCER": "hash:ip,port",
    "KUBE-LOAD-BALANCER-FW": "hash:ip,port", "KUBE-LOAD-BALANCER-LOCAL": "hash:ip,port",
    "KUBE-LOAD-BALANCER-SOURCE-CIDR": "hash:ip,port,net", "KUBE-LOAD-BALANCER-SOURCE-IP": "hash:ip,port,ip",
    "KUBE-LOOP-BACK": "hash:ip,port,ip", "KUBE-NODE-PORT-LOCAL-SCTP-HASH": "hash:ip,port",
    "KUBE-NODE-PORT-LOCAL-TCP": "bitmap:port", "KUBE-NODE-PORT-LOCAL-UDP": "bitmap:port",
    "KUBE-NODE-PORT-SCTP-HASH": "hash:ip,port", "KUBE-NODE-PORT-TCP": "bitmap:port",
    "KUBE-NODE-PORT-UDP": "bitmap:port",
}  # fmt: skip
OPTIONS = {
    "bitmap:port": "range 0-65535",
    "hash:ip": "family inet hashsize 1024 maxelem 65536",
    "hash:ip,port": "family inet hashsize 1024 maxelem 65536",
    "hash:ip,port,ip": "family inet hashsize 1024 maxelem 65536",
    "hash:ip,port,net": "family inet hashsize 1024 maxelem 65536",
}


class IpvsEvaluator:
    """Evaluates one packet against the ipsets and virtual servers of the Service ports that match its destination."""

    def __init__(
        self,
        ports: Iterable[IpvsPort],
        packet: Packet,
        node: str,
        *,
        memory: ConnectionState,
        now: float,
        cluster_cidr: str,
    ) -> None:
        ports = list(ports)
        self._sets = {(member.set, member.entry) for port in ports for member in port.members}
        self._blocked = [each for port in ports for each in port.blocked]
        self._servers = {(each.address, each.port, each.protocol): each for port in ports for each in port.servers}
        self._packet = packet
        self._node = node
        self._memory = memory
        self._now = now
        self._cidr = cluster_cidr
        self._hits: list[Hit] = []

    def verdict(self, service: str, *, is_service_ip: bool) -> Verdict:
        """Evaluates the rules and returns the verdict."""
        packet = self._packet
        address = packet.destination
        port = packet.port
        server = self._servers.get((address, port, packet.protocol))
        if server is None:
            if is_service_ip and address != self._node:  # It is bound to kube-ipvs0, but not with this port.
                self._hit(FILTER, UNKNOWN_PORT)
                return Verdict(REJECT, address, port, hits=tuple(self._hits))
            return Verdict(ACCEPT, address, port)
        marked = self._is_marked()
        if self._is_dropped():
            return Verdict(DROP, address, port, False, service, tuple(self._hits))
        self._hits.append(Hit(IPVS, "virtual server", virtual_line(server)))
        if not server.servers:
            return Verdict(REJECT, address, port, False, service, tuple(self._hits))
        chosen, affinity_list, turn = self._choose(server)
        self._hits.append(Hit(IPVS, "real server", real_line(chosen)))
        ip, _, number = chosen.rpartition(":")
        is_hairpin = (LOOP_BACK, f"{ip},{packet.protocol.lower()}:{number},{packet.source}") in self._sets
        if is_hairpin or marked:
            self._hit(NAT, HAIRPIN if is_hairpin else MASQUERADE)
        return Verdict(ACCEPT, ip, int(number), marked or is_hairpin, service, tuple(self._hits), affinity_list, turn)

    def _choose(self, server: VirtualServer) -> tuple[str, str, str]:
        """Picks a real server. Also returns the affinity list and the round-robin counter to update, if any."""
        if seconds := server.persistent_seconds:
            for each in server.servers:
                if self._memory.is_recent(f"{server.name} {each}", self._packet.source, seconds, self._now):
                    return each, f"{server.name} {each}", ""
        chosen = server.servers[self._memory.turn(server.name) % len(server.servers)]
        return chosen, f"{server.name} {chosen}" if server.persistent_seconds else "", server.name

    def _entry(self) -> str:
        packet = self._packet
        return f"{packet.destination},{packet.protocol.lower()}:{packet.port}"

    def _is_dropped(self) -> bool:
        """Whether the filter table drops the packet before it reaches the virtual server."""
        packet = self._packet
        entry = self._entry()
        blocked = (packet.destination, packet.protocol, packet.port)
        if packet.from_here and blocked in self._blocked:
            rule = blocked_rule(blocked)
            self._hits.append(Hit(FILTER, rule.chain, rule.text(self._cidr)))
            return True
        if served := next((name for name in ACCEPTED_SETS if (name, entry) in self._sets), ""):
            self._hit(FILTER, served)
        if (BALANCER_FW, entry) not in self._sets:
            return False
        sources = [
            each[len(entry) + 1 :] for name, each in self._sets if name == SOURCE_CIDR and each.startswith(f"{entry},")
        ]
        is_allowed = any(in_cidr(packet.source, source) for source in sources)
        self._hit(FILTER, SOURCE_CIDR if is_allowed else SOURCE_DENIED)
        return not is_allowed

    def _is_marked(self) -> bool:
        """Whether the packet is marked for masquerading."""
        packet = self._packet
        entry = self._entry()
        rule = ""
        if (BALANCER, entry) in self._sets:
            self._hit(NAT, PORTAL)
            if (BALANCER_LOCAL, entry) in self._sets:
                self._hit(NAT, LOCAL_BALANCER)
            else:
                rule = BALANCER_MARK
        elif (CLUSTER_IP, entry) in self._sets:
            rule = "" if in_cidr(packet.source, self._cidr) else NON_POD_SOURCE
        elif (EXTERNAL_IP, entry) in self._sets:
            rule = EXTERNAL
        elif packet.destination == self._node:
            name, port = node_port_member(packet.protocol, packet.port, self._node)
            if (f"KUBE-NODE-PORT-LOCAL-{name}", port) in self._sets:
                self._hit(NAT, f"KUBE-NODE-PORT-LOCAL-{name}")
            else:
                rule = f"KUBE-NODE-PORT-{name}"
        if rule:
            self._hit(NAT, rule)
            self._hit(NAT, MARKS)
        return bool(rule)

    def _hit(self, table: str, name: str) -> None:
        rule = RULES[table][name]
        self._hits.append(Hit(table, rule.chain, rule.text(self._cidr)))


def virtual_line(server: VirtualServer) -> str:
    """A virtual server, as ipvsadm prints it."""
    flags = f" persistent {server.persistent_seconds}" if server.persistent_seconds else ""
    return f"{server.protocol}  {server.address}:{server.port} rr{flags}"


def real_line(address: str) -> str:
    """A real server, as ipvsadm prints it."""
    return f"  -> {address:<28} {'Masq':<7} {1:<6} {0:<10} {0:<10}".rstrip()


def listing(ports: Iterable[IpvsPort], cidr: str) -> Iterator[str]:
    """Yields the lines of `ipvsadm -Ln`, `ipset save` and `iptables-save`."""
    ports = list(ports)
    yield "# ipvsadm -Ln"
    yield from HEAD
    servers = {each.name: each for port in ports for each in port.servers}
    for _, server in sorted(servers.items()):
        yield virtual_line(server)
        yield from (real_line(address) for address in server.servers)
    yield "# ipset save"
    entries: dict[str, dict[str, None]] = {name: {} for name in TYPES}
    for port in ports:
        for member in port.members:
            entries[member.set][member.entry] = None
    for name, type_ in TYPES.items():
        yield f"create {name} {type_} {OPTIONS[type_]}"
        yield from (f"add {name} {entry}" for entry in entries[name])
    yield "# iptables-save"
    non_empty_sets = {name for name, members in entries.items() if members}
    yield from save(non_empty_sets, (each for port in ports for each in port.blocked), cidr)
