"""The timeline of an answer: an object's own changes, a node's outages, and the disruptions of a workload's Pods."""

from collections.abc import Iterator
from heapq import nlargest
from itertools import count, islice

from kubesim.api.ownership import controllers_of
from kubesim.api.stored import Stored
from kubesim.history.imported import Source
from kubesim.history.narration.events import Line
from kubesim.history.narration.narrator import fault_line
from kubesim.history.narration.pod_disruptions import START_STEPS, PodDisruptions
from kubesim.history.recording.moments import Write
from kubesim.why.decisions.blockers import DEPENDENT_KINDS
from kubesim.why.decisions.changes import Chain, own_changes
from kubesim.why.outages.node_history import evictions, power_cycle, readiness_changes
from kubesim.why.past.history import History
from kubesim.why.past.inputs import PODS_READ_MAX, Input, facts_about

RELATED_LINES_MAX = 30
NAMESAKES_MAX = 5  # A StatefulSet reuses the names of its Pods.


def timeline_of(past: History, name: str) -> list[Line]:
    """Returns what has happened to an object, with the causes, oldest first."""
    if past.source is Source.SNAPSHOT:
        return []
    kind, _, key = name.partition(" ")
    chain = Chain(past)
    own_changes(past, chain, name)
    own_revisions = {link.event.revision for link in chain.links()}
    stored = past.last_state(kind, key)
    related: list[Input] = []
    faults: list[Line] = []
    if stored is not None and kind == "Node":
        related = [*readiness_changes(past, stored), *evictions(past, stored)]
        faults = list(map(fault_line, power_cycle(past, stored)))
    elif stored is not None and kind in DEPENDENT_KINDS:
        related = _disruptions(_pod_changes(past, stored))
    for written, fact in related:
        chain.follow(written, fact)
    lines = chain.lines()
    lines += [each for each in faults if each not in lines]
    return _shortened(sorted(lines, key=lambda each: each.seconds), own_revisions)


def _shortened(lines: list[Line], own_revisions: set[int]) -> list[Line]:
    """Limits the lines about other objects. It omits the oldest, but first those about Pods that start."""
    related = [each for each in lines if each.revisions and own_revisions.isdisjoint(each.revisions)]
    starts = [each for each in related if each.type in START_STEPS]
    others = [each for each in related if each.type not in START_STEPS]
    omitted = [*starts, *others][:-RELATED_LINES_MAX]
    return [each for each in lines if each not in omitted]


def _pod_changes(past: History, workload: Stored) -> list[Input]:
    """The changes to the Pods of a workload that changed last, oldest first."""
    names = (f"Pod {key}" for key in past.keys("Pod", f"{workload.key}-"))
    found: list[Input] = []
    for name in nlargest(PODS_READ_MAX, names, key=lambda each: past.revisions(each)[-1]):
        for last in islice(_last_writes(past, name), NAMESAKES_MAX):
            if not _is_owned(past, last, workload):
                break
            found += facts_about(past, name, last.change.revision)
    return sorted(found, key=lambda each: each[0].change.revision)


def _last_writes(past: History, name: str) -> Iterator[Write]:
    """Yields the last write to each object that has had a name, newest first."""
    revisions = past.revisions(name)
    while revisions and (life := list(past.life(name, revisions[-1]))):
        yield life[0]
        revisions = [each for each in revisions if each < life[-1].change.revision]


def _is_owned(past: History, pod: Write, workload: Stored) -> bool:
    return any(each.uid == workload.uid for each in controllers_of(pod.change.object, past.last_state))


def _disruptions(changes: list[Input]) -> list[Input]:
    disruptions = PodDisruptions(count(1))
    found: dict[int, Input] = {}
    for written, fact in changes:
        if selected := disruptions.select(written, fact):
            found[selected.number] = written, fact
            found.pop(selected.replaces, None)
    return list(found.values())
