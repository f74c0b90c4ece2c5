"""The quick forms of plugins that look beyond one node: verdicts and scores of all nodes at once.

Each computes what its plugin's readable form does, from the columns of a `NodeTable`; a test holds the
two against each other. Arithmetic with fractions keeps the order of the readable form, so that rounding is the same.
"""

from __future__ import annotations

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
    T,
)
from kubesim.scheduler.plugins import inter_pod_affinity as affinity
from kubesim.scheduler.plugins import pod_topology_spread as spread
from kubesim.scheduler.plugins.node_affinity import compiled_affinity
from kubesim.scheduler.plugins.spread_constraints import HOSTNAME, Constraint
from kubesim.scheduler.plugins.taints import find_matching_untolerated_taint, is_hard_effect
from kubesim.scheduler.pod_group import NO_TERMS, AffinityTerm, PodTerms
from kubesim.scheduler.pod_info import PodInfo

# -- wide columns --------------------------------------------------------------------------------------

Layer = tuple[Mask, Status]  # Nodes that are rejected, and with what words.


class WideColumns(Protocol):
    """The quick form of one plugin."""

    def applies_to(self, pod: PodInfo, table: NodeTable) -> bool:
        """Whether the plugin may affect this Pod; checked before the table is brought up to date."""

    def has_hard_constraints(self, pod: PodInfo) -> bool:
        """Whether other Pods could rule a node out by more than the resources that they take."""

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """Rejections; of several for one node the first counts."""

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
        """The Pod has requirements."""
        return bool(pod.group.terms.required or pod.group.terms.anti_required)

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """The Pod's requirements, then those of Pods that are there."""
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
        """The points of all domains that a node is in, scaled."""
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
        """The nodes in a domain that has some of these Pods."""
        near = np.zeros(len(table), np.bool_)
        for term, counts in pairs:
            domains = table.domains(term.topology_key)
            near |= (domains.spread(domains.sum_by_domain(counts)) > 0) & domains.is_in
        return near

    def _matching_pods(self, table: NodeTable, terms: tuple[AffinityTerm, ...]) -> Counts:
        """The Pods that all of these terms mean."""
        labels_of = self._plugin.namespace_labels
        revision = self._plugin.namespaces_revision
        return table.sum_where(
            (terms, revision), lambda group: affinity.pod_matches_all_affinity_terms(terms, group, labels_of)
        )

    def _pods_with_terms(self, table: NodeTable, terms: PodTerms) -> Counts:
        """The Pods that have these terms."""
        return table.sum_where(terms, lambda group: group.terms == terms)

    def _existing_anti_affinity(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, Counts]]:
        """The required anti-affinity of Pods that are there, as far as it means the new one."""
        labels_of = self._plugin.namespace_labels
        new = pod.group
        found = self._memoize(
            table,
            ("kept away", new),
            lambda: [
                (term, terms) for terms in table.terms for term in terms.anti_required if term.matches(new, labels_of)
            ],
        )
        return [(term, self._pods_with_terms(table, terms)) for term, terms in found]

    def _preferred_terms(self, pod: PodInfo, table: NodeTable) -> list[tuple[AffinityTerm, int, Counts]]:
        """Terms with their points, and the Pods that give them: the new one's terms, then those that mean it."""
        labels_of = self._plugin.namespace_labels
        weighted_terms = self._plugin.weighted_terms
        new = pod.group
        theirs = self._memoize(
            table,
            ("wishes", new),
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

    def _memoize(self, table: NodeTable, key: tuple[str, object], make: Callable[[], T]) -> T:
        """Caches which terms mean a group until terms come or go, or labels of namespaces change."""
        return table.memoize(key, (table.version, self._plugin.namespaces_revision), make)


class SpreadColumns:
    """PodTopologySpread over columns."""

    def __init__(self, plugin: spread.PodTopologySpread) -> None:
        self._plugin = plugin

    def applies_to(self, pod: PodInfo, table: NodeTable) -> bool:  # noqa: ARG002 (one signature for all)
        """The Pod has constraints, be it the system's."""
        return bool(self._plugin.hard_constraints(pod) or self._plugin.soft_constraints(pod))

    def has_hard_constraints(self, pod: PodInfo) -> bool:
        """The Pod has hard constraints."""
        return bool(self._plugin.hard_constraints(pod))

    def layers(self, pod: PodInfo, table: NodeTable) -> list[Layer]:
        """Two layers for each hard constraint: no such label, and too many Pods already."""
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
                nodes = self._included_nodes(pod, table, constraint, has_keys)
                of_scored = domains.spread(domains.sum_by_domain(counts, nodes), scored)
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

    def _included_nodes(self, pod: PodInfo, table: NodeTable, constraint: Constraint, mask: Mask) -> Mask:
        """Which of the nodes in `mask` the Pod's policies want to be counted."""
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
    """The quick form of a plugin that is not `node_local`; without one no Pod can be scheduled by columns."""
    if isinstance(plugin, affinity.InterPodAffinity):
        return AffinityColumns(plugin)
    return SpreadColumns(plugin) if isinstance(plugin, spread.PodTopologySpread) else None
