"""Adds the verdicts on a run's expectations to its narration."""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from kubesim.history.narration.narrator import Narrator
from kubesim.scenario.expectations import TrackedExpectation, TrafficExpectation, Verdict
from kubesim.scenario.schema import Check

DIFFERS = "≠ differs from the lesson"


class Verdicts:
    """Narrates verdicts, and calls `before_failure` before it narrates a failure.

    A changed lesson gets only its differences: a check can pass there although its description is false.
    """

    def __init__(self, narrator: Narrator, before_failure: Callable[[], None], *, is_changed_lesson: bool) -> None:
        self._narrator = narrator
        self._before_failure = before_failure
        self._is_changed_lesson = is_changed_lesson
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

    def report_counterexample(self, entry: TrafficExpectation, *, is_real: bool) -> None:
        """Narrates whether the run has reached its counterexample's state. A real run can miss it by its timing."""
        if is_real and entry.verdict is Verdict.MET:
            self._narrator.verdict(f"? {entry.text}", "warning")
        else:
            self.report_traffic(replace(entry, written=""))

    def report_at_end(self, entry: TrackedExpectation, check: Check, now: float) -> None:
        """Narrates a verdict that the end of the run decides, and warns if the object of `check` never existed."""
        is_unchecked = entry.fail_if_unchecked(now)
        if entry.is_of_the_end or is_unchecked:
            self.report(entry)
        has_namespace = check.namespace not in ("default", "*")
        is_narrowed = entry.check.name or check.selector or has_namespace
        is_vacuous = (check.where or check.count == 0) and is_narrowed and not entry.has_subject
        if entry.verdict is Verdict.MET and is_vacuous and not self._is_changed_lesson:
            what = check.get if entry.check.name else entry.check.resource.kind
            if check.selector:
                what += f" with {check.selector}"
            if has_namespace:
                what += f" in the namespace {check.namespace}"
            warning = f'"{entry.text}" proves nothing: there was no {what} at any time during the run'
            self._narrator.say("", warning, "warning")

    def report_difference(self, text: str) -> None:
        """Narrates how a step of a changed lesson differs from the original."""
        self._narrator.verdict(f"{DIFFERS}: {text}", "warning")
