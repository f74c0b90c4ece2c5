"""Scheduling constraints of a Pod: affinity, tolerations and topology spread.

Upstream: k8s.io/api/core/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import LabelSelector


class NodeSelectorRequirement(View, frozen=True):
    """A requirement on a node's label or field. It also supports Gt and Lt."""

    key: str = ""
    operator: str = ""
    values: tuple[str, ...] = ()


class NodeSelectorTerm(View, frozen=True):
    """Requirements that must all be met; an empty term selects nothing."""

    match_expressions: tuple[NodeSelectorRequirement, ...] = ()
    match_fields: tuple[NodeSelectorRequirement, ...] = ()


class NodeSelector(View, frozen=True):
    """Node selector terms, of which at least one must match."""

    node_selector_terms: tuple[NodeSelectorTerm, ...] = ()


class PreferredSchedulingTerm(View, frozen=True):
    """A term that adds `weight` to a node's score."""

    preference: NodeSelectorTerm | None = None
    weight: int = 0


class NodeAffinity(View, frozen=True):
    """The required and preferred nodes of a Pod."""

    preferred_during_scheduling_ignored_during_execution: tuple[PreferredSchedulingTerm, ...] = ()
    required_during_scheduling_ignored_during_execution: NodeSelector | None = None


class PodAffinityTerm(View, frozen=True):
    """Selects Pods to be co-located with or separated from, and the topology key that defines a domain."""

    label_selector: LabelSelector | None = None
    match_label_keys: tuple[str, ...] = ()
    mismatch_label_keys: tuple[str, ...] = ()
    namespace_selector: LabelSelector | None = None
    namespaces: tuple[str, ...] = ()
    topology_key: str = ""


class WeightedPodAffinityTerm(View, frozen=True):
    """A preferred term and its `weight`."""

    pod_affinity_term: PodAffinityTerm | None = None
    weight: int = 0


class PodAffinity(View, frozen=True):
    """The Pods that a Pod must or should be co-located with."""

    preferred_during_scheduling_ignored_during_execution: tuple[WeightedPodAffinityTerm, ...] = ()
    required_during_scheduling_ignored_during_execution: tuple[PodAffinityTerm, ...] = ()


class PodAntiAffinity(View, frozen=True):
    """The Pods that a Pod must not or should not be co-located with."""

    preferred_during_scheduling_ignored_during_execution: tuple[WeightedPodAffinityTerm, ...] = ()
    required_during_scheduling_ignored_during_execution: tuple[PodAffinityTerm, ...] = ()


class Affinity(View, frozen=True):
    """The three kinds of affinity."""

    node_affinity: NodeAffinity | None = None
    pod_affinity: PodAffinity | None = None
    pod_anti_affinity: PodAntiAffinity | None = None


class Toleration(View, frozen=True):
    """Tolerates a taint. An empty key with Exists matches all keys, and an empty effect matches all effects."""

    effect: str = ""
    key: str = ""
    operator: str = ""
    toleration_seconds: int | None = None
    value: str = ""


class TopologySpreadConstraint(View, frozen=True):
    """How evenly Pods must be spread across the domains of `topology_key`, such as zones or nodes."""

    label_selector: LabelSelector | None = None
    match_label_keys: tuple[str, ...] = ()
    max_skew: int = 0
    min_domains: int | None = None
    node_affinity_policy: str = ""
    node_taints_policy: str = ""
    topology_key: str = ""
    when_unsatisfiable: str = ""
