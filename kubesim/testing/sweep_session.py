"""A pytest plugin that runs one test repeatedly in a single session, each time with another seed."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from _pytest.runner import runtestprotocol

from kubesim.testing.sweep_runs import SWEEP, SWEEP_WORKER, Outcome, Planned, as_environment


class Session:
    """Fills `outcomes`, one for each run. They stay empty if there is not exactly one test."""

    def __init__(self, runs: Sequence[Planned]) -> None:
        self.outcomes: list[Outcome] = []
        self._runs = runs

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Rejects a target that does not select exactly one test."""
        if len(items) != 1:
            raise pytest.UsageError(f"a sweep runs exactly one test, but this selects {len(items)}")

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Function) -> bool:
        """Runs the test once for each planned run."""
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(SWEEP_WORKER, "1")
            for planned in self._runs:
                patch.setenv(SWEEP, as_environment(planned.seed, planned.settings))
                item.user_properties.clear()
                item._initrequest()  # New fixtures for every run.
                self.outcomes.append(outcome_of(planned, runtestprotocol(item, log=False, nextitem=None)))
        return True


def outcome_of(planned: Planned, reports: Sequence[pytest.TestReport]) -> Outcome:
    """What one run gave: its first failure or skip, and the numbers that it has recorded."""
    failures = [message_of(report.longrepr) for report in reports if report.failed]
    skips = [message_of(report.longrepr) for report in reports if report.skipped and not failures]
    recorded = {name: value for report in reports for name, value in report.user_properties}
    figures = {str(name): float(value) for name, value in recorded.items() if isinstance(value, int | float)}
    return Outcome(
        seed=planned.seed,
        settings=planned.settings,
        failure="".join(failures[:1]),
        figures=figures,
        skipped="".join(skips[:1]),
    )


def message_of(failure: Any) -> str:
    """The error's message, without its traceback."""
    if isinstance(failure, tuple):  # The file, line and reason of a skip.
        return str(failure[2])
    crash = getattr(failure, "reprcrash", None)
    return str(crash.message if crash is not None else failure) or "the test failed"
