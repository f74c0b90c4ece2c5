"""An index of the Available PersistentVolumes, which finds those that match a PVC without checking each one.

Volumes are grouped by the nodes that may access them, and then by the properties that a PVC is matched against. The
rules of matching are in `kubesim.api.volume_match`.

Upstream: pkg/controller/volume/persistentvolume/index.go, which groups by access modes only.
"""

from bisect import bisect_left
from collections.abc import Hashable, Iterator, Mapping, Sequence
from heapq import merge
from itertools import count, tee
from typing import NamedTuple

from kubesim.api.scheduling import NodePredicate, compile_terms
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, NodeSelectorTerm, PersistentVolume
from kubesim.api.volume_match import matched_properties, mismatch, size
from kubesim.client.informer import Informer

HOSTNAME = "kubernetes.io/hostname"
Location = tuple[str, str]  # A node label and its value, or "" and a node's name.
ANYWHERE: Location = ("", "")


class AvailableVolume(NamedTuple):
    """A volume with its sort key: the smallest is the best match, and then the one that has been unclaimed longest."""

    size: int
    arrival: int
    volume: Stored


# Sorted volumes by `matched_properties`. A pool is replaced and never modified, so a scheduling cycle can keep it.
Pool = Mapping[Hashable, tuple[AvailableVolume, ...]]


class AvailableVolumes:
    """Follows an informer of PersistentVolumes. Without `by_location`, all volumes are in the pool `ANYWHERE`."""

    def __init__(self, volumes: Informer, *, by_location: bool) -> None:
        self.pools: dict[Location, Pool] = {}
        self._by_location = by_location
        self._counter = count()
        self._arrivals: dict[str, int] = {}  # The volumes without a claimRef, in any phase.
        self._available: dict[str, AvailableVolume] = {}
        volumes.add_handler(on_add=self.put, on_update=lambda _, new: self.put(new), on_delete=self._delete)

    def put(self, volume: Stored) -> None:
        """Records the latest version of a volume."""
        if volume.object["spec"].get("claimRef"):
            self._delete(volume)
            return
        self._remove_from_pools(volume.name)
        arrival = self._arrivals.setdefault(volume.name, next(self._counter))
        is_available = (volume.object.get("status") or {}).get("phase") == "Available"
        if is_available and not volume.metadata.deletion_timestamp:
            available = AvailableVolume(size(volume.object["spec"].get("capacity")), arrival, volume)
            self._available[volume.name] = available
            self._change_pools(available, is_added=True)

    def _delete(self, volume: Stored) -> None:
        self._remove_from_pools(volume.name)
        self._arrivals.pop(volume.name, None)

    def _remove_from_pools(self, name: str) -> None:
        if (available := self._available.pop(name, None)) is not None:
            self._change_pools(available, is_added=False)

    def _change_pools(self, available: AvailableVolume, *, is_added: bool) -> None:
        properties = matched_properties(available.volume.object)
        for location in _locations(available.volume) if self._by_location else [ANYWHERE]:
            pool = dict(self.pools.pop(location, {}))
            group = pool.pop(properties, ())
            position = bisect_left(group, available)
            if is_added:
                pool[properties] = (*group[:position], available, *group[position:])
            elif len(group) > 1:
                pool[properties] = group[:position] + group[position + 1 :]
            if pool:
                self.pools[location] = pool


class MatchingVolumes:
    """The Available volumes that match one PVC, as of the time at which this object was created."""

    def __init__(self, claim: Object, available: AvailableVolumes) -> None:
        self._claim = claim
        self._pools = dict(available.pools)
        self._is_suitable: dict[Hashable, bool] = {}
        self._sorted: dict[Location, Iterator[AvailableVolume]] = {}

    def groups(self, location: Location = ANYWHERE) -> list[Sequence[AvailableVolume]]:
        """Returns the matching volumes in one pool, as sorted groups of volumes with the same properties."""
        groups: list[Sequence[AvailableVolume]] = []
        for properties, group in self._pools.get(location, {}).items():
            if properties not in self._is_suitable:
                self._is_suitable[properties] = not mismatch(group[0].volume.object, self._claim)
            if self._is_suitable[properties] and (selected := self._selected(group)):
                groups.append(selected)
        return groups

    def accessible_from(self, node: Node) -> Iterator[Stored]:
        """Yields the matching volumes that a node can access, best first. A volume may be repeated."""
        locations = (ANYWHERE, ("", node.metadata.name), *node.metadata.labels.items())
        pools = [self._best_first(location) for location in locations if location in self._pools]
        for available in merge(*pools):
            if reaches(available.volume, node):
                yield available.volume

    def _best_first(self, location: Location) -> Iterator[AvailableVolume]:
        # Many nodes share a pool such as that of a zone. `tee` lets each read the start of one merge.
        self._sorted[location], volumes = tee(self._sorted.get(location) or merge(*self.groups(location)))
        return volumes

    def _selected(self, group: Sequence[AvailableVolume]) -> Sequence[AvailableVolume]:
        if self._claim["spec"].get("selector") is None:
            return group
        selector = label_selector(self._claim["spec"]["selector"])
        return [available for available in group if selector.matches(available.volume.metadata.labels)]


def reaches(volume: Stored, node: Node) -> bool:
    """Whether the volume's node affinity matches the node."""
    return volume.derived(_node_affinity_predicate)(node)


def _node_affinity_predicate(volume: Stored) -> NodePredicate:
    terms = _required_terms(volume)
    return compile_terms(terms) if terms is not None else lambda _: True


def _required_terms(volume: Stored) -> Sequence[NodeSelectorTerm] | None:
    affinity = volume.view(PersistentVolume).spec.node_affinity
    return affinity.required.node_selector_terms if affinity and affinity.required else None


def _locations(volume: Stored) -> list[Location]:
    """Returns locations of which every node that can access the volume has at least one."""
    terms = _required_terms(volume)
    if terms is None:
        return [ANYWHERE]
    return list(dict.fromkeys(location for term in terms for location in _locations_of_term(term)))


def _locations_of_term(term: NodeSelectorTerm) -> list[Location]:
    """A node must meet all requirements of a term, so one of them is enough. Those that name nodes are preferred."""
    for requirement in term.match_fields:
        if requirement.operator == "In":
            return [("", name) for name in requirement.values]
    for requirement in sorted(term.match_expressions, key=lambda each: each.key != HOSTNAME):
        if requirement.operator == "In":
            return [(requirement.key, value) for value in requirement.values]
    return [ANYWHERE]
