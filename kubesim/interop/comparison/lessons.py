"""Runs several lessons on a real and a simulated cluster, and compares each."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.interop.comparison.errors import ComparisonError
from kubesim.interop.comparison.recordings import (
    REAL,
    SUFFIX,
    compared,
    run_directories,
    save_recording,
    shipped_recordings,
    simulate_beside,
    write_shipped,
)
from kubesim.interop.comparison.request import RealRuns, connect
from kubesim.interop.realcluster.batch import Batch, Replayed
from kubesim.interop.realcluster.interruption import run_until_interrupted
from kubesim.lessons.scenario import Loaded, library, load_scenario
from kubesim.sim import Simulation

Progress = Callable[[str], None]


def comparable_lessons(*, recorded: bool) -> dict[str, Loaded]:
    """The built-in lessons that have a recording, or that can run on a real cluster."""
    lessons = {name: load_scenario(path) for name, path in library().items()}
    if recorded:
        return {name: loaded for name, loaded in lessons.items() if name in shipped_recordings()}
    return {name: loaded for name, loaded in lessons.items() if loaded.scenario.spec.replayable}


def lesson_results(
    request: RealRuns, lessons: dict[str, Loaded], rules: Rules, directory: Path, progress: Progress
) -> list[LessonResult]:
    """Records both sides of each lesson in a subdirectory of `directory`, and compares them."""
    directories = {name: run_directories(directory / name) for name in lessons}
    replayed = {} if request.recorded else replay_lessons(request, lessons, directory, progress)
    results = []
    for name, loaded in lessons.items():
        real, simulated = directories[name]
        if request.recorded:
            write_shipped(name, real)
        elif replayed[name].skipped or replayed[name].error:
            results.append(LessonResult(name, skipped=replayed[name].skipped, problem=replayed[name].error))
            continue
        try:
            simulate_beside(loaded, real, simulated)
            results.append(LessonResult(name, compared((str(real),), (str(simulated),), rules)))
        except ComparisonError as error:
            results.append(LessonResult(name, problem=str(error)))
    return results


def replay_lessons(
    request: RealRuns, lessons: dict[str, Loaded], directory: Path, progress: Progress
) -> dict[str, Replayed]:
    """Replays the lessons on the real cluster."""

    def save(name: str, run: int, recording: bytes) -> None:
        save_recording(directory / name / REAL / f"{run}{SUFFIX}", recording)

    async def replay(sim: Simulation) -> dict[str, Replayed]:
        batch = Batch(sim, access, options, lessons, progress, save)
        await batch.run(parallel=request.parallel, runs=request.runs)
        return batch.results

    with connect(request) as (access, options):
        results = run_until_interrupted(replay)
    progress("running the same lessons in simulation")
    return results
