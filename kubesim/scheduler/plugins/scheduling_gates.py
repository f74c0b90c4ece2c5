"""SchedulingGates: does not schedule Pods that have scheduling gates.

The controller that put a gate into spec.schedulingGates removes it when the Pod may be scheduled.
Upstream: pkg/scheduler/framework/plugins/schedulinggates.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.interface import PreEnqueuePlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.pod_info import PodInfo


class SchedulingGates(PreEnqueuePlugin):
    """Keeps Pods with gates out of the active queue."""

    name = "SchedulingGates"

    def pre_enqueue(self, pod: PodInfo) -> Status:
        """Returns SUCCESS, or a rejection that lists the gates."""
        gates = pod.pod.spec.scheduling_gates
        if not gates:
            return SUCCESS
        return unresolvable(f"waiting for scheduling gates: [{' '.join(gate.name for gate in gates)}]")

    def events(self) -> Sequence[EventWithHint]:
        """Registers for the removal of a Pod's last gate."""
        return (EventWithHint(ClusterEvent.POD_GATES_ELIMINATED, self.is_schedulable_after_update),)

    def is_schedulable_after_update(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries only if the updated Pod is this one."""
        return isinstance(new, PodInfo) and new.uid == pod.uid
