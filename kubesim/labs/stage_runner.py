"""Runs a stage once, on a new cluster, and turns whatever ended the run into a verdict."""

import math
import sys
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from kubesim.labs.definition import ClusterOptions, Stage
from kubesim.labs.errors import CRASH, INVARIANT, THREAD_CRASH, LabError, RuleViolationError
from kubesim.labs.library import LoadedLab, error_in_lab
from kubesim.labs.recording import Recorder
from kubesim.labs.results import Failure
from kubesim.labs.run import CURRENT, Run, crash_violation, describe_error
from kubesim.labs.submission import Submission
from kubesim.labs.supervisor import SUPERVISOR, Supervisor
from kubesim.labs.timeline import timeline_of
from kubesim.labs.watchdog import Interrupted, Watchdog
from kubesim.sim import run as run_simulation
from kubesim.sim.orders import DelayedOrder
from kubesim.sim.threads import BlockedError
from kubesim.testing.conditions.over_time import PRESENT
from kubesim.testing.operators.fault_search.operator_process import OperatorProcess
from kubesim.testing.operators.fault_search.play import order_of
from kubesim.testing.operators.injection.injection_points import ORDER, Fault, InjectionPoints
from kubesim.testing.operators.injection.other_components import RecoveringCluster
from kubesim.testing.test_run.errors import BrokenInvariantError, ThreadCrashError
from kubesim.testing.test_run.failure_timeline import Story

SEED = 1


class StageRunner:
    """One run. In a fault search, `faults` are injected into the program `target`."""

    def __init__(
        self,
        lab: LoadedLab,
        stage: Stage,
        submission: Submission,
        *,
        target: str = "",
        faults: Sequence[Fault] = (),
        is_built_in: bool = False,
        records: bool = False,
    ) -> None:
        self.run = Run(lab.definition, stage, submission, is_built_in=is_built_in)
        self.recorder = Recorder(f"{lab.name}: {stage.name}") if records else None
        self._lab = lab
        self._stage = stage
        self._target = target
        self._faults = faults
        self._order = order_of(faults)
        self._supervisor = SUPERVISOR.get(Supervisor())
        self.run.log.sink = self._supervisor.write_output
        self._story: Story | None = None
        self._process: OperatorProcess | None = None

    def check(self) -> Failure | None:
        """Runs the stage, and returns the first broken rule. Raises LabError if the lab itself has an error."""
        seed = next((fault.number for fault in self._faults if fault.verb == ORDER), None)
        watchdog = Watchdog(self.run.submission, self._progress, self._end_from_another_thread)
        self._supervisor.begin_run()
        try:
            with watchdog.watching(), restored_import_state(self.run):
                run_simulation(self._run_cluster, permute_seed=seed, order=self._order)
        except (Exception, Interrupted, SystemExit) as error:
            return self._failure_of(watchdog.violation or self.run.error or error)
        error_at_end = watchdog.violation or self.run.error
        return None if error_at_end is None else self._failure_of(error_at_end)

    def injection_points(self) -> InjectionPoints:
        """Where faults can be injected into `target`, after a run without faults."""
        assert self._process is not None, "there is a target"
        return self._process.seen(DelayedOrder(0), waits=True)

    async def _run_cluster(self) -> None:
        run = self.run
        CURRENT.set(run)
        cluster = RecoveringCluster(**self._cluster_options())
        for node in cluster.nodes:  # The waits of a lab are ordinary ones.
            cluster.ignore_loss(node.name, math.inf)
        PRESENT.set(cluster)
        run.attach(cluster)
        cluster.sim.trace.subscribe(run.log.copy_from_trace)
        story = self._story = Story(cluster)
        try:
            await cluster.start(off=self._replaced() if run.is_built_in else ())
            if self.recorder is not None:
                self.recorder.start(cluster)
            if self._target:
                self._inject_faults(cluster)
            await self._stage.script(run)
        except (Exception, SystemExit) as error:
            run.error = run.error or error
        finally:
            await story.catch_up()
            if self.recorder is not None:
                self.recorder.stop()
            await cluster.stop()

    def _cluster_options(self) -> dict[str, Any]:
        def resolve(options: ClusterOptions) -> Mapping[str, Any]:
            return options(self.run) if callable(options) else options

        options = {"seed": SEED, **resolve(self._lab.definition.cluster), **resolve(self._stage.cluster)}
        replaced = () if self.run.is_built_in else self._replaced()
        return {**options, "without": ("leader-election", *options.get("without", ()), *replaced)}

    def _replaced(self) -> list[str]:
        return [program.replaces for program in self._lab.definition.programs_of(self._stage) if program.replaces]

    def _inject_faults(self, cluster: RecoveringCluster) -> None:
        process = self._process = OperatorProcess(cluster, self._target, self._faults, self.run.fail)
        if process.replica:
            self.run.replicas[self._target] = process.replica
        if self._faults and self._stage.search is not None:
            self.run.grace_seconds = self._stage.search.grace_seconds
        self.run.on_started[self._target] = process.begin

    def _progress(self) -> object:
        """Changes with each virtual second and each event, such as a call of the student's code by the script."""
        if self._story is None:
            return None
        sim = self.run.cluster.sim
        return int(sim.loop.time()), len(sim.trace.records), self._supervisor.debugger_progress()

    def _end_from_another_thread(self, violation: RuleViolationError) -> None:
        if self._story is not None:
            with suppress(RuntimeError):  # The loop has just been closed.
                self.run.cluster.sim.loop.call_soon_threadsafe(self.run.fail, violation)

    def _violation_of(self, error: BaseException) -> RuleViolationError:
        """The rule that an error stands for. Raises the error if it is not the student's."""
        submission = self.run.submission
        if isinstance(error, RuleViolationError):
            return error
        if isinstance(error, ThreadCrashError) and (cause := error.__cause__) is not None:
            message = f"A thread of your program crashed with {describe_error(cause)}"
            return RuleViolationError(THREAD_CRASH, message, submission.location_of_error(cause))
        if isinstance(error, BrokenInvariantError):
            return RuleViolationError(INVARIANT, f"Your program broke an invariant: {error}")
        if isinstance(error, BlockedError):
            return RuleViolationError(CRASH, "Your program waits for something outside the cluster.")
        if error is self.run.last_crash or submission.location_of_error(error):
            return crash_violation(error, submission)
        files = [Path(frame.filename) for frame in traceback.extract_tb(error.__traceback__)]
        if not isinstance(error, LabError) and any(file.parent == self._lab.directory for file in files):
            raise error_in_lab(self._lab.directory, error) from error
        raise error

    def _failure_of(self, error: BaseException) -> Failure:
        violation = self._violation_of(error)
        cause = student_error(error)
        if violation.rule in (CRASH, THREAD_CRASH) and cause is not None and cause is not self.run.last_crash:
            self.run.log.write_traceback(cause)
        failure = Failure(
            violation.rule,
            violation.message,
            violation.location,
            self.run.submission.source_at(violation.location),
            tuple(map(str, self._faults)),
            () if self._story is None else timeline_of(self.run, self._story.lines()),
        )
        self._supervisor.run_failed(failure)
        return failure


@contextmanager
def restored_import_state(run: Run) -> Iterator[None]:
    """Each program restores the path when it ends, which is not enough if several programs end in another order."""
    path = sys.path
    try:
        yield
    finally:
        run.unload_student_modules()
        sys.path = path


def student_error(error: BaseException | None) -> BaseException | None:
    """The exception behind a verdict, such as that of a crashed thread."""
    while isinstance(error, RuleViolationError | ThreadCrashError):
        error = error.__cause__ or error.__context__
    return error
