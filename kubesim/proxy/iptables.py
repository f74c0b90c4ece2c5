"""kube-proxy's mode iptables: a rule, the rules of one port of a Service, and the tables of a node.

A rule in KUBE-SERVICES (or KUBE-NODEPORTS) finds the Service by its address and jumps to its own chains: KUBE-SVC-…
chooses among all endpoints, KUBE-SVL-… among those of this node, KUBE-EXT-… is for what comes from outside of the
cluster, KUBE-FW-… asks for the client's address first, KUBE-SEP-… is one endpoint. A port without endpoints is
refused in the table "filter".
Upstream: syncProxyRules in pkg/proxy/iptables/proxier.go. Left out: masqueradeAll, nfacct counters, nodePortAddresses.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

import msgspec

from kubesim.proxy.chain_names import chain_hash, endpoint_chain
from kubesim.proxy.config import NodeFacts
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, Draw, Hit, Memory, Packet, Verdict, is_in
from kubesim.proxy.service_port import Endpoint, ServicePort
from kubesim.proxy.table import Categories

# -- iptables rule -------------------------------------------------------------------------------------
# One rule of iptables: what it matches, what it does, and how `iptables-save` prints it.
#
# Upstream of the format: xtables-save; the options stand in its order (addresses and protocol first, then the matches).

MARK = "0x4000/0x4000"
WHOLE = 1 << 31  # iptables counts probabilities in 2^31ths, which is why a third is printed as 0.33333333349.
NEW = "NEW"
AFTER_DNAT = "RELATED,ESTABLISHED,DNAT"


class Rule(NamedTuple):
    """Fields that are empty match everything. `target` "" counts only."""

    target: str
    comment: str = ""
    protocol: str = ""
    source: str = ""  # An address or a network.
    not_source: str = ""
    destination: str = ""
    port: int = 0
    to_local: bool = False  # The destination is an address of this machine.
    from_local: bool = False
    one_in: int = 0  # Matches at random once in so many times.
    recent: str = ""  # Matches clients of this list…
    recent_seconds: int = 0  # …that were sent there so recently; 0: puts the client on the list and matches.
    mark: str = ""  # "marked", "unmarked".
    state: str = ""  # Of the connection: "NEW", or one that no new connection has.
    to: str = ""  # Of a DNAT.

    def text(self, chain: str, *, commented: bool = True) -> str:
        """The line of `iptables-save`."""
        (target, comment, protocol, source, not_source, destination, port, to_local, from_local, one_in, recent,
         seconds, mark, state, to) = self  # fmt: skip
        line = f"-A {chain}"
        if source:
            line += f" -s {source}" if "/" in source else f" -s {source}/32"
        if not_source:
            line += f" ! -s {network(not_source)}"
        if destination:
            line += f" -d {destination}" if "/" in destination else f" -d {destination}/32"
        if protocol:
            line += f" -p {protocol}"
        if state == NEW:
            line += f" -m conntrack --ctstate {state}"
        if comment and (commented or not_source):
            line += f' -m comment --comment "{comment}"'
        if to_local or from_local or mark or (state and state != NEW):
            line += self._rarely()
        if one_in:
            line += f" -m statistic --mode random --probability {probability(one_in)}"
        if recent:
            how = f"--rcheck --seconds {seconds} --reap" if seconds else "--set"
            line += f" -m recent {how} --name {recent} --mask 255.255.255.255 --rsource"
        if port:
            line += f" -m {protocol} --dport {port}"
        elif to:
            line += f" -m {protocol}"
        if to:
            return f"{line} -j DNAT --to-destination {to}"
        return f"{line} -j {TARGETS.get(target, target)}" if target else line

    def _rarely(self) -> str:
        """The matches that few rules have."""
        line = ""
        if self.state and self.state != NEW:
            line += f" -m conntrack {'! ' if self.state == AFTER_DNAT else ''}--ctstate {self.state}"
        if self.to_local:
            line += " -m addrtype --dst-type LOCAL"
        if self.from_local:
            line += " -m addrtype --src-type LOCAL"
        if self.mark:
            line += f" -m mark {'! ' if self.mark == 'unmarked' else ''}--mark {MARK}"
        return line


TARGETS = {
    "REJECT": "REJECT --reject-with icmp-port-unreachable",
    "MARK": f"MARK --set-xmark {MARK}",
    "UNMARK": "MARK --set-xmark 0x4000/0x0",
    "MASQUERADE": "MASQUERADE --random-fully",
}


@cache
def probability(one_in: int) -> str:
    """1/n as iptables-save prints it: kube-proxy writes ten digits, the kernel keeps 31 bits."""
    written = float(f"{1 / one_in:.10f}")
    return f"{threshold(written):.11f}"


def threshold(written: float) -> float:
    """A probability as the kernel keeps it."""
    return round(written * WHOLE) / WHOLE


def network(address: str) -> str:
    """Networks as they are, addresses with /32."""
    return address if "/" in address else f"{address}/32"


# -- iptables ------------------------------------------------------------------------------------------

SERVICES = "KUBE-SERVICES"
EXTERNAL = "KUBE-EXTERNAL-SERVICES"
NODE_PORTS = "KUBE-NODEPORTS"
MARK_MASQ = "KUBE-MARK-MASQ"
FIREWALL = "KUBE-PROXY-FIREWALL"
Rules = dict[str, list[Rule]]  # By chain.


class PortRules(msgspec.Struct, frozen=True):
    """What one port of a Service adds: rules in shared chains of both tables, and chains of its own in "nat"."""

    filter: Rules
    nat: Rules
    chains: Rules


class _Plan(msgspec.Struct, frozen=True):
    """What is known before rules are written."""

    port: ServicePort
    name: str
    protocol: str
    found: Categories
    internal: bool  # Whether what comes to the cluster IP has endpoints.
    external: bool
    svc: str
    svl: str
    ext: str
    fw: str  # "" if every client is welcome.
    chains: dict[str, str]  # Of the endpoints, by address.


def rules_of(port: ServicePort, found: Categories, node: NodeFacts, cluster_cidr: str) -> PortRules:
    """All rules of a port, as `node` has them."""
    plan = _plan(port, found)
    rules = PortRules({}, {}, {})
    _entrances(plan, rules)
    _refusals(plan, rules)
    if not found.exist:
        return rules
    if plan.internal:
        chain = rules.chains.setdefault(plan.svl if port.internal_local else plan.svc, [])
        comment = f"{plan.name} cluster IP"
        chain.append(
            Rule(
                MARK_MASQ, comment, plan.protocol, not_source=cluster_cidr, destination=port.cluster_ip, port=port.port
            )
        )
    if port.is_externally_accessible:
        rules.chains[plan.ext] = _external_chain(plan, cluster_cidr)
    if plan.fw:
        rules.chains[plan.fw] = _firewall_chain(plan, node)
    for chain_name, endpoints in ((plan.svc, found.cluster), (plan.svl, found.local)):
        if endpoints:
            rules.chains.setdefault(chain_name, []).extend(_choice(plan, endpoints))
    for endpoint in found.reachable:
        address = endpoint.address
        rules.chains[plan.chains[address]] = _endpoint_chain(plan, endpoint.ip, address)
    return rules


def _plan(port: ServicePort, found: Categories) -> _Plan:
    number = chain_hash(port)
    guarded = found.exist and port.load_balancer_ips and port.source_ranges
    return _Plan(
        port,
        port.name,
        port.protocol.lower(),
        found,
        internal=found.exist and bool(found.local or not port.internal_local),
        external=found.exist and bool(found.local or not port.external_local),
        svc=f"KUBE-SVC-{number}",
        svl=f"KUBE-SVL-{number}",
        ext=f"KUBE-EXT-{number}",
        fw=f"KUBE-FW-{number}" if guarded else "",
        chains={endpoint.address: endpoint_chain(port, endpoint) for endpoint in found.reachable},
    )


def _entrances(plan: _Plan, rules: PortRules) -> None:
    """The rules that find the Service by address."""
    port = plan.port
    services = rules.nat.setdefault(SERVICES, [])
    if plan.internal:
        target = plan.svl if port.internal_local else plan.svc
        services.append(
            Rule(target, f"{plan.name} cluster IP", plan.protocol, destination=port.cluster_ip, port=port.port)
        )
    if not plan.found.exist:
        return
    for ip in port.external_ips:
        services.append(Rule(plan.ext, f"{plan.name} external IP", plan.protocol, destination=ip, port=port.port))
    for ip in port.load_balancer_ips:
        target = plan.fw or plan.ext
        services.append(Rule(target, f"{plan.name} loadbalancer IP", plan.protocol, destination=ip, port=port.port))
        if plan.fw:
            comment = f"{plan.name} traffic not accepted by {plan.fw}"
            rule = Rule("DROP", comment, plan.protocol, destination=ip, port=port.port)
            rules.filter.setdefault(FIREWALL, []).append(rule)
    if port.node_port:
        rules.nat[NODE_PORTS] = [Rule(plan.ext, plan.name, plan.protocol, port=port.node_port)]


def _refusals(plan: _Plan, rules: PortRules) -> None:
    """The rules that answer for a Service without endpoints: REJECT if there are none at all, DROP if none is here."""
    port = plan.port
    exist = plan.found.exist
    target, comment = (
        ("DROP", f"{plan.name} has no local endpoints") if exist else ("REJECT", f"{plan.name} has no endpoints")
    )
    if not plan.internal:
        rule = Rule(target, comment, plan.protocol, destination=port.cluster_ip, port=port.port)
        rules.filter[SERVICES] = [rule]
    if not plan.external:
        external = [
            Rule(target, comment, plan.protocol, destination=ip, port=port.port)
            for ip in (*port.external_ips, *port.load_balancer_ips)
        ]
        if port.node_port:
            external.append(Rule(target, comment, plan.protocol, port=port.node_port, to_local=True))
        if external:
            rules.filter[EXTERNAL] = external
    if port.health_check_node_port:
        comment = f"{plan.name} health check node port"
        rules.filter[NODE_PORTS] = [Rule("ACCEPT", comment, "tcp", port=port.health_check_node_port)]


def _external_chain(plan: _Plan, cluster_cidr: str) -> list[Rule]:
    """KUBE-EXT-…: what comes from inside may go anywhere, whatever the policy says."""
    name = plan.port.name
    if plan.port.external_local:
        chain = [
            Rule(plan.svc, f"pod traffic for {name} external destinations", source=cluster_cidr),
            Rule(MARK_MASQ, f"masquerade LOCAL traffic for {name} external destinations", from_local=True),
            Rule(plan.svc, f"route LOCAL traffic for {name} external destinations", from_local=True),
        ]
    else:
        chain = [Rule(MARK_MASQ, f"masquerade traffic for {name} external destinations")]
    if plan.external:
        chain.append(Rule(plan.svl if plan.port.external_local else plan.svc))
    return chain


def _firewall_chain(plan: _Plan, node: NodeFacts) -> list[Rule]:
    """KUBE-FW-…: a packet that reaches its end is dropped later, since it was not translated."""
    port = plan.port
    comment = f"{plan.name} loadbalancer IP"
    chain = [Rule(plan.ext, comment, source=source) for source in port.source_ranges]
    if any(is_in(node.address, source) for source in port.source_ranges):
        chain += [Rule(plan.ext, comment, source=ip) for ip in port.load_balancer_ips]
    return [*chain, Rule("", f"other traffic to {port.name} will be dropped by KUBE-PROXY-FIREWALL")]


def _choice(plan: _Plan, endpoints: Sequence[Endpoint]) -> list[Rule]:
    """First where the client went before, then one at random: 1/n, of those that are left 1/(n-1), and so on."""
    chain = []
    addresses = [endpoint.address for endpoint in endpoints]
    names = [plan.chains[address] for address in addresses]
    comments = [f"{plan.name} -> {address}" for address in addresses]
    if seconds := plan.port.affinity_seconds:
        chain = [
            Rule(name, comment, recent=name, recent_seconds=seconds)
            for name, comment in zip(names, comments, strict=True)
        ]
    for place, (name, comment) in enumerate(zip(names, comments, strict=True)):
        rest = len(endpoints) - place
        chain.append(Rule(name, comment, one_in=rest if rest > 1 else 0))
    return chain


def _endpoint_chain(plan: _Plan, ip: str, address: str) -> list[Rule]:
    """KUBE-SEP-…: an endpoint that reaches itself must not see its own address as the source."""
    recent = plan.chains[address] if plan.port.affinity_seconds else ""
    return [
        Rule(MARK_MASQ, plan.name, source=ip),
        Rule("DNAT", plan.name, plan.protocol, recent=recent, to=address),
    ]


# -- iptables tables -----------------------------------------------------------------------------------
# The whole of a node's iptables in mode iptables: the standing chains, the walk of a packet, and `iptables-save`.
#
# A new connection crosses nat PREROUTING (or OUTPUT, if a process of the node opens it), where a Service's rules may
# change its destination; then filter INPUT, FORWARD or OUTPUT, which may refuse it; then nat POSTROUTING, where what is
# marked gets the node's address as its source.
# Upstream: iptablesJumpChains and syncProxyRules in pkg/proxy/iptables/proxier.go.

FILTER = "filter"
NAT = "nat"
PORTALS = "kubernetes service portals"
EXTERNAL_PORTALS = "kubernetes externally-visible service portals"
LB_FIREWALL = "kubernetes load balancer firewall"
HEALTH = "kubernetes health check service ports"
LAST = "kubernetes service nodeports; NOTE: this must be the last rule in this chain"


def _new(target: str, comment: str) -> Rule:
    return Rule(target, comment, state="NEW")


FILTER_CHAINS: Rules = {
    "INPUT": [_new(FIREWALL, LB_FIREWALL), Rule(NODE_PORTS, HEALTH), _new(EXTERNAL, EXTERNAL_PORTALS),
              Rule("KUBE-FIREWALL")],
    "FORWARD": [_new(FIREWALL, LB_FIREWALL), Rule("KUBE-FORWARD", "kubernetes forwarding rules"),
                _new(SERVICES, PORTALS), _new(EXTERNAL, EXTERNAL_PORTALS)],
    "OUTPUT": [_new(FIREWALL, LB_FIREWALL), _new(SERVICES, PORTALS), Rule("KUBE-FIREWALL")],
    EXTERNAL: [],
    "KUBE-FIREWALL": [Rule("DROP", "block incoming localnet connections", not_source="127.0.0.0/8",
                           destination="127.0.0.0/8", state=AFTER_DNAT)],
    "KUBE-FORWARD": [Rule("DROP", state="INVALID"), Rule(ACCEPT, "kubernetes forwarding rules", mark="marked"),
                     Rule(ACCEPT, "kubernetes forwarding conntrack rule", state="RELATED,ESTABLISHED")],
    "KUBE-KUBELET-CANARY": [],
    NODE_PORTS: [],
    "KUBE-PROXY-CANARY": [],
    FIREWALL: [],
    SERVICES: [],
}  # fmt: skip
NAT_CHAINS: Rules = {
    "PREROUTING": [Rule(SERVICES, PORTALS)],
    "INPUT": [],
    "OUTPUT": [Rule(SERVICES, PORTALS)],
    "POSTROUTING": [Rule("KUBE-POSTROUTING", "kubernetes postrouting rules")],
    "KUBE-KUBELET-CANARY": [],
    MARK_MASQ: [Rule("MARK")],
    NODE_PORTS: [],
    "KUBE-POSTROUTING": [Rule("RETURN", mark="unmarked"), Rule("UNMARK"),
                         Rule("MASQUERADE", "kubernetes service traffic requiring SNAT")],
    "KUBE-PROXY-CANARY": [],
    SERVICES: [],
}  # fmt: skip
BUILT_IN = ("PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING")
OF_ENDPOINTS = ("KUBE-SVC-", "KUBE-SVL-", "KUBE-SEP-")  # There are very many; only what masquerades keeps its comment.
NODE_PORTS_RULE = Rule(NODE_PORTS, LAST, to_local=True)


class Walk:
    """One packet on its way through the rules of the ports whose address it carries."""

    def __init__(
        self, rules: Iterable[PortRules], packet: Packet, node: str, *, draw: Draw, memory: Memory, now: float
    ) -> None:
        self._node = node
        self._packet = packet
        self._draw = draw
        self._memory = memory
        self._now = now
        self._filter, self._nat = _joined(rules)
        self._address = packet.destination
        self._port = packet.port
        self._marked = False
        self._translated = False
        self._remember = ""
        self._hits: list[Hit] = []

    def verdict(self, service: str) -> Verdict:
        """Where it goes."""
        here = self._packet.from_here
        self._run(NAT, "OUTPUT" if here else "PREROUTING")
        hook = "OUTPUT" if here else "INPUT" if self._is_local(self._address) else "FORWARD"
        action = self._run(FILTER, hook) or ACCEPT
        masquerade = action == ACCEPT and hook != "INPUT" and self._run(NAT, "POSTROUTING") == "MASQUERADE"
        return Verdict(
            action,
            self._address,
            self._port,
            masquerade,
            service if self._hits else "",
            tuple(self._hits),
            self._remember,
        )

    def _run(self, table: str, chain: str) -> str:
        """What becomes of the packet in a chain: "" if it comes out at the end."""
        chains = self._filter if table == FILTER else self._nat
        for rule in chains.get(chain, ()):
            if not self._matches(rule):
                continue
            target = rule.target
            if target in chains:
                place = len(self._hits)
                self._hits.append(Hit(table, chain, rule.text(chain)))
                if outcome := self._run(table, target):
                    return outcome
                if len(self._hits) == place + 1:
                    del self._hits[place:]  # Nothing in there was about this packet.
                continue
            if target == "RETURN":
                return ""
            self._hits.append(Hit(table, chain, rule.text(chain)))
            if target == "MARK":
                self._marked = True
            elif target == "DNAT":
                self._translate(rule)
                return target
            elif target in (ACCEPT, DROP, REJECT, "MASQUERADE"):
                return target
        return ""

    def _translate(self, rule: Rule) -> None:
        address, _, port = rule.to.rpartition(":")
        self._address = address
        self._port = int(port)
        self._translated = True
        self._remember = rule.recent

    def _matches(self, rule: Rule) -> bool:
        packet = self._packet
        if rule.destination and not is_in(self._address, rule.destination):
            return False
        if rule.port and rule.port != self._port:
            return False
        if rule.protocol and rule.protocol != packet.protocol.lower():
            return False
        if rule.source and not is_in(packet.source, rule.source):
            return False
        if rule.not_source and is_in(packet.source, rule.not_source):
            return False
        return self._meets(rule)

    def _meets(self, rule: Rule) -> bool:
        """The matches that look beyond the addresses."""
        if rule.to_local and not self._is_local(self._address):
            return False
        if rule.from_local and not self._is_local(self._packet.source):
            return False
        if rule.mark and (rule.mark == "marked") is not self._marked:
            return False
        if rule.state and rule.state != "NEW" and not (rule.state == AFTER_DNAT and not self._translated):
            return False
        if rule.recent_seconds:
            return self._memory.is_recent(rule.recent, self._packet.source, rule.recent_seconds, self._now)
        return not rule.one_in or self._draw() < threshold(1 / rule.one_in)

    def _is_local(self, address: str) -> bool:
        return address == self._node or address.startswith("127.")


def _joined(rules: Iterable[PortRules]) -> tuple[Rules, Rules]:
    """The standing chains with the rules of some ports in them."""
    of_filter = dict(FILTER_CHAINS)
    of_nat = dict(NAT_CHAINS)
    for each in rules:
        for name, chain in each.filter.items():
            of_filter[name] = [*of_filter[name], *chain]
        for name, chain in each.nat.items():
            of_nat[name] = [*of_nat[name], *chain]
        of_nat.update(each.chains)
    of_nat[SERVICES] = [*of_nat[SERVICES], NODE_PORTS_RULE]
    return of_filter, of_nat


def save(rules: Iterable[PortRules], *, comments: bool = True) -> Iterator[str]:
    """The lines of `iptables-save` for both tables; `comments` False as in large clusters."""
    of_filter: Rules = {name: list(chain) for name, chain in FILTER_CHAINS.items()}
    of_nat: Rules = {name: list(chain) for name, chain in NAT_CHAINS.items()}
    for each in rules:
        for name, chain in each.filter.items():
            of_filter[name] += chain
        for name, chain in each.nat.items():
            of_nat[name] += chain
        of_nat.update(each.chains)
    of_nat[SERVICES].append(NODE_PORTS_RULE)
    for table, chains in ((FILTER, of_filter), (NAT, of_nat)):
        yield f"*{table}"
        names = [name for name in BUILT_IN if name in chains] + sorted(name for name in chains if name not in BUILT_IN)
        for name in names:
            yield f":{name} {'ACCEPT' if name in BUILT_IN else '-'} [0:0]"
        for name in names:
            commented = comments or not name.startswith(OF_ENDPOINTS)
            for rule in chains[name]:
                yield rule.text(name, commented=commented)
        yield "COMMIT"
