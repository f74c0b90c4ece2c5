"""Compares the failed requests of one load in two runs: when each outage begins and ends, its share and its main kind.

While some endpoints work, a request fails by chance. So the first and the last failure only bound an outage, and its
share is an estimate. ADR 89 derives the limits from real runs.
"""

import math
from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple, Self

from kubesim.compare.scenarios.container_waits import Stage
from kubesim.compare.scenarios.side import Side
from kubesim.compare.scenarios.times import (
    NO_TIMING,
    REORDERING_SECONDS,
    Measurement,
    Moment,
    TimeResult,
    common_failures,
    compare_measurement,
    compare_moments,
)
from kubesim.history.compare.expectation_rows import Observation, Row, minutes
from kubesim.history.compare.pair import Rules
from kubesim.history.recording.requests import RecordedRequests
from kubesim.scenario.spec.packets import TIMED_OUT
from kubesim.scenario.spec.schema import Timing

QUIET_SECONDS = 10.0  # An outage is over after this long without a failure,
QUIET_REQUESTS = 40  # and after this many requests.
SECONDS_MIN = 5.0  # A shorter outage depends on a race with kube-proxy.
FAILURES_MIN = 10
MISSED_FAILURES_MIN = 3  # So many real failures differ, if no seed loses a request after that step.
GAPS = 5.0  # 99 % of the gaps between failures are shorter than this many average ones.
EDGE_FAILURES = 20  # If this many failures at an edge have longer gaps than all of them, those gaps count.
STRAYS_MAX = 2  # So many failures are no part of an outage, if twice those gaps separate them from it,
STRAY_SECONDS = 2.0  # and at least this long.
MARGIN_STEP_SECONDS = 0.25
EDGE_SECONDS = 1.0  # Left out of a share, because the endpoints change one by one.
DEVIATIONS = 3.5
SHARE_MARGIN = 0.02
SHARE_TOLERANCE_MAX = 0.2
STEADY_SECONDS_MIN = 10
KIND_SHARE_MIN = 0.3  # Of the other side's failures, so that two frequent kinds may swap places.
REJECTIONS = ("refused", "HTTP 502")
REJECTIONS_MIN = 3  # Linux rejects the first six connections.
LIMITED_REJECTIONS = "Linux rejects at most one connection a second from each client, and the others time out"
TOO_BRIEF = "the outage is too short, or has too few failures"
TOO_FEW = TimeResult("not recorded", f"not checked: {TOO_BRIEF}")
Failure = tuple[float, str]


class Outage(NamedTuple):
    """The failures of one run in one period. There may be none."""

    side: Side
    requests: RecordedRequests
    failures: list[Failure]

    @property
    def begin(self) -> float:
        """When the first failed request was sent."""
        return self.failures[0][0]

    @property
    def end(self) -> float:
        """When the last one was sent."""
        return self.failures[-1][0]

    @property
    def step(self) -> int:
        """The last step that acted on the cluster before it began."""
        return _action_before(self.side, self.begin)

    @property
    def observation(self) -> Observation:
        """Its cell in the table."""
        return Observation(True, self.begin) if self.failures else Observation(None)

    @property
    def is_substantial(self) -> bool:
        """Whether it is more than a race can cause."""
        return len(self.failures) >= FAILURES_MIN and self.end - self.begin >= SECONDS_MIN

    @property
    def steady_seconds(self) -> range:
        """The whole seconds between its edges."""
        return range(math.ceil(self.begin + EDGE_SECONDS), math.floor(self.end - EDGE_SECONDS))

    @property
    def kinds(self) -> Counter[str]:
        """The failures, by reason."""
        return Counter(kind for _, kind in self.failures)

    @property
    def main_kind(self) -> str:
        """The most frequent reason."""
        return self.kinds.most_common(1)[0][0]

    def counts(self) -> tuple[int, int]:
        """The failed and all requests between its edges."""
        seconds = self.steady_seconds
        failed = sum(int(at) in seconds for at, _ in self.failures)
        return failed, sum(self.requests.sent[seconds.start : max(seconds.start, seconds.stop)])

    @property
    def gap_before(self) -> float:
        """How many requests can have succeeded by chance before its first failure."""
        return self._gap_among(self.failures[:EDGE_FAILURES])

    @property
    def gap_after(self) -> float:
        """How many can have succeeded by chance after its last one."""
        return self._gap_among(self.failures[-EDGE_FAILURES:])

    def _gap_among(self, nearest: list[Failure]) -> float:
        gaps = (
            self.requests.sent_between(failures[0][0], failures[-1][0]) / max(1, len(failures) - 1)
            for failures in (nearest, self.failures)
        )
        return GAPS * max(1, *gaps)

    def begins_with_load(self, gap: float) -> bool:
        """Whether the load sent at most `gap` requests before it."""
        return self.requests.sent_between(0, self.begin) <= gap

    def ends_with_load(self, gap: float) -> bool:
        """Whether the load sent at most `gap` requests after it."""
        return self.requests.sent_between(self.end, math.inf) <= gap

    def margin(self, edge: float, direction: int, gap: float) -> float:
        """How long the load took for `gap` requests after an edge (direction 1), or before it (-1)."""
        seconds = 0.0
        while self.requests.at < (at := edge + direction * seconds) < len(self.requests.sent):
            if self.requests.sent_between(min(at, edge), max(at, edge)) >= gap:
                break
            seconds += MARGIN_STEP_SECONDS
        return seconds

    def without_strays(self) -> tuple[Self, Self, Self]:
        """The single failures before it, the outage itself, and those after it."""
        first = max(filter(self._begins_at, range(1, STRAYS_MAX + 1)), default=0)
        count = len(self.failures)
        last = min(filter(self._ends_before, range(count - STRAYS_MAX, count)), default=count)
        return self._part(0, first), self._part(first, last), self._part(last, count)

    def _begins_at(self, index: int) -> bool:
        rest = self._part(index, len(self.failures))
        return rest.is_substantial and self._has_pause_before(index, rest.gap_before)

    def _ends_before(self, index: int) -> bool:
        rest = self._part(0, max(0, index))
        return rest.is_substantial and self._has_pause_before(index, rest.gap_after)

    def _has_pause_before(self, index: int, gap: float) -> bool:
        (start, _), (end, _) = self.failures[index - 1 : index + 1]
        return end - start >= STRAY_SECONDS and self.requests.sent_between(start, end) > 2 * gap

    def _part(self, start: int, end: int) -> Self:
        return self._replace(failures=self.failures[start:end])

    def describe(self) -> str:
        """`minikube: 156 until 1:44 (36%, timed out)`."""
        if not self.failures:
            return f"{self.side.name}: none"
        failed, sent = self.counts()
        share = f"{failed / sent:.0%}, " if sent and len(self.steady_seconds) >= STEADY_SECONDS_MIN else ""
        kind = self.main_kind if len(self.kinds) == 1 else f"mostly {self.main_kind}"
        return f"{self.side.name}: {len(self.failures)} until {minutes(self.end)} ({share}{kind})"


def compare_outages(name: str, a: Side, b: Side, rules: Rules) -> Iterator[Row]:
    """Yields a row for each period in which a request of this load fails in one of the runs."""
    for ours, theirs in _with_late_ones_paired(outages_of(name, a, b)):
        failing = (each for each in (ours, theirs) if each.failures)
        first = min(failing, key=lambda each: each.side.run.is_simulated)  # So that every seed gives the same text.
        step = first.step
        when = f"after step {step}" if step >= 0 else "at the start"
        status, reason = _compare(ours, theirs, rules)
        remark = ". ".join(filter(None, (reason, f"{ours.describe()}; {theirs.describe()}")))
        some = "requests" if ours.is_substantial or theirs.is_substantial else "a few requests"
        text = f"{some} from {name} fail {when}"
        yield Row(text, ours.observation, theirs.observation, status, remark, step, is_outage=True)
        if status in ("agrees", "explained") and _share_tolerance(ours, theirs) > SHARE_TOLERANCE_MAX:
            text = f"the share and the kind of the failures from {name} {when}"
            unknown = Observation(None)
            reason = "not checked: on at least one side, the outage is too short, or has too few requests"
            yield Row(text, unknown, unknown, "not recorded", reason, step)


def outages_of(name: str, a: Side, b: Side) -> Iterator[tuple[Outage, Outage]]:
    """Splits the failures of both runs wherever neither has one for a while."""
    ours = a.requests[name]
    theirs = b.requests[name]
    placed = [(failure[0], a, failure) for failure in ours.failed]
    for failure in theirs.failed:
        step = b.step_at(failure[0])
        placed.append((failure[0] - b.start_of(step) + a.start_of(step), b, failure))
    placed.sort(key=lambda each: each[0])
    starts = [number for number, pair in enumerate(pairwise(placed), 1) if _is_quiet(ours, pair[0][0], pair[1][0])]
    for start, end in pairwise([0, *starts, len(placed)] if placed else ()):
        period = placed[start:end]
        of_a, of_b = (sorted(failure for _, each, failure in period if each is side) for side in (a, b))
        parts = zip(Outage(a, ours, of_a).without_strays(), Outage(b, theirs, of_b).without_strays(), strict=True)
        yield from (pair for pair in parts if pair[0].failures or pair[1].failures)


def share_tolerance(a: tuple[int, int], b: tuple[int, int]) -> float:
    """How far two shares may differ by chance. Each is given as a number of requests, and the number of all."""
    share = (a[0] + b[0]) / (a[1] + b[1])
    return DEVIATIONS * math.sqrt(max(0, share * (1 - share)) * (1 / a[1] + 1 / b[1])) + SHARE_MARGIN


def _with_late_ones_paired(periods: Iterable[tuple[Outage, Outage]]) -> list[tuple[Outage, Outage]]:
    """Slow containers can delay an outage until that of the other run is long over. Its slack then decides."""
    paired: list[tuple[Outage, Outage]] = []
    for a, b in periods:
        if paired and _are_counterparts(paired[-1][0], b) and not (paired[-1][1].failures or a.failures):
            paired[-1] = paired[-1][0], b
        elif paired and _are_counterparts(a, paired[-1][1]) and not (paired[-1][0].failures or b.failures):
            paired[-1] = a, paired[-1][1]
        else:
            paired.append((a, b))
    return paired


def _are_counterparts(a: Outage, b: Outage) -> bool:
    return bool(a.failures and b.failures) and a.step == b.step and (a.is_substantial or b.is_substantial)


def _action_before(side: Side, seconds: float) -> int:
    return side.action_of(side.step_at(seconds + REORDERING_SECONDS))


def _is_quiet(requests: RecordedRequests, start: float, end: float) -> bool:
    return end - start >= QUIET_SECONDS and requests.sent_between(start, end) >= QUIET_REQUESTS


def _compare(a: Outage, b: Outage, rules: Rules) -> TimeResult:
    if not a.failures or not b.failures:
        return _compare_with_none(*((a, b) if a.failures else (b, a)), rules)
    if not a.is_substantial and not b.is_substantial:
        return TOO_FEW
    longer = max(a, b, key=lambda each: (each.is_substantial, len(each.failures)))
    results = [_compare_begins(a, b, longer.gap_before, rules), _compare_ends(a, b, longer.gap_after, rules)]
    if _share_tolerance(a, b) <= SHARE_TOLERANCE_MAX:
        results += [_compare_shares(a, b), _compare_kinds(a, b, rules)]
    if not a.is_substantial or not b.is_substantial:  # A few failures can be within the slack of any outage.
        brief = b if a.is_substantial else a
        results.append(TimeResult("not recorded", f"not checked: on {brief.side.name}, {TOO_BRIEF}"))
    worst = (each for status in ("differs", "not recorded", "explained") for each in results if each.status == status)
    return next(worst, TimeResult("agrees"))


def _compare_with_none(outage: Outage, other: Outage, rules: Rules) -> TimeResult:
    differs = TimeResult("differs", f"only {outage.side.name} loses requests")
    if outage.side.run.is_simulated:
        return differs if outage.is_substantial else TOO_FEW
    starts = [wait.end for wait in outage.side.waits if wait.stage in (Stage.STARTING, Stage.PROBING)]
    ends_with_start = any(abs(outage.end - each) <= rules.tolerance.seconds for each in starts)
    if ends_with_start and outage.begins_with_load(outage.gap_before):
        return TimeResult("not recorded", "not checked: the real containers had not started when the load began")
    steps = {_action_before(other.side, at) for at, _ in other.requests.failed}
    is_missed = other.side.run.is_simulated and len(outage.failures) >= MISSED_FAILURES_MIN and outage.step not in steps
    return differs if outage.is_substantial or is_missed else TOO_FEW


def _compare_begins(a: Outage, b: Outage, gap: float, rules: Rules) -> TimeResult:
    if a.begins_with_load(gap) and b.begins_with_load(gap):
        return TimeResult("agrees")
    timing = _with_margin(max(each.margin(each.begin, -1, gap) for each in (a, b)), rules)
    ours, theirs = (Moment(each.side, each.begin + REORDERING_SECONDS) for each in (a, b))
    status, remark = compare_moments(ours, theirs, rules, timing)
    return TimeResult(status, f"it begins {remark}")


def _compare_ends(a: Outage, b: Outage, gap: float, rules: Rules) -> TimeResult:
    lasting = [each for each in (a, b) if each.ends_with_load(gap)]
    if len(lasting) > 1:
        return TimeResult("agrees")
    timing = _with_margin(max(each.margin(each.end, 1, gap) for each in (a, b)), rules)
    ours, theirs = (Moment(each.side, _end_of(each, gap)) for each in (a, b))
    if abs(ours.at - theirs.at) > timing.tolerance and (measured := _since_mark(ours, theirs, a.step)):
        status, remark = compare_measurement(measured, (a.side, b.side), rules, timing)
    else:
        status, remark = compare_moments(ours, theirs, rules, timing)
    if lasting and (status != "differs" or not _outlasts(lasting[0], b if lasting[0] is a else a)):
        return TimeResult("not recorded", f"not checked: on {lasting[0].side.name}, the load ends before the outage")
    return TimeResult(status, f"it ends {remark}")


def _outlasts(outage: Outage, other: Outage) -> bool:
    """Whether it ends later, even if the other's nodes had been marked as late as its own."""
    delays = (ours.marked - theirs.marked for ours, theirs in common_failures(outage.side, other.side))
    return outage.end > other.end + max(delays, default=0)


def _with_margin(seconds: float, rules: Rules) -> Timing:
    return NO_TIMING.model_copy(update={"tolerance": rules.tolerance.seconds + seconds})


def _end_of(outage: Outage, gap: float) -> float:
    """The last failure just before a node is marked stands for that moment, whose time depends on a heartbeat."""
    margin = outage.margin(outage.end, 1, gap)
    marks = (each.marked for each in outage.side.node_failures if 0 < each.marked - outage.end <= margin)
    return next(marks, outage.end + REORDERING_SECONDS)


def _since_mark(a: Moment, b: Moment, step: int) -> Measurement | None:
    """Measures the ends from the mark of a failed node, if only one outage of this step lasts until then.

    From the start of the fault, the real cluster would get the full slack.
    """
    for ours, theirs in common_failures(a.side, b.side):
        seconds = a.at - ours.marked, b.at - theirs.marked
        if _action_before(a.side, ours.marked) == step and min(seconds) < 0 <= max(seconds):
            return Measurement(f"{ours.node} stopped being Ready", seconds)
    return None


def _share_tolerance(a: Outage, b: Outage) -> float:
    """Infinite if one of them is not steady."""
    if any(len(each.steady_seconds) < STEADY_SECONDS_MIN or not each.counts()[1] for each in (a, b)):
        return math.inf
    return share_tolerance(a.counts(), b.counts())


def _compare_shares(a: Outage, b: Outage) -> TimeResult:
    ours, theirs = (failed / sent for failed, sent in (a.counts(), b.counts()))
    tolerance = _share_tolerance(a, b)
    if abs(ours - theirs) <= tolerance:
        return TimeResult("agrees")
    return TimeResult("differs", f"the shares differ by more than {100 * tolerance:.0f} points")


def _compare_kinds(a: Outage, b: Outage, rules: Rules) -> TimeResult:
    pairs = ((a, b), (b, a))
    if all(other.kinds[one.main_kind] >= KIND_SHARE_MIN * len(other.failures) for one, other in pairs):
        return TimeResult("agrees")
    if not rules.strict and any(_has_limited_rejections(*pair) for pair in pairs):
        return TimeResult("explained", LIMITED_REJECTIONS)
    return TimeResult("differs", "the requests fail in different ways")


def _has_limited_rejections(real: Outage, simulated: Outage) -> bool:
    """Whether the real run has a few of kubesim's rejections, and timeouts while a Service has no endpoints.

    Retransmitted packets use up the limit too, so all later requests can time out.
    """
    kind = simulated.main_kind
    if real.side.run.is_simulated or not simulated.side.run.is_simulated:
        return False
    if real.main_kind != TIMED_OUT or kind not in REJECTIONS or real.kinds[kind] < REJECTIONS_MIN:
        return False
    periods = real.side.lacks_endpoints.periods_of(True, real.side.end)
    without_endpoints = sum(start <= at < end for at, _ in real.failures for start, end in periods)
    return 2 * without_endpoints >= simulated.kinds[kind]
