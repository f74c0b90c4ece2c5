"""Builds the answer of `kubesim why`: an object's current state, what blocks it, and the chain of causes.

`said` holds the sentences and `lines` the timeline, in the narrator's format. The chain of causes goes back to a user's
request, a fault, a timer, or the start of the recorded history. Causes are the narrator's; if it has none for an owned
object, the cause is the owner's desired state.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice

import msgspec
from msgspec.structs import replace

from kubesim.api.meta import controller_of
from kubesim.api.resources import Resource
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.history.narration.causes import DISRUPTED, POD_LOSSES, SPEC_CHANGES, InterpretedChange
from kubesim.history.narration.events import Because, Event, Fact, FactPattern, Line, What, name_of
from kubesim.history.narration.line_grouping import Group, LineGrouping
from kubesim.history.narration.narrator import fault_line
from kubesim.history.narration.words import (
    date,
    describe_fault,
    describe_in_past_tense,
    format_duration,
    number,
    with_reason,
)
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write
from kubesim.history.why.kinds import GENERIC, KINDS
from kubesim.history.why.past import History
from kubesim.history.why.pod import pod_scheduled
from kubesim.history.why.upcoming import Deadline, deadlines_of
from kubesim.sim import Record

LONG_SECONDS = 5.0
STEPS_TOLD_MAX = 8
STEPS = (*SPEC_CHANGES, What.DELETED, What.POD_BOUND, What.NODE_CORDONED)
# Omitted, because the sentence about the current state already covers them.
OBVIOUS = (
    FactPattern("", What.POD_READY, What.GONE, What.NODE_UNTAINTED, What.POD_WAITS),
    FactPattern("", What.PHASE_CHANGED, phase="Running"),
    FactPattern("", What.CONDITION_CHANGED, type="Progressing"),
    FactPattern("", What.CONDITION_CHANGED, type="Ready", status="True"),
    FactPattern("", What.CONDITION_CHANGED, type="AbleToScale", status="True"),
)


class Answer(msgspec.Struct):
    """The explanation of an object's state. Times are in the cluster's virtual seconds."""

    object: str  # `Pod default/web-1`
    now: str
    said: list[str]
    awaited: list[Deadline]
    lines: list[Line]
    seconds: float  # The moment that the answer is about.
    begins: float  # The start of the recorded history; 0 if the history is complete.


def why(past: History, resource: Resource, key: str) -> Answer | None:
    """Explains one object; None if no object with that name ever existed."""
    stored = past.last_state(resource.kind, key)
    if stored is None:
        return None
    name = name_of(resource.kind, stored.name, stored.namespace)
    chain = Chain(past)
    is_gone = past.get(resource.kind, key) is None
    about = KINDS.get(resource.kind, GENERIC)
    now = "is gone" if is_gone else about.now(past, stored.object)
    said = [] if is_gone else list(about.troubles(past, stored.object))
    said += explain_changes(past, chain, name, stored.object, is_gone=is_gone)
    return Answer(
        object=name,
        now=f"{resource.kind} {stored.name} {now}.",
        said=list(dict.fromkeys(said)),
        awaited=[] if is_gone else deadlines_of(past, stored.object),
        lines=chain.lines(),
        seconds=past.now_ns / 1e9,
        begins=past.begins_ns / 1e9,
    )


def explain_changes(past: History, chain: Chain, name: str, obj: Object, *, is_gone: bool) -> Iterator[str]:
    """Explains an object's changes, newest first, each back to its root cause."""
    for link in own_changes(past, chain, name):
        if link.fact.what is What.POD_BOUND:
            yield pod_scheduled(past, obj, is_gone=is_gone)
        elif link.fact.what is What.CREATED and obj["kind"] == "Pod":
            yield from explain_pod_creation(past, link)
        elif not any(like.matches(link.fact) for like in OBVIOUS):
            yield from cause_sentences(link)


def explain_pod_creation(past: History, link: Link) -> Iterator[str]:
    """Why a Pod exists."""
    found = replica_shortfall(past, link)
    if link.cause is None:
        yield from cause_sentences(link)
        return
    yield f"It exists because {found[0]}." if found else with_reason([link.fact], link.event.because)
    if link.cause.fact.kind != "Pod":
        yield from cause_sentences(link.cause)
    elif found and link.cause.fact.what in POD_LOSSES:
        yield from cause_sentences(link.cause, f"It had {found[1] or 'none'}", link.event.because.facts)
    else:
        yield from cause_sentences(link)
    yield from explain_delay(link)


def own_changes(past: History, chain: Chain, name: str) -> list[Link]:
    """Returns an object's latest narrated change and its creation, binding, spec changes and deletion, newest first."""
    found: dict[object, Link] = {}
    has_news = False
    for written in past.life(name):
        for fact in past.meaning_of(written).facts:
            is_step = fact.what in STEPS
            if fact.gist not in found and (is_step or not (fact.quiet or has_news)):
                found[fact.gist] = chain.follow(written, fact)
                has_news = has_news or not is_step
    return list(found.values())


def cause_sentences(link: Link, saw: str = "", alike: Sequence[Fact] = ()) -> Iterator[str]:
    """Yields one sentence for each link in the chain of causes.

    `saw` describes how the first link was observed, and `alike` holds its facts for all affected objects.
    """
    for step_number, step in enumerate(link.path()):
        if step_number == STEPS_TOLD_MAX:
            return
        because = step.event.because
        if step.change.initial:
            yield f"{describe_in_past_tense([step.fact])} at the start of the recorded history."
        elif step_number == 0 and saw and because.facts and not because.delay:
            yield f"{saw} because {describe_in_past_tense(alike)}."
            yield with_reason(alike, because)
        elif step_number == 0 and saw:
            yield f"{saw} because {with_reason(alike, because)}"
        elif because.facts or because.reasons:
            yield with_reason([step.fact], because)
        else:
            yield f"{describe_in_past_tense([step.fact])}{describe_actor(step.event.actor)}."
        if step.fault is not None:
            gap = format_duration((step.event.time_ns - step.fault.time_ns) / 1e9)
            yield f"{step.fault.fields['name']} {describe_fault(step.fault.fields['verb'])} {gap} before that."


def describe_actor(actor: str) -> str:
    """Describes the actor of a change without a cause, usually the user."""
    return " because you requested it with kubectl" if actor == "kubectl" else f" by {actor}" if actor else ""


def explain_delay(link: Link) -> Iterator[str]:
    """Explains a long time between the first cause and the last effect."""
    path = list(link.path())[::-1]
    fault = path[0].fault
    begin_ns = before_ns = path[0].event.time_ns if fault is None else fault.time_ns
    parts = []
    for step in path:
        if (gap := (step.event.time_ns - before_ns) / 1e9) >= LONG_SECONDS:
            parts.append(f"{format_duration(gap)} until {describe_in_past_tense([step.fact])}{describe_timeout(step)}")
        before_ns = step.event.time_ns
    if parts:
        total = format_duration((link.event.time_ns - begin_ns) / 1e9)
        first = (
            describe_in_past_tense([path[0].fact])
            if fault is None
            else f"{fault.fields['name']} {describe_fault(fault.fields['verb'])}"
        )
        yield f"That took {total} after {first}: {', and '.join(parts)}."


def describe_timeout(step: Link) -> str:
    """Describes the timeout that explains a delay."""
    if step.interpretation.silence:
        return " (50 s after its last heartbeat, and the node-controller checks every 5 s)"
    if step.interpretation.by == "taint-eviction-controller":
        taints = [fact.get("key") for fact in step.event.because.facts]
        for toleration in (step.change.object.get("spec") or {}).get("tolerations") or ():
            if "tolerationSeconds" in toleration and toleration.get("key", "") in taints:
                return f" (it tolerates the taint for {toleration['tolerationSeconds']} s)"
    return ""


def replica_shortfall(past: History, link: Link) -> tuple[str, int] | None:
    """Explains a Pod's creation: returns `ReplicaSet web needed 6 Pods and had 4`, and the 4.

    The result is None if the owner's replica count does not explain the creation.
    """
    pod = link.change.new
    owner = controller_of(pod.object)
    if owner is None:
        return None
    # The controller counted its Pods before it created the first Pod of this batch.
    before = pod.revision - 1
    for other in past.living("Pod", before, naming=owner["uid"]):
        for revision in past.revisions(f"Pod {other.key}"):
            if (
                revision <= before
                and past.causes_of(revision) == link.interpretation.causes
                and is_same_batch(past, revision, link)
            ):
                before = revision - 1
    found = past.get(owner["kind"], f"{pod.namespace}/{owner['name']}", before)
    wanted = None if found is None else desired_replicas(found.object)
    if wanted is None:
        return None
    seen = sum(is_counted(each, owner["uid"]) for each in past.living("Pod", before, naming=owner["uid"]))
    if seen >= wanted:  # Its cache was stale, or it replaces a Pod that it does not count.
        return None
    return f"{owner['kind']} {owner['name']} needed {number(wanted, 'Pod')} and had {seen or 'none'}", seen


def is_same_batch(past: History, revision: int, link: Link) -> bool:
    """Whether a revision created a Pod of the same owner, by the same writer."""
    found = past.written(revision)
    if found is None or found.change.verb != "ADDED" or found.origin.by != link.interpretation.by:
        return False
    return controller_of(found.change.object) == controller_of(link.change.object)


def desired_replicas(obj: Object) -> int | None:
    """The desired number of concurrent Pods of a workload."""
    spec = obj.get("spec") or {}
    wanted = spec.get("parallelism") if obj.get("kind") == "Job" else spec.get("replicas")
    return wanted if isinstance(wanted, int) else None


def is_counted(pod: Stored, owner: str) -> bool:
    """Whether a Pod is one of a controller's active Pods."""
    is_over = (pod.object.get("status") or {}).get("phase") in TERMINAL_PHASES
    is_deleted = "deletionTimestamp" in pod.object["metadata"]
    return not is_over and not is_deleted and (controller_of(pod.object) or {}).get("uid") == owner


def as_data(answer: Answer, began_ns: int) -> Object:
    """Returns the answer as plain data for JSON."""
    told: Object = {
        "object": answer.object,
        "date": date(began_ns, answer.seconds),
        "seconds": answer.seconds,
        "now": answer.now,
        "said": answer.said,
    }
    if answer.begins:
        told["knownSince"] = date(began_ns, answer.begins)
    told["awaited"] = [awaited_as_data(each, began_ns) for each in answer.awaited]
    return told | {"lines": [line_as_data(line, began_ns) for line in answer.lines]}


def awaited_as_data(awaited: Deadline, began_ns: int) -> Object:
    """One deadline, with its date."""
    return {"date": date(began_ns, awaited.seconds), **awaited._asdict()}


def line_as_data(line: Line, began_ns: int) -> Object:
    """One line of a timeline, with its date."""
    return {"date": date(began_ns, line.seconds), **line._asdict()}


ENDS_TROUBLE = ("restart", "start", "resume", "repair", "release")
LINKS_MAX = 200
ALIKE_MAX = 20  # At most this many equal causes are followed.


class Link(msgspec.Struct, frozen=True):
    """An event with its first cause, or with the fault that triggered it."""

    event: Event
    change: Change
    interpretation: InterpretedChange
    cause: Link | None = None
    fault: Record | None = None

    @property
    def fact(self) -> Fact:
        """What happened."""
        return self.event.fact

    def path(self) -> Iterator[Link]:
        """This link, its cause, the cause of that, and so on."""
        link: Link | None = self
        while link is not None:
            yield link
            link = link.cause


class Chain:
    """Collects the links of a chain of causes. A cause is always older than its effect, so there are no cycles."""

    def __init__(self, past: History) -> None:
        self._past = past
        self._links: dict[tuple[object, ...], Link] = {}

    def follow(self, written: Write, fact: Fact) -> Link:
        """Adds a fact and, recursively, its causes."""
        change = written.change
        interpretation = self._past.meaning_of(written)
        key = (change.revision, fact.object, fact.gist)
        if key in self._links:
            return self._links[key]
        event = self._past.event(fact, interpretation)
        event = replace(event, because=self._deleted(event.because, change.revision))
        if change.initial:
            event = replace(event, fact=replace(fact, what=What.FOUND), actor="", because=Because())
        link = self._links[key] = Link(event, change, interpretation)
        if interpretation.silence:
            link = replace(link, fault=self._fault_of(change))
        elif len(self._links) < LINKS_MAX and not change.initial:
            causes = [
                self.follow(*cause) for cause in [*self._causes(event), *islice(self._spec_changes(change, fact), 1)]
            ]
            link = replace(link, cause=next(iter(causes), None))
        self._links[key] = link
        return link

    def links(self) -> list[Link]:
        """All links of the chain."""
        return list(self._links.values())

    def lines(self) -> list[Line]:
        """The chain as lines, the oldest first; equal ones in a row are merged."""
        gathering = LineGrouping()
        events = sorted((link.event for link in self._links.values()), key=lambda each: each.revision)
        for event in events:
            gathering.add(event)
        lines = [entry.line(0) for entry in gathering.take() if isinstance(entry, Group)]
        injected = [fault_line(link.fault) for link in self._links.values() if link.fault is not None]
        lines += dict.fromkeys(injected)
        return sorted(lines, key=lambda line: line.seconds)

    def _deleted(self, because: Because, before: int) -> Because:
        """Replaces a DisruptionTarget condition as a cause with the Pod's deletion, if that precedes `before`."""
        if not because.facts or not DISRUPTED.matches(because.facts[0]) or because.facts[0].get("status") != "True":
            return because
        found = {
            revision: fact
            for each in because.facts
            for revision in self._past.revisions(each.object)
            if because.revisions[0] <= revision < before and (interpretation := self._past.interpretation(revision))
            for fact in interpretation.facts
            if fact.what is What.DELETED
        }
        return (
            replace(because, facts=tuple(dict.fromkeys(found.values())), revisions=tuple(found)) if found else because
        )

    def _causes(self, event: Event) -> Iterator[tuple[Write, Fact]]:
        """Yields the causes that the narrator reports."""
        because = event.because
        for revision in because.revisions[:ALIKE_MAX]:
            if revision < event.revision and (written := self._past.written(revision)):
                interpretation = self._past.meaning_of(written)
                yield from (
                    (written, fact)
                    for fact in interpretation.facts or interpretation.news
                    if fact.gist == because.facts[0].gist
                )

    def _spec_changes(self, change: Change, fact: Fact) -> Iterator[tuple[Write, Fact]]:
        """Yields the changes to an owner's desired state before it created this object, newest first."""
        if fact.what is What.CREATED and (owner := controller_of(change.object)):
            name = name_of(owner["kind"], owner["name"], change.new.namespace)
            for written in self._past.life(name, change.revision):
                yield from (
                    (written, wish) for wish in self._past.meaning_of(written).facts if wish.what in SPEC_CHANGES
                )

    def _fault_of(self, change: Change) -> Record | None:
        """Finds the fault that stopped a node's heartbeats."""
        node = change.new.name
        time_ns = change.time_ns
        for record in self._past.faults:
            fields = record.fields
            if record.time_ns > time_ns or not {node, f"kubelet/{node}"}.intersection(map(str, fields.values())):
                continue
            return None if fields["verb"] in ENDS_TROUBLE else record
        return None
