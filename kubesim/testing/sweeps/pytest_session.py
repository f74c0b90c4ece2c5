"""A pytest plugin that runs one test repeatedly in a single session, each time with another seed."""

import math
from collections.abc import Generator, Sequence
from numbers import Real
from typing import Any

import pytest
from msgspec.structs import replace

from kubesim.private_names.pytest import unreported_runner
from kubesim.testing.sweeps.runs import SWEEP, SWEEP_WORKER, Outcome, Planned, as_environment
from kubesim.testing.test_run.evidence import NoVerdictError


class Session:
    """Fills `outcomes`, one for each run. They stay empty if there is not exactly one test."""

    def __init__(self, runs: Sequence[Planned]) -> None:
        self.outcomes: list[Outcome] = []
        self.is_interrupted = False
        self._runs = runs
        self._run_test = unreported_runner()
        self._failed_subtests: list[pytest.TestReport] = []
        self._is_undecided = False

    @pytest.hookimpl(wrapper=True)
    def pytest_cmdline_main(self, config: pytest.Config) -> Generator[None, object, object]:
        """Keeps the test in this process if its project configures pytest-xdist."""
        config.option.numprocesses = 0
        return (yield)

    def pytest_keyboard_interrupt(self, excinfo: pytest.ExceptionInfo[BaseException]) -> None:
        """Notes Ctrl-C. pytest raises a subclass after a collection error."""
        self.is_interrupted = excinfo.type is KeyboardInterrupt

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Only subtests are logged. Their failures are not among the reports of the test."""
        if report.failed:
            self._failed_subtests.append(report)

    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
        """Notes a run that has no verdict."""
        if call.excinfo is not None and isinstance(call.excinfo.value, NoVerdictError):
            self._is_undecided = True

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Rejects a target that does not select exactly one test."""
        if len(items) != 1:
            raise pytest.UsageError(f"a sweep runs exactly one test, but this selects {len(items)}")

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Starts each run as a separate test, so that the limit of pytest-timeout applies to one run."""
        if session.testsfailed:  # A collection error.
            return True
        for item in session.items * len(self._runs):
            session.config.hook.pytest_runtest_protocol(item=item, nextitem=None)
        return True

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Function) -> bool:
        """Executes the next planned run."""
        planned = self._runs[len(self.outcomes)]
        item.user_properties.clear()
        if type(item) is pytest.Function and item.instance is not None:  # unittest creates a new instance.
            vars(item.instance).clear()
        self._failed_subtests.clear()
        self._is_undecided = False
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(SWEEP_WORKER, "1")
            patch.setenv(SWEEP, as_environment(planned.seed, planned.settings))
            reports = self._run_test(item)
        outcome = outcome_of(planned, [*self._failed_subtests, *reports])
        if self._is_undecided and not self._failed_subtests:
            outcome = replace(outcome, failure="", no_verdict=outcome.failure)
        self.outcomes.append(outcome)
        return True


def outcome_of(planned: Planned, reports: Sequence[pytest.TestReport]) -> Outcome:
    """What one run gave: its first failure or skip, and the numbers that it has recorded."""
    failures = [message_of(report.longrepr) for report in reports if report.failed]
    skips = [message_of(report.longrepr) for report in reports if report.skipped and not failures]
    recorded = {name: value for report in reports for name, value in report.user_properties}
    figures = {str(name): float(value) for name, value in recorded.items() if isinstance(value, Real)}
    return Outcome(
        seed=planned.seed,
        settings=planned.settings,
        failure="".join(failures[:1]),
        figures={name: value for name, value in figures.items() if math.isfinite(value)},  # JSON has no NaN.
        skipped="".join(skips[:1]),
    )


def message_of(failure: Any) -> str:
    """The error's message, without its traceback."""
    if isinstance(failure, tuple):  # The file, line and reason of a skip.
        return str(failure[2])
    crash = getattr(failure, "reprcrash", None)
    return str(crash.message if crash is not None else failure) or "the test failed"
