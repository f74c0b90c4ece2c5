"""A single fault in a `simulate` run, and the injection points that a fault-free run reveals.

Faults are addressed by the number of a write, not by time: the writes of one reconcile take no virtual time, and a
crash between two of them finds the most bugs.
"""

from collections.abc import Sequence
from operator import attrgetter

import msgspec

# These values are stored in failure files and must not change. `TEXTS` has the wording that users see.
CRASH = "crash after"
GONE = "gone after"
REPLICA = "another leader after"
STALE = "old lists after"
OLDER = "older lists after"
CONFLICT = "conflict at"
REFUSE = "refuse"
OUTAGE = "refuse all from"
LOSE_ANSWER = "lose the answer of"
TIME_OUT = "time-out of"
MEANWHILE = "change before"
DELETE = "delete what was made by"
AWAY = "away during"
MISS = "miss the events of"
NODE = "crash of a node after"
AGAIN = "twice"
GROWN = "smaller first"
ORDER = "order"
PRIORITIES = "priorities"
DELAY = "delay"
DRAWS = "draws"
LATE = "late events"
LAG = "events up to"
SLOW = "slow requests"
UNEVEN = "uneven requests"
REPEAT = "repeated events"
LATE_ONE = "late events of"
OTHER_AWAY = "another away after"
OTHER_SLOW = "another slow after"
WEBHOOKS = "admission webhooks"  # Among the names of other components.

TEXTS = {
    CRASH: "crash after write {number}",
    GONE: "crash after write {number} and stay down until after the next test step",
    STALE: "restart with a stale cache after write {number}",
    OLDER: "restart after write {number} with a cache from before the test step",
    REPLICA: "another replica takes over after write {number}",
    CONFLICT: "conflict at write {number}",
    REFUSE: "server error at write {number}",
    OUTAGE: "server errors for all writes for {seconds:g} s from write {number}",
    LOSE_ANSWER: "lost response to write {number}",
    TIME_OUT: "timeout at write {number}, which takes effect",
    MEANWHILE: "another client's change just before write {number}",
    DELETE: "deletion of the object created by write {number}",
    AWAY: "operator down during test step {number}",
    MISS: "missed watch events at test step {number}",
    NODE: "node crash after test step {number}",
    AGAIN: "create, delete and create again at test step {number}",
    GROWN: "create smaller and scale up after {seconds:g} s at test step {number}",
    ORDER: "random order of concurrent events (seed {number})",
    PRIORITIES: "random task priorities (seed {number})",
    DELAY: "delay wake-up {number} of the operator",
    DRAWS: "different random numbers (seed + {number})",
    LATE: "late events ({seconds:g} s)",
    LATE_ONE: "events of {name} {seconds:g} s late, all others on time",
    OTHER_AWAY: "{name} down for {seconds:g} s after test step {number}",
    OTHER_SLOW: "{name} slow for {seconds:g} s after test step {number}",
    LAG: "events up to {seconds:g} s late",
    SLOW: "slow requests ({seconds:g} s)",
    UNEVEN: "requests of up to {seconds:g} s (seed {number})",
    REPEAT: "repeated events",
}
AT_WRITES = (CRASH, GONE, REPLICA, STALE, OLDER, CONFLICT, REFUSE, OUTAGE, LOSE_ANSWER, TIME_OUT, MEANWHILE, DELETE)


class Fault(msgspec.Struct, frozen=True, omit_defaults=True):
    """`number` counts the operator's writes, its wake-ups or the test's steps from 1, or is a seed."""

    verb: str
    number: int = 0
    seconds: float = 0.0
    name: str = ""  # Of a resource or of another component.

    def __str__(self) -> str:
        """The description in a failure report."""
        return TEXTS[self.verb].format(number=self.number, seconds=self.seconds, name=self.name)


Faults = tuple[Fault, ...]


class Write(msgspec.Struct, frozen=True):
    """A write by the operator. Writes with the same `kind` do the same thing after the same kind of step."""

    number: int
    kind: str
    has_resource_version: bool  # It has a resourceVersion, so it can conflict.
    is_blind: bool = False  # It replaces an object that the operator did not create, without a resourceVersion.
    creates_owned_object: bool = False  # It creates an owned object of a kind that the operator watches.
    is_to_test_object: bool = False  # It changes an object that the test created.
    adds_finalizer: bool = False  # It is a JSON patch that adds a finalizer.


class Step(msgspec.Struct, frozen=True):
    """A write of the test itself."""

    number: int
    kind: str = ""
    makes: bool = False  # It creates a custom resource.
    has_size: bool = False  # That resource has a size field that can be reduced.


class InjectionPoints(msgspec.Struct, frozen=True):
    """What a fault-free run did, which determines where faults can be injected."""

    writes: tuple[Write, ...]
    steps: tuple[Step, ...]
    turns: int = 0  # How often the operator was woken up while others were ready, too.
    waits: bool = True  # Whether the test may wait for the operator's work before its next step.
    elects: bool = False  # Whether it writes Leases, and so supports multiple replicas.
    watched: tuple[str, ...] = ()  # The resources of which it got events.
    others: tuple[str, ...] = ()  # The other components that had work to do.

    def other_objects_first(self) -> InjectionPoints:
        """Moves the writes to the test's own objects to the end. Most are a framework's finalizers and annotations."""
        return msgspec.structs.replace(self, writes=tuple(sorted(self.writes, key=attrgetter("is_to_test_object"))))

    def first_of_each_kind(self) -> InjectionPoints:
        """Keeps only the first write and the first step of each kind."""
        return msgspec.structs.replace(self, writes=firsts(self.writes), steps=firsts(self.steps))


def firsts[Numbered: (Write, Step)](found: Sequence[Numbered]) -> tuple[Numbered, ...]:
    """The first of each kind, in order."""
    by_kind: dict[str, Numbered] = {}
    for each in found:
        by_kind.setdefault(each.kind, each)
    return tuple(by_kind.values())
