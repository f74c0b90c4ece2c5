"""The table columns of Pods. STATUS shows the most specific reason.

Upstream: printPod.
"""

from typing import Any

from kubesim.api.durations import since
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.columns import (
    AGE,
    NAME,
    NONE,
    Column,
    Moment,
    Printer,
    spec_of,
    status_of,
    wide,
)
from kubesim.sim.clock import parse_timestamp_ns

NODE_UNREACHABLE = "NodeLost"
COMPLETED = {
    "Succeeded": {"type": "Completed", "status": "True", "reason": "Succeeded",
                  "message": "The pod has completed successfully."},
    "Failed": {"type": "Completed", "status": "True", "reason": "Failed", "message": "The pod failed."},
}  # fmt: skip


class _ContainerSummary:
    """The ready count, restart count and status reason, computed from a Pod's container statuses."""

    def __init__(self, pod: Object, reason: str) -> None:
        spec = spec_of(pod)
        self.reason = reason
        self.total = len(spec.get("containers") or ())
        self.ready = 0
        self.restarts = 0
        self.restartable_restarts = 0
        self.last_restart: str = ""
        self.last_restartable_restart: str = ""
        sidecars = [c.get("name", "") for c in spec.get("initContainers") or () if c.get("restartPolicy") == "Always"]
        self.total += len(sidecars)
        self._sidecars = frozenset(sidecars)
        initializing = self._add_init_containers(pod)
        if not initializing or _has_condition(pod, "Initialized"):
            self._add_main_containers(pod)

    def _add_init_containers(self, pod: Object) -> bool:
        total = len(spec_of(pod).get("initContainers") or ())
        for index, container in enumerate(status_of(pod).get("initContainerStatuses") or ()):
            sidecar = container.get("name", "") in self._sidecars
            self._count_restarts(container, sidecar)
            state = container.get("state") or {}
            terminated = state.get("terminated")
            waiting = state.get("waiting")
            if terminated is not None and terminated.get("exitCode", 0) == 0:
                continue
            if sidecar and container.get("started"):
                if container.get("ready"):
                    self.ready += 1
                continue
            if terminated is not None:
                self.reason = f"Init:{_termination_reason(terminated)}"
            elif waiting and waiting.get("reason") and waiting["reason"] != "PodInitializing":
                self.reason = f"Init:{waiting['reason']}"
            else:
                self.reason = f"Init:{index}/{total}"
            return True
        return False

    def _add_main_containers(self, pod: Object) -> None:
        self.restarts = self.restartable_restarts
        self.last_restart = self.last_restartable_restart
        running = False
        error_reason = ""
        for container in reversed(status_of(pod).get("containerStatuses") or ()):
            self._count_restarts(container, False)
            state = container.get("state") or {}
            terminated = state.get("terminated")
            waiting = state.get("waiting")
            if waiting and waiting.get("reason"):
                self.reason = waiting["reason"]
            elif terminated is not None:
                self.reason = _termination_reason(terminated)
                if terminated.get("exitCode"):
                    error_reason = self.reason
            elif container.get("ready") and "running" in state:
                running = True
                self.ready += 1
        if self.reason != "Completed":
            return
        if running and _has_condition(pod, "Ready"):
            self.reason = "Running"
        elif error_reason:
            self.reason = error_reason
        elif running:
            self.reason = "NotReady"

    def _count_restarts(self, container: Object, sidecar: bool) -> None:
        count = container.get("restartCount", 0)
        self.restarts += count
        finished = ((container.get("lastState") or {}).get("terminated") or {}).get("finishedAt") or ""
        self.last_restart = max(self.last_restart, finished)
        if sidecar:
            self.restartable_restarts += count
            self.last_restartable_restart = max(self.last_restartable_restart, finished)


def _has_condition(pod: Object, name: str) -> bool:
    conditions = status_of(pod).get("conditions") or ()
    return any(condition.get("type") == name and condition.get("status") == "True" for condition in conditions)


def _termination_reason(terminated: Object) -> str:
    if terminated.get("reason"):
        reason: str = terminated["reason"]
        return reason
    if terminated.get("signal"):
        return f"Signal:{terminated['signal']}"
    return f"ExitCode:{terminated.get('exitCode', 0)}"


def status_column(pod: Object) -> str:
    """The column STATUS of `kubectl get pods`, such as `CrashLoopBackOff`."""
    return _summary(pod).reason


def _summary(pod: Object) -> _ContainerSummary:
    status = status_of(pod)
    reason = status.get("reason") or status.get("phase", "")
    for condition in status.get("conditions") or ():
        if condition.get("type", "") == "PodScheduled" and condition.get("reason") == "SchedulingGated":
            reason = "SchedulingGated"
    summary = _ContainerSummary(pod, reason)
    if pod["metadata"].get("deletionTimestamp"):
        if status.get("reason") == NODE_UNREACHABLE:
            summary.reason = "Unknown"
        elif status.get("phase") not in ("Succeeded", "Failed"):
            summary.reason = "Terminating"
    return summary


def _cells(pod: Object, now: Moment) -> list[Any]:
    spec = spec_of(pod)
    status = status_of(pod)
    summary = _summary(pod)
    restarts = str(summary.restarts)
    if summary.restarts and summary.last_restart and parse_timestamp_ns(summary.last_restart):
        restarts = f"{restarts} ({since(summary.last_restart, now)} ago)"
    addresses = status.get("podIPs") or ()
    address = addresses[0].get("ip") if addresses else status.get("podIP")
    gates = spec.get("readinessGates") or ()
    passed = sum(_has_condition(pod, gate.get("conditionType", "")) for gate in gates)
    return [
        f"{summary.ready}/{summary.total}",
        summary.reason,
        restarts,
        address or NONE,
        spec.get("nodeName") or NONE,
        status.get("nominatedNodeName") or NONE,
        f"{passed}/{len(gates)}" if gates else NONE,
    ]


def _conditions(pod: Object) -> list[Object]:
    condition = COMPLETED.get(status_of(pod).get("phase", ""))
    return [dict(condition)] if condition else []


POD_PRINTER = Printer(
    (
        NAME,
        Column("Ready", description="The aggregate readiness state of this pod for accepting traffic."),
        Column("Status", description="The aggregate status of the containers in this pod."),
        Column(
            "Restarts",
            description="The number of times the containers in this pod have been restarted and when the last "
            "container in this pod has restarted.",
        ),
        AGE,
        wide("IP", field="PodStatus.podIP"),
        wide("Node", field="PodSpec.nodeName"),
        wide("Nominated Node", field="PodStatus.nominatedNodeName"),
        wide("Readiness Gates", field="PodSpec.readinessGates"),
    ),
    _cells,
    _conditions,
)
