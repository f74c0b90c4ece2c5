"""The result of comparing one lesson on a real and a simulated cluster, and the verdict on several lessons."""

from collections import Counter
from collections.abc import Sequence
from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE
from kubesim.history.compare.recorded_run import AGAINST_KUBESIM
from kubesim.history.compare.runs import Report, as_object, unchecked_note
from kubesim.phrases import pluralize

Status = Literal["agrees", "explained", "differs", "not comparable", "skipped", "not run"]
MARKS = {"agrees": "✔", "explained": "≈", "differs": "✘", NOT_COMPARABLE: "?", "skipped": "-", "not run": "✘"}


class LessonResult(msgspec.Struct, frozen=True):
    """One lesson. It has a `report`, in which A is the real cluster, unless it was `skipped` or had a `problem`."""

    name: str
    report: Report | None = None
    skipped: str = ""  # Why the cluster cannot run it.
    problem: str = ""  # The error that aborted it.
    has_run: bool = False  # Whether the real cluster ran it to the end, so that the problem is kubesim's.

    @property
    def status(self) -> Status:
        """The verdict, or why there is none."""
        if self.report is not None:
            return self.report.status
        if self.has_run:
            return "differs"
        return "skipped" if self.skipped else "not run"

    @property
    def summary(self) -> str:
        """What the verdict rests on, or why there is none."""
        return self.report.summary if self.report is not None else self.skipped or self.problem

    def as_object(self) -> Object:
        """The result as plain data."""
        if self.report is None:
            return {"status": self.status, "skipped" if self.skipped else "problem": self.summary}
        unmet = [f"✘ {row.text}" for row in self.report.expectations or () if row.a.is_met is False]
        return {"status": self.status, **as_object(self.report, everything=False), "unmet": unmet}


def is_success(results: Sequence[LessonResult]) -> bool:
    """Whether a lesson ran, and all that the cluster can run agree or differ only for known reasons."""
    statuses = {result.status for result in results} - {"skipped"}
    return bool(statuses) and statuses <= {"agrees", "explained"}


def verdict_of(results: Sequence[LessonResult]) -> str:
    """The verdict on the whole comparison, followed by the lessons that were left out."""
    counts = Counter(result.status for result in results)
    compared = pluralize(len(results) - counts["skipped"] - counts["not run"] - counts[NOT_COMPARABLE], "lesson")
    both = " and ".join(next((each.report.names for each in results if each.report), ("the real cluster", "kubesim")))
    if counts["differs"]:
        verdict = f"{both} differ in {counts['differs']} of {compared}."
    elif counts["explained"]:
        verdict = f"{both} agree in {compared}, apart from known differences in {counts['explained']}."
    else:
        verdict = f"{both} agree in {compared}." if counts["agrees"] else "No lesson could be compared."
    if counts[NOT_COMPARABLE]:
        verdict += f" Not comparable: {counts[NOT_COMPARABLE]}."
    verdict += unchecked_note(sum(len(each.report.unchecked) for each in results if each.report))
    if any(each.report.is_against_kubesim for each in results if each.report):
        verdict += f" {AGAINST_KUBESIM}"
    if counts["not run"]:
        verdict = f"An error aborted {pluralize(counts['not run'], 'lesson')}. {verdict}"
    return verdict + (f" Skipped on this cluster: {counts['skipped']}." if counts["skipped"] else "")
