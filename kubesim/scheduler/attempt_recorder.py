"""Records each scheduling attempt in the trace, with enough detail to explain it later.

The full table of nodes and plugins is expensive. It is computed immediately only if a trace file, Pod annotations
or the dashboard need it. Otherwise `kubesim.scheduler.explain.past_attempt` rebuilds it on demand from the record,
which has the Pod and Node revisions that the scheduler had `seen` and the index at which the search started.
"""

from collections.abc import Mapping
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import PODS
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.scheduler.algorithm import ScheduleResult, SchedulingAlgorithm
from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.plugins.registry import is_built_in
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import DryRun
from kubesim.scheduler.queue.queued_pod import QueuedPod
from kubesim.scheduler.snapshot import Snapshot
from kubesim.sim import NANOSECONDS_PER_SECOND, Trace

if TYPE_CHECKING:  # Imported lazily: only explanations need these modules.
    from kubesim.scheduler.explain import Explanation

DETAIL = "scheduling_attempt"  # In `trace.details`: every attempt gets its table.
SAMPLED_DETAIL = "scheduling_attempt_sample"  # In `trace.details`: attempts get their tables while that is cheap.
SAMPLED_NODES_PER_SECOND = 1000

EVENT = "scheduling_attempt"
NODES_SHOWN_MAX = 10


class ExplainedAttempt(msgspec.Struct, frozen=True):
    """The explanation of one attempt."""

    table: dict[str, Any]
    explanation: Explanation
    nominated: str = ""


class AttemptRecorder:
    """Explains attempts of one scheduler while the snapshot they used is still current."""

    def __init__(
        self,
        trace: Trace,
        client: Client,
        algorithm: SchedulingAlgorithm,
        pods: Informer,
        *,
        annotates: bool,
        has_extenders: bool = False,
    ) -> None:
        self._trace = trace
        self._client = client
        self._algorithm = algorithm
        self._pods = pods
        self._annotates = annotates
        self._has_extenders = has_extenders
        self._sampled_second = -1
        self._sampled_nodes = 0

    def wants_table(self, framework: Framework, now_ns: int) -> bool:
        """Whether this attempt's table goes into annotations or the trace.

        An open dashboard must not slow down or change a run. So it gets a limited number of tables per second, and none
        for a profile with custom plugins, which may keep state between calls.
        """
        details = self._trace.details
        if self._annotates or DETAIL in details:
            return True
        if self._has_extenders:  # Their responses cannot be reconstructed later.
            return all(map(is_built_in, framework.plugins))
        if SAMPLED_DETAIL not in details:
            return False
        if (second := now_ns // NANOSECONDS_PER_SECOND) != self._sampled_second:
            self._sampled_second = second
            self._sampled_nodes = 0
        if self._sampled_nodes >= SAMPLED_NODES_PER_SECOND or not all(map(is_built_in, framework.plugins)):
            return False
        self._sampled_nodes += len(self._algorithm.snapshot)
        return True

    def explain(self, framework: Framework, pod: PodInfo, result: ScheduleResult, nominated: str) -> ExplainedAttempt:
        """Explains the result of the latest attempt."""
        from kubesim.scheduler.explain import explain, table_with_preemption

        snapshot = self._algorithm.snapshot
        evaluated_nodes = None
        if result.evaluation is not None:
            start = self._algorithm.next_start_index - result.evaluation.evaluated
            evaluated_nodes = evaluated_indices(start, result.evaluation.evaluated, len(snapshot))
        if result.node and pod.pod.status.nominated_node_name == result.node:
            evaluated_nodes = [snapshot.index[result.node]]  # Only the nominated node was evaluated.
        explanation = explain(
            framework,
            snapshot,
            pod,
            evaluated_nodes,
            outside=_extender_statuses(result) if self._has_extenders else None,
            totals=_totals_by_node(result, snapshot) if self._has_extenders else None,
        )
        return ExplainedAttempt(
            table_with_preemption(explanation, result.state.read(DryRun.KEY), nominated), explanation, nominated
        )

    async def annotate(self, framework: Framework, pod: PodInfo, explained: ExplainedAttempt, node: str = "") -> None:
        """Writes the attempt into the Pod's annotations, if configured, through the status subresource."""
        if not self._annotates:
            return
        stored = self._pods.get(pod.key)
        if stored is None or stored.uid != pod.stored.uid:
            return
        from kubesim.scheduler.explain.annotations import annotations_of, with_history

        known = stored.object["metadata"].get("annotations") or {}
        found = annotations_of(framework, explained.explanation, node, explained.nominated)
        patch = {"metadata": {"uid": pod.uid, "annotations": with_history(found, known)}}
        try:
            await self._client.patch(PODS, pod.name, patch, pod.namespace, subresource="status")
        except (ApiError, TransportError) as error:
            self._trace.emit("attempt_not_annotated", pod=pod.key, error=str(error))


def _extender_statuses(result: ScheduleResult) -> dict[str, Status]:
    """The extenders' rejections by node. They are the statuses without a plugin name."""
    if result.evaluation is None:
        return {}
    verdicts = result.evaluation.diagnose().node_to_status
    return {node: status for node, status in verdicts.items() if not status.plugin}


def _totals_by_node(result: ScheduleResult, snapshot: Snapshot) -> dict[str, int]:
    """The total score of each feasible node. A single one is not scored, and has 0."""
    if result.evaluation is None:
        return {}
    totals = zip_longest(result.evaluation.feasible, result.evaluation.totals, fillvalue=0)
    return {snapshot.nodes[index].name: total for index, total in totals}


def evaluated_indices(start: int, evaluated: int, count: int) -> list[int]:
    """The indices of the nodes that a search evaluated."""
    return [(start + step) % count for step in range(evaluated)]


def record_attempt(
    trace: Trace,
    queued: QueuedPod,
    result: ScheduleResult,
    snapshot: Snapshot,
    message: str = "",
    *,
    seen: tuple[int, int, int] = (0, 0, 0),
    has_new_order: bool = False,
    takes_first: bool = False,
    next_start: int = 0,
    explained: ExplainedAttempt | None = None,
    nominated: str = "",
) -> dict[str, Any]:
    """Adds a `scheduling_attempt` record to the trace, and returns its fields.

    `seen` has the revisions of Pods, of Nodes, and the latest of any kind. `takes_first` is true if the search stops at
    the first feasible node. `next_start` is the start index of the next search.
    """
    fields: dict[str, Any] = {"pod": queued.info.key, "uid": queued.uid, "attempt": queued.attempts}
    fields["nodes"] = len(snapshot)
    fields["seen"] = seen
    if has_new_order:  # Later attempts have the same search order, until one records another.
        fields["order"] = list(snapshot.index)
    if result.evaluation is not None:
        fields |= _search_fields(result.evaluation, snapshot)
        fields["start"] = (next_start - result.evaluation.evaluated) % len(snapshot)
    elif result.diagnosis is not None and result.diagnosis.pre_filter_message:
        fields["rejected"] = {result.diagnosis.pre_filter_message: len(snapshot)}
    if result.node:
        fields["chosen"] = result.node
        if takes_first and result.node != queued.info.nominated_node_name:
            fields["firstFeasible"] = True
    if message:
        fields["message"] = message
        dry_run = result.state.read(DryRun.KEY)
        if dry_run is not None:
            fields["offset"] = dry_run.offset
    if nominated:
        fields["nominated"] = nominated
    if explained is not None:
        fields["table"] = explained.table
    trace.emit(EVENT, **fields)
    return fields


def record_error(trace: Trace, queued: QueuedPod, message: str) -> None:
    """Records an attempt that failed after or without the evaluation of nodes."""
    trace.emit(EVENT, pod=queued.info.key, uid=queued.uid, attempt=queued.attempts, error=message)


def _search_fields(evaluation: Evaluation, snapshot: Snapshot) -> dict[str, Any]:
    fields: dict[str, Any] = {"evaluated": evaluation.evaluated, "feasible": len(evaluation.feasible)}
    if len(evaluation.feasible) < evaluation.evaluated:
        fields["rejected"] = _by_reason(evaluation.rejections())
    if len(evaluation.totals):
        fields["scores"] = _top_scores(evaluation, snapshot)
    return fields


def _by_reason(rejections: Mapping[Status, int]) -> dict[str, int]:
    """The number of nodes rejected for each reason, most frequent first."""
    counts: dict[str, int] = {}
    for status, count in rejections.items():
        for reason in status.reasons:
            counts[reason] = counts.get(reason, 0) + count
    return dict(sorted(counts.items(), key=lambda item: (-item[1], item[0])))


def _top_scores(evaluation: Evaluation, snapshot: Snapshot) -> dict[str, int]:
    """The highest total scores by node name, in descending order."""
    nodes = snapshot.nodes
    return {nodes[index].name: total for index, total in evaluation.ranking(NODES_SHOWN_MAX)}
