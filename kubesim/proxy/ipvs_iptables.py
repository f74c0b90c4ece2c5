"""The iptables rules of the IPVS mode. Their number is fixed, because the Service addresses are in ipsets.

A rule whose ipset is empty is omitted, except in KUBE-IPVS-FILTER. Service addresses are bound to kube-ipvs0, so a
packet to one could also reach a process that listens on the node. KUBE-IPVS-FILTER prevents this: it accepts the
Service ports and rejects all other traffic to these addresses.

Upstream: writeIptablesRules, iptablesJumpChain and ipsetWithIptablesChain in pkg/proxy/ipvs/proxier.go.
"""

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
    BlockedAddress,
)

NAT = "nat"
FILTER = "filter"
MARK = "-j KUBE-MARK-MASQ"
MARKED = "--mark 0x4000/0x4000"
NON_POD_SOURCE = "foreign"
EXTERNAL = "external"
PORTAL = "portal"
LOCAL_BALANCER = "balancer local"
BALANCER_MARK = "balancer"
MARKS = "mark"
HAIRPIN = "hairpin"
MASQUERADE = "masquerade"
UNKNOWN_PORT = "unknown port"
SOURCE_DENIED = "not welcome"
# The ipsets that KUBE-IPVS-FILTER accepts, in rule order.
ACCEPTED_SETS = (BALANCER, CLUSTER_IP, EXTERNAL_IP, EXTERNAL_IP_LOCAL, HEALTH_CHECK)


class Rule(NamedTuple):
    """An iptables rule. It is omitted if `required_set` names an ipset that is empty."""

    chain: str
    rest: str
    required_set: str = ""

    def text(self, cidr: str) -> str:
        """The rule's line in `iptables-save`. `cidr` is the Pod network."""
        return f"-A {self.chain} {self.rest.replace('{cidr}', cidr)}"


def _set_rule(chain: str, name: str, ports: str, target: str, comment: str = "", before: str = "") -> Rule:
    comment_match = f'-m comment --comment "{comment}" ' if comment else ""
    return Rule(chain, f"{before}{comment_match}-m set --match-set {name} {ports} -j {target}", name)


def _node_ports(protocol: str, suffix: str = "") -> dict[str, Rule]:
    name = protocol.upper() + suffix
    ports = "dst,dst" if suffix else "dst"
    kind = " with type 'hash ip:port'" if suffix else ""
    local = f"KUBE-NODE-PORT-LOCAL-{name}"
    other = f"KUBE-NODE-PORT-{name}"
    why = f"Kubernetes nodeport {protocol.upper()} port"
    before = f"-p {protocol} "
    return {
        local: _set_rule(
            "KUBE-NODE-PORT", local, ports, "RETURN", f"{why} with externalTrafficPolicy=local{kind}", before
        ),
        other: _set_rule(
            "KUBE-NODE-PORT", other, ports, "KUBE-MARK-MASQ", f"{why} for masquerade purpose{kind}", before
        ),
    }


def _external(name: str, comment: str) -> dict[str, Rule]:
    """The rules that accept packets to external IPs, if they come from another host or go to a local address."""
    match = f'-m comment --comment "{comment}" -m set --match-set {name} dst,dst'
    off_machine = "-m physdev ! --physdev-is-in -m addrtype ! --src-type LOCAL"
    return {
        f"{name} off": Rule("KUBE-SERVICES", f"{match} {off_machine} -j ACCEPT", name),
        f"{name} on": Rule("KUBE-SERVICES", f"{match} -m addrtype --dst-type LOCAL -j ACCEPT", name),
    }


def _jump(chain: str, target: str, comment: str) -> Rule:
    return Rule(chain, f'-m comment --comment "{comment}" -j {target}')


EXTERNAL_COMMENT = "Kubernetes service external ip + port for masquerade and filter purpose"
RULES: dict[str, dict[str, Rule]] = {  # By table, then by purpose.
    NAT: {
        "prerouting": _jump("PREROUTING", "KUBE-SERVICES", "kubernetes service portals"),
        "output": _jump("OUTPUT", "KUBE-SERVICES", "kubernetes service portals"),
        "postrouting": _jump("POSTROUTING", "KUBE-POSTROUTING", "kubernetes postrouting rules"),
        LOCAL_BALANCER: _set_rule("KUBE-LOAD-BALANCER", BALANCER_LOCAL, "dst,dst", "RETURN",
                                  "Kubernetes service load balancer ip + port with externalTrafficPolicy=local"),
        BALANCER_MARK: Rule("KUBE-LOAD-BALANCER", MARK),
        MARKS: Rule("KUBE-MARK-MASQ", "-j MARK --set-xmark 0x4000/0x4000"),
        **_node_ports("tcp"), **_node_ports("udp"), **_node_ports("sctp", "-HASH"),
        HAIRPIN: _set_rule("KUBE-POSTROUTING", LOOP_BACK, "dst,dst,src", "MASQUERADE",
                           "Kubernetes endpoints dst ip:port, source ip for solving hairpin purpose"),
        "unmarked": Rule("KUBE-POSTROUTING", f"-m mark ! {MARKED} -j RETURN"),
        "unmark": Rule("KUBE-POSTROUTING", "-j MARK --set-xmark 0x4000/0x0"),
        MASQUERADE: Rule("KUBE-POSTROUTING", '-m comment --comment "kubernetes service traffic requiring SNAT" '
                         "-j MASQUERADE --random-fully"),
        "loopback": Rule("KUBE-SERVICES", "-s 127.0.0.0/8 -j RETURN"),
        PORTAL: _set_rule("KUBE-SERVICES", BALANCER, "dst,dst", "KUBE-LOAD-BALANCER", "Kubernetes service lb portal"),
        NON_POD_SOURCE: _set_rule("KUBE-SERVICES", CLUSTER_IP, "dst,dst", "KUBE-MARK-MASQ",
                                  "Kubernetes service cluster ip + port for masquerade purpose", "! -s {cidr} "),
        EXTERNAL: _set_rule("KUBE-SERVICES", EXTERNAL_IP, "dst,dst", "KUBE-MARK-MASQ", EXTERNAL_COMMENT),
        **_external(EXTERNAL_IP, EXTERNAL_COMMENT),
        **_external(EXTERNAL_IP_LOCAL, "Kubernetes service external ip + port with externalTrafficPolicy=local"),
        "node port": Rule("KUBE-SERVICES", "-m addrtype --dst-type LOCAL -j KUBE-NODE-PORT"),
        "accept cluster ip": _set_rule("KUBE-SERVICES", CLUSTER_IP, "dst,dst", "ACCEPT"),
        "accept balancer": _set_rule("KUBE-SERVICES", BALANCER, "dst,dst", "ACCEPT"),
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
        **{name: _set_rule("KUBE-IPVS-FILTER", name, "dst" if name == HEALTH_CHECK else "dst,dst", "RETURN")._replace(
            required_set="") for name in ACCEPTED_SETS},
        UNKNOWN_PORT: Rule("KUBE-IPVS-FILTER", f"-m conntrack --ctstate NEW -m set --match-set {IPVS_IPS} dst "
                           "-j REJECT --reject-with icmp-port-unreachable"),
        "health": Rule("KUBE-NODE-PORT", f'-m comment --comment "Kubernetes health check node port" '
                       f"-m set --match-set {HEALTH_CHECK} dst -j ACCEPT"),
        "firewall": _set_rule("KUBE-PROXY-FIREWALL", BALANCER_FW, "dst,dst", "KUBE-SOURCE-RANGES-FIREWALL",
                              "Kubernetes service load balancer ip + port for load balancer with sourceRange"),
        SOURCE_CIDR: _set_rule("KUBE-SOURCE-RANGES-FIREWALL", SOURCE_CIDR, "dst,dst,src", "RETURN",
                               "Kubernetes service load balancer ip + port + source cidr for packet filter purpose"),
        SOURCE_IP: _set_rule("KUBE-SOURCE-RANGES-FIREWALL", SOURCE_IP, "dst,dst,src", "RETURN",
                             "Kubernetes service load balancer ip + port + source IP for packet filter purpose"),
        SOURCE_DENIED: Rule("KUBE-SOURCE-RANGES-FIREWALL", "-j DROP"),
    },
}  # fmt: skip
BUILT_IN = {NAT: ("PREROUTING", "INPUT", "OUTPUT", "POSTROUTING"), FILTER: ("INPUT", "FORWARD", "OUTPUT")}
PROTOCOL_NUMBERS = {"TCP": 6, "UDP": 17, "SCTP": 132}


def blocked_rule(blocked: BlockedAddress) -> Rule:
    """Drops packets of the node itself to a load balancer whose source ranges exclude the node."""
    address, protocol, port = blocked
    match = f"-m ipvs --vproto {PROTOCOL_NUMBERS[protocol]} --vaddr {address} --vport {port}"
    return Rule("KUBE-IPVS-OUT-FILTER", f"-s {address}/32 {match} -j DROP")


def save(non_empty_sets: Collection[str], blocked: Iterable[BlockedAddress], cidr: str) -> Iterator[str]:
    """Yields the lines of `iptables-save`. `non_empty_sets` are the ipsets that have entries."""
    for table, rules in RULES.items():
        written = [rule for rule in rules.values() if not rule.required_set or rule.required_set in non_empty_sets]
        if table == FILTER:
            written += [blocked_rule(each) for each in blocked]
        own = {rule.chain for rule in rules.values()} | ({"KUBE-IPVS-OUT-FILTER"} if table == FILTER else set())
        chains = [*BUILT_IN[table], *sorted(own - set(BUILT_IN[table]))]
        yield f"*{table}"
        yield from (f":{chain} {'ACCEPT' if chain in BUILT_IN[table] else '-'} [0:0]" for chain in chains)
        yield from (rule.text(cidr) for chain in chains for rule in written if rule.chain == chain)
        yield "COMMIT"
