"""Records the scheduler's decisions about Pods. Each new result for a Pod replaces the previous one."""

from collections.abc import Collection, Mapping
from typing import Any

from msgspec.structs import replace

from kubesim.api.scheduling import taint_text
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler.decisions import placement, preemption, queueing
from kubesim.scheduler.decisions.failed_attempt import FailedAttempt
from kubesim.scheduler.decisions.unschedulable import unschedulable_decision
from kubesim.scheduler.fit_error import NO_NODES, count_reasons
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Preemption
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.plugins import default_preemption, volume_binding
from kubesim.scheduler.plugins.scheduling_gates import SchedulingGates
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import DryRun
from kubesim.scheduler.queue.queued_pod import QueuedPod
from kubesim.sim import Decision, DecisionScope, subject_name
from kubesim.sim.decision_log import DecisionLog


class DecisionRecorder:
    """Turns the results of one scheduler process into decisions. `by` is the name of its client."""

    def __init__(self, log: DecisionLog, by: str) -> None:
        self.is_standby = False  # Whether the process is waiting for the leader Lease.
        self._log = log
        self._by = by
        self._superseded = preemption.SUPERSEDED()

    def record(self, pod: Stored, decision: Decision) -> DecisionScope:
        """Records a decision about a Pod."""
        return self._log.record(self._by, pod, decision)

    # -- outside an attempt -----------------------------------------------------------------------------

    def queued(self, pod: Stored) -> None:
        """A Pod entered the queue, or was updated there."""
        if self.is_standby and not self._has_decision(pod):
            self.record(pod, queueing.NOT_LEADER())

    def ignored(self, pod: Stored, profiles: Collection[str]) -> None:
        """A new Pod names another scheduler, which may have decided already."""
        if not self._has_decision(pod):
            name = pod.object["spec"].get("schedulerName") or "default-scheduler"
            self.record(pod, queueing.OTHER_SCHEDULER(scheduler=name, profiles=list(profiles)))

    def first_seen_on_node(self, pod: Stored) -> None:
        """A new Pod already has a node. A Binding would have set the PodScheduled condition."""
        if (pod.object.get("status") or {}).get("conditions"):
            self.bound_elsewhere(pod)
        else:
            self.record(pod, queueing.NODE_NAME(node=pod.object["spec"]["nodeName"]))

    def bound_elsewhere(self, pod: Stored) -> None:
        """A Pod has a node on which this process had not assumed it."""
        self._log.resolve(self._by, pod, queueing.ALREADY_BOUND(node=pod.object["spec"]["nodeName"]))
        self._supersede_preemption(pod)

    def gated(self, pod: PodInfo, status: Status) -> None:
        """A PreEnqueue plugin keeps the Pod out of the active queue."""
        if status.plugin == SchedulingGates.name and pod.pod.spec.scheduling_gates:
            self.record(pod.stored, queueing.GATED(gates=[gate.name for gate in pod.pod.spec.scheduling_gates]))
        elif status.reasons != default_preemption.IS_PREEMPTING.reasons:
            self.record(pod.stored, queueing.PRE_ENQUEUE(plugin=status.plugin, reason=status.message))

    # -- the result of an attempt -----------------------------------------------------------------------

    def terminating(self, pod: PodInfo) -> None:
        """The attempt was skipped, because the Pod is being deleted."""
        self._supersede_preemption(pod.stored)
        self.record(pod.stored, queueing.TERMINATING())

    def placed(self, pod: PodInfo, attempt: Mapping[str, Any], node: Node | None = None) -> DecisionScope:
        """A node was selected. `attempt` has the fields of the attempt's trace record; `node` is from the cache."""
        self._supersede_preemption(pod.stored)
        decision = placement.placement_decision(attempt, pod.nominated_node_name)
        if node is not None:
            taints = [taint_text(each) for each in node.spec.taints]
            cached = {"is_cordoned": bool(node.spec.unschedulable), "node_taints": taints}
            decision = replace(decision, values={**decision.values, **cached})
        return self.record(pod.stored, decision)

    def waits_for_permit(self, pod: PodInfo, node: str, plugins: list[str]) -> None:
        """The binding cycle waits for Permit plugins."""
        self.record(pod.stored, placement.PERMIT(node=node, plugins=plugins))

    def waits_for_volumes(self, pod: PodInfo, node: str, state: CycleState) -> bool:
        """Records that PreBind will wait for PVCs, if it will."""
        volumes = state.read(volume_binding.VolumeBinding.name)
        if not isinstance(volumes, volume_binding.PreFilterState) or not volumes.waiting:
            return False
        claims = [subject_name(claim) for claim, _ in volumes.waiting]
        self.record(pod.stored, placement.VOLUME_BINDING(node=node, claims=len(claims), waits_for=claims))
        return True

    def failed(self, queued: QueuedPod, message: str, backoff_seconds: float) -> DecisionScope:
        """The attempt ended in an error, or a Reserve or Permit plugin rejected the Pod."""
        pod = queued.info.stored
        self._supersede_preemption(pod)
        if message == NO_NODES:
            return self.record(pod, queueing.NO_NODES())
        if queued.was_rejected:
            plugins = [*queued.unschedulable_plugins, *queued.pending_plugins]
            return self.record(pod, queueing.RESERVATION_REJECTED(plugins=plugins, error=message))
        failures = queued.consecutive_errors
        return self.record(pod, queueing.BACK_OFF(failures=failures, error=message, wait_seconds=backoff_seconds))

    def unschedulable(self, attempt: FailedAttempt, chosen: Preemption | None) -> DecisionScope:
        """No node is feasible. `chosen` is the preemption that starts now, if any."""
        pod = attempt.pod
        message = attempt.diagnosis.post_filter_message
        node = attempt.snapshot.get(pod.nominated_node_name)
        if chosen is None and node is not None and default_preemption.VICTIMS_TERMINATING.message in message:
            chosen = Preemption(node.name, tuple(default_preemption.terminating_victims(pod, node)))
        if chosen is not None and chosen.victims:
            counts = count_reasons(len(attempt.snapshot), attempt.diagnosis)
            reasons = ", ".join(f"{count} {reason}" for reason, count in sorted(counts.items()))
            self._supersede_preemption(pod.stored)
            return self.record(pod.stored, preemption.preemptor_decision(pod, chosen.node, chosen.victims, reasons))
        scope = self.record(pod.stored, unschedulable_decision(attempt))
        dry_run = attempt.state.read(DryRun.KEY)
        if default_preemption.NOT_ELIGIBLE.message in message:
            self.record(pod.stored, preemption.NEVER(priority=pod.priority))
        elif dry_run is not None and not dry_run.candidates and not dry_run.error:
            self.record(pod.stored, preemption.no_preemption_decision(pod, dry_run))
        else:
            self._supersede_preemption(pod.stored)
        return scope

    def _supersede_preemption(self, pod: Stored) -> None:
        self._log.resolve(self._by, pod, self._superseded)

    def _has_decision(self, pod: Stored) -> bool:
        latest = self._log.latest(subject_name(pod), queueing.GATED.topic)
        if latest is None or latest.uid != pod.uid:
            return False
        is_outdated = latest.rule is queueing.GATED and not pod.object["spec"].get("schedulingGates")
        return not is_outdated
