"""Pod groups: Pods with the same namespace, labels and affinity terms, which other Pods cannot tell apart.

Inter-Pod affinity and topology spread count the Pods that match a selector. The Pods of a ReplicaSet always match
together, so each node counts its Pods by group and each group is matched once. Upstream matches every Pod. This is
unrelated to the PodGroup API for gang scheduling.
"""

from collections.abc import Callable, Mapping

import msgspec

from kubesim.api.selectors import NOTHING, Selector, label_selector
from kubesim.api.services import REGION, ZONE
from kubesim.api.views.core_affinity import Affinity, PodAffinity, PodAffinityTerm, PodAntiAffinity

NamespaceLabels = Callable[[str], Mapping[str, str]]


class AffinityTerm(msgspec.Struct, frozen=True):
    """A compiled Pod affinity term. `weight` is 0 for a required term."""

    namespaces: frozenset[str]
    namespace_selector: Selector
    selector: Selector
    topology_key: str
    weight: int = 0

    def matches(self, group: PodGroup, labels_of: NamespaceLabels) -> bool:
        """Whether the term selects the group's Pods."""
        return self.selector.matches(group.labels) and (
            group.namespace in self.namespaces
            or (not self.namespace_selector.nothing and self.namespace_selector.matches(labels_of(group.namespace)))
        )


class PodTerms(msgspec.Struct, frozen=True):
    """The pod affinity and anti-affinity of a Pod."""

    required: tuple[AffinityTerm, ...] = ()
    anti_required: tuple[AffinityTerm, ...] = ()
    preferred: tuple[AffinityTerm, ...] = ()
    anti_preferred: tuple[AffinityTerm, ...] = ()


NO_TERMS = PodTerms()


class PodGroup:
    """The properties of a Pod that affect the scheduling of other Pods. Groups compare by value."""

    __slots__ = ("_hash", "_is_selected", "_key", "_last_selector", "labels", "namespace", "terminating", "terms")

    def __init__(
        self, namespace: str, labels: dict[str, str], terminating: bool, terms: PodTerms, signature: bytes
    ) -> None:
        self.namespace = namespace
        self.labels = labels
        self.terminating = terminating
        self.terms = terms
        self._key = (namespace, tuple(sorted(labels.items())), terminating, signature)
        self._hash = hash(self._key)
        self._last_selector: Selector | None = None  # Caches the last selector and its result.
        self._is_selected = False

    def is_selected_by(self, selector: Selector) -> bool:
        """Whether the selector matches. The result is cached, because the replicas of a workload share a selector."""
        if self._last_selector is not selector:
            self._is_selected = selector.matches(self.labels)
            self._last_selector = selector
        return self._is_selected

    def renewed(self, labels: dict[str, str], terminating: bool) -> PodGroup:
        """The group of the same Pod after a change of its metadata."""
        return PodGroup(self.namespace, labels, terminating, self.terms, self._key[3])

    def is_bound_form_of(self, other: PodGroup) -> bool:
        """Whether the two differ only in the labels that binding copies from the node (PodTopologyLabels)."""
        copied = {name: self.labels[name] for name in (REGION, ZONE) if name in self.labels}
        return self.terminating == other.terminating and self.labels == other.labels | copied

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, PodGroup) and self._key == other._key)

    def __hash__(self) -> int:
        return self._hash


def compile_terms(affinity: Affinity, namespace: str) -> PodTerms:
    """Compiles a Pod's affinity terms. A term without namespaces applies to the Pod's own `namespace`."""
    pod_affinity = affinity.pod_affinity or PodAffinity()
    anti_affinity = affinity.pod_anti_affinity or PodAntiAffinity()

    def term(source: PodAffinityTerm | None, weight: int = 0) -> AffinityTerm:
        source = source or PodAffinityTerm()
        own = not source.namespaces and source.namespace_selector is None
        return AffinityTerm(
            frozenset((namespace,) if own else source.namespaces),
            label_selector(source.namespace_selector) if source.namespace_selector is not None else NOTHING,
            label_selector(source.label_selector),
            source.topology_key,
            weight,
        )

    def required(kind: PodAffinity | PodAntiAffinity) -> tuple[AffinityTerm, ...]:
        return tuple(term(source) for source in kind.required_during_scheduling_ignored_during_execution)

    def preferred(kind: PodAffinity | PodAntiAffinity) -> tuple[AffinityTerm, ...]:
        weighted_terms = kind.preferred_during_scheduling_ignored_during_execution
        return tuple(term(weighted.pod_affinity_term, weighted.weight) for weighted in weighted_terms)

    return PodTerms(required(pod_affinity), required(anti_affinity), preferred(pod_affinity), preferred(anti_affinity))
