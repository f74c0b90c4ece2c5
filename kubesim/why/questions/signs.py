"""Finds signs of trouble that need no knowledge of a rule: recurring Warning Events, and a controller's long wait.

With these, the overview shows a mistake for which `health.py` has no check.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.conditions import condition, is_active, is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.history.imported import Source
from kubesim.sim import subject_name
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.containers.crashes import printable
from kubesim.why.decisions.standing import standing_of
from kubesim.why.past.history import History
from kubesim.why.questions.health import GRACE_SECONDS, Health
from kubesim.why.statement import age

REPEATS_MIN = 3
GRACE_NS = GRACE_SECONDS * 10**9


class WarningEvent(NamedTuple):
    """A Warning Event, which may stand for several occurrences, and the object that it is about."""

    last_ns: int
    first_ns: int
    occurrences: int
    event: Stored
    about: Stored


def recurring_warnings(past: History, health: Health) -> Iterator[tuple[Stored, str]]:
    """Yields the latest object of each Warning that keeps occurring, and a sentence. A workload stands for its Pods."""
    series: dict[tuple[str, str], list[WarningEvent]] = {}
    for warning in _warnings(past, health.namespace):
        key = (health.owner_of(warning.about).uid, warning.event.object.get("reason", ""))
        series.setdefault(key, []).append(warning)
    for (_, reason), warnings in series.items():
        latest = max(warnings, key=lambda each: (each.last_ns, each.event.revision))
        count = sum(each.occurrences for each in warnings)
        span_ns = latest.last_ns - min(each.first_ns for each in warnings)
        if count < REPEATS_MIN or span_ns < GRACE_NS:
            continue
        owner = health.owner_of(latest.about)
        is_overdue = past.now_ns - latest.last_ns > 2 * span_ns / (count - 1) + 10**9  # Timestamps have whole seconds.
        if not is_overdue and _still_applies(past, latest) and not _is_edited_since(past, owner, latest.event):
            whose = f"{owner.object['kind']} {owner.name}"
            whose = whose if owner.uid == latest.about.uid else f"the {latest.about.object['kind']}s of {whose}"
            message = printable(latest.event.object.get("message", "")).strip().rstrip(".")
            when = age(latest.last_ns, past.now_ns)
            yield latest.about, f"The Warning {reason} has occurred {count} times for {whose}, last {when}: {message}."


def _warnings(past: History, namespace: str) -> Iterator[WarningEvent]:
    for event in past.living("Event", naming="Warning"):
        obj = event.object
        target = obj.get("involvedObject") or {}
        if event.namespace != namespace or obj.get("type") != "Warning":
            continue
        about = past.get(target.get("kind", ""), f"{namespace}/{target.get('name')}")
        if about is not None and (target.get("uid") or about.uid) == about.uid:
            first = obj.get("firstTimestamp") or obj.get("eventTime") or obj["metadata"]["creationTimestamp"]
            last = field(obj, "series.lastObservedTime") or obj.get("lastTimestamp") or first
            last_ns, first_ns = (parse_timestamp_ns(each) - past.began_unix_ns for each in (last, first))
            yield WarningEvent(last_ns, first_ns, field(obj, "series.count") or obj.get("count") or 1, event, about)


def _still_applies(past: History, warning: WarningEvent) -> bool:
    """Whether the object has not moved on since. `health.py` knows how long a Pod or an HPA may take to start."""
    obj = warning.about.object
    if obj["kind"] != "Pod":
        if past.source is Source.SNAPSHOT:  # Its revisions do not show whether the object or the Event changed last.
            return False
        return obj["kind"] != "HorizontalPodAutoscaler" and warning.about.revision < warning.event.revision
    since = condition(obj, "Ready").get("lastTransitionTime")
    if not is_active(obj) or not since:
        return bool(field(obj, "status.phase") == "Failed")
    since_ns = parse_timestamp_ns(since) - past.began_unix_ns
    if is_ready(obj):
        return since_ns < warning.last_ns
    # The Pod is not starting if its current containers had this Warning before it became unready.
    starts = [field(each, "state.running.startedAt") for each in field(obj, "status.containerStatuses") or ()]
    first_ns = past.began_unix_ns + warning.first_ns
    return warning.first_ns < since_ns and all(each and parse_timestamp_ns(each) <= first_ns for each in starts)


def _is_edited_since(past: History, owner: Stored, event: Stored) -> bool:
    earlier = past.get(owner.object["kind"], owner.key, event.revision)
    return earlier is not None and earlier.metadata.generation != owner.metadata.generation


def long_waits(past: History, health: Health) -> Iterator[tuple[Stored, str]]:
    """Yields the workloads for which a controller has long waited or refused without a deadline, and its decision."""
    for workload in health.workloads:
        blocking = standing_of(past, subject_name(workload), workload).blocking if is_active(workload.object) else []
        for each in blocking:
            if each.decision and each.decision.until_ns is None and past.now_ns - each.time_ns >= GRACE_NS:
                yield workload, each.text
                break
