"""What has happened to a node: its last power cycle, its last outage, and the Pods that were evicted from it."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from kubesim.api.conditions import condition, is_ready
from kubesim.api.stored import Stored
from kubesim.history.decision_text import format_list, format_seconds
from kubesim.history.narration.causes import EVICTING
from kubesim.history.narration.events import FactPattern, What
from kubesim.history.narration.words import describe_fault
from kubesim.plurals import pluralize
from kubesim.sim import Record, subject_name
from kubesim.why.active_faults import POWER_OFF
from kubesim.why.changes import Chain, faulty_part
from kubesim.why.inputs import Input, facts_about
from kubesim.why.past import History
from kubesim.why.state import pods_on
from kubesim.why.statement import Statement, age

READINESS = FactPattern("Node", What.CONDITION_CHANGED, type="Ready")
CORDON = FactPattern("Node", What.NODE_CORDONED)
EVICTION_REASONS = ("DeletionByTaintManager", "EvictionByEvictionAPI")
TRANSITIONS_MAX = 6


def ended_outage(past: History, node: Stored) -> list[Statement]:
    """Reports when a node was last off or not Ready, and the evictions since then, oldest first."""
    found = [*_describe_power_cycle(past, node), *_describe_unready_period(past, node)]
    if not found:
        return []
    began_ns = min(each.time_ns for each in found)
    found += (each for each in describe_evicted_pods(past, node) if each.time_ns >= began_ns)
    return sorted(found, key=lambda each: each.time_ns)


def power_cycle(past: History, node: Stored) -> tuple[Record, ...]:
    """The faults that last powered a node off and on again; none if it is still off."""
    off: Record | None = None
    cycle: tuple[Record, ...] = ()
    for fault in (each for each in reversed(past.faults) if each.fields["name"] == node.name):
        if fault.fields["verb"] in POWER_OFF:
            off = off or fault
        elif off is not None and fault.fields["verb"] in ("start", "restart"):
            cycle = (off, fault)
            off = None
    return () if off else cycle


def readiness_changes(past: History, node: Stored) -> list[Input]:
    """The latest changes to a node's Ready condition, newest first."""
    changes = (each for each in facts_about(past, subject_name(node)) if READINESS.matches(each[1]))
    return list(islice(changes, TRANSITIONS_MAX))


def evictions(past: History, node: Stored) -> list[Input]:
    """The evictions since a node last got a NoExecute taint or was cordoned, oldest first."""
    found: dict[int, Input] = {}
    for pattern in (EVICTING, CORDON):
        starts = (each.change.revision for each, fact in facts_about(past, subject_name(node)) if pattern.matches(fact))
        for revision in islice(starts, 1):
            for pod in pods_on(past.as_of(revision), node.name):
                found |= {each[0].change.revision: each for each in islice(_eviction_of(past, pod), 1)}
    return [found[revision] for revision in sorted(found)]


def _eviction_of(past: History, pod: Stored) -> Iterator[Input]:
    later = (past.written(each) for each in past.revisions(subject_name(pod)) if each > pod.revision)
    for written in (each for each in later if each and each.change.new.uid == pod.uid):
        is_evicted = condition(written.change.object, "DisruptionTarget").get("reason") in EVICTION_REASONS
        if is_evicted and not pod.metadata.deletion_timestamp:
            yield from ((written, fact) for fact in past.meaning_of(written).facts if fact.what is What.DELETED)


def describe_evicted_pods(past: History, node: Stored) -> list[Statement]:
    """Counts and names the Pods that were evicted from a node."""
    found = evictions(past, node)
    if not found:
        return []
    first_ns = found[0][0].time_ns
    last_ns = found[-1][0].time_ns
    first = age(first_ns, past.now_ns)
    when = first if last_ns - first_ns < 1e9 else f"between {first} and {age(last_ns, past.now_ns)}"
    pods = f"{pluralize(len(found), 'Pod')} {'was' if len(found) == 1 else 'were'}"
    names = format_list(list(dict.fromkeys(fact.name for _, fact in found)))
    return [Statement(f"{when.capitalize()}, {pods} evicted from Node {node.name}: {names}.", time_ns=last_ns)]


def _describe_power_cycle(past: History, node: Stored) -> Iterator[Statement]:
    if cycle := power_cycle(past, node):
        off, on = cycle
        yield Statement(
            f"Node {node.name} {describe_fault(off.fields['verb'])} {age(off.time_ns, past.now_ns)} and was started "
            f"again {age(on.time_ns, past.now_ns)}.",
            time_ns=off.time_ns,
        )


def _describe_unready_period(past: History, node: Stored) -> Iterator[Statement]:
    changes = readiness_changes(past, node)
    began = next(((each, fact) for each, fact in changes if each.change.old and is_ready(each.change.old.object)), None)
    if began is None or not is_ready(node.object):
        return
    written, fact = began
    ended_ns = changes[0][0].time_ns
    text = (
        f"Node {node.name} was Ready={fact.get('status')} for {format_seconds((ended_ns - written.time_ns) / 1e9)}, "
        f"until {age(ended_ns, past.now_ns)}."
    )
    fault = Chain(past).follow(written, fact).fault
    if fault is not None and fault not in power_cycle(past, node):
        text += f" Before that, {faulty_part(fault)} {describe_fault(fault.fields['verb'])}."
    yield Statement(text, time_ns=written.time_ns)
