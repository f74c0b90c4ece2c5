"""The fast path of the wide plugins, whose result for a node depends on other nodes.

Each class computes the same results as its plugin, for all nodes at once, from the columns of a `NodeTable`. Tests
compare the two. Floating-point operations keep the plugin's order, so that rounding is identical.
"""

import math
from collections.abc import Callable, Sequence
from typing import Protocol

import numpy as np

from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, Plugin
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.node_table import (
    Counts,
    Integers,
    Mask,
    NodeTable,
    Places,
)
from kubesim.scheduler.plugins import inter_pod_affinity as affinity
from kubesim.scheduler.plugins import pod_topology_spread as spread
from kubesim.scheduler.plugins.node_affinity import compiled_affinity
from kubesim.scheduler.plugins.spread_constraints import HOSTNAME, Constraint
from kubesim.scheduler.plugins.taints import find_matching_untolerated_taint, is_hard_effect
from kubesim.scheduler.pod_group import NO_TERMS, AffinityTerm, PodTerms
from kubesim.scheduler.pod_info import PodInfo

Layer = tuple[Mask, Status]  # The rejected nodes, and their status.


class WideColumns(Protocol):
    """The fast path of one wide plugin."""

    def applies_to(self, pod: PodInfo, table: NodeTable) -> bool:
        """Whether the plugin may affect this Pod; checked before the table is brought up to date."""

    def has_hard_constraints(self, pod: PodInfo) -> bool:
        """Whether other Pods can make this plugin reject a node."""

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """The rejections in plugin order. The first one that covers a node applies."""

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The normalised scores of the feasible nodes; None when the plugin skips this Pod."""


class AffinityColumns:
    """InterPodAffinity over columns."""

    def __init__(self, plugin: affinity.InterPodAffinity) -> None:
        self._plugin = plugin

    def applies_to(self, pod: PodInfo, table: NodeTable) -> bool:
        """True if this Pod or one already placed has inter-Pod affinity."""
        return bool(table.snapshot.affine) or pod.group.terms != NO_TERMS

    def has_hard_constraints(self, pod: PodInfo) -> bool:
        """Whether the Pod has required affinity or anti-affinity."""
        return bool(pod.group.terms.required or pod.group.terms.anti_required)

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """The rejections by the incoming Pod's required terms, then by the anti-affinity of existing Pods."""
        terms = pod.group.terms
        layers = []
        if terms.required:
            layers.append((~self._satisfies_pod_affinity(pod, table), affinity.AFFINITY_RULES))
        if terms.anti_required:
            avoided = [(term, self._matching_pods(table, (term,))) for term in terms.anti_required]
            layers.append((self._in_occupied_domain(table, avoided), affinity.ANTI_AFFINITY_RULES))
        if table.terms and (existing := self._existing_anti_affinity(pod, table)):
            layers.append((self._in_occupied_domain(table, existing), affinity.EXISTING_ANTI_AFFINITY_RULES))
        return layers

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The normalized sum of the scores of each node's domains."""
        if self._plugin.can_skip_scoring(pod):
            return None
        points: dict[str, Integers] = {}
        for term, weight, counts in self._preferred_terms(pod, table):
            domains = table.domains(term.topology_key)
            if counts[domains.is_in].any():
                given = weight * domains.sum_by_domain(counts)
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

    def _satisfies_pod_affinity(self, pod: PodInfo, table: NodeTable) -> Mask:
        required = pod.group.terms.required
        labels_of = self._plugin.namespace_labels
        has_keys = np.ones(len(table), np.bool_)
        is_near = np.ones(len(table), np.bool_)
        counts = self._matching_pods(table, required)
        has_match = False
        for term in required:
            domains = table.domains(term.topology_key)
            sums = domains.sum_by_domain(counts)
            has_match = has_match or bool(sums[:-1].any())
            has_keys &= domains.is_in
            is_near &= domains.spread(sums) > 0
        if not has_match and affinity.pod_matches_all_affinity_terms(required, pod.group, labels_of):
            return has_keys
        return has_keys & is_near

    def _in_occupied_domain(self, table: NodeTable, pairs: Sequence[tuple[AffinityTerm, Counts]]) -> Mask:
        """The nodes whose domain contains any of these Pods."""
        near = np.zeros(len(table), np.bool_)
        for term, counts in pairs:
            domains = table.domains(term.topology_key)
            near |= (domains.spread(domains.sum_by_domain(counts)) > 0) & domains.is_in
        return near

    def _matching_pods(self, table: NodeTable, terms: tuple[AffinityTerm, ...]) -> Counts:
        """Per-node counts of the Pods that match all of these terms."""
        labels_of = self._plugin.namespace_labels
        revision = self._plugin.namespaces_revision
        return table.sum_where(
            (terms, revision), lambda group: affinity.pod_matches_all_affinity_terms(terms, group, labels_of)
        )

    def _pods_with_terms(self, table: NodeTable, terms: PodTerms) -> Counts:
        """Per-node counts of the Pods that have these terms."""
        return table.sum_where(terms, lambda group: group.terms == terms)

    def _existing_anti_affinity(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, Counts]]:
        """The required anti-affinity terms of existing Pods that match the incoming Pod, with per-node counts."""
        labels_of = self._plugin.namespace_labels
        new = pod.group
        found = self._memoize(
            table,
            ("existing anti-affinity", new),
            lambda: [
                (term, terms) for terms in table.terms for term in terms.anti_required if term.matches(new, labels_of)
            ],
        )
        return [(term, self._pods_with_terms(table, terms)) for term, terms in found]

    def _preferred_terms(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, int, Counts]]:
        """The scoring terms with weights and per-node counts: the incoming Pod's, then those that match it."""
        labels_of = self._plugin.namespace_labels
        weighted_terms = self._plugin.weighted_terms
        new = pod.group
        theirs = self._memoize(
            table,
            ("preferred terms", new),
            lambda: [
                (term, weight, terms)
                for terms in table.terms
                for term, weight in weighted_terms(terms, is_placed=True)
                if term.matches(new, labels_of)
            ],
        )
        own = [
            (term, weight, self._matching_pods(table, (term,)))
            for term, weight in weighted_terms(new.terms, is_placed=False)
        ]
        return own + [(term, weight, self._pods_with_terms(table, terms)) for term, weight, terms in theirs]

    def _memoize[T](self, table: NodeTable, key: tuple[str, object], make: Callable[[], T]) -> T:
        """Caches a result until the set of terms or a namespace changes."""
        return table.memoize(key, (table.version, self._plugin.namespaces_revision), make)


class SpreadColumns:
    """PodTopologySpread over columns."""

    def __init__(self, plugin: spread.PodTopologySpread) -> None:
        self._plugin = plugin

    def applies_to(self, pod: PodInfo, table: NodeTable) -> bool:  # noqa: ARG002 (one signature for all)
        """Whether the Pod has any constraints, including default ones."""
        return bool(self._plugin.hard_constraints(pod) or self._plugin.soft_constraints(pod))

    def has_hard_constraints(self, pod: PodInfo) -> bool:
        """Whether the Pod has DoNotSchedule constraints."""
        return bool(self._plugin.hard_constraints(pod))

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """Two rejections for each hard constraint: a missing topology key, and too much skew."""
        constraints = self._plugin.hard_constraints(pod)
        layers = []
        for constraint in constraints:
            domains = table.domains(constraint.topology_key)
            nodes = self._included_nodes(pod, table, constraint, self._with_all_keys(table, constraints))
            exist = domains.have_nodes(nodes)[:-1]
            sums = domains.sum_by_domain(self._counts(pod, table, constraint), nodes)
            fewest = int(sums[:-1][exist].min()) if int(exist.sum()) >= max(constraint.min_domains, 1) else 0
            self_match = 1 if constraint.selector.matches(pod.group.labels) else 0
            layers.append((~domains.is_in, spread.MISSING_LABEL))
            layers.append((domains.spread(sums + self_match - fewest > constraint.max_skew), spread.DID_NOT_MATCH))
        return layers

    def scores(self, pod: PodInfo, table: NodeTable, feasible: Places) -> Integers | None:
        """The weighted number of matching Pods in each node's domains, normalized so that fewer is better."""
        constraints = self._plugin.soft_constraints(pod)
        if not constraints:
            return None
        # Work on the feasible nodes only (about 10% of a large cluster), except where domains must be summed.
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
                counted = table.domains(constraint.topology_key, default="")  # A missing label counts as an empty one.
                size = int(np.count_nonzero(counted.have_nodes(scored)))
                nodes = self._included_nodes(pod, table, constraint, has_keys)
                of_scored = counted.spread(counted.sum_by_domain(counts, nodes), scored)
            points = of_scored * math.log(size + 2) + (constraint.max_skew - 1)
            total += points if domains.has_all else np.where(domains.is_in[scored], points, 0.0)
        whole = np.floor(total)
        raw = (whole + (total - whole >= 0.5)).astype(np.int64)
        scores = np.zeros(len(feasible), np.int64)
        if len(raw):
            # argmax and argmin are faster than max and min.
            highest = int(raw[raw.argmax()])
            lowest = int(raw[raw.argmin()])
            scores[is_scored] = NODE_SCORE_MAX * (highest + lowest - raw) // highest if highest else NODE_SCORE_MAX
        return scores

    def _counts(self, pod: PodInfo, table: NodeTable, constraint: Constraint) -> Counts:
        """Per-node counts of the Pods that match the constraint."""
        if not constraint.selector.requirements:
            return np.zeros(len(table), np.int32)
        namespace = pod.namespace
        return table.sum_where((constraint.selector, namespace), lambda group: constraint.counts(group, namespace))

    def _with_all_keys(self, table: NodeTable, constraints: Sequence[Constraint]) -> Mask:
        mask: Mask = np.ones(len(table), np.bool_)
        for constraint in constraints:
            mask &= table.domains(constraint.topology_key).is_in
        return mask

    def _included_nodes(self, pod: PodInfo, table: NodeTable, constraint: Constraint, mask: Mask) -> Mask:
        """The nodes in `mask` that are eligible under `nodeAffinityPolicy` and `nodeTaintsPolicy`."""
        wanted = compiled_affinity(pod)
        if constraint.honors_affinity and (wanted.selector or wanted.required is not None):
            mask = mask & table.where(("affinity", pod.shape.signature), wanted.matches)
        if constraint.honors_taints:
            tolerations = pod.shape.spec.tolerations
            is_tolerated = table.where(
                ("taints", pod.shape.signature),
                lambda node: find_matching_untolerated_taint(node.spec.taints, tolerations, is_hard_effect) is None,
            )
            mask = mask & is_tolerated
        return mask


def columns_of(plugin: Plugin) -> WideColumns | None:
    """The fast path of a wide plugin, or None if it has none, in which case its profile uses the normal path."""
    if type(plugin) is affinity.InterPodAffinity:  # A subclass may compute other results.
        return AffinityColumns(plugin)
    return SpreadColumns(plugin) if type(plugin) is spread.PodTopologySpread else None
