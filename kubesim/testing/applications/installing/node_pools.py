"""Chooses the nodes of a new cluster: their number, names, zones and labels.

Workloads whose node selectors do not contradict each other share a pool. Each workload can run on at least three nodes,
unless it selects nodes by name.
"""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import count

from kubesim.api.scheduling import holds
from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import label_value, qualified_name
from kubesim.api.views import NodeSelectorRequirement
from kubesim.testing.applications.model.demands import HOSTNAME, Demand, Term, demands_of

DEFAULT_NODES = 3
NODES_MAX = 100
ZONES_IF_USED = 3
PODS_PER_THREE_NODES = 200  # Two of the three have room for them, with the kubelet's default of 110 Pods.
SYSTEMS = ("linux", "windows")
ARCHITECTURES = ("amd64", "arm64", "arm", "ppc64le", "s390x", "riscv64", "386")
# The labels that every kubelet sets → their possible values, beginning with the default.
KUBELET_LABELS = {
    "kubernetes.io/os": SYSTEMS,
    "beta.kubernetes.io/os": SYSTEMS,
    "kubernetes.io/arch": ARCHITECTURES,
    "beta.kubernetes.io/arch": ARCHITECTURES,
}
RESERVED_PREFIXES = ("kubernetes.io/", "topology.kubernetes.io/", "failure-domain.beta.kubernetes.io/")
REGIONS = ("topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region")
ZONES = (ZONE, "failure-domain.beta.kubernetes.io/zone")


@dataclass(eq=False)
class Pool:
    """Nodes that have the same size and meet the same requirements."""

    requirements: Term = ()  # Except for those on zones and hostnames, which differ between its nodes.
    members: dict[Demand, Term] = field(default_factory=dict)  # With the term for which each one is in this pool.


@dataclass(eq=False)
class PlannedNode:
    """A node of the new cluster. `labels` has neither the zone nor the hostname."""

    pool: Pool
    zone: str
    name: str = ""
    labels: dict[str, str] = field(default_factory=dict)

    def matches(self, term: Term) -> bool:
        """Whether it meets all requirements of a term."""
        defaults = {key: values[0] for key, values in KUBELET_LABELS.items()}
        labels = {**defaults, **self.labels, HOSTNAME: self.name}
        return all(holds(each, self.zone if is_zone(each.key) else labels.get(each.key)) for each in term)

    def accepts(self, demand: Demand) -> bool:
        """Whether a workload may run on it."""
        return any(map(self.matches, demand.terms))


def is_zone(key: str) -> bool:
    """Whether a node label holds the zone. Cloud providers have additional ones, such as topology.gke.io/zone."""
    return key in ZONES or (key.rpartition("/")[2] == "zone" and not key.startswith(RESERVED_PREFIXES))


def selects_only_zone(pod: Object, zone: str) -> bool:
    """Whether a Pod's node selector or node affinity names this zone and no other."""
    terms = [term for demand in demands_of([pod]) for term in demand.terms]
    return bool(terms) and all(_named(each for each in term if is_zone(each.key)) == [zone] for term in terms)


def plan_nodes(releases: Sequence[Sequence[Demand]], nodes: int | None, zones: int | None) -> list[PlannedNode]:
    """Nodes on which each release can run. `nodes` and `zones` are the numbers that the user has stated."""
    demands = [each for release in releases for each in release]
    pools = _pools(demands)
    names = _zone_names(demands, pools, zones)
    keys = [key for each in demands for key in each.topology_keys if _is_supplied(key)]
    planned: list[PlannedNode] = []
    for pool in pools:
        planned += _nodes_of_pool(pool, releases, names, [HOSTNAME, *(key for key in keys if key not in REGIONS)])
    while len(planned) < (nodes or 0):
        planned.append(_next_node(min(pools, key=lambda pool: len(_in(pool, planned))), names, planned))
    if nodes is not None:  # The pools take turns, so that each keeps its share.
        kept = sorted(planned, key=lambda node: _in(node.pool, planned).index(node))[:nodes]
        planned = [node for node in planned if node in kept]
    free_names = (name for number in count(1) if all(node.name != (name := f"node-{number}") for node in planned))
    zone_keys = [key for each in demands for key in _keys(each) if is_zone(key) and key != ZONE]
    for node in planned:
        node.name = node.name or next(free_names)
        node.labels = _labels(node, keys, planned) | dict.fromkeys(zone_keys, node.zone)
    return planned


def _pools(demands: Sequence[Demand]) -> list[Pool]:
    """A demand that no node could meet, such as the architecture `x86_64`, is a mistake and gets no pool."""
    pools = [Pool()]
    for demand in sorted(demands, key=lambda each: not each.is_long_running):
        for pool in (*pools, Pool()):
            term = next((each for each in demand.terms if _is_possible((*pool.requirements, *each))), None)
            if term is not None:
                pool.requirements += tuple(each for each in term if each.key != HOSTNAME and not is_zone(each.key))
                pool.members[demand] = term
                pools += [pool] if pool not in pools else []
                break
    return pools


def _is_possible(requirements: Term) -> bool:
    return all(_values(key, requirements) for key in dict.fromkeys(each.key for each in requirements))


def _values(key: str, requirements: Term) -> list[str | None]:
    """Values of a label that meet the requirements. None stands for a node without the label."""
    own = [each for each in requirements if each.key == key]
    candidates: list[str | None] = [None, *_named(own), "true"]
    bounds = [each.values[0] for each in own if each.operator in ("Gt", "Lt") and each.values]
    candidates += [str(int(bound) + step) for bound in bounds if bound.isdecimal() for step in (1, -1)]
    if key != HOSTNAME:  # A node with an invalid label could not register.
        candidates = [each for each in candidates if each is None or not (qualified_name(key) or label_value(each))]
    possible = dict.fromkeys(KUBELET_LABELS.get(key, candidates))
    return [value for value in possible if all(holds(each, value) for each in own)]


def _named(requirements: Iterable[NodeSelectorRequirement]) -> list[str]:
    return list(dict.fromkeys(value for each in requirements if each.operator == "In" for value in each.values))


def _keys(demand: Demand) -> list[str]:
    return [*demand.topology_keys, *(each.key for term in demand.terms for each in term)]


def _is_supplied(key: str) -> bool:
    """Whether the nodes get a topology key as an additional label. An unknown key of Kubernetes is a typo."""
    is_built_in = key in KUBELET_LABELS or key.startswith(RESERVED_PREFIXES)
    return key in REGIONS or not (is_built_in or is_zone(key) or qualified_name(key))


def _min_domains(demand: Demand, *, of_zones: bool) -> int:
    domains = [each.min_domains or 0 for each in demand.required_spread if is_zone(each.topology_key) == of_zones]
    return min(demand.pods, max(domains, default=0))


def _zone_names(demands: Sequence[Demand], pools: Sequence[Pool], stated: int | None) -> list[str]:
    named = _named(each for pool in pools for term in pool.members.values() for each in term if is_zone(each.key))
    needed = max(1, len(named))
    if any(is_zone(key) for each in demands if each.kind != "StorageClass" for key in _keys(each)):
        needed = max(ZONES_IF_USED, len(named), *(_min_domains(each, of_zones=True) for each in demands))
    total = stated or needed
    return list(dict.fromkeys([*named, *(f"zone-{index + 1}" for index in range(total))]))[:total]


def _nodes_of_pool(
    pool: Pool, releases: Sequence[Sequence[Demand]], zones: Sequence[str], host_keys: Sequence[str]
) -> list[PlannedNode]:
    nodes: list[PlannedNode] = []
    for _ in range(max(DEFAULT_NODES, len(zones))):
        nodes.append(_next_node(pool, zones, nodes))
    for release in releases:
        members = [each for each in release if each in pool.members]
        for demand in members:
            term = pool.members[demand]
            allowed = [zone for zone in zones if all(holds(each, zone) for each in term if is_zone(each.key))]
            hostnames = _named(each for each in term if each.key == HOSTNAME)
            needed = len(hostnames) or _needed_nodes(demand, members, len(allowed), host_keys)
            while allowed and sum(node.zone in allowed for node in nodes) < needed:
                nodes.append(_next_node(pool, allowed, nodes))
            for name in (each for each in hostnames if allowed and all(node.name != each for node in nodes)):
                if not any(node.zone in allowed and not node.name for node in nodes):
                    nodes.append(_next_node(pool, allowed, nodes))
                next(node for node in nodes if node.zone in allowed and not node.name).name = name
    return nodes


def _needed_nodes(demand: Demand, members: Sequence[Demand], zones: int, host_keys: Sequence[str]) -> int:
    """Pods that need more separate nodes than the default get a spare node. Those that fill the default get none."""
    if not demand.is_long_running:
        return DEFAULT_NODES if demand.kind == "StorageClass" else 1
    running = [each for each in members if each.is_long_running]
    rivals = [each for each in running if demand.avoids(each, host_keys) or each.avoids(demand, host_keys)]
    separate = sum(each.pods for each in rivals) + (demand not in rivals)
    spare = separate > DEFAULT_NODES
    for_pods = DEFAULT_NODES * math.ceil(sum(each.pods for each in running) / PODS_PER_THREE_NODES)
    for_drains = min(max(_nodes_for_drains(demand, zones, host_keys)), NODES_MAX)
    return min(max(separate + spare, for_pods, for_drains), NODES_MAX + 1)


def _nodes_for_drains(demand: Demand, zones: int, host_keys: Sequence[str]) -> Iterator[int]:
    """A PDB blocks the drain of a node with several Pods that cannot run elsewhere, so such Pods need more nodes."""
    yield _min_domains(demand, of_zones=False)
    stays_in_zone = demand.has_claim_templates or any(is_zone(each.topology_key) for each in demand.required_spread)
    if stays_in_zone and demand.pods > zones:
        yield 2 * zones
    for spread in demand.required_spread:
        nodes = math.ceil(demand.pods / max(1, spread.max_skew))
        if spread.topology_key in host_keys and spread.node_taints_policy != "Honor" and nodes > DEFAULT_NODES:
            yield nodes + 1


def _in(pool: Pool, nodes: Sequence[PlannedNode]) -> list[PlannedNode]:
    return [node for node in nodes if node.pool is pool]


def _next_node(pool: Pool, zones: Sequence[str], nodes: Sequence[PlannedNode]) -> PlannedNode:
    """A new node in the zone where the pool has the fewest."""
    per_zone = Counter(node.zone for node in _in(pool, nodes))
    return PlannedNode(pool, min(zones, key=per_zone.__getitem__))


def _labels(node: PlannedNode, topology_keys: Sequence[str], nodes: Sequence[PlannedNode]) -> dict[str, str]:
    """The labels of a node's pool. For a topology key, each node is a separate domain, if the pool allows that."""
    requirements = node.pool.requirements
    labels = {}
    for key in dict.fromkeys([*(each.key for each in requirements), *topology_keys]):
        values = _values(key, requirements)
        value = values[0]
        if key in topology_keys:
            own = "region-1" if key in REGIONS else f"domain-{nodes.index(node) + 1}"
            is_allowed = all(holds(each, own) for each in requirements if each.key == key)
            value = own if is_allowed else values[_in(node.pool, nodes).index(node) % len(values)]
        if value is not None and (key not in KUBELET_LABELS or value != KUBELET_LABELS[key][0]):
            labels[key] = value
    return labels
