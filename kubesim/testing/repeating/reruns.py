"""A pytest plugin that runs a test again, with new fixtures and another world, and without reporting it."""

from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

import pytest

from kubesim.private_names.pytest import run_phase_unreported, run_unreported
from kubesim.testing.repeating.examples import around_examples
from kubesim.testing.test_run.pytest_items import is_given
from kubesim.testing.test_run.world import OPEN_WORLD, WorldFactory

__tracebackhide__ = True
Around = Callable[[Callable[[], None], dict[str, Any]], None]
Call = Callable[[Callable[[], None]], None]
OnReport = Callable[[pytest.TestReport], pytest.TestReport]


class Result(NamedTuple):
    """The reports of a run, and the first error of its setup, call or teardown."""

    reports: list[pytest.TestReport]
    error: BaseException | None


@dataclass
class _Run:
    """What the hooks do during one run of a test."""

    call: Call | None = None
    around: Around | None = None
    on_report: OnReport | None = None
    is_calling: bool = False  # A report is then that of a subtest.
    errors: list[BaseException] = field(default_factory=list)


class Reruns:
    """Its hooks act only during `run` and `following`."""

    def __init__(self) -> None:
        self._run = _Run()

    def run(
        self, item: pytest.Item, open_world: WorldFactory, *, call: Call | None = None, around: Around | None = None
    ) -> Result:
        """Runs the test once. `call` replaces its call, and `around` wraps each example of a `@given` test."""
        with self._during(_Run(call, around), open_world):
            return Result(run_unreported(item), self.error)

    @contextmanager
    def following(self, open_world: WorldFactory, around: Around, on_report: OnReport) -> Iterator[None]:
        """For a test that pytest or another plugin runs. `on_report` may replace each report before it is logged."""
        with self._during(_Run(around=around, on_report=on_report), open_world):
            yield

    @property
    def error(self) -> BaseException | None:
        """The first error of the current run."""
        return next(iter(self._run.errors), None)

    @contextmanager
    def between_call_and_teardown(self, item: pytest.Function) -> Iterator[Result]:
        """Ends the fixtures of a followed test, so that it can run again. Yields the report of that teardown.

        Then it sets the test up again, because pytest and its plugins expect that in their own teardown.
        """
        with self._during(_Run(errors=list(self._run.errors)), None):
            yield Result([run_phase_unreported(item, "teardown")], self.error)
            run_phase_unreported(item, "setup")

    @contextmanager
    def _during(self, run: _Run, open_world: WorldFactory | None) -> Iterator[None]:
        outer = self._run
        self._run = run
        token = OPEN_WORLD.set(open_world)
        try:
            yield
        finally:
            OPEN_WORLD.reset(token)
            self._run = outer

    @pytest.hookimpl(specname="pytest_runtest_call", wrapper=True, tryfirst=True)
    def pytest_runtest_call_outermost(self) -> Generator[None, object, object]:
        """Keeps the error of a replaced call from pytest, which would format it or start the debugger."""
        run = self._run
        run.is_calling = True
        try:
            return (yield)
        except (Exception, pytest.fail.Exception, pytest.skip.Exception) as error:
            if run.call is None:
                raise
            run.errors.append(error)
            return None
        finally:
            run.is_calling = False

    @pytest.hookimpl(specname="pytest_runtest_call", wrapper=True, trylast=True)
    def pytest_runtest_call_innermost(self, item: pytest.Function) -> Generator[None, object, object]:
        """Applies `call` and `around`, after kubesim's plugin has prepared the test."""
        run = self._run
        with ExitStack() as undoing:
            if run.around is not None and is_given(item):
                undoing.enter_context(around_examples(item.obj, run.around))
            if run.call is not None:
                patch = undoing.enter_context(pytest.MonkeyPatch.context())
                patch.setitem(vars(item), "runtest", partial(run.call, item.runtest))
            return (yield)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(
        self, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Notes an error. That of a unittest case is known only here."""
        report = yield
        run = self._run
        if call.when == "setup":
            run.errors.clear()  # Another plugin may run the test again.
        if call.excinfo is not None:
            run.errors.append(call.excinfo.value)
        return report if run.on_report is None or run.is_calling else run.on_report(report)
