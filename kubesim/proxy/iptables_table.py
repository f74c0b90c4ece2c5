"""A node's iptables in the iptables mode: the base chains, packet evaluation and `iptables-save`.

A new connection first traverses nat PREROUTING, or nat OUTPUT if it comes from the node itself. There a Service's rules
may rewrite its destination. Next, filter INPUT, FORWARD or OUTPUT may reject or drop it. Finally, nat POSTROUTING
masquerades marked packets: their source becomes the node's address.

Upstream: iptablesJumpChains and syncProxyRules in pkg/proxy/iptables/proxier.go.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache

from kubesim.proxy.iptables import EXTERNAL, FIREWALL, MARK_MASQ, NODE_PORTS, SERVICES, PortRules, Rules
from kubesim.proxy.iptables_rule import AFTER_DNAT, Rule, threshold
from kubesim.proxy.packet import ACCEPT, DROP, REJECT, ConnectionState, Hit, Packet, RandomFloat, Verdict, in_cidr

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
# In a large cluster, kube-proxy omits most comments in these chains.
ENDPOINT_CHAIN_PREFIXES = ("KUBE-SVC-", "KUBE-SVL-", "KUBE-SEP-")
NODE_PORTS_RULE = Rule(NODE_PORTS, LAST, to_local=True)


class IptablesEvaluator:
    """Evaluates one packet against the base chains and the rules of the Service ports that match its destination."""

    def __init__(
        self,
        rules: Iterable[PortRules],
        packet: Packet,
        node: str,
        *,
        draw: RandomFloat,
        memory: ConnectionState,
        now: float,
    ) -> None:
        self._node = node
        self._packet = packet
        self._draw = draw
        self._memory = memory
        self._now = now
        self._filter, self._nat = _merge_rules(rules)
        self._address = packet.destination
        self._port = packet.port
        self._marked = False
        self._translated = False
        self._affinity_list = ""
        self._hits: list[Hit] = []

    def verdict(self, service: str) -> Verdict:
        """Evaluates the rules and returns the verdict."""
        here = self._packet.from_here
        self._run(NAT, "OUTPUT" if here else "PREROUTING")
        if here:
            hook = "OUTPUT"
        elif self._is_local(self._address):
            hook = "INPUT"
        else:
            hook = "FORWARD"
        action = self._run(FILTER, hook) or ACCEPT
        if here and action == ACCEPT and self._address == self._node:  # The packet returns over the loopback device.
            action = self._run(FILTER, "INPUT") or ACCEPT
        masquerade = action == ACCEPT and hook != "INPUT" and self._run(NAT, "POSTROUTING") == "MASQUERADE"
        return Verdict(
            action,
            self._address,
            self._port,
            masquerade,
            service if self._hits else "",
            tuple(self._hits),
            self._affinity_list,
        )

    def _run(self, table: str, chain: str) -> str:
        """Traverses a chain. Returns the terminating target, or "" if the packet returns to the calling chain."""
        chains = self._filter if table == FILTER else self._nat
        for rule in chains.get(chain, ()):
            target = rule.target
            jumps_to_empty_chain = target in chains and not chains[target]
            if jumps_to_empty_chain or not self._matches(rule):
                continue
            if target in chains:
                position = len(self._hits)
                self._hits.append(_hit(table, chain, rule))
                if outcome := self._run(table, target):
                    return outcome
                if len(self._hits) == position + 1:
                    del self._hits[position:]  # Omit a jump to a chain in which nothing matched.
                continue
            if target == "RETURN":
                return ""
            self._hits.append(_hit(table, chain, rule))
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
        self._affinity_list = rule.recent

    def _matches(self, rule: Rule) -> bool:
        packet = self._packet
        if rule.destination and not in_cidr(self._address, rule.destination):
            return False
        if rule.port and rule.port != self._port:
            return False
        if rule.protocol and rule.protocol != packet.protocol.lower():
            return False
        if rule.source and not in_cidr(packet.source, rule.source):
            return False
        if rule.not_source and in_cidr(packet.source, rule.not_source):
            return False
        return self._matches_extensions(rule)

    def _matches_extensions(self, rule: Rule) -> bool:
        """Evaluates the match extensions: addrtype, mark, conntrack, recent and statistic."""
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


@lru_cache(maxsize=4096)
def _hit(table: str, chain: str, rule: Rule) -> Hit:
    return Hit(table, chain, rule.text(chain))


def _merge_rules(rules: Iterable[PortRules]) -> tuple[Rules, Rules]:
    """The filter and nat tables: the base chains with the rules of these ports added."""
    filter_chains = dict(FILTER_CHAINS)
    nat_chains = dict(NAT_CHAINS)
    for each in rules:
        for name, chain in each.filter.items():
            filter_chains[name] = [*filter_chains[name], *chain]
        for name, chain in each.nat.items():
            nat_chains[name] = [*nat_chains[name], *chain]
        nat_chains.update(each.chains)
    nat_chains[SERVICES] = [*nat_chains[SERVICES], NODE_PORTS_RULE]
    return filter_chains, nat_chains


def save(rules: Iterable[PortRules], *, comments: bool = True) -> Iterator[str]:
    """Yields the lines of `iptables-save` for both tables. Large clusters set `comments` to False."""
    filter_chains: Rules = {name: list(chain) for name, chain in FILTER_CHAINS.items()}
    nat_chains: Rules = {name: list(chain) for name, chain in NAT_CHAINS.items()}
    for each in rules:
        for name, chain in each.filter.items():
            filter_chains[name] += chain
        for name, chain in each.nat.items():
            nat_chains[name] += chain
        nat_chains.update(each.chains)
    nat_chains[SERVICES].append(NODE_PORTS_RULE)
    for table, chains in ((FILTER, filter_chains), (NAT, nat_chains)):
        yield f"*{table}"
        names = [name for name in BUILT_IN if name in chains] + sorted(name for name in chains if name not in BUILT_IN)
        for name in names:
            yield f":{name} {'ACCEPT' if name in BUILT_IN else '-'} [0:0]"
        for name in names:
            commented = comments or not name.startswith(ENDPOINT_CHAIN_PREFIXES)
            for rule in chains[name]:
                yield rule.text(name, commented=commented)
        yield "COMMIT"
