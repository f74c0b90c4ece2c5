"""The process that checks one submission. `launcher` starts it.

It reports each stage as soon as it is checked, so the earlier results survive if the student's code ends the process.
"""

import faulthandler
import os
import shutil
import signal
import sys
import threading
import traceback
from contextlib import suppress
from importlib import import_module
from pathlib import Path

import msgspec
from msgspec.structs import replace

from kubesim.grading.labs.launcher import (
    OUTPUT_FILE,
    POLL_SECONDS,
    RECORDING_FILE,
    REPORTS_FILE,
    REQUEST_FILE,
    WAITING_FILE,
)
from kubesim.grading.labs.limits import ExitCode, Monitor, stop_worker
from kubesim.grading.labs.protocol import Finished, Notice, Problem, Report, Request, StageReport
from kubesim.labs.checker import check_lab
from kubesim.labs.debugger import Debugger, Terminal
from kubesim.labs.errors import LabError
from kubesim.labs.library import load_lab
from kubesim.labs.results import Failure, StageResult
from kubesim.labs.run import describe_error
from kubesim.labs.submission import Submission
from kubesim.labs.supervisor import SUPERVISOR, Supervisor
from kubesim.sim import threads
from kubesim.system.processes import is_running

TEXT_LENGTH_MAX = 2000


class Worker(Supervisor):
    """Checks a submission. The standard output is a file, which has the output of the current run."""

    def __init__(self, scratch: Path, request: Request, parent: int) -> None:
        self._scratch = scratch
        self._request = request
        self._reports = (scratch / REPORTS_FILE).open("wb", buffering=0)
        self._output_files: dict[Failure, str] = {}
        terminal = take_terminal() if request.has_terminal else None
        self._debugger = Debugger(terminal, lambda text: self._report(Notice(text)), stop_worker)
        self._is_waiting = False
        self._monitor = Monitor(request.limits, parent, lambda: self._debugger.is_open or self._is_waiting)

    def check(self) -> None:
        """Checks the stages, and writes the reports."""
        request = self._request
        SUPERVISOR.set(self)
        self._debugger.install()
        faulthandler.enable()
        try:
            lab = load_lab(request.lab)
            os.chdir(request.directory)
            if Submission(Path(), lab.definition).executables:
                self._monitor.may_be_idle = True
                signal.signal(signal.SIGTERM, stop_worker)
            result = check_lab(
                lab,
                Path(request.directory),
                stages=request.stages,
                keep_going=request.keep_going,
                records=request.records,
                scores=request.scores,
                seed=request.seed,
                on_stage=self._report_stage,
            )
            self._report(Finished(result.score))
        except MemoryError:
            os._exit(ExitCode.OUT_OF_MEMORY)
        except LabError as error:
            if isinstance(error.__cause__, MemoryError):  # The student's data has left no memory for the lab's code.
                os._exit(ExitCode.OUT_OF_MEMORY)
            self._report(Problem(str(error)))
        except Exception as error:
            self._report(Problem(describe_error(error)))
        except BaseException:  # Such as a KeyboardInterrupt that the student's code raises.
            traceback.print_exc()
            os._exit(1)

    def begin_run(self) -> None:
        """Discards the output of the previous run."""
        with suppress(OSError):  # The student's code has closed it.
            os.ftruncate(1, 0)
            os.lseek(1, 0, os.SEEK_SET)

    def write_output(self, text: str) -> None:
        """Writes without a buffer, so that nothing is lost if the process is killed."""
        with suppress(OSError):
            os.write(1, text.encode(errors="replace"))

    def run_failed(self, failure: Failure) -> None:
        """Keeps the output, because shrinking continues with other runs."""
        name = self._output_files.setdefault(failure, f"output-{len(self._output_files)}.txt")
        shutil.copyfile(self._scratch / OUTPUT_FILE, self._scratch / name)

    def debugger_progress(self) -> object:
        """Differs from every earlier value while the debugger is open."""
        return object() if self._debugger.is_open else self._debugger.prompts

    def _report_stage(self, stage: StageResult) -> None:
        if stage.recording:
            (self._scratch / RECORDING_FILE).write_text(stage.recording, encoding="utf-8")
        output_file = ""
        if stage.failure is not None:
            output_file = self._output_files.get(replace(stage.failure, example=(), seed=None), "")
        self._report(StageReport(shortened(replace(stage, recording="")), output_file))
        if self._request.has_terminal:
            self._wait_until_printed()
        self._monitor.begin_stage()

    def _wait_until_printed(self) -> None:
        """The parent prints the verdicts, and the next stage's debugger writes to the same terminal."""
        path = self._scratch / WAITING_FILE
        self._is_waiting = True  # The user may have suspended the parent.
        path.touch()
        while os.path.exists(path):
            threading.Event().wait(POLL_SECONDS)
        self._is_waiting = False

    def _report(self, report: Report) -> None:
        self._reports.write(msgspec.json.encode(report) + b"\n")


def take_terminal() -> Terminal:
    """Moves the terminal from the standard input and error to other descriptors, which only the debugger uses."""
    terminal = Terminal(
        os.fdopen(os.dup(0), encoding="utf-8", errors="replace"),
        os.fdopen(os.dup(2), "w", buffering=1, encoding="utf-8", errors="replace"),
    )
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(1, 2)
    return terminal


def shortened(stage: StageResult) -> StageResult:
    """Cuts the texts that the student's code controls, and replaces the surrogates that JSON cannot encode."""

    def cut(text: str) -> str:
        return text[:TEXT_LENGTH_MAX].encode(errors="replace").decode()

    stage = replace(stage, crashes=tuple(replace(crash, message=cut(crash.message)) for crash in stage.crashes))
    if (failure := stage.failure) is None:
        return stage
    timeline = tuple(replace(line, text=cut(line.text)) for line in failure.timeline)
    message = cut(failure.message)
    source = cut(failure.source)
    return replace(stage, failure=replace(failure, message=message, source=source, timeline=timeline))


def receive_request(scratch: Path, parent: int) -> Request:
    """Waits for the request, and deletes its file, so that the student's code cannot read the seed there."""
    path = scratch / REQUEST_FILE
    while not path.exists():
        if not is_running(parent):
            stop_worker()
        threading.Event().wait(POLL_SECONDS)
    request = msgspec.json.decode(path.read_bytes(), type=Request)
    path.unlink()
    return request


def main() -> None:
    """Serves one request. The arguments are the scratch directory, the parent's process id and modules to import."""
    scratch = Path(sys.argv[1])
    parent = int(sys.argv[2])
    for name in sys.argv[3:]:
        with suppress(ImportError):  # The check reports it.
            import_module(name)
    threads.TURN_SECONDS_MAX = threading.TIMEOUT_MAX  # That is elapsed time. `Monitor` detects a blocked program.
    Worker(scratch, receive_request(scratch, parent), parent).check()
    os._exit(0)  # Does not wait for the student's threads and exit handlers.
