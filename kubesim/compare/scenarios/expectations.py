"""Compares what two runs did about one expectation, a counterexample's state, or the output of a step."""

from collections.abc import Iterator
from itertools import pairwise, product

from msgspec.structs import replace

from kubesim.api.masking import MASK
from kubesim.compare.scenarios.observing import observe_counterexample
from kubesim.compare.scenarios.side import Side
from kubesim.compare.scenarios.times import (
    NO_TIMING,
    REORDERING_SECONDS,
    Measurement,
    Moment,
    compare_measurement,
    compare_moments,
)
from kubesim.history.compare.expectation_rows import Observation, Row
from kubesim.history.compare.pair import Rules, step_words
from kubesim.scenario.judging.expectations import LASTING
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.schema import Timing

NOT_AT_ONE_INSTANT = "not checked: {} keeps changing on both sides"
TRANSIENT = "not checked: the state is transient, and these runs do not end at its exact instant"
MASKED = "not checked: a recording lacks the values of Secrets"
JUST_AFTER_WINDOW = "both sides reach it at about the same time, one just after its deadline"


def compare_expectation(index: int, text: str, outline: Outline, a: Side, b: Side, rules: Rules) -> Row:
    """Compares whether and when two runs met an expectation."""
    expectation = outline.expect[index]
    kind = expectation.kinds[0]
    ours = a.expectations[index].observation
    theirs = b.expectations[index].observation
    if ours.is_met is None or theirs.is_met is None:
        return Row(text, ours, theirs, "not recorded", "not checked: a recording lacks this kind of object")
    step = min(a.step_at(ours.at or theirs.at or 0), b.step_at(theirs.at or ours.at or 0))
    row = Row(text, ours, theirs, "agrees", step=step)
    if kind in ("always", "never"):
        return _compare_violations(row, index, kind, a, b, rules)
    if kind in LASTING and all(side.loops(side.expectations[index].results, side.end) for side in (a, b)):
        return replace(row, status="not recorded", remark=NOT_AT_ONE_INSTANT.format("it"))
    if not ours.is_met and not theirs.is_met:
        return replace(row, status="not recorded", remark="not met on either side, so no times are compared")
    timing = expectation.timing or NO_TIMING
    if timing.since is None:
        return _compare_times(row, index, kind, timing, a, b, rules)
    if not ours.is_met or not theirs.is_met:
        return replace(row, status="differs", remark=_unmet(row, a, b))
    return _compare_timers(row, timing, a, b, rules)


def _compare_times(row: Row, index: int, kind: str, timing: Timing, a: Side, b: Side, rules: Rules) -> Row:
    """Compares when the check became true. That can be before the expectation's window, or after it."""
    ours, theirs = (_became_true(side, index, kind) for side in (a, b))
    if ours is None or theirs is None:
        return replace(row, status="differs", remark=_unmet(row, a, b))
    moments = Moment(a, ours), Moment(b, theirs)
    status, remark = compare_moments(*moments, rules, timing)
    if kind in LASTING and row.a.is_met and row.b.is_met:
        earlier = [(each, moments[1]) for each in _before_brief_gaps(a, b, index, rules)]
        earlier += [(moments[0], each) for each in _before_brief_gaps(b, a, index, rules)]
        if any(compare_moments(*pair, rules, timing).status == "agrees" for pair in earlier):
            return row
    shown = replace(row, a=replace(row.a, at=round(ours, 3)), b=replace(row.b, at=round(theirs, 3)))
    if row.a.is_met != row.b.is_met:
        return replace(shown, status=status, remark=remark or JUST_AFTER_WINDOW)
    if all(at < side.expectations[index].window[0] for side, at in moments):
        return row
    if kind not in LASTING and all(side.loops(side.expectations[index].results, at) for side, at in moments):
        return row  # Which of its repetitions is the first in the window is a matter of chance.
    return row if status == "agrees" else replace(shown, status=status, remark=remark)


def _became_true(side: Side, index: int, kind: str) -> float | None:
    """When the state that meets an expectation began, even if that was too late."""
    observed = side.expectations[index]
    periods = observed.results.periods_of(True, side.end)
    if observed.observation.is_met:
        return max((start for start, _ in periods if start <= (observed.observation.at or 0) + 0.001), default=0)
    late = (period for period in periods if period[0] >= observed.window[1])
    return next((start for start, end in late if kind not in LASTING or end == side.end), None)


def _before_brief_gaps(side: Side, other: Side, index: int, rules: Rules) -> Iterator[Moment]:
    """When a lasting state began, apart from the brief interruptions that the other run does not have.

    A real controller needs time to replace a Pod or remove a finalizer. A simulated one leaves no such gap.
    """
    ours, theirs = (each.expectations[index].results.periods_of(True, each.end) for each in (side, other))
    for later, earlier in pairwise(reversed(ours[max(0, len(theirs) - 1) :])):
        if later[0] - earlier[1] > rules.tolerance.seconds:
            return
        yield Moment(side, earlier[0])


def _compare_timers(row: Row, timing: Timing, a: Side, b: Side, rules: Rules) -> Row:
    """Compares the times since the cause that the author has named."""
    if row.a.cause_at is None and row.b.cause_at is None:
        remark = f"neither side recorded {timing.cause} before it; check timing.since in the scenario"
        return replace(row, status="differs", remark=remark)
    if row.a.cause_at is None or row.b.cause_at is None:
        side = a if row.a.cause_at is None else b
        return replace(row, status="differs", remark=f"{side.name} met it before {timing.cause}")
    causes = row.a.cause_at, row.b.cause_at
    if timing.since == "heartbeat":
        causes = _last_heartbeat(a, row.a), _last_heartbeat(b, row.b)
    seconds = ((row.a.at or 0) - causes[0], (row.b.at or 0) - causes[1])
    status, remark = compare_measurement(Measurement(timing.cause, seconds), (a, b), rules, timing)
    return replace(row, status=status, remark=remark)


def _last_heartbeat(side: Side, observation: Observation) -> float:
    """The heartbeat that started a timer, as `share_shortest_silences` has placed it."""
    marked = (each for each in side.node_failures if each.marked <= (observation.at or 0) + REORDERING_SECONDS)
    return max([observation.cause_at or 0, *(each.last_heartbeat for each in marked)])


def _compare_violations(row: Row, index: int, kind: str, a: Side, b: Side, rules: Rules) -> Row:
    """If one run violates an `always` or a `never`, the other must do so at that time, in its window or outside it."""
    if row.a.is_met and row.b.is_met:
        return row
    ours, theirs = (_violations(side, index, kind) for side in (a, b))
    if row.a.is_met == row.b.is_met:
        status, remark = compare_moments(Moment(a, ours[0][0]), Moment(b, theirs[0][0]), rules)
        return replace(row, status=status, remark=f"violated {remark}" if remark else "the same result on both sides")
    for periods in product(ours, theirs):
        starts_and_ends = ((Moment(a, one), Moment(b, other)) for one, other in zip(*periods, strict=True))
        if all(compare_moments(*moments, rules).status == "agrees" for moments in starts_and_ends):
            return replace(row, remark="both sides violate it at about the same time, one just outside its window")
    return replace(row, status="differs", remark=_unmet(row, a, b))


def _violations(side: Side, index: int, kind: str) -> list[tuple[float, float]]:
    """The start and end of the first violation in the window, or else of all those outside it."""
    observed = side.expectations[index]
    periods = observed.results.periods_of(kind == "never", side.end)
    if observed.observation.is_met:
        return periods
    begun = [period for period in periods if period[0] <= (observed.observation.at or 0) + 0.001]
    return begun[-1:] or [(0, 0)]


def _unmet(row: Row, a: Side, b: Side) -> str:
    return "; ".join(f"on {side.name}, {seen.seen}" for side, seen in ((a, row.a), (b, row.b)) if not seen.is_met)


def compare_counterexample(counterexample: Counterexample, a: Side, b: Side, *, is_transient: bool) -> Row:
    """Compares whether two runs end in the state in which a property test failed."""
    text = f'Reaches the state that breaks "{counterexample.property}"'
    ours = observe_counterexample(a.run.rows, counterexample)
    theirs = observe_counterexample(b.run.rows, counterexample)
    row = Row(text, ours, theirs, "agrees", step=len(a.run.steps) - 1, is_counterexample=True)
    if ours.is_met and theirs.is_met:
        return row
    if is_transient:
        ours, theirs = (each if each.is_met else Observation(None) for each in (ours, theirs))
        return replace(row, a=ours, b=theirs, status="not recorded", remark=TRANSIENT)
    if looping := sorted(a.looping_objects(a.end) & b.looping_objects(b.end)):
        return replace(row, status="not recorded", remark=NOT_AT_ONE_INSTANT.format(looping[0]))
    if not ours.is_met and not theirs.is_met:
        return replace(row, status="not recorded", remark=f"neither side reaches it: {_unmet(row, a, b)}")
    return replace(row, status="differs", remark=_unmet(row, a, b))


def compare_output(step: int, a: Side, b: Side) -> Row:
    """Compares what the commands of a step printed."""
    start, action = a.run.steps[step]
    command = step_words({"kubectl": action.get("kubectl")})
    if MASK in a.outputs[step] or MASK in b.outputs[step]:
        return Row(f"{command} prints the same", Observation(None), Observation(None), "not recorded", MASKED)
    text = f'{command} prints "{a.outputs[step]}"'
    ours = Observation(True, start)
    theirs = Observation(a.outputs[step] == b.outputs[step], b.run.steps[step][0])
    if theirs.is_met:
        return Row(text, ours, theirs, "agrees")
    return Row(text, ours, theirs, "differs", f'on {b.name}, it prints "{b.outputs[step]}"', step)
