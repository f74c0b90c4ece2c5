"""Expectations: conditions that a run must meet, evaluated at the end of every instant in which something changed.

`judge` receives the time and the objects, and stores the verdict. Upstream's tests call these Eventually and
Consistently.
"""

import math
from enum import Enum

import msgspec

from kubesim.scenario.judging.check import ParsedCheck, World, parse_check
from kubesim.scenario.judging.look_alikes import LookAlikes
from kubesim.scenario.spec.schema import Expectation
from kubesim.sim.clock import Calendar

LASTING = ("stays", "inTheEnd")


class Verdict(Enum):
    """The state of an expectation."""

    OPEN = "open"
    MET = "met"
    FAILED = "failed"


class TrackedExpectation(msgspec.Struct):
    """One expectation and its verdict. Times are in seconds from the start of the run.

    `judge` must be called after every change, and also at `from_seconds` and `by_seconds`, because time passes without
    changes. `always` and `never` no longer apply after their `by`.
    """

    index: int
    kind: str
    check: ParsedCheck
    from_seconds: float
    by_seconds: float
    say: str
    verdict: Verdict = Verdict.OPEN
    at_seconds: float | None = None  # When it was met or failed.
    seen: str = ""  # The actual state, if it failed.
    is_of_the_end: bool = False  # Whether the verdict is only decided and reported at the end of the run.
    has_subject: bool = False  # Whether an object that it selects has ever existed.
    paused_until: float = 0  # It is not judged before this time.
    look_alikes: LookAlikes | None = None
    advice: str = ""  # About an object that it nearly selects, while it has selected none.

    @property
    def text(self) -> str:
        """The author's description, or else a generated one."""
        return self.say or self.wanted

    @property
    def wanted(self) -> str:
        """The expectation as the scenario defines it."""
        return f"{self.kind} {self.check.text}"

    @property
    def limits(self) -> str:
        """Describes the expectation's time window."""
        if self.is_of_the_end:
            return f"at {self.by_seconds:g} s"
        if self.from_seconds > self.by_seconds or self.by_seconds == math.inf:
            return f"from {self.from_seconds:g} s"
        return f"between {self.from_seconds:g} s and {self.by_seconds:g} s"

    def judge(self, now: float, world: World) -> None:
        """Evaluates the expectation against the current objects."""
        self.has_subject = self.has_subject or self.check.has_subject(world)
        if not self.has_subject and not self.advice and self.look_alikes is not None:
            self.advice = self.look_alikes.advice(world)
        if self.verdict is Verdict.FAILED or now < max(self.from_seconds, self.paused_until):
            return
        holds = self.check.holds(world)
        verdict = self._after_met(holds, now) if self.verdict is Verdict.MET else self._while_open(holds, now)
        if verdict is not self.verdict:
            self.verdict = verdict
            self.at_seconds = now
            self.seen = self.check.seen(world) if verdict is Verdict.FAILED else ""

    def is_decided_by(self, world: World) -> bool:
        """Whether these objects would settle the verdict at once."""
        return self.kind not in LASTING and self.check.holds(world) != (self.kind == "always")

    def fail_if_unchecked(self, end: float) -> bool:
        """Fails it if its time window begins after the end of the run, or if it was met only by missing its object."""
        if end < self.from_seconds and self.by_seconds < self.from_seconds:
            self.seen = "the run ended before `from`, so nothing was checked; lower `from` or raise `until`"
        elif self.verdict is Verdict.MET and self.advice and not self.has_subject:
            self.seen = f"it selected no object at any time, so nothing was checked; {self.advice}"
        else:
            return False
        self.verdict = Verdict.FAILED
        self.at_seconds = end
        return True

    def _after_met(self, holds: bool, now: float) -> Verdict:
        if holds or self.kind not in LASTING:
            return Verdict.MET
        return Verdict.OPEN if now < self.by_seconds else Verdict.FAILED  # It may become true again before `by`.

    def _while_open(self, holds: bool, now: float) -> Verdict:
        must_happen = self.kind in ("eventually", *LASTING)
        if now <= self.by_seconds:
            if must_happen and holds:
                return Verdict.MET
            if not must_happen and holds != (self.kind == "always"):
                return Verdict.FAILED
        if now < self.by_seconds:
            return Verdict.OPEN
        return Verdict.FAILED if must_happen else Verdict.MET


class TrafficExpectation(msgspec.Struct):
    """An expectation that is decided once: about the results of requests, a counterexample or a refused command."""

    text: str
    limits: str
    at_seconds: float
    seen: str
    verdict: Verdict
    written: str = ""  # The generated description, if `text` is the author's.

    @property
    def wanted(self) -> str:
        """The expectation as the scenario defines it."""
        return self.written or self.text


def allow_slack(entry: TrackedExpectation, seconds: float, until: float) -> None:
    """Lets the change that an expectation waits for happen later. At least half of a time window is still checked."""
    if entry.kind in ("eventually", "stays"):
        entry.by_seconds = min(entry.by_seconds + seconds, until)
    elif entry.from_seconds:
        entry.from_seconds += min(seconds, (entry.by_seconds - entry.from_seconds) / 2)


def track_expectations(
    expectations: list[Expectation], until: float, clock: Calendar | None = None
) -> list[TrackedExpectation]:
    """All expectations of a scenario, undecided."""
    return [
        TrackedExpectation(
            index,
            expectation.kinds[0],
            check := parse_check(expectation.check, clock),
            expectation.from_,
            until if expectation.by is None else expectation.by,
            expectation.say,
            is_of_the_end=expectation.kinds[0] in LASTING and expectation.by in (None, until),
            look_alikes=LookAlikes(expectation.check, check),
        )
        for index, expectation in enumerate(expectations)
    ]
