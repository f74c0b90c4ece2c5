"""The kubelet's state for one Pod.

An idle Pod is only this record: it has no task, and no timers except those of its probes.

Upstream spreads this state over `podSyncStatus` in pkg/kubelet/pod_workers.go and several managers.
"""

import asyncio
from enum import Enum
from typing import Any, NamedTuple

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, PodSpec
from kubesim.kubelet.pod_resources import (
    allocated_status,
)
from kubesim.kubelet.status.pod_status import OWNED_CONDITIONS
from kubesim.runtime.cri import Container, RuntimePod
from kubesim.sim import Cause, Decision

DEFAULT_GRACE_SECONDS = 30


class Stage(Enum):
    """The stage of a Pod's lifecycle on this node. It only moves forward."""

    SYNC = "sync"  # The Pod should be running.
    TERMINATING = "terminating"  # Its containers are being stopped.
    TERMINATED = "terminated"  # All containers have stopped, and cleanup is in progress.
    FINISHED = "finished"  # Cleanup is complete, so the Pod object can be deleted.


class Rejection(NamedTuple):
    """Why admission rejected a Pod: the reason and message for its status, and the decision."""

    reason: str
    message: str
    decision: Decision


class PodState(msgspec.Struct, eq=False):
    """One Pod on this node."""

    stored: Stored  # The latest object from the API server.
    spec: PodSpec
    generation: int
    admitted_ns: int
    start_time: str
    status: dict[str, Any]  # As last written, or as read when the kubelet started.
    stage: Stage = Stage.SYNC
    grace_seconds: float = DEFAULT_GRACE_SECONDS
    grace_end_ns: int | None = None  # Set when the kubelet begins to stop the containers.
    task: asyncio.Task[None] | None = None  # The worker task, while there is work to do.
    dirty: bool = False  # Whether another sync is needed.
    timer: asyncio.TimerHandle | None = None  # The timer for the next sync, if one is scheduled.
    causes: tuple[Cause, ...] = ()
    reasons: dict[str, tuple[str, str]] = {}  # Waiting reason and message, by container.
    # By container: the ID in the last BackOff event, and when to repeat the event.
    back_offs: dict[str, tuple[str, int]] = {}
    # The containers that the current sync starts, if one has a postStart hook. They keep their status and are not
    # probed until the sync ends.
    starting: tuple[str, ...] = ()
    ready: dict[str, bool] = {}  # Readiness probe results, by container.
    started: dict[str, bool] = {}  # Startup probe results, by container.
    failed_probes: dict[str, str] = {}  # Container ID → kind of probe.
    # By container: the ID of the last instance that the kubelet or the kernel killed, and why.
    kills: dict[str, tuple[str, str]] = {}
    failure: tuple[str, str] | None = None  # The reason and message if the kubelet failed the Pod.
    disruption: str = ""  # The message of the DisruptionTarget condition, if the kubelet terminated the Pod.
    rejection: Rejection | None = None
    desired_spec: PodSpec | None = None  # The spec of a deferred resize. `spec` has the allocated resources.
    resize_pending: tuple[str, str] | None = None  # The reason and message of PodResizePending.
    resize_in_progress: tuple[str, str] | None = None  # The reason and message of PodResizeInProgress.
    is_static: bool = False  # Whether the Pod comes from a manifest on the node.
    mirror: Stored | None = None  # The mirror Pod of a static Pod.
    gone: bool = False  # Whether the Pod object was deleted.
    other_conditions: list[dict[str, Any]] = []  # Conditions owned by other components.
    allocated_cache: tuple[PodSpec, dict[str, Any]] | None = None  # See `allocated`.

    @property
    def uid(self) -> str:
        """The Pod's UID."""
        return self.stored.uid

    @property
    def deleting(self) -> bool:
        """Whether the Pod has a deletionTimestamp."""
        return self.gone or "deletionTimestamp" in self.stored.object["metadata"]

    @property
    def api_phase(self) -> str:
        """The phase in the API, which another client may have set."""
        phase: str = (self.stored.object.get("status") or {}).get("phase", "")
        return phase

    @property
    def full_name(self) -> str:
        """NAME_NAMESPACE(UID), the format used in kubelet messages."""
        return f"{self.stored.name}_{self.stored.namespace}({self.uid})"

    def kill_cause(self, container: Container) -> str:
        """Why this instance of a container was killed, such as `was killed because its image changed`, or ""."""
        killed_id, cause = self.kills.get(container.name, ("", ""))
        return cause if killed_id == container.id else ""

    def allocated(self) -> dict[str, Any]:
        """The `allocatedResources` and `resources` of the Pod's status, cached until the spec changes."""
        if self.allocated_cache is None or self.allocated_cache[0] is not self.spec:
            self.allocated_cache = self.spec, allocated_status(self.spec)
        return self.allocated_cache[1]

    def update_from(self, stored: Stored) -> None:
        """Applies a newer revision of the Pod object."""
        generation = stored.object["metadata"].get("generation", 0)
        if generation != self.generation or not generation:
            self.generation = generation
            self.spec = stored.view(Pod).spec
        self.stored = stored
        self.other_conditions = foreign_conditions(stored)


def new_pod_state(stored: Stored, now_ns: int, now: str) -> PodState:
    """Creates the state for a Pod that this kubelet sees for the first time."""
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
        other_conditions=foreign_conditions(stored),
    )


def pod_ip(pod: PodState, runtime: RuntimePod) -> str:
    """The address for a Pod's probes and hooks."""
    if pod.spec.host_network:
        return str(pod.status.get("hostIP", ""))
    sandbox = runtime.sandbox()
    return sandbox.ip if sandbox is not None else ""


def foreign_conditions(stored: Stored) -> list[dict[str, Any]]:
    """The Pod's conditions that the kubelet does not own."""
    status = stored.object.get("status") or {}
    return [each for each in status.get("conditions") or () if each["type"] not in OWNED_CONDITIONS]
