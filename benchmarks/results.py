"""The results of a run: the best of repeated figures, and their comparison with a baseline."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from benchmarks.measure import Figure

TOLERANCE_PERCENT = 5


class Row(NamedTuple):
    """A figure, and the same figure with the version that is measured beside it."""

    benchmark: str
    figure: Figure
    baseline: Figure | None = None

    @property
    def cost_change_percent(self) -> float | None:
        """How much more time or memory the work takes than with the baseline. Half the rate is +100 %."""
        if self.baseline is None or min(self.figure.measured, self.baseline.measured) <= 0:
            return None
        ratio = self.figure.measured / self.baseline.measured
        return 100 * (1 / ratio if self.figure.higher_is_better else ratio) - 100

    @property
    def is_worse(self) -> bool:
        return round(self.cost_change_percent or 0) > TOLERANCE_PERCENT


@dataclass
class Results:
    """All rows of a run, the versions that it measured, and the benchmarks that could not be run."""

    version: str
    baseline_version: str | None
    rows: list[Row] = field(default_factory=list)
    failed: list[str] = field(default_factory=list)


def best(runs: Sequence[Sequence[Figure]]) -> list[Figure]:
    """The best result for each figure: other work on the machine only makes a result worse."""
    return [min(figures, key=cost) for figures in zip(*runs, strict=True)]


def cost(figure: Figure) -> float:
    return -figure.measured if figure.higher_is_better else figure.measured


def paired(benchmark: str, figures: Sequence[Figure], baseline: Sequence[Figure]) -> list[Row]:
    """Matches figures by their description, because the baseline may lack some."""
    others = by_description(baseline)
    return [Row(benchmark, figure, others.get(key)) for key, figure in by_description(figures).items()]


def by_description(figures: Sequence[Figure]) -> dict[tuple[str, int], Figure]:
    """Equal descriptions are numbered."""
    seen: Counter[str] = Counter()
    keyed = {}
    for figure in figures:
        seen[figure.what] += 1
        keyed[figure.what, seen[figure.what]] = figure
    return keyed
