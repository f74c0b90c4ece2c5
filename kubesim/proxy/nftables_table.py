"""A node's nftables table "ip kube-proxy": the base chains, packet evaluation and `nft list table`.

A packet to a cluster IP on a port that the Service does not have is rejected, and one to an unallocated cluster IP is
dropped. The iptables mode has no rules for either case, so such packets time out.

Upstream: setupNFTables in pkg/proxy/nftables/proxier.go.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import batched

from kubesim.proxy.config import ProxyConfig, ProxyNode
from kubesim.proxy.nftables import (
    FIREWALL_IPS,
    MARK,
    NO_ENDPOINT_NODE_PORTS,
    NO_ENDPOINT_SERVICES,
    NODE_PORTS,
    REJECT_CHAIN,
    SERVICE_IPS,
    Element,
    NftPort,
    NftRule,
)
from kubesim.proxy.packet import (
    ACCEPT,
    DROP,
    REJECT,
    ConnectionState,
    Hit,
    Packet,
    RandomFloat,
    Verdict,
    in_cidr,
    number_of,
)

TABLE = "ip kube-proxy"
PROTOCOLS = {"tcp": 6, "udp": 17, "sctp": 132}
BY_ADDRESS = "type ipv4_addr . inet_proto . inet_service : verdict"
BY_PORT = "type inet_proto . inet_service : verdict"
MAPS = {
    NO_ENDPOINT_SERVICES: (BY_ADDRESS, "vmap to drop or reject packets to services with no endpoints"),
    NO_ENDPOINT_NODE_PORTS: (BY_PORT, "vmap to drop or reject packets to service nodeports with no endpoints"),
    FIREWALL_IPS: (BY_ADDRESS, "destinations that are subject to LoadBalancerSourceRanges"),
    SERVICE_IPS: (BY_ADDRESS, "ClusterIP, ExternalIP and LoadBalancer IP traffic"),
    NODE_PORTS: (BY_PORT, "NodePort traffic"),
}
LOOK_UP = {
    FIREWALL_IPS: ("firewall-check", f"ip daddr . meta l4proto . th dport vmap @{FIREWALL_IPS}"),
    NO_ENDPOINT_SERVICES: (
        "service-endpoints-check", f"ip daddr . meta l4proto . th dport vmap @{NO_ENDPOINT_SERVICES}"),
    NO_ENDPOINT_NODE_PORTS: (
        "nodeport-endpoints-check",
        f"ip daddr @nodeport-ips meta l4proto . th dport vmap @{NO_ENDPOINT_NODE_PORTS}"),
    SERVICE_IPS: ("services", f"ip daddr . meta l4proto . th dport vmap @{SERVICE_IPS}"),
    NODE_PORTS: ("services", f"ip daddr @nodeport-ips meta l4proto . th dport vmap @{NODE_PORTS}"),
}  # fmt: skip
FROM_OUTSIDE = (
    f"ip daddr @cluster-ips ip saddr != {{cluster_cidr}} {MARK} "
    'comment "masquerade clusterIP traffic from outside cluster"'
)
INVALID_PORT = 'ip daddr @cluster-ips reject comment "Reject traffic to invalid ports of ClusterIPs"'
UNUSED = 'ip daddr {service_cidr} drop comment "Drop traffic to unallocated ClusterIPs"'
MARKED = "meta mark & 0x00004000 != 0x00000000 meta mark set meta mark ^ 0x00004000 masquerade fully-random"
HAIRPIN = "ct status dnat ip saddr . ip daddr . meta l4proto . th dport @hairpin-connections masquerade fully-random"
# The chains that exist regardless of Services: each one's hook declaration, if any, and its rules.
BASE_CHAINS = {
    "filter-prerouting-pre-dnat": ("type filter hook prerouting priority dstnat - 10; policy accept;",
                                   ["ct state new jump firewall-check"]),
    "filter-output-pre-dnat": ("type filter hook output priority -110; policy accept;",
                               ["ct state new jump firewall-check"]),
    "filter-input": ("type filter hook input priority filter; policy accept;",
                     ["ct state new jump nodeport-endpoints-check", "ct state new jump service-endpoints-check"]),
    "filter-forward": ("type filter hook forward priority filter; policy accept;",
                       ["ct state new jump service-endpoints-check", "ct state new jump cluster-ips-check"]),
    "filter-output": ("type filter hook output priority filter; policy accept;",
                      ["ct state new jump service-endpoints-check", "ct state new jump cluster-ips-check"]),
    "nat-prerouting": ("type nat hook prerouting priority dstnat; policy accept;", ["jump services"]),
    "nat-output": ("type nat hook output priority -100; policy accept;", ["jump services"]),
    "nat-postrouting": ("type nat hook postrouting priority srcnat; policy accept;", ["jump masquerading"]),
    "nodeport-endpoints-check": ("", [LOOK_UP[NO_ENDPOINT_NODE_PORTS][1]]),
    "service-endpoints-check": ("", [LOOK_UP[NO_ENDPOINT_SERVICES][1]]),
    "firewall-check": ("", [LOOK_UP[FIREWALL_IPS][1]]),
    "services": ("", [FROM_OUTSIDE, LOOK_UP[SERVICE_IPS][1], LOOK_UP[NODE_PORTS][1]]),
    "masquerading": ("", [MARKED, HAIRPIN]),
    "cluster-ips-check": ("", [INVALID_PORT, UNUSED]),
    REJECT_CHAIN: ('comment "helper for @no-endpoint-services / @no-endpoint-nodeports"', ["reject"]),
}  # fmt: skip


class NftEvaluator:
    """Evaluates one packet against the base chains and the rules of the Service ports that match its destination."""

    def __init__(
        self,
        ports: Iterable[NftPort],
        packet: Packet,
        node: ProxyNode,
        config: ProxyConfig,
        *,
        draw: RandomFloat,
        memory: ConnectionState,
        now: float,
        has_address: Callable[[str], bool],
    ) -> None:
        ports = list(ports)
        self._hairpins = {connection for port in ports for connection in port.hairpins(node.name)}
        self._chains = {name: chain for port in ports for name, chain in port.chains.items()}
        self._maps: dict[tuple[str, tuple[str, ...]], Element] = {
            (element.map, element.key): element for port in ports for element in port.elements
        }
        self._packet = packet
        self._node = node.address
        self._config = config
        self._draw = draw
        self._memory = memory
        self._now = now
        self._is_cluster_ip = in_cidr(packet.destination, config.service_cidr) and has_address(packet.destination)
        self._address = packet.destination
        self._port = packet.port
        self._marked = False
        self._affinity_list = ""
        self._hits: list[Hit] = []

    def verdict(self, service: str) -> Verdict:
        """Evaluates the rules and returns the verdict."""
        here = self._packet.from_here
        action = self._look_up(FIREWALL_IPS)
        if not action:
            if self._is_cluster_ip and not in_cidr(self._packet.source, self._config.cluster_cidr):
                self._mark("services", FROM_OUTSIDE)
            if not self._look_up(SERVICE_IPS):
                self._look_up(NODE_PORTS)
            is_local = self._address == self._node
            checks = (NO_ENDPOINT_NODE_PORTS, NO_ENDPOINT_SERVICES) if is_local else (NO_ENDPOINT_SERVICES,)
            action = next((outcome for name in checks if (outcome := self._look_up(name))), "")
            if not action and not is_local:
                action = self._check_cluster_ips()
        action = action or ACCEPT
        leaves = action == ACCEPT and (here or self._address != self._node)
        masquerade = leaves and (self._marked or self._is_hairpin())
        if masquerade:
            self._hit("masquerading", MARKED if self._marked else HAIRPIN)
        name = service if self._hits else ""
        return Verdict(action, self._address, self._port, masquerade, name, tuple(self._hits), self._affinity_list)

    def _is_hairpin(self) -> bool:
        """Whether the chosen endpoint is the sender itself."""
        connection = (self._packet.source, self._address, self._packet.protocol.lower(), str(self._port))
        return self._address != self._packet.destination and " . ".join(connection) in self._hairpins

    def _mark(self, chain: str, rule: str) -> None:
        self._marked = True
        self._hit(chain, rule)

    def _look_up(self, name: str) -> str:
        """Looks up the packet's destination in a verdict map. Returns the action, or "" if evaluation continues."""
        protocol = self._packet.protocol.lower()
        port = str(self._port)
        by_port = name in (NODE_PORTS, NO_ENDPOINT_NODE_PORTS)
        if by_port and self._address != self._node:
            return ""
        element = self._maps.get((name, (protocol, port) if by_port else (self._address, protocol, port)))
        if element is None:
            return ""
        chain, rule = LOOK_UP[name]
        self._hit(chain, f"{rule} {{ {element.text()} }}")
        if element.verdict == "drop":
            return DROP
        return self._run(element.verdict.removeprefix("goto "))

    def _run(self, chain: str) -> str:
        if chain == REJECT_CHAIN:
            self._hit(chain, "reject")
            return REJECT
        for rule in self._chains.get(chain, ()):
            if not self._matches(rule):
                continue
            self._hit(chain, rule.text())
            if rule.kind == "mark":
                self._marked = True
            elif rule.kind == "update":
                self._affinity_list = rule.target
            elif rule.kind == "drop":
                return DROP
            elif rule.kind == "dnat":
                address, _, port = (self._pick_random(rule.choices) if rule.choices else rule.target).rpartition(":")
                self._address = address
                self._port = int(port)
                return ACCEPT
            else:
                return self._run(self._pick_random(rule.choices) if rule.choices else rule.target)
        return ""

    def _pick_random(self, choices: Sequence[str]) -> str:
        return choices[int(self._draw() * len(choices))]

    def _matches(self, rule: NftRule) -> bool:
        source = self._packet.source
        if rule.source and not in_cidr(source, rule.source):
            return False
        if any(in_cidr(source, each) for each in rule.not_source):
            return False
        if rule.from_local and source != self._node:
            return False
        return not rule.affinity or self._memory.is_recent(rule.affinity, source, rule.seconds, self._now)

    def _check_cluster_ips(self) -> str:
        if not in_cidr(self._address, self._config.service_cidr):
            return ""
        self._hit("cluster-ips-check", INVALID_PORT if self._is_cluster_ip else UNUSED)
        return REJECT if self._is_cluster_ip else DROP

    def _hit(self, chain: str, rule: str) -> None:
        self._hits.append(Hit(TABLE, chain, expand_cidrs(rule, self._config)))


def expand_cidrs(rule: str, config: ProxyConfig) -> str:
    """Substitutes the cluster's CIDRs into a base rule."""
    return rule.replace("{cluster_cidr}", config.cluster_cidr).replace("{service_cidr}", config.service_cidr)


def listing(
    ports: Iterable[NftPort], node: ProxyNode, config: ProxyConfig, cluster_ips: Iterable[str]
) -> Iterator[str]:
    """The lines of `nft list table ip kube-proxy`."""
    yield f"table {TABLE} {{"
    yield '\tcomment "rules for kube-proxy"'
    for number, block in enumerate(_blocks(list(ports), node, config, cluster_ips)):
        if number:
            yield ""
        yield from block
    yield "}"


def _blocks(
    ports: Sequence[NftPort], node: ProxyNode, config: ProxyConfig, cluster_ips: Iterable[str]
) -> Iterator[Iterator[str]]:
    """Yields the lines of each set, map and chain."""
    elements: dict[str, dict[tuple[str, ...], Element]] = {name: {} for name in MAPS}
    for port in ports:
        for element in port.elements:
            elements[element.map][element.key] = element
    hairpins = sorted({connection for port in ports for connection in port.hairpins(node.name)}, key=_order)
    connection = "type ipv4_addr . ipv4_addr . inet_proto . inet_service"
    yield _set("hairpin-connections", connection, "service hairpin connections", hairpins)
    yield _set("cluster-ips", "type ipv4_addr", "Active ClusterIPs", cluster_ips, in_line=2)
    yield _set("nodeport-ips", "type ipv4_addr", "IPs that accept NodePort traffic", [node.address])
    for name, (type_, comment) in MAPS.items():
        entries = sorted(elements[name].values(), key=lambda each: _order(" . ".join(each.key)))
        yield _set(name, type_, comment, (each.text() for each in entries), kind="map")
    for port in ports:
        for name, seconds in port.affinity.items():
            yield iter(
                (
                    f"\tset {name} {{",
                    "\t\ttype ipv4_addr",
                    "\t\tsize 65535",
                    "\t\tflags dynamic,timeout",
                    f"\t\ttimeout {_duration(seconds)}",
                    "\t}",
                )
            )
    for name, (head, rules) in BASE_CHAINS.items():
        lines = [expand_cidrs(rule, config) for rule in rules]
        yield _chain(name, [head, *lines] if head else lines)
    for port in ports:
        for name, chain in port.chains.items():
            yield _chain(name, [rule.text() for rule in chain])


def _set(
    name: str, type_: str, comment: str, members: Iterable[str], *, kind: str = "set", in_line: int = 1
) -> Iterator[str]:
    yield f"\t{kind} {name} {{"
    yield f"\t\t{type_}"
    yield f'\t\tcomment "{comment}"'
    if lines := [", ".join(batch) for batch in batched(members, in_line, strict=False)]:
        yield "\t\telements = { " + ",\n\t\t\t     ".join(lines) + " }"
    yield "\t}"


def _chain(name: str, lines: Iterable[str]) -> Iterator[str]:
    yield f"\tchain {name} {{"
    for line in lines:
        yield f"\t\t{line}"
    yield "\t}"


def _order(key: str) -> list[int]:
    """nft's sort key for an element: addresses, protocols and ports as numbers."""
    return [PROTOCOLS.get(part) or (number_of(part) if "." in part else int(part)) for part in key.split(" . ")]


def _duration(seconds: int) -> str:
    """Formats a duration as nft does: 10800 becomes "3h"."""
    parts = ((seconds // 86400, "d"), (seconds // 3600 % 24, "h"), (seconds // 60 % 60, "m"), (seconds % 60, "s"))
    return "".join(f"{count}{unit}" for count, unit in parts if count)
