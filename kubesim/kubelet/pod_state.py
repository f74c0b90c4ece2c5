"""What a kubelet remembers of one Pod. A quiet Pod is only this record: no task, no timer (but its probes').

With it are the sums of a Pod's resources. `spec.resources` goes before the sum of what the containers say; a container
without a limit of its own is held to the Pod's, and what all use together too (`PodMemory` in `runtime/processes.py`).
Upstream: convertToAPIPodLevelResourcesStatus in pkg/kubelet/kubelet_pods.go, GetLimits in pkg/kubelet/util,
pkg/apis/core/helper/qos.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from kubesim.api.quantity import milli, value
from kubesim.api.quota.amounts import pod_limits, pod_requests, texts
from kubesim.api.stored import Stored
from kubesim.api.views import Container, Pod, PodSpec
from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.kubelet.pod_status import OWNED_CONDITIONS
from kubesim.sim import Cause

DEFAULT_GRACE_SECONDS = 30
SHOWN = ("cpu", "memory")
Quantities = Mapping[str, str | float]


class Stage(Enum):
    """Where a Pod is in its life on this node; it only moves forward."""

    SYNC = "sync"  # It shall run.
    TERMINATING = "terminating"  # Its containers are being stopped.
    TERMINATED = "terminated"  # Nothing runs; what it used is being cleaned up.
    FINISHED = "finished"  # Nothing is left; its object may go.


@dataclass(slots=True, eq=False)
class PodState:
    """One Pod on this node."""

    stored: Stored  # The latest from the API.
    spec: PodSpec
    generation: int
    admitted_ns: int
    start_time: str
    status: dict[str, Any]  # As last written, or as read when the kubelet started.
    stage: Stage = Stage.SYNC
    grace_seconds: float = DEFAULT_GRACE_SECONDS
    task: asyncio.Task[None] | None = None  # While it is being worked on.
    dirty: bool = False  # Something happened since the present round began.
    timer: asyncio.TimerHandle | None = None  # The next round that time alone brings.
    causes: tuple[Cause, ...] = ()
    reasons: dict[str, tuple[str, str]] = field(default_factory=dict)  # Why containers do not start.
    back_offs: dict[str, tuple[str, int]] = field(default_factory=dict)  # Which end was reported, and when again.
    ready: dict[str, bool] = field(default_factory=dict)  # By container, for those with a readiness probe.
    started: dict[str, bool] = field(default_factory=dict)  # The same for startup probes.
    failed_probes: dict[str, str] = field(default_factory=dict)  # Container id → kind of probe.
    failure: tuple[str, str] | None = None  # Why the whole Pod failed: reason and message.
    disruption: str = ""  # Why the kubelet itself ended it: the message of the condition DisruptionTarget.
    rejection: tuple[str, str] | None = None  # Why it was never let in.
    wanted: PodSpec | None = None  # What a resize that has to wait asks for; `spec` is what the Pod has.
    resize: tuple[str, str] | None = None  # Why it has to wait: Deferred or Infeasible, and the message.
    progress: tuple[str, str] | None = None  # While a resize is carried out: reason and message of an error, or "".
    is_static: bool = False  # From a manifest on the node.
    mirror: Stored | None = None  # What the API shows of it, if it is.
    gone: bool = False  # Its object was deleted.
    foreign: list[dict[str, Any]] = field(default_factory=list)  # The conditions that others wrote.
    sums: tuple[PodSpec, dict[str, Any]] | None = None  # See `allocated`.

    @property
    def uid(self) -> str:
        """The Pod's UID."""
        return self.stored.uid

    @property
    def deleting(self) -> bool:
        """Whether the Pod has a deletionTimestamp."""
        return self.gone or "deletionTimestamp" in self.stored.object["metadata"]

    @property
    def full_name(self) -> str:
        """NAME_NAMESPACE(UID), as kubelet messages have it."""
        return f"{self.stored.name}_{self.stored.namespace}({self.uid})"

    def allocated(self) -> dict[str, Any]:
        """`allocatedResources` and `resources` of its status: worked out once for each specification."""
        if self.sums is None or self.sums[0] is not self.spec:
            self.sums = self.spec, allocated_status(self.spec)
        return self.sums[1]

    def take(self, stored: Stored) -> None:
        """A newer object arrived."""
        generation = stored.object["metadata"].get("generation", 0)
        if generation != self.generation or not generation:
            self.generation = generation
            self.spec = stored.view(Pod).spec
        self.stored = stored
        self.foreign = foreign_conditions(stored)


def new_pod_state(stored: Stored, now_ns: int, now: str) -> PodState:
    """The record of a Pod that this kubelet sees for the first time."""
    metadata = stored.object["metadata"]
    status = stored.object.get("status") or {}
    spec = stored.view(Pod).spec
    grace_seconds = spec.termination_grace_period_seconds
    return PodState(
        stored,
        spec,
        metadata.get("generation", 0),
        now_ns,
        status.get("startTime") or now,
        status,
        grace_seconds=float(grace_seconds if grace_seconds is not None else DEFAULT_GRACE_SECONDS),
        foreign=foreign_conditions(stored),
    )


def foreign_conditions(stored: Stored) -> list[dict[str, Any]]:
    """The conditions of a Pod that its kubelet does not write."""
    status = stored.object.get("status") or {}
    return [each for each in status.get("conditions") or () if each["type"] not in OWNED_CONDITIONS]


def allocated_status(spec: PodSpec) -> dict[str, Any]:
    """`allocatedResources` and `resources` of a Pod's status."""
    everything = (*spec.containers, *spec.init_containers)
    if not spec.resources and not spec.overhead and not any(each.resources for each in everything):
        return {"resources": {}}
    pod = {
        "spec": {
            "containers": [_plain(each) for each in spec.containers],
            "initContainers": [_plain(each) for each in spec.init_containers],
            "overhead": spec.overhead,
            **_plain(spec),
        }
    }
    requests = texts(pod_requests(pod))
    limits = texts(pod_limits(pod))
    # The Pod's cgroup has a limit only if there is one for each of its containers.
    bound = [name for name in SHOWN if name in limits and all(name in limits_of(spec, each) for each in everything)]
    parts = {"limits": {name: limits[name] for name in bound}}
    parts["requests"] = {name: requests[name] for name in SHOWN if name in requests}
    status: dict[str, Any] = {"resources": {name: amounts for name, amounts in parts.items() if amounts}}
    return {"allocatedResources": requests, **status} if requests else status


def _plain(holder: Container | PodSpec) -> dict[str, Any]:
    resources = holder.resources
    parts = {} if resources is None else {"requests": resources.requests, "limits": resources.limits}
    return {"resources": parts, "restartPolicy": holder.restart_policy}


def pod_level_limits(spec: PodSpec) -> Quantities:
    """The limits of the Pod as a whole."""
    return spec.resources.limits if spec.resources is not None else {}


def cgroup_memory_bytes(spec: PodSpec) -> int:
    """The memory limit of a Pod's cgroup: the Pod's own, else that of its containers if each has one; 0: none."""
    if limit := pod_level_limits(spec).get("memory"):
        return value(limit)
    total = 0
    for each in (*spec.containers, *spec.init_containers):
        if each.resources is None or not (limit_bytes := value(each.resources.limits.get("memory", 0))):
            return 0
        total += limit_bytes  # Upstream counts only the largest of the init containers that end.
    return total


def limits_of(spec: PodSpec, container: Container) -> Quantities:
    """The limits that hold for a container: its own, else its Pod's."""
    return {**pod_level_limits(spec), **(container.resources.limits if container.resources else {})}


def qos_class(spec: PodSpec) -> str:
    """BestEffort, Burstable or Guaranteed: by the resources of the Pod as a whole, else by those of all containers."""
    holders = (spec,) if spec.resources is not None else (*spec.containers, *spec.init_containers)
    asks = False
    is_guaranteed = True
    for holder in holders:
        requests = {} if holder.resources is None else holder.resources.requests
        limits = {} if holder.resources is None else holder.resources.limits
        for name in SHOWN:
            asks |= name in requests or name in limits
            is_guaranteed &= name in limits and milli(requests.get(name, limits[name])) == milli(limits[name])
    if not asks:
        return "BestEffort"
    return "Guaranteed" if is_guaranteed else "Burstable"


class PodEvents:
    """Writes Kubernetes events about Pods."""

    def __init__(self, recorder: EventRecorder, *, enabled: bool) -> None:
        self._recorder = recorder
        self._enabled = enabled

    def normal(self, pod: PodState, container: str, reason: str, message: str) -> None:
        """Writes a Normal event; `container` "" means the whole Pod."""
        self._event(pod, container, NORMAL, reason, message)

    def warning(self, pod: PodState, container: str, reason: str, message: str) -> None:
        """Writes a Warning event."""
        self._event(pod, container, WARNING, reason, message)

    def _event(self, pod: PodState, container: str, kind: str, reason: str, message: str) -> None:
        if not self._enabled:
            return
        field_path = ""
        if container:
            kinds = {"initContainers": pod.spec.init_containers, "ephemeralContainers": pod.spec.ephemeral_containers}
            found = [kind for kind, containers in kinds.items() if any(each.name == container for each in containers)]
            field_path = f"spec.{(*found, 'containers')[0]}{{{container}}}"
        self._recorder.event(pod.stored, kind, reason, message, field_path=field_path)
