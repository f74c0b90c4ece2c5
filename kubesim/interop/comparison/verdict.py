"""Decides whether two sides of a lesson agree: from its expectations, their times, and the state after each step.

The differences between their events become notes. With several runs, a difference counts only if every pair shows it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import product
from typing import NamedTuple, get_args

from msgspec.structs import replace
from pydantic import ValidationError

from kubesim.history.compare.expectation_rows import Observation, Row, RowStatus
from kubesim.history.compare.findings import Aspect, Finding
from kubesim.history.compare.pair import Rules, step_findings, step_words
from kubesim.history.compare.recorded_run import LESSON, RecordedRun
from kubesim.history.compare.runs import Item, Report
from kubesim.history.compare.settled_state import EXISTS, State, differing_facts
from kubesim.interop.comparison.errors import ComparisonError
from kubesim.interop.comparison.observing import (
    observe_counterexample,
    observe_expectations,
    outputs_of_steps,
    states_before_steps,
)
from kubesim.lessons.scenario import library, load_scenario
from kubesim.lessons.scenario.expectations import track_expectations
from kubesim.lessons.scenario.outline import Outline
from kubesim.lessons.scenario.schema import Counterexample, Timing

BEST_FIRST = get_args(RowStatus)


class Side(NamedTuple):
    """All that the verdict uses of one run."""

    name: str
    run: RecordedRun
    expectations: list[Observation]
    states: list[State]
    outputs: list[str]

    def step_at(self, seconds: float) -> int:
        """The number of the step that was the last to start by then; -1 before the first."""
        return bisect_right([start for start, _ in self.run.steps], seconds) - 1

    def since_step(self, step: int, seconds: float) -> float:
        """The time since a step started."""
        return seconds - (self.run.steps[step][0] if step >= 0 else 0)


def judge_lesson(events: Report, rules: Rules) -> Report:
    """Turns the comparison of all events into that of a lesson. The runs must have their rows."""
    outline = outline_of(events)
    names = side_names(events.a[0], events.b[0])
    a = [observe(names[0], run, outline, rules) for run in events.a]
    b = [observe(names[1], run, outline, rules) for run in events.b]
    pairs = list(product(a, b))
    rows = tuple(
        best_row([compare_expectation(entry.index, entry.text, outline, *pair, rules) for pair in pairs])
        for entry in track_expectations(outline.expect, outline.until)
    )
    if outline.counterexample is not None:
        rows += (best_row([compare_counterexample(outline.counterexample, *pair) for pair in pairs]),)
    steps_run = min(len(side.outputs) for side in (*a, *b))
    rows += tuple(
        best_row([compare_output(step, *pair) for pair in pairs])
        for step in outline.same_output
        if 0 <= step < steps_run
    )
    rows += tuple(
        Row(text, Observation(None), Observation(None), "not recorded", f"not checked: {reason}")
        for text, reason in outline.unchecked
    )
    differences = [Item(finding_of(row), len(pairs)) for row in rows if row.status == "differs"]
    found = [{each.identity: each for each in state_findings(*pair, rules)} for pair in pairs]
    differences += [Item(each, len(pairs)) for key, each in found[0].items() if all(key in more for more in found)]
    unfinished = [side.run for side in (*a, *b) if not any("end" in row for row in side.run.rows)]
    if unfinished and not differences:
        raise ComparisonError(f"{unfinished[0].label}: the run did not finish, so its expectations cannot be checked")
    lesson = replace(
        events, names=names, expectations=rows, allowance=allowance_of(rules), widened=0, changes=tuple(outline.changes)
    )
    if rules.strict:
        return replace(lesson, differences=(*differences, *events.differences))
    return replace(lesson, differences=tuple(differences), notes=events.differences)


def allowance_of(rules: Rules) -> str:
    """States the tolerance."""
    share = f" or {rules.tolerance.share:.0%}" if rules.tolerance.share else ""
    return (
        f"Times may differ by {rules.tolerance.seconds:g} s{share}, unless the lesson allows more. "
        f"Where no timer is measured, a real cluster may take {rules.slack_seconds:g} s longer."
    )


def outline_of(events: Report) -> Outline:
    """The expectations in the recordings, or else those of the built-in lesson. A simulated run has the newest."""
    for run in sorted((*events.a, *events.b), key=lambda run: not run.is_simulated):
        if LESSON in run.meta:
            try:
                return Outline.model_validate(run.meta[LESSON])
            except ValidationError:
                raise ComparisonError(f"{run.label}, line 1: `{LESSON}` does not contain valid expectations") from None
    path = library().get(events.name)
    return Outline() if path is None else Outline.of(load_scenario(path))


def side_names(a: RecordedRun, b: RecordedRun) -> tuple[str, str]:
    """`minikube` and `kubesim`; A and B if both ran on the same kind of cluster."""
    return (a.cluster, b.cluster) if a.cluster != b.cluster else ("A", "B")


def observe(name: str, run: RecordedRun, outline: Outline, rules: Rules) -> Side:
    """Evaluates one run."""
    slack = None if run.is_simulated else rules.slack_seconds
    expectations = observe_expectations(run.rows, outline, slack)
    return Side(name, run, expectations, states_before_steps(run.rows), outputs_of_steps(run.rows))


def best_row(rows: Sequence[Row]) -> Row:
    """The row of the pair of runs that agrees best. It `varies` if another pair differs."""
    best = min(rows, key=lambda row: BEST_FIRST.index(row.status))
    other = next((row for row in rows if row.status == "differs"), best)
    if other.status == best.status:
        return best
    return replace(best, status="varies", remark=f"in another run: {other.remark}")


def compare_expectation(index: int, text: str, outline: Outline, a: Side, b: Side, rules: Rules) -> Row:
    """Compares what two runs did about one expectation."""
    ours = a.expectations[index]
    theirs = b.expectations[index]
    if ours.is_met is None or theirs.is_met is None:
        return Row(text, ours, theirs, "not recorded", "not checked: a recording lacks this kind of object")
    step = min(a.step_at(ours.at or theirs.at or 0), b.step_at(theirs.at or ours.at or 0))
    if outline.changes and not ours.is_met and not theirs.is_met:
        if outline.expect[index].kinds[0] in ("always", "never"):
            return compare_violations(Row(text, ours, theirs, "agrees", step=step), rules)
        return Row(text, ours, theirs, "not recorded", "not checked: neither side meets it with these settings", step)
    if unmet := [f"on {side.name}, {seen.seen}" for side, seen in ((a, ours), (b, theirs)) if not seen.is_met]:
        return Row(text, ours, theirs, "differs", "; ".join(unmet), step)
    if ours.at is None or theirs.at is None:
        return Row(text, ours, theirs, "agrees")
    timing = outline.expect[index].timing or Timing()
    if timing.since is None:
        durations = a.since_step(step, ours.at), b.since_step(step, theirs.at)
    elif ours.cause_at is None and theirs.cause_at is None:
        remark = f"neither side recorded {timing.cause} before it; check timing.since in the scenario"
        return Row(text, ours, theirs, "differs", remark, step)
    elif ours.cause_at is None or theirs.cause_at is None:
        side = a if ours.cause_at is None else b
        return Row(text, ours, theirs, "differs", f"{side.name} met it before {timing.cause}", step)
    else:
        durations = ours.at - ours.cause_at, theirs.at - theirs.cause_at
    status, remark = compare_durations(durations, timing, a, b, rules)
    return Row(text, ours, theirs, status, remark, step)


def compare_counterexample(counterexample: Counterexample, a: Side, b: Side) -> Row:
    """Compares whether two runs end in the state in which a property test failed."""
    text = f'Reaches the state that breaks "{counterexample.property}"'
    ours = observe_counterexample(a.run.rows, counterexample)
    theirs = observe_counterexample(b.run.rows, counterexample)
    unmet = "; ".join(f"on {side.name}, {seen.seen}" for side, seen in ((a, ours), (b, theirs)) if not seen.is_met)
    step = len(a.run.steps) - 1
    if not ours.is_met and not theirs.is_met:
        return Row(text, ours, theirs, "not recorded", f"neither side reaches it: {unmet}", step)
    return Row(text, ours, theirs, "differs" if unmet else "agrees", unmet, step)


def compare_violations(row: Row, rules: Rules) -> Row:
    """Compares two changed runs that both violate an `always` or a `never`. They must do so at about the same time."""
    allowed = rules.tolerance.seconds + rules.slack_seconds
    apart = abs((row.a.at or 0) - (row.b.at or 0))
    if apart > allowed:
        return replace(row, status="differs", remark=f"violated {apart:.0f} s apart; the tolerance is {allowed:g} s")
    return replace(row, remark="the same result on both sides")


def compare_durations(
    durations: tuple[float, float], timing: Timing, a: Side, b: Side, rules: Rules
) -> tuple[RowStatus, str]:
    """Compares the times from an expectation's cause to its effect, and describes them."""
    (quick, least), (slow, most) = sorted(zip((a, b), durations, strict=True), key=lambda each: each[1])
    allowed = max(rules.tolerance.seconds, rules.tolerance.share * least, timing.tolerance)
    if timing.since is None and not slow.run.is_simulated:
        allowed += rules.slack_seconds  # Without a named cause, the time includes the work of a real machine.
    known = 0.0
    if slow.run.is_simulated != quick.run.is_simulated and not rules.strict:
        known = timing.earlier if slow.run.is_simulated else timing.later
    measured = f"{durations[0]:.0f} s on {a.name} and {durations[1]:.0f} s on {b.name} after {timing.cause}"
    if most - least <= allowed:
        return "agrees", measured if timing.since else ""
    if most - least <= allowed + known:
        return "explained", f"{measured}: {timing.because}"
    return "differs", f"{measured}; the tolerance is {allowed + known:g} s"


def compare_output(step: int, a: Side, b: Side) -> Row:
    """Compares what the commands of a step printed."""
    start, action = a.run.steps[step]
    text = f'{step_words({"kubectl": action.get("kubectl")})} prints "{a.outputs[step]}"'
    ours = Observation(True, start)
    theirs = Observation(a.outputs[step] == b.outputs[step], b.run.steps[step][0])
    if theirs.is_met:
        return Row(text, ours, theirs, "agrees")
    return Row(text, ours, theirs, "differs", f'on {b.name}, it prints "{b.outputs[step]}"', step)


def finding_of(row: Row) -> Finding:
    """A row that differs, in the form of all other differences."""
    return Finding("different", "expectation", row.step, "Expectation", row.text, *row.cells)


def state_findings(a: Side, b: Side, rules: Rules) -> Iterator[Finding]:
    """Yields the differences between the steps themselves, and between the states at their ends."""
    steps = step_findings(a.run, b.run, rules)
    yield from (finding for finding in steps if finding.aspect == "step" and finding.verdict != "same")
    for step, (ours, theirs) in enumerate(zip(a.states[1:], b.states[1:], strict=False)):
        for name, what in differing_facts(ours, theirs):
            if what != EXISTS and ours.get((name, EXISTS)) != theirs.get((name, EXISTS)):
                continue
            aspect: Aspect = "endpoints" if name.startswith("Service/") else "state"
            values = ours.get((name, what), "none"), theirs.get((name, what), "none")
            yield Finding("different", aspect, step, name, f"{what} at the end of the step", *values)
