"""Finds the cause of a change.

A cause is a revision, or a name for something that is not an object: a timer, a command or a fault. A controller reacts
to everything that changed since its last sync, so a write has many causes, and the latest is not necessarily the
relevant one. `EXPLAINS` and `FOLLOWS` list which facts explain which.

`Interpreter` applies these rules and needs access to earlier changes. The narrator's `RecentChanges` caches them as
they arrive, and `why.past.History` looks them up on demand, so the narration and `kubesim why` report the same causes.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import OrderedDict
from collections.abc import Iterator
from itertools import takewhile
from typing import NamedTuple

import msgspec
from msgspec.structs import replace
from typing_extensions import override

from kubesim.api.wire import DELETED, MODIFIED
from kubesim.client.informer import MISSED
from kubesim.history.narration.events import Because, Event, Fact, FactPattern, Reason, What, Why, quoted, reason
from kubesim.history.narration.meaning import (
    NO_KILLS,
    ProbeKill,
    ProbeKills,
    facts_of_change,
    fallback_fact,
    find_probe_kills,
    has_terminated_container,
    is_refused_probe,
    subject_of,
)
from kubesim.history.recording import Change, condition
from kubesim.sim import Cause, Origin

RECENT_SECONDS = 2.0  # A change that long ago is a cause only if it is known to be one.
MEMORY_MAX = 50_000  # Changes, of 1 kB each.
AT_ONCE_NS = 100_000_000
KNOWN = 2
CHAIN_MAX = 3  # How many causes of causes are asked.
MONITOR = "timer node-lifecycle/monitor"
# Timers that wake a kubelet; why it then does something is in the object.
KUBELET_TIMERS = tuple(f"timer kubelet/{name}" for name in ("pod", "node-status", "readiness-probe", "liveness-probe"))
# Controllers that act when a time has come, and so react to nothing.
PERIODIC_CONTROLLERS = ("horizontal-pod-autoscaler", "ttl-after-finished-controller")

SPEC_CHANGES = (What.CREATED, What.SCALED, What.TEMPLATE_CHANGED)
POD_LOSSES = (What.DELETED, What.GONE, What.POD_ENDED)
ENDPOINTS = FactPattern("EndpointSlice", What.ENDPOINTS_COUNTED)
BOUND = FactPattern("Pod", What.POD_BOUND)
DISRUPTED = FactPattern("Pod", What.CONDITION_CHANGED, type="DisruptionTarget")
EVICTING = FactPattern("Node", What.NODE_TAINTED, effect="NoExecute")
# What happens, and what is a reason for it, however long ago. First of another object …
EXPLAINS = (
    (ENDPOINTS, FactPattern("Pod", What.POD_READY, What.POD_UNREADY, *POD_LOSSES)),
    (ENDPOINTS, FactPattern("Pod", What.PHASE_CHANGED, is_ready=True)),
    (ENDPOINTS, FactPattern("Service", What.CREATED, What.FIELD_CHANGED, What.STATUS_CHANGED)),
    (DISRUPTED, EVICTING),
    (FactPattern("Pod", What.DELETED), EVICTING),
    (FactPattern("Pod", What.DELETED), FactPattern("", What.SCALED, What.DELETED, What.GONE, What.TEMPLATE_CHANGED)),
    (
        FactPattern("Pod", What.CREATED),
        FactPattern("ReplicaSet StatefulSet DaemonSet Job ReplicationController", *SPEC_CHANGES),
    ),
    (FactPattern("Pod", What.CREATED, What.POD_BOUND), FactPattern("Pod", *POD_LOSSES)),
    (BOUND, FactPattern("Node", What.NODE_UNTAINTED, What.CREATED, What.NODE_UNCORDONED)),
    (BOUND, FactPattern("PersistentVolumeClaim", What.PHASE_CHANGED, phase="Bound")),
    (BOUND, FactPattern("PersistentVolumeClaim", What.VOLUME_ASSIGNED)),
    (FactPattern("ReplicaSet", What.CREATED, What.SCALED), FactPattern("Deployment", *SPEC_CHANGES)),
    (FactPattern("ReplicaSet", What.CREATED), FactPattern("ReplicaSet", What.PODS_COUNTED, is_empty=True)),
    (FactPattern("ReplicaSet", What.CREATED), FactPattern("Pod", What.POD_ENDED)),
    (FactPattern("ReplicaSet", What.SCALED), FactPattern("ReplicaSet", What.SCALED)),
    (FactPattern("ReplicaSet", What.SCALED), FactPattern("ReplicaSet", What.PODS_COUNTED, are_made=True)),
    (
        FactPattern("Deployment", What.CONDITION_CHANGED, type="Progressing"),
        FactPattern("ReplicaSet", What.PODS_COUNTED, are_ready=True),
    ),
)
# … then of the same object.
FOLLOWS = (
    (
        FactPattern("Node", What.NODE_TAINTED, What.NODE_UNTAINTED),
        FactPattern("Node", What.CONDITION_CHANGED, What.NODE_CORDONED, What.NODE_UNCORDONED),
    ),
    (FactPattern("Pod", What.POD_ENDED, What.GONE), FactPattern("Pod", What.DELETED)),
    (FactPattern("Pod", What.IMAGE_PULLED), BOUND),
    (FactPattern("Pod", What.PHASE_CHANGED, phase="Running"), BOUND),
    (BOUND, FactPattern("Pod", What.CREATED)),
    (FactPattern("Pod", What.CREATED), FactPattern("Pod", What.GONE)),
)


class InterpretedChange(msgspec.Struct, frozen=True):
    """The facts of one revision, its writer, and what the writer was reacting to."""

    revision: int
    time_ns: int
    by: str
    causes: tuple[Cause, ...]
    facts: tuple[Fact, ...]
    news: tuple[Fact, ...]  # What it stands for as a cause. Never empty, and all about one object.
    is_asked: bool = True  # False for changes of the system's own objects that follow from no command.
    silence: tuple[Reason, ...] = ()  # Why a node left Ready, if the reason is missing heartbeats.


class Candidate(NamedTuple):
    """A possible reason. The greatest is the best: known to be one, the latest, like the effect, named first."""

    rank: int
    revision: int
    is_alike: bool
    place: int
    time_ns: int
    fact: Fact


class Interpreter(ABC):
    """Says what changes mean, and finds the reasons for them."""

    @abstractmethod
    def meant(self, revision: int) -> InterpretedChange | None:
        """What a revision meant, if that is known."""

    @abstractmethod
    def earlier(self, meant: InterpretedChange) -> Iterator[InterpretedChange]:
        """A revision, and those about the same object before it, the latest first."""

    @abstractmethod
    def later(self, meant: InterpretedChange) -> Iterator[InterpretedChange]:
        """Those about the same object after it, in order."""

    @abstractmethod
    def last_turn(self, node: str, before: int) -> int | None:
        """The revision that last changed the Ready condition of a node."""

    @abstractmethod
    def last_heartbeat_ns(self, node: str, time_ns: int) -> int | None:
        """When a node's Lease was last renewed, up to a moment."""

    @abstractmethod
    def kills(self, pod: str, revision: int) -> ProbeKills:
        """The containers of a Pod that probes have ended, up to a revision."""

    @abstractmethod
    def is_terminating(self, pod: str, revision: int) -> bool:
        """Whether a Pod was deleted before a revision."""

    @abstractmethod
    def is_repeated(self, fact: Fact, revision: int) -> bool:
        """Whether a fact with the same `once` was about its object before."""

    def causes_of(self, revision: int) -> tuple[Cause, ...]:
        """What the writer of a revision was reacting to."""
        meant = self.meant(revision)
        return () if meant is None else meant.causes

    @abstractmethod
    def follows_command(self, causes: tuple[Cause, ...]) -> bool:
        """Whether a user's command is among the causes, or behind changes of the system's own objects that are."""

    def interpret(self, change: Change, origin: Origin) -> InterpretedChange:
        """What a change says; what is bookkeeping, or was said before, is quiet."""
        revision, causes = change.revision, self._causes(change, origin.causes)
        is_asked = not is_system_object(change) or self.follows_command(causes)
        kills = self.kills(subject_of(change), revision) if has_terminated_container(change) else NO_KILLS
        facts = tuple(
            replace(fact, quiet=True) if fact.once and self.is_repeated(fact, revision) else fact
            for fact in facts_of_change(change, is_asked=is_asked, kills=kills)
        )
        if is_refused_probe(change) and self.is_terminating(subject_of(change), revision):
            facts = tuple(replace(fact, quiet=True) for fact in facts)  # Its server has ended, as it was asked to.
        # What was there before is no reason for anything.
        news = () if change.initial else tuple(fact for fact in facts if not fact.quiet) or facts
        silence: tuple[Reason, ...] = ()
        if is_ready_transition(change) and condition(change.object, "Ready").get("status") == "Unknown":
            renewed_ns = self.last_heartbeat_ns(change.new.name, change.time_ns)
            seconds = 0.0 if renewed_ns is None else (change.time_ns - renewed_ns) / 1e9
            silence = reason(Why.SILENCE, seconds=round(seconds, 1))
        return InterpretedChange(
            revision, change.time_ns, origin.by, causes, facts, news or (fallback_fact(change),), is_asked, silence
        )

    def event(self, fact: Fact, meant: InterpretedChange) -> Event:
        """One thing that a change said, with the real reason, as far as it is known."""
        because = Because(meant.silence) if meant.silence else self._reason(fact, meant)
        if meant.by in PERIODIC_CONTROLLERS and because == Because():
            because = Because(reason(Why.TIMER, timer=meant.by))
        return Event(fact, meant.by, because, meant.time_ns, meant.revision, self._roots(meant.causes))

    def _causes(self, change: Change, causes: tuple[Cause, ...]) -> tuple[Cause, ...]:
        """Replaces the node monitor's timer with what it reacts to: the node's last Ready transition."""
        if MONITOR not in causes or change.kind not in ("Node", "Pod"):
            return causes
        node = change.new.name if change.kind == "Node" else (change.object.get("spec") or {}).get("nodeName", "")
        known = self.last_turn(node, change.revision)
        return causes if known is None else (*(cause for cause in causes if cause != MONITOR), known)

    def _roots(self, causes: tuple[Cause, ...]) -> tuple[Cause, ...]:
        """The causes, and theirs, and so on."""
        found, done = dict.fromkeys(causes), 0
        for _ in range(CHAIN_MAX):
            new, done = list(found)[done:], len(found)
            found |= dict.fromkeys(root for cause in new if isinstance(cause, int) for root in self.causes_of(cause))
        return tuple(found)

    def _reason(self, effect: Fact, meant: InterpretedChange) -> Because:
        """The best reason among what the writer was reacting to."""
        named = next((cause for cause in reversed(meant.causes) if isinstance(cause, str)), "")
        if is_command(named):
            return Because()  # The command is on the previous line.
        if effect.why and (not named or named.startswith(KUBELET_TIMERS)):
            return Because(effect.why)
        found = list(self._candidates(effect, meant.revision, meant.causes))
        best = max(found, key=lambda each: each[:4], default=None)
        if named and (best is None or best.rank < KNOWN):
            return Because(
                reason(Why.TIMER, timer=named.split(" ")[1]) if named.startswith("timer ") else quoted(named)
            )
        if best is None:
            return Because()
        seconds = (meant.time_ns - best.time_ns) / 1e9
        if best.fact.what is What.STATUS_CHANGED or (best.rank < KNOWN and seconds >= RECENT_SECONDS):
            return Because()  # Long ago, and no reason: the writer has just not reacted to anything since.
        same = [each for each in found if (each.fact.kind, each.fact.gist) == (best.fact.kind, best.fact.gist)]
        facts = tuple(dict.fromkeys(each.fact for each in same))
        return Because(facts=facts, seconds=seconds, revisions=tuple(dict.fromkeys(each.revision for each in same)))

    def _candidates(self, effect: Fact, revision: int, causes: tuple[Cause, ...]) -> Iterator[Candidate]:
        """What the causes meant; if nothing of it explains the effect, what their causes meant."""
        own, others = ([cause for like, cause in rules if like.matches(effect)] for rules in (FOLLOWS, EXPLAINS))
        for depth in range(CHAIN_MAX if own or others else 1):
            known = [
                seen for each in causes if isinstance(each, int) and each != revision and (seen := self.meant(each))
            ]
            for looks in ([self._before], [self._after]) if depth == 0 else ([self._before, self._after],):
                near = {seen.revision: seen for cause in known for look in looks for seen in look(cause, revision)}
                found = [
                    each for _, seen in sorted(near.items()) for each in rank_candidates(effect, seen, own, others)
                ]
                yield from (each for each in found if each.rank == KNOWN or depth == 0)
                if any(each.rank == KNOWN for each in found):
                    return
            causes = tuple(dict.fromkeys(cause for seen in known for cause in seen.causes))

    def _before(self, cause: InterpretedChange, _: int, /) -> Iterator[InterpretedChange]:
        """A revision, and those of the same object just before it: who reacts to the last sees them all at once."""
        return takewhile(lambda seen: cause.time_ns - seen.time_ns <= AT_ONCE_NS, self.earlier(cause))

    def _after(self, cause: InterpretedChange, effect: int, /) -> Iterator[InterpretedChange]:
        """Those of the same object after it: who reacts to it a little later may have seen them, too."""
        until_ns = cause.time_ns + AT_ONCE_NS
        return takewhile(lambda seen: seen.revision < effect and seen.time_ns <= until_ns, self.later(cause))


class ObjectHistory(msgspec.Struct):
    """What is remembered of one object."""

    latest: int = 0  # Its last revision.
    said: set[str] = set()  # The `once` of its facts. Only used for membership.
    kills: dict[str, ProbeKill] = {}


class RecentChanges(Interpreter):
    """Receives changes in revision order and caches the interpretation of the last `size`, without objects."""

    def __init__(self, size: int = MEMORY_MAX) -> None:
        self._size = size
        self.renewed_ns: dict[str, int] = {}  # Node -> its last heartbeat.
        self._meant: OrderedDict[int, InterpretedChange] = OrderedDict()
        # Revision -> its neighbours about the same object. Invariant: _previous[n] < n < _next[n], so every walk ends.
        self._previous: dict[int, int] = {}
        self._next: dict[int, int] = {}
        self._notes: dict[str, ObjectHistory] = {}
        self._asked: set[int] = set()  # Revisions of the system's own objects that follow from a command.
        self._turns: dict[str, int] = {}

    def hear(self, change: Change, origin: Origin) -> InterpretedChange:
        """The next change."""
        subject = subject_of(change)
        if change.verb != MODIFIED and change.kind != "Event" and subject in self._notes:
            self._notes[subject] = ObjectHistory(self._notes[subject].latest)  # Another object of that name.
        if kills := find_probe_kills(change, origin.causes):
            self._notes.setdefault(subject, ObjectHistory()).kills.update(kills)
        meant = self.interpret(change, origin)
        if change.verb == DELETED and change.revision in self._meant:
            meant = replace(meant, by="", causes=(MISSED,))  # The deletion itself was missed.
        if meant.is_asked and is_system_object(change):
            self._asked.add(change.revision)
        if is_ready_transition(change):
            self._turns[change.new.name] = change.revision
        self.remember(meant)
        return meant

    def remember(self, meant: InterpretedChange) -> None:
        """Keeps a revision, and forgets the oldest."""
        revision, notes = meant.revision, self._notes.setdefault(meant.news[0].object, ObjectHistory())
        self._unlink(revision)  # After an old snapshot of etcd was restored, its revisions come again.
        if notes.latest < revision and notes.latest in self._meant:
            self._previous[revision], self._next[notes.latest] = notes.latest, revision
        self._meant[revision], notes.latest = meant, revision
        if len(self._meant) > self._size:
            oldest, forgotten = self._meant.popitem(last=False)
            self._unlink(oldest)
            self._asked.discard(oldest)
            if self._notes.get(about := forgotten.news[0].object, notes).latest == oldest:
                del self._notes[about]

    def _unlink(self, revision: int) -> None:
        self._next.pop(self._previous.pop(revision, -1), None)
        self._previous.pop(self._next.pop(revision, -1), None)

    @override
    def meant(self, revision: int) -> InterpretedChange | None:
        return self._meant.get(revision)

    @override
    def earlier(self, meant: InterpretedChange) -> Iterator[InterpretedChange]:
        return self._walk(meant.revision, self._previous)

    @override
    def later(self, meant: InterpretedChange) -> Iterator[InterpretedChange]:
        return self._walk(self._next.get(meant.revision, -1), self._next)

    def _walk(self, revision: int, links: dict[int, int]) -> Iterator[InterpretedChange]:
        while revision >= 0 and (meant := self._meant.get(revision)) is not None:
            yield meant
            revision = links.get(revision, -1)

    @override
    def last_turn(self, node: str, before: int) -> int | None:
        return self._turns.get(node)

    @override
    def last_heartbeat_ns(self, node: str, time_ns: int) -> int | None:
        return self.renewed_ns.get(node)

    @override
    def kills(self, pod: str, revision: int) -> ProbeKills:
        return self._notes[pod].kills if pod in self._notes else NO_KILLS

    @override
    def is_terminating(self, pod: str, revision: int) -> bool:
        history = self._walk(self._notes[pod].latest, self._previous) if pod in self._notes else ()
        facts = (fact for meant in history for fact in meant.facts if fact.what in (What.CREATED, What.DELETED))
        return next((fact.what is What.DELETED for fact in facts), False)

    @override
    def is_repeated(self, fact: Fact, revision: int) -> bool:
        said = self._notes.setdefault(fact.object, ObjectHistory()).said
        was_said = fact.once in said
        said.add(fact.once)
        return was_said

    @override
    def follows_command(self, causes: tuple[Cause, ...]) -> bool:
        return any(is_command(cause) or cause in self._asked for cause in causes)


def rank_candidates(
    effect: Fact, seen: InterpretedChange, own: list[FactPattern], others: list[FactPattern]
) -> Iterator[Candidate]:
    """The facts of a revision: KNOWN for a known reason, 1 for what was worth a line, 0 for bookkeeping."""
    reasons = own if seen.news[0].object == effect.object else others
    for place, fact in enumerate(seen.news):
        rank = KNOWN if any(like.matches(fact) for like in reasons) else int(not fact.quiet)
        yield Candidate(rank, seen.revision, fact.gist == effect.gist, -place, seen.time_ns, fact)


def is_command(cause: Cause) -> bool:
    """Whether a cause is a command line of a scenario."""
    return isinstance(cause, str) and cause.startswith("kubectl ")


def is_system_object(change: Change) -> bool:
    """Whether the object belongs to Kubernetes itself."""
    return change.new.namespace.startswith("kube-")


def is_ready_transition(change: Change) -> bool:
    """Whether a Node's Ready condition has changed its status."""
    if change.kind != "Node" or change.old is None:
        return False
    before, after = condition(change.old.object, "Ready"), condition(change.object, "Ready")
    return before.get("status") != after.get("status")
