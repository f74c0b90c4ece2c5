"""NodeResourcesFit: filters out nodes with insufficient resources, and scores the others by their free resources.

Filter compares the Pod's requests with the node's allocatable resources minus the requests of its Pods. Extended
resources can be left to an extender (`ignoredResources`).

By default, Score prefers the node with the most unrequested CPU and memory (LeastAllocated). Other strategies are in
`kubesim.scheduler.plugins.resource_strategies`. For scoring, containers without requests count with small defaults, so
that their Pods are spread too.

Upstream: pkg/scheduler/framework/plugins/noderesources/fit.go. It lists a node's reasons in a fixed order, not in that
of the requests, and its Score ignores the incoming Pod's Pod-level requests.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin, Handle, ScorePlugin
from kubesim.scheduler.framework.status import SUCCESS, Code, Status
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.resource_strategies import (
    DEFAULT_STRATEGY,
    ScoringStrategy,
    least_requested,
    strategy_scorer,
)
from kubesim.scheduler.pod_info import CPU, MEMORY, PODS_RESOURCE, PodInfo, amounts, is_extended

TOO_MANY_PODS = "Too many pods"


class NodeResourcesFit(FilterPlugin, ScorePlugin):
    """Compares a Pod's resource requests with a node's free resources."""

    name = "NodeResourcesFit"
    node_local = True

    def __init__(
        self,
        handle: Handle,
        *,
        scoring_strategy: ScoringStrategy = DEFAULT_STRATEGY,
        ignored_resources: Sequence[str] = (),
        ignored_resource_groups: Sequence[str] = (),
    ) -> None:
        super().__init__(handle)
        self.strategy = scoring_strategy
        self._score = None if scoring_strategy == DEFAULT_STRATEGY else strategy_scorer(scoring_strategy)
        self._ignored_resources = frozenset(ignored_resources)
        self._ignored_groups = frozenset(ignored_resource_groups)
        self.ignores_some = bool(self._ignored_resources or self._ignored_groups)

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS, or a rejection that lists each insufficient resource."""
        reasons: list[str] = []
        code = Code.UNSCHEDULABLE
        if len(node.pods) + 1 > node.allowed_pods:
            reasons.append(TOO_MANY_PODS)
        allocatable = node.allocatable
        requested = node.requested
        for resource, request in pod.shape.requests.items():
            capacity = allocatable.get(resource, 0)
            # Only requests count here. The scheduler never looks at limits or at actual usage.
            free = capacity - requested.get(resource, 0)
            if request and request > free and not self.is_ignored(resource):
                reasons.append(f"Insufficient {resource}")
                if request > capacity:  # The Pod would not fit on the empty node either, so preemption cannot help.
                    code = Code.UNSCHEDULABLE_AND_UNRESOLVABLE
        return Status(code, tuple(reasons)) if reasons else SUCCESS

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """By default, the average percentage of CPU and memory that would remain free."""
        if self._score is not None:
            return self._score(pod.shape, node)
        total = weights = 0
        cpu = node.allocatable.get(CPU, 0)
        memory = node.allocatable.get(MEMORY, 0)
        if cpu:
            total += least_requested(node.non_zero_cpu + pod.shape.non_zero_cpu, cpu)
            weights += 1
        if memory:
            total += least_requested(node.non_zero_memory + pod.shape.non_zero_memory, memory)
            weights += 1
        return total // weights if weights else 0

    def is_ignored(self, resource: str) -> bool:
        """Whether the configuration ignores this resource; only extended ones can be ignored."""
        if not self.ignores_some or not is_extended(resource):
            return False
        return resource in self._ignored_resources or resource.split("/")[0] in self._ignored_groups

    def events(self) -> Sequence[EventWithHint]:
        """Registers for Pods that are deleted or scaled down, and for nodes that are added or resized."""
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE),
            EventWithHint(ClusterEvent.ASSIGNED_POD_SCALE_DOWN, self.is_schedulable_after_scale_down),
            EventWithHint(ClusterEvent.POD_SCALE_DOWN, self.is_schedulable_after_scale_down),
            EventWithHint(ClusterEvent.NODE_ADD, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.NODE_ALLOCATABLE, self.is_schedulable_after_node_change),
        )

    def is_schedulable_after_scale_down(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if this Pod was scaled down, or another Pod released a resource that this one requests."""
        assert isinstance(old, PodInfo)
        assert isinstance(new, PodInfo)
        if new.uid == pod.uid:
            return True
        before = old.shape.requests
        after = new.shape.requests
        return any(before.get(name, 0) > after.get(name, 0) for name, request in pod.shape.requests.items() if request)

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the Pod would fit on the empty node, and the node is new or has more of a needed resource."""
        assert isinstance(new, Node)
        allocatable = amounts(new.status.allocatable)
        requests = {
            name: request for name, request in pod.shape.requests.items() if request and not self.is_ignored(name)
        }
        if allocatable.get(PODS_RESOURCE, 0) < 1 or any(
            request > allocatable.get(name, 0) for name, request in requests.items()
        ):
            return False
        if old is None:
            return True
        before = amounts(old.status.allocatable)
        return any(allocatable.get(name, 0) > before.get(name, 0) for name in (*requests, PODS_RESOURCE))
