"""How the benchmarks compare and report their figures. Nothing here measures time."""

from __future__ import annotations

import json
from pathlib import Path
from pkgutil import resolve_name

import pytest

from benchmarks import catalog, report
from benchmarks.checkouts import ROOT, CheckoutError, checked_out
from benchmarks.measure import Figure
from benchmarks.older_names import OLDER_NAMES
from benchmarks.results import Results, Row, best, paired


@pytest.mark.parametrize(
    ("unit", "before", "after", "percent", "is_worse"),
    [
        ("CPU s", 100, 105, 5, False),
        ("CPU s", 100, 106, 6, True),
        ("MB", 100, 50, -50, False),
        ("Pods per CPU s", 100, 50, 100, True),
        ("per s", 100, 200, -50, False),
    ],
)
def test_a_longer_time_and_a_lower_rate_cost_more(
    unit: str, before: float, after: float, percent: float, is_worse: bool
) -> None:
    row = Row("writes", Figure("work", after, unit), Figure("work", before, unit))
    assert row.cost_change_percent == pytest.approx(percent)
    assert row.is_worse == is_worse
    assert (report.WORSE in report.text_line(row)) == is_worse


def test_a_baseline_of_zero_is_not_compared() -> None:
    assert Row("browser", Figure("download", 1, "KB"), Figure("download", 0, "KB")).cost_change_percent is None


def test_the_best_result_is_chosen_for_each_figure() -> None:
    runs = [[Figure("time", 2, "s"), Figure("rate", 20, "per s")], [Figure("time", 1, "s"), Figure("rate", 9, "per s")]]
    assert [figure.measured for figure in best(runs)] == [1, 20]


def test_figures_are_paired_by_description_and_occurrence() -> None:
    figures = [Figure("new", 1, "s"), Figure("GET", 2, "s"), Figure("GET", 3, "s")]
    baseline = [Figure("GET", 20, "s"), Figure("GET", 30, "s")]
    assert [row.baseline for row in paired("https", figures, baseline)] == [None, *baseline]


def test_results_replace_the_earlier_ones_in_the_page() -> None:
    rows = [
        Row("control-plane", Figure("scheduled", 600, "per s", "≥", 620), Figure("scheduled", 660, "per s")),
        Row("real-control-plane", Figure("scheduled", 89, "per s", note="Kubernetes v1.34.3")),
    ]
    results = Results("new", "old", rows)
    page = (ROOT / "docs/reference/speed.md").read_text(encoding="utf-8")
    updated = report.updated_page(page, results)
    assert "| work | kubesim | Kubernetes v1.34.3 |\n|---|---|---|\n| scheduled | 600 per s | 89.0 per s |" in updated
    assert "| `control-plane` | scheduled | 600 per s | ≥ 620 ✘ | 660 per s | +10 % ▲ |" in updated
    assert updated.partition(report.BEGIN)[0] == page.partition(report.BEGIN)[0]
    assert updated.partition(report.END)[2] == page.partition(report.END)[2] != ""
    assert report.updated_page(updated, results) == updated
    assert json.loads(report.as_json(results))["rows"][0]["baseline"]["measured"] == 660


def test_an_unknown_version_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(CheckoutError, match="neither a checkout of kubesim nor a git"), checked_out(str(tmp_path)):
        pass


def test_every_benchmark_and_every_name_with_an_alias_exists() -> None:
    for name, module in catalog.BENCHMARKS.items():
        assert callable(resolve_name(f"benchmarks.{module}:{name.replace('-', '_')}"))
    assert {*catalog.ON_REQUEST, *catalog.WITHOUT_BASELINE, *catalog.CPU_BOUND} <= catalog.BENCHMARKS.keys()
    for names in OLDER_NAMES.values():
        for current in names:
            assert resolve_name(f"kubesim.{current}") is not None
