"""The fault families of `simulate`, and the order in which it tries them. `|` combines families, `-` removes them.

`explore=faults.crash_after_each_write() | faults.late_events(2) | faults.any_order()`
`explore=faults.everything() - faults.deleted_objects()`
"""

from collections.abc import Callable, Iterable, Iterator
from functools import wraps
from itertools import chain, islice, takewhile, zip_longest
from random import Random

from kubesim.sim import Chance
from kubesim.testing.operators.injection import injection_points as verbs
from kubesim.testing.operators.injection.injection_points import Fault, Faults, InjectionPoints

WRITES_MAX = 200  # Per run; later writes are usually repetitions.
ORDERS = 1_000_000
ORDERS_OF_ALL = 33
RESTART_SECONDS = 1.0
AWAY_SECONDS = 5.0
OUTAGE_SECONDS = 10.0
TIME_OUT_SECONDS = 10.0
LEADERLESS_SECONDS = 60.0
GROWING_SECONDS = 20.0
OTHERS_SECONDS = 35.0  # After a longer outage of its kubelet, a node may be marked Ready=Unknown.
UNEVEN_SECONDS = 0.05
PROMISING = (
    verbs.CRASH, verbs.GONE, verbs.AWAY, verbs.CONFLICT, verbs.MEANWHILE, verbs.REFUSE, verbs.LOSE_ANSWER, verbs.DELETE,
    verbs.MISS, verbs.LATE_ONE, verbs.OTHER_AWAY, verbs.REPLICA,
)  # fmt: skip

Family = Callable[[InjectionPoints], Iterable[Fault]]


class Exploration:
    """A set of fault families. `faults_of` yields the faults for each run, the most promising first.

    Some findings of the families in `asking` are reported as questions and not as failures: those of `detours` that
    depend on the operator's purpose, and those of `lost_answers` that are a known bug of its framework.
    """

    def __init__(self, *families: Family) -> None:
        self.families: dict[Family, str] = dict.fromkeys(families, "custom")  # With the name of each.
        self.asking: frozenset[str] = frozenset()

    def __or__(self, other: Exploration) -> Exploration:
        """The union of both, interleaved."""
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

    def faults_of(self, seen: InjectionPoints) -> Iterator[Faults]:
        """Yields each fault alone, and then random pairs indefinitely.

        Every family gets one run first, so that even a short search covers all of them. Next come the most effective
        faults, at one write or step of each kind, and then the rest. The families are interleaved throughout.
        """
        singles: dict[Fault, None] = {}
        firsts = seen.first_of_each_kind()
        for fault in chain(
            round_robin(islice(family(firsts), 1) for family in self.families),
            round_robin(takewhile(lambda fault: fault.verb in PROMISING, family(firsts)) for family in self.families),
            round_robin(chain(family(firsts), family(seen)) for family in self.families),
        ):
            if fault not in singles:
                singles[fault] = None
                yield (fault,)
        if len({fault.verb for fault in singles}) > 1:
            yield from pairs(list(singles), Chance(0).stream("pairs of faults"))

    def first(self, count: int) -> Exploration:
        """Limits each family to its first `count` faults."""

        def cut(family: Family) -> Family:
            return lambda seen: islice(family(seen), count)

        few = Exploration()
        few.families = {cut(family): name for family, name in self.families.items()}
        few.asking = self.asking
        return few


def named[**Parameters](make: Callable[Parameters, Exploration]) -> Callable[Parameters, Exploration]:
    """Names the families after the function that creates them, for `-` and for the coverage report."""

    @wraps(make)
    def call(*arguments: Parameters.args, **options: Parameters.kwargs) -> Exploration:
        made = make(*arguments, **options)
        made.families = dict.fromkeys(made.families, make.__name__)
        return made

    return call


def round_robin[Item](families: Iterable[Iterable[Item]]) -> Iterator[Item]:
    """One item of each family, then the next of each."""
    for row in zip_longest(*families):
        yield from (item for item in row if item is not None)


def pairs(singles: list[Fault], random: Random) -> Iterator[Faults]:
    """Two faults of different kinds at random, for ever."""
    while True:
        one, other = random.sample(singles, 2)
        if one.verb != other.verb:
            yield (one, other)


# -- the operator's process -----------------------------------------------------------------------------------


@named
def crash_after_each_write() -> Exploration:
    """The operator crashes after a write has taken effect, before it receives the response.

    It restarts a second later. In a test with an empty body it may also stay down until after the next step.
    """
    return Exploration(
        lambda seen: at_writes(verbs.CRASH, seen, RESTART_SECONDS),
        lambda seen: () if seen.waits else at_writes(verbs.GONE, seen),
    )


@named
def away_during_each_step() -> Exploration:
    """The operator is down while the test creates, updates or deletes an object, and restarts 5 s later."""
    return Exploration(lambda seen: (Fault(verbs.AWAY, step.number, AWAY_SECONDS) for step in seen.steps))


@named
def stale_restarts() -> Exploration:
    """The operator crashes after a write, and its initial lists then return the state from before that write."""
    return Exploration(lambda seen: at_writes(verbs.STALE, seen, RESTART_SECONDS))


@named
def older_restarts() -> Exploration:
    """Like `stale_restarts`, but the initial lists return the state from before the test's last step.

    Not part of `everything`: only a partitioned API server is that stale, and few operators tolerate it.
    """
    return Exploration(lambda seen: at_writes(verbs.OLDER, seen, RESTART_SECONDS))


@named
def second_replica() -> Exploration:
    """Two replicas run. The leader is partitioned for a minute after a write, so the other takes over.

    This applies only to operators with Lease-based leader election. A former leader must stop writing.
    """
    return Exploration(lambda seen: at_writes(verbs.REPLICA, seen, LEADERLESS_SECONDS) if seen.elects else ())


# -- its writes -----------------------------------------------------------------------------------------------


@named
def lost_answers() -> Exploration:
    """A write takes effect, but the connection breaks before the response, or the request times out after 10 s."""
    return Exploration(
        lambda seen: at_writes(verbs.LOSE_ANSWER, seen), lambda seen: at_writes(verbs.TIME_OUT, seen, TIME_OUT_SECONDS)
    )


@named
def refused_writes() -> Exploration:
    """The API server fails one write with status 500, or all writes for ten seconds. They have no effect."""
    return Exploration(
        lambda seen: at_writes(verbs.REFUSE, seen), lambda seen: at_writes(verbs.OUTAGE, seen, OUTAGE_SECONDS)
    )


@named
def conflicts() -> Exploration:
    """Another client changes the object just before an update, which then fails with 409 Conflict.

    Most built-in kinds also accept an update without a resourceVersion. The run fails if such an update overwrites the
    other client's change to an object that the operator did not create.
    """
    return Exploration(
        lambda seen: (Fault(verbs.CONFLICT, write.number) for write in seen.writes if write.has_resource_version),
        lambda seen: (Fault(verbs.MEANWHILE, write.number) for write in seen.writes if write.is_blind),
    )


# -- what it sees ---------------------------------------------------------------------------------------------


@named
def missed_events() -> Exploration:
    """The operator's watches break at a test step, so it relists and sees only the resulting state."""
    return Exploration(lambda seen: (Fault(verbs.MISS, step.number) for step in seen.steps))


@named
def late_events(seconds: float = 2.0) -> Exploration:
    """Watch events reach the operator late: all by `seconds`, or each resource by a random delay up to that."""
    return Exploration(
        lambda _: [Fault(verbs.LATE, 0, seconds), *(Fault(verbs.LAG, 0, part * seconds) for part in (1, 0.5, 0.1))]
    )


@named
def each_resource_late(seconds: float = 2.0) -> Exploration:
    """The events of one resource at a time are late, so the operator's caches are inconsistent with each other.

    In a test with an empty body, which has no deadlines, a ten times longer delay is also tried.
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

    The test's timeouts are extended accordingly.
    """
    return Exploration(lambda seen: at_others(verbs.OTHER_AWAY, seen, seconds))


@named
def others_slow(seconds: float = OTHERS_SECONDS) -> Exploration:
    """The same components as in `others_away` are slow: for `seconds`, each request takes almost a second."""
    return Exploration(lambda seen: at_others(verbs.OTHER_SLOW, seen, seconds))


# -- orders ---------------------------------------------------------------------------------------------------


@named
def slow_requests(seconds: float = 0.01) -> Exploration:
    """Every request of the operator takes `seconds`, so other clients can write in between."""
    return Exploration(lambda _: [Fault(verbs.SLOW, 0, seconds)])


@named
def uneven_requests(seconds: float = UNEVEN_SECONDS) -> Exploration:
    """Every request of the operator takes a random time up to `seconds`, so its workers overtake each other."""
    return Exploration(lambda _: (Fault(verbs.UNEVEN, seed, seconds) for seed in range(1, ORDERS)))


@named
def any_order() -> Exploration:
    """Callbacks that are ready at the same time run in random order. This family is infinite."""
    return Exploration(lambda _: (Fault(verbs.ORDER, seed) for seed in range(1, ORDERS)))


@named
def priorities() -> Exploration:
    """Tasks get random priorities that change over time, and only the highest ready one runs (PCT).

    Not part of `everything`, because programs may rely on asyncio's fair scheduling.
    """
    return Exploration(lambda _: (Fault(verbs.PRIORITIES, seed) for seed in range(1, ORDERS)))


@named
def each_delay() -> Exploration:
    """Each wake-up of the operator in turn is delayed until nothing else is ready."""
    return Exploration(lambda seen: (Fault(verbs.DELAY, turn) for turn in range(1, seen.turns + 1)))


# -- other paths to one state ---------------------------------------------------------------------------------


@named
def deleted_objects() -> Exploration:
    """Another client deletes an object that the operator created, owns and watches. The operator must recreate it."""
    return Exploration(
        lambda seen: (Fault(verbs.DELETE, write.number) for write in seen.writes if write.creates_owned_object)
    )


@named
def detours() -> Exploration:
    """The test's custom resources are created, deleted and recreated, or created smaller and then scaled up."""
    return Exploration(
        lambda seen: (Fault(verbs.AGAIN, step.number) for step in seen.steps if step.makes),
        lambda seen: (Fault(verbs.GROWN, step.number, GROWING_SECONDS) for step in seen.steps if step.has_size),
        lambda seen: (Fault(verbs.GROWN, step.number) for step in seen.steps if step.has_size),
    )


@named
def node_failures(seconds: float = 400.0) -> Exploration:
    """A node is powered off for `seconds` at a test step, so its Pods are evicted and replaced.

    Not part of `everything`, because this can change the final state by itself.
    """
    return Exploration(lambda seen: (Fault(verbs.NODE, step.number, seconds) for step in seen.steps))


def everything() -> Exploration:
    """The fault families that `explore="all"` tries."""
    cheap = (
        late_events() | crash_after_each_write() | away_during_each_step() | conflicts() | refused_writes()
        | lost_answers() | each_resource_late() | slow_requests() | deleted_objects() | missed_events()
        | repeated_events() | stale_restarts()
    )  # fmt: skip
    orders = (any_order() | uneven_requests() | each_delay()).first(ORDERS_OF_ALL)
    found = cheap | detours() | others_away() | others_slow() | orders | second_replica()
    found.asking = frozenset({detours.__name__, lost_answers.__name__})
    return found


def at_writes(verb: str, seen: InjectionPoints, seconds: float = 0.0) -> Iterator[Fault]:
    """One fault for every write of the operator."""
    return (Fault(verb, write.number, seconds) for write in seen.writes[:WRITES_MAX])


def at_others(verb: str, seen: InjectionPoints, seconds: float) -> Iterator[Fault]:
    """One fault for every other component at every step of the test."""
    return (Fault(verb, step.number, seconds, name) for step in seen.steps for name in seen.others)
