"""Runs the two searches of a property: with ideal timing, and then with latencies for the watches that it has used."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from contextvars import ContextVar
from functools import partial

from hypothesis import HealthCheck, Phase, currently_in_test_context, settings
from hypothesis.database import ExampleDatabase
from hypothesis.errors import Unsatisfiable

from kubesim.private_names.hypothesis import Choices, without_statistics
from kubesim.sim.latencies import Subject
from kubesim.testing.properties.races.choices import draw_seed, draw_timing, stored_subjects
from kubesim.testing.properties.races.timings import SUBJECTS, Timing, single_timings, timings_to_try
from kubesim.testing.test_run.errors import is_finding

__tracebackhide__ = True
Search = Callable[[settings], object]  # Runs the test with these settings, and raises its failure.
Plan = Callable[[int], Sequence[Timing]]  # The timings to try, for a seed.

DRAW_TIMING: ContextVar[Callable[[Choices], Timing] | None] = ContextVar("kubesim_draw_timing", default=None)
REJECTIONS_MAX = 8  # By `assume`, before the next timing is tried.
TRIES_ALONE = 8  # For each latency of a failure that has several.


def search_twice(search: Search, own: settings, *, has_explicit_examples: bool = False) -> None:
    """Searches with the test's `own` settings, and if that passes, again with latencies."""
    subjects: set[Subject] = set()
    with SUBJECTS.set(subjects):
        search(own)
    if not subjects:
        return
    with without_statistics():
        if Phase.generate in own.phases:
            _search_with_latencies(search, own, subjects)
        if has_explicit_examples and Phase.explicit in own.phases:
            for timing in single_timings(subjects):  # They have no choices, so their timing is not shrunk.
                with DRAW_TIMING.set(partial(_fixed, timing)):
                    search(settings(own, phases=[Phase.explicit], report_multiple_bugs=False))


def _search_with_latencies(search: Search, own: settings, subjects: set[Subject]) -> None:
    timed = TimedSearch(sorted(subjects), partial(timings_to_try, subjects, own.max_examples))
    try:
        timed.run(search, own)
    except BaseException as error:
        if is_finding(error) and len(timed.timing) > 1 and Phase.shrink in own.phases:
            _try_alone(search, own, timed.timing)
        raise


def _try_alone(search: Search, own: settings, timing: Timing) -> None:
    """Raises a failure with only one of these latencies, if other inputs give one. It replaces the first failure.

    Shrinking keeps a latency that merely changes a random choice, such as the Pod that loses a tie.
    """
    timings = [{subject: seconds} for subject, seconds in timing.items()] * TRIES_ALONE
    phases = [phase for phase in own.phases if phase is not Phase.reuse]
    try:
        TimedSearch(list(timing), lambda _: timings).run(search, settings(own, phases=phases))
    except BaseException as error:
        error.__suppress_context__ = True
        raise


def _fixed(timing: Timing, _: Choices) -> Timing:
    return timing


class TimedSearch:
    """A search in which Hypothesis chooses the inputs, and each example gets the next timing of a plan."""

    def __init__(self, subjects: list[Subject], plan: Plan) -> None:
        self.timing: Timing = {}  # That of the last example.
        self._subjects = subjects
        self._plan = plan
        self._previous: Choices | None = None
        self._tried = 0  # The number of timings.
        self._rejections = 0  # With the next one.
        self._is_generating = False  # Before that, Hypothesis replays its database.
        self._has_failed = False

    def run(self, search: Search, own: settings) -> None:
        """Raises the first failure, after it has been shrunk."""
        options = settings(
            own,
            database=own.database and TimedDatabase(own.database),
            max_examples=len(self._plan(0)),
            phases=[phase for phase in own.phases if phase not in (Phase.explicit, Phase.target)],
            report_multiple_bugs=False,
            suppress_health_check=list(HealthCheck),  # The first search has made these checks.
        )
        with DRAW_TIMING.set(self.draw), suppress(Unsatisfiable):  # The first search has had valid examples.
            search(options)

    def draw(self, choices: Choices) -> Timing:
        """The timing of the current example. Until one fails, this discards those that Hypothesis has made up."""
        stored = stored_subjects(choices)
        if self._previous is None:  # Hypothesis requires the same names in all examples of a search.
            self._subjects = list(dict.fromkeys([*stored, *self._subjects]))
        else:
            self._note_result(self._previous)
        self._previous = choices
        self._is_generating |= not stored
        timings = self._plan(draw_seed(choices))
        proposal = timings[self._tried % len(timings)]
        self.timing = draw_timing(choices, self._subjects, proposal)
        is_planned = self.timing == proposal and self._tried < len(timings)
        if self._is_generating and not self._has_failed and not is_planned:
            choices.discard()
        return self.timing

    def _note_result(self, example: Choices) -> None:
        self._has_failed |= example.has_failed
        if self._is_generating and example.was_rejected:
            self._rejections += 1
        if self._is_generating and (example.has_passed or self._rejections == REJECTIONS_MAX):
            self._tried += 1
            self._rejections = 0


def timing_of_example() -> Timing:
    """Draws the timing at the start of an example. Outside the second search, only a replayed example has one."""
    if not currently_in_test_context():
        return {}
    choices = Choices()
    if (draw := DRAW_TIMING.get()) is not None:
        return draw(choices)
    if subjects := stored_subjects(choices):
        draw_seed(choices)
        return draw_timing(choices, subjects, {})
    return {}


class TimedDatabase(ExampleDatabase):
    """Gives the second search its own keys. Otherwise the first search would delete its failures."""

    def __init__(self, database: ExampleDatabase) -> None:
        super().__init__()
        self._database = database

    def save(self, key: bytes, value: bytes) -> None:
        """See `ExampleDatabase`."""
        self._database.save(key + b".timed", value)

    def fetch(self, key: bytes) -> Iterable[bytes]:
        """See `ExampleDatabase`."""
        return self._database.fetch(key + b".timed")

    def delete(self, key: bytes, value: bytes) -> None:
        """See `ExampleDatabase`."""
        self._database.delete(key + b".timed", value)
