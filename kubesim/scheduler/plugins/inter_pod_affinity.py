"""InterPodAffinity: filters and scores nodes by affinity and anti-affinity to other Pods.

Each term selects Pods and has a `topologyKey`. Nodes with the same value of that label form a topology domain, such as
a zone. Affinity places the incoming Pod in a domain with matching Pods, and anti-affinity keeps it out of one.

Filter checks the incoming Pod's required terms, and the required anti-affinity of existing Pods, because that rule is
symmetric. Score adds the weights of the preferred terms of both the incoming and the existing Pods. An existing Pod's
required affinity to the incoming Pod adds `hardPodAffinityWeight` (1 by default).

Each node's result depends on all Pods in its domain, so PreFilter and PreScore count them once per attempt.
`kubesim.scheduler.wide_columns` has the fast path.

Upstream: pkg/scheduler/framework/plugins/interpodaffinity. Its queueing hints miss a few cases that are retried here,
such as a term with a `namespaceSelector`.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kubesim.api.resources import NAMESPACES
from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    ALL_NODES,
    NODE_SCORE_MAX,
    FilterPlugin,
    Handle,
    PreFilterPlugin,
    PreFilterResult,
    PreScorePlugin,
    Scale,
    ScorePlugin,
)
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, unresolvable, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_group import NO_TERMS, AffinityTerm, NamespaceLabels, PodGroup, PodTerms
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

AFFINITY_RULES = unresolvable("node(s) didn't match pod affinity rules")
ANTI_AFFINITY_RULES = unschedulable("node(s) didn't match pod anti-affinity rules")
EXISTING_ANTI_AFFINITY_RULES = unschedulable("node(s) didn't satisfy existing pods anti-affinity rules")
HARD_POD_AFFINITY_WEIGHT = 1
PRE_SCORE = "PreScoreInterPodAffinity"

Pair = tuple[str, str]  # A topology domain: label key and value.
NO_LABELS: Mapping[str, str] = {}


class PairCounts(dict[Pair, int]):
    """The number of matching Pods in each topology domain. Domains without any have no entry."""

    def count(self, term: AffinityTerm, node: NodeInfo, amount: int) -> None:
        """Adds `amount` to the node's domain, if the node has the term's topology key."""
        key = term.topology_key
        value = node.known.metadata.labels.get(key)
        if value is None:
            return
        total = self.get((key, value), 0) + amount
        if total:
            self[key, value] = total
        else:
            self.pop((key, value), None)

    def has_match(self, labels: Mapping[str, str], keys: Iterable[str]) -> bool:
        """Whether the node's domain for any of `keys` contains a matching Pod."""
        return any(self.get((key, labels[key]), 0) > 0 for key in keys if key in labels)


class TopologyScores(dict[str, dict[str, int]]):
    """Scores by topology key and label value."""


class PreFilterState:
    """The Pod counts by topology domain that PreFilter computes.

    `existing_anti` counts Pods whose anti-affinity matches the incoming Pod. `affinity` and `anti` count Pods that
    match the incoming Pod's required affinity and anti-affinity.
    """

    def __init__(self, existing_anti: PairCounts, affinity: PairCounts, anti: PairCounts) -> None:
        self.existing_anti = existing_anti
        self.affinity = affinity
        self.anti = anti

    def clone(self) -> PreFilterState:
        """Returns a copy for a dry run."""
        return PreFilterState(PairCounts(self.existing_anti), PairCounts(self.affinity), PairCounts(self.anti))


class InterPodAffinity(PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin):
    """Evaluates inter-Pod affinity and anti-affinity by topology domain."""

    name = "InterPodAffinity"
    scale = Scale.OWN

    def __init__(
        self,
        handle: Handle,
        *,
        hard_pod_affinity_weight: int = HARD_POD_AFFINITY_WEIGHT,
        ignore_preferred_terms_of_existing_pods: bool = False,
    ) -> None:
        super().__init__(handle)
        self._namespaces = handle.informer(NAMESPACES)
        self._hard_weight = hard_pod_affinity_weight
        self._ignore_existing_preferred_terms = ignore_preferred_terms_of_existing_pods

    # -- Filter ---------------------------------------------------------------------------------------

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Counts matching Pods by domain. Returns SKIP if no required term concerns the incoming Pod."""
        counts = PreFilterState(PairCounts(), PairCounts(), PairCounts())
        terms = pod.group.terms
        has_required_terms = bool(terms.required or terms.anti_required)
        for node, groups in _relevant_pods(snapshot, has_terms=has_required_terms):
            for group, count in groups.items():
                self._update_counts(counts, pod, group, node, count)
        if not (counts.existing_anti or has_required_terms):
            return ALL_NODES, SKIP
        state.write(self.name, counts)
        return ALL_NODES, SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Checks the incoming Pod's affinity and anti-affinity, then the anti-affinity of existing Pods."""
        counts: PreFilterState = state.read(self.name)
        terms = pod.group.terms
        labels = node.known.metadata.labels
        if terms.required and not self._satisfies_pod_affinity(counts, pod, labels):
            return AFFINITY_RULES
        if counts.anti and counts.anti.has_match(labels, (term.topology_key for term in terms.anti_required)):
            return ANTI_AFFINITY_RULES
        if counts.existing_anti and counts.existing_anti.has_match(labels, labels):
            return EXISTING_ANTI_AFFINITY_RULES
        return SUCCESS

    def add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `added` were on `node`."""
        self._update_counts(state.read(self.name), pod, added.group, node, 1)

    def remove_pod(self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `removed` were not on `node`."""
        self._update_counts(state.read(self.name), pod, removed.group, node, -1)

    def _update_counts(self, counts: PreFilterState, pod: PodInfo, group: PodGroup, node: NodeInfo, count: int) -> None:
        """Counts `count` Pods of one group on one node. Affinity needs all terms to match, anti-affinity any."""
        new = pod.group
        labels_of = self.namespace_labels
        for term in group.terms.anti_required:
            if term.matches(new, labels_of):
                counts.existing_anti.count(term, node, count)
        if pod_matches_all_affinity_terms(new.terms.required, group, labels_of):
            for term in new.terms.required:
                counts.affinity.count(term, node, count)
        for term in new.terms.anti_required:
            if term.matches(group, labels_of):
                counts.anti.count(term, node, count)

    def _satisfies_pod_affinity(self, counts: PreFilterState, pod: PodInfo, labels: Mapping[str, str]) -> bool:
        """Whether the node satisfies the Pod's required affinity.

        If no Pod matches yet but the incoming Pod matches its own terms, any node with the topology keys passes.
        Otherwise the first replica of such a workload could never be scheduled.
        """
        required = pod.group.terms.required
        if any(term.topology_key not in labels for term in required):
            return False
        if all(counts.affinity.get((term.topology_key, labels[term.topology_key]), 0) > 0 for term in required):
            return True
        return not counts.affinity and pod_matches_all_affinity_terms(required, pod.group, self.namespace_labels)

    # -- Score ----------------------------------------------------------------------------------------

    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """Computes the score of each domain. Returns SKIP if no term contributes a score."""
        snapshot = self.handle.snapshot
        scores = TopologyScores()
        if self.can_skip_scoring(pod):
            return SKIP
        has_preferred_terms = bool(pod.group.terms.preferred or pod.group.terms.anti_preferred)
        for node, groups in _relevant_pods(snapshot, has_terms=has_preferred_terms):
            for group, count in groups.items():
                self._add_scores(scores, pod, group, node, count)
        if not scores:
            return SKIP
        state.write(PRE_SCORE, scores)
        return SUCCESS

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Sums the scores of the domains that contain the node."""
        labels = node.known.metadata.labels
        scores: TopologyScores = state.read(PRE_SCORE)
        return sum(by_value.get(labels[key], 0) for key, by_value in scores.items() if key in labels)

    def normalize(self, state: CycleState, pod: PodInfo, scores: list[int]) -> list[int]:
        """Maps the lowest score to 0 and the highest to 100. Raw scores may be negative."""
        lowest = min(scores)
        highest = max(scores)
        if lowest == highest:
            return [0] * len(scores)
        # The order of operations is upstream's, because it affects rounding.
        return [int(NODE_SCORE_MAX * ((score - lowest) / (highest - lowest))) for score in scores]

    def can_skip_scoring(self, pod: PodInfo) -> bool:
        """Whether the Pod has no preferred terms and `ignorePreferredTermsOfExistingPods` is set."""
        return self._ignore_existing_preferred_terms and not (
            pod.group.terms.preferred or pod.group.terms.anti_preferred
        )

    def _add_scores(self, scores: TopologyScores, pod: PodInfo, group: PodGroup, node: NodeInfo, count: int) -> None:
        """Adds the scores that `count` existing Pods of one group contribute to their node's domains."""
        labels = node.known.metadata.labels
        for term, weight in self.matching_weighted_terms(pod.group, group):
            value = labels.get(term.topology_key)
            if value is not None:
                by_value = scores.setdefault(term.topology_key, {})
                by_value[value] = by_value.get(value, 0) + weight * count

    def matching_weighted_terms(self, new: PodGroup, group: PodGroup) -> list[tuple[AffinityTerm, int]]:
        """The scoring terms of either Pod that match the other, with their weights."""
        labels_of = self.namespace_labels
        incoming = self.weighted_terms(new.terms, is_placed=False)
        matching = [(term, weight) for term, weight in incoming if term.matches(group, labels_of)]
        if group.terms is not NO_TERMS:
            existing = self.weighted_terms(group.terms, is_placed=True)
            matching += [(term, weight) for term, weight in existing if term.matches(new, labels_of)]
        return matching

    def weighted_terms(self, terms: PodTerms, *, is_placed: bool) -> list[tuple[AffinityTerm, int]]:
        """A Pod's scoring terms with signed weights. For an existing Pod, required affinity counts too."""
        found = [(term, self._hard_weight) for term in terms.required] if is_placed and self._hard_weight else []
        found += [(term, term.weight) for term in terms.preferred]
        return found + [(term, -term.weight) for term in terms.anti_preferred]

    # -- queueing hints --------------------------------------------------------------------------------

    def events(self) -> Sequence[EventWithHint]:
        """Registers for Pods that are added, deleted or relabelled, and for new or relabelled nodes."""
        on_pod = self.is_schedulable_after_pod_change
        on_node = self.is_schedulable_after_node_change
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_ADD, on_pod),
            EventWithHint(ClusterEvent.ASSIGNED_POD_LABEL, on_pod),
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE, on_pod),
            EventWithHint(ClusterEvent.POD_LABEL, on_pod),
            EventWithHint(ClusterEvent.NODE_ADD, on_node),
            EventWithHint(ClusterEvent.NODE_LABEL, on_node),
        )

    def is_schedulable_after_pod_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if a Pod now matches the affinity, one no longer blocks it, or the Pod's own labels changed."""
        if isinstance(new, PodInfo) and new.uid == pod.uid:
            return True
        terms = pod.group.terms

        def matches_affinity(other: PodInfo) -> bool:
            return pod_matches_all_affinity_terms(terms.required, other.group, self.namespace_labels)

        def matches_anti_affinity(other: PodInfo) -> bool:
            return pod_matches_all_affinity_terms(terms.anti_required, other.group, self.namespace_labels)

        if old is None:
            return matches_affinity(new)
        if new is None:
            existing_terms = old.group.terms.anti_required
            return matches_anti_affinity(old) or any(
                term.matches(pod.group, self.namespace_labels) for term in existing_terms
            )
        return (not matches_affinity(old) and matches_affinity(new)) or (
            matches_anti_affinity(old) and not matches_anti_affinity(new)
        )

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the node is new or has changed its domain for one of the required terms."""
        assert isinstance(new, Node)
        terms = pod.group.terms
        after = new.metadata.labels
        before: Mapping[str, str] = NO_LABELS if old is None else old.metadata.labels

        def domain_changed(term: AffinityTerm) -> bool:
            return before.get(term.topology_key) != after.get(term.topology_key)

        if any(term.topology_key in after and domain_changed(term) for term in terms.required):
            return True
        if old is None:
            return bool(terms.anti_required)
        return any(term.topology_key in before and domain_changed(term) for term in terms.anti_required)

    @property
    def namespaces_revision(self) -> int:
        """Increases whenever a namespace changes."""
        return self._namespaces.revision

    def namespace_labels(self, namespace: str) -> Mapping[str, str]:
        """The labels of a namespace, or none if it is unknown."""
        stored = self._namespaces.get(namespace)
        return NO_LABELS if stored is None else stored.object["metadata"].get("labels") or NO_LABELS


def _relevant_pods(snapshot: Snapshot, *, has_terms: bool) -> list[tuple[NodeInfo, dict[PodGroup, int]]]:
    """The existing Pods to examine, by node and Pod group.

    If the incoming Pod has no terms, only existing Pods with terms of their own can affect it. Those are usually few.
    """
    if has_terms:
        return [(node, node.groups) for node in snapshot.nodes]
    return [(node, node.affine_groups) for node in snapshot.affine_nodes()]


def pod_matches_all_affinity_terms(terms: Sequence[AffinityTerm], group: PodGroup, labels_of: NamespaceLabels) -> bool:
    """Whether the group matches all terms. False if there are no terms."""
    return bool(terms) and all(term.matches(group, labels_of) for term in terms)
