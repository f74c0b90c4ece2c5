"""The preemption dry run: finds the victims on each node where preemption may help.

All lower-priority Pods are removed from a copy of the node. If the preemptor then fits, they are added back one at a
time: first those whose eviction would violate a PodDisruptionBudget, then the others, each in order of importance. A
Pod is reprieved (spared) if the preemptor still fits with it. The rest are the victims.

Upstream: `SelectVictimsOnNode` in pkg/scheduler/framework/plugins/defaultpreemption, and `DryRunPreemption` in
pkg/scheduler/framework/preemption.
"""

from collections.abc import Sequence
from typing import ClassVar

import msgspec

from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Filters, PluginError
from kubesim.scheduler.framework.status import SUCCESS, Code, Status, failed, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.budgets import Budget, filter_victims_with_pdb_violation
from kubesim.scheduler.preemption.importance import (
    sort_by_importance,
)

NO_VICTIMS = unresolvable("No preemption victims found for incoming pod")


class Candidate(msgspec.Struct, frozen=True):
    """A node on which the Pod fits once `victims` (most important first) are evicted.

    `spared` are the reprieved lower-priority Pods. `violations` counts the victims whose eviction violates a
    PodDisruptionBudget. `protected` are the Pods that would violate one if all lower-priority Pods were evicted.
    """

    node: str
    victims: tuple[PodInfo, ...]
    spared: tuple[PodInfo, ...] = ()
    violations: int = 0
    protected: tuple[PodInfo, ...] = ()


class DryRun(msgspec.Struct):
    """The result of the dry run: the candidates, those without PDB violations first, and the other nodes' statuses.

    It is stored in the cycle state under `KEY`, for explanations. The search started at index `offset` among
    `potential_nodes` nodes.
    """

    KEY: ClassVar[str] = "dry run"

    candidates: list[Candidate]
    statuses: dict[str, Status]
    potential_nodes: int = 0
    offset: int = 0
    budgets: Sequence[Budget] = ()

    @property
    def error(self) -> str:
        """The distinct errors on all nodes as one message, or ""."""
        errors = dict.fromkeys(status.message for status in self.statuses.values() if status.code is Code.ERROR)
        message = ", ".join(errors)
        return f"[{message}]" if len(errors) > 1 else message


class CachedResult(msgspec.Struct, frozen=True):
    """The result of the dry run on one node, with the node and its nominated Pods at that time."""

    node: NodeInfo
    generation: int
    renewals: int
    nominated: Sequence[PodInfo]
    result: Candidate | Status


Memo = dict[str, CachedResult]  # By node name, for one Pod shape and priority.


class VictimSearch:
    """Runs the dry run for one preemptor, on copies of the nodes.

    `memo` caches results for Pods of the same shape and priority. It is None if results depend on other nodes.
    """

    def __init__(
        self, filters: Filters, state: CycleState, pod: PodInfo, budgets: Sequence[Budget], memo: Memo | None = None
    ) -> None:
        self._memo = memo
        self._filters = filters
        self._state = state
        self._pod = pod
        self._budgets = budgets

    def run(self, nodes: Sequence[NodeInfo], offset: int, wanted: int) -> DryRun:
        """Evaluates `nodes` from `offset` until it has `wanted` candidates, at least one without PDB violations."""
        non_violating: list[Candidate] = []
        violating: list[Candidate] = []
        statuses: dict[str, Status] = {}
        for step in range(len(nodes)):
            node = nodes[(offset + step) % len(nodes)]
            found = self._try_node(node)
            if isinstance(found, Status):
                statuses[node.name] = found
                continue
            if found.violations:
                violating.append(found)
            else:
                non_violating.append(found)
            if non_violating and len(non_violating) + len(violating) >= wanted:
                break
        return DryRun(non_violating[:wanted] + violating[:wanted], statuses, len(nodes), offset, self._budgets)

    def _try_node(self, node: NodeInfo) -> Candidate | Status:
        """Calls `select_victims_on_node`, with caching. A plugin error affects only this node."""
        memo = self._memo
        nominated = self._filters.nominated_pods_for_node(node.name)
        if self._pod in nominated:
            memo = None  # The Pod's own nomination counts only against other Pods of its shape.
        if memo is not None and (known := memo.get(node.name)) is not None and _is_still_valid(known, node, nominated):
            return known.result
        try:
            result = self.select_victims_on_node(node)
            if memo is not None:
                memo[node.name] = CachedResult(node, node.generation, node.renewals, nominated, result)
            return result
        except PluginError as error:
            return failed(str(error))

    def select_victims_on_node(self, node: NodeInfo) -> Candidate | Status:
        """Selects the victims on one node, or returns why preemption cannot help there."""
        priority = self._pod.priority
        lower = [pod for pod in node.pods.values() if pod.priority < priority]
        if not lower:
            return NO_VICTIMS
        node_copy = node.clone()
        state = self._state.clone()
        for pod in lower:
            self._remove(state, pod, node_copy)
        status = self._fits(state, node_copy)
        if status is not SUCCESS:
            return status
        violating, others = filter_victims_with_pdb_violation(sort_by_importance(lower), self._budgets)
        spared: list[PodInfo] = []
        victims: list[PodInfo] = []
        violations = 0
        for number, pod in enumerate((*violating, *others)):
            self._add(state, pod, node_copy)
            if self._fits(state, node_copy) is SUCCESS:
                spared.append(pod)
                continue
            self._remove(state, pod, node_copy)
            victims.append(pod)
            if number < len(violating):
                violations += 1
        if not victims:  # All Filter plugins accept the node, which an extender or a PreFilter plugin had rejected.
            return failed(f'expected at least one victim pod on node "{node.name}"')
        if violating and others:
            victims = sort_by_importance(victims)
        return Candidate(node.name, tuple(victims), tuple(spared), violations, tuple(violating))

    def _fits(self, state: CycleState, node: NodeInfo) -> Status:
        return self._filters.run_filter_plugins_with_nominated_pods(state, self._pod, node)

    def _add(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> None:
        node.add_pod(pod)
        self._filters.run_pre_filter_extension_add_pod(state, self._pod, pod, node)

    def _remove(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> None:
        node.remove_pod(pod.uid)
        self._filters.run_pre_filter_extension_remove_pod(state, self._pod, pod, node)


def _is_still_valid(known: CachedResult, node: NodeInfo, nominated: Sequence[PodInfo]) -> bool:
    """Whether a cached result still holds: node, nominated Pods and the Pods' own revisions are the same."""
    return (
        known.node is node
        and known.generation == node.generation
        and known.renewals == node.renewals
        and known.nominated == nominated
    )
