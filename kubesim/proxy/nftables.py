"""The nftables mode of kube-proxy: generates the rules for one Service port.

Where iptables checks one rule per Service, nftables uses maps. The verdict map service-ips (address . protocol . port →
chain) finds a Service in constant time. The Service's chain picks a random number and looks up the endpoint in another
map. Only session affinity needs a chain per endpoint. `nftables_table.py` evaluates and prints the rules.

Upstream: syncProxyRules in pkg/proxy/nftables/proxier.go. Left out: masqueradeAll, nodePortAddresses other than the
node's primary address, partial syncs.
"""

from collections.abc import Iterator, Sequence

import msgspec

from kubesim.proxy.chain_names import nft_base, nft_endpoint_base
from kubesim.proxy.config import ProxyNode
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.packet import in_cidr
from kubesim.proxy.service_port import ServicePort
from kubesim.proxy.topology import EndpointCategories

MARK = "meta mark set meta mark | 0x00004000"
SERVICE_IPS = "service-ips"
NODE_PORTS = "service-nodeports"
NO_ENDPOINT_SERVICES = "no-endpoint-services"
NO_ENDPOINT_NODE_PORTS = "no-endpoint-nodeports"
FIREWALL_IPS = "firewall-ips"
REJECT_CHAIN = "reject-chain"


class NftRule(msgspec.Struct, frozen=True):
    """An nftables rule. `kind` is its action: "mark", "goto", "drop", "dnat", "update" or "choose"."""

    kind: str
    target: str = ""
    source: str = ""
    not_source: tuple[str, ...] = ()
    from_local: bool = False
    affinity: str = ""  # Matches if the source address is in this set.
    seconds: int = 0
    protocol: str = ""
    choices: tuple[str, ...] = ()  # Addresses for "dnat", and chains for "choose".
    comment: str = ""

    def text(self) -> str:
        """The rule as `nft list` prints it."""
        words = []
        if self.source:
            words.append(f"ip saddr {self.source}")
        if self.not_source:
            sources = ", ".join(self.not_source)
            if len(self.not_source) > 1:
                sources = f"{{ {sources} }}"
            words.append(f"ip saddr != {sources}")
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
    """An element of a verdict map."""

    map: str
    key: tuple[str, ...]
    verdict: str
    comment: str = ""

    def text(self) -> str:
        """The element as `nft list` prints it."""
        comment = f' comment "{self.comment}"' if self.comment else ""
        return f"{' . '.join(self.key)}{comment} : {self.verdict}"


class NftPort(msgspec.Struct, frozen=True):
    """The map elements, chains and sets for one Service port."""

    elements: list[Element]
    chains: dict[str, list[NftRule]]
    affinity: dict[str, int]  # The session affinity sets, with their timeouts in seconds.
    protocol: str
    reachable: tuple[Endpoint, ...]

    def hairpins(self, node: str) -> Iterator[str]:
        """Yields the hairpin-connections elements: connections from an endpoint on `node` to itself."""
        for endpoint in self.reachable:
            if endpoint.node == node:
                yield f"{endpoint.ip} . {endpoint.ip} . {self.protocol} . {endpoint.port}"


def nft_rules_for_port(
    port: ServicePort, categories: EndpointCategories, node: ProxyNode, cluster_cidr: str
) -> NftPort:
    """Generates all rules for a Service port on `node`."""
    base = nft_base(port)
    service = f"service-{base}"
    local = f"local-{base}"
    external = f"external-{base}"
    internal_chain = local if port.internal_local else service
    result = NftPort([], {}, {}, port.protocol.lower(), categories.reachable)
    has_internal = categories.exist and bool(categories.local or not port.internal_local)
    has_external = categories.exist and bool(categories.local or not port.external_local)
    _add_elements(result, port, categories, (internal_chain, external, base), (has_internal, has_external))
    if port.load_balancer_ips and port.source_ranges:
        result.chains[f"firewall-{base}"] = [_firewall(port, node)]
    if not categories.exist:
        return result
    if port.is_externally_accessible:
        result.chains[external] = _external_chain(port, cluster_cidr, service, local, has_endpoints=has_external)
    for chain, endpoints in ((service, categories.cluster), (local, categories.local)):
        if endpoints:
            result.chains[chain] = _load_balancing_rules(port, endpoints)
    if port.affinity_seconds:
        for endpoint in categories.reachable:
            _add_affinity_chain(result, port, endpoint)
    return result


def _add_elements(
    result: NftPort,
    port: ServicePort,
    categories: EndpointCategories,
    chains: tuple[str, str, str],
    has: tuple[bool, bool],
) -> None:
    """Adds the map elements that dispatch packets to the port's chains, or reject or drop them."""
    internal_chain, external_chain, base = chains
    has_internal, has_external = has
    protocol = port.protocol.lower()
    number = str(port.port)
    no_endpoints_verdict = "drop" if categories.exist else f"goto {REJECT_CHAIN}"

    def add(map_: str, key: tuple[str, ...], verdict: str, comment: str = "") -> None:
        result.elements.append(Element(map_, key, verdict, comment))

    cluster = (port.cluster_ip, protocol, number)
    if has_internal:
        add(SERVICE_IPS, cluster, f"goto {internal_chain}")
    else:
        add(NO_ENDPOINT_SERVICES, cluster, no_endpoints_verdict, port.name)
    for ip in (*port.external_ips, *port.load_balancer_ips):
        if categories.exist:
            add(SERVICE_IPS, (ip, protocol, number), f"goto {external_chain}")
        if not has_external:
            add(NO_ENDPOINT_SERVICES, (ip, protocol, number), no_endpoints_verdict, port.name)
        if port.source_ranges and ip in port.load_balancer_ips:
            add(FIREWALL_IPS, (ip, protocol, number), f"goto firewall-{base}")
    if port.node_port:
        key = (protocol, str(port.node_port))
        if categories.exist:
            add(NODE_PORTS, key, f"goto {external_chain}")
        if not has_external:
            add(NO_ENDPOINT_NODE_PORTS, key, no_endpoints_verdict, port.name)


def _external_chain(port: ServicePort, cidr: str, service: str, local: str, *, has_endpoints: bool) -> list[NftRule]:
    if port.external_local:
        chain = [
            NftRule("goto", service, source=cidr, comment="short-circuit pod traffic"),
            NftRule("mark", from_local=True, comment="masquerade local traffic"),
            NftRule("goto", service, from_local=True, comment="short-circuit local traffic"),
        ]
    else:
        chain = [NftRule("mark", comment="masquerade")]
    if has_endpoints:
        chain.append(NftRule("goto", local if port.external_local else service))
    return chain


def _firewall(port: ServicePort, node: ProxyNode) -> NftRule:
    sources = port.source_ranges
    if any(in_cidr(node.address, source) for source in sources):
        sources += port.load_balancer_ips
    return NftRule("drop", not_source=sources)


def _load_balancing_rules(port: ServicePort, endpoints: Sequence[Endpoint]) -> list[NftRule]:
    seconds = port.affinity_seconds
    if not seconds:
        addresses = tuple(endpoint.address for endpoint in endpoints)
        return [NftRule("dnat", protocol=port.protocol.lower(), choices=addresses)]
    bases = [nft_endpoint_base(port, endpoint) for endpoint in endpoints]
    known = [NftRule("goto", f"endpoint-{base}", affinity=f"affinity-{base}", seconds=seconds) for base in bases]
    return [*known, NftRule("choose", choices=tuple(f"endpoint-{base}" for base in bases))]


def _add_affinity_chain(result: NftPort, port: ServicePort, endpoint: Endpoint) -> None:
    """Adds an endpoint's affinity set, and the chain that records the client in it."""
    base = nft_endpoint_base(port, endpoint)
    result.affinity[f"affinity-{base}"] = port.affinity_seconds
    result.chains[f"endpoint-{base}"] = [
        NftRule("update", f"affinity-{base}"),
        NftRule("dnat", endpoint.address, protocol=port.protocol.lower()),
    ]
