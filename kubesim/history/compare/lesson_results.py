"""The result of comparing one lesson on a real and a simulated cluster, and the verdict on several lessons."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.history.compare.runs import Report, as_object
from kubesim.plurals import pluralize

Status = Literal["agrees", "explained", "differs", "skipped", "not run"]
COUNTED = {
    "explained": "Different for known reasons",
    "differs": "Different without a known reason",
    "not run": "Not run because of an error",
    "skipped": "Skipped on this cluster",
}


class LessonResult(msgspec.Struct, frozen=True):
    """One lesson. It has a `report`, in which A is the real cluster, unless it was `skipped` or had a `problem`."""

    name: str
    report: Report | None = None
    skipped: str = ""  # Why the cluster cannot run it.
    problem: str = ""  # The error that aborted it.

    @property
    def unmet(self) -> list[str]:
        """The lesson's expectations that failed on the real cluster."""
        runs = self.report.a if self.report is not None else ()
        return list(dict.fromkeys(text for run in runs for text in run.unmet))

    @property
    def status(self) -> Status:
        """If its expectations were met, it `agrees` with only notes, and is `explained` with only known differences."""
        if self.report is None:
            return "skipped" if self.skipped else "not run"
        if self.unmet or any(item.known is None for item in self.report.differences):
            return "differs"
        return "explained" if self.report.differences else "agrees"

    @property
    def summary(self) -> str:
        """The counts of its findings, or why it has none."""
        if self.report is None:
            return self.skipped or self.problem
        parts = [f"{len(self.report.same)} details are the same"]
        if differences := self.report.differences:
            known = sum(item.known is not None for item in differences)
            parts.append(
                pluralize(len(differences), "difference") + (f" ({known} with a known reason)" if known else "")
            )
        if self.unmet:
            parts.append(pluralize(len(self.unmet), "unmet expectation"))
        if self.report.notes:
            parts.append(pluralize(len(self.report.notes), "note"))
        return ", ".join(parts)

    def as_object(self) -> Object:
        """The result as plain data."""
        if self.report is None:
            return {"status": self.status, "skipped" if self.skipped else "problem": self.summary}
        return {"status": self.status, **as_object(self.report, everything=False), "unmet": self.unmet}


def is_success(results: Sequence[LessonResult]) -> bool:
    """Whether a lesson ran, and all that the cluster can run agree or differ only for known reasons."""
    statuses = {result.status for result in results} - {"skipped"}
    return bool(statuses) and statuses <= {"agrees", "explained"}


def verdict_of(results: Sequence[LessonResult]) -> str:
    """One or two sentences on the whole comparison."""
    compared = [result for result in results if result.report is not None]
    agreeing = sum(result.status == "agrees" for result in compared)
    lessons = pluralize(len(compared), "lesson")
    sentences = [f"The real cluster behaves like kubesim in {agreeing} of the {lessons} that it ran."]
    if not compared:
        sentences = ["No lesson could be compared."]
    for status, words in COUNTED.items():
        if count := sum(result.status == status for result in results):
            sentences.append(f"{words}: {pluralize(count, 'lesson')}.")
    return " ".join(sentences)
