"""`kubesim lab check`: checks a student's directory in a worker process, once or after every change."""

import gc
import shutil
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import click
import msgspec

from kubesim.cli.learn.lab_output import print_failure, print_notice, print_score, print_verdict
from kubesim.cli.shared.output import print_json
from kubesim.cli.visible import visible
from kubesim.grading.labs.launcher import RECORDING_FILE, SpareWorker
from kubesim.grading.labs.limits import Limits
from kubesim.grading.labs.process import Check
from kubesim.grading.labs.protocol import Request
from kubesim.labs import workspace
from kubesim.labs.errors import LabError
from kubesim.labs.library import LoadedLab
from kubesim.labs.results import LabResult, StageResult
from kubesim.labs.submission import CONFIG_FILE, Submission
from kubesim.labs.workloads import DEFAULT_SEED
from kubesim.system.processes import quote_path

WATCH_SECONDS = 0.1
# The next worker loads them between two checks. Importing `kubernetes` alone loads no API class and no model.
PROGRAM_IMPORTS = (
    "kubernetes.client.api.apps_v1_api",
    "kubernetes.client.api.coordination_v1_api",
    "kubernetes.client.api.core_v1_api",
    "kubesim.serve.profiles.certificates",
    "kubesim.testing.operators.hosting.socket_pair_server",
    "time_machine",
)
REPORT_IMPORTS = ("kubesim.testing.test_run.recorder",)
RECORDING_MEGABYTES_MAX = 200


class Checker:
    """Checks a student's directory and prints the results. `report` is the file for the HTML report, if any."""

    def __init__(
        self,
        loaded: LoadedLab,
        directory: Path,
        workers: SpareWorker,
        *,
        stages: Sequence[int],
        seed: int | None,
        report: Path | None,
    ) -> None:
        self._lab = loaded
        self._directory = directory
        self._workers = workers
        self._stages = stages
        self._seed = DEFAULT_SEED if seed is None else seed
        self._report = report
        self._is_report_open = False
        self._failed_stage = 0
        self._output_file: Path | None = None
        self._recording = b""

    def check(self) -> LabResult:
        """Prints each verdict as soon as it is known, and then the failure or the score."""
        result = self._run(self._stages, print_verdict)
        self._finish(result)
        return result

    def check_as_json(self) -> LabResult:
        """Prints the result as data."""
        result = self._run(self._stages)
        with suppress(LabError):  # The directory may be read-only.
            workspace.save_result(self._directory, result)
        print_json({**msgspec.to_builtins(result), "output_file": str(self._output_file or "")})
        return result

    def watch(self) -> None:
        """Checks now and after every change to the student's files, until it is interrupted."""
        gc.enable()  # The CLI disables it until a simulation starts, and this process runs none.
        checked = None
        while True:
            if (current := modification_times(self._lab, self._directory)) != checked:
                checked = current
                click.clear()
                try:
                    self._check_after_change()
                except LabError as error:
                    click.echo(f"Error: {visible(str(error))}", err=True)
                click.echo("\nWaiting for changes. Press Ctrl+C to stop.")
                self._workers.prepare(self._slow_imports())
            pause()

    def _slow_imports(self) -> tuple[str, ...]:
        for_programs = PROGRAM_IMPORTS if self._lab.definition.programs else ()
        return for_programs if self._report is None else for_programs + REPORT_IMPORTS

    def _check_after_change(self) -> None:
        """Begins with the stage that failed last, so that its verdict comes first. If it passes, checks all."""
        if self._failed_stage > 1 and not self._stages:
            result = self._run([self._failed_stage])
            if result.failed_stage is not None:
                print_verdict(result.failed_stage)
                self._finish(result)
                return
            click.echo(f"Stage {self._failed_stage} passes. Checking all stages.\n")
        self.check()

    def _run(self, stages: Sequence[int], on_stage: Callable[[StageResult], object] = lambda _: None) -> LabResult:
        request = Request(
            str(self._lab.directory),
            str(self._directory.resolve()),
            Limits() if self._report is None else Limits(file_megabytes=RECORDING_MEGABYTES_MAX),
            self._seed,
            tuple(stages),
            records=self._report is not None,
            scores=True,
            has_terminal=self._workers.has_terminal,
        )
        check = Check(self._lab, request, on_stage, print_notice)
        with self._workers.take() as worker:
            check.run(worker)
            if check.was_stopped:
                raise KeyboardInterrupt
            self._output_file = self._save_output(check.output_file)
            recording = worker.scratch / RECORDING_FILE
            self._recording = recording.read_bytes() if check.ending is None and recording.exists() else b""
        return LabResult(self._lab.name, len(self._lab.definition.stages), tuple(check.stages), check.score)

    def _save_output(self, source: Path | None) -> Path | None:
        """Replaces the output of an earlier check. Returns the file, unless there was no failure or no output."""
        target = self._directory / workspace.OUTPUT_FILE
        with suppress(OSError):  # The directory may be read-only.
            target.unlink(missing_ok=True)
            if source is not None and source.stat().st_size:
                return Path(shutil.copyfile(source, target))
        return None

    def _finish(self, result: LabResult) -> None:
        texts = [workspace.write_stage_text(self._lab, self._directory, stage.number) for stage in result.stages]
        workspace.save_result(self._directory, result)
        failed = result.failed_stage
        self._failed_stage = 0 if failed is None else failed.number
        if failed is not None and failed.failure is not None:
            print_failure(failed.failure)
            click.echo()
            if self._output_file is not None:
                click.echo(visible(f"The whole output of this run, with any traceback, is in {self._output_file}."))
            argument = "" if self._directory == Path() else f" {quote_path(self._directory)}"
            click.echo(visible(f"The task is in {texts[-1]}. For help, run `kubesim lab hint{argument}`."))
        elif len(result.stages) == result.stage_count:
            click.secho(f"\nAll {result.stage_count} stages pass.", fg="green", bold=True)
            print_score(result.score)
        if self._report is not None and self._recording:
            self._open_report(self._report)

    def _open_report(self, path: Path) -> None:
        import webbrowser

        from kubesim.cli.inspect.report import write_report
        from kubesim.history.recording.writer import decode_lines

        write_report(path, decode_lines(self._recording.splitlines()))
        if not self._is_report_open and sys.stdout.isatty():
            self._is_report_open = webbrowser.open(path.resolve().as_uri())


def pause() -> None:
    """Waits in real time before the files are compared again."""
    threading.Event().wait(WATCH_SECONDS)


def modification_times(loaded: LoadedLab, directory: Path) -> dict[Path, int]:
    """When the configuration and each of the student's source files and executables were last saved."""
    files = [directory / CONFIG_FILE]
    with suppress(LabError):  # The check reports it.
        files += Submission(directory, loaded.definition).program_files()
    times = {}
    for file in files:
        with suppress(OSError):  # An editor may be replacing it.
            times[file] = file.stat().st_mtime_ns
    return times
