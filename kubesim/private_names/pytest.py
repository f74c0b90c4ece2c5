"""The private names of pytest, for a fast start, for running a test repeatedly, and for fixtures under `@given`."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Literal

import pytest

from kubesim.private_names import needed_to, wanted_to


def skip_assertion_rewriting(plugins: pytest.PytestPluginManager) -> None:
    """pytest would compile all modules of a package with a plugin again, which takes seconds for kubesim."""
    with suppress(AttributeError):  # With --assert=plain, or another version. That costs only time.
        plugins.rewrite_hook._must_rewrite.discard("kubesim")  # type: ignore[attr-defined]


def unreported_runner() -> Callable[..., list[pytest.TestReport]]:
    """A function that runs a test with new fixtures, and returns its reports without passing them to the plugins.

    After the public hook, pytest would count one run's failed subtest against all later runs of the test.
    """
    with needed_to("run a test with many seeds", "pytest"):
        from _pytest.runner import runtestprotocol

        return partial(runtestprotocol, log=False, nextitem=None)


def run_unreported(item: pytest.Item) -> list[pytest.TestReport]:
    """Like `unreported_runner`, but keeps the fixtures of wider scopes until `tear_down_until`."""
    return unreported_runner()(item, nextitem=item.parent)


def tear_down_until(item: pytest.Item, nextitem: pytest.Item | None) -> pytest.TestReport | None:
    """Ends the fixtures that the next test does not share. Returns a report if that fails."""
    with ExitStack() as stack:
        with needed_to("run a test several times", "pytest"):
            tear_down = partial(item.session._setupstate.teardown_exact, nextitem)
            if (capture := item.config.pluginmanager.get_plugin("capturemanager")) is not None:
                stack.enter_context(capture.item_capture("teardown", item))
        call = pytest.CallInfo.from_call(tear_down, when="teardown", reraise=KeyboardInterrupt)
    return None if call.excinfo is None else pytest.TestReport.from_item_and_call(item, call)


def run_phase_unreported(item: pytest.Function, when: Literal["setup", "teardown"]) -> pytest.TestReport:
    """Sets up or ends a test's function-scoped fixtures, in the middle of a run protocol that is not ours."""
    with needed_to("run a test several times", "pytest"):
        from _pytest.runner import call_and_report

        forget_fixtures = item._initrequest
    if when == "setup":
        forget_fixtures()
        _ = item.instance  # The teardown of a unittest case deletes it, and usually the call has created it.
        return call_and_report(item, when, log=False)
    report = call_and_report(item, when, log=False, nextitem=item.parent)
    forget_fixtures()
    return report


@contextmanager
def uncaptured(config: pytest.Config) -> Iterator[None]:
    """Lets output reach the terminal while a test runs, as live logging does."""
    with ExitStack() as stack:
        if (capture := config.pluginmanager.get_plugin("capturemanager")) is not None:
            with wanted_to("show progress during a test", "pytest"):
                stack.enter_context(capture.global_and_fixture_disabled())
        yield


def is_overridden(fixture: pytest.FixtureDef[Any], item: pytest.Function) -> bool:
    """Whether a test has a closer fixture of the same name. The public hooks see that one only after this has run."""
    closest = fixture
    with wanted_to("recognise an overridden fixture", "pytest"):
        closest = item._fixtureinfo.name2fixturedefs[fixture.argname][-1]
    return closest is not fixture
