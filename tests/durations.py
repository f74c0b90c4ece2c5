"""Marks tests `slow` by their recorded durations, and starts the longest files first.

`pytest --record-durations [PATH...]` updates durations.txt for the tests that it runs. A test without a recorded
duration is fast. A slow test stays slow until its line is deleted: it may only have been quick because another test had
already built what they share.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from pathlib import Path
from typing import NamedTuple

import pytest

FILE = Path(__file__).with_name("durations.txt")
HEADER = "# Seconds, cases and test. `pytest --record-durations` writes this file; see durations.py.\n"
SLOW_SECONDS = 0.1  # For one case of a test, on average.
REPORTED_SECONDS = 10.0  # A fast test that takes longer is reported. That is no failure: the machine may be busy.


class Duration(NamedTuple):
    """The time of all cases of a test function, with their fixtures."""

    seconds: float
    cases: int

    @property
    def is_slow(self) -> bool:
        return self.seconds >= SLOW_SECONDS * self.cases


def function_of(node_id: str) -> str:
    return node_id.partition("[")[0]


def file_of(node_id: str) -> str:
    return node_id.partition("::")[0]


def read_durations(path: Path) -> dict[str, Duration]:
    rows = [line.split() for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return {function: Duration(float(seconds), int(cases)) for seconds, cases, function in rows}


def is_defined(function: str, root: Path) -> bool:
    path = root / file_of(function)
    return path.is_file() and f"def {function.rpartition('::')[2]}(" in path.read_text(encoding="utf-8")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record-durations", action="store_true", help="update tests/durations.txt")


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # The workers of pytest-xdist send their reports to this process.
        config.pluginmanager.register(Recorder(config))


@pytest.hookimpl(tryfirst=True)  # Before `-m` selects tests.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    durations = read_durations(FILE)
    for item in items:
        if function_of(item.nodeid) in durations:
            item.add_marker("slow")
    if config.getoption("loadscopereorder", True) is False:  # pytest-xdist then hands out the files in this order.
        seconds = Counter[str]()
        for function, duration in durations.items():
            seconds[file_of(function)] += duration.seconds
        items.sort(key=lambda item: -seconds[file_of(item.nodeid)])


class Recorder:
    """Measures the tests of one run."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._seconds: dict[str, float] = defaultdict(float)
        self._fast: set[str] = set()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._seconds[report.nodeid] += report.duration
        if "slow" not in report.keywords and "e2e" not in report.keywords:
            self._fast.add(report.nodeid)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._config.getoption("--record-durations"):
            self._write()
            return
        long = {function_of(node_id) for node_id in self._fast if self._seconds[node_id] > REPORTED_SECONDS}
        for function in sorted(long):
            terminalreporter.write_line(
                f"{function} took over {REPORTED_SECONDS:g} s; if it is new, use --record-durations"
            )

    def _write(self) -> None:
        measured: dict[str, Duration] = {}
        for node_id, seconds in self._seconds.items():
            before = measured.get(function_of(node_id), Duration(0, 0))
            measured[function_of(node_id)] = Duration(before.seconds + seconds, before.cases + 1)
        recorded = read_durations(FILE)
        lines = [
            f"{duration.seconds:.2f} {duration.cases} {function}\n"
            for function, duration in sorted((recorded | measured).items())
            if (duration.is_slow or function in recorded) and is_defined(function, self._config.rootpath)
        ]
        FILE.write_text(HEADER + "".join(lines), encoding="utf-8")
