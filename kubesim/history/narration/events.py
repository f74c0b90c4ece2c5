"""The data model of the narration. `words` turns it into sentences.

A `Fact` is one aspect of a change, such as POD_BOUND with node=node-2. An `Event` is a fact with its writer, revision,
time and causes. A `Line` is one or more similar events as they are displayed and recorded. Code reads types and values,
never sentences, so every sentence can be reworded. Kubernetes' own Event objects become REPORTED facts.
"""

from enum import StrEnum, auto
from typing import Any, NamedTuple

import msgspec

from kubesim.sim import Cause, DecisionRecord

LATER_SECONDS = 5.0  # A cause that is at least this old is shown with its age.
REFUSED = "kubectl failed: "  # It precedes the error of a command that a step expects to fail.

Values = tuple[tuple[str, Any], ...]  # Name-value pairs instead of a dict, because facts are compared and hashed.


class What(StrEnum):
    """The event types. Recordings store the names in lower case, so add new ones but never rename one."""

    # Any object.
    CREATED = auto()
    DELETED = auto()  # Marked for deletion; it may take a while until it is GONE.
    GONE = auto()
    FOUND = auto()  # It already existed at the start of the recorded history.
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
    # Workloads, Services and PersistentVolumeClaims.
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
    # Events that are not changes to an object.
    FAULT = auto()
    HEARTBEAT_MISSED = auto()
    HEARTBEAT_RESUMED = auto()
    LOSS_DUE = auto()
    EVICTION_DUE = auto()
    ETCD_CAMPAIGNING = auto()
    ETCD_VOTED = auto()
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
    # Lines whose text comes from a scenario or a program.
    COMMAND = auto()
    OUTPUT = auto()
    REMARK = auto()
    QUESTION = auto()
    REQUEST_FAILED = auto()
    VERDICT = auto()


class Why(StrEnum):
    """The types of causes that are not changes to an object."""

    QUOTED = auto()  # A component's own message.
    TIMER = auto()
    TRIGGER = auto()  # Any other named cause that woke the writer, such as a fault.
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


# How the details of facts are merged into one line. Facts of other types share a line only if their details are equal.
TALLIED = (What.POD_BOUND,)  # They are counted.
COUNTS = (What.PODS_COUNTED, What.ENDPOINTS_COUNTED)  # The last value is shown.
INCIDENTAL = (What.CREATED, What.FOUND, What.DELETED, What.IMAGE_PULLED)  # Omitted if they differ, and in causes.
TYPE_OF_STYLE = {
    "step": What.COMMAND, "output": What.OUTPUT, "fault": What.FAULT, "met": What.VERDICT, "failed": What.VERDICT,
}  # fmt: skip


def values(**given: Any) -> Values:
    """Returns the given values, without those that are None, False or an empty string."""
    return tuple([(name, value) for name, value in given.items() if value is not False and value not in (None, "")])


def name_of(kind: str, name: str, namespace: str) -> str:
    """`Pod default/web-1`, `Node node-1`: how events name objects."""
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"


class Reason(msgspec.Struct, frozen=True):
    """A cause that is not a change to an object."""

    why: Why
    values: Values = ()


def reason(why: Why, **given: Any) -> tuple[Reason, ...]:
    """Returns one reason as a tuple, which is how facts store their reasons."""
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
    quiet: bool = False  # Bookkeeping, which is narrated only at higher levels of detail.
    warning: bool = False
    why: tuple[Reason, ...] = ()  # The reasons, if the object itself gives them.
    once: str = ""  # A later fact with this key about the same object is a repetition.

    def get(self, name: str) -> Any:
        """A value or a detail; None if it has none of that name."""
        return next((value for key, value in self.values + self.details if key == name), None)

    @property
    def gist(self) -> tuple[What, Values]:
        """The type and values, which equal facts share."""
        return self.what, self.values

    @property
    def object(self) -> str:
        """The object that it is about."""
        return name_of(self.kind, self.name, self.namespace)


class FactPattern:
    """Matches facts by type, kind of object (any kind if `kinds` is empty) and values."""

    def __init__(self, kinds: str, *whats: What, **wanted: Any) -> None:
        self._kinds = kinds.split()
        self._whats = whats
        self._wanted = wanted

    def matches(self, fact: Fact) -> bool:
        """Whether a fact matches this pattern."""
        return (
            fact.what in self._whats
            and (not self._kinds or fact.kind in self._kinds)
            and all(fact.get(name) == value for name, value in self._wanted.items())
        )


class Because(msgspec.Struct, frozen=True):
    """What explains an event: the writer's `decision`, `reasons` that the object states, or only its trigger.

    The trigger is equal `facts` about some objects, the last of them `seconds` earlier. It is never worded as a reason.
    """

    reasons: tuple[Reason, ...] = ()
    facts: tuple[Fact, ...] = ()
    seconds: float = 0.0
    revisions: tuple[int, ...] = ()  # The revisions of `facts`.
    is_related: bool = False  # Whether `facts` are known to matter for such an event, and did not just wake the writer.
    decision: DecisionRecord | None = None

    @property
    def delay(self) -> float:
        """The age of the cause, rounded to 0.1 s; 0 if it is recent."""
        return round(self.seconds, 1) if self.seconds >= LATER_SECONDS else 0.0

    @property
    def shape(self) -> tuple[object, ...]:
        """The key shared by causes that can be merged: the same thing happened to objects of the same kind."""
        return (self.facts[0].kind, self.facts[0].gist, self.delay) if self.facts else self.reasons

    @property
    def rule(self) -> str:
        """The identifier of the decision's rule; "" if there is no decision."""
        return "" if self.decision is None else self.decision.rule.id


class Event(msgspec.Struct, frozen=True):
    """A fact with its writer, time and cause. `causes` lists everything that the writer was reacting to."""

    fact: Fact
    actor: str
    because: Because
    time_ns: int = 0
    revision: int = 0
    causes: tuple[Cause, ...] = ()

    @property
    def shape(self) -> tuple[object, ...]:
        """The key shared by events that can be merged into one line."""
        fact = self.fact
        details = () if fact.what in TALLIED + COUNTS + INCIDENTAL else fact.details
        name = fact.object if fact.what in COUNTS else ""
        return fact.kind, name, fact.gist, details, self.actor.partition("/")[0], self.because.shape


class Line(NamedTuple):
    """One thing that happened, perhaps to several objects. `seconds` count from the start of the run."""

    seconds: float
    actor: str
    text: str
    because: str = ""
    style: str = "change"  # change, step, output, say, fault, warning, met or failed: what kind of line it is.
    lasted: float = 0.0  # Seconds from its first event to its last.
    objects: tuple[str, ...] = ()  # `Pod default/web-1`, `Node node-1`.
    revisions: tuple[int, ...] = ()  # The revisions that it describes.
    causes: tuple[Cause, ...] = ()  # Revisions, timers, commands and faults that their writers were reacting to.
    due: float = 0.0  # The deadline, if the line announces one.
    reasons: tuple[int, ...] = ()  # The revisions that triggered it.
    ask: dict[str, Any] | None = None  # For the style "ask": the question and its choices.
    type: str = ""  # A `What`.
    verb: str = ""  # For a fault: `crash`, `partition` …
    target: str = ""  # The host or process that the fault affects.
    peer: str = ""  # The other end, if the fault affects a network link.
    nodes: tuple[str, ...] = ()  # For heartbeats and deadlines: the affected nodes.
    headline: str = ""  # A plain-language version, if `text` is a raw condition, taint or fault.
    rule: str = ""  # The rule of the decision that `because` describes.
    obvious: bool = False  # Whether `because` adds no information, so that the printed narration omits it.
    until: float = 0.0  # For a recovery of traffic: when its client stops sending.
    only: str = ""  # For a fault that delays one watch or the writes of its target: `pods`, `writes`.

    def as_row(self) -> dict[str, Any]:
        """Returns the line as a recording stores it: without empty fields, and without causes (changes have them)."""
        return {key: value for key, value in self._asdict().items() if value and key != "causes"}
