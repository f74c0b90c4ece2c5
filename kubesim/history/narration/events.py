"""The data model of the narration. `words` turns it into sentences.

A `Fact` is one aspect of a change, such as POD_BOUND with node=node-2. An `Event` is a fact with its writer, revision,
time and causes. A `Line` is one or more similar events as they are displayed and recorded. Code reads types and values,
never sentences, so every sentence can be reworded. Kubernetes' own Event objects become REPORTED facts.
"""

from __future__ import annotations

from enum import StrEnum, auto
from typing import Any, NamedTuple

import msgspec

from kubesim.sim import Cause

LATER_SECONDS = 5.0  # After this a cause says how long ago it was.

Values = tuple[tuple[str, Any], ...]  # By name; pairs, since facts are compared and hashed.


class What(StrEnum):
    """The types of events. Recordings hold the names in small letters: add new ones, and rename none."""

    # Any object.
    CREATED = auto()
    DELETED = auto()  # Marked for deletion; it may take a while until it is GONE.
    GONE = auto()
    FOUND = auto()  # It was there when the known past begins.
    PHASE_CHANGED = auto()
    CONDITION_CHANGED = auto()
    REPORTED = auto()
    # Pods.
    POD_BOUND = auto()
    POD_READY = auto()
    POD_UNREADY = auto()
    POD_ENDED = auto()
    POD_RESTARTED = auto()
    POD_WAITS = auto()
    IMAGE_PULLED = auto()
    IMAGE_PRESENT = auto()
    # Nodes.
    NODE_TAINTED = auto()
    NODE_UNTAINTED = auto()
    NODE_CORDONED = auto()
    NODE_UNCORDONED = auto()
    # Workloads, Services and claims.
    SCALED = auto()
    TEMPLATE_CHANGED = auto()
    PODS_COUNTED = auto()
    ENDPOINTS_COUNTED = auto()
    VOLUME_ASSIGNED = auto()
    # Bookkeeping.
    VALUE_CHANGED = auto()
    FIELD_CHANGED = auto()
    METADATA_CHANGED = auto()
    STATUS_CHANGED = auto()
    # What is no change of an object.
    FAULT = auto()
    HEARTBEAT_MISSED = auto()
    HEARTBEAT_RESUMED = auto()
    LOSS_DUE = auto()
    EVICTION_DUE = auto()
    ETCD_ELECTED = auto()
    ETCD_FOLLOWED = auto()
    ETCD_WITHOUT_LEADER = auto()
    ETCD_WITHOUT_MAJORITY = auto()
    ETCD_FULL = auto()
    ETCD_DISARMED = auto()
    ETCD_SAVED = auto()
    ETCD_RESTORED = auto()
    CLIENT_MOVED = auto()
    REQUEST_REFUSED = auto()
    # Lines whose text is a scenario's or a program's own.
    COMMAND = auto()
    OUTPUT = auto()
    REMARK = auto()
    QUESTION = auto()
    VERDICT = auto()


class Why(StrEnum):
    """The types of reasons that are no change of an object."""

    QUOTED = auto()  # A component's own message.
    TIMER = auto()
    SCHEDULE = auto()
    SILENCE = auto()
    CONTAINER_EXITED = auto()
    CONTAINER_KILLED = auto()
    PROBE_FAILED = auto()
    BACK_OFF_OVER = auto()
    PULL_FAILED = auto()
    PULL_FAILED_AGAIN = auto()
    PULL_SUCCEEDED = auto()
    CONFIGURATION_READ = auto()


# What becomes of the details of facts in one line. Facts of other types share a line only if their details are equal.
TALLIED = (What.POD_BOUND,)  # They are counted.
COUNTS = (What.PODS_COUNTED, What.ENDPOINTS_COUNTED)  # The last one holds.
INCIDENTAL = (What.CREATED, What.FOUND, What.DELETED, What.IMAGE_PULLED)  # Left out if they differ, and in causes.
TYPE_OF_STYLE = {
    "step": What.COMMAND, "output": What.OUTPUT, "fault": What.FAULT, "met": What.VERDICT, "failed": What.VERDICT,
}  # fmt: skip


def values(**given: Any) -> Values:
    """The values that say something: not None, False or empty."""
    return tuple([(name, value) for name, value in given.items() if value is not False and value not in (None, "")])


def name_of(kind: str, name: str, namespace: str) -> str:
    """`Pod default/web-1`, `Node node-1`: how events name objects."""
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"


class Reason(msgspec.Struct, frozen=True):
    """A reason that is no change of an object."""

    why: Why
    values: Values = ()


def reason(why: Why, **given: Any) -> tuple[Reason, ...]:
    """One reason, in the form in which facts hold several."""
    return (Reason(why, values(**given)),)


def quoted(text: str) -> tuple[Reason, ...]:
    """A component's message as a reason; none if it is empty."""
    return reason(Why.QUOTED, text=text) if text else ()


class Fact(msgspec.Struct, frozen=True):
    """One thing that happened to one object. Facts with the same type and `values` are equal but for `details`."""

    what: What
    values: Values = ()
    details: Values = ()
    kind: str = ""
    name: str = ""
    namespace: str = ""
    quiet: bool = False  # Bookkeeping: told only when everything is asked for.
    warning: bool = False
    why: tuple[Reason, ...] = ()  # The reasons, if the object itself gives them.
    once: str = ""  # A second fact with this key about the same object is no news.

    def get(self, name: str) -> Any:
        """A value or a detail; None if it has none of that name."""
        return next((value for key, value in self.values + self.details if key == name), None)

    @property
    def gist(self) -> tuple[What, Values]:
        """What equal facts have in common."""
        return self.what, self.values

    @property
    def object(self) -> str:
        """The object that it is about."""
        return name_of(self.kind, self.name, self.namespace)


class FactPattern:
    """A pattern of facts: one of some types, about one of some kinds (any, if none is named), with these values."""

    def __init__(self, kinds: str, *whats: What, **wanted: Any) -> None:
        self._kinds, self._whats, self._wanted = kinds.split(), whats, wanted

    def matches(self, fact: Fact) -> bool:
        """Whether a fact is of this sort."""
        return (
            fact.what in self._whats
            and (not self._kinds or fact.kind in self._kinds)
            and all(fact.get(name) == value for name, value in self._wanted.items())
        )


class Because(msgspec.Struct, frozen=True):
    """Why something happened: `reasons`, or equal `facts` about some objects, the last of them `seconds` before."""

    reasons: tuple[Reason, ...] = ()
    facts: tuple[Fact, ...] = ()
    seconds: float = 0.0
    revisions: tuple[int, ...] = ()  # Of the facts.

    @property
    def delay(self) -> float:
        """How long ago it was, to a tenth of a second; 0 for just now."""
        return round(self.seconds, 1) if self.seconds >= LATER_SECONDS else 0.0

    @property
    def shape(self) -> tuple[object, ...]:
        """Equal for causes that can be told in one: the same thing happened to objects of the same kind."""
        return (self.facts[0].kind, self.facts[0].gist, self.delay) if self.facts else self.reasons


class Event(msgspec.Struct, frozen=True):
    """A fact, who wrote it, when, and because of what. `causes` are all that the writer was reacting to."""

    fact: Fact
    actor: str
    because: Because
    time_ns: int = 0
    revision: int = 0
    causes: tuple[Cause, ...] = ()

    @property
    def shape(self) -> tuple[object, ...]:
        """Events of one shape can be told in one line."""
        fact = self.fact
        details = () if fact.what in TALLIED + COUNTS + INCIDENTAL else fact.details
        name = fact.name if fact.what in COUNTS else ""
        return fact.kind, name, fact.gist, details, self.actor.partition("/")[0], self.because.shape


class Line(NamedTuple):
    """One thing that happened, perhaps to several objects. `seconds` count from the start of the run."""

    seconds: float
    actor: str
    text: str
    because: str = ""
    style: str = "change"  # change, step, output, say, fault, warning, met or failed: what kind of line it is.
    lasted: float = 0.0  # Seconds from the first to the last of what it tells.
    objects: tuple[str, ...] = ()  # `Pod default/web-1`, `Node node-1`.
    revisions: tuple[int, ...] = ()  # Those that made it.
    causes: tuple[Cause, ...] = ()  # Revisions, timers, commands and faults that their writers were reacting to.
    due: float = 0.0  # Of a line that announces something: when that is due.
    reasons: tuple[int, ...] = ()  # The revisions that `because` tells of.
    ask: dict[str, Any] | None = None  # Of a line of the style "ask": the question, with its choices.
    type: str = ""  # A `What`.
    verb: str = ""  # Of a fault: `crash`, `partition` …
    target: str = ""  # The machine or process that it struck,
    peer: str = ""  # and the other end, if it struck a link.
    nodes: tuple[str, ...] = ()  # Of heartbeats and deadlines: whose they are.
    headline: str = ""  # The same for people, where `text` is in Kubernetes' terms.

    def as_row(self) -> dict[str, Any]:
        """As recordings have it: without what is empty, and without causes, which stand beside the changes there."""
        return {key: value for key, value in self._asdict().items() if value and key != "causes"}
