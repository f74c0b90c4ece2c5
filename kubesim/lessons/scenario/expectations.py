"""Expectations: conditions that a run must meet, evaluated at the end of every instant in which something changed.

`judge` receives the time and the objects, and stores the verdict. Upstream's tests call these Eventually and
Consistently.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from kubesim.lessons.scenario.check import ParsedCheck, World, parse_check
from kubesim.lessons.scenario.schema import Expectation
from kubesim.sim.clock import Clock

LASTING = ("stays", "inTheEnd")


class Verdict(Enum):
    """What is known of an expectation."""

    OPEN = "open"
    MET = "met"
    FAILED = "failed"


@dataclass(slots=True)
class TrackedExpectation:
    """One expectation, and what became of it. Times are seconds from the start of the run.

    `judge` must be called at every change, and at `from_seconds` and `by_seconds`, since time passes without
    changes, too. What `always` and `never` forbid may happen again after their `by`.
    """

    index: int
    kind: str
    check: ParsedCheck
    from_seconds: float
    by_seconds: float
    say: str
    verdict: Verdict = Verdict.OPEN
    at_seconds: float | None = None  # When it was met or failed.
    seen: str = ""  # What there was instead, if it failed.
    is_of_the_end: bool = False  # Whether only the end of the run decides it, so that no verdict is told before.
    has_subject: bool = False  # Whether there ever was an object that it speaks of.

    @property
    def text(self) -> str:
        """The expectation in words."""
        return self.say or self.wanted

    @property
    def wanted(self) -> str:
        """What was written down."""
        return f"{self.kind} {self.check.text}"

    @property
    def limits(self) -> str:
        """When it had to hold."""
        if self.is_of_the_end:
            return f"at {self.by_seconds:g} s"
        return f"between {self.from_seconds:g} s and {self.by_seconds:g} s"

    def judge(self, now: float, world: World) -> None:
        """Looks at the world of this moment."""
        self.has_subject = self.has_subject or self.check.has_subject(world)
        if self.verdict is Verdict.FAILED or now < self.from_seconds:
            return
        holds = self.check.holds(world)
        verdict = self._after_met(holds, now) if self.verdict is Verdict.MET else self._while_open(holds, now)
        if verdict is not self.verdict:
            self.verdict, self.at_seconds = verdict, now
            self.seen = self.check.seen(world) if verdict is Verdict.FAILED else ""

    def _after_met(self, holds: bool, now: float) -> Verdict:
        if holds or self.kind not in LASTING:
            return Verdict.MET
        return Verdict.OPEN if now < self.by_seconds else Verdict.FAILED  # Until `by` it may come to hold again.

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


@dataclass(slots=True)
class TrafficExpectation:
    """An expectation about how many requests succeeded or failed; decided at the end of the run."""

    text: str
    limits: str
    at_seconds: float
    seen: str
    verdict: Verdict
    written: str = ""  # What was written down, if `text` is the author's sentence.

    @property
    def wanted(self) -> str:
        """What was written down."""
        return self.written or self.text


def track_expectations(
    expectations: list[Expectation], until: float, clock: Clock | None = None
) -> list[TrackedExpectation]:
    """All expectations of a scenario, undecided."""
    return [
        TrackedExpectation(
            index,
            expectation.kinds[0],
            parse_check(expectation.check, clock),
            expectation.from_,
            until if expectation.by is None else expectation.by,
            expectation.say,
            is_of_the_end=expectation.kinds[0] in LASTING and expectation.by in (None, until),
        )
        for index, expectation in enumerate(expectations)
    ]
