"""Runs several lessons on a real and a simulated cluster, and compares each."""

from collections import Counter
from collections.abc import Callable
from pathlib import Path

from msgspec.structs import replace

from kubesim.compare.real_cluster.batch import Batch, Replayed
from kubesim.compare.real_cluster.interruption import run_until_interrupted
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.recordings import (
    SUFFIX,
    run_directories,
    save_recording,
    shipped_recordings,
    without_paths,
    write_shipped,
)
from kubesim.compare.scenarios.request import RealRuns, connect
from kubesim.compare.scenarios.simulating import SimulationError, compare_with_simulation, predict
from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.runs import Report
from kubesim.scenario import Loaded, library, load_scenario
from kubesim.sim import Simulation

Progress = Callable[[str], None]
ShowTable = Callable[[Report], None]


def comparable_lessons(*, recorded: bool) -> dict[str, Loaded]:
    """The built-in lessons that have a recording, or that can run on a real cluster."""
    lessons = {name: load_scenario(path) for name, path in library().items()}
    if recorded:
        return {name: loaded for name, loaded in lessons.items() if name in shipped_recordings()}
    return {name: loaded for name, loaded in lessons.items() if loaded.scenario.spec.replayable}


def lesson_results(
    request: RealRuns, lessons: dict[str, Loaded], rules: Rules, directory: Path, progress: Progress,
    show_first: ShowTable | None = None,
) -> list[LessonResult]:  # fmt: skip
    """Records both sides of each lesson in a subdirectory of `directory`, and compares them."""
    directories = {name: directory / name for name in lessons}
    return LessonComparison(request, lessons, rules, directories, progress).run(show_first)


class LessonComparison:
    """The comparison of some lessons, each with a directory for its recordings."""

    def __init__(
        self, request: RealRuns, lessons: dict[str, Loaded], rules: Rules, directories: dict[str, Path],
        progress: Progress, *, reports_skips: bool = True,
    ) -> None:  # fmt: skip
        self._request = request
        self._lessons = lessons
        self._rules = rules
        self._directories = {name: run_directories(directory) for name, directory in directories.items()}
        self._progress = progress
        self._reports_skips = reports_skips
        self._runs: Counter[str] = Counter()
        self._stalls: dict[str, list[str]] = {name: [] for name in lessons}
        self.replayed = {name: Replayed() for name in lessons}

    def run(self, show_first: ShowTable | None = None) -> list[LessonResult]:
        """Compares the lessons. One that differs in its only run is repeated once, because real clusters have races.

        `show_first` receives the report of that run before the repetition starts.
        """
        names = list(self._lessons)
        if self._request.recorded:
            for name in names:
                write_shipped(name, self._lessons[name].variation.changes, self._directories[name][0])
            return [self._compare(name) for name in names]
        self._replay(names)
        results = {name: self._compare(name) for name in names}
        differing = [name for name, result in results.items() if result.report and result.report.differences]
        if differing and self._request.runs == 1:
            for name in differing:
                if show_first is not None and (report := results[name].report) is not None:
                    show_first(report)
                self._progress(f"{name}: {results[name].summary}; repeating it once")
            self._replay(differing)
            for name in differing:
                if (report := self._compare(name).report) is not None:
                    results[name] = LessonResult(name, replace(report, is_repeated=True))
        return [self._unless_stalled(result) for result in results.values()]

    def _unless_stalled(self, result: LessonResult) -> LessonResult:
        """A difference is one that every run shows, so a single run without a stall confirms it."""
        stalls = self._stalls[result.name]
        if result.status != "differs" or len(stalls) < self._runs[result.name]:
            return result
        problem = f"{stalls[-1]}, which may have caused a difference, so the run has no verdict"
        return LessonResult(result.name, problem=problem)

    def _replay(self, names: list[str]) -> None:
        async def replay(sim: Simulation) -> dict[str, Replayed]:
            lessons = {name: self._lessons[name] for name in names}
            batch = Batch(
                sim, access, options, lessons, self._progress, self._save, predict, reports_skips=self._reports_skips
            )
            await batch.run(parallel=self._request.parallel, runs=self._request.runs)
            return batch.results

        with connect(self._request) as (access, options):
            self.replayed |= run_until_interrupted(replay, self._progress)
        for name in names:
            self._stalls[name] += self.replayed[name].stalls
        if self._runs:
            self._progress("running the same in simulation")

    def _save(self, name: str, recording: bytes) -> None:
        self._runs[name] += 1
        save_recording(self._directories[name][0] / f"{self._runs[name]}{SUFFIX}", recording)

    def _compare(self, name: str) -> LessonResult:
        replayed = self.replayed[name]
        if replayed.skipped or replayed.error:
            return LessonResult(name, skipped=replayed.skipped, problem=replayed.error)
        real, simulated = self._directories[name]
        try:
            report = compare_with_simulation(self._lessons[name], real, simulated, self._rules)
            return LessonResult(name, without_paths(report) if self._request.keep is None else report)
        except ComparisonError as error:
            return LessonResult(name, problem=str(error), has_run=isinstance(error, SimulationError))
