"""The timeline of an answer: an object's own changes, the outages of a node, and the disruptions of a workload's Pods.

The tab "History" selects the lines about Pods by the same rules (`web/page/panel/pod_disruptions.js`).
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import nlargest

from kubesim.api.meta import controller_of
from kubesim.api.ownership import controllers_of
from kubesim.api.stored import Stored
from kubesim.history.imported import Source
from kubesim.history.narration.causes import POD_LOSSES
from kubesim.history.narration.events import Fact, Line, What
from kubesim.history.narration.meaning import STARTING
from kubesim.history.narration.narrator import fault_line
from kubesim.history.recording.moments import Write
from kubesim.why.blockers import DEPENDENT_KINDS
from kubesim.why.changes import Chain, own_changes
from kubesim.why.inputs import PODS_READ_MAX, Input, facts_about
from kubesim.why.node_history import evictions, power_cycle, readiness_changes
from kubesim.why.past import History

FAILURES = (What.POD_UNREADY, What.POD_RESTARTED, What.POD_WAITS)
CHANGES_PER_POD_MAX = 4  # Besides its first one. A crash loop repeats them indefinitely.
RELATED_LINES_MAX = 30
NAMESAKES_MAX = 5  # A StatefulSet reuses the names of its Pods.


def timeline_of(past: History, name: str) -> list[Line]:
    """Returns what has happened to an object, with the causes, oldest first."""
    if past.source is Source.SNAPSHOT:
        return []
    kind, _, key = name.partition(" ")
    chain = Chain(past)
    own_changes(past, chain, name)
    own = {link.event.revision for link in chain.links()}
    stored = past.last_state(kind, key)
    related: list[Input] = []
    faults: list[Line] = []
    if stored is not None and kind == "Node":
        related = [*readiness_changes(past, stored), *evictions(past, stored)]
        faults = list(map(fault_line, power_cycle(past, stored)))
    elif stored is not None and kind in DEPENDENT_KINDS:
        related = _without_repetitions(_disruptions(_pod_changes(past, stored)))
    for written, fact in related:
        chain.follow(written, fact)
    lines = chain.lines()
    lines = sorted([*(each for each in faults if each not in lines), *lines], key=lambda each: each.seconds)
    omitted = [each for each in lines if each.revisions and own.isdisjoint(each.revisions)][:-RELATED_LINES_MAX]
    return [each for each in lines if each not in omitted]


def _pod_changes(past: History, workload: Stored) -> list[Input]:
    """The changes to the Pods of a workload that changed last, oldest first."""
    names = (f"Pod {key}" for key in past.keys("Pod", f"{workload.key}-"))
    found: list[Input] = []
    for name in nlargest(PODS_READ_MAX, names, key=lambda each: past.revisions(each)[-1]):
        until = past.revisions(name)[-1]
        for _ in range(NAMESAKES_MAX):
            last = next(past.life(name, until), None)
            if last is None or not _is_owned(past, last, workload):
                break
            found += facts_about(past, name, until)
            until = list(past.life(name, until))[-1].change.revision - 1 or -1
    return sorted(found, key=lambda each: each[0].change.revision)


def _is_owned(past: History, pod: Write, workload: Stored) -> bool:
    return any(each.uid == workload.uid for each in controllers_of(pod.change.object, past.last_state))


def _disruptions(changes: list[Input]) -> Iterator[Input]:
    """Selects failures, losses and the recovery from them. The steps of a start, a rollout or scaling are routine."""
    unreplaced = 0
    ended: set[str] = set()  # UIDs. Both sets are only used for membership tests.
    affected: set[str] = set()
    for written, fact in changes:
        uid = written.change.new.uid
        if uid in ended:
            continue
        if fact.what in POD_LOSSES:
            ended.add(uid)
            is_shown = fact.get("phase") != "Succeeded" and not _is_by_owner(written)
            unreplaced += is_shown
        elif fact.what is What.CREATED:
            is_shown = unreplaced > 0
            unreplaced -= is_shown
        else:
            is_shown = _is_failure(fact) or (uid in affected and (fact.what is What.POD_READY or fact.get("is_ready")))
        if is_shown:
            affected.add(uid)
            yield written, fact


def _is_failure(fact: Fact) -> bool:
    return fact.what in FAILURES and fact.get("reason") not in STARTING


def _is_by_owner(written: Write) -> bool:
    owner = controller_of(written.change.object)
    return owner is not None and written.origin.by.replace("-", "").startswith(owner["kind"].lower())


def _without_repetitions(changes: Iterator[Input]) -> list[Input]:
    by_pod: dict[str, list[Input]] = {}
    for each in changes:
        by_pod.setdefault(each[0].change.new.uid, []).append(each)
    return [each for first, *later in by_pod.values() for each in (first, *later[-CHANGES_PER_POD_MAX:])]
