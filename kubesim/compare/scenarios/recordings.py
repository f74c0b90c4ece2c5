"""The recordings of both sides: their directories, the real ones that come with kubesim, and their comparison."""

import contextlib
import gzip
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path

from msgspec.structs import replace

from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.request import RUNS_MAX
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import (
    OTHER_PODS,
    REPLAY,
    WITHOUT_BEHAVIOURS,
    RecordingError,
    checked_lines,
    read_run,
    recordings_in,
)
from kubesim.history.compare.runs import REAL, SIMULATED, Report, compare_runs
from kubesim.system.files import make_private_directory, write_private

SUFFIX = ".jsonl.gz"
OTHER_PODS_PREFIX = "other-pods-"  # Of the files of simulated runs that only the comparison of placement reads.
WITHOUT_BEHAVIOURS_PREFIX = "without-behaviors-"  # Of those that only show what depends on a described behavior.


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
            make_private_directory(each)
    except OSError as error:
        raise ComparisonError(f"{directory}: cannot be written ({error.strerror})") from None
    if old := sorted((*real.glob("*.jsonl*"), *simulated.glob("*.jsonl*"))):
        raise ComparisonError(f"{old[0]}: a recording already exists; choose an empty directory")
    return real, simulated


def shipped_recordings() -> dict[str, Traversable]:
    """The recordings of a real cluster that come with kubesim, by `recording_name`."""
    directory = resources.files("kubesim_fidelity") / "lessons"
    files = sorted(directory.iterdir(), key=lambda file: file.name) if directory.is_dir() else []
    return {file.name.removesuffix(SUFFIX): file for file in files if file.name.endswith(SUFFIX)}


def recording_name(lesson: str, changes: Sequence[str]) -> str:
    """`node-failure`, or `node-failure+grace=20s` for a run with `--set`."""
    return "+".join([lesson, *sorted(changes)])


def write_shipped(lesson: str, changes: Sequence[str], directory: Path) -> None:
    """Copies the shipped recording of a lesson with these settings into a directory."""
    recordings = shipped_recordings()
    if lesson not in recordings:
        lessons = ", ".join(name for name in recordings if "+" not in name)
        raise ComparisonError(f"there is no recording of {lesson}; recorded lessons: {lessons}")
    variants = {name: name.split("+")[1:] for name in sorted(recordings) if name.partition("+")[0] == lesson}
    for name, recorded in variants.items():
        if are_same_settings(recorded, changes):
            (directory / f"1{SUFFIX}").write_bytes(recordings[name].read_bytes())
            return
    choices = "".join(f"\n  {as_options(recorded) or 'the defaults'}" for recorded in variants.values())
    raise ComparisonError(
        f"there is no recording of {lesson} with {as_options(changes)}; omit --recorded to use your cluster, or choose "
        f"recorded settings:{choices}"
    )


def are_same_settings(recorded: Sequence[str], given: Sequence[str]) -> bool:
    """Whether two lists of `NAME=VALUE` are equal, apart from their order and the units of durations."""
    from kubesim.scenario.spec.parameters import is_same  # Two recordings are compared without the scenario format.

    ours = dict(each.split("=", 1) for each in recorded)
    theirs = dict(each.removeprefix("spec.").removeprefix("parameters.").split("=", 1) for each in given)
    return ours.keys() == theirs.keys() and all(is_same(ours[name], theirs[name]) for name in ours)


def as_options(changes: Sequence[str]) -> str:
    """`--set grace=20s --set toleration=30`."""
    return " ".join(f"--set {each}" for each in changes)


def save_recording(file: Path, recording: bytes) -> None:
    """Writes a recording, compressed and without a timestamp."""
    try:
        write_private(file, gzip.compress(recording, mtime=0))
    except OSError as error:
        raise ComparisonError(f"{file}: cannot be written ({error.strerror})") from None


def compared(left: tuple[str, ...], right: tuple[str, ...], rules: Rules) -> Report:
    """Compares the recordings at these paths: as a lesson if one side is a replay, and otherwise event by event."""
    try:
        sides = paths_of(left), paths_of(right)
        has_replay = any(REPLAY in next(checked_lines(paths[0]))["meta"] for paths in sides)
        # The HTML report needs the rows of each side's first run.
        a, b = ([read_run(path, keeps_rows=has_replay or path == paths[0]) for path in paths] for paths in sides)
        with_other_pods = [run for run in (*a, *b) if OTHER_PODS in run.meta]
        without_behaviours = [run for run in (*a, *b) if WITHOUT_BEHAVIOURS in run.meta]
        a, b = ([run for run in side if not run.meta.keys() & {OTHER_PODS, WITHOUT_BEHAVIOURS}] for side in (a, b))
        if not a or not b:
            label = [*with_other_pods, *without_behaviours][0].label
            raise RecordingError(f"{label} only supplements the other simulated runs; pass those too")
        report = compare_runs(a, b, rules)
    except RecordingError as error:
        raise ComparisonError(str(error)) from None
    if not has_replay:
        return report
    from kubesim.compare.scenarios.verdict import judge_lesson

    return judge_lesson(report, rules, with_other_pods, without_behaviours)


def without_paths(report: Report) -> Report:
    """Labels the runs as real and simulated, instead of with the paths of temporary files."""
    real = tuple(replace(run, label=REAL) for run in report.a)
    return replace(report, a=real, b=tuple(replace(run, label=SIMULATED) for run in report.b))


def paths_of(places: tuple[str, ...]) -> list[Path]:
    """The recordings at these paths, without duplicates."""
    paths = list(dict.fromkeys(path for place in places for path in recordings_in(place)))
    runs = sum(not path.name.startswith((OTHER_PODS_PREFIX, WITHOUT_BEHAVIOURS_PREFIX)) for path in paths)
    if runs > RUNS_MAX:
        raise RecordingError(f"{runs} runs on one side; at most {RUNS_MAX} are compared")
    return paths
