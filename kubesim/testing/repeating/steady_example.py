"""Searches for an example that fails with most seeds. The smallest failing example often depends on a tie."""

from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, Verbosity, settings

from kubesim.private_names.hypothesis import OutOfChoicesError, as_given_test, changed_settings, choices_so_far
from kubesim.sim.clock import wall_seconds
from kubesim.testing.repeating.examples import Example, around_examples, drawn_arguments
from kubesim.testing.repeating.limits import NotPortable
from kubesim.testing.repeating.runs import failure_of
from kubesim.testing.repeating.verdict import Failure
from kubesim.testing.test_run.errors import is_finding

SEEDS = range(2000, 2006)
EXAMPLES_MAX = 200
SECONDS_MAX = 120


class SteadyFailureError(Exception):
    """An example has failed with all seeds. Hypothesis shrinks it."""


class OutOfTime(pytest.skip.Exception):  # type: ignore[misc,name-defined]
    """Ends the search. Hypothesis passes a skip on at once."""


class SteadySearch:
    """Runs Hypothesis again, with the test's strategies. `seed` is the seed for the cluster of the current run."""

    def __init__(self, item: pytest.Function, machine: Any, wanted: Failure) -> None:
        self.found: Example | None = None
        self.seed = SEEDS[0]
        self._item = item
        self._machine = machine
        self._wanted = wanted
        self._deadline = wall_seconds() + SECONDS_MAX

    def run(self, run_test: Callable[[], None]) -> None:
        """`run_test` runs the test in the usual way."""
        with ExitStack() as stack:
            if self._machine is None:
                test = self._item.function
                stack.enter_context(changed_settings(test, _settings))
            else:
                run_test = test = as_given_test(
                    self._machine, _settings(self._machine.TestCase.settings), has_full_length=False
                )
            stack.enter_context(around_examples(test, self._try))
            with suppress(SteadyFailureError, OutOfTime):
                run_test()

    def _try(self, run: Callable[[], None], arguments: dict[str, Any]) -> None:
        if wall_seconds() > self._deadline:
            raise OutOfTime
        drawn = None if self._machine else drawn_arguments(self._item, arguments)
        before = len(choices_so_far())
        if not self._fails(run, SEEDS[0]):
            return
        example = Example(drawn, self._machine, choices_so_far()[before:])
        if all(self._fails(partial(example.run, self._item, []), seed) for seed in SEEDS[1:]):
            self.found = example
            raise SteadyFailureError

    def _fails(self, run: Callable[[], None], seed: int) -> bool:
        self.seed = seed
        try:
            run()
        except NotPortable, OutOfChoicesError:
            return False
        except BaseException as error:
            if not is_finding(error):
                raise
            return failure_of(error).identity == self._wanted.identity
        return False


def _settings(own: settings) -> settings:
    return settings(
        own, database=None, deadline=None, derandomize=True, max_examples=EXAMPLES_MAX, print_blob=False,
        phases=[Phase.generate, Phase.shrink], report_multiple_bugs=False, suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
    )  # fmt: skip
