"""Pure functions that compute the statuses of a Pod's containers.

A container status combines the runtime's state, the previous status in the API (the runtime may have lost its records),
the reason why the last start failed, and the probe results.

Upstream: `convertToAPIContainerStatuses` in pkg/kubelet/kubelet_pods.go, and `UpdatePodStatus` in
pkg/kubelet/prober/prober_manager.go. Left out: the limit of 12 KiB on all termination messages of a Pod together.
A running container that the runtime loses always gets a new `lastState`; upstream keeps an earlier exit and its count.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.api.views.core_container import VolumeMount
from kubesim.kubelet.pod_actions import is_sidecar, should_container_be_started
from kubesim.runtime.cri import Container, ContainerState, RuntimePod, user_of

Status = dict[str, Any]
EXIT_CODE_LOST = 137
LOST_WHILE_RUNNING = "The container could not be located when the pod was deleted.  The container used to be Running"
RESTARTING = "RestartingAllContainers"
REMOVED = "The container is removed because RestartAllContainers in place"
LOST_AT_THE_END = "The container could not be located when the pod was terminated"


class ContainerFacts(NamedTuple):
    """The inputs for computing a Pod's container statuses."""

    spec: PodSpec
    runtime: RuntimePod
    runtime_name: str  # The scheme of container IDs.
    old: Mapping[str, Status]  # The statuses in the API, by container name.
    reasons: Mapping[str, tuple[str, str]]  # Waiting reason and message, by container name.
    ready: Mapping[str, bool]  # Readiness probe results by container name, if it has such a probe.
    started: Mapping[str, bool]  # The same for startup probes.
    deleting: bool
    ended: bool  # All containers were stopped, and none will be started.
    always_ready: bool = False  # A hollow node runs no probes: every container is ready until it exits.
    restarting: bool = False  # Missing containers were removed by RestartAllContainers.
    starting: Sequence[str] = ()  # See `PodState.starting`.


def container_statuses(containers: Sequence[ContainerSpec], facts: ContainerFacts, *, init: bool) -> list[Status]:
    """The statuses of `containers`, in order."""
    return [_status(container, facts, init=init) for container in containers]


def _status(container: ContainerSpec, facts: ContainerFacts, *, init: bool) -> Status:
    name = container.name
    latest = facts.runtime.latest(name)
    old = facts.old.get(name)
    if old is not None:
        is_removed = latest is None and "terminated" in old["state"]
        waits_for_restart = not facts.ended and (facts.restarting or name in facts.reasons)
        if (is_removed and not waits_for_restart) or name in facts.starting:
            return dict(old)
    status: Status = {"name": name}
    if latest is not None and latest.state is not ContainerState.CREATED:
        state = _state(latest, facts.runtime_name)
        last = _last_state(facts.runtime.previous(name), old, latest, facts.runtime_name)
        restart_count = latest.attempt
    else:
        state, last, restart_count = _state_without_runtime(facts, old, latest)
    ephemeral = any(each is container for each in facts.spec.ephemeral_containers)
    starts = latest is None if ephemeral else should_container_be_started(container, facts.spec, latest)
    is_completed = init and state.get("terminated", {}).get("exitCode") == 0  # Also a sidecar in its backoff.
    if (reason := facts.reasons.get(name)) and not facts.ended and starts and not is_completed:
        if "terminated" in state:
            last = state
        state = {"waiting": {"reason": reason[0], "message": reason[1]} if reason[1] else {"reason": reason[0]}}
    if facts.ended and "terminated" not in state and not ephemeral and counts_as_lost(container, facts):
        state = {"terminated": unknown_termination(LOST_AT_THE_END)}
    running = "running" in state
    started = running and facts.started.get(name, True)
    status["state"] = state
    status["lastState"] = last
    if init and not is_sidecar(container):
        status["ready"] = is_completed
    else:
        unprobed = facts.always_ready and "terminated" not in state and name not in facts.reasons
        status["ready"] = unprobed or (started and facts.ready.get(name, True))
    status["restartCount"] = restart_count
    status["image"] = latest.image if latest is not None else container.image
    status["imageID"] = latest.image_ref if latest is not None else ""
    if latest is not None:
        status["containerID"] = f"{facts.runtime_name}://{latest.id}"
    status["started"] = started
    if container.lifecycle is not None and container.lifecycle.stop_signal:
        status["stopSignal"] = container.lifecycle.stop_signal
    _add_resources(status, container, latest)
    if latest is not None and latest.spec is not None and not facts.always_ready:
        user, group, groups = user_of(latest.main.known, latest.spec.security_context or {})
        status["user"] = {"linux": {"uid": user, "gid": group, "supplementalGroups": sorted({group, *groups})}}
    return status


def counts_as_lost(container: ContainerSpec, facts: ContainerFacts) -> bool:
    """Whether a container without a recorded exit is reported as failed when its Pod terminates.

    Containers that were never started because an init container failed stay in the waiting state.
    """
    init = facts.spec.init_containers
    later = init[init.index(container) :] if container in init else facts.spec.containers
    if not init or any(_has_started(each.name, facts) for each in later):
        return True
    if container in init:
        return container is init[0]
    last = facts.runtime.latest(init[-1].name)
    return last is not None and last.state is ContainerState.EXITED and last.exit_code == 0


def _has_started(name: str, facts: ContainerFacts) -> bool:
    latest = facts.runtime.latest(name)
    old = facts.old.get(name) or {}
    was_started = "waiting" not in old.get("state", {"waiting": {}}) or "terminated" in old.get("lastState", {})
    return was_started or (latest is not None and latest.state is not ContainerState.CREATED)


def _add_resources(status: Status, container: ContainerSpec, latest: Container | None) -> None:
    """Adds the container's allocated resources, its actual resources and its volume mounts."""
    resources = container.resources
    if latest is not None:
        if resources is not None and resources.requests:
            status["allocatedResources"] = resources.requests
        if latest.state is ContainerState.RUNNING and latest.spec is not None:
            resources = latest.spec.resources
        parts = () if resources is None else (("limits", resources.limits), ("requests", resources.requests))
        status["resources"] = {name: values for name, values in parts if values}
    if container.volume_mounts:
        status["volumeMounts"] = [_mount_status(mount) for mount in container.volume_mounts]


def _mount_status(mount: VolumeMount) -> Status:
    status: Status = {"name": mount.name, "mountPath": mount.mount_path}
    if mount.read_only:
        status["readOnly"] = True
        is_recursive = mount.recursive_read_only in ("Enabled", "IfPossible")
        status["recursiveReadOnly"] = "Enabled" if is_recursive else "Disabled"
    return status


def _state(container: Container, runtime_name: str) -> Status:
    """The `state` of a container that exists in the runtime."""
    if container.state is ContainerState.RUNNING:
        return {"running": {"startedAt": container.started_at}}
    terminated: Status = {"exitCode": container.exit_code}
    if container.reason:
        terminated["reason"] = container.reason
    if container.message:
        terminated["message"] = container.message
    terminated["startedAt"] = container.started_at
    terminated["finishedAt"] = container.finished_at
    terminated["containerID"] = f"{runtime_name}://{container.id}"
    return {"terminated": terminated}


def _last_state(previous: Container | None, old: Status | None, latest: Container, runtime_name: str) -> Status:
    """The `lastState`: from the runtime, or from the previous status if the runtime has no record."""
    if previous is not None and previous.state is ContainerState.EXITED:
        return _state(previous, runtime_name)
    return old["lastState"] if old is not None and latest.attempt > 0 else {}


def _state_without_runtime(
    facts: ContainerFacts, old: Status | None, created: Container | None
) -> tuple[Status, Status, int]:
    """The `state`, `lastState` and restart count of a container that is missing in the runtime or not started yet."""
    waiting = {"waiting": {"reason": "PodInitializing" if facts.spec.init_containers else "ContainerCreating"}}
    if old is None:
        return waiting, {}, created.attempt if created is not None else 0
    state = old["state"]
    last = old["lastState"]
    count = old["restartCount"]
    if facts.restarting and created is None and "waiting" not in state:
        return (
            {"waiting": {"reason": RESTARTING, "message": REMOVED}},
            {"terminated": unknown_termination(REMOVED, RESTARTING)},
            count + 1,
        )
    if created is not None:
        previous = facts.runtime.previous(created.name)
        if previous is not None and previous.state is ContainerState.EXITED:
            last = _state(previous, facts.runtime_name)
        return waiting, last, count
    if "terminated" in state:
        return state, last, count
    if "running" in state:
        return waiting, {"terminated": unknown_termination(LOST_WHILE_RUNNING)}, count if facts.deleting else count + 1
    return waiting, last, count


def unknown_termination(message: str, reason: str = "ContainerStatusUnknown") -> Status:
    """The `terminated` state of a container whose exit was not recorded."""
    return {
        "exitCode": EXIT_CODE_LOST,
        "reason": reason,
        "message": message,
        "startedAt": None,
        "finishedAt": None,
    }
