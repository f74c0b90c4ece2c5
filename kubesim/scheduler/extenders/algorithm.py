"""The scheduling algorithm with extenders: the usual steps, with extender calls between them.

The calls are asynchronous, so the cluster may change during an attempt.

Upstream: `findNodesThatPassExtenders`, `prioritizeNodes` and `extendersBinding` in pkg/scheduler/schedule_one.go, and
`callExtenders` in pkg/scheduler/framework/preemption.
"""

from collections import Counter
from collections.abc import Sequence

from kubesim.scheduler.algorithm import ScheduleResult, SchedulingAlgorithm, prioritize_nodes
from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.extenders.config import ExtenderError
from kubesim.scheduler.extenders.extender import NAME, Extender
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Diagnosis, Preemption
from kubesim.scheduler.framework.runtime import NO_SCORES, Framework
from kubesim.scheduler.framework.status import SUCCESS, Code, Status, failed, unresolvable, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.default_preemption import placement_found
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.selection import best_candidates


class Extenders:
    """The extenders of a scheduler, in the order in which they are called: ignorable ones last."""

    def __init__(self, extenders: Sequence[Extender]) -> None:
        self._all = sorted(extenders, key=lambda extender: extender.config.ignorable)

    def __len__(self) -> int:
        return len(self._all)

    async def schedule(self, algorithm: SchedulingAlgorithm, framework: Framework, pod: PodInfo) -> ScheduleResult:
        """Selects a node for `pod`. Raises ExtenderError if the filter call of a non-ignorable extender fails."""
        state = CycleState()
        diagnosis = Diagnosis()
        narrowed, rejected = algorithm.pre_filter(framework, state, pod)
        if rejected is not None:
            return rejected
        nominated = pod.nominated_node_name
        if nominated and algorithm.evaluate_nominated_node(framework, state, pod, nominated) is not None:
            node = algorithm.snapshot.nodes[algorithm.snapshot.index[nominated]]
            if await self._find_nodes_that_pass_extenders(pod, [node], diagnosis):
                return ScheduleResult(
                    nominated, Evaluation([algorithm.snapshot.index[nominated]], [], 1, Diagnosis, dict), state
                )
        indices, diagnosis = algorithm.find_nodes_that_fit_pod(framework, state, pod, narrowed)
        evaluated = len(indices) + len(diagnosis.node_to_status)
        algorithm.advance_start_index(evaluated)
        found = [algorithm.snapshot.nodes[position] for position in indices]
        nodes = await self._find_nodes_that_pass_extenders(pod, found, diagnosis)
        if len(nodes) != len(found):
            diagnosis.unschedulable_plugins[NAME] = None
        scores = prioritize_nodes(framework, state, pod, nodes) if len(nodes) > 1 else NO_SCORES
        totals = await self._add_scores(pod, nodes, scores.totals)
        index = algorithm.snapshot.index  # Nodes may have been deleted during the calls.
        left = [number for number, node in enumerate(nodes) if node.name in index]

        def plugin_scores(position: int) -> dict[str, int]:
            place = next(number for number in left if index[nodes[number].name] == position)
            return scores.at(place) | {"an extender": totals[place] - scores.totals[place]}

        evaluation = Evaluation(
            [index[nodes[number].name] for number in left],
            [totals[number] for number in left] if totals else [],
            evaluated,
            lambda: diagnosis,
            lambda: Counter(diagnosis.node_to_status.values()),
            plugin_scores,
        )
        if not left:
            return ScheduleResult("", evaluation, state, diagnosis)
        return ScheduleResult(
            algorithm.snapshot.nodes[algorithm.select_host(evaluation, pod.uid)].name, evaluation, state
        )

    async def preempt(
        self, state: CycleState, pod: PodInfo, nodes: dict[str, NodeInfo], nominated: str | None, status: Status
    ) -> tuple[str | None, Status]:
        """Lets the extenders narrow the preemption candidates, then selects the best remaining one."""
        plan: Preemption | None = state.read(Preemption.KEY) if status.code is Code.SUCCESS else None
        interested = [each for each in self._all if each.config.preempt_verb and each.is_interested(pod)]
        if plan is None or not plan.candidates or not interested:
            return nominated, status
        candidates = list(plan.candidates)
        state.write(Preemption.KEY, None)
        for extender in interested:
            try:
                candidates = await extender.preempt(pod, candidates, nodes)
            except ExtenderError as error:
                if not extender.config.ignorable:
                    return None, failed(f"preemption: {error}")
            if not candidates:
                return None, unschedulable("preemption: no candidate node for preemption")
        best = best_candidates(candidates)
        as_good = tuple((candidate.node, candidate.victims) for candidate in best)
        state.write(Preemption.KEY, Preemption(best[0].node, best[0].victims, as_good, tuple(candidates)))
        return best[0].node, placement_found(best[0])

    async def bind(self, pod: PodInfo, node: str) -> Status | None:
        """Binds the Pod through an extender. Returns None if no extender handles it, so that Bind plugins run."""
        for extender in self._all:
            if not extender.config.bind_verb or not extender.is_interested(pod):
                continue
            try:
                await extender.bind(pod, node)
            except ExtenderError as error:
                if extender.config.ignorable:
                    continue
                return failed(str(error))
            return SUCCESS
        return None

    async def _find_nodes_that_pass_extenders(
        self, pod: PodInfo, nodes: list[NodeInfo], diagnosis: Diagnosis
    ) -> list[NodeInfo]:
        for extender in self._all:
            if not nodes:
                break
            if not extender.is_interested(pod):
                continue
            try:
                result = await extender.filter(pod, nodes)
            except ExtenderError:
                if extender.config.ignorable:
                    continue
                raise
            for node in nodes:
                if node.name in result.unresolvable:
                    diagnosis.node_to_status[node.name] = unresolvable(result.unresolvable[node.name])
                elif node.name in result.failed:
                    diagnosis.node_to_status[node.name] = unschedulable(result.failed[node.name])
            nodes = result.nodes
        return nodes

    async def _add_scores(self, pod: PodInfo, nodes: Sequence[NodeInfo], totals: list[int]) -> list[int]:
        """Adds the extenders' scores to the totals. A failed call is ignored."""
        for extender in self._all:
            if not totals or not extender.is_interested(pod):
                continue
            try:
                scores = await extender.prioritize(pod, nodes)
            except ExtenderError:
                continue
            totals = [total + scores.get(node.name, 0) for node, total in zip(nodes, totals, strict=True)]
        return totals
