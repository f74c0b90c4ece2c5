"""Pod workers: one state machine per Pod, from admission to cleanup.

The stages only move forward: sync → terminating → terminated → finished.

A real kubelet runs one goroutine per Pod. Here a Pod has a task only while there is work to do. An idle Pod is only a
`PodState`, and is woken by the informer, the runtime (a container has exited), a probe, or a timer (a backoff has
expired).

Upstream: pkg/kubelet/pod_workers.go.
"""

import asyncio
from collections.abc import Callable

from kubesim.api.stored import Stored
from kubesim.kubelet.admission import Admission
from kubesim.kubelet.allocation import Resizer
from kubesim.kubelet.pod_state import DEFAULT_GRACE_SECONDS, PodState, Rejection, Stage, new_pod_state
from kubesim.kubelet.pod_syncer import PodSyncer
from kubesim.kubelet.runtime_state import RuntimeState
from kubesim.kubelet.status.pod_status import TERMINAL
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Decision, Simulation, Tasks, because, merge_causes


class PodWorkers:
    """The Pods of one kubelet. `admit_handlers(pod)` may reject a Pod before `admission` checks its resources."""

    def __init__(
        self,
        sim: Simulation,
        tasks: Tasks,
        syncer: PodSyncer,
        admission: Admission,
        resizer: Resizer,
        state: RuntimeState,
        admit_handlers: Callable[[PodState], Rejection | None],
    ) -> None:
        self._sim = sim
        self._tasks = tasks
        self._syncer = syncer
        self._admission = admission
        self.pods: dict[str, PodState] = {}  # By UID, in order of arrival.
        self._resizer = resizer
        self._state = state
        self._admit_handlers = admit_handlers

    # -- events that trigger a sync --------------------------------------------------------------------

    def add(self, stored: Stored, *, is_static: bool = False, is_resuming: bool = False) -> PodState:
        """Adds a Pod that was just bound to this node, or that a restarted kubelet finds there."""
        clock = self._sim.clock
        pod = self.pods[stored.uid] = new_pod_state(stored, clock.now_ns(), clock.timestamp())
        pod.is_static = is_static
        self._resizer.restore_allocation(pod)
        self._syncer.statuses.track(pod)
        phase = pod.status.get("phase")
        if phase in TERMINAL:
            pod.stage = Stage.TERMINATING  # The Pod is terminal, but may still need cleanup.
        elif pod.deleting or (is_resuming and phase == "Running"):
            self._admission.reserve(pod)
        elif phase == "Running":
            pod.rejection = self._admission.readmit(pod)
        else:
            pod.rejection = self._admit_handlers(pod) or self._admission.admit(pod)
        for container in self._syncer.running(pod):
            self._syncer.container_changed(pod, container)  # It was started before this kubelet.
        self._handle_deletion(pod)
        self.wake(pod)
        return pod

    def update(self, old: Stored, stored: Stored) -> None:
        """Handles a Pod update. Most updates are the kubelet's own status changes, which need no sync."""
        pod = self.pods.get(stored.uid)
        if pod is None:
            return
        generation = pod.generation
        foreign = pod.other_conditions
        before = pod.spec
        pod.update_from(stored)
        if pod.spec is not before and pod.stage is Stage.SYNC and not pod.rejection:
            self._resizer.handle_pod_update(pod, before)
            self.retry_deferred_resizes()
        newly_deleted = pod.deleting and "deletionTimestamp" not in old.object["metadata"]
        shorter = pod.deleting and self._grace_seconds(pod) < pod.grace_seconds
        must_stop = newly_deleted or shorter or (pod.stage is Stage.SYNC and pod.api_phase in TERMINAL)
        if pod.generation != generation or pod.other_conditions != foreign or must_stop:
            self._handle_deletion(pod)
            self.wake(pod)
        else:
            self._syncer.statuses.reconcile(pod)

    def remove(self, stored: Stored) -> None:
        """Handles the removal of the Pod object: stops its containers, and sends no more status updates."""
        pod = self.pods.get(stored.uid)
        if pod is None:
            return
        pod.gone = True
        pod.stored = stored
        self._syncer.statuses.forget(pod)
        self._admission.release(pod)  # As upstream, even if its containers still run (kubernetes#104824).
        if pod.stage is Stage.FINISHED:
            self._forget(pod)
            return
        self.retry_deferred_resizes()
        self._handle_deletion(pod)
        self.wake(pod)

    def kill(
        self, pod: PodState, failure: tuple[str, str], grace_seconds: float, disruption: str, decision: Decision
    ) -> None:
        """Terminates a Pod permanently with a reason and message, as for an eviction.

        If the Pod is already being deleted or evicted, this can only shorten its grace period.
        """
        is_stopping = pod.stage is Stage.TERMINATING and (pod.deleting or pod.failure is not None)
        if pod.stage is not Stage.SYNC and not (is_stopping and grace_seconds < pod.grace_seconds):
            return
        self._syncer.decisions.record(pod, decision)
        pod.failure = failure
        pod.disruption = disruption
        self._terminate(pod, grace_seconds)
        self.wake(pod)

    def container_changed(self, pod_uid: str, container: Container) -> None:
        """Called by the runtime when a container started or ended."""
        pod = self.pods.get(pod_uid)
        if pod is None:
            return
        self._syncer.container_changed(pod, container)
        if pod.stage is Stage.SYNC:
            self.wake(pod)

    def wake(self, pod: PodState) -> None:
        """Syncs the Pod now, or again after the current sync."""
        pod.causes = merge_causes((*pod.causes, *CAUSES.get()))
        pod.dirty = True
        if not self._state.is_usable:
            if pod.stage in (Stage.SYNC, Stage.TERMINATING):
                self._syncer.explain_runtime_down(pod)
            return  # The runtime is down. `resume` will sync the Pod.
        if pod.task is None and (pod.stage is not Stage.FINISHED or pod.deleting):
            pod.task = self._tasks.spawn(self._pod_worker_loop(pod), pod.stored.key)

    def resume(self) -> None:
        """Syncs the waiting Pods after the runtime has recovered."""
        for pod in list(self.pods.values()):
            if pod.dirty or pod.reasons or pod.stage is Stage.SYNC:
                self.wake(pod)

    def remove_orphans(self, runtime: ContainerRuntime) -> None:
        """Stops containers of Pods that were deleted from the API while the kubelet was down."""
        for uid in runtime.pods():
            if uid not in self.pods:
                self._tasks.spawn(self._syncer.remove_orphan(uid), f"orphan {uid}")

    def stop(self) -> None:
        """Cancels all timers."""
        for pod in self.pods.values():
            if pod.timer is not None:
                pod.timer.cancel()

    # -- the state machine ----------------------------------------------------------------------------

    def _handle_deletion(self, pod: PodState) -> None:
        """Begins to terminate a Pod that is being deleted, or shortens the grace period of one that is terminating."""
        if not pod.deleting or pod.stage not in (Stage.SYNC, Stage.TERMINATING):
            return
        grace_seconds = self._grace_seconds(pod)
        if pod.stage is Stage.SYNC or grace_seconds < pod.grace_seconds:
            self._terminate(pod, grace_seconds)

    def _terminate(self, pod: PodState, grace_seconds: float) -> None:
        pod.stage = Stage.TERMINATING
        end_ns = self._sim.clock.now_ns() + grace_seconds * NANOSECONDS_PER_SECOND
        if pod.grace_end_ns is not None and pod.grace_end_ns <= end_ns:
            return  # The containers are already stopping, and that grace period ends first.
        pod.grace_seconds = grace_seconds
        if pod.task is not None:
            pod.task.cancel()  # Interrupts an image pull or a longer grace period.
            pod.task = None

    def _grace_seconds(self, pod: PodState) -> float:
        """The current grace period: the deletion's, or else the spec's."""
        seconds = pod.stored.object["metadata"].get("deletionGracePeriodSeconds")
        if seconds is None:
            seconds = pod.spec.termination_grace_period_seconds
        return float(seconds if seconds is not None else DEFAULT_GRACE_SECONDS)

    async def _pod_worker_loop(self, pod: PodState) -> None:
        """Syncs the Pod until no further sync is requested."""
        task = asyncio.current_task()
        try:
            while pod.dirty:
                pod.dirty = False
                CAUSES.set(pod.causes)
                pod.causes = ()
                if pod.timer is not None:
                    pod.timer.cancel()
                    pod.timer = None
                await self._sync_once(pod)
        finally:
            if pod.task is task:
                pod.task = None

    async def _sync_once(self, pod: PodState) -> None:
        if pod.stage is Stage.SYNC:
            retry_ns = await self._syncer.sync_pod(pod)
            if pod.resize_in_progress is not None and pod.stage is Stage.SYNC:
                before = pod.resize_in_progress
                retry_ns = await self._resizer.actuate(pod) or retry_ns
                pod.dirty |= pod.resize_in_progress != before  # Sync again to publish the condition.
            if retry_ns:
                pod.timer = self._sim.loop.call_at_ns(self._sim.clock.now_ns() + retry_ns, self._on_timer, pod)
        if pod.stage is Stage.TERMINATING:
            await self._syncer.sync_terminating_pod(pod)
            self._admission.release(pod)
            # Do this now, before the scheduler can give the freed resources to another Pod.
            self.retry_deferred_resizes()
            pod.stage = Stage.TERMINATED
        if pod.stage is Stage.TERMINATED:
            await self._syncer.sync_terminated_pod(pod)
            pod.stage = Stage.FINISHED
        if pod.stage is Stage.FINISHED:
            if pod.gone:
                self._forget(pod)
            elif pod.deleting:
                self._syncer.statuses.push(pod)

    def retry_deferred_resizes(self) -> None:
        """Retries deferred resizes after a Pod ended or shrank, or the kubelet restarted."""
        for pod in self._resizer.retry():
            self.wake(pod)

    def _on_timer(self, pod: PodState) -> None:
        pod.timer = None
        with because(f"timer kubelet/pod {pod.stored.key}"):
            self.wake(pod)

    def _forget(self, pod: PodState) -> None:
        if self.pods.get(pod.uid) is pod:
            del self.pods[pod.uid]
        self._syncer.forget(pod)
