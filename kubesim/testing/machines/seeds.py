"""Turns a seed into one run of a state machine, and shrinks that run if it fails.

Hypothesis starts a search with small examples. Here every choice comes from uniform random bytes instead.
"""

from contextlib import suppress
from contextvars import ContextVar
from functools import wraps
from hashlib import shake_256
from typing import Any, NamedTuple
from unittest import SkipTest

from hypothesis import HealthCheck, Phase, reject, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.errors import Unsatisfiable
from hypothesis.stateful import RuleBasedStateMachine

from kubesim.private_names.hypothesis import as_given_test
from kubesim.private_names.hypothesis_search import machine_search
from kubesim.testing.sweeps.runs import is_sweep_worker
from kubesim.testing.test_run.errors import MistakeError, is_finding

RANDOM_BYTES = 65536
ATTEMPTS_MAX = 50


class SeededRun(NamedTuple):
    """The seed that is running, and whether its failure will be shrunk."""

    seed: int
    shrinks: bool


SEEDED_RUN: ContextVar[SeededRun | None] = ContextVar("kubesim_seeded_run", default=None)


def run_seed(machine: type[RuleBasedStateMachine], seed: int, *, shrink: bool) -> None:
    """Executes the run of a seed, and raises its failure."""
    options = settings(
        machine.TestCase.settings,
        database=InMemoryExampleDatabase(),  # It passes the failing run to the shrinker.
        derandomize=False,
        deadline=None,
        phases=[Phase.reuse, Phase.shrink],
        print_blob=False,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )
    token = SEEDED_RUN.set(SeededRun(seed, shrink))
    try:
        failure = _failure_of(machine, seed, options)
        if failure is None:
            return
        if shrink:
            with suppress(SkipTest, Unsatisfiable):  # With --hypothesis-seed, Hypothesis reads no database.
                _shrink(machine, options, type(failure))
        raise failure
    except BaseException as error:
        if is_finding(error) and not is_sweep_worker():
            error.add_note(f"To repeat this run: {machine.__name__}.run_seeds([{seed}])")
        raise
    finally:
        SEEDED_RUN.reset(token)


def _shrink(machine: type[RuleBasedStateMachine], options: settings, kind: type[BaseException]) -> None:
    """Raises the failure of the smallest run that fails with this `kind` of error."""
    test = as_given_test(machine, options, has_full_length=False)
    inner = test.hypothesis.inner_test

    @wraps(inner)
    def run(data: Any) -> None:
        try:
            inner(data)
        except Exception as error:
            if is_finding(error) and type(error) is not kind:
                reject()
            raise

    test.hypothesis.inner_test = run
    with machine_search():
        test()


def _failure_of(machine: type[RuleBasedStateMachine], seed: int, options: settings) -> BaseException | None:
    """A run that Hypothesis discards is replaced with the next one of the same seed."""
    test = as_given_test(machine, options, has_full_length=True)
    for attempt in range(ATTEMPTS_MAX):
        choices = shake_256(f"{seed} {attempt}".encode()).digest(RANDOM_BYTES)
        try:
            if test.hypothesis.fuzz_one_input(choices) is not None:
                return None
        except BaseException as error:
            if is_finding(error):
                return error
            raise
    raise MistakeError(
        f"Hypothesis discarded all {ATTEMPTS_MAX} runs of seed {seed}; replace `assume` and `filter` with preconditions"
    )
