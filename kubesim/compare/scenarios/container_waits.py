"""Finds the times in a recording during which a Pod waited for its containers.

Real containers are slower than simulated ones, and only that excuses a delay. A timer of Kubernetes is no part of a
wait: `initialDelaySeconds`, a preStop hook's `sleep`, a grace period that has expired, and a restart's back-off.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum
from itertools import pairwise
from typing import NamedTuple

from kubesim.api.conditions import has_terminated, is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED

BACK_OFF = re.compile(r"back-off (?:(\d+)m)?(\d+)s restarting")
SLEEP = re.compile(r"\bsleep (\d+)s?\b")


class Stage(Enum):
    """What the containers of a Pod are doing."""

    UNSCHEDULED = "unscheduled"
    STARTING = "starting"  # This includes image pulls, init containers and restarts.
    PROBING = "probing"
    RUNNING = "running"
    STOPPING = "stopping"
    REMOVING = "removing"  # The containers have stopped, and the kubelet removes the sandbox.
    ENDED = "ended"


# A stage is a wait only if it leads to one of these. A Pod that is stuck, or that is deleted first, delays nothing.
NEXT_STAGES = {
    Stage.STARTING: (Stage.STARTING, Stage.PROBING, Stage.RUNNING, Stage.ENDED),
    Stage.PROBING: (Stage.RUNNING, Stage.ENDED),
    Stage.RUNNING: (Stage.ENDED,),
    Stage.STOPPING: (Stage.REMOVING, Stage.ENDED),
    Stage.REMOVING: (Stage.ENDED,),
}


class Wait(NamedTuple):
    """One stage of one Pod, in seconds from the start of the run."""

    stage: Stage
    start: float
    end: float
    timer_seconds: float = 0  # The stage began this long before the wait.
    probe_period: float = 0  # How long the kubelet may need to notice that the Pod is ready.


class Period(NamedTuple):
    """A stage of a Pod, and the Pod's versions during it."""

    stage: Stage
    start: float
    versions: list[Object]


def container_waits(rows: Sequence[Object]) -> list[Wait]:
    """The waits of the scenario's Pods."""
    periods: dict[tuple[str, ...], list[Period]] = {}
    for row in rows:
        if row.get("kind") != "Pod" or "verb" not in row or row["namespace"].startswith("kube-"):
            continue
        pod = row["object"]
        own = periods.setdefault((row["namespace"], row["name"], pod["metadata"].get("uid", "")), [])
        stage = _stage_of(pod, own[-1].stage if own else Stage.UNSCHEDULED, is_deleted=row["verb"] == DELETED)
        if not own or own[-1].stage is not stage or _has_other_obstacle(pod, own[-1].versions[-1]):
            own.append(Period(stage, row["t"], []))
        own[-1].versions.append(pod)
    return [wait for own in periods.values() for wait in _waits_of(own)]


def seconds_by_stage(waits: Iterable[Wait]) -> dict[Stage, float]:
    """How long at least one Pod waited in each stage."""
    seconds = dict.fromkeys(NEXT_STAGES, 0.0)
    counted_until = dict.fromkeys(NEXT_STAGES, 0.0)
    for stage, start, end, *_ in sorted(waits, key=lambda wait: wait.start):
        seconds[stage] += max(0, end - max(start, counted_until[stage]))
        counted_until[stage] = max(end, counted_until[stage])
    return seconds


def _stage_of(pod: Object, before: Stage, *, is_deleted: bool) -> Stage:
    if not field(pod, "spec.nodeName"):
        return Stage.UNSCHEDULED
    if is_deleted:  # A forced deletion waits for nothing.
        return Stage.ENDED if before in (Stage.STOPPING, Stage.REMOVING) else Stage.UNSCHEDULED
    if field(pod, "metadata.deletionTimestamp"):
        return Stage.REMOVING if has_terminated(pod) else Stage.STOPPING
    if has_terminated(pod):
        return Stage.ENDED
    containers = field(pod, "status.containerStatuses") or ()
    if not containers or not all("running" in (each.get("state") or {}) for each in containers):
        is_finishing = before is Stage.RUNNING and _never_restarts(pod)
        return Stage.RUNNING if is_finishing else Stage.STARTING
    return Stage.RUNNING if is_ready(pod) or before is Stage.RUNNING else Stage.PROBING


def _never_restarts(pod: Object) -> bool:
    """A container's restart policy and its rules override the policy of the Pod."""
    containers = field(pod, "spec.containers") or ()
    overrides = any(
        each.get("restartPolicyRules") or each.get("restartPolicy", "Never") != "Never" for each in containers
    )
    return field(pod, "spec.restartPolicy") == "Never" and not overrides


def _has_other_obstacle(pod: Object, before: Object) -> bool:
    """Whether a container still cannot start, but for another reason. A kubelet notices that only when it retries."""
    obstacles = [[text for text in _waiting_messages(each) if not BACK_OFF.match(text)] for each in (pod, before)]
    return all(obstacles) and obstacles[0] != obstacles[1]


def _waiting_messages(pod: Object) -> list[str]:
    statuses = field(pod, "status.containerStatuses") or ()
    return [message for each in statuses if (message := field(each, "state.waiting.message"))]


def _waits_of(periods: list[Period]) -> Iterator[Wait]:
    for period, following in pairwise(periods):
        if following.stage in NEXT_STAGES.get(period.stage, ()):
            seconds = following.start - period.start
            timer = min(_timer_seconds(period, seconds), seconds)
            yield Wait(period.stage, period.start + timer, following.start, timer, _probe_period(period))


def _timer_seconds(period: Period, seconds: float) -> float:
    """How much of a stage that took `seconds` was due to a timer."""
    pod = period.versions[0]
    if period.stage is Stage.PROBING:
        return _longest(pod, "readinessProbe.initialDelaySeconds", "startupProbe.initialDelaySeconds")
    if period.stage is Stage.STOPPING:
        grace = field(pod, "metadata.deletionGracePeriodSeconds") or 0
        return float(grace) if seconds >= grace - 1 else _pre_stop_seconds(pod)
    back_offs = (BACK_OFF.match(text) for version in period.versions for text in _waiting_messages(version))
    return max((int(found[1] or 0) * 60 + int(found[2]) for found in back_offs if found), default=0)


def _probe_period(period: Period) -> float:
    probes = ("startupProbe", "readinessProbe") if period.stage is Stage.PROBING else ()
    return sum(_longest(period.versions[0], f"{probe}.periodSeconds") for probe in probes)


def _pre_stop_seconds(pod: Object) -> float:
    """The longest `sleep` of a preStop hook, as an action or in a command."""
    commands = (field(each, "lifecycle.preStop.exec.command") or () for each in field(pod, "spec.containers") or ())
    sleeps = [float(found[1]) for command in commands if (found := SLEEP.search(" ".join(command)))]
    return max([_longest(pod, "lifecycle.preStop.sleep.seconds"), *sleeps])


def _longest(pod: Object, *paths: str) -> float:
    containers = field(pod, "spec.containers") or ()
    return float(max((field(each, path) or 0 for each in containers for path in paths), default=0))
