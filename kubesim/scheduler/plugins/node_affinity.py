"""NodeAffinity: filters and scores nodes by `spec.nodeSelector` and `spec.affinity.nodeAffinity`.

A node must match the nodeSelector and at least one required term. Each matching preferred term adds its weight to the
score. If all required terms select nodes by name, only those nodes are evaluated. A profile can add node affinity to
all its Pods (`addedAffinity`).

Upstream: pkg/scheduler/framework/plugins/nodeaffinity.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.scheduling import NodePredicate, compile_term, compile_terms
from kubesim.api.selectors import whole_number
from kubesim.api.validation.metadata import label_value
from kubesim.api.views import Node, NodeSelector, NodeSelectorTerm
from kubesim.api.views import NodeAffinity as NodeAffinityView
from kubesim.api.views.core_affinity import PreferredSchedulingTerm
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    ALL_NODES,
    FilterPlugin,
    Handle,
    PreFilterPlugin,
    PreFilterResult,
    PreScorePlugin,
    Scale,
    ScorePlugin,
)
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, failed, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo, PodShape
from kubesim.scheduler.snapshot import Snapshot

DID_NOT_MATCH = unresolvable("node(s) didn't match Pod's node affinity/selector")
ENFORCED = unresolvable("node(s) didn't match scheduler-enforced node affinity")
CONFLICTING_TERMS = unresolvable("pod affinity terms conflict")


class CompiledAffinity:
    """The compiled node affinity of one Pod shape. `names` is None unless the required terms select nodes by name."""

    def __init__(self, shape: PodShape) -> None:
        affinity = shape.spec.affinity.node_affinity if shape.spec.affinity else None
        required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
        preferred = affinity.preferred_during_scheduling_ignored_during_execution if affinity else ()
        self.selector = shape.spec.node_selector
        self.required: NodePredicate | None = compile_terms(required.node_selector_terms) if required else None
        self.names = _named_nodes(required) if required else None
        self.preferred = [(compile_term(p.preference), p.weight) for p in preferred if p.weight]
        self.preferred_status = _check_preferred_terms(preferred)

    def matches(self, node: Node) -> bool:
        """Whether the node matches the nodeSelector and the required terms."""
        labels = node.metadata.labels
        for key, value in self.selector.items():
            if labels.get(key) != value:
                return False
        return self.required is None or self.required(node)


class NodeAffinity(PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin):
    """Matches the Pod's requirements against the node's labels and name."""

    name = "NodeAffinity"
    node_local = True
    scale = Scale.BY_MAXIMUM

    def __init__(self, handle: Handle, *, added_affinity: NodeAffinityView | None = None) -> None:
        super().__init__(handle)
        required = added_affinity.required_during_scheduling_ignored_during_execution if added_affinity else None
        preferred = added_affinity.preferred_during_scheduling_ignored_during_execution if added_affinity else ()
        self._added_required = compile_terms(required.node_selector_terms) if required is not None else None
        self._added_preferred = [(compile_term(term.preference), term.weight) for term in preferred if term.weight]

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP if there is no requirement. Restricts the search if the terms select nodes by name."""
        affinity = self.compiled(pod)
        if affinity.required is None and not affinity.selector and self._added_required is None:
            return ALL_NODES, SKIP
        if affinity.names is None:
            return ALL_NODES, SUCCESS
        if not affinity.names:
            return ALL_NODES, CONFLICTING_TERMS
        return PreFilterResult(affinity.names), SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Checks the profile's `addedAffinity`, then the Pod's nodeSelector and required terms."""
        if self._added_required is not None and not self._added_required(node.known):
            return ENFORCED
        return SUCCESS if self.compiled(pod).matches(node.known) else DID_NOT_MATCH

    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """Returns SKIP if there are no preferred terms, and an error if one cannot be parsed."""
        affinity = pod.pod.spec.affinity
        node_affinity = affinity.node_affinity if affinity else None
        if node_affinity and node_affinity.preferred_during_scheduling_ignored_during_execution:
            return self.compiled(pod).preferred_status
        return SUCCESS if self._added_preferred else SKIP

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Sums the weights of the matching preferred terms."""
        preferred_terms = [*self._added_preferred, *self.compiled(pod).preferred]
        return sum(weight for matches, weight in preferred_terms if matches(node.known))

    def events(self) -> Sequence[EventWithHint]:
        """Registers for new and relabelled nodes."""
        return (
            EventWithHint(ClusterEvent.NODE_ADD, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.NODE_LABEL, self.is_schedulable_after_node_change),
        )

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the node matches now and did not before."""
        if self._added_required is not None and not self._added_required(new):
            return False
        affinity = self.compiled(pod)
        return affinity.matches(new) and (old is None or not affinity.matches(old))

    def compiled(self, pod: PodInfo) -> CompiledAffinity:
        """The node affinity of the Pod's shape, compiled on first use."""
        return compiled_affinity(pod)


def compiled_affinity(pod: PodInfo) -> CompiledAffinity:
    """The node affinity of the Pod's shape, compiled on first use."""
    compiled = pod.shape.memo.get(NodeAffinity.name)
    if compiled is None:
        compiled = pod.shape.memo[NodeAffinity.name] = CompiledAffinity(pod.shape)
    assert isinstance(compiled, CompiledAffinity)
    return compiled


def _check_preferred_terms(terms: Sequence[PreferredSchedulingTerm]) -> Status:
    """Returns an error for the first invalid value, such as "4Gi" for Gt, which the API server accepts."""
    for term_index, term in enumerate(terms):
        for index, expression in enumerate(term.preference.match_expressions if term.preference else ()):
            for value_index, value in enumerate(expression.values):
                path = f"[{term_index}].matchExpressions[{index}].values[{value_index}]"
                invalid = f'Invalid value: "{value}"'
                if expression.operator in ("Gt", "Lt") and whole_number(value) is None:
                    return failed(f"{path}: {invalid}: for 'Gt', 'Lt' operators, the value must be an integer")
                if problems := label_value(value):
                    return failed(f"{path}[{expression.key}]: {invalid}: {'; '.join(problems)}")
    return SUCCESS


def _named_nodes(selector: NodeSelector) -> frozenset[str] | None:
    """The nodes that the terms select by `metadata.name`, or None if any term does not select by name."""
    names: set[str] = set()
    for term in selector.node_selector_terms:
        of_term = _names_of(term)
        if of_term is None:
            return None
        names |= of_term
    return frozenset(names) if selector.node_selector_terms else None


def _names_of(term: NodeSelectorTerm) -> set[str] | None:
    names: set[str] | None = None
    for field in term.match_fields:
        if field.key == "metadata.name" and field.operator == "In":
            names = set(field.values) if names is None else names & set(field.values)
    return names
