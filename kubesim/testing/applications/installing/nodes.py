"""Fits the nodes of a new cluster to an application: sizes each pool, and states the result as assumptions."""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import msgspec

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.scheduling import CPU, HUGE_PAGES, MEMORY, Amounts, amounts, is_extended
from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.kubectl.manifests import ManifestError
from kubesim.phrases import join_names, pluralize
from kubesim.testing.applications.installing.node_pools import DEFAULT_NODES, NODES_MAX, PlannedNode, plan_nodes
from kubesim.testing.applications.installing.selection import listing
from kubesim.testing.applications.model.demands import Demand, demands_of

DISK = "ephemeral-storage"
DEFAULT_SIZE = {CPU: "4", MEMORY: "16Gi", DISK: "61255492Ki"}
# A larger request probably has the wrong unit, such as `cpu: 250` for `250m`, so the nodes do not grow for it.
REQUESTS_MAX = tuple(amounts({CPU: "96", MEMORY: "1000Gi"}).items())
ALLOCATABLE_SHARE = {MEMORY: 0.99, DISK: 0.89}  # The kubelet keeps the rest for its eviction thresholds.
SCENARIO_FIELDS = {CPU: "cpu", MEMORY: "memory", DISK: "disk"}


class ClusterShape(msgspec.Struct, frozen=True):
    """What the user states about a new cluster. Whatever is None is fitted to the application."""

    nodes: int | None = None
    zones: int | None = None
    cpu: str | None = None
    memory: str | None = None


class FittedNodes(NamedTuple):
    """Nodes in the format of scenario files, and the assumptions that describe them."""

    nodes: list[Object]
    assumptions: list[str]

    @property
    def properties(self) -> list[str]:
        """What distinguishes them from other nodes, such as `the label pool=gpu` and `cpu: 8`."""
        found = [f"the label {key}={value}" for node in self.nodes for key, value in node["labels"].items()]
        for node in self.nodes:
            sizes = {name: node[name] for name in SCENARIO_FIELDS.values() if name in node} | node.get("resources", {})
            found += [f"{name}: {amount} on a node" for name, amount in sizes.items()]
        return [*dict.fromkeys(found), pluralize(len(self.nodes), "node")]


def fit_nodes(shape: ClusterShape, releases: Sequence[Sequence[Object]]) -> FittedNodes:
    """The nodes on which each of the releases can run. A release is a list of the objects that are installed."""
    demands = list(map(demands_of, releases))
    planned = plan_nodes(demands, shape.nodes, shape.zones)
    if len(planned) > NODES_MAX:
        raise ManifestError(
            f"the application needs more than {NODES_MAX} nodes, which is the limit; test it with fewer replicas or "
            "node pools"
        )
    _check_names([node.name for node in planned])
    stated = {name: size for name, size in ((CPU, shape.cpu), (MEMORY, shape.memory)) if size is not None}
    nodes = []
    assumptions: list[str] = []
    for pool in dict.fromkeys(node.pool for node in planned):
        own = [node for node in planned if node.pool is pool]
        size = {CPU: DEFAULT_SIZE[CPU], MEMORY: DEFAULT_SIZE[MEMORY], **_larger_size(own, demands), **stated}
        nodes += [_scenario_node(node, size) for node in own]
        assumptions += _describe_pool(own, size, is_only=len(own) == len(planned))
    if shape.nodes is None and len(planned) > DEFAULT_NODES:
        assumptions.append(
            f"The cluster has {len(planned)} nodes, so that the workloads' replicas and scheduling constraints have "
            "room while a node is unavailable."
        )
    return FittedNodes(nodes, [*assumptions, *_describe_topology(planned)])


def _check_names(names: Sequence[str]) -> None:
    for name in names:
        if names.count(name) > 1:
            problem = "that name would be in two node pools"
        elif name == "control-plane" or dns_subdomain(name):
            problem = "no simulated node can have that name"
        else:
            continue
        raise ManifestError(f'the manifests select the node "{name}", but {problem}; change the selector, or pass --on')


def _larger_size(nodes: Sequence[PlannedNode], releases: Sequence[Sequence[Demand]]) -> dict[str, str]:
    """The resources of which a pool's nodes need more than the default. The amounts are powers of two."""
    needed: Amounts = {}
    for release in releases:
        demands = [each for each in release if each.pods and any(node.accepts(each) for node in nodes)]
        demands = [each for each in demands if all(each.requests.get(name, 0) <= most for name, most in REQUESTS_MAX)]
        for name in dict.fromkeys(name for each in demands for name in each.requests):
            if name in DEFAULT_SIZE or is_extended(name) or name.startswith(HUGE_PAGES):
                needed[name] = max(needed.get(name, 0), _needed_amount(name, nodes, demands))
    # The kubelet subtracts huge pages from the allocatable memory.
    huge_pages = sum(_power_of_two(amount) for name, amount in needed.items() if name.startswith(HUGE_PAGES))
    needed[MEMORY] = needed.get(MEMORY, 0) + huge_pages
    size = {}
    for name, amount in needed.items():
        capacity = math.ceil(amount / ALLOCATABLE_SHARE[name]) if name in ALLOCATABLE_SHARE else amount
        if capacity > amounts(DEFAULT_SIZE).get(name, 0):
            rounded = _power_of_two(-(-capacity // 1000) if name == CPU else capacity)
            is_count = name == CPU or is_extended(name)
            size[name] = str(rounded) if is_count else format_quantity(1000 * rounded, BINARY_SI)
    return size


def _power_of_two(least: int) -> int:
    return 1 << (least - 1).bit_length()


def _needed_amount(name: str, nodes: Sequence[PlannedNode], demands: Sequence[Demand]) -> int:
    """How much of a resource a node needs, so that one more Pod still fits after the loss of a node or a zone."""
    users = [each for each in demands if each.requests.get(name) and each.kind != "DaemonSet"]
    daemons = sum(each.requests.get(name, 0) for each in demands if each.kind == "DaemonSet")
    if not users:
        return 2 * daemons  # A rollout may run two Pods of a DaemonSet on a node.
    total = sum(each.pods * each.requests[name] for each in users)
    largest = max(each.requests[name] for each in users)
    default = amounts(DEFAULT_SIZE).get(name, 0) * ALLOCATABLE_SHARE.get(name, 1)
    # As with anti-affinity, a workload that fills exactly the default nodes gets no spare capacity.
    fills_default = len(nodes) == DEFAULT_NODES and default / 2 < largest <= default - daemons
    if fills_default and len(users) == 1 and users[0].is_long_running and users[0].pods == DEFAULT_NODES:
        return daemons + largest
    remaining = min(_remaining_nodes([node for node in nodes if node.accepts(each)]) for each in users)
    return daemons + max(largest, -(-total // remaining)) + largest


def _remaining_nodes(nodes: Sequence[PlannedNode]) -> int:
    per_zone = Counter(node.zone for node in nodes)
    return max(1, len(nodes) - (max(per_zone.values()) if len(per_zone) > 1 else 1))


def _scenario_node(node: PlannedNode, size: dict[str, str]) -> Object:
    found: Object = {"name": node.name}
    found |= {SCENARIO_FIELDS[name]: amount for name, amount in size.items() if name in SCENARIO_FIELDS}
    if other := {name: amount for name, amount in size.items() if name not in SCENARIO_FIELDS}:
        found["resources"] = other
    return {**found, "labels": {ZONE: node.zone, **node.labels}}


def _describe_pool(nodes: Sequence[PlannedNode], size: dict[str, str], *, is_only: bool) -> Iterator[str]:
    names = join_names([node.name for node in nodes])
    subject = "Each node" if is_only else f"Each of the nodes {names}"
    resources = [f"{size[CPU]} CPUs", *(f"{amount} of {name}" for name, amount in size.items() if name != CPU)]
    yield f"{subject} has {join_names(resources)}, and runs nothing else."
    shared = [each for each in nodes[0].labels.items() if all(each in node.labels.items() for node in nodes)]
    if shared:
        yield f"{subject} has these labels: {listing(f'{key}={value}' for key, value in shared)}."


def _describe_topology(nodes: Sequence[PlannedNode]) -> Iterator[str]:
    varying = [
        key
        for node in nodes
        for key, value in node.labels.items()
        if any(other.pool is node.pool and other.labels.get(key) != value for other in nodes)
    ]
    if varying:
        yield f"The nodes differ in these topology labels: {listing(varying)}."
    if names := [node.name for node in nodes if not node.name.startswith("node-")]:
        yield f"These nodes exist: {listing(names)}."
    if zones := [node.zone for node in nodes if not node.zone.startswith("zone-")]:
        yield f"These zones exist: {listing(zones)}."
