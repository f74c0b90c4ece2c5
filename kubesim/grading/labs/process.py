"""Checks a submission in a worker process, and turns the worker's reports or its sudden end into verdicts."""

import re
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubesim.grading.labs.launcher import OUTPUT_FILE, WorkerProcess
from kubesim.grading.labs.limits import ExitCode, Limits
from kubesim.grading.labs.protocol import Finished, Notice, Problem, Report, Request, StageReport
from kubesim.labs.errors import CRASH, ENDLESS_LOOP, LabError
from kubesim.labs.executables import BuildError, build_programs, paced_time_notices
from kubesim.labs.library import LoadedLab, title_of
from kubesim.labs.results import Failure, ScoreRow, StageResult
from kubesim.labs.submission import Submission
from kubesim.labs.workloads import DEFAULT_SEED
from kubesim.system.limits import Limit, exceeded_limit

STACK_LINE = re.compile(r'^  File "(.+)", line (\d+) in ', re.MULTILINE)  # As `faulthandler` writes it.
ESCAPED_CHARACTER = re.compile(r"\\x[89a-f][0-9a-f]|\\u[0-9a-f]{4}")
WAITING_FRAME = re.compile(r'sim[/\\]threads\.py", line \d+ in wait$', re.MULTILINE)  # It waits in virtual time.


class Ending(NamedTuple):
    """How the student's code has ended a check early. `reason` is a sentence without its subject, the program."""

    rule: str
    reason: str


@dataclass
class Check:
    """One check of a submission, and what is known so far.

    Attributes:
        output_file: The output of the last stage that failed. It is deleted with the worker.
        ending: Why the last stage failed, if that has ended the check.
        was_stopped: Whether the user has stopped the check, as by quitting the debugger.
    """

    lab: LoadedLab
    request: Request
    on_stage: Callable[[StageResult], object] = lambda _: None
    on_notice: Callable[[str], object] = lambda _: None
    stages: list[StageResult] = field(default_factory=list)
    score: tuple[ScoreRow, ...] = ()
    output_file: Path | None = None
    ending: Ending | None = None
    was_stopped: bool = False

    def run(self, worker: WorkerProcess) -> None:
        """Returns when the worker has exited. Raises LabError if the lab or the student's directory cannot be used."""
        submission = Submission(Path(self.request.directory), self.lab.definition)
        try:
            build_programs(submission)
        except BuildError as error:
            if not self._remaining():
                raise LabError(str(error)) from None
            self._fail(Ending(CRASH, "does not compile"), Failure(CRASH, str(error)))
            return
        for notice in paced_time_notices(submission):
            self.on_notice(notice)
        for report in decoded(worker.run(msgspec.json.encode(self.request))):
            match report:
                case StageReport(stage, output_file):
                    self.output_file = worker.scratch / output_file if output_file else self.output_file
                    self._add(stage)
                case Notice(text):
                    self.on_notice(text)
                case Problem(text):
                    raise LabError(text)
                case Finished(score):
                    self.score = score
                    return
        self._explain_exit(worker, submission)

    def _explain_exit(self, worker: WorkerProcess, submission: Submission) -> None:
        if worker.exit_code == ExitCode.STOPPED:
            self.was_stopped = True
            return
        ending = ending_of(worker.exit_code, self.request.limits)
        if not self._remaining():
            self.on_notice(f"there is no score, because the program {ending.reason}")
            return
        self.output_file = worker.scratch / OUTPUT_FILE
        location = location_in_stacks(self.output_file, submission)
        self._fail(
            ending, Failure(ending.rule, f"Your program {ending.reason}.", location, submission.source_at(location))
        )

    def _remaining(self) -> list[int]:
        """The numbers of the stages that are still to be checked."""
        if not self.request.keep_going and any(stage.failure for stage in self.stages):
            return []
        every = range(1, len(self.lab.definition.stages) + 1)
        return [number for number in sorted(set(self.request.stages)) or every if number in every][len(self.stages) :]

    def _fail(self, ending: Ending, failure: Failure) -> None:
        self.ending = ending
        number = self._remaining()[0]
        stage = self.lab.definition.stages[number - 1]
        self._add(StageResult(number, stage.name, title_of(self.lab.stage_text(stage)), 1, failure))

    def _add(self, stage: StageResult) -> None:
        if stage.failure is not None and is_out_of_memory(stage):
            message = f"{stage.failure.message}\nIt {ending_of(ExitCode.OUT_OF_MEMORY, self.request.limits).reason}."
            stage = msgspec.structs.replace(stage, failure=msgspec.structs.replace(stage.failure, message=message))
        self.stages.append(stage)
        self.on_stage(stage)


class Checked(NamedTuple):
    """The stages that were checked for a grade, and the limit or the error that affected them."""

    stages: list[StageResult]
    problem: str = ""
    notices: Sequence[str] = ()


class Workers:
    """Checks submissions for their grades, from any number of threads."""

    def __init__(self, limits: Limits, seed: int = DEFAULT_SEED) -> None:
        self._limits = limits
        self._seed = seed
        self._running: set[WorkerProcess] = set()
        self._lock = threading.Lock()
        self._is_stopped = False

    def check(self, lab: LoadedLab, directory: Path) -> Checked:
        """Checks all stages of the lab on a student's directory."""
        notices: list[str] = []
        request = Request(str(lab.directory), str(directory.resolve()), self._limits, self._seed, keep_going=True)
        check = Check(lab, request, on_notice=notices.append)
        try:
            self._run(check)
        except OSError as error:
            return Checked([], f"cannot start the process, grade it again: {error.strerror}")
        except LabError as error:
            return Checked(check.stages, f"grading ended in stage {len(check.stages) + 1}: {error}", notices)
        return Checked(check.stages, problem_of(check), notices)

    def stop(self) -> None:
        """Kills all workers, including those that are about to start."""
        with self._lock:
            self._is_stopped = True
            for worker in self._running:
                worker.kill()

    def _run(self, check: Check) -> None:
        with self._lock:
            if self._is_stopped:
                return
            worker = WorkerProcess(is_isolated=True)
            self._running.add(worker)
        with worker:
            try:
                check.run(worker)
            finally:
                with self._lock:
                    self._running.remove(worker)


def problem_of(check: Check) -> str:
    """The limit or the exit that has affected a grade."""
    if check.ending is not None:
        return f"grading ended in stage {len(check.stages)}: the program {check.ending.reason}"
    if any(map(is_out_of_memory, check.stages)):
        return f"the program {ending_of(ExitCode.OUT_OF_MEMORY, check.request.limits).reason}"
    return f"grading was stopped in stage {len(check.stages) + 1}" if check.was_stopped else ""


def is_out_of_memory(stage: StageResult) -> bool:
    """Whether a stage failed because an allocation did."""
    return stage.failure is not None and "with MemoryError" in stage.failure.message


def decoded(lines: Iterator[bytes]) -> Iterator[Report]:
    """The reports in these lines. The student's code can write to any file, so a line may be something else."""
    for line in lines:
        with suppress(msgspec.DecodeError):
            yield msgspec.json.decode(line, type=Report)


def location_in_stacks(output_file: Path, submission: Submission) -> str:
    """The student's innermost line in the stacks that a worker writes before it is killed."""
    stacks = output_file.read_text(encoding="utf-8", errors="replace").split("\n\n")
    running = "\n".join(stack for stack in stacks if not WAITING_FRAME.search(stack))
    for escaped, line in STACK_LINE.findall(running):
        filename = ESCAPED_CHARACTER.sub(lambda match: chr(int(match[0][2:], 16)), escaped)
        if submission.owns(filename):
            return submission.format_location(filename, int(line))
    return ""


def ending_of(exit_code: int, limits: Limits) -> Ending:
    """Why a worker has exited before it finished."""
    endings: dict[int | Limit, Ending] = {
        ExitCode.OUT_OF_MEMORY: Ending(CRASH, f"exceeded the limit of {limits.memory_megabytes} MB of memory"),
        ExitCode.OUT_OF_CPU_TIME: Ending(ENDLESS_LOOP, f"exceeded the limit of {limits.cpu_seconds} s of CPU time"),
        ExitCode.BLOCKED: Ending(CRASH, "is blocked: it has waited a minute for something outside the cluster"),
        Limit.CPU_TIME: Ending(
            ENDLESS_LOOP,
            f"exceeded the limit of {limits.uninterrupted_cpu_seconds} s of CPU time in one call of a built-in "
            "function, which is usually an endless loop",
        ),
        Limit.FILE_SIZE: Ending(CRASH, f"wrote more than {limits.file_megabytes} MB to its output or to a file"),
    }
    if (ending := endings.get(exceeded_limit(exit_code) or exit_code)) is not None:
        return ending
    if exit_code >= 0:
        return Ending(CRASH, f"ended the process with exit code {exit_code}, for example with os._exit()")
    return Ending(CRASH, f"was killed by signal {-exit_code} ({signal.strsignal(-exit_code)})")
