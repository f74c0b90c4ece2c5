"""What may go wrong in a run of `simulate`, and in which order that is tried. `|` joins families, `-` leaves out:

explore=faults.crash_after_each_write() | faults.late_events(2) | faults.any_order()
explore=faults.everything() - faults.deleted_objects()
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import wraps
from itertools import chain, islice, takewhile, zip_longest
from random import Random
from typing import ParamSpec

from kubesim.sim import Chance
from kubesim.testing import fault as verbs
from kubesim.testing.fault import Fault, Faults, Seen

WRITES_MAX = 200  # Of one run: what comes later is more of the same.
ORDERS = 1_000_000
ORDERS_OF_ALL = 33
RESTART_SECONDS = 1.0
AWAY_SECONDS = 5.0
OUTAGE_SECONDS = 10.0
TIME_OUT_SECONDS = 10.0
LEADERLESS_SECONDS = 60.0
GROWING_SECONDS = 20.0
OTHERS_SECONDS = 35.0  # A kubelet that is away for longer counts as lost.
UNEVEN_SECONDS = 0.05
PROMISING = (
    verbs.CRASH, verbs.GONE, verbs.AWAY, verbs.CONFLICT, verbs.MEANWHILE, verbs.REFUSE, verbs.LOSE_ANSWER, verbs.DELETE,
    verbs.MISS, verbs.LATE_ONE, verbs.OTHER_AWAY, verbs.REPLICA,
)  # fmt: skip

Parameters = ParamSpec("Parameters")
Family = Callable[[Seen], Iterable[Fault]]


class Exploration:
    """Families of faults; `faults_of` gives the runs for a test, the most promising first.

    What the families in `asking` find depends on what the operator is for, so it is a question and no failure.
    """

    def __init__(self, *families: Family) -> None:
        self.families: dict[Family, str] = dict.fromkeys(families, "custom")  # With the name of each.
        self.asking: frozenset[str] = frozenset()

    def __or__(self, other: Exploration) -> Exploration:
        """Both, taking turns."""
        both = Exploration()
        both.families = {**self.families, **other.families}
        firm = {name for each in (self, other) for name in each.families.values() if name not in each.asking}
        both.asking = (self.asking | other.asking) - firm
        return both

    def __sub__(self, other: Exploration) -> Exploration:
        """All except the other's families."""
        rest = Exploration()
        rest.families = {each: name for each, name in self.families.items() if name not in other.families.values()}
        rest.asking = self.asking
        return rest

    def faults_of(self, seen: Seen) -> Iterator[Faults]:
        """Each fault by itself; then two at a time, without end.

        Every family has one turn first, so each is in a short search. Then come the faults that find most, at one
        write or step of each kind, and then all others; always with the families taking turns.
        """
        singles: dict[Fault, None] = {}
        firsts = seen.first_of_each_kind()
        for fault in chain(
            taking_turns(islice(family(firsts), 1) for family in self.families),
            taking_turns(takewhile(lambda fault: fault.verb in PROMISING, family(firsts)) for family in self.families),
            taking_turns(chain(family(firsts), family(seen)) for family in self.families),
        ):
            if fault not in singles:
                singles[fault] = None
                yield (fault,)
        if len({fault.verb for fault in singles}) > 1:
            yield from pairs(list(singles), Chance(0).stream("pairs of faults"))

    def first(self, count: int) -> Exploration:
        """With no more than so many faults of each family."""

        def cut(family: Family) -> Family:
            return lambda seen: islice(family(seen), count)

        few = Exploration()
        few.families = {cut(family): name for family, name in self.families.items()}
        return few


def named(make: Callable[Parameters, Exploration]) -> Callable[Parameters, Exploration]:
    """Gives families the name of the function that makes them: for `-`, and for what a green run says."""

    @wraps(make)
    def call(*arguments: Parameters.args, **options: Parameters.kwargs) -> Exploration:
        made = make(*arguments, **options)
        made.families = dict.fromkeys(made.families, make.__name__)
        return made

    return call


def taking_turns(families: Iterable[Iterable[Fault]]) -> Iterator[Fault]:
    """One fault of each family, then the next of each."""
    for row in zip_longest(*families):
        yield from (fault for fault in row if fault is not None)


def pairs(singles: list[Fault], random: Random) -> Iterator[Faults]:
    """Two faults of different kinds at random, for ever."""
    while True:
        one, other = random.sample(singles, 2)
        if one.verb != other.verb:
            yield (one, other)


# -- the operator's process -----------------------------------------------------------------------------------


@named
def crash_after_each_write() -> Exploration:
    """The operator crashes when a write has taken effect and before it gets the answer.

    It starts again a second later, or in a test without a body only after the next step.
    """
    return Exploration(
        lambda seen: at_writes(verbs.CRASH, seen, RESTART_SECONDS),
        lambda seen: () if seen.waits else at_writes(verbs.GONE, seen),
    )


@named
def away_during_each_step() -> Exploration:
    """The operator is down while the test creates, changes or deletes an object, and comes back five seconds later."""
    return Exploration(lambda seen: (Fault(verbs.AWAY, step.number, AWAY_SECONDS) for step in seen.steps))


@named
def stale_restarts() -> Exploration:
    """The operator crashes after a write, and its first lists then show the cluster as it was before that write."""
    return Exploration(lambda seen: at_writes(verbs.STALE, seen, RESTART_SECONDS))


@named
def older_restarts() -> Exploration:
    """The same, but the first lists are as old as the start of the test's last step.

    It is not part of `everything`: apiservers answer so only when they are cut off, and few operators stand that.
    """
    return Exploration(lambda seen: at_writes(verbs.OLDER, seen, RESTART_SECONDS))


@named
def second_replica() -> Exploration:
    """Two replicas run. The first is cut off after a write, so the second takes over; a minute later it is back.

    Only for an operator that elects a leader by a Lease. It may not write while the other replica leads.
    """
    return Exploration(lambda seen: at_writes(verbs.REPLICA, seen, LEADERLESS_SECONDS) if seen.elects else ())


# -- its writes -----------------------------------------------------------------------------------------------


@named
def lost_answers() -> Exploration:
    """A write takes effect, but the connection breaks before the answer, or the request times out after 10 s."""
    return Exploration(
        lambda seen: at_writes(verbs.LOSE_ANSWER, seen), lambda seen: at_writes(verbs.TIME_OUT, seen, TIME_OUT_SECONDS)
    )


@named
def refused_writes() -> Exploration:
    """The apiserver fails at a write (500), which then has no effect; or at all writes for ten seconds."""
    return Exploration(
        lambda seen: at_writes(verbs.REFUSE, seen), lambda seen: at_writes(verbs.OUTAGE, seen, OUTAGE_SECONDS)
    )


@named
def conflicts() -> Exploration:
    """Another client changes the object just before an update, which is refused with 409.

    An update that names no resourceVersion is not refused. The run fails if it undoes that change.
    """
    return Exploration(
        lambda seen: (Fault(verbs.CONFLICT, write.number) for write in seen.writes if write.names_a_version),
        lambda seen: (Fault(verbs.MEANWHILE, write.number) for write in seen.writes if write.is_blind),
    )


# -- what it sees ---------------------------------------------------------------------------------------------


@named
def missed_events() -> Exploration:
    """The operator's watches break at a step of the test; a new list then shows only what has come of it."""
    return Exploration(lambda seen: (Fault(verbs.MISS, step.number) for step in seen.steps))


@named
def late_events(seconds: float = 2.0) -> Exploration:
    """What the operator watches reaches it late: all of it by so many seconds, or each resource by up to as many."""
    return Exploration(
        lambda _: [Fault(verbs.LATE, 0, seconds), *(Fault(verbs.LAG, 0, part * seconds) for part in (1, 0.5, 0.1))]
    )


@named
def each_resource_late(seconds: float = 2.0) -> Exploration:
    """The events of one resource after the other are late while all others are on time, so its caches disagree.

    In a test without a body, which sets no deadlines, they are also ten times as late.
    """
    return Exploration(
        lambda seen: (
            Fault(verbs.LATE_ONE, 0, times * seconds, resource)
            for times in ((1,) if seen.waits else (1, 10))
            for resource in seen.watched
        )
    )


@named
def repeated_events() -> Exploration:
    """Every event of a watch arrives twice."""
    return Exploration(lambda _: [Fault(verbs.REPEAT)])


# -- other components -----------------------------------------------------------------------------------------


@named
def others_away(seconds: float = OTHERS_SECONDS) -> Exploration:
    """The controller manager, the scheduler, a kubelet, the webhooks or a component of the test is down after a step.

    The test's own waiting lasts that much longer.
    """
    return Exploration(lambda seen: at_others(verbs.OTHER_AWAY, seen, seconds))


@named
def others_slow(seconds: float = OTHERS_SECONDS) -> Exploration:
    """The same components work, but for so many seconds each of their requests takes most of a second."""
    return Exploration(lambda seen: at_others(verbs.OTHER_SLOW, seen, seconds))


# -- orders ---------------------------------------------------------------------------------------------------


@named
def slow_requests(seconds: float = 0.01) -> Exploration:
    """Every request of the operator takes that long, so that other clients write meanwhile."""
    return Exploration(lambda _: [Fault(verbs.SLOW, 0, seconds)])


@named
def uneven_requests(seconds: float = UNEVEN_SECONDS) -> Exploration:
    """Every request of the operator takes up to that long, so that its own workers overtake each other."""
    return Exploration(lambda _: (Fault(verbs.UNEVEN, seed, seconds) for seed in range(1, ORDERS)))


@named
def any_order() -> Exploration:
    """What is ready at the same time happens in random orders, without end."""
    return Exploration(lambda _: (Fault(verbs.ORDER, seed) for seed in range(1, ORDERS)))


@named
def priorities() -> Exploration:
    """Of all tasks that are ready only that with the highest priority runs; priorities are random and change (PCT).

    It is not part of `everything`, since programs may rely on asyncio, which lets every task have its turn.
    """
    return Exploration(lambda _: (Fault(verbs.PRIORITIES, seed) for seed in range(1, ORDERS)))


@named
def each_delay() -> Exploration:
    """Each wake-up of the operator in turn waits until nothing else is ready: all orders with one delay."""
    return Exploration(lambda seen: (Fault(verbs.DELAY, turn) for turn in range(1, seen.turns + 1)))


# -- other ways to the same end -------------------------------------------------------------------------------


@named
def deleted_objects() -> Exploration:
    """Another client deletes an object that the operator has made, watches, and owns: it has to make it again."""
    return Exploration(lambda seen: (Fault(verbs.DELETE, write.number) for write in seen.writes if write.is_to_stay))


@named
def detours() -> Exploration:
    """The test's custom objects are created, deleted and created again, or created smaller and then grown."""
    return Exploration(
        lambda seen: (Fault(verbs.AGAIN, step.number) for step in seen.steps if step.makes),
        lambda seen: (Fault(verbs.GROWN, step.number, GROWING_SECONDS) for step in seen.steps if step.makes_a_size),
        lambda seen: (Fault(verbs.GROWN, step.number) for step in seen.steps if step.makes_a_size),
    )


@named
def node_failures(seconds: float = 400.0) -> Exploration:
    """A node loses power at a step of the test, for so many seconds: its Pods are evicted, and others made.

    It is not part of `everything`, since after it the cluster itself may end otherwise.
    """
    return Exploration(lambda seen: (Fault(verbs.NODE, step.number, seconds) for step in seen.steps))


def everything() -> Exploration:
    """What `explore="all"` tries."""
    cheap = (
        late_events() | crash_after_each_write() | away_during_each_step() | conflicts() | refused_writes()
        | lost_answers() | each_resource_late() | slow_requests() | deleted_objects() | missed_events()
        | repeated_events() | stale_restarts()
    )  # fmt: skip
    orders = (any_order() | uneven_requests() | each_delay()).first(ORDERS_OF_ALL)
    found = cheap | detours() | others_away() | others_slow() | orders | second_replica()
    found.asking = frozenset({detours.__name__})
    return found


def at_writes(verb: str, seen: Seen, seconds: float = 0.0) -> Iterator[Fault]:
    """One fault for every write of the operator."""
    return (Fault(verb, write.number, seconds) for write in seen.writes[:WRITES_MAX])


def at_others(verb: str, seen: Seen, seconds: float) -> Iterator[Fault]:
    """One fault for every other component at every step of the test."""
    return (Fault(verb, step.number, seconds, name) for step in seen.steps for name in seen.others)
