"""PodTopologySpread: spreads Pods evenly over nodes, zones or other domains.

A constraint with DoNotSchedule is a filter: the domain may not have `maxSkew` more than the emptiest one. One with
ScheduleAnyway gives points: the fewer Pods in the node's domains, the better, domains of which there are many
weighing more. A Pod without constraints has those of the system, or of the profile (`defaultConstraints`).
`kubesim.scheduler.wide_columns` is the quick form. Upstream: pkg/scheduler/framework/plugins/podtopologyspread.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from kubesim.api.resources import REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICES, STATEFUL_SETS, Resource
from kubesim.api.selectors import Selector, equality_selector, label_selector
from kubesim.api.services import ZONE
from kubesim.api.stored import Stored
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
from kubesim.scheduler.plugins.node_affinity import compiled_affinity
from kubesim.scheduler.plugins.taints import keeps_out, untolerated
from kubesim.scheduler.pod_group import PodGroup
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

# -- spread constraints --------------------------------------------------------------------------------
# Topology spread constraints of a Pod, ready to be counted; and those of Pods that state none.
#
# A Pod without constraints that belongs to a Service, ReplicationController, ReplicaSet or StatefulSet is spread over
# nodes and zones by two soft constraints of the system's.
# Upstream: pkg/scheduler/framework/plugins/podtopologyspread/common.go and plugin.go, .../helper/spread.go.

DO_NOT_SCHEDULE = "DoNotSchedule"
SCHEDULE_ANYWAY = "ScheduleAnyway"
SYSTEM_DEFAULTING = "System"
HONOR = "Honor"
HOSTNAME = "kubernetes.io/hostname"
FOUND_MAX = 1024


class Constraint(msgspec.Struct, frozen=True):
    """One constraint: which Pods are counted, by which label of nodes, on which nodes, and how uneven they may be."""

    topology_key: str
    selector: Selector
    max_skew: int
    min_domains: int = 1
    honors_affinity: bool = True
    honors_taints: bool = False

    def counts(self, group: PodGroup, namespace: str) -> bool:
        """Whether Pods of the group count; those that are about to go do not."""
        return not group.terminating and group.namespace == namespace and group.is_selected_by(self.selector)

    def count(self, node: NodeInfo, namespace: str) -> int:
        """How many Pods on the node count. A selector without requirements counts none, as upstream's does."""
        if not self.selector.requirements:
            return 0
        counted = 0
        selector = self.selector
        for group, count in node.groups.items():
            if group.is_selected_by(selector) and not group.terminating and group.namespace == namespace:
                counted += count
        return counted

    def includes(self, pod: PodInfo, node: Node) -> bool:
        """Whether the node is one that the Pod's policies want to be counted."""
        if self.honors_affinity and not compiled_affinity(pod).matches(node):
            return False
        return not self.honors_taints or untolerated(node.spec.taints, pod.pod.spec.tolerations, keeps_out) is None


SYSTEM_DEFAULTS = (
    TopologySpreadConstraint(topology_key=HOSTNAME, when_unsatisfiable=SCHEDULE_ANYWAY, max_skew=3),
    TopologySpreadConstraint(topology_key=ZONE, when_unsatisfiable=SCHEDULE_ANYWAY, max_skew=5),
)


def constraints_of(pod: PodInfo, action: str) -> Sequence[Constraint]:
    """The Pod's own constraints of one kind, made once per shape (and values of its label keys)."""
    made: dict[Hashable, Sequence[Constraint]] = pod.shape.memo.setdefault("PodTopologySpread", {})
    wanted = pod.shape.spec.topology_spread_constraints
    labels = pod.pod.metadata.labels
    key = (action, *(labels.get(name) for source in wanted for name in source.match_label_keys))
    found = made.get(key)
    if found is None:
        found = made[key] = tuple(_compile(source, labels) for source in wanted if source.when_unsatisfiable == action)
    return found


def has_all_keys(labels: Mapping[str, str], constraints: Iterable[Constraint]) -> bool:
    """Whether the node has the labels of all constraints; other nodes are not counted."""
    return all(constraint.topology_key in labels for constraint in constraints)


class DefaultConstraints:
    """The constraints for Pods that state none: the system's, unless others are given."""

    def __init__(self, handle: Handle, constraints: Sequence[TopologySpreadConstraint] | None = None) -> None:
        sources = SYSTEM_DEFAULTS if constraints is None else constraints
        self._templates: dict[str, tuple[Constraint, ...]] = {
            action: tuple(_compile(source, {}) for source in sources if source.when_unsatisfiable == action)
            for action in (DO_NOT_SCHEDULE, SCHEDULE_ANYWAY)
        }
        self._services = handle.informer(SERVICES)
        owners: tuple[Resource, ...] = (REPLICATION_CONTROLLERS, REPLICA_SETS, STATEFUL_SETS)
        self._found: dict[tuple[PodGroup, str, str], tuple[int, object, Sequence[Constraint]]] = {}
        self._owners = {(row.api_version, row.kind): handle.informer(row) for row in owners}

    def of(self, pod: PodInfo, action: str = SCHEDULE_ANYWAY) -> Sequence[Constraint]:
        """Those of one kind; none for a Pod that belongs to nothing. Pods of one set share what was found."""
        if not self._templates[action]:
            return ()
        owner = self._owner(pod)
        wanted = owner.object["spec"].get("selector") if owner is not None else None
        if owner is None and not len(self._services):
            return ()
        key = (pod.group, owner.object["kind"] if owner is not None else "", action)
        known = self._found.get(key)
        if known is None or known[0] != self._services.revision or known[1] != wanted:
            if len(self._found) >= FOUND_MAX:
                del self._found[next(iter(self._found))]
            known = self._found[key] = (self._services.revision, wanted, self._make(pod, owner, action))
        return known[2]

    def _owner(self, pod: PodInfo) -> Stored | None:
        """The controller that the Pod belongs to, if it is of a kind that counts."""
        for reference in pod.pod.metadata.owner_references:
            if reference.controller:
                informer = self._owners.get((reference.api_version, reference.kind))
                return informer.get(f"{pod.namespace}/{reference.name}") if informer is not None else None
        return None

    def _make(self, pod: PodInfo, owner: Stored | None, action: str) -> Sequence[Constraint]:
        """Spreads the Pods that belong together: selected by the same Services and the same controller."""
        labels: dict[str, str] = {}
        for service in self._services.selecting(pod.namespace, pod.group.labels):
            labels |= service.object["spec"]["selector"]
        requirements = [*equality_selector(labels).requirements, *(_selected_by(owner).requirements if owner else ())]
        if not requirements:
            return ()
        selector = Selector(requirements)
        return tuple(msgspec.structs.replace(template, selector=selector) for template in self._templates[action])


def _selected_by(owner: Stored) -> Selector:
    wanted = owner.object["spec"].get("selector")
    return equality_selector(wanted) if owner.object["kind"] == "ReplicationController" else label_selector(wanted)


def _compile(source: TopologySpreadConstraint, labels: Mapping[str, str]) -> Constraint:
    """Label keys are in the selector already if the server knows them; to add them again changes nothing."""
    selector = label_selector(source.label_selector)
    own = {key: labels[key] for key in source.match_label_keys if key in labels}
    if own and not selector.nothing:
        selector = Selector({*selector.requirements, *equality_selector(own).requirements})
    return Constraint(
        source.topology_key,
        selector,
        source.max_skew,
        1 if source.min_domains is None else source.min_domains,
        (source.node_affinity_policy or HONOR) == HONOR,
        source.node_taints_policy == HONOR,
    )


# -- pod topology spread -------------------------------------------------------------------------------

DID_NOT_MATCH = unschedulable("node(s) didn't match pod topology spread constraints")
MISSING_LABEL = unresolvable("node(s) didn't match pod topology spread constraints (missing required label)")
PRE_SCORE = "PreScorePodTopologySpread"


class Notes:
    """What PreFilter counted: for each constraint the Pods by domain, and the fewest."""

    def __init__(self, counts: list[dict[str, int]]) -> None:
        self.counts = counts
        self._fewest: list[int] | None = None

    def fewest(self, number: int, constraint: Constraint) -> int:
        """The Pods in the emptiest domain; 0 as long as there are fewer domains than asked for."""
        if len(self.counts[number]) < constraint.min_domains:
            return 0
        if self._fewest is None:
            self._fewest = [min(counts.values(), default=0) for counts in self.counts]
        return self._fewest[number]

    def add(self, number: int, domain: str, amount: int) -> None:
        """Pods came or left."""
        counts = self.counts[number]
        counts[domain] = counts.get(domain, 0) + amount
        self._fewest = None

    def clone(self) -> Notes:
        """A copy to try changes on."""
        return Notes([dict(counts) for counts in self.counts])


class ScoreNotes:
    """What PreScore counted. `counts` holds the domains of feasible nodes; those of nodes are counted in Score."""

    def __init__(self, constraints: Sequence[Constraint], needs_all_keys: bool) -> None:
        self.constraints = constraints
        self.needs_all_keys = needs_all_keys
        self.ignored: set[str] = set()  # Nodes that lack a label. Only asked for membership.
        self.order: list[str] = []  # The feasible nodes, as they will be scored.
        self.counts: list[dict[str, int]] = [{} for _ in constraints]
        self.weights: list[float] = []


class PodTopologySpread(PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin):
    """Counts Pods by topology domain."""

    name = "PodTopologySpread"
    scale = Scale.OWN

    def __init__(
        self, handle: Handle, *, default_constraints: Sequence[TopologySpreadConstraint] = (),
        defaulting_type: str = SYSTEM_DEFAULTING,
    ) -> None:  # fmt: skip
        super().__init__(handle)
        self._is_systems = defaulting_type == SYSTEM_DEFAULTING
        self.defaults = DefaultConstraints(handle, None if self._is_systems else default_constraints)

    # -- Filter ---------------------------------------------------------------------------------------

    def hard_constraints(self, pod: PodInfo) -> Sequence[Constraint]:
        """The Pod's own, or the profile's if it states none of either kind; the system's are all soft."""
        if self._is_systems or pod.shape.spec.topology_spread_constraints:
            return constraints_of(pod, DO_NOT_SCHEDULE)
        return self.defaults.of(pod, DO_NOT_SCHEDULE)

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """SKIP without hard constraints."""
        constraints = self.hard_constraints(pod)
        if not constraints:
            return ALL_NODES, SKIP
        notes = Notes([{} for _ in constraints])
        for node in snapshot.nodes:
            labels = node.known.metadata.labels
            if not has_all_keys(labels, constraints):
                continue
            for number, constraint in enumerate(constraints):
                if constraint.includes(pod, node.known):
                    notes.add(number, labels[constraint.topology_key], constraint.count(node, pod.namespace))
        state.write(self.name, notes)
        return ALL_NODES, SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """SUCCESS when no constraint would be violated."""
        notes: Notes = state.read(self.name)
        labels = node.known.metadata.labels
        for number, constraint in enumerate(self.hard_constraints(pod)):
            domain = labels.get(constraint.topology_key)
            if domain is None:
                return MISSING_LABEL
            itself = constraint.selector.matches(pod.group.labels)
            skew = notes.counts[number].get(domain, 0) + itself - notes.fewest(number, constraint)
            if skew > constraint.max_skew:
                return DID_NOT_MATCH
        return SUCCESS

    def add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """What if `added` were on `node`, too?"""
        self._try(state.read(self.name), pod, added, node, 1)

    def remove_pod(self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo) -> None:
        """What if `removed` were not on `node`?"""
        self._try(state.read(self.name), pod, removed, node, -1)

    def _try(self, notes: Notes, pod: PodInfo, other: PodInfo, node: NodeInfo, amount: int) -> None:
        constraints = self.hard_constraints(pod)
        labels = node.known.metadata.labels
        if other.namespace != pod.namespace or not has_all_keys(labels, constraints):
            return
        for number, constraint in enumerate(constraints):
            if constraint.selector.matches(other.group.labels) and constraint.includes(pod, node.known):
                notes.add(number, labels[constraint.topology_key], amount)

    # -- Score ----------------------------------------------------------------------------------------

    def soft_constraints(self, pod: PodInfo) -> Sequence[Constraint]:
        """The Pod's own, or the default ones if it states none of either kind."""
        if pod.shape.spec.topology_spread_constraints:
            return constraints_of(pod, SCHEDULE_ANYWAY)
        return self.defaults.of(pod)

    def needs_all_keys(self, pod: PodInfo) -> bool:
        """By the system's constraints a node without a zone is still spread over by its name; not by others."""
        return not self._is_systems or bool(pod.shape.spec.topology_spread_constraints)

    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """SKIP without soft constraints."""
        constraints = self.soft_constraints(pod)
        if not constraints:
            return SKIP
        notes = ScoreNotes(constraints, needs_all_keys=self.needs_all_keys(pod))
        notes.order = [node.name for node in nodes]
        self._find_domains(notes, nodes)
        keys = [constraint.topology_key for constraint in constraints if constraint.topology_key != HOSTNAME]
        if any(key in node.known.metadata.labels for key in keys for node in nodes):  # Many clusters have no zones.
            self._count(notes, pod)
        state.write(PRE_SCORE, notes)
        return SUCCESS

    def _find_domains(self, notes: ScoreNotes, nodes: Sequence[NodeInfo]) -> None:
        """The domains that feasible nodes are in, and what a Pod in them weighs: more, the more there are."""
        for node in nodes:
            labels = node.known.metadata.labels
            if notes.needs_all_keys and not has_all_keys(labels, notes.constraints):
                notes.ignored.add(node.name)
                continue
            for counts, constraint in zip(notes.counts, notes.constraints, strict=True):
                if constraint.topology_key != HOSTNAME:
                    counts.setdefault(labels.get(constraint.topology_key, ""), 0)
        for counts, constraint in zip(notes.counts, notes.constraints, strict=True):
            by_node = constraint.topology_key == HOSTNAME
            notes.weights.append(math.log((len(nodes) - len(notes.ignored) if by_node else len(counts)) + 2))

    def _count(self, notes: ScoreNotes, pod: PodInfo) -> None:
        """The Pods in these domains, on all nodes that count."""
        for node in self.handle.snapshot.nodes:
            labels = node.known.metadata.labels
            if notes.needs_all_keys and not has_all_keys(labels, notes.constraints):
                continue
            for counts, constraint in zip(notes.counts, notes.constraints, strict=True):
                domain = labels.get(constraint.topology_key, "")
                if domain in counts and constraint.includes(pod, node.known):
                    counts[domain] += constraint.count(node, pod.namespace)

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """The weighted number of Pods in the node's domains. `maxSkew` waters differences down."""
        notes: ScoreNotes = state.read(PRE_SCORE)
        if node.name in notes.ignored:
            return 0
        labels = node.known.metadata.labels
        total = 0.0
        for constraint, counts, weight in zip(notes.constraints, notes.counts, notes.weights, strict=True):
            domain = labels.get(constraint.topology_key)
            if domain is None:
                continue
            by_node = constraint.topology_key == HOSTNAME
            count = constraint.count(node, pod.namespace) if by_node else counts[domain]
            total += count * weight + (constraint.max_skew - 1)
        return round_half_away(total)

    def normalize(self, state: CycleState, pod: PodInfo, scores: list[int]) -> list[int]:
        """The fewest become 100; a node that lacks a label gets 0."""
        notes: ScoreNotes = state.read(PRE_SCORE)
        is_ignored = [name in notes.ignored for name in notes.order]
        eligible = [score for score, ignored in zip(scores, is_ignored, strict=True) if not ignored]
        highest = max(eligible, default=0)
        lowest = min(eligible, default=0)

        def scaled(score: int) -> int:
            return NODE_SCORE_MAX * (highest + lowest - score) // highest if highest else NODE_SCORE_MAX

        return [0 if ignored else scaled(score) for score, ignored in zip(scores, is_ignored, strict=True)]

    # -- the queue ------------------------------------------------------------------------------------

    def events(self) -> Sequence[EventWithHint]:
        """Pods that are counted came, went or changed; nodes came, went or changed labels or taints."""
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
        """A Pod that is counted came or went, or became or ceased to be one; or the Pod itself is not any more."""
        other: PodInfo = old if new is None else new
        constraints = self.hard_constraints(pod)

        def is_counted(one: PodInfo) -> bool:
            return any(constraint.selector.matches(one.group.labels) for constraint in constraints)

        if other.uid == pod.uid:
            return not is_counted(new) or not is_counted(old)
        if other.namespace != pod.namespace:
            return False
        return is_counted(other) if old is None or new is None else is_counted(old) != is_counted(new)

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """A node that counts came or went, or moved to another domain."""
        constraints = self.hard_constraints(pod)

        def counts(node: Node | None) -> bool:
            return node is not None and has_all_keys(node.metadata.labels, constraints)

        if counts(old) and counts(new):
            keys = [constraint.topology_key for constraint in constraints]
            moved = any(old.metadata.labels[key] != new.metadata.labels[key] for key in keys)
            return moved or old.spec.taints != new.spec.taints
        return counts(old) or counts(new)

    def is_schedulable_after_toleration(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """The Pod bears more taints now, so that more nodes may count."""
        honors = any(constraint.honors_taints for constraint in self.hard_constraints(pod))
        return isinstance(new, PodInfo) and new.uid == pod.uid and honors


def round_half_away(number: float) -> int:
    """As Go's math.Round: halves away from zero. The number is not negative."""
    whole = math.floor(number)
    return whole + (number - whole >= 0.5)
