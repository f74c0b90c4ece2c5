"""Compares the steps of two runs, and the states in which they end.

A state that is still changing is not compared at one instant: one run may lag as it may for an expectation, and an
object that loops in both runs is only named.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.compare.scenarios.side import FactName, Side
from kubesim.compare.scenarios.times import Moment, compare_moments, lag_at_end_of_step
from kubesim.history.compare.findings import Aspect, Finding
from kubesim.history.compare.pair import STEP_BEGINS, Rules, step_findings
from kubesim.history.compare.settled_state import EXISTS, differing_facts
from kubesim.scenario.loading.outline import Outline

NONE = "none"
EXTRA_PODS_MIN = 3  # Fewer additional Pods in one run are no sign of a loop.


class StateResult(NamedTuple):
    """The differences between two runs, and the objects that were left out because they loop in both."""

    findings: list[Finding]
    looping: set[str]


def compare_states(outline: Outline, a: Side, b: Side, rules: Rules) -> StateResult:
    """Compares the actions, start times and exit codes of the steps, and the state after each."""
    result = StateResult([*_step_findings(outline, a, b, rules), *_replacement_findings(a, b)], set())
    for step, (ours, theirs) in enumerate(zip(a.states[1:], b.states[1:], strict=False)):
        for fact in differing_facts(ours, theirs):
            name, what = fact
            if what != EXISTS and ours.get((name, EXISTS)) != theirs.get((name, EXISTS)):
                continue
            if _loops(fact, step, a, b):
                result.looping.add(name)
            elif not _is_behind(a, b, fact, step, rules) and not _is_behind(b, a, fact, step, rules):
                aspect: Aspect = "endpoints" if name.startswith("Service/") else "state"
                values = ours.get(fact, NONE), theirs.get(fact, NONE)
                result.findings.append(Finding("different", aspect, step, name, at_end_of_step(what), *values))
    return result


def at_end_of_step(what: str) -> str:
    """The text of a finding about a fact."""
    return f"{what} at the end of the step"


def _step_findings(outline: Outline, a: Side, b: Side, rules: Rules) -> Iterator[Finding]:
    for finding in step_findings(a.run, b.run, rules):
        if finding.verdict == "same":
            continue
        if finding.what != STEP_BEGINS or _starts_differ(finding.step, outline, a, b, rules):
            yield finding


def _starts_differ(step: int, outline: Outline, a: Side, b: Side, rules: Rules) -> bool:
    """A step with `at` is late only if the replay has held it. That of any other step is a moment like any other."""
    if step < len(outline.step_times) and outline.step_times[step] is not None:
        return False
    ours, theirs = (Moment(side, side.start_of(step) - 0.001) for side in (a, b))
    return compare_moments(ours, theirs, rules).status == "differs"


def _replacement_findings(a: Side, b: Side) -> Iterator[Finding]:
    """A loop in one run only can pass through the other run's state just when the step ends.

    So the number of Pods differs if only one run still loops at the end, or if one has created over twice as many.
    """
    for name in sorted(a.created_pods.keys() & b.created_pods.keys()):
        ours = a.created_pods[name]
        theirs = b.created_pods[name]
        extra = abs(ours - theirs)
        if extra < EXTRA_PODS_MIN:
            continue
        has_ended = (name in a.looping_objects(a.end)) != (name in b.looping_objects(b.end))
        if has_ended or extra >= min(ours, theirs) + EXTRA_PODS_MIN:
            last_step = min(len(a.run.steps), len(b.run.steps)) - 1
            yield Finding("different", "state", last_step, name, "Pods created during the run", str(ours), str(theirs))


def _loops(fact: FactName, step: int, a: Side, b: Side) -> bool:
    """Whether the object loops in both runs, and this fact in at least one. Each run can miss some brief values."""
    ends = [(side, side.start_of(step + 1)) for side in (a, b)]
    if not any(fact in side.facts and side.loops(side.facts[fact], end) for side, end in ends):
        return False
    return all(fact[0] in side.looping_objects(end) for side, end in ends)


def _is_behind(slow: Side, quick: Side, fact: FactName, step: int, rules: Rules) -> bool:
    """Whether the other run had the same value just before."""
    if fact not in quick.facts:
        return False
    end = quick.start_of(step + 1)
    earlier = quick.facts[fact].values_between(end - lag_at_end_of_step(slow, quick, step, rules), end)
    return slow.states[step + 1].get(fact) in earlier
