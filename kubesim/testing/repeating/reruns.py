"""A pytest plugin that runs a test again, with new fixtures and another world, and without reporting it."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import ExitStack
from functools import partial
from typing import Any, NamedTuple

import pytest

from kubesim.private_names.pytest import run_unreported
from kubesim.testing.items import is_given
from kubesim.testing.repeating.examples import around_examples
from kubesim.testing.world import OPEN_WORLD, WorldFactory

__tracebackhide__ = True
Around = Callable[[Callable[[], None], dict[str, Any]], None]
Call = Callable[[Callable[[], None]], None]


class Result(NamedTuple):
    """The reports of a run, and the first error of its setup, call or teardown."""

    reports: list[pytest.TestReport]
    error: BaseException | None


class Reruns:
    """Its hooks act only during `run`."""

    def __init__(self) -> None:
        self._call: Call | None = None
        self._around: Around | None = None
        self._errors: list[BaseException] = []

    def run(
        self, item: pytest.Item, open_world: WorldFactory, *, call: Call | None = None, around: Around | None = None
    ) -> Result:
        """Runs the test once. `call` replaces its call, and `around` wraps each example of a `@given` test."""
        self._call = call
        self._around = around
        self._errors = []
        token = OPEN_WORLD.set(open_world)
        try:
            return Result(run_unreported(item), next(iter(self._errors), None))
        finally:
            OPEN_WORLD.reset(token)
            self._call = None
            self._around = None

    @pytest.hookimpl(specname="pytest_runtest_call", wrapper=True, tryfirst=True)
    def pytest_runtest_call_outermost(self) -> Generator[None, object, object]:
        """Keeps the error of a replaced call from pytest, which would format it or start the debugger."""
        try:
            return (yield)
        except (Exception, pytest.fail.Exception, pytest.skip.Exception) as error:
            if self._call is None:
                raise
            self._errors.append(error)
            return None

    @pytest.hookimpl(specname="pytest_runtest_call", wrapper=True, trylast=True)
    def pytest_runtest_call_innermost(self, item: pytest.Function) -> Generator[None, object, object]:
        """Applies `call` and `around`, after kubesim's plugin has prepared the test."""
        with ExitStack() as undoing:
            if self._around is not None and is_given(item):
                undoing.enter_context(around_examples(item.obj, self._around))
            if self._call is not None:
                patch = undoing.enter_context(pytest.MonkeyPatch.context())
                patch.setitem(vars(item), "runtest", partial(self._call, item.runtest))
            return (yield)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> Generator[None, object, object]:
        """Notes an error. That of a unittest case is known only here."""
        report = yield
        if call.excinfo is not None:
            self._errors.append(call.excinfo.value)
        return report
