"""Compiles a Pod's topology spread constraints, and builds the default constraints for Pods without any.

By default, a Pod that belongs to a Service, ReplicationController, ReplicaSet or StatefulSet gets two soft constraints,
which spread it over nodes and zones.

Upstream: pkg/scheduler/framework/plugins/podtopologyspread/common.go and plugin.go, and plugins/helper/spread.go.
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence

import msgspec

from kubesim.api.resources import REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICES, STATEFUL_SETS, Resource
from kubesim.api.selectors import Selector, equality_selector, label_selector
from kubesim.api.services import ZONE
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.api.views.core_affinity import TopologySpreadConstraint
from kubesim.scheduler.framework.interface import (
    Handle,
)
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.node_affinity import compiled_affinity
from kubesim.scheduler.plugins.taints import find_matching_untolerated_taint, is_hard_effect
from kubesim.scheduler.pod_group import PodGroup
from kubesim.scheduler.pod_info import PodInfo

DO_NOT_SCHEDULE = "DoNotSchedule"
SCHEDULE_ANYWAY = "ScheduleAnyway"
SYSTEM_DEFAULTING = "System"
HONOR = "Honor"
HOSTNAME = "kubernetes.io/hostname"
CACHE_SIZE_MAX = 1024


class Constraint(msgspec.Struct, frozen=True):
    """A compiled topology spread constraint."""

    topology_key: str
    selector: Selector
    max_skew: int
    min_domains: int = 1
    honors_affinity: bool = True
    honors_taints: bool = False

    def counts(self, group: PodGroup, namespace: str) -> bool:
        """Whether the group's Pods match the constraint. Terminating Pods do not."""
        return not group.terminating and group.namespace == namespace and group.is_selected_by(self.selector)

    def count(self, node: NodeInfo, namespace: str) -> int:
        """The number of matching Pods on the node. As upstream, an empty selector matches none."""
        if not self.selector.requirements:
            return 0
        counted = 0
        selector = self.selector
        for group, count in node.groups.items():
            if group.is_selected_by(selector) and not group.terminating and group.namespace == namespace:
                counted += count
        return counted

    def includes(self, pod: PodInfo, node: Node) -> bool:
        """Whether the node is eligible under `nodeAffinityPolicy` and `nodeTaintsPolicy`."""
        if self.honors_affinity and not compiled_affinity(pod).matches(node):
            return False
        return (
            not self.honors_taints
            or find_matching_untolerated_taint(node.spec.taints, pod.pod.spec.tolerations, is_hard_effect) is None
        )


SYSTEM_DEFAULTS = (
    TopologySpreadConstraint(topology_key=HOSTNAME, when_unsatisfiable=SCHEDULE_ANYWAY, max_skew=3),
    TopologySpreadConstraint(topology_key=ZONE, when_unsatisfiable=SCHEDULE_ANYWAY, max_skew=5),
)


def constraints_of(pod: PodInfo, action: str) -> Sequence[Constraint]:
    """The Pod's constraints for one `whenUnsatisfiable` action, cached by shape and `matchLabelKeys` values."""
    cache: dict[Hashable, Sequence[Constraint]] = pod.shape.memo.setdefault("PodTopologySpread", {})
    wanted = pod.shape.spec.topology_spread_constraints
    labels = pod.pod.metadata.labels
    key = (action, *(labels.get(name) for source in wanted for name in source.match_label_keys))
    found = cache.get(key)
    if found is None:
        found = cache[key] = tuple(_compile(source, labels) for source in wanted if source.when_unsatisfiable == action)
    return found


def has_all_keys(labels: Mapping[str, str], constraints: Iterable[Constraint]) -> bool:
    """Whether the node has the topology keys of all constraints. Other nodes are not counted."""
    return all(constraint.topology_key in labels for constraint in constraints)


class DefaultConstraints:
    """The constraints for Pods that have none: the system defaults, unless others are configured."""

    def __init__(self, handle: Handle, constraints: Sequence[TopologySpreadConstraint] | None = None) -> None:
        sources = SYSTEM_DEFAULTS if constraints is None else constraints
        self._templates: dict[str, tuple[Constraint, ...]] = {
            action: tuple(_compile(source, {}) for source in sources if source.when_unsatisfiable == action)
            for action in (DO_NOT_SCHEDULE, SCHEDULE_ANYWAY)
        }
        self._services = handle.informer(SERVICES)
        owners: tuple[Resource, ...] = (REPLICATION_CONTROLLERS, REPLICA_SETS, STATEFUL_SETS)
        self._cache: dict[tuple[PodGroup, str, str], tuple[int, object, Sequence[Constraint]]] = {}
        self._owners = {(row.api_version, row.kind): handle.informer(row) for row in owners}

    def of(self, pod: PodInfo, action: str = SCHEDULE_ANYWAY) -> Sequence[Constraint]:
        """The default constraints for one action. A Pod without a Service or a controller gets none."""
        if not self._templates[action]:
            return ()
        owner = self._owner(pod)
        wanted = owner.object["spec"].get("selector") if owner is not None else None
        if owner is None and not len(self._services):
            return ()
        key = (pod.group, owner.object["kind"] if owner is not None else "", action)
        known = self._cache.get(key)
        if known is None or known[0] != self._services.revision or known[1] != wanted:
            if len(self._cache) >= CACHE_SIZE_MAX:
                del self._cache[next(iter(self._cache))]
            known = self._cache[key] = (
                self._services.revision,
                wanted,
                self._build_default_constraints(pod, owner, action),
            )
        return known[2]

    def _owner(self, pod: PodInfo) -> Stored | None:
        """The Pod's controller, if it is a ReplicationController, ReplicaSet or StatefulSet."""
        for reference in pod.pod.metadata.owner_references:
            if reference.controller:
                informer = self._owners.get((reference.api_version, reference.kind))
                return informer.get(f"{pod.namespace}/{reference.name}") if informer is not None else None
        return None

    def _build_default_constraints(self, pod: PodInfo, owner: Stored | None, action: str) -> Sequence[Constraint]:
        """Builds constraints that select the Pods of the same Services and the same controller."""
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
    """Compiles a constraint. The API server may have merged `matchLabelKeys` already; merging twice is harmless."""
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
