"""Distinguishes a Pod that was failing from one that was only starting, and reproduces its failure in the copy.

The copy cannot run the real programs, so it would make every Pod ready, and a PodDisruptionBudget would allow evictions
that the real one refuses. A container that exited or was unready gets a behavior. One that could not start keeps its
waiting state. Both are annotations of that Pod only, so its replacement starts.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

import msgspec

from kubesim.api import json_codec
from kubesim.api.conditions import condition
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, BehaviourError, annotated_behaviours
from kubesim.history.narration.meaning import STARTING
from kubesim.importing.cluster.export_time import time_ns
from kubesim.kubelet.container.imported_errors import WAITING_ANNOTATION, Waiting
from kubesim.sim import NANOSECONDS_PER_SECOND

RESTARTING = ("CrashLoopBackOff", "RunContainerError", "PostStartHookError")
STARTING_SECONDS_MAX = 600  # The default of a Deployment's progressDeadlineSeconds.
STABLE_SECONDS = 600  # The kubelet resets the restart backoff of a container that has run for so long.
LOOP_RESTARTS_MIN = 2


class ExportedContainer(NamedTuple):
    """A container of an exported Pod."""

    pod: Object
    spec: Object
    status: Object
    is_init: bool  # False for a sidecar, which keeps running.


def with_failures(manifest: Object, pod: Object, now_ns: int) -> Object:
    """The manifest of a Pod, with the failures that its status showed at the time of the export."""
    behaviours: dict[str, Object] = {}
    waiting: dict[str, Waiting] = {}
    for container in _containers(pod):
        if (behaviour := _failing_behaviour(container, now_ns)) is not None:
            behaviours[container.spec["name"]] = behaviour
        elif (error := _start_error(container, now_ns)) is not None:
            waiting[container.spec["name"]] = error
        if container.is_init and field(container.status, "state.terminated.exitCode") != 0:
            break  # The later containers only wait for this one.
    annotations = {}
    if behaviours:
        annotations[BEHAVIOUR_ANNOTATION] = _to_json(_own_behaviours(pod) | behaviours)
    if waiting:
        annotations[WAITING_ANNOTATION] = _to_json(msgspec.to_builtins(waiting))
    return with_fields(manifest, annotations, "metadata", "annotations") if annotations else manifest


def _containers(pod: Object) -> Iterator[ExportedContainer]:
    """The containers that have a status, in the order in which they start."""
    for specs, statuses in (("initContainers", "initContainerStatuses"), ("containers", "containerStatuses")):
        by_name = {each.get("name"): each for each in field(pod, f"status.{statuses}") or ()}
        for spec in field(pod, f"spec.{specs}") or ():
            is_init = specs == "initContainers" and spec.get("restartPolicy") != "Always"
            if status := by_name.get(spec["name"]):
                yield ExportedContainer(pod, spec, status, is_init)


def _failing_behaviour(container: ExportedContainer, now_ns: int) -> Object | None:
    """The behavior of a container that kept exiting, hung or was unready; None if it was healthy or starting."""
    state = container.status.get("state") or {}
    last_exit = field(container.status, "lastState.terminated") or {}
    if "terminated" in state:
        return _exiting(state["terminated"]) if _has_ended_badly(container) else None
    if "running" not in state:
        return _exiting(last_exit) if field(state, "waiting.reason") in RESTARTING else None
    running_seconds = _seconds_between(field(state, "running.startedAt"), now_ns)
    if _is_in_crash_loop(container, running_seconds, now_ns):
        return _exiting(last_exit)
    if container.is_init:
        return {} if running_seconds > STARTING_SECONDS_MAX else None  # By default, a behavior never exits.
    return {"readyFor": "0s"} if _fails_readiness_probe(container, running_seconds) else None


def _exiting(terminated: Object) -> Object:
    """The behavior that repeats an exit. It exits at once, so that it is not ready between its restarts."""
    code = terminated.get("exitCode", 1)
    reason = {"reason": terminated["reason"]} if terminated.get("reason") else {}
    return {"runsFor": "0s", "exitCode": code if 0 <= code <= 255 else 1, **reason}  # Windows has other codes.


def _has_ended_badly(container: ExportedContainer) -> bool:
    """Whether a terminated container keeps its Pod unready: it failed soon after its start, or is not restarted."""
    terminated = container.status["state"]["terminated"]
    has_failed: bool = terminated.get("exitCode") != 0
    if container.is_init:
        return has_failed
    policy = container.spec.get("restartPolicy") or field(container.pod, "spec.restartPolicy")
    if policy == "Never" or (policy == "OnFailure" and not has_failed):
        return True
    is_repeated = container.status.get("restartCount", 0) >= LOOP_RESTARTS_MIN
    return (has_failed or is_repeated) and _run_seconds(terminated) < STABLE_SECONDS


def _is_in_crash_loop(container: ExportedContainer, running_seconds: float, now_ns: int) -> bool:
    """Whether a running container is between two exits. A ready one counts as ready, as for a real eviction."""
    status = container.status
    last_exit = field(status, "lastState.terminated") or {}
    if status.get("ready") or status.get("restartCount", 0) < LOOP_RESTARTS_MIN:
        return False
    if container.is_init and last_exit.get("exitCode") == 0:
        return False
    never_starts = status.get("started") is False and _is_overdue(container.pod, now_ns)
    return never_starts or max(_run_seconds(last_exit), running_seconds) < STABLE_SECONDS


def _fails_readiness_probe(container: ExportedContainer, running_seconds: float) -> bool:
    """Whether a running container had been ready before, or was unready for longer than a start takes."""
    probe = container.spec.get("readinessProbe")
    if probe is None or container.status.get("ready") or container.status.get("started") is False:
        return False
    started_ns = time_ns(field(container.status, "state.running.startedAt"))
    if started_ns and time_ns(_unready_since(container.pod)) > started_ns:
        return True
    return bool(running_seconds > probe.get("initialDelaySeconds", 0) + STARTING_SECONDS_MAX)


def _start_error(container: ExportedContainer, now_ns: int) -> Waiting | None:
    """The state of a container that could not start, or that was being created for longer than a start takes."""
    waiting = field(container.status, "state.waiting") or {}
    reason = waiting.get("reason")
    if not reason or (reason in STARTING and not _is_overdue(container.pod, now_ns)):
        return None
    return Waiting(container.spec.get("image", ""), reason, waiting.get("message", ""))


def _is_overdue(pod: Object, now_ns: int) -> bool:
    return _seconds_between(_unready_since(pod), now_ns) > STARTING_SECONDS_MAX


def _unready_since(pod: Object) -> str | None:
    readiness = condition(pod, "ContainersReady") or condition(pod, "Ready")
    return readiness.get("lastTransitionTime") if readiness.get("status") == "False" else None


def _run_seconds(terminated: Object) -> float:
    return _seconds_between(terminated.get("startedAt"), time_ns(terminated.get("finishedAt")))


def _seconds_between(timestamp: str | None, end_ns: int) -> float:
    """0 if a time is unknown."""
    start_ns = time_ns(timestamp)
    return max(0, end_ns - start_ns) / NANOSECONDS_PER_SECOND if start_ns else 0


def _own_behaviours(pod: Object) -> dict[str, Object]:
    """The behaviors that a Pod of a kubesim cluster already has, by container; "" is for all containers."""
    annotation = (field(pod, "metadata.annotations") or {}).get(BEHAVIOUR_ANNOTATION)
    with suppress(BehaviourError):
        if annotation:
            written = json_codec.loads(annotation)
            return {"": written} if "" in annotated_behaviours(annotation) and "" not in written else dict(written)
    return {}


def _to_json(fields: Object) -> str:
    return json_codec.dumps(fields, sort_keys=True).decode()
