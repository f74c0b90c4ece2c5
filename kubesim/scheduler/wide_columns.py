"""The quick forms of plugins that look beyond one node: verdicts and scores of all nodes at once.

Each computes what its plugin's readable form does, from the columns of a `NodeTable`; a test holds the
two against each other. Arithmetic with fractions keeps the order of the readable form, so that rounding is the same.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Protocol, TypeVar

import numpy as np
import numpy.typing as npt

from kubesim.api.views import Node
from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, Plugin
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.plugins import inter_pod_affinity as affinity
from kubesim.scheduler.plugins import pod_topology_spread as spread
from kubesim.scheduler.plugins.node_affinity import compiled_affinity
from kubesim.scheduler.plugins.pod_topology_spread import HOSTNAME, Constraint
from kubesim.scheduler.plugins.taints import keeps_out, untolerated
from kubesim.scheduler.pod_group import NO_TERMS, AffinityTerm, PodGroup, PodTerms
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import ChangeLog, Snapshot

# -- node table ----------------------------------------------------------------------------------------
# Nodes as columns: which topology domain each is in, and how many Pods of each group it has.
#
# Kept up to date incrementally: a placement changes one cell. Plugins that look beyond one node add up columns instead
# of walking over nodes and Pods. Upstream walks, in parallel.

CELLS_MAX = 20_000_000  # Groups times nodes: 80 MB. Beyond that the readable form has to do.
MEMO_MAX = 256
CHANGES_MAX = 4096

T = TypeVar("T")
Scalar = TypeVar("Scalar", bound=np.generic)
Counts = npt.NDArray[np.int32]  # Of Pods, by node.
Integers = npt.NDArray[np.int64]
Mask = npt.NDArray[np.bool_]
Places = npt.NDArray[np.intp]


class Domains:
    """The domains of one topology key: an index for every node, -1 for one without the label."""

    def __init__(self, labels: Iterable[str | None]) -> None:
        known: dict[str, int] = {}
        numbers = [-1 if value is None else known.setdefault(value, len(known)) for value in labels]
        self.of_node: npt.NDArray[np.intp] = np.array(numbers, np.intp)
        self.count = len(known)
        self.is_in = self.of_node >= 0
        self.has_all = -1 not in numbers  # Every node has the label.
        self._slots = np.where(self.is_in, self.of_node, self.count)  # Nodes without the label share the last slot.

    def add_up(self, amounts: Counts | Integers, nodes: Mask | None = None) -> Integers:
        """The sum of each domain, over all nodes or some; then the sum of the nodes that are in none."""
        slots = self._slots if nodes is None else self._slots[nodes]
        weights = amounts if nodes is None else amounts[nodes]
        return np.bincount(slots, weights, self.count + 1).astype(np.int64)

    def have_nodes(self, nodes: Mask | Places) -> Mask:
        """Which domains some of the nodes are in; then whether some are in none."""
        return np.bincount(self._slots[nodes], minlength=self.count + 1) > 0

    def spread(self, sums: npt.NDArray[Scalar], nodes: Places | None = None) -> npt.NDArray[Scalar]:
        """What the domain of each node has, or of some nodes."""
        return sums[self._slots if nodes is None else self._slots[nodes]]


class NodeTable:
    """The columns of a snapshot. `sync` has to come first in every cycle that reads them."""

    def __init__(self, snapshot: Snapshot) -> None:
        self.snapshot = snapshot
        self.groups: dict[PodGroup, Counts] = {}  # Pods of the group, by node.
        self.terms: dict[PodTerms, int] = {}  # Affinities to other Pods, and how many groups have each.
        self.version = 0  # Grows when those come or go.
        self.is_too_big = False
        self._counted: list[dict[PodGroup, int]] = []  # What `groups` says of each node.
        self._totals: dict[PodGroup, int] = {}
        self._layout = -1
        self._nodes_version = -1
        self._position = 0
        self._domains: dict[str, Domains] = {}
        self._memo: dict[Hashable, tuple[Hashable, object]] = {}
        self._changes: ChangeLog[tuple[int, PodGroup, int, int]] = ChangeLog(CHANGES_MAX)  # Serial, group, node, Pods.
        self._sums: dict[Hashable, tuple[int, Counts]] = {}  # Each up to a position of that log.

    def __len__(self) -> int:
        return len(self._counted)

    def sync(self) -> None:
        """Takes in what changed since the last time."""
        snapshot = self.snapshot
        self._nodes_version = snapshot.nodes_version
        if self._layout != snapshot.layout:  # It also grows when labels change, but not with a node's images.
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

    def domains(self, key: str) -> Domains:
        """The domains of a topology key."""
        found = self._domains.get(key)
        if found is None:
            labels = (node.known.metadata.labels.get(key) for node in self.snapshot.nodes)
            found = self._domains[key] = Domains(labels)
        return found

    def sum_where(self, key: Hashable, counts: Callable[[PodGroup], bool]) -> Counts:
        """Pods of the groups that count, by node. The sum is kept under `key`, and only what changed since is added.

        Every Pod of a StatefulSet has labels of its own and so is a group: to add them all up again would be quadratic.
        """
        position, total = self._sums.pop(key, (0, None))
        is_recent = self._changes.position - position <= len(self.groups)
        changes = self._changes.since(position) if is_recent else None
        if total is None or changes is None:
            total = np.zeros(len(self), np.int32)
            for group in filter(counts, self.groups):
                total += self.groups[group]
        else:
            for _, group, index, more in changes:
                if counts(group):
                    total[index] += more
        self._sums[key] = (self._changes.position, total)  # The latest is last.
        if len(self._sums) > MEMO_MAX:
            del self._sums[next(iter(self._sums))]
        return total

    def where(self, key: Hashable, predicate: Callable[[Node], bool]) -> Mask:
        """The nodes that meet a predicate, remembered under `key` while no node changes."""
        nodes = self.snapshot.nodes

        def look() -> Mask:
            return np.fromiter((predicate(node.known) for node in nodes), np.bool_, len(nodes))

        return self.remember(key, (self._layout, self._nodes_version), look)

    def remember(self, key: Hashable, token: Hashable, make: Callable[[], T]) -> T:
        """What `make` gives, as long as `token` stays the same."""
        known = self._memo.pop(key, None)
        if known is None or known[0] != token:
            known = (token, make())
        self._memo[key] = known  # The latest is last.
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
        more = count - int(column[index])
        self._changes.append((self._changes.position, group, index, more))
        self._totals[group] += more
        column[index] = count
        if not self._totals[group]:
            del self.groups[group], self._totals[group]
            self._groups_changed(group.terms, -1)

    def _groups_changed(self, terms: PodTerms, more: int) -> None:
        if terms is not NO_TERMS:
            before = self.terms.pop(terms, 0)
            if before + more:
                self.terms[terms] = before + more
            self.version += not (before and before + more)
        self.is_too_big = len(self.groups) * len(self) > CELLS_MAX


# -- wide columns --------------------------------------------------------------------------------------

Layer = tuple[Mask, Status]  # Nodes that are rejected, and with what words.


class WideColumns(Protocol):
    """The quick form of one plugin."""

    def concerns(self, pod: PodInfo, table: NodeTable) -> bool:
        """Whether the plugin may affect this Pod; checked before the table is brought up to date."""

    def is_picky(self, pod: PodInfo) -> bool:
        """Whether other Pods could rule a node out by more than the resources that they take."""

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """Rejections; of several for one node the first counts."""

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The normalised scores of the feasible nodes; None when the plugin skips this Pod."""


class AffinityColumns:
    """InterPodAffinity over columns."""

    def __init__(self, plugin: affinity.InterPodAffinity) -> None:
        self._plugin = plugin

    def concerns(self, pod: PodInfo, table: NodeTable) -> bool:
        """True if this Pod or one already placed has inter-Pod affinity."""
        return bool(table.snapshot.affine) or pod.group.terms != NO_TERMS

    def is_picky(self, pod: PodInfo) -> bool:
        """The Pod has requirements."""
        return bool(pod.group.terms.required or pod.group.terms.anti_required)

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """The Pod's requirements, then those of Pods that are there."""
        terms = pod.group.terms
        layers = []
        if terms.required:
            layers.append((~self._has_company(pod, table), affinity.AFFINITY_RULES))
        if terms.anti_required:
            avoided = [(term, self._meant(table, (term,))) for term in terms.anti_required]
            layers.append((self._near(table, avoided), affinity.ANTI_AFFINITY_RULES))
        if table.terms and (kept_away := self._kept_away(pod, table)):
            layers.append((self._near(table, kept_away), affinity.EXISTING_ANTI_AFFINITY_RULES))
        return layers

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The points of all domains that a node is in, scaled."""
        if self._plugin.is_content(pod):
            return None
        points: dict[str, Integers] = {}
        for term, weight, counts in self._wishes(pod, table):
            domains = table.domains(term.topology_key)
            if counts[domains.is_in].any():
                given = weight * domains.add_up(counts)
                points[term.topology_key] = points[term.topology_key] + given if term.topology_key in points else given
        if not points:
            return None
        raw = np.zeros(len(feasible), np.int64)
        for key, given in points.items():
            domains = table.domains(key)
            given[-1] = 0  # Nodes without the label are in no domain.
            raw += domains.spread(given, feasible)
        lowest = int(raw.min())
        highest = int(raw.max())
        if lowest == highest:
            return np.zeros(len(feasible), np.int64)
        return (NODE_SCORE_MAX * ((raw - lowest) / (highest - lowest))).astype(np.int64)

    def _has_company(self, pod: PodInfo, table: NodeTable) -> Mask:
        required = pod.group.terms.required
        labels_of = self._plugin.namespace_labels
        has_keys = np.ones(len(table), np.bool_)
        is_near = np.ones(len(table), np.bool_)
        counts = self._meant(table, required)
        has_company = False
        for term in required:
            domains = table.domains(term.topology_key)
            sums = domains.add_up(counts)
            has_company = has_company or bool(sums[:-1].any())
            has_keys &= domains.is_in
            is_near &= domains.spread(sums) > 0
        if not has_company and affinity.matches_all(required, pod.group, labels_of):
            return has_keys
        return has_keys & is_near

    def _near(self, table: NodeTable, pairs: Sequence[tuple[AffinityTerm, Counts]]) -> Mask:
        """The nodes in a domain that has some of these Pods."""
        near = np.zeros(len(table), np.bool_)
        for term, counts in pairs:
            domains = table.domains(term.topology_key)
            near |= (domains.spread(domains.add_up(counts)) > 0) & domains.is_in
        return near

    def _meant(self, table: NodeTable, terms: tuple[AffinityTerm, ...]) -> Counts:
        """The Pods that all of these terms mean."""
        labels_of = self._plugin.namespace_labels
        revision = self._plugin.namespaces_revision
        return table.sum_where((terms, revision), lambda group: affinity.matches_all(terms, group, labels_of))

    def _having(self, table: NodeTable, terms: PodTerms) -> Counts:
        """The Pods that have these terms."""
        return table.sum_where(terms, lambda group: group.terms == terms)

    def _kept_away(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, Counts]]:
        """The required anti-affinity of Pods that are there, as far as it means the new one."""
        labels_of = self._plugin.namespace_labels
        new = pod.group
        found = self._remember(
            table, ("kept away", new),
            lambda: [
                (term, terms) for terms in table.terms for term in terms.anti_required if term.matches(new, labels_of)
            ],
        )  # fmt: skip
        return [(term, self._having(table, terms)) for term, terms in found]

    def _wishes(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, int, Counts]]:
        """Terms with their points, and the Pods that give them: the new one's terms, then those that mean it."""
        labels_of = self._plugin.namespace_labels
        wishes = self._plugin.wishes
        new = pod.group
        theirs = self._remember(
            table, ("wishes", new),
            lambda: [
                (term, weight, terms) for terms in table.terms for term, weight in wishes(terms, is_placed=True)
                if term.matches(new, labels_of)
            ],
        )  # fmt: skip
        own = [(term, weight, self._meant(table, (term,))) for term, weight in wishes(new.terms, is_placed=False)]
        return own + [(term, weight, self._having(table, terms)) for term, weight, terms in theirs]

    def _remember(self, table: NodeTable, key: tuple[str, object], make: Callable[[], T]) -> T:
        """Caches which terms mean a group until terms come or go, or labels of namespaces change."""
        return table.remember(key, (table.version, self._plugin.namespaces_revision), make)


class SpreadColumns:
    """PodTopologySpread over columns."""

    def __init__(self, plugin: spread.PodTopologySpread) -> None:
        self._plugin = plugin

    def concerns(self, pod: PodInfo, table: NodeTable) -> bool:  # noqa: ARG002 (one signature for all)
        """The Pod has constraints, be it the system's."""
        return bool(self._plugin.hard_constraints(pod) or self._plugin.soft_constraints(pod))

    def is_picky(self, pod: PodInfo) -> bool:
        """The Pod has hard constraints."""
        return bool(self._plugin.hard_constraints(pod))

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """Two layers for each hard constraint: no such label, and too many Pods already."""
        constraints = self._plugin.hard_constraints(pod)
        layers = []
        for constraint in constraints:
            domains = table.domains(constraint.topology_key)
            nodes = self._counting(pod, table, constraint, self._with_all_keys(table, constraints))
            exist = domains.have_nodes(nodes)[:-1]
            sums = domains.add_up(self._counts(pod, table, constraint), nodes)
            fewest = int(sums[:-1][exist].min()) if int(exist.sum()) >= max(constraint.min_domains, 1) else 0
            itself = constraint.selector.matches(pod.group.labels)
            layers.append((~domains.is_in, spread.MISSING_LABEL))
            layers.append((domains.spread(sums + itself - fewest > constraint.max_skew), spread.DID_NOT_MATCH))
        return layers

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The weighted number of Pods in a node's domains, scaled so that the fewest are best."""
        constraints = self._plugin.soft_constraints(pod)
        if not constraints:
            return None
        # Only the feasible nodes are looked at, a tenth of a large cluster, unless domains have to be added up.
        has_keys = self._with_all_keys(table, constraints if self._plugin.needs_all_keys(pod) else ())
        is_scored = has_keys[feasible]
        scored = feasible[is_scored]
        total = np.zeros(len(scored), np.float64)
        for constraint in constraints:
            domains = table.domains(constraint.topology_key)
            if not domains.count:
                continue  # No node has the label: nothing to spread over.
            counts = self._counts(pod, table, constraint)
            if constraint.topology_key == HOSTNAME:
                size = len(scored)
                of_scored = counts[scored].astype(np.int64)
            else:
                size = int(np.count_nonzero(domains.have_nodes(scored)))
                nodes = self._counting(pod, table, constraint, has_keys)
                of_scored = domains.spread(domains.add_up(counts, nodes), scored)
            points = of_scored * math.log(size + 2) + (constraint.max_skew - 1)
            total += points if domains.has_all else np.where(domains.is_in[scored], points, 0.0)
        whole = np.floor(total)
        raw = (whole + (total - whole >= 0.5)).astype(np.int64)
        scores = np.zeros(len(feasible), np.int64)
        if len(raw):
            # Quicker than max and min.
            highest = int(raw[raw.argmax()])
            lowest = int(raw[raw.argmin()])
            scores[is_scored] = NODE_SCORE_MAX * (highest + lowest - raw) // highest if highest else NODE_SCORE_MAX
        return scores

    def _counts(self, pod: PodInfo, table: NodeTable, constraint: Constraint) -> Counts:
        """The Pods that count, by node."""
        if not constraint.selector.requirements:
            return np.zeros(len(table), np.int32)
        namespace = pod.namespace
        return table.sum_where((constraint.selector, namespace), lambda group: constraint.counts(group, namespace))

    def _with_all_keys(self, table: NodeTable, constraints: Sequence[Constraint]) -> Mask:
        mask: Mask = np.ones(len(table), np.bool_)
        for constraint in constraints:
            mask &= table.domains(constraint.topology_key).is_in
        return mask

    def _counting(self, pod: PodInfo, table: NodeTable, constraint: Constraint, mask: Mask) -> Mask:
        """Which of the nodes in `mask` the Pod's policies want to be counted."""
        wanted = compiled_affinity(pod)
        if constraint.honors_affinity and (wanted.selector or wanted.required is not None):
            mask = mask & table.where(("affinity", pod.shape.signature), wanted.matches)
        if constraint.honors_taints:
            borne = pod.shape.spec.tolerations
            is_open = table.where(
                ("taints", pod.shape.signature), lambda node: untolerated(node.spec.taints, borne, keeps_out) is None
            )
            mask = mask & is_open
        return mask


def columns_of(plugin: Plugin) -> WideColumns | None:
    """The quick form of a plugin that is not `node_local`; without one no Pod can be scheduled by columns."""
    if isinstance(plugin, affinity.InterPodAffinity):
        return AffinityColumns(plugin)
    return SpreadColumns(plugin) if isinstance(plugin, spread.PodTopologySpread) else None
