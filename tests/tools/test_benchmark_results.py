"""How the benchmarks compare and report their figures. Nothing here measures time."""

import json
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from pkgutil import resolve_name

import pytest

from benchmarks import __main__ as command
from benchmarks import catalog, page, repetition, report
from benchmarks.checkouts import ROOT, THIS_CHECKOUT, Checkout, CheckoutError, checked_out, missing_requirements
from benchmarks.measure import Figure
from benchmarks.results import Row, Run, Verdict, rows_of
from benchmarks.worker import BenchmarkError

Benchmark = Callable[[str, Checkout], list[Figure]]
Main = Callable[..., int]


def repeated(ratios: Sequence[float], runs: int | None = None) -> Row:
    """The row of a benchmark whose pairs would have these ratios."""
    pairs = [Run([Figure("work", ratio, "s")], [Figure("work", 1, "s")]) for ratio in ratios]
    (row,) = repetition.repeat("lesson", pairs.__getitem__, runs)
    return row


@pytest.fixture
def main(monkeypatch: pytest.MonkeyPatch) -> Main:
    """Runs the command, with a function in place of the benchmarks' processes."""

    def run(benchmark: Benchmark, *arguments: object) -> int:
        monkeypatch.setattr(repetition, "run_benchmark", benchmark)
        monkeypatch.setattr(command, "compile_bytecode", lambda _: None)
        monkeypatch.setattr(report, "machine", lambda: "a laptop")
        monkeypatch.setattr(sys, "argv", ["benchmarks", *map(str, arguments)])
        return command.main()

    return run


def slower_than_the_baseline(_: str, checkout: Checkout) -> list[Figure]:
    return [Figure("work", 1.2 if checkout is THIS_CHECKOUT else 1, "s")]


def figures_of_the_page(name: str, _: Checkout) -> list[Figure]:
    results = " ".join(result for _, benchmark, result in page.TABLE if benchmark == name)
    return [Figure(what, 1234.5, "MB") for what in page.PLACEHOLDER.findall(results)]


@pytest.mark.parametrize(
    ("ratios", "verdict"),
    [
        ([1.04], Verdict.PASSED),
        ([1.08, 1.08], Verdict.PASSED),
        ([1.5, 1.0, 0.9, 1.0], Verdict.PASSED),
        ([1.2] * 4, Verdict.REGRESSION),
        ([1.08, *[1.2] * 5], Verdict.REGRESSION),
        ([1.3, 0.9] * 4, Verdict.NOISY),
    ],
)
def test_a_suspect_row_is_measured_until_its_pairs_agree(ratios: list[float], verdict: Verdict) -> None:
    row = repeated(ratios)
    assert row.verdict is verdict
    assert row.cost_ratios == ratios
    assert ("✘ regression" in report.text_line(row)) == (verdict is Verdict.REGRESSION)
    assert ("? too noisy to tell" in report.text_line(row)) == (verdict is Verdict.NOISY)


def test_three_pairs_are_too_few_for_a_mark() -> None:
    assert repeated([2.0] * 8, runs=3).verdict is Verdict.UNCONFIRMED


@pytest.mark.parametrize(("unit", "ratio"), [("CPU s", 0.5), ("MB", 0.5), ("Pods per CPU s", 2), ("per s", 2)])
def test_a_shorter_time_costs_less_and_a_lower_rate_costs_more(unit: str, ratio: float) -> None:
    assert Row("writes", [Figure("work", 50, unit)], [Figure("work", 100, unit)]).cost_ratio == pytest.approx(ratio)


@pytest.mark.parametrize(
    ("figure", "verdict"),
    [
        (Figure("speedup", 4, "times", at_least=4), Verdict.PASSED),
        (Figure("speedup", 3.9, "times", at_least=4), Verdict.REGRESSION),
        (Figure("download", 0, "KB", at_most=0), Verdict.PASSED),
        (Figure("download", 1, "KB", at_most=0), Verdict.REGRESSION),
    ],
)
def test_a_limit_is_checked_without_a_baseline(figure: Figure, verdict: Verdict) -> None:
    assert Row("browser", [figure] * 4).verdict is verdict


def test_a_figure_that_the_baseline_lacks_or_that_is_zero_is_not_compared() -> None:
    figures = [Figure("new", 1, "s"), Figure("download", 1, "KB"), Figure("old", 1, "s")]
    rows = rows_of("browser", [Run(figures, [Figure("old", 2, "s"), Figure("download", 0, "KB")])])
    assert [row.verdict for row in rows] == [Verdict.NOT_COMPARED, Verdict.NOT_COMPARED, Verdict.PASSED]


def test_a_regression_exits_with_1_after_pairs_in_alternating_order(main: Main, tmp_path: Path) -> None:
    order = []

    def benchmark(name: str, checkout: Checkout) -> list[Figure]:
        order.append(checkout is THIS_CHECKOUT)
        return slower_than_the_baseline(name, checkout)

    assert main(benchmark, "start", "--beside", ROOT, "--json", tmp_path / "results.json") == 1
    assert order == [True, False, False, True] * 2
    (row,) = json.loads((tmp_path / "results.json").read_text(encoding="utf-8"))["rows"]
    assert (row["verdict"], row["cost_ratio"], row["baseline"]["measured"]) == ("regression", 1.2, 1)


def test_a_baseline_that_cannot_run_a_benchmark_exits_with_2(main: Main) -> None:
    def benchmark(name: str, checkout: Checkout) -> list[Figure]:
        if checkout is not THIS_CHECKOUT:
            raise BenchmarkError("start failed")
        return slower_than_the_baseline(name, checkout)

    assert main(benchmark, "start", "--beside", ROOT) == 2


def test_without_the_baseline_in_the_history_the_figures_are_only_printed(
    main: Main, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(catalog, "BASELINE", "0" * 40)
    assert main(slower_than_the_baseline, "start") == 0
    output = capsys.readouterr().out
    assert "The git history does not contain" in output
    assert "1.20 s" in output


def test_an_unknown_version_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(CheckoutError, match="neither a checkout of kubesim nor a git"), checked_out(str(tmp_path)):
        pass


def test_only_the_missing_packages_of_a_baseline_are_installed() -> None:
    pinned = "# A comment\npyyaml==1.0 \\\n --hash=sha256:aa\nremoved-package==2.0 \\\n --hash=sha256:bb\n"
    assert missing_requirements(pinned) == ["removed-package==2.0  --hash=sha256:bb"]


def test_markdown_replaces_only_the_table_of_the_page(main: Main, tmp_path: Path) -> None:
    original = (ROOT / "docs/reference/speed.md").read_text(encoding="utf-8")
    path = tmp_path / "speed.md"
    path.write_text(original, encoding="utf-8")
    assert main(figures_of_the_page, "--markdown", path) == 0
    updated = path.read_text(encoding="utf-8")
    assert "| a download of 1,200 MB |\n\nMeasured on a laptop." in updated
    assert updated.partition(page.BEGIN)[0] == original.partition(page.BEGIN)[0]
    assert updated.partition(page.END)[2] == original.partition(page.END)[2] != ""
    assert [work for work, _, _ in page.TABLE if f"| {work} |" not in original] == []


def test_markdown_writes_nothing_if_a_figure_is_missing(main: Main, tmp_path: Path) -> None:
    assert main(slower_than_the_baseline, "--markdown", tmp_path / "speed.md") == 2
    assert not (tmp_path / "speed.md").exists()


def test_every_benchmark_exists() -> None:
    for name, module in catalog.BENCHMARKS.items():
        assert callable(resolve_name(f"benchmarks.{module}:{name.replace('-', '_')}"))
    assert {*catalog.ON_REQUEST, *catalog.WITHOUT_BASELINE, *catalog.CPU_BOUND, *page.RUNS} <= catalog.BENCHMARKS.keys()
