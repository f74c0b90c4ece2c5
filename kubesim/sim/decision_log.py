"""The decisions of all components: for each object the latest one, and the earlier ones that differ.

A component records a decision and then carries it out:

    with sim.decisions.record("replicaset-controller", replica_set, plan.decision):
        await create_pods(...)

The trace attributes the writes inside the block to the decision. A decision that leads to no write needs no block.
"""

from collections.abc import Callable, Mapping
from contextvars import ContextVar, Token
from operator import attrgetter
from typing import Any, Protocol

import msgspec

from kubesim.sim.causes import CAUSES, Cause
from kubesim.sim.rules import Decision, Effect, Rule

# Timestamps in objects have a resolution of one second, so deadlines that are this close are the same deadline.
SAME_DEADLINE_NS = 1_000_000_000


class Subject(Protocol):
    """An API object at one revision: a `Stored`."""

    key: str
    uid: str
    revision: int
    object: dict[str, Any]


class DecisionRecord(msgspec.Struct, frozen=True, gc=False):
    """A decision with its time, its component and its object."""

    number: int  # Ascending in the order of the decisions.
    time_ns: int
    by: str  # The component, under the name that its writes have in the trace.
    subject: str  # `Pod default/web-1`
    uid: str  # Empty if the component knew only the name.
    revision: int  # The revision of the object that the component read; 0 if it knew only the name.
    decision: Decision
    causes: tuple[Cause, ...]  # What woke the component. This is the trigger, not the reason.
    after: int = 0  # The last revision that was written before it.

    @property
    def rule(self) -> Rule:
        """The rule that applied."""
        return self.decision.rule

    @property
    def values(self) -> Mapping[str, Any]:
        """The values that the rule compared."""
        return self.decision.values

    @property
    def until_ns(self) -> int | None:
        """The virtual time at which the wait ends."""
        return _deadline_ns(self.decision, self.time_ns)

    @property
    def slot(self) -> tuple[str, str, str]:
        """A later decision with the same slot replaces this one."""
        return self.subject, self.decision.rule.topic, self.decision.part


class DecisionScope:
    """A `with` block whose writes carry out a decision."""

    __slots__ = ("_token", "record")

    def __init__(self, record: DecisionRecord) -> None:
        self.record: DecisionRecord | None = record
        self._token: Token[DecisionScope | None]

    def __enter__(self) -> None:
        self._token = _SCOPE.set(self)

    def __exit__(self, *_: object) -> None:
        _SCOPE.reset(self._token)
        self.record = None  # Tasks that the block started have inherited this scope, and may outlive the block.


_SCOPE: ContextVar[DecisionScope | None] = ContextVar("kubesim_decision", default=None)


def current_decision() -> DecisionRecord | None:
    """Returns the decision that the current task is carrying out."""
    scope = _SCOPE.get()
    return None if scope is None else scope.record


def subject_name(subject: Subject | str) -> str:
    """Returns a name such as `Pod default/web-1`, the form that `Decision.waits_for` uses."""
    return subject if isinstance(subject, str) else f"{subject.object['kind']} {subject.key}"


class DecisionLog:
    """The decisions of one simulation. Another thread may read `by_subject`: its lists only grow or are replaced."""

    def __init__(self, now_ns: Callable[[], int]) -> None:
        self.by_subject: dict[str, list[DecisionRecord]] = {}
        self.count = 0  # The number of decisions ever recorded.
        self.revision = 0  # The last revision that was written; the trace updates it.
        self._now_ns = now_ns
        self._latest: dict[tuple[str, str, str], DecisionRecord] = {}
        self._observers: list[Callable[[DecisionRecord], None]] = []

    def record(self, by: str, subject: Subject | str, decision: Decision) -> DecisionScope:
        """Records a decision about an object, unless it only repeats that the component waits or has nothing to do."""
        name = subject_name(subject)
        uid = "" if isinstance(subject, str) else subject.uid
        slot = (name, decision.rule.topic, decision.part)
        now_ns = self._now_ns()
        latest = self._latest.get(slot)
        if latest is not None and latest.uid == uid and _repeats(latest, decision, now_ns):
            return DecisionScope(latest)
        self.count += 1
        revision = 0 if isinstance(subject, str) else subject.revision
        record = DecisionRecord(self.count, now_ns, by, name, uid, revision, decision, CAUSES.get(), self.revision)
        self._latest[slot] = record
        self.by_subject.setdefault(name, []).append(record)
        for observer in self._observers:
            observer(record)
        return DecisionScope(record)

    def is_new(self, subject: Subject | str, decision: Decision) -> bool:
        """Whether `record` would add a record for this decision."""
        latest = self.latest(subject_name(subject), decision.rule.topic, decision.part)
        uid = "" if isinstance(subject, str) else subject.uid
        return latest is None or latest.uid != uid or not _repeats(latest, decision, self._now_ns())

    def resolve(self, by: str, subject: Subject | str, decision: Decision) -> None:
        """Records a decision only if it ends a wait or a refusal. Use it where success is too common to record."""
        latest = self._latest.get((subject_name(subject), decision.rule.topic, decision.part))
        if latest is not None and latest.rule.effect in (Effect.WAITS, Effect.REFUSES):
            self.record(by, subject, decision)

    def latest(self, subject: str, topic: str, part: str = "") -> DecisionRecord | None:
        """Returns the latest decision of one topic about an object."""
        return self._latest.get((subject, topic, part))

    def current(self) -> list[DecisionRecord]:
        """Returns the decisions that no later decision has replaced, oldest first."""
        return sorted(self._latest.values(), key=attrgetter("number"))

    def subscribe(self, observer: Callable[[DecisionRecord], None]) -> Callable[[], None]:
        """Calls `observer` with every later record. Returns a function that unsubscribes."""
        self._observers = [*self._observers, observer]

        def unsubscribe() -> None:
            self._observers = [other for other in self._observers if other is not observer]

        return unsubscribe

    def forget_before(self, time_ns: int, exists: Callable[[str], bool]) -> None:
        """Drops the decisions before `time_ns`, except for the latest ones about objects that still exist."""
        for name, records in list(self.by_subject.items()):
            if records[0].time_ns >= time_ns:
                continue
            if not exists(name):
                for record in records:
                    if record.time_ns < time_ns and self._latest.get(record.slot) is record:
                        del self._latest[record.slot]
            kept = [each for each in records if each.time_ns >= time_ns or self._latest.get(each.slot) is each]
            if kept:
                self.by_subject[name] = kept
            else:
                del self.by_subject[name]


def _repeats(latest: DecisionRecord, decision: Decision, now_ns: int) -> bool:
    """Whether a decision says nothing new. An action is always new."""
    before = latest.decision
    if before.rule is not decision.rule or decision.rule.effect is Effect.ACTS:
        return False
    if before.values != decision.values or before.waits_for != decision.waits_for:
        return False
    old_ns = latest.until_ns
    new_ns = _deadline_ns(decision, now_ns)
    if old_ns is None or new_ns is None:
        return old_ns == new_ns
    return old_ns > now_ns and abs(new_ns - old_ns) < SAME_DEADLINE_NS


def _deadline_ns(decision: Decision, time_ns: int) -> int | None:
    return None if decision.wait_seconds is None else time_ns + round(decision.wait_seconds * 1e9)
