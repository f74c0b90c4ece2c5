"""What has happened to a node: its last power cycle, its last outage, and the Pods that were evicted from it."""

from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from kubesim.api.conditions import condition, is_ready
from kubesim.api.stored import Stored
from kubesim.history.narration.causes import EVICTING
from kubesim.history.narration.events import Fact, FactPattern, What
from kubesim.history.narration.words import describe_fault
from kubesim.history.recording.moments import Write
from kubesim.phrases import format_duration, join_names, pluralize
from kubesim.sim import Record, subject_name
from kubesim.why.decisions.changes import Chain, faulty_part
from kubesim.why.past.active_faults import POWER_OFF
from kubesim.why.past.history import History
from kubesim.why.past.inputs import Input, facts_about
from kubesim.why.past.related import pods_on
from kubesim.why.statement import Statement, age

READINESS = FactPattern("Node", What.CONDITION_CHANGED, type="Ready")
CORDON = FactPattern("Node", What.NODE_CORDONED)
EVICTION_REASONS = ("DeletionByTaintManager", "EvictionByEvictionAPI")
TRANSITIONS_MAX = 6


class UnreadyPeriod(NamedTuple):
    """A period in which a node was not Ready."""

    began: Write
    fact: Fact  # The change to the Ready condition in `began`.
    ended_ns: int


def ended_outage(past: History, node: Stored) -> list[Statement]:
    """Reports when a node was last off or not Ready, and the evictions that began while it was not Ready."""
    found = [*_describe_power_cycle(past, node)]
    if period := _unready_period(past, node):
        found.append(_describe_unready_period(past, node, period))
        eviction_times = [written.time_ns for written, _ in evictions(past, node)]
        if eviction_times and period.began.time_ns <= eviction_times[0] <= period.ended_ns:
            found += describe_evicted_pods(past, node)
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
    """The evictions since a node's last NoExecute taint or its last cordon, oldest first.

    If Pods were evicted after both, only the later one counts, so that an outage and a drain are not added up.
    """
    facts = list(facts_about(past, subject_name(node)))
    tainted = next((written.change.revision for written, fact in facts if EVICTING.matches(fact)), None)
    cordoned = next((written.change.revision for written, fact in facts if CORDON.matches(fact)), None)
    for revision in sorted(filter(None, (tainted, cordoned)), reverse=True):
        pods = pods_on(past.as_of(revision), node.name)
        if found := [eviction for pod in pods if (eviction := _eviction_of(past, pod))]:
            return sorted(found, key=lambda each: each[0].change.revision)
    return []


def _eviction_of(past: History, pod: Stored) -> Input | None:
    """The deletion that follows a state of a Pod, if it was an eviction."""
    if pod.metadata.deletion_timestamp:
        return None
    later = (past.written(each) for each in past.revisions(subject_name(pod)) if each > pod.revision)
    for written in filter(None, later):
        reason = condition(written.change.object, "DisruptionTarget").get("reason")
        if written.change.new.uid == pod.uid and reason in EVICTION_REASONS:
            for fact in past.meaning_of(written).facts:
                if fact.what is What.DELETED:
                    return written, fact
    return None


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
    names = join_names(list(dict.fromkeys(fact.name for _, fact in found)))
    return [Statement(f"{when.capitalize()}, {pods} evicted from Node {node.name}: {names}.", time_ns=last_ns)]


def _describe_power_cycle(past: History, node: Stored) -> Iterator[Statement]:
    if cycle := power_cycle(past, node):
        off, on = cycle
        yield Statement(
            f"Node {node.name} {describe_fault(off.fields['verb'])} {age(off.time_ns, past.now_ns)} and was started "
            f"again {age(on.time_ns, past.now_ns)}.",
            time_ns=off.time_ns,
        )


def _unready_period(past: History, node: Stored) -> UnreadyPeriod | None:
    """The last such period of a node that is Ready again."""
    if not is_ready(node.object):
        return None
    changes = readiness_changes(past, node)
    for written, fact in changes:
        if written.change.old and is_ready(written.change.old.object):
            latest, _ = changes[0]
            return UnreadyPeriod(written, fact, latest.time_ns)
    return None


def _describe_unready_period(past: History, node: Stored, period: UnreadyPeriod) -> Statement:
    duration = format_duration((period.ended_ns - period.began.time_ns) / 1e9)
    until = age(period.ended_ns, past.now_ns)
    text = f"Node {node.name} was Ready={period.fact.get('status')} for {duration}, until {until}."
    fault = Chain(past).follow(period.began, period.fact).fault
    if fault is not None and fault not in power_cycle(past, node):
        text += f" Before that, {faulty_part(fault)} {describe_fault(fault.fields['verb'])}."
    return Statement(text, time_ns=period.began.time_ns)
