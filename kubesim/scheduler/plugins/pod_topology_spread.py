"""PodTopologySpread: spreads Pods evenly over nodes, zones or other topology domains.

A DoNotSchedule (hard) constraint is a filter: with the incoming Pod, the node's domain may have at most `maxSkew` more
matching Pods than the domain with the fewest. A ScheduleAnyway (soft) constraint is a score: domains with fewer
matching Pods score higher, and topologies with more domains weigh more. Pods without constraints get the system
defaults or the profile's `defaultConstraints`.

`kubesim.scheduler.wide_columns` has the fast path. Upstream: pkg/scheduler/framework/plugins/podtopologyspread.
"""

import math
from collections.abc import Sequence
from typing import Any

from kubesim.api.views import Node
from kubesim.api.views.core_affinity import TopologySpreadConstraint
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
from kubesim.scheduler.plugins.spread_constraints import (
    DO_NOT_SCHEDULE,
    HOSTNAME,
    SCHEDULE_ANYWAY,
    SYSTEM_DEFAULTING,
    Constraint,
    DefaultConstraints,
    constraints_of,
    has_all_keys,
)
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

DID_NOT_MATCH = unschedulable("node(s) didn't match pod topology spread constraints")
MISSING_LABEL = unresolvable("node(s) didn't match pod topology spread constraints (missing required label)")
PRE_SCORE = "PreScorePodTopologySpread"


class PreFilterState:
    """For each hard constraint, the number of matching Pods in each domain."""

    def __init__(self, counts: list[dict[str, int]]) -> None:
        self.counts = counts
        self._fewest: list[int] | None = None

    def fewest(self, number: int, constraint: Constraint) -> int:
        """The global minimum: the lowest count of any domain, or 0 if there are fewer than `minDomains` domains."""
        if len(self.counts[number]) < constraint.min_domains:
            return 0
        if self._fewest is None:
            self._fewest = [min(counts.values(), default=0) for counts in self.counts]
        return self._fewest[number]

    def add(self, number: int, domain: str, amount: int) -> None:
        """Adds `amount`, which may be negative, to a domain's count."""
        counts = self.counts[number]
        counts[domain] = counts.get(domain, 0) + amount
        self._fewest = None

    def clone(self) -> PreFilterState:
        """Returns a copy for a dry run."""
        return PreFilterState([dict(counts) for counts in self.counts])


class PreScoreState:
    """The counts for the soft constraints. Hostname constraints are not in `counts`: Score counts them per node."""

    def __init__(self, constraints: Sequence[Constraint], needs_all_keys: bool) -> None:
        self.constraints = constraints
        self.needs_all_keys = needs_all_keys
        self.ignored: set[str] = set()  # Nodes that lack a topology key. Never iterated.
        self.order: list[str] = []  # The names of the feasible nodes, in scoring order.
        self.counts: list[dict[str, int]] = [{} for _ in constraints]
        self.weights: list[float] = []


class PodTopologySpread(PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin):
    """Counts Pods by topology domain."""

    name = "PodTopologySpread"
    scale = Scale.OWN

    def __init__(
        self,
        handle: Handle,
        *,
        default_constraints: Sequence[TopologySpreadConstraint] = (),
        defaulting_type: str = SYSTEM_DEFAULTING,
    ) -> None:
        super().__init__(handle)
        self._system_defaulted = defaulting_type == SYSTEM_DEFAULTING
        self.defaults = DefaultConstraints(handle, None if self._system_defaulted else default_constraints)

    # -- Filter ---------------------------------------------------------------------------------------

    def hard_constraints(self, pod: PodInfo) -> Sequence[Constraint]:
        """The Pod's hard constraints, or the profile's if the Pod has no constraints. System defaults are soft."""
        if self._system_defaulted or pod.shape.spec.topology_spread_constraints:
            return constraints_of(pod, DO_NOT_SCHEDULE)
        return self.defaults.of(pod, DO_NOT_SCHEDULE)

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Counts the matching Pods by domain. Returns SKIP if there are no hard constraints."""
        constraints = self.hard_constraints(pod)
        if not constraints:
            return ALL_NODES, SKIP
        data = PreFilterState([{} for _ in constraints])
        for node in snapshot.nodes:
            labels = node.known.metadata.labels
            if not has_all_keys(labels, constraints):
                continue
            for number, constraint in enumerate(constraints):
                if constraint.includes(pod, node.known):
                    data.add(number, labels[constraint.topology_key], constraint.count(node, pod.namespace))
        state.write(self.name, data)
        return ALL_NODES, SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if placing the Pod here keeps the skew of every constraint within `maxSkew`."""
        data: PreFilterState = state.read(self.name)
        labels = node.known.metadata.labels
        for number, constraint in enumerate(self.hard_constraints(pod)):
            domain = labels.get(constraint.topology_key)
            if domain is None:
                return MISSING_LABEL
            self_match = 1 if constraint.selector.matches(pod.group.labels) else 0
            skew = data.counts[number].get(domain, 0) + self_match - data.fewest(number, constraint)
            if skew > constraint.max_skew:
                return DID_NOT_MATCH
        return SUCCESS

    def add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `added` were on `node`."""
        self._update_with_pod(state.read(self.name), pod, added, node, 1)

    def remove_pod(self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `removed` were not on `node`."""
        self._update_with_pod(state.read(self.name), pod, removed, node, -1)

    def _update_with_pod(self, data: PreFilterState, pod: PodInfo, other: PodInfo, node: NodeInfo, amount: int) -> None:
        constraints = self.hard_constraints(pod)
        labels = node.known.metadata.labels
        if other.namespace != pod.namespace or not has_all_keys(labels, constraints):
            return
        for number, constraint in enumerate(constraints):
            if constraint.selector.matches(other.group.labels) and constraint.includes(pod, node.known):
                data.add(number, labels[constraint.topology_key], amount)

    # -- Score ----------------------------------------------------------------------------------------

    def soft_constraints(self, pod: PodInfo) -> Sequence[Constraint]:
        """The Pod's soft constraints, or the defaults if the Pod has no constraints."""
        if pod.shape.spec.topology_spread_constraints:
            return constraints_of(pod, SCHEDULE_ANYWAY)
        return self.defaults.of(pod)

    def needs_all_keys(self, pod: PodInfo) -> bool:
        """Whether nodes must have all topology keys. The system defaults also spread over nodes without a zone."""
        return not self._system_defaulted or bool(pod.shape.spec.topology_spread_constraints)

    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """Counts the matching Pods by domain. Returns SKIP if there are no soft constraints."""
        constraints = self.soft_constraints(pod)
        if not constraints:
            return SKIP
        data = PreScoreState(constraints, needs_all_keys=self.needs_all_keys(pod))
        data.order = [node.name for node in nodes]
        self._find_domains(data, nodes)
        keys = [constraint.topology_key for constraint in constraints if constraint.topology_key != HOSTNAME]
        if any(key in node.known.metadata.labels for key in keys for node in nodes):  # Many clusters have no zones.
            self._count(data, pod)
        state.write(PRE_SCORE, data)
        return SUCCESS

    def _find_domains(self, data: PreScoreState, nodes: Sequence[NodeInfo]) -> None:
        """Collects the domains of the feasible nodes, and weights each constraint by its number of domains."""
        for node in nodes:
            labels = node.known.metadata.labels
            if data.needs_all_keys and not has_all_keys(labels, data.constraints):
                data.ignored.add(node.name)
                continue
            for counts, constraint in zip(data.counts, data.constraints, strict=True):
                if constraint.topology_key != HOSTNAME:
                    counts.setdefault(labels.get(constraint.topology_key, ""), 0)
        for counts, constraint in zip(data.counts, data.constraints, strict=True):
            by_node = constraint.topology_key == HOSTNAME
            data.weights.append(math.log((len(nodes) - len(data.ignored) if by_node else len(counts)) + 2))

    def _count(self, data: PreScoreState, pod: PodInfo) -> None:
        """Counts the matching Pods in those domains, on all eligible nodes."""
        for node in self.handle.snapshot.nodes:
            labels = node.known.metadata.labels
            if data.needs_all_keys and not has_all_keys(labels, data.constraints):
                continue
            for counts, constraint in zip(data.counts, data.constraints, strict=True):
                domain = labels.get(constraint.topology_key, "")
                if domain in counts and constraint.includes(pod, node.known):
                    counts[domain] += constraint.count(node, pod.namespace)

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """The weighted number of matching Pods in the node's domains. A larger `maxSkew` reduces the differences."""
        data: PreScoreState = state.read(PRE_SCORE)
        if node.name in data.ignored:
            return 0
        labels = node.known.metadata.labels
        total = 0.0
        for constraint, counts, weight in zip(data.constraints, data.counts, data.weights, strict=True):
            domain = labels.get(constraint.topology_key)
            if domain is None:
                continue
            by_node = constraint.topology_key == HOSTNAME
            count = constraint.count(node, pod.namespace) if by_node else counts[domain]
            total += count * weight + (constraint.max_skew - 1)
        return round_half_away(total)

    def normalize(self, state: CycleState, pod: PodInfo, scores: list[int]) -> list[int]:
        """Gives 100 to the nodes with the fewest matching Pods, and 0 to nodes that lack a topology key."""
        data: PreScoreState = state.read(PRE_SCORE)
        is_ignored = [name in data.ignored for name in data.order]
        eligible = [score for score, ignored in zip(scores, is_ignored, strict=True) if not ignored]
        highest = max(eligible, default=0)
        lowest = min(eligible, default=0)

        def scaled(score: int) -> int:
            return NODE_SCORE_MAX * (highest + lowest - score) // highest if highest else NODE_SCORE_MAX

        return [0 if ignored else scaled(score) for score, ignored in zip(scores, is_ignored, strict=True)]

    # -- queueing hints --------------------------------------------------------------------------------

    def events(self) -> Sequence[EventWithHint]:
        """Registers for added, deleted and relabelled Pods and nodes, and for changed taints and tolerations."""
        on_pod = self.is_schedulable_after_pod_change
        on_node = self.is_schedulable_after_node_change
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_ADD, on_pod),
            EventWithHint(ClusterEvent.ASSIGNED_POD_LABEL, on_pod),
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE, on_pod),
            EventWithHint(ClusterEvent.POD_LABEL, on_pod),
            EventWithHint(ClusterEvent.POD_TOLERATION, self.is_schedulable_after_toleration),
            EventWithHint(ClusterEvent.NODE_ADD, on_node),
            EventWithHint(ClusterEvent.NODE_DELETE, on_node),
            EventWithHint(ClusterEvent.NODE_LABEL, on_node),
            EventWithHint(ClusterEvent.NODE_TAINT, on_node),
        )

    def is_schedulable_after_pod_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the set of Pods that any constraint selects has changed."""
        other: PodInfo = old if new is None else new
        if other.namespace != pod.namespace:
            return False

        def selects(constraint: Constraint, one: PodInfo | None) -> bool:
            return one is not None and constraint.selector.matches(one.group.labels)

        return any(selects(constraint, old) != selects(constraint, new) for constraint in self.hard_constraints(pod))

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if a node with all topology keys was added or deleted, changed its domain, or changed its taints."""
        constraints = self.hard_constraints(pod)

        def counts(node: Node | None) -> bool:
            return node is not None and has_all_keys(node.metadata.labels, constraints)

        if counts(old) and counts(new):
            keys = [constraint.topology_key for constraint in constraints]
            moved = any(old.metadata.labels[key] != new.metadata.labels[key] for key in keys)
            return moved or old.spec.taints != new.spec.taints
        return counts(old) or counts(new)

    def is_schedulable_after_toleration(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if this Pod's tolerations changed and a constraint honors node taints."""
        honors = any(constraint.honors_taints for constraint in self.hard_constraints(pod))
        return isinstance(new, PodInfo) and new.uid == pod.uid and honors


def round_half_away(number: float) -> int:
    """Rounds a non-negative number like Go's math.Round: halves are rounded up."""
    whole = math.floor(number)
    return whole + 1 if number - whole >= 0.5 else whole
