"""Selects the endpoints of a Service port that a node may use.

A node uses the ready endpoints. If there are none, it falls back to those that are terminating but still serving.
Topology hints (from trafficDistribution) restrict the choice to the same node or zone, provided that every ready
endpoint has a hint and at least one matches.

Upstream: pkg/proxy/topology.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.proxy.config import ProxyNode
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.service_port import ServicePort

SAME_NODE = "PreferSameNode"
SAME_ZONE = "PreferSameZone"
ANYWHERE = ""


class EndpointCategories(msgspec.Struct, frozen=True):
    """The usable endpoints for the Cluster and Local traffic policies, their union, and whether any node has one."""

    cluster: tuple[Endpoint, ...]
    local: tuple[Endpoint, ...]
    reachable: tuple[Endpoint, ...]
    exist: bool


def is_same_on_all_nodes(port: ServicePort, endpoints: Sequence[Endpoint]) -> bool:
    """Whether `categorize_endpoints` gives the same result on every node, so that it can be shared."""
    return not port.uses_local_endpoints and not any(each.zone_hints or each.node_hints for each in endpoints)


def categorize_endpoints(endpoints: Sequence[Endpoint], port: ServicePort, node: ProxyNode) -> EndpointCategories:
    """Returns the endpoints of a port that `node` may use."""
    cluster: tuple[Endpoint, ...] = ()
    local: tuple[Endpoint, ...] = ()
    mode = ANYWHERE
    exist = False
    local_is_terminating = False
    if port.uses_cluster_endpoints:
        mode = topology_mode_from_hints(endpoints, node)
        cluster = tuple(each for each in endpoints if each.ready and available_for_topology(each, mode, node))
        cluster = cluster or tuple(each for each in endpoints if is_serving_terminating(each))
        exist = bool(cluster)
    if not port.uses_local_endpoints:
        return EndpointCategories(cluster, (), cluster, exist)
    exist = exist or any(each.ready or is_serving_terminating(each) for each in endpoints)
    on_node = [each for each in endpoints if each.node == node.name]
    local = tuple(each for each in on_node if each.ready)
    if not local:
        local = tuple(each for each in on_node if is_serving_terminating(each))
        local_is_terminating = bool(local)
    if not port.uses_cluster_endpoints:
        return EndpointCategories((), local, local, exist)
    if mode == ANYWHERE and not local_is_terminating:
        return EndpointCategories(cluster, local, cluster, exist)
    both = {each.address: each for each in (*cluster, *local)}
    return EndpointCategories(cluster, local, tuple(both[address] for address in sorted(both)), exist)


def is_serving_terminating(endpoint: Endpoint) -> bool:
    """Whether an endpoint is terminating but still serving."""
    return endpoint.serving and endpoint.terminating and not endpoint.ready


def topology_mode_from_hints(endpoints: Sequence[Endpoint], node: ProxyNode) -> str:
    """The topology mode that the endpoints' hints allow for this node."""
    ready = [each for each in endpoints if each.ready]
    if not ready:
        return ANYWHERE
    if all(each.node_hints for each in ready) and any(node.name in each.node_hints for each in ready):
        return SAME_NODE
    if all(each.zone_hints for each in ready) and any(node.zone in each.zone_hints for each in ready):
        return SAME_ZONE
    return ANYWHERE


def available_for_topology(endpoint: Endpoint, mode: str, node: ProxyNode) -> bool:
    """Whether an endpoint's hints match this node in the given topology mode."""
    if mode == SAME_NODE:
        return node.name in endpoint.node_hints
    return mode != SAME_ZONE or node.zone in endpoint.zone_hints
