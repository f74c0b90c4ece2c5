"""One scheduling attempt for one Pod: select a node, assume the Pod, and bind it, or report why it is unschedulable.

An attempt has two phases. The scheduling cycle selects the node. It handles one Pod at a time and, without extenders,
is synchronous, so it sees a consistent snapshot of the cluster. The binding cycle creates the Binding through the API
server, and runs concurrently with the scheduling cycles of later Pods. If either phase fails, the Pod returns to the
queue.

Upstream: pkg/scheduler/schedule_one.go.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import PODS
from kubesim.api.views import Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.scheduler.algorithm import ScheduleResult, SchedulingAlgorithm
from kubesim.scheduler.api_dispatcher import ApiDispatcher
from kubesim.scheduler.attempt_recorder import AttemptRecorder, ExplainedAttempt, record_attempt, record_error
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.decisions.failed_attempt import FailedAttempt
from kubesim.scheduler.decisions.placement import with_deciding_plugin
from kubesim.scheduler.decisions.recorder import DecisionRecorder
from kubesim.scheduler.extenders.algorithm import Extenders
from kubesim.scheduler.extenders.config import ExtenderError
from kubesim.scheduler.fit_error import NO_NODES, fit_error, truncate_message
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.framework.interface import Diagnosis, PluginError, Preemption
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import SUCCESS, Code, Status
from kubesim.scheduler.framework.waiting_pods import WaitingPod
from kubesim.scheduler.plugins import volume_binding
from kubesim.scheduler.pod_condition import REASON_SCHEDULER_ERROR, REASON_UNSCHEDULABLE, condition_patch
from kubesim.scheduler.pod_info import PodInfo, PodShapes, profile_of
from kubesim.scheduler.preemption.candidates import DryRun
from kubesim.scheduler.preemption.executor import PreemptionExecutor
from kubesim.scheduler.queue.queued_pod import QueuedPod
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue
from kubesim.scheduler.retry import retriable_with_conflict, retry_on_error
from kubesim.sim import DecisionScope, Simulation


class Cycle:
    """Runs the scheduling cycle and the binding cycle for Pods taken from the queue."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        *,
        cache: SchedulerCache,
        queue: SchedulingQueue,
        pods: Informer,
        nodes: Informer,
        informers: Sequence[Informer],
        attempt_recorder: AttemptRecorder,
        shapes: PodShapes,
        algorithm: SchedulingAlgorithm,
        frameworks: Mapping[str, Framework],
        recorders: Mapping[str, EventRecorder],
        writes: ApiDispatcher,
        executor: PreemptionExecutor,
        extenders: Extenders,
        decisions: DecisionRecorder,
    ) -> None:
        self._sim = sim
        self._client = client
        self._cache = cache
        self._queue = queue
        self._pods = pods
        self._nodes = nodes
        self._informers = informers
        self._recorded_layout = 0  # The snapshot's `layout` at the last recorded attempt.
        self._attempt_recorder = attempt_recorder
        self._shapes = shapes
        self._algorithm = algorithm
        self._frameworks = frameworks
        self._recorders = recorders
        self._writes = writes
        self._executor = executor
        self._extenders = extenders
        self._decisions = decisions

    def schedule_one(self, queued: QueuedPod) -> None:
        """Runs the scheduling cycle for one Pod. API writes continue in the background, through `ApiDispatcher`."""
        framework = self._prepare_attempt(queued)
        if framework is None:
            return
        try:
            result = self._algorithm.schedule_pod(framework, queued.info)
            if result.node:
                self._assume_and_reserve(framework, queued, result)
            else:
                nominated, status = self._run_post_filters(framework, queued, result)
                self._handle_fit_error(queued, result, nominated, status)
        except PluginError as error:
            self._handle_error(queued, REASON_SCHEDULER_ERROR, str(error))

    async def schedule_one_with_extenders(self, queued: QueuedPod) -> None:
        """Like `schedule_one`, but also calls the extenders."""
        framework = self._prepare_attempt(queued)
        if framework is None:
            return
        snapshot = self._algorithm.snapshot
        nodes = {node.name: node for node in snapshot.nodes}
        try:
            result = await self._extenders.schedule(self._algorithm, framework, queued.info)
            if self._cache.node_of(queued.uid):
                return  # Another client bound the Pod during the calls.
            if result.node:
                self._assume_and_reserve(framework, queued, result)
                return
            nominated, status = self._run_post_filters(framework, queued, result)
            nominated, status = await self._extenders.preempt(result.state, queued.info, nodes, nominated, status)
            self._handle_fit_error(queued, result, nominated, status)
        except (PluginError, ExtenderError) as error:
            self._handle_error(queued, REASON_SCHEDULER_ERROR, str(error))

    def _prepare_attempt(self, queued: QueuedPod) -> Framework | None:
        """Updates the snapshot and returns the framework of the Pod's profile, or None if the attempt ends here."""
        pod = queued.info
        if pod.pod.metadata.deletion_timestamp:
            self._record_event(
                queued, "Warning", "FailedScheduling", "Scheduling", f"skip schedule deleting pod: {pod.key}"
            )
            self._decisions.terminating(pod)
            self._queue.done(pod.uid)
            return None
        if self._cache.node_of(pod.uid):
            self._queue.done(pod.uid)  # The Pod is already assumed or assigned.
            return None
        if queued.sort_error:
            self._handle_error(queued, REASON_SCHEDULER_ERROR, queued.sort_error)
            return None
        snapshot = self._algorithm.snapshot
        self._cache.update_snapshot(snapshot)
        if not len(snapshot):
            self._handle_error(queued, REASON_UNSCHEDULABLE, NO_NODES)
            return None
        return self._frameworks[profile_of(pod.pod)]

    # -- success --------------------------------------------------------------------------------------

    def _assume_and_reserve(self, framework: Framework, queued: QueuedPod, result: ScheduleResult) -> None:
        """Assumes the Pod on its node, runs the Reserve and Permit plugins, and starts the binding cycle."""
        pod = queued.info
        node = result.node
        attempt, explained = self._record_attempt(framework, queued, result)
        attempt = with_deciding_plugin(attempt, result.evaluation, self._algorithm.snapshot)
        placed = self._decisions.placed(pod, attempt, self._cache.nodes[node].known)
        # The next cycle starts before the API server has stored the binding, and must see these resources as used.
        self._cache.assume_pod(pod, node)
        self._queue.nominator.forget(pod.uid)
        status = framework.run_reserve_plugins_reserve(result.state, pod, node)
        if status is SUCCESS:
            status = framework.run_permit_plugins(result.state, pod, node)
        if status.code not in (Code.SUCCESS, Code.WAIT):
            framework.run_reserve_plugins_unreserve(result.state, pod, node)
            self._cache.forget_pod(pod.uid)
            self._handle_rejection(queued, node, status)
            return

        async def bind() -> None:
            try:
                with placed:
                    await self._binding_cycle(framework, queued, result, attempt, explained)
            except asyncio.CancelledError:  # The plugins keep their state when the process loses its Lease.
                framework.waiting.pop(pod.uid, None)
                framework.run_reserve_plugins_unreserve(result.state, pod, node)
                raise

        if status.code is not Code.WAIT:  # A Pod that waits for a Permit plugin stays in flight.
            self._queue.done(pod.uid)
        if status.code is Code.WAIT or _has_unbound_claims(result):
            # The binding may take minutes, so it must not occupy one of the API workers.
            self._writes.start_unlimited(bind, queued.causes)
        else:
            self._writes.start(bind, queued.causes)

    async def _binding_cycle(
        self,
        framework: Framework,
        queued: QueuedPod,
        result: ScheduleResult,
        attempt: Mapping[str, Any],
        explained: ExplainedAttempt | None,
    ) -> None:
        """Waits for the Permit plugins if necessary, then runs PreBind, Bind and PostBind."""
        pod = queued.info
        node = result.node
        await self._writes.wait_for_patches(pod.uid)  # Otherwise PodScheduled=False could be written after the binding.
        waiting = framework.waiting.get(pod.uid)
        if waiting is not None or _has_unbound_claims(result):
            await self._set_nominated_node(pod, node)
        if waiting is not None and not await self._wait_on_permit(framework, queued, result, pod, waiting):
            return
        extender_bind = self._extenders.bind if len(self._extenders) else None
        waits_for_volumes = self._decisions.waits_for_volumes(pod, node, result.state)
        status = await framework.run_bind(result.state, pod, node, extender_bind)
        if status.code is not Code.SUCCESS:
            self._handle_binding_cycle_error(framework, queued, result, status)
            return
        if waiting is not None or waits_for_volumes:
            self._decisions.placed(pod, attempt)  # Replaces the decision to wait.
        self._record_event(queued, "Normal", "Scheduled", "Binding", f"Successfully assigned {pod.key} to {node}")
        for problem in framework.run_post_bind_plugins(result.state, pod, node):
            self._record_event(queued, "Warning", "FailedPostBind", "Binding", truncate_message(str(problem)))
        if explained is not None:
            await self._attempt_recorder.annotate(framework, pod, explained, node)

    async def _set_nominated_node(self, pod: PodInfo, node: str) -> None:
        """Shows the selected node to other components, such as cluster-autoscaler, while the binding waits."""
        if pod.nominated_node_name != node:
            await self._patch_pod_status(pod, {"status": {"nominatedNodeName": node}})

    async def _wait_on_permit(
        self, framework: Framework, queued: QueuedPod, result: ScheduleResult, pod: PodInfo, waiting: WaitingPod
    ) -> bool:
        """Returns whether the Permit plugins allowed the Pod. If not, the Pod is requeued."""
        if waiting.pending_plugins:
            self._decisions.waits_for_permit(pod, result.node, waiting.pending_plugins)
        status = await framework.wait_on_permit(pod)
        if status is not SUCCESS:
            self._unreserve_and_forget(framework, queued, result)
            self._handle_rejection(queued, result.node, status)
            return False
        self._queue.done(pod.uid)
        return True

    def _handle_binding_cycle_error(
        self, framework: Framework, queued: QueuedPod, result: ScheduleResult, status: Status
    ) -> None:
        """Requeues a Pod after PreBind or Bind has failed."""
        self._unreserve_and_forget(framework, queued, result)
        reason = REASON_UNSCHEDULABLE if status.is_rejection else REASON_SCHEDULER_ERROR
        # No plugin is recorded as the cause, so the Pod is retried after backoff.
        self._handle_error(queued, reason, status.message)

    def _unreserve_and_forget(self, framework: Framework, queued: QueuedPod, result: ScheduleResult) -> None:
        """Runs Unreserve and removes the assumed Pod from the cache after a failed binding."""
        framework.run_reserve_plugins_unreserve(result.state, queued.info, result.node)
        self._cache.forget_pod(queued.uid)
        # The assumed resources are free again, so other Pods may fit.
        self._queue.move_all_to_active_or_backoff_queue(ClusterEvent.ASSIGNED_POD_DELETE, queued.info, None)

    # -- failure --------------------------------------------------------------------------------------

    def _run_post_filters(
        self, framework: Framework, queued: QueuedPod, result: ScheduleResult
    ) -> tuple[str | None, Status]:
        """Runs the PostFilter plugins (by default, preemption) when no node is feasible."""
        assert result.diagnosis is not None, "a result without a node carries a diagnosis"
        if not framework.post_filters:
            return "", Status(Code.UNSCHEDULABLE)
        return framework.run_post_filter_plugins(result.state, queued.info, self._algorithm.snapshot, result.diagnosis)

    def _handle_fit_error(
        self, queued: QueuedPod, result: ScheduleResult, nominated: str | None, status: Status
    ) -> None:
        """Reports why no node is feasible, and starts evicting victims if preemption found any."""
        diagnosis = result.diagnosis
        snapshot = self._algorithm.snapshot
        assert diagnosis is not None, "a result without a node carries a diagnosis"
        diagnosis.post_filter_message = status.message
        queued.unschedulable_plugins = dict(diagnosis.unschedulable_plugins)
        queued.pending_plugins = dict(diagnosis.pending_plugins)
        message = fit_error(len(snapshot), diagnosis)
        framework = self._frameworks[profile_of(queued.info.pod)]
        _, explained = self._record_attempt(framework, queued, result, message, nominated)
        preemption = result.state.read(Preemption.KEY) if status.code is Code.SUCCESS else None
        dry_run = result.state.read(DryRun.KEY)
        if preemption is not None and (work := self._executor.begin(queued.info, preemption, dry_run)) is not None:
            self._writes.start(work, queued.causes)
        events = self._queue.requeueing_events(queued)
        failed = FailedAttempt(framework, snapshot, result.state, queued.info, diagnosis, events)
        self._handle_scheduling_failure(
            queued, REASON_UNSCHEDULABLE, message, nominated, lambda: self._decisions.unschedulable(failed, preemption)
        )
        if explained is not None:
            self._writes.start(
                lambda: self._attempt_recorder.annotate(framework, queued.info, explained), queued.causes
            )

    def _record_attempt(
        self,
        framework: Framework,
        queued: QueuedPod,
        result: ScheduleResult,
        message: str = "",
        nominated: str | None = None,
    ) -> tuple[Mapping[str, Any], ExplainedAttempt | None]:
        """Writes the attempt to the trace. Returns its fields, and its full table if that is enabled."""
        algorithm = self._algorithm
        trace = self._sim.trace
        explained = None
        if self._attempt_recorder.wants_table(framework, self._sim.clock.now_ns()):
            explained = self._attempt_recorder.explain(framework, queued.info, result, nominated or "")
        fields = record_attempt(
            trace,
            queued,
            result,
            algorithm.snapshot,
            message,
            seen=(self._pods.revision, self._nodes.revision, max([each.revision for each in self._informers])),
            has_new_order=algorithm.snapshot.layout != self._recorded_layout,
            takes_first=not (framework.scores or algorithm.extenders_filter_or_score),
            next_start=algorithm.next_start_index,
            explained=explained,
            nominated=nominated or "",
        )
        self._recorded_layout = algorithm.snapshot.layout
        return fields, explained

    def _handle_rejection(self, queued: QueuedPod, node: str, status: Status) -> None:
        """Handles a Reserve or Permit plugin that rejected the selected node or failed."""
        if not status.is_rejection:
            self._handle_error(queued, REASON_SCHEDULER_ERROR, status.message)
            return
        diagnosis = Diagnosis()
        diagnosis.add(node, status)
        queued.unschedulable_plugins = dict(diagnosis.unschedulable_plugins)
        queued.pending_plugins = dict(diagnosis.pending_plugins)
        self._handle_error(queued, REASON_UNSCHEDULABLE, fit_error(1, diagnosis))

    def _handle_error(self, queued: QueuedPod, reason: str, message: str) -> None:
        """Records a failed attempt, clears the Pod's nominated node and requeues the Pod."""
        record_error(self._sim.trace, queued, message)

        def decide() -> DecisionScope:
            return self._decisions.failed(queued, message, self._queue.backoff_seconds(queued))

        self._handle_scheduling_failure(queued, reason, message, "", decide)

    def _handle_scheduling_failure(
        self, queued: QueuedPod, reason: str, message: str, nominated: str | None, decide: Callable[[], DecisionScope]
    ) -> None:
        """Requeues the Pod, records a FailedScheduling event and sets PodScheduled=False.

        A Pod that was deleted or assigned in the meantime only gets the event. `nominated` is the new nominated node,
        "" to clear the nomination, or None to keep it. `decide` records the reason once the Pod is requeued.
        """
        stored = self._pods.get(queued.info.key)
        if stored is None or stored.uid != queued.info.stored.uid or stored.view(Pod).spec.node_name:
            if stored is not None and stored.view(Pod).spec.node_name:
                self._decisions.bound_elsewhere(stored)
            self._queue.delete(queued.uid)
            self._record_event(queued, "Warning", "FailedScheduling", "Scheduling", truncate_message(message))
            return
        queued.info = self._shapes.pod_info(stored, queued.info)
        self._queue.add_unschedulable_if_not_present(queued)
        nominated_node = stored.view(Pod).status.nominated_node_name if nominated is None else nominated
        if nominated_node or self._queue.nominator.node_of(queued.uid):
            self._queue.nominator.nominate(queued.info, nominated_node)
        self._record_event(queued, "Warning", "FailedScheduling", "Scheduling", truncate_message(message))
        self._update_pod(queued, reason, message, nominated, decide())

    def _update_pod(
        self, queued: QueuedPod, reason: str, message: str, nominated: str | None, decided: DecisionScope
    ) -> None:
        """Patches the Pod's status in the background, after its earlier patches."""

        async def update() -> None:
            patch = condition_patch(queued.info, reason, message, self._sim.clock.timestamp(), nominated)
            if patch is not None:
                with decided:
                    await self._patch_pod_status(queued.info, patch)

        self._writes.start_patch(queued.uid, update, queued.causes)

    async def _patch_pod_status(self, pod: PodInfo, patch: dict[str, Any]) -> None:
        write = partial(self._client.patch, PODS, pod.name, patch, pod.namespace, subresource="status")
        try:
            await retry_on_error(retriable_with_conflict, write)
        except (ApiError, TransportError) as error:
            self._sim.trace.emit("pod_condition_not_written", pod=pod.key, error=str(error))

    def _record_event(self, queued: QueuedPod, kind: str, reason: str, action: str, message: str) -> None:
        recorder = self._recorders[profile_of(queued.info.pod)]
        recorder.event(queued.info.stored, kind, reason, message, action=action)


def _has_unbound_claims(result: ScheduleResult) -> bool:
    """Whether VolumeBinding will wait for PVCs in PreBind (upstream's PreBindPreFlight)."""
    volumes = result.state.read(volume_binding.VolumeBinding.name)
    return isinstance(volumes, volume_binding.PreFilterState) and bool(volumes.waiting)
