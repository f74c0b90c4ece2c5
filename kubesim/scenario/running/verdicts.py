"""Adds the verdicts on a run's expectations to its narration."""

from collections.abc import Callable, Sequence

from kubesim.history.narration.narrator import Narrator
from kubesim.scenario.judging.expectations import TrackedExpectation, TrafficExpectation, Verdict
from kubesim.scenario.loading.loaded import Loaded
from kubesim.sim.doubts import SHOWN_MAX, Doubt

DIFFERS = "≠ differs from the lesson"


class Verdicts:
    """Narrates verdicts, and calls `before_failure` before it narrates a failure.

    A changed lesson gets only its differences: a check can pass there although its description is false.
    """

    def __init__(self, narrator: Narrator, before_failure: Callable[[], None], loaded: Loaded) -> None:
        self._narrator = narrator
        self._before_failure = before_failure
        self._is_changed_lesson = loaded.variation.is_changed_lesson
        self._unreported_origin = loaded.scenario.spec.origin
        self._ticked: set[int] = set()  # Expectations that have been reported as met.

    def report(self, entry: TrackedExpectation) -> None:
        """Narrates an expectation whose verdict has changed."""
        kind = entry.check.resource.kind
        was_ticked = entry.index in self._ticked
        if self._is_changed_lesson:
            if entry.verdict is Verdict.FAILED:
                self._narrator.verdict(f'{DIFFERS} {entry.limits}, where it checks "{entry.text}"', "warning")
        elif entry.verdict is Verdict.MET and not was_ticked:
            self._ticked.add(entry.index)
            self._narrator.verdict(f"✔ {entry.text}", "met", kind)
        elif entry.verdict is Verdict.FAILED:
            self._before_failure()
            self._narrator.verdict(f"✘ {'no longer met: ' if was_ticked else ''}{entry.text}", "failed", kind)

    def report_traffic(self, entry: TrafficExpectation) -> None:
        """Narrates an expectation about requests."""
        text = f"{entry.text} ({entry.seen})" if entry.written else entry.text
        if self._is_changed_lesson:
            if entry.verdict is Verdict.FAILED:
                self._narrator.verdict(f'{DIFFERS}, which checks "{entry.text}": {entry.seen}', "warning")
        elif entry.verdict is Verdict.MET:
            self._narrator.verdict(f"✔ {text}", "met")
        else:
            self._before_failure()
            self._narrator.verdict(f"✘ {text}", "failed")

    def report_at_end(self, entry: TrackedExpectation, now: float) -> None:
        """Narrates a verdict that the end of the run decides."""
        is_unchecked = entry.fail_if_unchecked(now)
        if entry.is_of_the_end or is_unchecked:
            self.report(entry)

    def report_doubts(self, doubts: Sequence[Doubt]) -> None:
        """Narrates why the run has no verdict."""
        for doubt in doubts[:SHOWN_MAX]:
            self._narrator.verdict(f"? No verdict: {doubt}", "warning")
        if len(doubts) > SHOWN_MAX:
            self._narrator.verdict(f"? and {len(doubts) - SHOWN_MAX} more", "warning")

    def report_origin(self) -> None:
        """Names the release of a stored run whose result differs, if that is another one. It does so only once."""
        origin = self._unreported_origin
        self._unreported_origin = None
        if origin is not None and (text := origin.as_origin().explain_difference()):
            self._narrator.verdict(text, "warning")

    def report_difference(self, text: str) -> None:
        """Narrates how a step of a changed lesson differs from the original."""
        self._narrator.verdict(f"{DIFFERS}: {text}", "warning")
