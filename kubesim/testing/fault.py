"""One thing that goes wrong in a run of `simulate`, and what a run without faults tells about where to put it.

Faults of a process are addressed by the number of its write, not by a time: a reconcile's writes take no virtual time,
and a crash between two of them is what finds most bugs.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

import msgspec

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
    GONE: "crash after write {number} until the next step of the test is over",
    STALE: "old lists after write {number}",
    OLDER: "after write {number} lists from before the step",
    REPLICA: "another replica takes over after write {number}",
    CONFLICT: "conflict at write {number}",
    REFUSE: "refuse write {number}",
    OUTAGE: "refuse all writes for {seconds:g} s from write {number}",
    LOSE_ANSWER: "lose the answer of write {number}",
    TIME_OUT: "time out at write {number}, which takes effect",
    MEANWHILE: "another client's change just before write {number}",
    DELETE: "delete what write {number} has made",
    AWAY: "away during step {number} of the test",
    MISS: "miss the events of step {number} of the test",
    NODE: "crash of a node after step {number} of the test",
    AGAIN: "create, delete and create again at step {number} of the test",
    GROWN: "create smaller, then grow after {seconds:g} s, at step {number} of the test",
    ORDER: "another order of what happens at the same time (seed {number})",
    PRIORITIES: "tasks with priorities (seed {number})",
    DELAY: "delay wake-up {number} of the operator",
    DRAWS: "other random numbers (seed {number} more)",
    LATE: "late events ({seconds:g} s)",
    LATE_ONE: "events of {name} {seconds:g} s late, all others on time",
    OTHER_AWAY: "{name} away for {seconds:g} s after step {number} of the test",
    OTHER_SLOW: "{name} slow for {seconds:g} s after step {number} of the test",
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
        """As a failure names it."""
        return TEXTS[self.verb].format(number=self.number, seconds=self.seconds, name=self.name)


Faults = tuple[Fault, ...]


class Write(msgspec.Struct, frozen=True):
    """A write of the operator. Those of one `kind` follow on the same kind of step and do the same."""

    number: int
    kind: str
    names_a_version: bool  # So it may be refused because another client was quicker.
    is_blind: bool = False  # It replaces an object of the test, whatever has become of that.
    is_to_stay: bool = False  # It makes an object with an owner, of a kind that the operator watches.


class Step(msgspec.Struct, frozen=True):
    """A write of the test itself."""

    number: int
    kind: str = ""
    makes: bool = False  # An object of a custom kind.
    makes_a_size: bool = False  # And that has a size which can be smaller.


class Seen(msgspec.Struct, frozen=True):
    """What a run without faults had: where faults can be put."""

    writes: tuple[Write, ...]
    steps: tuple[Step, ...]
    turns: int = 0  # How often the operator was woken up while others were ready, too.
    waits: bool = True  # Whether the test may wait for the operator's work before its next step.
    elects: bool = False  # Whether it writes Leases, so that there may be several of it.
    watched: tuple[str, ...] = ()  # The resources of which it got events.
    others: tuple[str, ...] = ()  # The other components that had work to do.

    def first_of_each_kind(self) -> Seen:
        """With one write and one step of each kind: the others are more of the same."""
        return msgspec.structs.replace(self, writes=firsts(self.writes), steps=firsts(self.steps))


Numbered = TypeVar("Numbered", Write, Step)


def firsts(found: Sequence[Numbered]) -> tuple[Numbered, ...]:
    """The first of each kind, in order."""
    by_kind = {each.kind: each for each in reversed(found)}
    return tuple(sorted(by_kind.values(), key=lambda each: each.number))
