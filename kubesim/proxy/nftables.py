"""kube-proxy's mode nftables: the rules of one port of a Service, and the table of a node.

Instead of one rule after the other there are maps: service-ips (address . protocol . port → chain) finds the Service
at once, however many there are. Its chain draws a number and looks the endpoint up in a map as well. Only session
affinity needs a chain for each endpoint, which remembers the client.
Upstream: syncProxyRules in pkg/proxy/nftables/proxier.go. Left out: masqueradeAll, nodePortAddresses beyond the
node's primary one, partial syncs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

import msgspec

from kubesim.proxy.chain_names import nft_base, nft_endpoint_base
from kubesim.proxy.config import NodeFacts, ProxyConfig
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, Draw, Hit, Memory, Packet, Verdict, is_in, number_of
from kubesim.proxy.service_port import Endpoint, ServicePort
from kubesim.proxy.table import Categories

MARK = "meta mark set meta mark | 0x00004000"
SERVICE_IPS = "service-ips"
NODE_PORTS = "service-nodeports"
NO_ENDPOINT_SERVICES = "no-endpoint-services"
NO_ENDPOINT_NODE_PORTS = "no-endpoint-nodeports"
FIREWALL_IPS = "firewall-ips"
REJECT_CHAIN = "reject-chain"


class NftRule(msgspec.Struct, frozen=True):
    """One rule. `kind` says what it does: "mark", "goto", "drop", "dnat", "update", or "choose" among `choices`."""

    kind: str
    target: str = ""
    source: str = ""
    not_source: tuple[str, ...] = ()
    from_local: bool = False
    affinity: str = ""  # The source is in this set.
    seconds: int = 0
    protocol: str = ""
    choices: tuple[str, ...] = ()  # Of "dnat": addresses; of "choose": chains.
    comment: str = ""

    def text(self) -> str:
        """As `nft list` prints it."""
        words = []
        if self.source:
            words.append(f"ip saddr {self.source}")
        if self.not_source:
            many = len(self.not_source) > 1
            words.append(f"ip saddr != {'{ ' * many}{', '.join(self.not_source)}{' }' * many}")
        if self.from_local:
            words.append("fib saddr type local")
        if self.affinity:
            words.append(f"ip saddr @{self.affinity}")
        words.append(self._action())
        return " ".join(words) + (f' comment "{self.comment}"' if self.comment else "")

    def _action(self) -> str:
        if self.kind == "choose":
            pairs = ", ".join(f"{number} : goto {chain}" for number, chain in enumerate(self.choices))
            return f"numgen random mod {len(self.choices)} vmap {{ {pairs} }}"
        if self.kind == "update":
            return f"update @{self.target} {{ ip saddr }}"
        if self.kind == "dnat" and self.choices:
            places = (" . ".join(address.rsplit(":", 1)) for address in self.choices)
            pairs = ", ".join(f"{number} : {place}" for number, place in enumerate(places))
            return f"meta l4proto {self.protocol} dnat ip to numgen random mod {len(self.choices)} map {{ {pairs} }}"
        if self.kind == "dnat":
            return f"meta l4proto {self.protocol} dnat to {self.target}"
        return {"drop": "drop", "mark": MARK}.get(self.kind) or f"{self.kind} {self.target}"


class Element(msgspec.Struct, frozen=True):
    """An entry of a map: what packets it is for, and the verdict."""

    map: str
    key: tuple[str, ...]
    verdict: str
    comment: str = ""

    def text(self) -> str:
        """key : verdict."""
        comment = f' comment "{self.comment}"' if self.comment else ""
        return f"{' . '.join(self.key)}{comment} : {self.verdict}"


class NftPort(msgspec.Struct, frozen=True):
    """What one port of a Service adds."""

    elements: list[Element]
    chains: dict[str, list[NftRule]]
    affinity: dict[str, int]  # Sets of clients, and their time-out in seconds.
    protocol: str
    reachable: tuple[Endpoint, ...]

    def hairpins(self, node: str) -> Iterator[str]:
        """Connections that would come back to where they began, for the endpoints on the node of this name."""
        for endpoint in self.reachable:
            if endpoint.node == node:
                yield f"{endpoint.ip} . {endpoint.ip} . {self.protocol} . {endpoint.port}"


def nft_rules_of(port: ServicePort, found: Categories, node: NodeFacts, cluster_cidr: str) -> NftPort:
    """All that a port adds on `node`."""
    base = nft_base(port)
    service = f"service-{base}"
    local = f"local-{base}"
    external = f"external-{base}"
    internal_chain = local if port.internal_local else service
    result = NftPort([], {}, {}, port.protocol.lower(), found.reachable)
    has_internal = found.exist and bool(found.local or not port.internal_local)
    has_external = found.exist and bool(found.local or not port.external_local)
    _elements(result, port, found, (internal_chain, external, base), (has_internal, has_external))
    if port.load_balancer_ips and port.source_ranges:
        result.chains[f"firewall-{base}"] = [_firewall(port, node)]
    if not found.exist:
        return result
    if port.is_externally_accessible:
        result.chains[external] = _external_chain(port, cluster_cidr, service, local, goes_on=has_external)
    for chain, endpoints in ((service, found.cluster), (local, found.local)):
        if endpoints:
            result.chains[chain] = _choice(port, endpoints)
    if port.affinity_seconds:
        for endpoint in found.reachable:
            _remember(result, port, endpoint)
    return result


def _elements(
    result: NftPort, port: ServicePort, found: Categories, chains: tuple[str, str, str], has: tuple[bool, bool]
) -> None:
    """The entries of the maps: where packets come in, and where they are refused."""
    internal_chain, external_chain, base = chains
    has_internal, has_external = has
    protocol = port.protocol.lower()
    number = str(port.port)
    refusal = "drop" if found.exist else f"goto {REJECT_CHAIN}"

    def add(map_: str, key: tuple[str, ...], verdict: str, comment: str = "") -> None:
        result.elements.append(Element(map_, key, verdict, comment))

    cluster = (port.cluster_ip, protocol, number)
    if has_internal:
        add(SERVICE_IPS, cluster, f"goto {internal_chain}")
    else:
        add(NO_ENDPOINT_SERVICES, cluster, refusal, port.name)
    for ip in (*port.external_ips, *port.load_balancer_ips):
        if found.exist:
            add(SERVICE_IPS, (ip, protocol, number), f"goto {external_chain}")
        if not has_external:
            add(NO_ENDPOINT_SERVICES, (ip, protocol, number), refusal, port.name)
        if port.source_ranges and ip in port.load_balancer_ips:
            add(FIREWALL_IPS, (ip, protocol, number), f"goto firewall-{base}", port.name)
    if port.node_port:
        key = (protocol, str(port.node_port))
        if found.exist:
            add(NODE_PORTS, key, f"goto {external_chain}")
        if not has_external:
            add(NO_ENDPOINT_NODE_PORTS, key, refusal, port.name)


def _external_chain(port: ServicePort, cidr: str, service: str, local: str, *, goes_on: bool) -> list[NftRule]:
    if port.external_local:
        chain = [
            NftRule("goto", service, source=cidr, comment="short-circuit pod traffic"),
            NftRule("mark", from_local=True, comment="masquerade local traffic"),
            NftRule("goto", service, from_local=True, comment="short-circuit local traffic"),
        ]
    else:
        chain = [NftRule("mark", comment="masquerade")]
    return [*chain, NftRule("goto", local if port.external_local else service)] if goes_on else chain


def _firewall(port: ServicePort, node: NodeFacts) -> NftRule:
    sources = port.source_ranges
    if any(is_in(node.address, source) for source in sources):
        sources += port.load_balancer_ips
    return NftRule("drop", not_source=sources)


def _choice(port: ServicePort, endpoints: Sequence[Endpoint]) -> list[NftRule]:
    seconds = port.affinity_seconds
    if not seconds:
        addresses = tuple(endpoint.address for endpoint in endpoints)
        return [NftRule("dnat", protocol=port.protocol.lower(), choices=addresses)]
    bases = [nft_endpoint_base(port, endpoint) for endpoint in endpoints]
    known = [NftRule("goto", f"endpoint-{base}", affinity=f"affinity-{base}", seconds=seconds) for base in bases]
    return [*known, NftRule("choose", choices=tuple(f"endpoint-{base}" for base in bases))]


def _remember(result: NftPort, port: ServicePort, endpoint: Endpoint) -> None:
    """The chain of one endpoint, which puts the client into the endpoint's set."""
    base = nft_endpoint_base(port, endpoint)
    result.affinity[f"affinity-{base}"] = port.affinity_seconds
    result.chains[f"endpoint-{base}"] = [
        NftRule("update", f"affinity-{base}"),
        NftRule("dnat", endpoint.address, protocol=port.protocol.lower()),
    ]


# -- nftables table ------------------------------------------------------------------------------------
# The table "ip kube-proxy" of nftables: a packet's way through it, and `nft list table ip kube-proxy`.
#
# Upstream: setupNFTables in pkg/proxy/nftables/proxier.go. A packet to an address of a Service that has no such port is
# refused here, and one to an unused address of the Services' network dropped: in mode iptables both get lost.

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
# Chains that stand whatever Services there are: the line that hooks one up, if any, and its rules.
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


class NftWalk:
    """One packet on its way through the table, as far as the ports concern it whose address it carries."""

    def __init__(
        self, ports: Iterable[NftPort], packet: Packet, node: NodeFacts, config: ProxyConfig, *, draw: Draw,
        memory: Memory, now: float, has_address: Callable[[str], bool],
    ) -> None:  # fmt: skip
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
        self._is_cluster_ip = is_in(packet.destination, config.service_cidr) and has_address(packet.destination)
        self._address = packet.destination
        self._port = packet.port
        self._marked = False
        self._remember = ""
        self._hits: list[Hit] = []

    def verdict(self, service: str) -> Verdict:
        """Where it goes."""
        here = self._packet.from_here
        action = self._look_up(FIREWALL_IPS)
        if not action:
            if self._is_cluster_ip and not is_in(self._packet.source, self._config.cluster_cidr):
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
        return Verdict(action, self._address, self._port, masquerade, name, tuple(self._hits), self._remember)

    def _is_hairpin(self) -> bool:
        """Whether an endpoint was chosen that is the sender itself."""
        connection = (self._packet.source, self._address, self._packet.protocol.lower(), str(self._port))
        return self._address != self._packet.destination and " . ".join(connection) in self._hairpins

    def _mark(self, chain: str, rule: str) -> None:
        self._marked = True
        self._hit(chain, rule)

    def _look_up(self, name: str) -> str:
        """A map with the packet's destination as its key: what becomes of it, "" if it goes on."""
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
                self._remember = rule.target
            elif rule.kind == "drop":
                return DROP
            elif rule.kind == "dnat":
                address, _, port = (self._drawn(rule.choices) if rule.choices else rule.target).rpartition(":")
                self._address = address
                self._port = int(port)
                return ACCEPT
            else:
                return self._run(self._drawn(rule.choices) if rule.choices else rule.target)
        return ""

    def _drawn(self, choices: Sequence[str]) -> str:
        return choices[int(self._draw() * len(choices))]

    def _matches(self, rule: NftRule) -> bool:
        source = self._packet.source
        if rule.source and not is_in(source, rule.source):
            return False
        if any(is_in(source, each) for each in rule.not_source):
            return False
        if rule.from_local and source != self._node:
            return False
        return not rule.affinity or self._memory.is_recent(rule.affinity, source, rule.seconds, self._now)

    def _check_cluster_ips(self) -> str:
        if not is_in(self._address, self._config.service_cidr):
            return ""
        self._hit("cluster-ips-check", INVALID_PORT if self._is_cluster_ip else UNUSED)
        return REJECT if self._is_cluster_ip else DROP

    def _hit(self, chain: str, rule: str) -> None:
        self._hits.append(Hit(TABLE, chain, filled(rule, self._config)))


def filled(rule: str, config: ProxyConfig) -> str:
    """A standing rule with the networks of this cluster."""
    return rule.replace("{cluster_cidr}", config.cluster_cidr).replace("{service_cidr}", config.service_cidr)


def listing(
    ports: Iterable[NftPort], node: NodeFacts, config: ProxyConfig, cluster_ips: Iterable[str]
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
    ports: Sequence[NftPort], node: NodeFacts, config: ProxyConfig, cluster_ips: Iterable[str]
) -> Iterator[Iterator[str]]:
    """Sets, maps and chains."""
    elements: dict[str, list[Element]] = {}
    for port in ports:
        for element in port.elements:
            elements.setdefault(element.map, []).append(element)
    hairpins = sorted((connection for port in ports for connection in port.hairpins(node.name)), key=_order)
    connection = "type ipv4_addr . ipv4_addr . inet_proto . inet_service"
    yield _set("hairpin-connections", connection, "service hairpin connections", hairpins)
    yield _set("cluster-ips", "type ipv4_addr", "Active ClusterIPs", cluster_ips, in_line=2)
    yield _set("nodeport-ips", "type ipv4_addr", "IPs that accept NodePort traffic", [node.address])
    for name, (type_, comment) in MAPS.items():
        entries = sorted(elements.get(name, ()), key=lambda each: _order(" . ".join(each.key)))
        yield _set(name, type_, comment, (each.text() for each in entries), kind="map")
    for port in ports:
        for name, seconds in port.affinity.items():
            yield iter((f"\tset {name} {{", "\t\ttype ipv4_addr", "\t\tsize 65535", "\t\tflags dynamic,timeout",
                        f"\t\ttimeout {_duration(seconds)}", "\t}"))  # fmt: skip
    for name, (head, rules) in BASE_CHAINS.items():
        yield _chain(name, [head] * bool(head) + [filled(rule, config) for rule in rules])
    for port in ports:
        for name, chain in port.chains.items():
            yield _chain(name, [rule.text() for rule in chain])


def _set(
    name: str, type_: str, comment: str, members: Iterable[str], *, kind: str = "set", in_line: int = 1
) -> Iterator[str]:
    yield f"\t{kind} {name} {{"
    yield f"\t\t{type_}"
    yield f'\t\tcomment "{comment}"'
    if found := list(members):
        lines = [", ".join(found[at : at + in_line]) for at in range(0, len(found), in_line)]
        yield "\t\telements = { " + ",\n\t\t\t     ".join(lines) + " }"
    yield "\t}"


def _chain(name: str, lines: Iterable[str]) -> Iterator[str]:
    yield f"\tchain {name} {{"
    for line in lines:
        yield f"\t\t{line}"
    yield "\t}"


def _order(key: str) -> list[int]:
    """nft sorts by the numbers that addresses, protocols and ports are."""
    return [PROTOCOLS.get(part) or (number_of(part) if "." in part else int(part)) for part in key.split(" . ")]


def _duration(seconds: int) -> str:
    """10800 → 3h, as nft prints it."""
    parts = ((seconds // 86400, "d"), (seconds // 3600 % 24, "h"), (seconds // 60 % 60, "m"), (seconds % 60, "s"))
    return "".join(f"{count}{unit}" for count, unit in parts if count)
