"""Selects a node for one Pod: filters the nodes, scores the feasible ones, and picks the highest score.

In a large cluster the search stops once it has found enough feasible nodes (`percentageOfNodesToScore`). The next Pod's
search starts where this one stopped, so that all nodes are considered over time. Ties are broken randomly.

The code is synchronous, and has no side effects except on the random stream and the start index.
`extenders/algorithm.py` combines the same steps with calls to extenders.

Upstream: pkg/scheduler/schedule_one.go.
"""

import sys
from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import TYPE_CHECKING

import msgspec

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Diagnosis
from kubesim.scheduler.framework.runtime import NO_SCORES, Framework, PreFilterOutcome, Scores
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

if TYPE_CHECKING:
    from kubesim.scheduler.columns import ColumnStore

MIN_FEASIBLE_NODES = 100
MIN_PERCENTAGE = 5
NODES_PER_PERCENT = 125  # The default percentage starts at 50 and drops by one for every 125 nodes.
COLUMNS_MIN_NODES = 65  # With fewer nodes, the normal path is faster than importing numpy and updating arrays.
NEVER = sys.maxsize


class ScheduleResult(msgspec.Struct):
    """The result of scheduling one Pod: the selected node, or "" and a diagnosis."""

    node: str
    evaluation: Evaluation | None
    state: CycleState
    diagnosis: Diagnosis | None = None


class SchedulingAlgorithm:
    """Selects nodes for Pods. All profiles share one instance and its snapshot."""

    def __init__(
        self,
        snapshot: Snapshot,
        random: Random,
        *,
        percentage_of_nodes_to_score: int = 0,
        recorded_node: Callable[[str], str] = lambda _: "",
        extenders_filter_or_score: bool = False,
    ) -> None:
        self.snapshot = snapshot
        self.next_start_index = 0
        self.columns_min_nodes = COLUMNS_MIN_NODES
        self.extenders_filter_or_score = extenders_filter_or_score
        self._random = random
        self._recorded_node = recorded_node  # Pod UID → its node in a replayed recording.
        self._percentage = percentage_of_nodes_to_score
        self._columns: dict[str, ColumnStore] = {}

    def schedule_pod(self, framework: Framework, pod: PodInfo) -> ScheduleResult:
        """Selects a node for `pod` from the current snapshot. If none fits, the result has a diagnosis."""
        state = CycleState()
        # In large clusters, cached per-node results give the same evaluation faster. Skip this on a first reading.
        evaluation = self._try_fast_path(framework, state, pod)
        if evaluation is None:
            narrowed, rejected = self.pre_filter(framework, state, pod)
            if rejected is not None:
                return rejected
            # A Pod that preempted others tries the node of its victims first.
            nominated = pod.nominated_node_name
            if nominated and (on_nominated := self.evaluate_nominated_node(framework, state, pod, nominated)):
                return ScheduleResult(nominated, on_nominated, state)
            evaluation = self._filter_and_score(framework, state, pod, narrowed)
        self.advance_start_index(evaluation.evaluated)
        if not len(evaluation.feasible):
            return ScheduleResult("", evaluation, state, evaluation.diagnose())
        host = self.snapshot.nodes[self.select_host(evaluation, pod.uid)]
        return ScheduleResult(host.name, evaluation, state)

    def num_feasible_nodes_to_find(self, nodes: int, percentage: int | None = None) -> int:
        """The number of feasible nodes at which the search stops. A profile may override `percentage`."""
        if nodes < MIN_FEASIBLE_NODES:
            return nodes
        percentage = self._percentage if percentage is None else percentage
        percentage = percentage or max(50 - nodes // NODES_PER_PERCENT, MIN_PERCENTAGE)
        return max(nodes * percentage // 100, MIN_FEASIBLE_NODES)

    def _num_nodes_to_find(self, framework: Framework, nodes: int) -> int:
        """The search limit for a profile. If nothing scores nodes, the first feasible node is enough."""
        if not framework.scores and not self.extenders_filter_or_score:
            return 1
        return self.num_feasible_nodes_to_find(nodes, framework.percentage_of_nodes_to_score)

    def pre_filter(
        self, framework: Framework, state: CycleState, pod: PodInfo
    ) -> tuple[PreFilterOutcome, ScheduleResult | None]:
        """Runs the PreFilter plugins. Also returns the final result if one of them rejects the Pod."""
        narrowed = framework.run_pre_filter_plugins(state, pod, self.snapshot)
        if narrowed.status is SUCCESS:
            return narrowed, None
        diagnosis = Diagnosis(
            absent_nodes_status=narrowed.status,
            pre_filter_message=narrowed.status.message,
            unschedulable_plugins=dict.fromkeys(narrowed.narrowed_by),
        )
        diagnosis.add_plugin_status(narrowed.status)
        return narrowed, ScheduleResult("", None, state, diagnosis)

    def find_nodes_that_fit_pod(
        self, framework: Framework, state: CycleState, pod: PodInfo, narrowed: PreFilterOutcome
    ) -> tuple[list[int], Diagnosis]:
        """Runs the Filter plugins. Returns the indices of the feasible nodes, and why the others were rejected."""
        diagnosis = Diagnosis()
        candidates = self._candidate_nodes(narrowed, diagnosis)
        feasible = self._find_nodes_that_pass_filters(framework, state, pod, candidates, diagnosis)
        return feasible, diagnosis

    def _candidate_nodes(self, narrowed: PreFilterOutcome, diagnosis: Diagnosis) -> Sequence[int]:
        """The indices of all nodes, unless PreFilter plugins have named some. Then `diagnosis` rejects the others."""
        snapshot = self.snapshot
        if narrowed.node_names is None:
            return range(len(snapshot))
        reason = f"node(s) didn't satisfy plugin(s) [{' '.join(sorted(narrowed.narrowed_by))}]"
        diagnosis.absent_nodes_status = unresolvable(reason)
        diagnosis.unschedulable_plugins = dict.fromkeys(narrowed.narrowed_by)
        return sorted(snapshot.index[name] for name in narrowed.node_names if name in snapshot.index)

    def advance_start_index(self, evaluated: int) -> None:
        """Makes the next search start where this one stopped."""
        self.next_start_index = (self.next_start_index + evaluated) % len(self.snapshot)

    def _filter_and_score(
        self, framework: Framework, state: CycleState, pod: PodInfo, narrowed: PreFilterOutcome
    ) -> Evaluation:
        """The normal path: filters and scores the nodes one at a time."""
        feasible, diagnosis = self.find_nodes_that_fit_pod(framework, state, pod, narrowed)
        evaluated = len(feasible) + len(diagnosis.node_to_status)
        nodes = [self.snapshot.nodes[index] for index in feasible]
        # A single feasible node needs no score.
        scores = prioritize_nodes(framework, state, pod, nodes) if len(nodes) > 1 else NO_SCORES

        def rejections() -> Mapping[Status, int]:
            counts: dict[Status, int] = {}
            for status in diagnosis.node_to_status.values():
                counts[status] = counts.get(status, 0) + 1
            return counts

        def plugin_scores(index: int) -> Mapping[str, int]:
            return scores.at(feasible.index(index))

        return Evaluation(feasible, scores.totals, evaluated, lambda: diagnosis, rejections, plugin_scores)

    def evaluate_nominated_node(
        self, framework: Framework, state: CycleState, pod: PodInfo, name: str
    ) -> Evaluation | None:
        """Tries the nominated node first: if the Pod fits there, no other node is evaluated."""
        index = self.snapshot.index.get(name)
        if index is None:
            return None
        if framework.run_filter_plugins_with_nominated_pods(state, pod, self.snapshot.nodes[index]) is not SUCCESS:
            return None
        return Evaluation([index], [], 1, Diagnosis, dict)

    def _find_nodes_that_pass_filters(
        self, framework: Framework, state: CycleState, pod: PodInfo, candidates: Sequence[int], diagnosis: Diagnosis
    ) -> list[int]:
        nodes = self.snapshot.nodes
        count = len(candidates)
        wanted = self._num_nodes_to_find(framework, count)
        feasible: list[int] = []
        run_filters = framework.run_filter_plugins
        if len(framework.nominator):  # Resources that preemptors are waiting for count as used.
            run_filters = framework.run_filter_plugins_with_nominated_pods
        for step in range(count):
            index = candidates[(self.next_start_index + step) % count]
            status = run_filters(state, pod, nodes[index])
            if status is SUCCESS:
                feasible.append(index)
                if len(feasible) == wanted:
                    break
            else:
                diagnosis.add(nodes[index].name, status)
        return feasible

    def select_host(self, evaluation: Evaluation, uid: str) -> int:
        """Returns the index of the node with the highest total score. Ties are broken randomly."""
        feasible = evaluation.feasible
        # When a recording of a real scheduler is replayed, its choice replaces the random one.
        recorded = self.snapshot.index.get(self._recorded_node(uid))
        if recorded is not None and recorded in feasible:
            return recorded
        if not len(evaluation.totals):
            return feasible[0]
        ties = evaluation.best()
        if len(ties) == 1:
            return feasible[ties[0]]
        return feasible[ties[self._random.randrange(len(ties))]]

    def _try_fast_path(self, framework: Framework, state: CycleState, pod: PodInfo) -> Evaluation | None:
        """Evaluates the Pod with `kubesim.scheduler.columns`. Returns None if the normal path must be used."""
        nodes = len(self.snapshot)
        if nodes < self.columns_min_nodes or pod.nominated_node_name:
            return None
        store = self._columns.get(framework.profile)
        if store is None:
            try:
                from kubesim.scheduler.columns import ColumnStore
            except ModuleNotFoundError:  # numpy is optional. The normal path gives the same results.
                self.columns_min_nodes = NEVER
                return None
            store = self._columns[framework.profile] = ColumnStore(framework, self.snapshot)
        start = self.next_start_index % nodes  # Nodes may have been deleted since the last search.
        evaluation = store.evaluate(pod, start, self._num_nodes_to_find(framework, nodes))
        if evaluation is not None and not len(evaluation.feasible):
            # The fast path skips PreFilter, but preemption reads its state.
            framework.run_pre_filter_plugins(state, pod, self.snapshot)
        return evaluation


def prioritize_nodes(framework: Framework, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Scores:
    """Runs the PreScore and Score plugins, and returns the scores of each node."""
    framework.run_pre_score_plugins(state, pod, nodes)
    return framework.run_score_plugins(state, pod, nodes)
