"""Evaluates a lesson's expectations on a recording, and takes the state at the end of each step.

Both sides of a comparison pass through this code, so a recording of a real cluster can be judged by expectations that
were written after it. A step may have started late. The time windows of the expectations then move with it.
"""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.resources import LEASES, SECRETS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED
from kubesim.client.observer import RECORDED
from kubesim.compare.scenarios.series import Series
from kubesim.history.compare.expectation_rows import Observation
from kubesim.history.compare.recorded_run import LESSON
from kubesim.history.compare.settled_state import State, settled_state
from kubesim.history.recording.scope import APPENDIX, with_appendix
from kubesim.scenario.judging.check import describe_count, parse_check
from kubesim.scenario.judging.expectations import TrackedExpectation, Verdict, allow_slack, track_expectations
from kubesim.scenario.judging.state_facts import differences, facts_of
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.schema import Check, Timing
from kubesim.sim.clock import VIRTUAL_EPOCH, parse_timestamp

ANCHOR_SECONDS = 1.0  # Lessons open a window this long before the step that it is about.
# kubesim's controllers react within one instant, and no check sees the states in between. Real ones need this long.
REACTION_SECONDS = 0.1
REACTIONS_SECONDS_MAX = 1.0
MutableWorld = dict[str, dict[str, Stored]]


class ObservedExpectation(NamedTuple):
    """What one run did about an expectation."""

    observation: Observation
    results: Series[bool]  # Of its check, during the whole run.
    window: tuple[float, float]  # In the times of this run.


class RecordedTime:
    """The date at the moment of a recording that is being evaluated, for checks of an age."""

    def __init__(self, start: str) -> None:
        self._start = parse_timestamp(start) if start else VIRTUAL_EPOCH.timestamp()
        self.seconds = 0.0

    def unix_seconds(self) -> float:
        """Seconds since 1970."""
        return self._start + self.seconds


class Cause:
    """Follows the event that starts an expectation's timer."""

    def __init__(self, since: Check | str | None, rows: Sequence[Object], time: RecordedTime) -> None:
        self._check = parse_check(since, time) if isinstance(since, Check) else None
        self._held = False
        silences = [row["lease_last"] for row in rows if "lease_last" in row] if since == "heartbeat" else []
        self._times = [float(silence["renewed_t"]) for silence in silences]

    def look(self, now: float, world: MutableWorld) -> None:
        """Notes the time if the check has just become true."""
        holds = self._check is not None and self._check.holds(world)
        if holds and not self._held:
            self._times.append(now)
        self._held = holds

    def last_before(self, seconds: float) -> float | None:
        """The latest time of the cause that is not after this one."""
        return max((time for time in self._times if time <= seconds), default=None)


def observe_expectations(
    rows: Sequence[Object], outline: Outline, slack_seconds: float | None
) -> list[ObservedExpectation]:
    """What the run did about each expectation. `slack_seconds` is None for a simulated run."""
    time = RecordedTime(rows[0]["meta"].get("start", ""))
    end = end_of(rows)
    entries = track_expectations(outline.expect, outline.until, time)
    timings = [expectation.timing or Timing() for expectation in outline.expect]
    for entry in entries:
        entry.from_seconds = min(moved(entry.from_seconds, outline, rows), end)
        entry.by_seconds = (
            end if entry.by_seconds >= outline.until else min(moved(entry.by_seconds, outline, rows), end)
        )
    opens = [entry.from_seconds for entry in entries]
    if slack_seconds is not None:
        for entry, timing in zip(entries, timings, strict=True):
            allow_slack(entry, slack_seconds + timing.tolerance + timing.later, end)
    causes = [Cause(timing.since, rows, time) for timing in timings]
    times = {end, *opens, *(seconds for entry in entries for seconds in (entry.from_seconds, entry.by_seconds))}
    if any(entry.check.is_timed for entry in entries):
        times.update(range(int(end)))
    results = [Series(False) for _ in entries]
    for time.seconds, world, is_brief in worlds(rows, times):
        for entry, start, cause, series in zip(entries, opens, causes, results, strict=True):
            cause.look(time.seconds, world)
            if entry.kind == "eventually" or not is_brief or slack_seconds is None:
                holds = entry.check.holds(world)
                if start <= time.seconds < entry.from_seconds and holds == (entry.kind == "always"):
                    entry.from_seconds = time.seconds  # The slack ends when the cluster has reached the state.
                entry.judge(time.seconds, world)
                series.add(time.seconds, holds)
    return [
        ObservedExpectation(observation_of(entry, cause, rows), series, (entry.from_seconds, entry.by_seconds))
        for entry, cause, series in zip(entries, causes, results, strict=True)
    ]


def observation_of(entry: TrackedExpectation, cause: Cause, rows: Sequence[Object]) -> Observation:
    """The result of an expectation at the end of the recording."""
    has_all_kinds = LESSON in rows[0]["meta"] or any(APPENDIX in row for row in rows)
    if any(each in (LEASES, SECRETS) or not (has_all_kinds or each in RECORDED) for each in entry.check.resources):
        return Observation(None)
    assert entry.at_seconds is not None, "the end decides every expectation"
    at = round(entry.at_seconds, 3)
    if entry.verdict is Verdict.FAILED:
        count = describe_count(entry.check.least, entry.check.most)
        seen = entry.seen if entry.kind == "never" or entry.check.name else f"{count} should match, but {entry.seen}"
        return Observation(False, None if entry.kind == "eventually" else at, seen=seen)
    if entry.kind in ("always", "never"):
        return Observation(True)
    return Observation(True, at, cause.last_before(entry.at_seconds))


def observe_counterexample(rows: Sequence[Object], counterexample: Counterexample) -> Observation:
    """Whether the run ends in the state of a counterexample."""
    world: MutableWorld = {}
    for row in rows:
        apply_change(world, row)
    found = differences(counterexample.state, facts_of(world))
    return Observation(not found, seen=", and ".join(found))


def matches_from(rows: Sequence[Object], counterexample: Counterexample, start: float) -> Iterator[bool]:
    """Whether the run is in the state of a counterexample: before each change from `start` on, and at the end."""
    world: MutableWorld = {}
    for row in rows:
        if "verb" in row and not row.get("initial") and row["t"] >= start:
            yield not differences(counterexample.state, facts_of(world))
        apply_change(world, row)
    yield not differences(counterexample.state, facts_of(world))


def moved(seconds: float, outline: Outline, rows: Sequence[Object]) -> float:
    """Converts a time of the lesson to one of the recording, by adding the delay of the step that precedes it."""
    starts = (row["t"] for row in rows if "step" in row)
    delays = [
        start - planned
        for planned, start in zip(outline.step_times, starts, strict=False)
        if planned is not None and planned <= seconds + ANCHOR_SECONDS
    ]
    return round(float(seconds + delays[-1]), 6) if delays and seconds else seconds


def end_of(rows: Sequence[Object]) -> float:
    """The time of the last row."""
    return float(max(row["t"] for row in rows))


def worlds(rows: Sequence[Object], times: set[float]) -> Iterator[tuple[float, MutableWorld, bool]]:
    """Yields the objects after each instant with a change, and at each of `times` before that instant's changes.

    The last value says whether that state is brief: the next change follows as fast as a controller's reaction.
    The state that starts a step with `when` is yielded too, and is never brief, although the step may end it at once.
    """
    changes = [row for row in with_appendix(rows) if "verb" in row or is_triggered_step(row)]
    ordered = sorted([*changes, *({"t": each} for each in times)], key=order_of)
    instants = [(key, list(instant)) for key, instant in groupby(ordered, order_of)]
    world: MutableWorld = {}
    brief_since: float | None = None
    for number, ((seconds, is_change), instant) in enumerate(instants):
        for row in instant:
            if is_triggered_step(row):
                yield seconds, world, False
            apply_change(world, row)
        began = seconds if brief_since is None else brief_since
        is_followed = number + 1 < len(instants) and instants[number + 1][0][0] - seconds < REACTION_SECONDS
        is_brief = is_change and is_followed and seconds - began < REACTIONS_SECONDS_MAX
        brief_since = began if is_brief else None
        yield seconds, world, is_brief


def is_triggered_step(row: Object) -> bool:
    """Whether a row is the start of a step with `when`."""
    return "when" in row.get("step", ())


def order_of(row: Object) -> tuple[float, bool]:
    """The time of a row, and whether it is a change during the run. An initial object has the time of its creation."""
    return (0.0, False) if row.get("initial") else (row["t"], "verb" in row or "step" in row)


def apply_change(world: MutableWorld, row: Object) -> None:
    """Updates the objects with a row of a recording, if that is a change."""
    if "verb" not in row:
        return
    stored = Stored(row.get("rev", 0), row["object"])
    known = world.setdefault(row["kind"], {})
    if row["verb"] == DELETED:
        known.pop(stored.key, None)
    else:
        known[stored.key] = stored


def outputs_of_steps(rows: Sequence[Object]) -> list[str]:
    """What the commands of each step printed."""
    outputs: list[list[str]] = []
    for row in rows:
        if "step" in row:
            outputs.append([])
        elif outputs and field(row, "line.style") == "output" and "due" not in row["line"]:  # Not a countdown.
            outputs[-1].append(str(field(row, "line.text")))
    return ["\n".join(lines) for lines in outputs]


def states_before_steps(rows: Sequence[Object]) -> list[State]:
    """The state when each step starts, and at the end."""
    world: MutableWorld = {}
    states = []
    for row in rows:
        if "step" in row:
            states.append(settled_state(world))
        apply_change(world, row)
    return [*states, settled_state(world)]
