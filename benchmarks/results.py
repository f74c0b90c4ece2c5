"""The rows of a run, and the rule that decides whether a row has regressed (docs/adr/0052-benchmarks-are-ratios.md)."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum
from statistics import median
from typing import NamedTuple

from benchmarks.measure import Figure, median_figure

THRESHOLD = 1.10  # A row that costs more than this many times the baseline has regressed.
SUSPECT = 1.05  # A single pair above this is measured again, because noise can also hide a regression.
LEAD_TO_MARK = 4  # A mark needs this many more runs beyond the threshold than within it.
LEAD_TO_PASS = 2


class Verdict(Enum):
    """What the runs of a row show."""

    NOT_COMPARED = "not compared"
    PASSED = "passed"
    REGRESSION = "regression"
    UNCONFIRMED = "too few runs to tell"
    NOISY = "too noisy to tell"

    @property
    def is_undecided(self) -> bool:
        return self in (Verdict.UNCONFIRMED, Verdict.NOISY)


class Run(NamedTuple):
    """The figures of one run of a benchmark, and those of the baseline's run beside it."""

    figures: Sequence[Figure]
    baseline: Sequence[Figure] = ()


class Row(NamedTuple):
    """One figure in each run, and the baseline's figure in the same runs if it has one."""

    benchmark: str
    figures: Sequence[Figure]
    baseline_figures: Sequence[Figure] = ()

    @property
    def figure(self) -> Figure:
        return median_figure(self.figures)

    @property
    def baseline(self) -> Figure | None:
        return median_figure(self.baseline_figures) if self.baseline_figures else None

    @property
    def cost_ratios(self) -> list[float]:
        """For each pair, the time or memory of the work relative to the baseline. Half the rate is 2."""
        return [
            cost(figure) / cost(baseline)
            for figure, baseline in zip(self.figures, self.baseline_figures, strict=False)
            if min(figure.measured, baseline.measured) > 0
        ]

    @property
    def cost_ratio(self) -> float | None:
        return median(self.cost_ratios) if self.cost_ratios else None

    @property
    def votes(self) -> list[bool]:
        """For each run, whether it is beyond the row's limit or, without a limit, beyond the threshold."""
        if self.figure.has_limit:
            return [figure.is_beyond_limit for figure in self.figures]
        return [ratio > THRESHOLD for ratio in self.cost_ratios]

    @property
    def verdict(self) -> Verdict:
        if not self.votes:
            return Verdict.NOT_COMPARED
        beyond = self.votes.count(True)
        within = self.votes.count(False)
        is_suspect = beyond > 0 if self.figure.has_limit else max(self.cost_ratios) > SUSPECT
        if not is_suspect or within - beyond >= LEAD_TO_PASS:
            return Verdict.PASSED
        if beyond - within >= LEAD_TO_MARK:
            return Verdict.REGRESSION
        return Verdict.NOISY if beyond and within else Verdict.UNCONFIRMED


@dataclass
class Results:
    """All rows of a run, the version that they were compared with, and the benchmarks that could not be run."""

    baseline_version: str | None
    rows: list[Row] = field(default_factory=list)
    failed: list[str] = field(default_factory=list)

    @property
    def exit_code(self) -> int:
        """1 if a row is marked as a regression, else 2 if a benchmark could not be run."""
        if any(row.verdict is Verdict.REGRESSION for row in self.rows):
            return 1
        return 2 if self.failed else 0


def rows_of(benchmark: str, runs: Sequence[Run]) -> list[Row]:
    """Matches figures by their description, because the baseline may lack some."""
    return [
        Row(
            benchmark,
            [figure for run in runs for figure in run.figures if figure.what == what],
            [figure for run in runs for figure in run.baseline if figure.what == what],
        )
        for what in (figure.what for figure in runs[0].figures)
    ]


def cost(figure: Figure) -> float:
    return 1 / figure.measured if figure.is_rate else figure.measured
