"""`kubesim compare --scenario`: runs a scenario on a real and a simulated cluster, and records both."""

from __future__ import annotations

import contextlib
import functools
import io
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from kubesim.cli.main import FAILED, INTERRUPTED

if TYPE_CHECKING:
    from importlib.resources.abc import Traversable

    from kubesim.client.kubeconfig import Access
    from kubesim.history.compare.pair import Rules
    from kubesim.history.compare.recorded_run import RecordedRun
    from kubesim.history.compare.runs import Report
    from kubesim.interop.realcluster.session import Options
    from kubesim.lessons.scenario import Loaded

REAL = "real"
SIMULATED = "simulated"
RUNS_MAX = 50
PARALLEL = 4
SUFFIX = ".jsonl.gz"


class RealRuns(NamedTuple):
    """Which scenario to run on which real cluster, how often, and what it may do there."""

    scenario: str
    kubeconfig: Path | None
    context: str
    runs: int
    driver: str
    allowed: tuple[str, ...]
    allow_disruption: bool
    skip_impossible: bool
    slack_seconds: float
    keep: Path | None
    any_version: bool = False
    lessons: str = ""  # Names with commas between them; "" means all.
    parallel: int = PARALLEL
    recorded: bool = False  # Whether a recording that comes with kubesim replaces the real cluster.
    random: int | None = None  # The number of scenarios to generate.
    seed: int | None = None  # The seed of the first of them.


@contextmanager
def recorded(request: RealRuns) -> Iterator[tuple[Path, Path]]:
    """Records all runs, and yields the directories with the real and the simulated recordings.

    Without `keep`, they are deleted afterwards.
    """
    from kubesim.cli.replay import load

    with output_directory(request.keep) as directory:
        real, simulated = run_directories(directory)
        loaded = load(request.scenario, force=False)
        if request.recorded:
            write_shipped(loaded.scenario.metadata.name, real)
        else:
            record_real_runs(request, loaded, real)
        simulate_beside(loaded, real, simulated)
        yield real, simulated


@contextmanager
def output_directory(keep: Path | None) -> Iterator[Path]:
    """Yields `keep`, or a temporary directory."""
    with contextlib.ExitStack() as stack:
        yield keep or Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kubesim-compare-")))


def run_directories(directory: Path) -> tuple[Path, Path]:
    """Creates the directories for the real and the simulated recordings."""
    real = directory / REAL
    simulated = directory / SIMULATED
    try:
        for each in (real, simulated):
            each.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise click.UsageError(f"{directory}: cannot be written ({error.strerror})") from None
    if old := sorted((*real.glob("*.jsonl*"), *simulated.glob("*.jsonl*"))):
        raise click.UsageError(f"{old[0]}: a recording already exists; choose an empty directory")
    return real, simulated


def shipped_recordings() -> dict[str, Traversable]:
    """The recordings of a real cluster that come with kubesim, by lesson."""
    directory = resources.files("kubesim_fidelity") / "lessons"
    files = sorted(directory.iterdir(), key=lambda file: file.name) if directory.is_dir() else []
    return {file.name.removesuffix(SUFFIX): file for file in files if file.name.endswith(SUFFIX)}


def write_shipped(lesson: str, directory: Path) -> None:
    """Copies the shipped recording of a lesson into a directory."""
    recordings = shipped_recordings()
    if lesson not in recordings:
        raise click.UsageError(f"there is no recording of {lesson}; recorded lessons: {', '.join(recordings)}")
    (directory / f"1{SUFFIX}").write_bytes(recordings[lesson].read_bytes())


def simulate_beside(loaded: Loaded, real: Path, simulated: Path) -> None:
    """Records a simulated run for each real one, on the same nodes and each with a different seed."""
    from kubesim.history.compare.recorded_run import REPLAY, checked_lines
    from kubesim.interop.realcluster.fitting import simulated_counterpart

    for index, path in enumerate(sorted(real.glob(f"*{SUFFIX}"))):
        counterpart = simulated_counterpart(loaded, next(checked_lines(path))["meta"][REPLAY])
        simulate(counterpart, loaded.scenario.spec.seed + index, simulated / path.name)


def simulate(loaded: Loaded, seed: int, file: Path) -> None:
    """Records one run in virtual time, without narration."""
    from kubesim.cli.run import write_trace
    from kubesim.cluster import NotReachedError
    from kubesim.lessons.scenario import ScenarioError, run_scenario
    from kubesim.sim import run

    recording = io.BytesIO()
    try:
        run(lambda: run_scenario(loaded, lambda _: None, seed=seed, trace_to=recording))
    except (ScenarioError, NotReachedError) as error:
        raise click.ClickException(f"the simulated run: {error}") from None
    write_trace(file, recording.getvalue())


@contextmanager
def connect(request: RealRuns) -> Iterator[tuple[Access, Options]]:
    """Yields the cluster's credentials and the session's options, and turns errors into exit code 2."""
    from kubesim.client.kubeconfig import KubeconfigError, access_of, load
    from kubesim.interop.realcluster.errors import RealClusterError
    from kubesim.interop.realcluster.session import Options

    options = Options(
        driver=request.driver, allowed_contexts=request.allowed, allow_disruption=request.allow_disruption,
        skip_impossible=request.skip_impossible, slack_seconds=request.slack_seconds, any_version=request.any_version,
    )  # fmt: skip
    try:
        yield access_of(load(request.kubeconfig), request.context), options
    except (KubeconfigError, RealClusterError) as error:
        raise click.ClickException(str(error)) from None


def record_real_runs(request: RealRuns, loaded: Loaded, directory: Path) -> None:
    """Records the runs on the real cluster. Their progress goes to standard error."""
    from kubesim.cli import replay
    from kubesim.cli.real_options import print_message, until_interrupted

    print_once = functools.cache(print_message)
    with connect(request) as (access, options), contextlib.redirect_stdout(sys.stderr):
        for number in range(1, request.runs + 1):
            print_message(f"run {number} of {request.runs} on context {access.context}")
            play = functools.partial(
                replay.play, loaded=loaded, access=access, options=options, trace_file=directory / f"{number}{SUFFIX}",
                dry_run=False, quiet=True, tell=print_once,
            )  # fmt: skip
            code = until_interrupted(play)
            if code == INTERRUPTED:
                raise click.Abort
            if code == FAILED:
                print_message("(an expectation was not met on the real cluster)")


def compared(left: tuple[str, ...], right: tuple[str, ...], rules: Rules) -> Report:
    """Compares the recordings at these paths."""
    from kubesim.history.compare.recorded_run import RecordingError
    from kubesim.history.compare.runs import compare_runs

    try:
        return compare_runs(read_all(left), read_all(right), rules)
    except RecordingError as error:
        raise click.ClickException(str(error)) from None


def without_paths(report: Report) -> Report:
    """Labels the runs as real and simulated, instead of with the paths of temporary files."""
    from msgspec.structs import replace

    real = tuple(replace(run, label=REAL) for run in report.a)
    return replace(report, a=real, b=tuple(replace(run, label=SIMULATED) for run in report.b))


def read_all(places: tuple[str, ...]) -> list[RecordedRun]:
    """Reads the recordings at these paths, without duplicates."""
    from kubesim.history.compare.recorded_run import RecordingError, read_run, recordings_in

    paths = list(dict.fromkeys(path for place in places for path in recordings_in(place)))
    if len(paths) > RUNS_MAX:
        raise RecordingError(f"{len(paths)} runs on one side; at most {RUNS_MAX} are compared")
    return [read_run(path, keeps_rows=number == 0) for number, path in enumerate(paths)]  # For the HTML report.
