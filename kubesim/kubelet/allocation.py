"""In-place Pod resize: changes the CPU and memory of running Pods.

A resize that does not fit on the node is Deferred, and is retried whenever another Pod terminates or shrinks. Until
then the Pod keeps its resources: the spec shows the desired values and the status the allocated ones. The API server
rejects a resize beyond the node's allocatable resources, so Infeasible occurs only with the static CPU or memory
manager. Deferred resizes are retried by priority, then Guaranteed Pods first, then the oldest first.

The PodResizeInProgress condition is set until the containers have the allocated resources. A container is restarted
only if its `resizePolicy` for the resource is RestartContainer. A memory limit cannot be lowered below the current
usage, so such a resize waits until usage falls.

Upstream: pkg/kubelet/allocation/allocation_manager.go, pkg/kubelet/events/resize.go, and `validateMemoryResizeAction`
in pkg/kubelet/kuberuntime/kuberuntime_manager.go. Events always name the Pod's latest generation here.
"""

import asyncio
from collections.abc import Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.conditions import condition
from kubesim.api.quantity import value
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import Pod, PodSpec
from kubesim.api.views.core_pod import PodStatus
from kubesim.kubelet.admission import (
    Admission,
)
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.pod_actions import resize_requires_restart
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_resources import allocated_status, changed_resources, limits_of, pod_level_limits, qos_class
from kubesim.kubelet.pod_state import PodState, Rejection, Stage
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Effect, Rule

DEFERRED = "Deferred"
ERROR = "Error"
RESIZE_SECONDS = 0.1  # The time to write the cgroups and read them back.
RETRY_NS = 10_000_000_000


class Resizer:
    """Allocates and actuates the resizes of one node's Pods."""

    def __init__(
        self, runtime: ContainerRuntime, admission: Admission, events: PodEvents, decisions: KubeletDecisions
    ) -> None:
        self._decisions = decisions
        self._runtime = runtime
        self._admission = admission
        self._events = events
        self._deferred: list[PodState] = []  # Oldest first. `retry` drops the Pods that no longer wait.

    def handle_pod_update(self, pod: PodState, before: PodSpec) -> None:
        """Allocates or defers the resize, if the Pod's resources differ from those in `before`."""
        wanted = pod.spec
        if not resources_differ(before, wanted):
            pod.desired_spec = None
            if pod.resize_pending is not None:
                self._decisions.record(pod, RESIZE_CANCELLED())
            pod.resize_pending = None
            return
        shortage = self._admission.check_resize(pod, wanted)
        if shortage is None:
            self._allocate(pod, wanted)
            return
        is_new = pod.desired_spec is None or resources_differ(pod.desired_spec, wanted)
        self._defer(pod, with_old_resources(before, wanted))
        self._report_shortage(pod, wanted, shortage, is_new=is_new)

    def restore_allocation(self, pod: PodState) -> None:
        """Finds a resize that the previous kubelet missed or did not finish, and queues it for `retry`.

        Upstream reads the allocated resources from a checkpoint file. Here they come from the Pod's status, so a
        container that was never created gets its desired resources, and an unfinished resize repeats its events.
        """
        if not self._runtime.pod_status(pod.uid).sandboxes:
            return
        pending = condition(pod.stored.object, "PodResizePending")
        is_observed = pod.status.get("observedGeneration", pod.generation) == pod.generation
        if is_observed and not pending and not condition(pod.stored.object, "PodResizeInProgress"):
            return
        allocated = with_reported_resources(pod.spec, pod.stored.view(Pod).status)
        if resources_differ(allocated, pod.spec):
            self._defer(pod, allocated)
            pod.resize_pending = (DEFERRED, pending.get("message", "")) if pending else None

    def retry(self) -> list[PodState]:
        """Retries deferred resizes; returns the Pods whose status has changed."""
        if not self._deferred:
            return []
        self._deferred = [pod for pod in self._deferred if _is_waiting(pod)]
        changed = []
        for pod in sorted(self._deferred, key=_retry_order):
            assert pod.desired_spec is not None, "only waiting Pods were kept"
            shortage = self._admission.check_resize(pod, pod.desired_spec)
            if shortage is None:
                self._allocate(pod, pod.desired_spec)
                changed.append(pod)
            elif pod.resize_pending != (DEFERRED, shortage.message):
                self._report_shortage(pod, pod.desired_spec, shortage, is_new=pod.resize_pending is None)
                changed.append(pod)
        if any(pod.desired_spec is None for pod in changed):  # A resize may have freed resources for an earlier Pod.
            changed += self.retry()
        return changed

    def _defer(self, pod: PodState, allocated: PodSpec) -> None:
        pod.desired_spec = pod.spec
        pod.spec = allocated
        if pod not in self._deferred:
            self._deferred.append(pod)

    def _report_shortage(self, pod: PodState, wanted: PodSpec, shortage: Rejection, *, is_new: bool) -> None:
        self._decisions.record(pod, shortage.decision)
        pod.resize_pending = (DEFERRED, shortage.message)
        if is_new:
            message = self._event_message(pod, wanted, f"Pod resize {shortage.reason}", shortage.message)
            self._events.warning(pod, "", "ResizeDeferred", message)

    def _allocate(self, pod: PodState, wanted: PodSpec) -> None:
        self._decisions.record(pod, RESIZE_ALLOCATED())
        pod.spec = wanted
        pod.desired_spec = None
        pod.resize_pending = None
        pod.resize_in_progress = ("", "")
        self._admission.update_reservation(pod)
        self._events.normal(pod, "", "ResizeStarted", self._event_message(pod, wanted, "Pod resize started"))

    async def actuate(self, pod: PodState) -> int:
        """Applies the allocated resources to the containers. Returns the nanoseconds until a retry, or 0 if done."""
        await asyncio.sleep(RESIZE_SECONDS)
        if not self._runtime.is_up:
            return RETRY_NS
        specs = {each.name: each for each in (*pod.spec.containers, *pod.spec.init_containers)}
        running = [each for each in self._runtime.pod_status(pod.uid).running() if each.name in specs]
        if error := self._validate_memory_resize(pod.spec, running):
            self._decisions.record(pod, LIMIT_BELOW_USAGE())
            if pod.resize_in_progress != (ERROR, error):
                pod.resize_in_progress = (ERROR, error)
                self._events.warning(
                    pod, "", "ResizeError", self._event_message(pod, pod.spec, "Pod resize error", error)
                )
            return RETRY_NS
        if (sandbox := self._runtime.pod_status(pod.uid).sandbox()) is not None:
            sandbox.limits = pod_level_limits(pod.spec)  # For containers that start later.
        for container in running:
            spec = specs[container.name]
            if container.spec is not None and not resize_requires_restart(container.spec, spec):
                self._runtime.update_container_resources(container, spec, pod_level_limits(pod.spec))
        pod.resize_in_progress = None
        if pod.resize_pending is None:
            self._decisions.resolve(pod, RESIZE_ALLOCATED())
        elif pod.desired_spec is not None and (shortage := self._admission.check_resize(pod, pod.desired_spec)):
            self._decisions.record(pod, shortage.decision)  # A later resize is still deferred.
        self._events.normal(pod, "", "ResizeCompleted", self._event_message(pod, pod.spec, "Pod resize completed"))
        return 0

    def _validate_memory_resize(self, spec: PodSpec, running: Sequence[Container]) -> str:
        """Returns an error message if a lowered memory limit is below the current usage, or else ""."""
        used = {each.name: self._runtime.container_stats(each).memory_bytes for each in running}
        total = sum(used.values())
        errors = []
        wanted = {each.name: _memory(limits_of(spec, each)) for each in (*spec.containers, *spec.init_containers)}
        lower = [each for each in running if _is_lower(wanted[each.name], each.limit("memory"))]
        pod_limit = _memory(allocated_status(spec)["resources"].get("limits", {}))
        if lower and pod_limit is not None and total >= pod_limit:
            errors.append(f"attempting to set pod memory limit ({pod_limit}) below current usage ({total})")
        errors += [
            f'attempting to set container "{each.name}" memory limit ({limit}) below current usage ({total})'
            for each in lower
            if (limit := wanted[each.name]) is not None and used[each.name] >= limit
        ]
        message = errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]"
        return f"cannot decrease memory limits: {message}" if errors else ""

    def _event_message(self, pod: PodState, spec: PodSpec, prefix: str, error: str = "") -> str:
        details: dict[str, Any] = {}
        if spec.init_containers:
            details["initContainers"] = [_allocation(each) for each in spec.init_containers]
        details["containers"] = [_allocation(each) for each in spec.containers]
        details["generation"] = pod.generation
        if error:
            details["error"] = error
        return f"{prefix}: {json_codec.dumps(details).decode()}"


def _is_waiting(pod: PodState) -> bool:
    return pod.desired_spec is not None and pod.stage is Stage.SYNC and not pod.gone and pod.rejection is None


def _retry_order(pod: PodState) -> tuple[int, bool]:
    return -(pod.spec.priority or 0), qos_class(pod.spec) != "Guaranteed"


def _memory(limits: Mapping[str, str | float]) -> int | None:
    return value(limits.get("memory", 0)) or None


def _is_lower(new: int | None, old: int | None) -> bool:
    return new is not None and (old is None or new < old)


def _allocation(container: ContainerSpec) -> dict[str, Any]:
    resources = container.resources
    parts = () if resources is None else (("limits", resources.limits), ("requests", resources.requests))
    return {"name": container.name, "resources": {name: values for name, values in parts if values}}


def resources_differ(old: PodSpec, new: PodSpec) -> bool:
    """Whether the Pod-level resources or a container's CPU or memory changed."""
    if old.resources != new.resources:
        return True
    pairs = zip((*old.containers, *old.init_containers), (*new.containers, *new.init_containers), strict=False)
    return any(changed_resources(before, after) for before, after in pairs)


def with_old_resources(old: PodSpec, new: PodSpec) -> PodSpec:
    """The new spec with the resources of the old one."""

    def restore(before: Sequence[ContainerSpec], after: Sequence[ContainerSpec]) -> tuple[ContainerSpec, ...]:
        known = {each.name: each.resources for each in before}
        return tuple(replace(each, resources=known.get(each.name, each.resources)) for each in after)

    return replace(
        new,
        resources=old.resources,
        containers=restore(old.containers, new.containers),
        init_containers=restore(old.init_containers, new.init_containers),
    )


def with_reported_resources(spec: PodSpec, status: PodStatus) -> PodSpec:
    """The spec with the allocated requests and the actual limits that the status reports."""
    statuses = {each.name: each for each in (*status.container_statuses, *status.init_container_statuses)}

    def restore(container: ContainerSpec) -> ContainerSpec:
        known = statuses.get(container.name)
        if known is None or known.resources is None:
            return container
        return replace(container, resources=replace(known.resources, requests=known.allocated_resources))

    restored = replace(
        spec,
        containers=tuple(map(restore, spec.containers)),
        init_containers=tuple(map(restore, spec.init_containers)),
    )
    if spec.resources is None:
        return restored
    # `status.resources` also has the containers' totals, so it can differ from an unchanged `spec.resources`.
    reported = replace(restored, resources=status.resources)
    return restored if allocated_status(reported) == allocated_status(restored) else reported


RESIZE_ALLOCATED = Rule(
    "kubelet.resize.accepted",
    Effect.ACTS,
    brief="the new resources fit, so the Pod is resized in place",
    text="The new resources of Pod {name} fit on its node, so the kubelet accepted the resize. A container is "
    "restarted only if its resizePolicy for a changed resource is RestartContainer.",
    controlled_by="spec.containers[].resources, spec.containers[].resizePolicy",
)
LIMIT_BELOW_USAGE = Rule(
    "kubelet.resize.below-usage",
    Effect.WAITS,
    brief="resize waits: the memory limit is below the usage",
    text="The kubelet cannot finish the resize of Pod {name}, because the new memory limit is below the current usage. "
    "It checks again every 10 s.",
    remedy="Raise the limit, wait until the usage falls, or use the resizePolicy RestartContainer for memory.",
    controlled_by="spec.containers[].resources.limits.memory",
)
RESIZE_CANCELLED = Rule(
    "kubelet.resize.cancelled",
    Effect.SETTLED,
    brief="resize cancelled",
    text="The kubelet dropped the pending resize of Pod {name}, because it was reverted or the Pod terminated.",
)
