"""A node in mode ipvs: a packet's way through ipsets and virtual servers, and what `ipvsadm -Ln` and `ipset` print.

Upstream: pkg/proxy/ipvs/proxier.go, ipset.go; ipvsadm's own listing.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from kubesim.proxy.ipvs import (
    BALANCER,
    BALANCER_FW,
    BALANCER_LOCAL,
    CLUSTER_IP,
    EXTERNAL_IP,
    EXTERNAL_IP_LOCAL,
    HEALTH_CHECK,
    IPVS_IPS,
    LOOP_BACK,
    SOURCE_CIDR,
    SOURCE_IP,
    Closed,
    IpvsPort,
    VirtualServer,
    node_port_member,
)
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, Hit, Memory, Packet, Verdict, is_in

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


class IpvsWalk:
    """One packet on its way, as far as the ports concern it whose address it carries."""

    def __init__(
        self, ports: Iterable[IpvsPort], packet: Packet, node: str, *, memory: Memory, now: float, cluster_cidr: str
    ) -> None:
        ports = list(ports)
        self._sets = {(member.set, member.entry) for port in ports for member in port.members}
        self._closed = [each for port in ports for each in port.closed]
        self._servers = {(each.address, each.port, each.protocol): each for port in ports for each in port.servers}
        self._packet = packet
        self._node = node
        self._memory = memory
        self._now = now
        self._cidr = cluster_cidr
        self._hits: list[Hit] = []

    def verdict(self, service: str, *, is_service_ip: bool) -> Verdict:
        """Where it goes."""
        packet = self._packet
        address = packet.destination
        port = packet.port
        server = self._servers.get((address, port, packet.protocol))
        if server is None:
            if is_service_ip:  # The address is this machine's (kube-ipvs0), but nothing listens at the port.
                self._hit(FILTER, UNKNOWN_PORT)
                return Verdict(REJECT, address, port, hits=tuple(self._hits))
            return Verdict(ACCEPT, address, port)
        marked = self._is_marked()
        if self._is_dropped():
            return Verdict(DROP, address, port, False, service, tuple(self._hits))
        self._hits.append(Hit(IPVS, "virtual server", virtual_line(server)))
        if not server.servers:
            return Verdict(REJECT, address, port, False, service, tuple(self._hits))
        chosen, remember, turn = self._choose(server)
        self._hits.append(Hit(IPVS, "real server", real_line(chosen)))
        ip, _, number = chosen.rpartition(":")
        looped = (LOOP_BACK, f"{ip},{packet.protocol.lower()}:{number},{packet.source}") in self._sets
        if looped or marked:
            self._hit(NAT, HAIRPIN if looped else MASQUERADE)
        return Verdict(ACCEPT, ip, int(number), marked or looped, service, tuple(self._hits), remember, turn)

    def _choose(self, server: VirtualServer) -> tuple[str, str, str]:
        """A real server, the list of clients to be put on, and the virtual server whose turn has passed."""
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
        """Whether the table filter keeps it from the virtual server."""
        packet = self._packet
        entry = self._entry()
        closed = (packet.destination, packet.protocol, packet.port)
        if packet.from_here and closed in self._closed:
            rule = closed_rule(closed)
            self._hits.append(Hit(FILTER, rule.chain, rule.text(self._cidr)))
            return True
        if served := next((name for name in SERVED if (name, entry) in self._sets), ""):
            self._hit(FILTER, served)
        if (BALANCER_FW, entry) not in self._sets:
            return False
        sources = [
            each[len(entry) + 1 :] for name, each in self._sets if name == SOURCE_CIDR and each.startswith(f"{entry},")
        ]
        is_welcome = any(is_in(packet.source, source) for source in sources)
        self._hit(FILTER, SOURCE_CIDR if is_welcome else NOT_WELCOME)
        return not is_welcome

    def _is_marked(self) -> bool:
        """Whether it has to leave with the node's address."""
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
            rule = "" if is_in(packet.source, self._cidr) else FOREIGN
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
    """A real server."""
    return f"  -> {address:<28} {'Masq':<7} {1:<6} {0:<10} {0:<10}".rstrip()


def listing(ports: Iterable[IpvsPort], cidr: str) -> Iterator[str]:
    """The lines of `ipvsadm -Ln`, then of `ipset save`, then of the standing iptables rules."""
    ports = list(ports)
    yield "# ipvsadm -Ln"
    yield from HEAD
    for server in sorted((each for port in ports for each in port.servers), key=lambda each: each.name):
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
    filled = {name for name, members in entries.items() if members}
    yield from save(filled, (each for port in ports for each in port.closed), cidr)


# -- ipvs rules ----------------------------------------------------------------------------------------
# The iptables rules of mode ipvs: the same whatever Services there are, since ipsets hold the addresses.
#
# A rule that asks a set without members is not written, but for those that guard the machine's own ports: the addresses
# of Services are on the device kube-ipvs0, so a packet to one would also reach what listens on the machine. That is why
# KUBE-IPVS-FILTER lets through what is a Service's, and refuses all else that goes to such an address.
#
# Upstream: writeIptablesRules, iptablesJumpChain and ipsetWithIptablesChain in pkg/proxy/ipvs/proxier.go.

NAT = "nat"
FILTER = "filter"
MARK = "-j KUBE-MARK-MASQ"
MARKED = "--mark 0x4000/0x4000"
FOREIGN = "foreign"
EXTERNAL = "external"
PORTAL = "portal"
LOCAL_BALANCER = "balancer local"
BALANCER_MARK = "balancer"
MARKS = "mark"
HAIRPIN = "hairpin"
MASQUERADE = "masquerade"
UNKNOWN_PORT = "unknown port"
NOT_WELCOME = "not welcome"
# What KUBE-IPVS-FILTER lets through, in its order.
SERVED = (BALANCER, CLUSTER_IP, EXTERNAL_IP, EXTERNAL_IP_LOCAL, HEALTH_CHECK)


class Rule(NamedTuple):
    """One rule of a chain; `asks`: a set that must have members."""

    chain: str
    rest: str
    asks: str = ""

    def text(self, cidr: str) -> str:
        """The line of `iptables-save`; `cidr` is the Pods' network."""
        return f"-A {self.chain} {self.rest.replace('{cidr}', cidr)}"


def _asking(chain: str, name: str, ports: str, target: str, comment: str = "", before: str = "") -> Rule:
    said = f'-m comment --comment "{comment}" ' if comment else ""
    return Rule(chain, f"{before}{said}-m set --match-set {name} {ports} -j {target}", name)


def _node_ports(protocol: str, suffix: str = "") -> dict[str, Rule]:
    name = protocol.upper() + suffix
    ports = "dst,dst" if suffix else "dst"
    kind = " with type 'hash ip:port'" if suffix else ""
    local = f"KUBE-NODE-PORT-LOCAL-{name}"
    other = f"KUBE-NODE-PORT-{name}"
    why = f"Kubernetes nodeport {protocol.upper()} port"
    before = f"-p {protocol} "
    return {
        local: _asking("KUBE-NODE-PORT", local, ports, "RETURN",
                       f"{why} with externalTrafficPolicy=local{kind}", before),
        other: _asking("KUBE-NODE-PORT", other, ports, "KUBE-MARK-MASQ", f"{why} for masquerade purpose{kind}", before),
    }  # fmt: skip


def _external(name: str, comment: str) -> dict[str, Rule]:
    """Packets for external addresses that come from other machines, or go to an address of this one, are let on."""
    asks = f'-m comment --comment "{comment}" -m set --match-set {name} dst,dst'
    off_machine = "-m physdev ! --physdev-is-in -m addrtype ! --src-type LOCAL"
    return {
        f"{name} off": Rule("KUBE-SERVICES", f"{asks} {off_machine} -j ACCEPT", name),
        f"{name} on": Rule("KUBE-SERVICES", f"{asks} -m addrtype --dst-type LOCAL -j ACCEPT", name),
    }


def _jump(chain: str, target: str, comment: str) -> Rule:
    return Rule(chain, f'-m comment --comment "{comment}" -j {target}')


EXTERNAL_WORDS = "Kubernetes service external ip + port for masquerade and filter purpose"
RULES: dict[str, dict[str, Rule]] = {  # By table, then by what they are for.
    NAT: {
        "prerouting": _jump("PREROUTING", "KUBE-SERVICES", "kubernetes service portals"),
        "output": _jump("OUTPUT", "KUBE-SERVICES", "kubernetes service portals"),
        "postrouting": _jump("POSTROUTING", "KUBE-POSTROUTING", "kubernetes postrouting rules"),
        LOCAL_BALANCER: _asking("KUBE-LOAD-BALANCER", BALANCER_LOCAL, "dst,dst", "RETURN",
                                "Kubernetes service load balancer ip + port with externalTrafficPolicy=local"),
        BALANCER_MARK: Rule("KUBE-LOAD-BALANCER", MARK),
        MARKS: Rule("KUBE-MARK-MASQ", "-j MARK --set-xmark 0x4000/0x4000"),
        **_node_ports("tcp"), **_node_ports("udp"), **_node_ports("sctp", "-HASH"),
        HAIRPIN: _asking("KUBE-POSTROUTING", LOOP_BACK, "dst,dst,src", "MASQUERADE",
                         "Kubernetes endpoints dst ip:port, source ip for solving hairpin purpose"),
        "unmarked": Rule("KUBE-POSTROUTING", f"-m mark ! {MARKED} -j RETURN"),
        "unmark": Rule("KUBE-POSTROUTING", "-j MARK --set-xmark 0x4000/0x0"),
        MASQUERADE: Rule("KUBE-POSTROUTING", '-m comment --comment "kubernetes service traffic requiring SNAT" '
                         "-j MASQUERADE --random-fully"),
        "loopback": Rule("KUBE-SERVICES", "-s 127.0.0.0/8 -j RETURN"),
        PORTAL: _asking("KUBE-SERVICES", BALANCER, "dst,dst", "KUBE-LOAD-BALANCER", "Kubernetes service lb portal"),
        FOREIGN: _asking("KUBE-SERVICES", CLUSTER_IP, "dst,dst", "KUBE-MARK-MASQ",
                         "Kubernetes service cluster ip + port for masquerade purpose", "! -s {cidr} "),
        EXTERNAL: _asking("KUBE-SERVICES", EXTERNAL_IP, "dst,dst", "KUBE-MARK-MASQ", EXTERNAL_WORDS),
        **_external(EXTERNAL_IP, EXTERNAL_WORDS),
        **_external(EXTERNAL_IP_LOCAL, "Kubernetes service external ip + port with externalTrafficPolicy=local"),
        "node port": Rule("KUBE-SERVICES", "-m addrtype --dst-type LOCAL -j KUBE-NODE-PORT"),
        "accept cluster ip": _asking("KUBE-SERVICES", CLUSTER_IP, "dst,dst", "ACCEPT"),
        "accept balancer": _asking("KUBE-SERVICES", BALANCER, "dst,dst", "ACCEPT"),
    },
    FILTER: {
        "input": _jump("INPUT", "KUBE-IPVS-FILTER", "kubernetes ipvs access filter"),
        "input firewall": _jump("INPUT", "KUBE-PROXY-FIREWALL", "kube-proxy firewall rules"),
        "input health": _jump("INPUT", "KUBE-NODE-PORT", "kubernetes health check rules"),
        "forward firewall": _jump("FORWARD", "KUBE-PROXY-FIREWALL", "kube-proxy firewall rules"),
        "forward": _jump("FORWARD", "KUBE-FORWARD", "kubernetes forwarding rules"),
        "output": _jump("OUTPUT", "KUBE-IPVS-OUT-FILTER", "kubernetes ipvs access filter"),
        "forward marked": Rule("KUBE-FORWARD", f'-m comment --comment "kubernetes forwarding rules" -m mark {MARKED} '
                               "-j ACCEPT"),
        "forward known": Rule("KUBE-FORWARD", '-m comment --comment "kubernetes forwarding conntrack rule" '
                              "-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT"),
        **{name: _asking("KUBE-IPVS-FILTER", name, "dst" if name == HEALTH_CHECK else "dst,dst", "RETURN")._replace(
            asks="") for name in SERVED},
        UNKNOWN_PORT: Rule("KUBE-IPVS-FILTER", f"-m conntrack --ctstate NEW -m set --match-set {IPVS_IPS} dst "
                           "-j REJECT --reject-with icmp-port-unreachable"),
        "health": Rule("KUBE-NODE-PORT", f'-m comment --comment "Kubernetes health check node port" '
                       f"-m set --match-set {HEALTH_CHECK} dst -j ACCEPT"),
        "firewall": _asking("KUBE-PROXY-FIREWALL", BALANCER_FW, "dst,dst", "KUBE-SOURCE-RANGES-FIREWALL",
                            "Kubernetes service load balancer ip + port for load balancer with sourceRange"),
        SOURCE_CIDR: _asking("KUBE-SOURCE-RANGES-FIREWALL", SOURCE_CIDR, "dst,dst,src", "RETURN",
                             "Kubernetes service load balancer ip + port + source cidr for packet filter purpose"),
        SOURCE_IP: _asking("KUBE-SOURCE-RANGES-FIREWALL", SOURCE_IP, "dst,dst,src", "RETURN",
                           "Kubernetes service load balancer ip + port + source IP for packet filter purpose"),
        NOT_WELCOME: Rule("KUBE-SOURCE-RANGES-FIREWALL", "-j DROP"),
    },
}  # fmt: skip
BUILT_IN = {NAT: ("PREROUTING", "INPUT", "OUTPUT", "POSTROUTING"), FILTER: ("INPUT", "FORWARD", "OUTPUT")}
PROTOCOL_NUMBERS = {"TCP": 6, "UDP": 17, "SCTP": 132}


def closed_rule(closed: Closed) -> Rule:
    """Drops packets of the node itself to a load balancer whose source ranges exclude the node."""
    address, protocol, port = closed
    match = f"-m ipvs --vproto {PROTOCOL_NUMBERS[protocol]} --vaddr {address} --vport {port}"
    return Rule("KUBE-IPVS-OUT-FILTER", f"-s {address}/32 {match} -j DROP")


def save(filled: Collection[str], closed: Iterable[Closed], cidr: str) -> Iterator[str]:
    """The lines of `iptables-save`; `filled` are the sets that have members."""
    for table, rules in RULES.items():
        written = [rule for rule in rules.values() if not rule.asks or rule.asks in filled]
        if table == FILTER:
            written += [closed_rule(each) for each in closed]
        own = {rule.chain for rule in rules.values()} | ({"KUBE-IPVS-OUT-FILTER"} if table == FILTER else set())
        chains = [*BUILT_IN[table], *sorted(own - set(BUILT_IN[table]))]
        yield f"*{table}"
        yield from (f":{chain} {'ACCEPT' if chain in BUILT_IN[table] else '-'} [0:0]" for chain in chains)
        yield from (rule.text(cidr) for chain in chains for rule in written if rule.chain == chain)
        yield "COMMIT"
