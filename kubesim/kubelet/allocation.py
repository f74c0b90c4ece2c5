"""In-place Pod resize: changes the CPU and memory of running Pods.

A resize that does not fit on the node is Deferred, and is retried whenever another Pod terminates or shrinks. Until
then the Pod keeps its resources: the spec shows the desired values and the status the allocated ones. The API server
rejects a resize beyond the node's allocatable resources, so Infeasible occurs only with the static CPU or memory
manager.

The PodResizeInProgress condition is set until the containers have the allocated resources. A container is restarted
only if its `resizePolicy` for the resource is RestartContainer. A memory limit cannot be lowered below the current
usage, so such a resize waits until usage falls.

Upstream: pkg/kubelet/allocation/allocation_manager.go, pkg/kubelet/events/resize.go, and `validateMemoryResizeAction`
in pkg/kubelet/kuberuntime/kuberuntime_manager.go.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.quantity import value
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.kubelet.admission import (
    Admission,
)
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.pod_actions import resize_requires_restart
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_resources import allocated_status, limits_of, pod_level_limits
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Effect, Rule

RESIZABLE = ("cpu", "memory")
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

    def handle_pod_update(self, pod: PodState, before: PodSpec) -> None:
        """Allocates or defers the resize, if the Pod's resources differ from those in `before`."""
        wanted = pod.spec
        if self._runtime.is_hollow or not resources_differ(before, wanted):
            pod.desired_spec = None
            if pod.resize_pending is not None:
                self._decisions.record(pod, RESIZE_CANCELLED())
            pod.resize_pending = None
            return
        shortage = self._admission.check_resize(pod, wanted)
        if shortage is None:
            self._allocate(pod, wanted)
            return
        pod.spec = with_old_resources(before, wanted)
        pod.desired_spec = wanted
        reason, message, decision = shortage
        self._decisions.record(pod, decision)
        if pod.resize_pending != (DEFERRED, message):
            pod.resize_pending = (DEFERRED, message)
            self._events.warning(
                pod, "", "ResizeDeferred", self._event_message(pod, wanted, f"Pod resize {reason}", message)
            )

    def retry(self, pods: Iterable[PodState]) -> list[PodState]:
        """Retries deferred resizes; returns the Pods whose resize was allocated."""
        found = []
        for pod in pods:
            if pod.desired_spec is not None and self._admission.check_resize(pod, pod.desired_spec) is None:
                self._allocate(pod, pod.desired_spec)
                found.append(pod)
        return found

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
        for container in running:
            spec = specs[container.name]
            if container.spec is not None and not resize_requires_restart(container.spec, spec):
                self._runtime.update_container_resources(container, spec, pod_level_limits(pod.spec))
        pod.resize_in_progress = None
        if pod.resize_pending is None:
            self._decisions.resolve(pod, RESIZE_ALLOCATED())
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


def _memory(limits: Mapping[str, str | float]) -> int | None:
    return value(limits["memory"]) if "memory" in limits else None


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


def changed_resources(before: ContainerSpec, after: ContainerSpec) -> list[str]:
    """The resizable resources whose request or limit changed."""
    return [name for name in RESIZABLE if _amounts(before, name) != _amounts(after, name)]


def _amounts(container: ContainerSpec, name: str) -> Sequence[str | float | None]:
    resources = container.resources
    if resources is None:
        return (None, None)
    return (resources.requests.get(name), resources.limits.get(name))


def with_old_resources(old: PodSpec, new: PodSpec) -> PodSpec:
    """The new spec with the resources of the old one."""

    def restore(before: Sequence[ContainerSpec], after: Sequence[ContainerSpec]) -> tuple[ContainerSpec, ...]:
        known = {each.name: each.resources for each in before}
        return tuple(msgspec.structs.replace(each, resources=known.get(each.name, each.resources)) for each in after)

    return msgspec.structs.replace(
        new,
        resources=old.resources,
        containers=restore(old.containers, new.containers),
        init_containers=restore(old.init_containers, new.init_containers),
    )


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
