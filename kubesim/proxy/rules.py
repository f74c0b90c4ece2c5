"""The rules of one node in any of the three proxy modes: generates them lazily, prints them and evaluates them.

`route` is a pure function of the table, the packet, the kernel's connection state and a random number. It evaluates
only the rules of the Service ports that match the packet's destination, because no others can apply. The rules that it
reports as hits are lines of `text`.
"""

from collections.abc import Callable, Iterable, Iterator

from kubesim.proxy import iptables_table, ipvs_table, nftables_table
from kubesim.proxy.config import IPTABLES, IPVS, ProxyConfig, ProxyNode
from kubesim.proxy.iptables import PortRules, rules_for_port
from kubesim.proxy.ipvs import IpvsPort, ipvs_rules_for_port
from kubesim.proxy.nftables import NftPort, nft_rules_for_port
from kubesim.proxy.packet import ConnectionState, Packet, RandomFloat, Verdict, number_of
from kubesim.proxy.service_port import ServicePort
from kubesim.proxy.table import Entry, EntryPort, Table
from kubesim.proxy.topology import EndpointCategories, categorize_endpoints, is_same_on_all_nodes

LARGE_CLUSTER_ENDPOINTS = 1000  # Above this, kube-proxy omits the comments on endpoint rules.


class NodeRules:
    """The rules that kube-proxy generates from `table` on `node`."""

    def __init__(self, table: Table, node: ProxyNode, config: ProxyConfig) -> None:
        self.table = table
        self.node = node
        self.config = config

    def route(self, packet: Packet, *, draw: RandomFloat, memory: ConnectionState, now: float) -> Verdict:
        """Evaluates a packet that this node sends or receives."""
        config = self.config
        address = self.node.address
        found = self._candidates(packet)
        service = found[0][1].name if found else ""
        if config.mode == IPTABLES:
            rules = [self._iptables(*each) for each in found]
            evaluator = iptables_table.IptablesEvaluator(rules, packet, address, draw=draw, memory=memory, now=now)
            return evaluator.verdict(service)
        if config.mode == IPVS:
            servers = [self._ipvs(*each) for each in found]
            ipvs_evaluator = ipvs_table.IpvsEvaluator(
                servers, packet, address, memory=memory, now=now, cluster_cidr=config.cluster_cidr
            )
            return ipvs_evaluator.verdict(
                service, is_service_ip=not found and self.table.has_address(packet.destination)
            )
        nft = nftables_table.NftEvaluator(
            [self._nftables(*each) for each in found],
            packet,
            self.node,
            config,
            draw=draw,
            memory=memory,
            now=now,
            has_address=self.table.has_address,
        )
        return nft.verdict(service)

    def text(self, service: str = "") -> Iterator[str]:
        """Yields all rules, or those of one Service ("namespace/name"), as the node's tools print them."""
        ports = list(self._ports(service))
        config = self.config
        if config.mode == IPTABLES:
            count = sum(len(entry.endpoints(port)) for entry, port in self.ports())
            rules = (self._iptables(*each) for each in ports)
            return iptables_table.save(rules, comments=count <= LARGE_CLUSTER_ENDPOINTS)
        if config.mode == IPVS:
            return ipvs_table.listing((self._ipvs(*each) for each in ports), config.cluster_cidr)
        cluster_ips = sorted({port.cluster_ip for _, port in ports}, key=number_of)
        nft = (self._nftables(*each) for each in ports)
        return nftables_table.listing(nft, self.node, config, cluster_ips)

    def categories(self, entry: Entry, port: ServicePort) -> EndpointCategories:
        """The endpoints of a port that this node may use."""
        return self._cached(
            "categories", entry, port, lambda: categorize_endpoints(entry.endpoints(port), port, self.node)
        )

    def has_endpoints(self, name: str) -> bool:
        """Whether the port "namespace/name:port" has a usable endpoint on any node."""
        entry = self.table.get(name.partition(":")[0])
        if entry is None:
            return False
        return any(self.categories(entry, port).exist for port in entry.ports if port.name == name)

    def ports(self) -> Iterable[EntryPort]:
        """Every port of every Service, sorted by name."""
        return self._ports("")

    def _ports(self, service: str) -> Iterator[EntryPort]:
        for entry in self.table.entries():
            for port in entry.ports:
                if not service or service == f"{port.namespace}/{port.service}":
                    yield entry, port

    def _candidates(self, packet: Packet) -> list[EntryPort]:
        found = self.table.at(packet.destination, packet.port, packet.protocol)
        if packet.destination == self.node.address:
            found = [*found, *self.table.at("", packet.port, packet.protocol)]
        return found

    def _iptables(self, entry: Entry, port: ServicePort) -> PortRules:
        cidr = self.config.cluster_cidr
        # The firewall chain depends on whether the node's address is an allowed source, so it cannot be shared.
        is_per_node = bool(port.source_ranges)
        make = lambda: rules_for_port(port, self.categories(entry, port), self.node, cidr)  # noqa: E731
        return self._cached("iptables", entry, port, make, is_per_node=is_per_node)

    def _nftables(self, entry: Entry, port: ServicePort) -> NftPort:
        cidr = self.config.cluster_cidr
        make = lambda: nft_rules_for_port(port, self.categories(entry, port), self.node, cidr)  # noqa: E731
        return self._cached("nftables", entry, port, make, is_per_node=bool(port.source_ranges))

    def _ipvs(self, entry: Entry, port: ServicePort) -> IpvsPort:
        return self._cached(
            "ipvs",
            entry,
            port,
            lambda: ipvs_rules_for_port(port, entry.endpoints(port), self.categories(entry, port), self.node),
            is_per_node=True,
        )

    def _cached[Result](
        self, what: str, entry: Entry, port: ServicePort, make: Callable[[], Result], *, is_per_node: bool = False
    ) -> Result:
        """Caches a result in the entry: once for all nodes, or per node if it depends on the node."""
        shared = not is_per_node and is_same_on_all_nodes(port, entry.endpoints(port))
        key = (what, port.port_name, port.protocol, port.port, None if shared else self.node)
        if key not in entry.cache:
            entry.cache[key] = make()
        result: Result = entry.cache[key]
        return result
