"""Decides whether a moment has the same time in two runs (ADR 64).

A time is measured from the cause that the author names, or else from a node's failure or from the start of the step.
A real cluster may be later by the time that its containers took longer than those of the other run.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.compare.scenarios.container_waits import Stage, Wait, seconds_by_stage
from kubesim.compare.scenarios.side import NodeFailure, Side
from kubesim.history.compare.expectation_rows import RowStatus
from kubesim.history.compare.pair import Rules
from kubesim.scenario.spec.schema import Timing

NODE_MONITOR_SECONDS = 6.0  # The node controller checks every 5 s, so the time since a heartbeat varies by that much.
HEARTBEAT_SECONDS = 10.0
TAINT_RETRY_SECONDS = 10.0  # A failed attempt to add the NoExecute taint uses up the rate of one node in 10 s.
REORDERING_SECONDS = 0.25  # A recorder can see an effect just before its cause, because they come in different watches.
NO_TIMING = Timing()
ELECTED_COMPONENTS = ("scheduler", "controller-manager")
LEADER_ELECTION = Timing(
    earlier=18, because="minikube disables leader election, and kubesim's restarted component waits for the old Lease"
)


class Moment(NamedTuple):
    """A time in one run, in seconds from its start."""

    side: Side
    at: float


class Measurement(NamedTuple):
    """The time from a cause to a moment in both runs. `slack` is how much later than the other each run may be."""

    cause: str
    seconds: tuple[float, float]
    slack: tuple[float, float] = (0, 0)
    tolerance: float = 0


class TimeResult(NamedTuple):
    """Whether two times agree, and a description of them."""

    status: RowStatus
    remark: str = ""


def compare_moments(a: Moment, b: Moment, rules: Rules, timing: Timing = NO_TIMING) -> TimeResult:
    """Compares a moment whose cause is not named. It differs only if no possible cause fits."""
    if not timing.because and _restarts_elected_component(a.side, a.side.step_at(a.at)):
        timing = LEADER_ELECTION.model_copy(update={"tolerance": timing.tolerance})
    results = [compare_measurement(each, (a.side, b.side), rules, timing) for each in _measurements(a, b, rules)]
    if any(each.status == "agrees" for each in results):
        return TimeResult("agrees")
    return next((each for each in results if each.status == "explained"), results[0])


def compare_measurement(measured: Measurement, sides: tuple[Side, Side], rules: Rules, timing: Timing) -> TimeResult:
    """Compares the times from a cause to its effect."""
    slow = 0 if measured.seconds[0] > measured.seconds[1] else 1
    quickest = min(measured.seconds)
    apart = max(measured.seconds) - quickest
    tolerance = max(rules.tolerance.seconds, rules.tolerance.share * quickest, timing.tolerance, measured.tolerance)
    allowed = tolerance + measured.slack[slow]
    known = 0.0
    if sides[0].run.is_simulated != sides[1].run.is_simulated and not rules.strict:
        known = timing.earlier if sides[slow].run.is_simulated else timing.later
    times = " and ".join(f"{each:.0f} s on {side.name}" for each, side in zip(measured.seconds, sides, strict=True))
    text = f"{times} after {measured.cause}"
    if apart <= allowed:
        return TimeResult("agrees", text)
    if apart <= allowed + known:
        return TimeResult("explained", f"{text}: {timing.because}")
    slack = f", plus {measured.slack[slow]:.0f} s of slack" if measured.slack[slow] >= 0.5 else ""
    return TimeResult("differs", f"{text}; the tolerance is {tolerance + known:g} s{slack}")


def lag_at_end_of_step(slow: Side, quick: Side, step: int, rules: Rules) -> float:
    """How many seconds one run may be behind the other when a step ends."""
    ends = Moment(slow, slow.start_of(step + 1)), Moment(quick, quick.start_of(step + 1))
    action = slow.action_of(step)
    waits = [
        [
            wait._replace(end=min(wait.end, at))
            for wait in side.waits
            if side.start_of(action) < wait.end and wait.start < at
        ]
        for side, at in ends
    ]
    lag = rules.tolerance.seconds + _slack(slow, waits[0], waits[1], rules)
    if slow.run.is_simulated and _restarts_elected_component(slow, step):
        lag += LEADER_ELECTION.earlier
    for ours, theirs in common_failures(slow, quick):
        if theirs.marked <= ends[1].at:  # The time of the last heartbeat before a fault is a matter of chance.
            behind = (ours.marked - ends[0].at) - (theirs.marked - ends[1].at)
            lag += max(0, min(behind, HEARTBEAT_SECONDS + NODE_MONITOR_SECONDS))
    return lag


def _measurements(a: Moment, b: Moment, rules: Rules) -> Iterator[Measurement]:
    """Yields a measurement for each possible cause, the most likely one first."""
    step = a.side.action_of(min(a.side.step_at(a.at), b.side.step_at(b.at)))
    failures = [
        (ours, theirs)
        for ours, theirs in common_failures(a.side, b.side)
        if ours.marked <= a.at + REORDERING_SECONDS and theirs.marked <= b.at + REORDERING_SECONDS
    ]
    from_failures = [_since_failure(a, b, *failure, rules) for failure in reversed(failures)]
    if failures and a.side.start_of(step) < failures[-1][0].marked:
        yield from from_failures  # Nothing was done since, and the step's start says nothing about the last heartbeat.
        return
    since_step = _since_step(a, b, step, rules)
    if "fault" in (a.side.run.steps[step][1] if step >= 0 else ()):
        since_step = _after_fault(since_step, a.side, b.side, rules, has_node_failed=bool(failures))
    yield since_step
    # The timers of a failure, such as a toleration, end when the node is Ready again.
    yield from (
        each for each, (ours, _) in zip(from_failures, reversed(failures), strict=True) if a.at < ours.recovered
    )
    while step > 0 and _may_continue_earlier_step(step, a, b):
        step = a.side.action_of(step - 1)
        yield _since_step(a, b, step, rules)


def _restarts_elected_component(side: Side, step: int) -> bool:
    """Whether the last action up to this step starts a component that has to win a leader election."""
    action = side.action_of(step)
    return action >= 0 and field(side.run.steps[action][1], "fault.restart") in ELECTED_COMPONENTS


def _may_continue_earlier_step(step: int, *moments: Moment) -> bool:
    """Whether a Pod was already waiting when the step started, or only a timer can have been running since then."""
    starts = [moment.side.start_of(step) for moment in moments]
    waits = [(wait, at) for moment, at in zip(moments, starts, strict=True) for wait in _waits_between(moment, at)]
    return not waits or any(wait.start - wait.timer_seconds < start - REORDERING_SECONDS for wait, start in waits)


def _since_step(a: Moment, b: Moment, step: int, rules: Rules) -> Measurement:
    cause = f"the start of step {step}" if step >= 0 else "the start of the run"
    return _since(cause, (a, a.side.start_of(step)), (b, b.side.start_of(step)), rules)


def _since_failure(a: Moment, b: Moment, ours: NodeFailure, theirs: NodeFailure, rules: Rules) -> Measurement:
    """Measures from the moment when the node was marked, unless that moment itself differs."""
    silences = (ours.marked - ours.last_heartbeat, theirs.marked - theirs.last_heartbeat)
    if abs(silences[0] - silences[1]) > max(NODE_MONITOR_SECONDS, rules.tolerance.seconds):
        seconds = (a.at - ours.last_heartbeat, b.at - theirs.last_heartbeat)
        return Measurement(f"the last heartbeat of {ours.node}", seconds, tolerance=NODE_MONITOR_SECONDS)
    if _has_late_taint((a, ours), (b, theirs), rules):
        return _since(f"the NoExecute taint of {ours.node}", (a, ours.tainted), (b, theirs.tainted), rules)
    return _since(f"{ours.node} stopped being Ready", (a, ours.marked), (b, theirs.marked), rules)


def _has_late_taint(a: tuple[Moment, NodeFailure], b: tuple[Moment, NodeFailure], rules: Rules) -> bool:
    """Whether both moments follow the taint that starts the evictions, and a real cluster added it one retry later."""
    if any(moment.at <= failure.tainted + rules.tolerance.seconds for moment, failure in (a, b)):
        return False
    quick, slow = sorted((failure.tainted - failure.marked, moment.side.run.is_simulated) for moment, failure in (a, b))
    return not slow[1] and rules.tolerance.seconds < slow[0] - quick[0] <= TAINT_RETRY_SECONDS + rules.tolerance.seconds


def _after_fault(measured: Measurement, a: Side, b: Side, rules: Rules, *, has_node_failed: bool) -> Measurement:
    """A recording does not show how long a real machine or component took to stop or start, so all slack applies."""
    ours, theirs = (0 if side.run.is_simulated else rules.slack_seconds for side in (a, b))
    return measured._replace(slack=(ours, theirs), tolerance=HEARTBEAT_SECONDS if has_node_failed else 0)


def _since(cause: str, a: tuple[Moment, float], b: tuple[Moment, float], rules: Rules) -> Measurement:
    """Each run is given as its moment and the time of its cause."""
    ours = _waits_between(*a)
    theirs = _waits_between(*b)
    slack = _slack(a[0].side, ours, theirs, rules), _slack(b[0].side, theirs, ours, rules)
    return Measurement(cause, (a[0].at - a[1], b[0].at - b[1]), slack)


def _waits_between(moment: Moment, start: float) -> list[Wait]:
    return [wait for wait in moment.side.waits if start < wait.end <= moment.at + REORDERING_SECONDS]


def _slack(side: Side, own: list[Wait], others: list[Wait], rules: Rules) -> float:
    """How much longer a run's containers took. A simulated run only gets the time until a probe's next period."""
    if rules.has_fixed_slack and not side.run.is_simulated:
        return rules.slack_seconds
    ours = seconds_by_stage(own)
    theirs = seconds_by_stage(others)
    extra = {stage: max(0, ours[stage] - theirs[stage]) for stage in ours}
    if not side.run.is_simulated:
        return min(sum(extra.values()), rules.slack_seconds)
    last_periods = seconds_by_stage(wait._replace(start=wait.end - wait.probe_period) for wait in own)
    return min(extra[Stage.PROBING], last_periods[Stage.PROBING], rules.slack_seconds)


def common_failures(a: Side, b: Side) -> list[tuple[NodeFailure, NodeFailure]]:
    """Pairs the failures of each node. If the clusters name their nodes differently, it goes by their order."""
    ours, theirs = (sorted(side.node_failures) for side in (a, b))
    if [each.node for each in ours] != [each.node for each in theirs]:
        return list(zip(a.node_failures, b.node_failures, strict=False))
    return sorted(zip(ours, theirs, strict=True), key=lambda pair: pair[0].marked)
