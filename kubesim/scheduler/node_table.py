"""The nodes as numpy columns: the topology domain of each node, and its number of Pods in each Pod group.

The table is updated incrementally: a placement changes one cell. The fast path of PodTopologySpread and
InterPodAffinity sums columns. Upstream iterates over all nodes and Pods in parallel instead.
"""

from collections.abc import Callable, Hashable, Iterable

import numpy as np
import numpy.typing as npt

from kubesim.api.views import Node
from kubesim.scheduler.change_log import ChangeLog
from kubesim.scheduler.pod_group import NO_TERMS, PodGroup, PodTerms
from kubesim.scheduler.snapshot import Snapshot

CELLS_MAX = 20_000_000  # The limit for groups times nodes: 80 MB. Beyond it, the normal path is used.
MEMO_MAX = 256
CHANGES_MAX = 4096

Counts = npt.NDArray[np.int32]  # Pod counts by node.
Integers = npt.NDArray[np.int64]
Mask = npt.NDArray[np.bool_]
Places = npt.NDArray[np.intp]


class Domains:
    """The topology domains of one key. Each node has a domain index, or -1 if it lacks the label."""

    def __init__(self, labels: Iterable[str | None]) -> None:
        known: dict[str, int] = {}
        numbers = [-1 if value is None else known.setdefault(value, len(known)) for value in labels]
        self.of_node: npt.NDArray[np.intp] = np.array(numbers, np.intp)
        self.count = len(known)
        self.is_in = self.of_node >= 0
        self.has_all = -1 not in numbers  # Every node has the label.
        self._slots = np.where(self.is_in, self.of_node, self.count)  # Nodes without the label share the last slot.

    def sum_by_domain(self, amounts: Counts | Integers, nodes: Mask | None = None) -> Integers:
        """Sums per-node amounts by domain, optionally only for `nodes`. The last element is for nodes in no domain."""
        slots = self._slots if nodes is None else self._slots[nodes]
        weights = amounts if nodes is None else amounts[nodes]
        return np.bincount(slots, weights, self.count + 1).astype(np.int64)

    def have_nodes(self, nodes: Mask | Places) -> Mask:
        """Whether each domain contains any of `nodes`. The last element is for nodes in no domain."""
        return np.bincount(self._slots[nodes], minlength=self.count + 1) > 0

    def spread[Scalar: np.generic](self, sums: npt.NDArray[Scalar], nodes: Places | None = None) -> npt.NDArray[Scalar]:
        """Maps per-domain values back to all nodes, or to `nodes`."""
        by_node: npt.NDArray[Scalar] = sums[self._slots if nodes is None else self._slots[nodes]]
        return by_node


class NodeTable:
    """The columns of a snapshot. Call `sync` before reading them in each cycle."""

    def __init__(self, snapshot: Snapshot) -> None:
        self.snapshot = snapshot
        self.groups: dict[PodGroup, Counts] = {}  # Per-node Pod counts of each group.
        self.terms: dict[PodTerms, int] = {}  # The number of groups with each set of affinity terms.
        self.version = 0  # Incremented when a key of `terms` is added or removed.
        self.is_too_big = False
        self._counted: list[dict[PodGroup, int]] = []  # Per node, the counts that `groups` reflects.
        self._totals: dict[PodGroup, int] = {}
        self._layout = -1
        self._nodes_version = -1
        self._position = 0
        self._domains: dict[tuple[str, str | None], Domains] = {}
        self._memo: dict[Hashable, tuple[Hashable, object]] = {}
        self._changes: ChangeLog[tuple[int, PodGroup, int, int]] = ChangeLog(CHANGES_MAX)  # Serial, group, node, delta.
        self._sums: dict[Hashable, tuple[int, Counts]] = {}  # Cached sums, each with its position in `_changes`.

    def __len__(self) -> int:
        return len(self._counted)

    def sync(self) -> None:
        """Applies the snapshot's changes since the last call."""
        snapshot = self.snapshot
        self._nodes_version = snapshot.nodes_version
        if self._layout != snapshot.layout:  # The layout also changes with node labels.
            self._domains = {}
        changed = snapshot.group_changes.since(self._position)
        self._position = snapshot.group_changes.position
        if self._layout != snapshot.layout or changed is None:
            self._layout = snapshot.layout
            self.groups = {}
            self.terms = {}
            self._totals = {}
            self._sums = {}
            self._counted = [{} for _ in snapshot.nodes]
            self.version += 1
            changed = range(len(snapshot))
        for index in changed:
            self._count(index, snapshot.nodes[index].groups)

    def domains(self, key: str, default: str | None = None) -> Domains:
        """The domains of a topology key. `default` is the domain of the nodes without that label."""
        found = self._domains.get((key, default))
        if found is None:
            labels = (node.known.metadata.labels.get(key, default) for node in self.snapshot.nodes)
            found = self._domains[key, default] = Domains(labels)
        return found

    def sum_where(self, key: Hashable, counts: Callable[[PodGroup], bool]) -> Counts:
        """Per-node Pod counts of the groups that match. The sum is cached under `key` and updated incrementally.

        Each Pod of a StatefulSet has unique labels and so forms its own group. Summing all groups for each new Pod
        would be quadratic.
        """
        position, total = self._sums.pop(key, (0, None))
        is_recent = self._changes.position - position <= len(self.groups)
        changes = self._changes.since(position) if is_recent else None
        if total is None or changes is None:
            total = np.zeros(len(self), np.int32)
            for group in filter(counts, self.groups):
                total += self.groups[group]
        else:
            for _, group, index, delta in changes:
                if counts(group):
                    total[index] += delta
        self._sums[key] = (self._changes.position, total)  # Most recently used last.
        if len(self._sums) > MEMO_MAX:
            del self._sums[next(iter(self._sums))]
        return total

    def where(self, key: Hashable, predicate: Callable[[Node], bool]) -> Mask:
        """The nodes that match a predicate, cached under `key` until a node changes."""
        nodes = self.snapshot.nodes

        def compute() -> Mask:
            return np.fromiter((predicate(node.known) for node in nodes), np.bool_, len(nodes))

        return self.memoize(key, (self._layout, self._nodes_version), compute)

    def memoize[T](self, key: Hashable, token: Hashable, make: Callable[[], T]) -> T:
        """Caches the result of `make` under `key` for as long as `token` stays the same."""
        known = self._memo.pop(key, None)
        if known is None or known[0] != token:
            known = (token, make())
        self._memo[key] = known  # Most recently used last.
        if len(self._memo) > MEMO_MAX:
            del self._memo[next(iter(self._memo))]
        return known[1]  # type: ignore[return-value]  # The key tells the type.

    def _count(self, index: int, groups: dict[PodGroup, int]) -> None:
        before = self._counted[index]
        self._counted[index] = dict(groups)
        for group, count in groups.items():
            if before.pop(group, 0) != count:
                self._set(group, index, count)
        for group in before:
            self._set(group, index, 0)

    def _set(self, group: PodGroup, index: int, count: int) -> None:
        column = self.groups.get(group)
        if column is None:
            column = self.groups[group] = np.zeros(len(self), np.int32)
            self._totals[group] = 0
            self._groups_changed(group.terms, 1)
        delta = count - int(column[index])
        self._changes.append((self._changes.position, group, index, delta))
        self._totals[group] += delta
        column[index] = count
        if not self._totals[group]:
            del self.groups[group], self._totals[group]
            self._groups_changed(group.terms, -1)

    def _groups_changed(self, terms: PodTerms, delta: int) -> None:
        if terms is not NO_TERMS:
            before = self.terms.pop(terms, 0)
            if before + delta:
                self.terms[terms] = before + delta
            if not before or not before + delta:  # The first or the last group with these terms.
                self.version += 1
        self.is_too_big = len(self.groups) * len(self) > CELLS_MAX
