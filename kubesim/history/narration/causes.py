"""Finds the trigger of a change. Its reason, if there is one, is the decision that the writer recorded.

A cause is a revision, or a name for something that is not an object: a timer, a command or a fault. A controller reacts
to everything that changed since its last sync, so a write has many causes, and the latest is not necessarily the
relevant one. `EXPLAINS` and `FOLLOWS` list which facts explain which.

`Interpreter` applies these rules and needs access to earlier changes. The narrator's `RecentChanges` caches them as
they arrive, and `why.History` looks them up on demand, so the narration and `kubesim why` report the same causes.
"""

from abc import ABC, abstractmethod
from collections import OrderedDict
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import NamedTuple, override

import msgspec
from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.wire import DELETED, MODIFIED
from kubesim.client.informer import MISSED
from kubesim.flags.history import flags_at
from kubesim.history.narration.events import Because, Event, Fact, FactPattern, Reason, What, Why, reason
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
from kubesim.history.recording import Change
from kubesim.sim import Cause, DecisionRecord, Effect, Origin
from kubesim.sim.trace import FlagChange

RECENT_SECONDS = 2.0  # An older change counts as a cause only if a rule says so.
MEMORY_MAX = 50_000  # The number of cached changes, of about 1 kB each.
AT_ONCE_NS = 100_000_000
KNOWN = 2
CHAIN_MAX = 3  # How many levels of indirect causes are searched.
MONITOR = "timer node-lifecycle/monitor"
# Timers that wake a kubelet. The reason for its action is then in the object.
KUBELET_TIMERS = tuple(f"timer kubelet/{name}" for name in ("pod", "node-status", "readiness-probe", "liveness-probe"))
# Controllers that act on a timer and not in reaction to a change.
PERIODIC_CONTROLLERS = ("horizontal-pod-autoscaler", "ttl-after-finished-controller")

SPEC_CHANGES = (What.CREATED, What.SCALED, What.TEMPLATE_CHANGED)
POD_LOSSES = (What.DELETED, What.GONE, What.POD_ENDED)
ENDPOINTS = FactPattern("EndpointSlice", What.ENDPOINTS_COUNTED)
BOUND = FactPattern("Pod", What.POD_BOUND)
DISRUPTED = FactPattern("Pod", What.CONDITION_CHANGED, type="DisruptionTarget")
EVICTING = FactPattern("Node", What.NODE_TAINTED, effect="NoExecute")
# Pairs of an effect and a change to another object that explains it, however long ago it happened.
EXPLAINS = (
    (ENDPOINTS, FactPattern("Pod", What.POD_READY, What.POD_UNREADY, *POD_LOSSES)),
    (ENDPOINTS, FactPattern("Pod", What.PHASE_CHANGED, What.POD_RESTARTED, is_ready=True)),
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
# Pairs of an effect and an earlier change to the same object that explains it.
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
    news: tuple[Fact, ...]  # The facts to report when it is a cause. Never empty, and all about one object.
    is_asked: bool = True  # False for changes to system objects that no user command caused.
    silence: tuple[Reason, ...] = ()  # Why a node left Ready, if the reason is missing heartbeats.
    decision: DecisionRecord | None = None  # The decision that the write carried out.


class Candidate(NamedTuple):
    """A possible cause. Candidates are compared by rank, recency, similarity to the effect, and then position."""

    rank: int
    revision: int
    is_alike: bool
    place: int
    time_ns: int
    fact: Fact


class Interpreter(ABC):
    """Extracts the facts of changes and finds their causes."""

    flag_changes: Sequence[FlagChange] = ()

    @abstractmethod
    def interpretation(self, revision: int) -> InterpretedChange | None:
        """Returns the interpretation of a revision, or None if it is unknown."""

    @abstractmethod
    def earlier(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        """Yields a revision and the earlier revisions about the same object, newest first."""

    @abstractmethod
    def later(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        """Yields the later revisions about the same object, oldest first."""

    @abstractmethod
    def last_turn(self, node: str, before: int) -> int | None:
        """The revision that last changed the Ready condition of a node."""

    @abstractmethod
    def last_heartbeat_ns(self, node: str, time_ns: int) -> int | None:
        """The time of a node's last Lease renewal or status report up to `time_ns`."""

    @abstractmethod
    def kills(self, pod: str, revision: int) -> ProbeKills:
        """The containers of a Pod that were killed after failed probes, up to a revision."""

    @abstractmethod
    def is_terminating(self, pod: str, revision: int) -> bool:
        """Whether a Pod was deleted before a revision."""

    @abstractmethod
    def is_repeated(self, fact: Fact, revision: int) -> bool:
        """Whether an earlier fact about the same object had the same `once` key."""

    def causes_of(self, revision: int) -> tuple[Cause, ...]:
        """What the writer of a revision was reacting to."""
        interpretation = self.interpretation(revision)
        return () if interpretation is None else interpretation.causes

    @abstractmethod
    def follows_command(self, causes: tuple[Cause, ...]) -> bool:
        """Whether a user's command is among the causes, directly or through changes to system objects."""

    def interpret(self, change: Change, origin: Origin) -> InterpretedChange:
        """Extracts the facts of a change. Bookkeeping and repeated facts are marked as quiet."""
        revision = change.revision
        causes = self._causes(change, origin.causes)
        is_asked = not is_system_object(change) or self.follows_command(causes)
        kills = self.kills(subject_of(change), revision) if has_terminated_container(change) else NO_KILLS
        facts = tuple(
            replace(fact, quiet=True) if fact.once and self.is_repeated(fact, revision) else fact
            for fact in facts_of_change(change, is_asked=is_asked, kills=kills)
        )
        if is_refused_probe(change) and self.is_terminating(subject_of(change), revision):
            facts = tuple(replace(fact, quiet=True) for fact in facts)  # Its server shut down as requested.
        # An object that existed at the start is not the cause of anything.
        news = () if change.initial else tuple(fact for fact in facts if not fact.quiet) or facts
        silence: tuple[Reason, ...] = ()
        if is_ready_transition(change) and condition(change.object, "Ready").get("status") == "Unknown":
            renewed_ns = self.last_heartbeat_ns(change.new.name, change.time_ns)
            seconds = None if renewed_ns is None else round((change.time_ns - renewed_ns) / 1e9, 1)
            nodes = flags_at(self.flag_changes, change.time_ns).controller_manager.node_lifecycle
            silence = reason(Why.SILENCE, seconds=seconds, grace=nodes.monitor_grace_period)
        news = news or (fallback_fact(change),)
        return InterpretedChange(
            revision, change.time_ns, origin.by, causes, facts, news, is_asked, silence, origin.decision
        )

    def event(self, fact: Fact, interpretation: InterpretedChange) -> Event:
        """Builds the event for one fact of a change, with its cause if that is known."""
        because = Because(interpretation.silence) if interpretation.silence else self._reason(fact, interpretation)
        if interpretation.by in PERIODIC_CONTROLLERS and because == Because():
            because = self._timer(interpretation.by, interpretation.time_ns)
        # Any other decision describes a state, which the write only reports.
        if interpretation.decision is not None and interpretation.decision.rule.effect in (Effect.ACTS, Effect.REFUSES):
            because = replace(because, decision=interpretation.decision)
        return Event(
            fact,
            interpretation.by,
            because,
            interpretation.time_ns,
            interpretation.revision,
            self._roots(interpretation.causes),
        )

    def _causes(self, change: Change, causes: tuple[Cause, ...]) -> tuple[Cause, ...]:
        """Replaces the node monitor's timer with what it reacts to: the node's last Ready transition."""
        if MONITOR not in causes or change.kind not in ("Node", "Pod"):
            return causes
        node = change.new.name if change.kind == "Node" else (change.object.get("spec") or {}).get("nodeName", "")
        known = self.last_turn(node, change.revision)
        return causes if known is None else (*(cause for cause in causes if cause != MONITOR), known)

    def _roots(self, causes: tuple[Cause, ...]) -> tuple[Cause, ...]:
        """Returns the causes and their indirect causes, up to CHAIN_MAX levels."""
        found = dict.fromkeys(causes)
        done = 0
        for _ in range(CHAIN_MAX):
            new = list(found)[done:]
            done = len(found)
            found |= dict.fromkeys(root for cause in new if isinstance(cause, int) for root in self.causes_of(cause))
        return tuple(found)

    def _timer(self, timer: str, time_ns: int) -> Because:
        """A timer as a cause, with its period if a flag sets that."""
        manager = flags_at(self.flag_changes, time_ns).controller_manager
        if timer == "node-lifecycle/monitor":
            return Because(reason(Why.TIMER, timer=timer, period=manager.node_lifecycle.monitor_period))
        if timer == "horizontal-pod-autoscaler":
            return Because(reason(Why.TIMER, timer=timer, period=manager.hpa.sync_period))
        return Because(reason(Why.TIMER, timer=timer))

    def _reason(self, effect: Fact, interpretation: InterpretedChange) -> Because:
        """Selects the best cause among the changes that the writer was reacting to."""
        named = next((cause for cause in reversed(interpretation.causes) if isinstance(cause, str)), "")
        if is_command(named):
            return Because()  # The command is on the previous line.
        if effect.why and (not named or named.startswith(KUBELET_TIMERS)):
            return Because(effect.why)
        found = list(self._candidates(effect, interpretation.revision, interpretation.causes))
        best = max(found, key=lambda each: each[:4], default=None)
        if named and (best is None or best.rank < KNOWN):
            if named.startswith("timer "):
                return self._timer(named.split(" ")[1], interpretation.time_ns)
            return Because(reason(Why.TRIGGER, text=named))
        if best is None:
            return Because()
        seconds = (interpretation.time_ns - best.time_ns) / 1e9
        if best.fact.what in (What.STATUS_CHANGED, What.REPORTED) or (best.rank < KNOWN and seconds >= RECENT_SECONDS):
            return Because()  # An old, unrelated change: it is only the last one that the writer reacted to.
        same = [each for each in found if (each.fact.kind, each.fact.gist) == (best.fact.kind, best.fact.gist)]
        facts = tuple(dict.fromkeys(each.fact for each in same))
        revisions = tuple(dict.fromkeys(each.revision for each in same))
        return Because(facts=facts, seconds=seconds, revisions=revisions, is_related=best.rank == KNOWN)

    def _candidates(self, effect: Fact, revision: int, causes: tuple[Cause, ...]) -> Iterator[Candidate]:
        """Yields candidates from the direct causes and, if none of them explains the effect, from indirect causes."""
        own, others = ([cause for like, cause in rules if like.matches(effect)] for rules in (FOLLOWS, EXPLAINS))
        for depth in range(CHAIN_MAX if own or others else 1):
            known = [
                seen
                for each in causes
                if isinstance(each, int) and each != revision and (seen := self.interpretation(each))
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
        """Yields a revision and the object's revisions just before it, which a controller sees all at once."""
        return takewhile(lambda seen: cause.time_ns - seen.time_ns <= AT_ONCE_NS, self.earlier(cause))

    def _after(self, cause: InterpretedChange, effect: int, /) -> Iterator[InterpretedChange]:
        """Yields the object's revisions just after a cause, which a controller that reacts later may also have seen."""
        until_ns = cause.time_ns + AT_ONCE_NS
        return takewhile(lambda seen: seen.revision < effect and seen.time_ns <= until_ns, self.later(cause))


class ObjectHistory(msgspec.Struct):
    """The cached state of one object."""

    latest: int = 0  # Its last revision.
    said: set[str] = set()  # The `once` keys of its facts. Only used for membership tests.
    kills: dict[str, ProbeKill] = {}


class RecentChanges(Interpreter):
    """Receives changes in revision order and caches the interpretation of the last `size`, without objects."""

    def __init__(self, size: int = MEMORY_MAX) -> None:
        self._size = size
        self.renewed_ns: dict[str, int] = {}  # Node -> its last Lease renewal.
        self._reported_ns: dict[str, int] = {}  # Node -> its last status report.
        self._interpretations: OrderedDict[int, InterpretedChange] = OrderedDict()
        # Revision -> the adjacent revisions about the same object. Invariant: _previous[n] < n < _next[n], so every
        # walk terminates.
        self._previous: dict[int, int] = {}
        self._next: dict[int, int] = {}
        self._notes: dict[str, ObjectHistory] = {}
        self._asked: set[int] = set()  # Revisions of system objects that a user command caused.
        self._turns: dict[str, int] = {}

    def ingest(self, change: Change, origin: Origin) -> InterpretedChange:
        """Interprets and caches the next change."""
        subject = subject_of(change)
        if change.verb != MODIFIED and change.kind != "Event" and subject in self._notes:
            self._notes[subject] = ObjectHistory(self._notes[subject].latest)  # A new object with the same name.
        if kills := find_probe_kills(change, origin.causes):
            self._notes.setdefault(subject, ObjectHistory()).kills.update(kills)
        interpretation = self.interpret(change, origin)
        known = self._interpretations.get(change.revision) if change.verb == DELETED else None
        if known is not None and known.news[0].object == subject:
            interpretation = replace(interpretation, by="", causes=(MISSED,))  # The deletion itself was missed.
        if interpretation.is_asked and is_system_object(change):
            self._asked.add(change.revision)
        if is_ready_transition(change):
            self._turns[change.new.name] = change.revision
        if is_status_report(change):
            self._reported_ns[change.new.name] = change.time_ns
        self.remember(interpretation)
        return interpretation

    def remember(self, interpretation: InterpretedChange) -> None:
        """Caches a revision, and evicts the oldest one if the cache is full."""
        revision = interpretation.revision
        notes = self._notes.setdefault(interpretation.news[0].object, ObjectHistory())
        self._unlink(revision)  # Revisions repeat after an old etcd snapshot is restored.
        if notes.latest < revision and notes.latest in self._interpretations:
            self._previous[revision] = notes.latest
            self._next[notes.latest] = revision
        self._interpretations[revision] = interpretation
        notes.latest = revision
        if len(self._interpretations) > self._size:
            oldest, forgotten = self._interpretations.popitem(last=False)
            self._unlink(oldest)
            self._asked.discard(oldest)
            if self._notes.get(about := forgotten.news[0].object, notes).latest == oldest:
                del self._notes[about]

    def _unlink(self, revision: int) -> None:
        self._next.pop(self._previous.pop(revision, -1), None)
        self._previous.pop(self._next.pop(revision, -1), None)

    @override
    def interpretation(self, revision: int) -> InterpretedChange | None:
        return self._interpretations.get(revision)

    @override
    def earlier(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        return self._walk(interpretation.revision, self._previous)

    @override
    def later(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        return self._walk(self._next.get(interpretation.revision, -1), self._next)

    def _walk(self, revision: int, links: dict[int, int]) -> Iterator[InterpretedChange]:
        while revision >= 0 and (interpretation := self._interpretations.get(revision)) is not None:
            yield interpretation
            revision = links.get(revision, -1)

    @override
    def last_turn(self, node: str, before: int) -> int | None:
        return self._turns.get(node)

    @override
    def last_heartbeat_ns(self, node: str, time_ns: int) -> int | None:
        if node not in self.renewed_ns:
            return None
        return max(self.renewed_ns[node], self._reported_ns.get(node, self.renewed_ns[node]))

    @override
    def kills(self, pod: str, revision: int) -> ProbeKills:
        return self._notes[pod].kills if pod in self._notes else NO_KILLS

    @override
    def is_terminating(self, pod: str, revision: int) -> bool:
        history = self._walk(self._notes[pod].latest, self._previous) if pod in self._notes else ()
        facts = (
            fact
            for interpretation in history
            for fact in interpretation.facts
            if fact.what in (What.CREATED, What.DELETED)
        )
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
    """Ranks the facts of a revision: KNOWN if a rule matches, 1 if the fact is narrated, 0 for bookkeeping."""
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


def is_status_report(change: Change) -> bool:
    """Whether a kubelet has posted the status of its Node, which also counts as a heartbeat."""
    if change.kind != "Node" or change.old is None:
        return False
    before = condition(change.old.object, "Ready")
    after = condition(change.object, "Ready")
    return after.get("status") != "Unknown" and before.get("lastHeartbeatTime") != after.get("lastHeartbeatTime")


def is_ready_transition(change: Change) -> bool:
    """Whether a Node's Ready condition has changed its status."""
    if change.kind != "Node" or change.old is None:
        return False
    before = condition(change.old.object, "Ready")
    after = condition(change.object, "Ready")
    return before.get("status") != after.get("status")
