"""Keeps the duration of every test file in durations.txt, for the budgets and to start the longest files first.

pytest --record-durations [--tier NAME] [FILE...]   updates the rows of the files that ran whole and without a failure
pytest --check-budgets                              runs no test; see budget.py
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.budget import BUDGET_SECONDS, Duration, Durations, Group, budget_problems, machine_slowdown, seconds_by_file
from tests.tiers import tier_of

FILE = "tests/durations.txt"
HEADER = "# Tier, seconds, cases and file. `pytest --record-durations` writes this file; see durations.py.\n"
CASES = pytest.StashKey[Counter[Group]]()  # Before any test is deselected.


def group_of(item: pytest.Item) -> Group:
    return Group(tier_of(item), item.nodeid.partition("::")[0])


def read_durations(root: Path) -> dict[Group, Duration]:
    rows = [line.split() for line in (root / FILE).read_text("utf-8").splitlines() if line and line[0] != "#"]
    return {Group(tier, file): Duration(float(seconds), int(cases)) for tier, seconds, cases, file in rows}


def write_durations(root: Path, durations: Durations) -> None:
    lines = [
        f"{tier} {seconds:.2f} {cases} {file}\n"
        for (tier, file), (seconds, cases) in sorted(durations.items())
        if tier in BUDGET_SECONDS and (root / file).is_file()
    ]
    (root / FILE).write_text(HEADER + "".join(lines), encoding="utf-8")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record-durations", action="store_true", help=f"update {FILE}")
    parser.addoption("--check-budgets", action="store_true", help=f"check {FILE} against the tiers' budgets")


def pytest_configure(config: pytest.Config) -> None:
    # The workers of pytest-xdist send their reports to the main process.
    if config.getoption("--record-durations") and not hasattr(config, "workerinput"):
        if any("::" in argument for argument in config.args):
            raise pytest.UsageError("--record-durations takes whole files, not single tests")
        config.pluginmanager.register(Recorder(config))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    config.stash[CASES] = Counter(map(group_of, items))
    if config.getoption("loadscopereorder", True) is False:  # pytest-xdist then hands out the files in this order.
        seconds = {group: duration.seconds for group, duration in read_durations(config.rootpath).items()}
        items.sort(key=lambda item: -seconds.get(group_of(item), 0))


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> bool | None:
    config = session.config
    if not config.getoption("--check-budgets") or session.testsfailed:  # pytest reports the errors of collection.
        return None
    cases = config.stash[CASES]
    recorded = read_durations(config.rootpath)
    for tier, budget in BUDGET_SECONDS.items():
        print(f"{tier:10}{seconds_by_file(tier, cases, recorded).total():5.0f} of {budget} s")
    for problem in budget_problems(cases, recorded):
        print(problem)
        session.testsfailed += 1
    return True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """With pytest-xdist, the recorder sees only the reports."""
    report = yield
    group = group_of(item)
    report.group = tuple(group)
    report.cases_in_group = item.config.stash[CASES][group]
    return report


class Recorder:
    """Measures one run. A file that ran only in part would look too fast, so it keeps its row."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._seconds = Counter[Group]()
        self._passed = Counter[Group]()
        self._skipped = Counter[Group]()
        self._cases: dict[Group, int] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not hasattr(report, "group"):  # A worker has crashed.
            return
        group = Group(*report.group)
        self._cases[group] = report.cases_in_group
        self._seconds[group] += report.duration
        if report.skipped:
            self._skipped[group] += 1
        elif report.when == "call" and report.passed:
            self._passed[group] += 1

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        measured = {}
        for group, cases in self._cases.items():
            passed = self._passed[group]
            if passed and passed + self._skipped[group] == cases:
                measured[group] = Duration(self._seconds[group], passed)  # A skipped case counts as an average one.
            elif self._skipped[group] == cases:
                terminalreporter.line(f"Not recorded: {group.file}; record it on a machine that does not skip it")
            else:
                terminalreporter.line(f"Not recorded: {group.file} ({passed} of {cases} cases passed)")
        durations = read_durations(self._config.rootpath)
        # Files that were named have probably changed, so they say nothing about the machine.
        slowdown = 1.0 if self._config.getoption("file_or_dir") else machine_slowdown(measured, durations)
        for group, (seconds, cases) in measured.items():
            durations[group] = Duration(seconds / slowdown, cases)
        write_durations(self._config.rootpath, durations)
        terminalreporter.line(f"Rows updated in {FILE}: {len(measured)}")
        if slowdown != 1:
            terminalreporter.line(f"The times were divided by {slowdown:.2f}, to correct for the machine's speed.")
