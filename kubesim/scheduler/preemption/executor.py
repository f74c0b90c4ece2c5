"""Executes a preemption: evicts the victims in the background while scheduling continues.

First, lower-priority Pods lose their nomination to the same node, so that they are retried. Then each victim gets the
DisruptionTarget condition and is deleted with its own grace period. One victim is deleted after all others, so that its
deletion is the event that requeues the preemptor. A victim that still waits in Permit or PreBind is not deleted: its
binding cycle fails, and it returns to the queue.

Upstream: `prepareCandidateAsync` in pkg/scheduler/framework/preemption/executor.go (SchedulerAsyncPreemption).
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import PODS
from kubesim.client.client import Client
from kubesim.client.events import NORMAL, EventRecorder
from kubesim.scheduler.decisions.preemption import VICTIM_REQUEUED, victim_decisions
from kubesim.scheduler.framework.interface import Preemption
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.pod_condition import disruption_patch
from kubesim.scheduler.pod_info import PodInfo, profile_of
from kubesim.scheduler.preemption.candidates import DryRun
from kubesim.scheduler.preemption.preempting import Preempting
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.sim import Decision, Simulation, Tasks

# Upstream retries at once, and only its rate limit slows it down. In virtual time, that would stop the clock.
RETRY_SECONDS = 1


class Victim(NamedTuple):
    """A Pod to evict, and why it was chosen."""

    pod: PodInfo
    decision: Decision


class PreemptionExecutor:
    """Evicts victims. If that fails, `activate` moves the preemptor back to the active queue."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        *,
        preempting: Preempting,
        nominator: Nominator,
        recorder_of: Callable[[PodInfo], EventRecorder],
        activate: Callable[[str], None],
        frameworks: Iterable[Framework],
    ) -> None:
        self._sim = sim
        self._client = client
        self._preempting = preempting
        self._nominator = nominator
        self._recorder_of = recorder_of
        self._activate = activate
        self._frameworks = tuple(frameworks)

    def begin(self, pod: PodInfo, preemption: Preemption, dry_run: DryRun | None) -> Callable[[], Any] | None:
        """Returns the job that evicts the victims, or None if all of them are already terminating."""
        victims = [victim for victim in preemption.victims if not victim.pod.metadata.deletion_timestamp]
        if not victims:
            return None
        self._preempting.begin(pod.uid)
        decisions = victim_decisions(pod, preemption, dry_run)
        return lambda: self._prepare_candidate(
            pod, preemption.node, [Victim(each, decisions[each.uid]) for each in victims]
        )

    async def _prepare_candidate(self, pod: PodInfo, node: str, victims: Sequence[Victim]) -> None:
        succeeded = await self._clear_nominated_node_names(pod, node)
        if await self._preempt_all(pod, node, victims[:-1]):
            self._preempting.wait_for(pod.uid, victims[-1].pod.key)
            succeeded = await self._preempt_pod(pod, node, victims[-1]) and succeeded
        else:
            succeeded = False
        self._preempting.end(pod.uid)
        if not succeeded:
            self._sim.loop.call_later(RETRY_SECONDS, self._activate, pod.uid)

    async def _clear_nominated_node_names(self, pod: PodInfo, node: str) -> bool:
        """Clears nominations of lower priority to the node: those Pods may no longer fit there."""
        succeeded = True
        for other in self._nominator.nominated_pods_for_node(node):
            if other.priority < pod.priority and other.nominated_node_name:
                patch = {"status": {"nominatedNodeName": None}}
                succeeded = await self._patch(other, patch) and succeeded
        return succeeded

    async def _preempt_all(self, pod: PodInfo, node: str, victims: Sequence[Victim]) -> bool:
        async with Tasks("preemption") as tasks:
            evictions = [tasks.spawn(self._preempt_pod(pod, node, victim), victim.pod.key) for victim in victims]
            return all([await each for each in evictions])

    async def _preempt_pod(self, pod: PodInfo, node: str, victim: Victim) -> bool:
        is_requeued = any(each.preempt_binding(victim.pod.uid) for each in self._frameworks)
        decision = VICTIM_REQUEUED(**victim.decision.values) if is_requeued else victim.decision
        with self._sim.decisions.record(self._client.name, victim.pod.stored, decision):
            if is_requeued:
                self._record_event(pod, node, victim.pod, " (in kube-scheduler memory).")
                return True
            return await self._delete_victim(pod, node, victim.pod)

    async def _delete_victim(self, pod: PodInfo, node: str, victim: PodInfo) -> bool:
        """Sets the victim's DisruptionTarget condition, deletes it and records an event. NotFound is not an error."""
        patch = disruption_patch(victim, profile_of(pod.pod), self._sim.clock.timestamp())
        try:
            if patch is not None:
                await self._client.patch(PODS, victim.name, patch, victim.namespace, subresource="status")
            await self._client.delete(PODS, victim.name, victim.namespace)
        except NotFoundError:
            return True
        except (ApiError, TransportError) as error:
            self._sim.trace.emit("preemption_failed", pod=pod.key, victim=victim.key, error=str(error))
            return False
        self._record_event(pod, node, victim)
        return True

    def _record_event(self, pod: PodInfo, node: str, victim: PodInfo, suffix: str = "") -> None:
        message = f"Preempted by pod {pod.uid} on node {node}{suffix}"
        self._recorder_of(pod).event(
            victim.stored, NORMAL, "Preempted", message, action="Preempting", related=pod.stored
        )

    async def _patch(self, pod: PodInfo, patch: dict[str, Any]) -> bool:
        try:
            await self._client.patch(PODS, pod.name, patch, pod.namespace, subresource="status")
        except NotFoundError:
            return True
        except (ApiError, TransportError) as error:
            self._sim.trace.emit("nomination_not_cleared", pod=pod.key, error=str(error))
            return False
        return True
