"""The iptables mode of kube-proxy: generates the rules for one Service port.

A rule in KUBE-SERVICES or KUBE-NODEPORTS matches the Service's address and jumps to the port's chains:

    KUBE-SVC-…   picks one of all endpoints at random
    KUBE-SVL-…   picks one of the endpoints on this node, for a Local traffic policy
    KUBE-EXT-…   handles traffic to a node port, an external IP or a load balancer IP
    KUBE-FW-…    checks loadBalancerSourceRanges
    KUBE-SEP-…   rewrites the destination to one endpoint (DNAT)

Connections to a port without endpoints are rejected in the filter table. `iptables_table.py` evaluates and prints the
rules.

Upstream: syncProxyRules in pkg/proxy/iptables/proxier.go. Left out: masqueradeAll, nfacct counters, nodePortAddresses.
"""

from collections.abc import Sequence

import msgspec

from kubesim.proxy.chain_names import chain_hash, endpoint_chain
from kubesim.proxy.config import ProxyNode
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.iptables_rule import Rule
from kubesim.proxy.packet import in_cidr
from kubesim.proxy.service_port import ServicePort
from kubesim.proxy.topology import EndpointCategories

SERVICES = "KUBE-SERVICES"
EXTERNAL = "KUBE-EXTERNAL-SERVICES"
NODE_PORTS = "KUBE-NODEPORTS"
MARK_MASQ = "KUBE-MARK-MASQ"
FIREWALL = "KUBE-PROXY-FIREWALL"
Rules = dict[str, list[Rule]]  # By chain.


class PortRules(msgspec.Struct, frozen=True):
    """The rules for one Service port: those in the shared chains of each table, and its own chains in the nat table."""

    filter: Rules
    nat: Rules
    chains: Rules


class _Plan(msgspec.Struct, frozen=True):
    """The values that all rules of a port share."""

    port: ServicePort
    name: str
    protocol: str
    categories: EndpointCategories
    internal: bool  # Whether traffic to the cluster IP has usable endpoints.
    external: bool
    svc: str
    svl: str
    ext: str
    fw: str  # "" if there are no loadBalancerSourceRanges to check.
    chains: dict[str, str]  # The KUBE-SEP- chain of each endpoint, by address.


def rules_for_port(port: ServicePort, categories: EndpointCategories, node: ProxyNode, cluster_cidr: str) -> PortRules:
    """Generates all rules for a Service port on `node`."""
    plan = _plan(port, categories)
    rules = PortRules({}, {}, {})
    _add_dispatch_rules(plan, rules)
    _add_filter_rules(plan, rules)
    if not categories.exist:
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
    for chain_name, endpoints in ((plan.svc, categories.cluster), (plan.svl, categories.local)):
        if endpoints:
            rules.chains.setdefault(chain_name, []).extend(_load_balancing_rules(plan, endpoints))
    for endpoint in categories.reachable:
        address = endpoint.address
        rules.chains[plan.chains[address]] = _endpoint_chain(plan, endpoint.ip, address)
    return rules


def _plan(port: ServicePort, categories: EndpointCategories) -> _Plan:
    number = chain_hash(port)
    has_firewall = categories.exist and port.load_balancer_ips and port.source_ranges
    return _Plan(
        port,
        port.name,
        port.protocol.lower(),
        categories,
        internal=categories.exist and bool(categories.local or not port.internal_local),
        external=categories.exist and bool(categories.local or not port.external_local),
        svc=f"KUBE-SVC-{number}",
        svl=f"KUBE-SVL-{number}",
        ext=f"KUBE-EXT-{number}",
        fw=f"KUBE-FW-{number}" if has_firewall else "",
        chains={endpoint.address: endpoint_chain(port, endpoint) for endpoint in categories.reachable},
    )


def _add_dispatch_rules(plan: _Plan, rules: PortRules) -> None:
    """Adds the rules that match the Service's addresses and jump to its chains."""
    port = plan.port
    services = rules.nat.setdefault(SERVICES, [])
    if plan.internal:
        target = plan.svl if port.internal_local else plan.svc
        services.append(
            Rule(target, f"{plan.name} cluster IP", plan.protocol, destination=port.cluster_ip, port=port.port)
        )
    if not plan.categories.exist:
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


def _add_filter_rules(plan: _Plan, rules: PortRules) -> None:
    """Adds the filter rules: REJECT without endpoints, DROP without local ones, ACCEPT for the health check port."""
    port = plan.port
    exist = plan.categories.exist
    if exist:
        target = "DROP"
        comment = f"{plan.name} has no local endpoints"
    else:
        target = "REJECT"
        comment = f"{plan.name} has no endpoints"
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
    """KUBE-EXT-…: applies externalTrafficPolicy. Traffic from Pods and from the node may always use any endpoint."""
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


def _firewall_chain(plan: _Plan, node: ProxyNode) -> list[Rule]:
    """KUBE-FW-…: passes allowed sources on. Other packets are not translated, so the filter table drops them."""
    port = plan.port
    comment = f"{plan.name} loadbalancer IP"
    chain = [Rule(plan.ext, comment, source=source) for source in port.source_ranges]
    if any(in_cidr(node.address, source) for source in port.source_ranges):
        chain += [Rule(plan.ext, comment, source=ip) for ip in port.load_balancer_ips]
    return [*chain, Rule("", f"other traffic to {port.name} will be dropped by KUBE-PROXY-FIREWALL")]


def _load_balancing_rules(plan: _Plan, endpoints: Sequence[Endpoint]) -> list[Rule]:
    """The load-balancing rules: session affinity first, then a random choice with probabilities 1/n, 1/(n-1), … 1."""
    chain = []
    addresses = [endpoint.address for endpoint in endpoints]
    names = [plan.chains[address] for address in addresses]
    comments = [f"{plan.name} -> {address}" for address in addresses]
    if seconds := plan.port.affinity_seconds:
        chain = [
            Rule(name, comment, recent=name, recent_seconds=seconds)
            for name, comment in zip(names, comments, strict=True)
        ]
    for position, (name, comment) in enumerate(zip(names, comments, strict=True)):
        rest = len(endpoints) - position
        chain.append(Rule(name, comment, one_in=rest if rest > 1 else 0))
    return chain


def _endpoint_chain(plan: _Plan, ip: str, address: str) -> list[Rule]:
    """KUBE-SEP-…: DNAT to the endpoint. Hairpin traffic, from the endpoint to itself, is masqueraded."""
    recent = plan.chains[address] if plan.port.affinity_seconds else ""
    return [
        Rule(MARK_MASQ, plan.name, source=ip),
        Rule("DNAT", plan.name, plan.protocol, recent=recent, to=address),
    ]
