"""The recordings of both sides: their directories, the real ones that come with kubesim, and the simulated ones."""

from __future__ import annotations

import contextlib
import gzip
import io
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import (
    REPLAY,
    RecordedRun,
    RecordingError,
    checked_lines,
    read_run,
    recordings_in,
)
from kubesim.history.compare.runs import Report, compare_runs
from kubesim.interop.comparison.errors import ComparisonError
from kubesim.interop.comparison.request import RUNS_MAX

if TYPE_CHECKING:
    from kubesim.lessons.scenario import Loaded

REAL = "real"
SIMULATED = "simulated"
SUFFIX = ".jsonl.gz"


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
        raise ComparisonError(f"{directory}: cannot be written ({error.strerror})") from None
    if old := sorted((*real.glob("*.jsonl*"), *simulated.glob("*.jsonl*"))):
        raise ComparisonError(f"{old[0]}: a recording already exists; choose an empty directory")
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
        raise ComparisonError(f"there is no recording of {lesson}; recorded lessons: {', '.join(recordings)}")
    (directory / f"1{SUFFIX}").write_bytes(recordings[lesson].read_bytes())


def simulate_beside(loaded: Loaded, real: Path, simulated: Path) -> None:
    """Records a simulated run for each real one, on the same nodes and each with a different seed."""
    from kubesim.interop.realcluster.fitting import simulated_counterpart

    for index, path in enumerate(sorted(real.glob(f"*{SUFFIX}"))):
        counterpart = simulated_counterpart(loaded, next(checked_lines(path))["meta"][REPLAY])
        simulate(counterpart, loaded.scenario.spec.seed + index, simulated / path.name)


def simulate(loaded: Loaded, seed: int, file: Path) -> None:
    """Records one run in virtual time, without narration."""
    from kubesim.cluster import NotReachedError
    from kubesim.lessons.scenario import ScenarioError, run_scenario
    from kubesim.sim import run

    recording = io.BytesIO()
    try:
        run(lambda: run_scenario(loaded, lambda _: None, seed=seed, trace_to=recording))
    except (ScenarioError, NotReachedError) as error:
        raise ComparisonError(f"the simulated run: {error}") from None
    save_recording(file, recording.getvalue())


def save_recording(file: Path, recording: bytes) -> None:
    """Writes a recording, compressed and without a timestamp."""
    try:
        file.write_bytes(gzip.compress(recording, mtime=0))
    except OSError as error:
        raise ComparisonError(f"{file}: cannot be written ({error.strerror})") from None


def compared(left: tuple[str, ...], right: tuple[str, ...], rules: Rules) -> Report:
    """Compares the recordings at these paths."""
    try:
        return compare_runs(read_all(left), read_all(right), rules)
    except RecordingError as error:
        raise ComparisonError(str(error)) from None


def without_paths(report: Report) -> Report:
    """Labels the runs as real and simulated, instead of with the paths of temporary files."""
    real = tuple(replace(run, label=REAL) for run in report.a)
    return replace(report, a=real, b=tuple(replace(run, label=SIMULATED) for run in report.b))


def read_all(places: tuple[str, ...]) -> list[RecordedRun]:
    """Reads the recordings at these paths, without duplicates."""
    paths = list(dict.fromkeys(path for place in places for path in recordings_in(place)))
    if len(paths) > RUNS_MAX:
        raise RecordingError(f"{len(paths)} runs on one side; at most {RUNS_MAX} are compared")
    return [read_run(path, keeps_rows=number == 0) for number, path in enumerate(paths)]  # For the HTML report.
