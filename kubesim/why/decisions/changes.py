"""Explains how an object reached its state: each change with the decision behind it, back to the root cause.

The chain ends at a user's request, a fault, a timer, or the start of the recorded history. Only a decision, or a reason
that the object itself states, is worded as a reason. The change that triggered a decision is reported as what happened
before it. For a writer that records no decisions, such as a user's operator, the chain says who wrote what and ends.
"""

from collections.abc import Iterator
from itertools import islice

import msgspec
from msgspec.structs import replace

from kubesim.api.meta import controller_of
from kubesim.api.stored import Stored
from kubesim.history.decision_text import describe_decision
from kubesim.history.imported import IMPORT_COMMANDS, Source
from kubesim.history.narration.causes import DISRUPTED, POD_LOSSES, SPEC_CHANGES, InterpretedChange
from kubesim.history.narration.events import Because, Event, Fact, FactPattern, Line, What, Why, name_of
from kubesim.history.narration.line_grouping import Group, LineGrouping
from kubesim.history.narration.narrator import fault_line
from kubesim.history.narration.obvious_causes import ObviousCauses
from kubesim.history.narration.words import describe_fault, describe_in_past_tense, describe_reasons
from kubesim.history.outcomes import describe_attempt
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write
from kubesim.phrases import format_duration
from kubesim.sim import Record, subject_name
from kubesim.why.outages.fault_text import describe_link
from kubesim.why.past.history import History
from kubesim.why.past.inputs import deletion_inputs, lost_pods
from kubesim.why.statement import Statement, age, is_attempt

IMPORT = "import"  # The actor of the writes with which an imported scenario creates its objects.
STEPS_MAX = 8
LINKS_MAX = 200
ALIKE_MAX = 20  # At most this many equal causes are followed.
MILESTONES = (*SPEC_CHANGES, What.DELETED, What.POD_BOUND, What.NODE_CORDONED, What.NODE_UNCORDONED)
# Omitted, because the sentence about the current state already covers them.
OBVIOUS = (
    FactPattern("", What.POD_READY, What.NODE_UNTAINTED, What.POD_WAITS, What.REPORTED),
    FactPattern("", What.PHASE_CHANGED, phase="Running"),
    FactPattern("", What.CONDITION_CHANGED, type="Progressing"),
    FactPattern("", What.CONDITION_CHANGED, type="Ready", status="True"),
    FactPattern("", What.CONDITION_CHANGED, type="AbleToScale", status="True"),
)


class Link(msgspec.Struct, frozen=True):
    """An event with the change or the fault that preceded it."""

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
        is_traced = self._is_built_in(interpretation)
        because = event.because
        if because.facts and not (is_traced and because.is_related):
            because = Because(decision=because.decision)
        event = replace(event, because=self._deleted(because, change.revision))
        if change.initial:
            event = replace(event, fact=replace(fact, what=What.FOUND), actor="", because=Because())
        elif self._is_import(interpretation):
            event = replace(event, actor=IMPORT)
        link = self._links[key] = Link(event, change, interpretation)
        if interpretation.silence:
            link = replace(link, fault=self._fault_of(change))
        elif is_traced and len(self._links) < LINKS_MAX and not change.initial:
            causes = [self.follow(*cause) for cause in self._causes(event, change)]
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
        causes = ObviousCauses()
        lines = [causes.mark(entry.line(0), entry.events) for entry in gathering.take() if isinstance(entry, Group)]
        injected = [fault_line(link.fault) for link in self._links.values() if link.fault is not None]
        lines += dict.fromkeys(injected)
        return sorted(lines, key=lambda line: line.seconds)

    def _is_built_in(self, change: InterpretedChange) -> bool:
        """Whether the triggers of a write are worth following. Without any decisions, they are all that is known."""
        return change.decision is not None or change.by.startswith("kubelet/") or not self._past.has_decisions

    def _is_import(self, change: InterpretedChange) -> bool:
        return self._past.source is Source.COPY and any(str(each).startswith(IMPORT_COMMANDS) for each in change.causes)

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

    def _causes(self, event: Event, change: Change) -> list[tuple[Write, Fact]]:
        """Returns what changed the values behind an event, and the owner's desired state, the more relevant first."""
        triggers = list(self._triggers(event))
        desired = list(islice(self._spec_changes(change, event), 1))
        if change.kind == "Pod" and (decision := event.because.decision) is not None:
            if event.fact.what is What.CREATED and not any(fact.what in POD_LOSSES for _, fact in triggers):
                triggers = list(islice(lost_pods(self._past, change, decision), ALIKE_MAX)) or triggers
            elif event.fact.what is What.DELETED and not triggers:
                triggers = list(islice(deletion_inputs(self._past, change, decision), 1))
        if change.kind == "Pod" and triggers and triggers[0][1].what in POD_LOSSES:
            return triggers + desired
        return desired + triggers if event.because.decision is not None else triggers + desired

    def _triggers(self, event: Event) -> Iterator[tuple[Write, Fact]]:
        because = event.because
        for revision in because.revisions[:ALIKE_MAX]:
            if revision < event.revision and (written := self._past.written(revision)):
                interpretation = self._past.meaning_of(written)
                yield from (
                    (written, fact)
                    for fact in interpretation.facts or interpretation.news
                    if fact.gist == because.facts[0].gist
                )

    def _spec_changes(self, change: Change, event: Event) -> Iterator[tuple[Write, Fact]]:
        """Yields the changes to an owner's desired state before it created or scaled this object, newest first."""
        if event.fact.what in (What.CREATED, What.SCALED) and (owner := controller_of(change.object)):
            name = name_of(owner["kind"], owner["name"], change.new.namespace)
            for written in self._past.life(name, change.revision):
                facts = self._past.meaning_of(written).facts
                yield from ((written, fact) for fact in facts if fact.what in SPEC_CHANGES)

    def _fault_of(self, change: Change) -> Record | None:
        """Finds the fault that stopped a node's heartbeats."""
        kubelet = f"kubelet/{change.new.name}"
        faults = self._past.faults_at(change.time_ns)
        found = faults.halts(kubelet) or faults.against_connection(kubelet) or faults.disturbances(kubelet)
        return next(iter(found), None)


def own_changes(past: History, chain: Chain, name: str) -> list[Link]:
    """Returns an object's latest narrated change and its creation, binding, spec changes and deletion, newest first."""
    found: dict[object, Link] = {}
    has_news = False
    for written in past.life(name):
        for fact in past.meaning_of(written).facts:
            is_milestone = fact.what in MILESTONES or fact.what is What.GONE
            if fact.gist not in found and (is_milestone or not (fact.quiet or has_news)):
                found[fact.gist] = chain.follow(written, fact)
                has_news = has_news or not is_milestone
    return list(found.values())


def explain_changes(past: History, links: list[Link]) -> list[list[Statement]]:
    """Returns a chain to the root cause for each of an object's changes: the deletion first, then the newest."""
    is_marked = any(link.fact.what is What.DELETED for link in links)
    deletion = What.DELETED if is_marked else What.GONE  # Without finalizers or a grace period, it is gone at once.
    chains: list[list[Statement]] = []
    seen: set[tuple[int, object]] = set()  # Only used for membership tests.
    for link in sorted(links, key=lambda each: each.fact.what is not deletion):
        if (is_marked and link.fact.what is What.GONE) or any(like.matches(link.fact) for like in OBVIOUS):
            continue
        if any(each.decision == link.event.because.decision for found in chains for each in found if each.decision):
            continue  # Another write for the same decision.
        found: list[Statement] = []
        effect: Link | None = None
        for step in islice(link.path(), STEPS_MAX):
            if (step.change.revision, step.fact.gist) in seen:
                break
            seen.add((step.change.revision, step.fact.gist))
            found += [
                replace(each, time_ns=step.event.time_ns, event=step.fact.what)
                for each in _describe_step(past, step, effect)
            ]
            effect = step
        chains += [found] if found else []
    return chains


def last_pod_loss(past: History, pod: Stored) -> list[Statement]:
    """Explains why a component deleted a Pod, or the Pod that it replaces."""
    steps = (step for link in own_changes(past, Chain(past), subject_name(pod)) for step in link.path())
    for step in steps:
        if step.fact.kind == "Pod" and step.fact.what is What.DELETED and step.event.because.decision is not None:
            return list(_describe_step(past, step, None))
    return []


def _describe_step(past: History, step: Link, effect: Link | None) -> Iterator[Statement]:
    """Says when a change happened, who made it, and the reason if one was recorded."""
    fact = replace(step.fact, what=What.DELETED) if _is_deletion(step) else step.fact
    what = f"{fact.kind} {fact.name} was removed" if fact.what is What.GONE else describe_in_past_tense([fact])
    if step.change.initial:
        yield Statement(f"{what} at the start of the recorded history.")
        return
    time_ns = step.event.time_ns
    when = age(time_ns, past.now_ns).capitalize() if effect is None else _before(time_ns, effect.event.time_ns)
    if step.event.actor == IMPORT:
        yield Statement(f"{when}, {what} by the import. The snapshot does not say who did that in the real cluster.")
        return
    because = step.event.because
    reasons = [each for each in because.reasons if each.why is not Why.TRIGGER and each.why is not Why.TIMER]
    if because.decision is not None and is_attempt(past, because.decision):
        text = f"{when}, {what}. {describe_attempt(because.decision)}"
        yield Statement(text, decision=because.decision, is_attempt=True)
    elif because.decision is not None:
        yield Statement(f"{when}, {what}. {describe_decision(because.decision).text}", decision=because.decision)
    elif reasons:
        yield Statement(f"{when}, {what}: {describe_reasons(reasons)}.")
    else:
        concise = f"{when}, {what} (kubectl)." if step.event.actor == "kubectl" else None
        yield Statement(f"{when}, {what}{_describe_writer(step.event.actor)}.", concise=concise)
    if step.fault is not None:
        fields = step.fault.fields
        yield Statement(
            f"{_before(step.fault.time_ns, time_ns)}, {faulty_part(step.fault)} {describe_fault(fields['verb'])}."
        )


def faulty_part(fault: Record) -> str:
    """The host, the process or the network link that a fault affects."""
    return f"the network {describe_link(fault)}" if "target" in fault.fields else fault.fields["name"]


def _is_deletion(step: Link) -> bool:
    """Whether an object was deleted and removed in one write."""
    return step.fact.what is What.GONE and "deletionTimestamp" not in step.change.object["metadata"]


def _before(time_ns: int, later_ns: int) -> str:
    seconds = (later_ns - time_ns) / 1e9
    return "Just before that" if seconds < 1 else f"{format_duration(seconds)} before that"


def _describe_writer(actor: str) -> str:
    if actor == "kubectl":
        return " because you requested it with kubectl"
    return f" (written by {actor})" if actor else ""
