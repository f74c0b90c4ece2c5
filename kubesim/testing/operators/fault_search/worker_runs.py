"""Executes the runs of a search in a worker process, and checks that the test behaves there as in its own process."""

import gc
import io
import os
import pickle
import warnings
from collections.abc import Sequence
from contextlib import ExitStack, redirect_stderr, redirect_stdout
from typing import Any, NamedTuple

from kubesim.sim import collecting_rarely
from kubesim.sim.clock import computing_seconds, wall_seconds
from kubesim.testing.operators.fault_search.findings import Arguments
from kubesim.testing.operators.fault_search.play import Baseline, OperatorTest, Runner
from kubesim.testing.operators.fault_search.side_effects import EffectGuard, fingerprint
from kubesim.testing.operators.injection.injection_points import Fault, Faults
from kubesim.testing.test_run.evidence import Evidence

WORKERS = "KUBESIM_WORKERS"
RUNS_BETWEEN_COLLECTIONS = 20


class Task(NamedTuple):
    """One run for a worker. Without faults, it checks that the worker reproduces the baseline."""

    faults: Faults
    arguments: Arguments
    baseline: Baseline | None  # None for a run that only loads what the test needs.
    is_slow: bool  # See `OperatorTest`.


class Passed(NamedTuple):
    """A worker's report of a run that passed."""

    injected: Sequence[Fault]
    evidence: Evidence
    cpu_seconds: float
    stdout: str
    stderr: str


class UnsuitableTestError(Exception):
    """The test would behave differently in a worker."""


class WorkerRuns:
    """Executes tasks in a worker. `state` is `state_of` the test before its first run."""

    def __init__(self, pickled_test: bytes, state: str, is_guarded: bool) -> None:
        self._pickled_test = pickled_test
        self._state = state
        self._is_guarded = is_guarded
        self._guard: EffectGuard | None = None
        self._subject: OperatorTest | None = None
        self._until_exit = ExitStack()
        self._runs = 0

    def __call__(self, task: Task) -> Passed | None:
        """Returns None if the run failed. Raises UnsuitableTestError if its result cannot be trusted."""
        stdout = io.StringIO()
        stderr = io.StringIO()
        with redirect_stdout(stdout), redirect_stderr(stderr):
            subject = self._subject or self._load()
            spent_seconds = wall_seconds if subject.is_paced else computing_seconds
            began = spent_seconds()
            baseline = task.baseline if task.faults else None
            run = Runner(subject._replace(is_slow=task.is_slow), task.faults, task.arguments, baseline).run()
            self._runs += 1
            if self._runs % RUNS_BETWEEN_COLLECTIONS == 0:
                gc.collect(1)
            seconds = spent_seconds() - began
        if self._guard is not None and self._guard.effect:
            raise UnsuitableTestError(f"it {self._guard.effect}")
        if self._guard is not None and state_of(subject) != self._state:
            raise UnsuitableTestError("it changes its own variables")
        is_exact = subject.executable is None  # The order of a child process's writes varies.
        if task.baseline is not None and not task.faults and not task.baseline.is_reproduced_by(run, exactly=is_exact):
            raise UnsuitableTestError("its run without faults is different there")
        if run.failure is not None or run.difference:
            return None
        return Passed(run.injected, run.evidence, seconds, stdout.getvalue(), stderr.getvalue())

    def _load(self) -> OperatorTest:
        """Imports the test, and sets up the process for it."""
        os.environ[WORKERS] = "1"
        self._guard = EffectGuard() if self._is_guarded else None
        loaded: tuple[OperatorTest, Any] = pickle.loads(self._pickled_test)
        self._subject, filters = loaded
        if state_of(self._subject) != self._state:
            raise UnsuitableTestError("its variables have been changed since they were imported")
        use_warning_filters(filters)
        self._until_exit.enter_context(collecting_rarely())
        return self._subject


def state_of(subject: OperatorTest) -> str | None:
    """The fingerprint of a test. A worker gets a copy of the options, which shares no objects with its modules."""
    return fingerprint((subject.test, subject.operator), subject.options)


def use_warning_filters(filters: Sequence[tuple[Any, ...]]) -> None:
    """Applies the filters of the parent process, where pytest may have turned warnings into errors."""
    warnings.resetwarnings()
    for action, message, category, module, line in filters:
        message_pattern, module_pattern = (getattr(each, "pattern", each or "") for each in (message, module))
        warnings.filterwarnings(action, message_pattern, category, module_pattern, line, append=True)
