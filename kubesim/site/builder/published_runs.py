"""The runs of an experiment that a site publishes, so that "Watch this run" needs no Python.

A combination is recorded before its outcome is needed, and the recorded run also gives that outcome. So a first build
simulates it only once. The solutions of a large experiment are the exception: only their outcomes identify them.
"""

import gzip
from collections.abc import Collection
from typing import NamedTuple

from kubesim.scenario import Loaded
from kubesim.scenario.experiment.outcomes import Outcome, experiment_of, load_case
from kubesim.scenario.experiment.settings import initial_settings
from kubesim.scenario.loading.load import RejectedError
from kubesim.scenario.spec.parameters import CASE
from kubesim.serve.disk_cache import CacheEntry
from kubesim.serve.pinned_packages import Files, Progress
from kubesim.sim import collecting_rarely
from kubesim.site.browser.experiment_runs import record_case
from kubesim.site.builder.experiments import (
    Combination,
    all_outcomes,
    combinations_of,
    compute_outcome,
    loaded_for_run,
    replies_to,
    result_in,
)
from kubesim.system.worker_pool import WorkerPool, pickled

RUNS_MAX = 40  # Of one experiment. A run adds about 50 kB to a site, and a second or two to its first build.

Recordings = dict[str, bytes]  # Of one combination, by case, compressed with gzip. Empty if Kubernetes rejects it.


class PublishedRuns(NamedTuple):
    """The outcomes of all combinations, and the files of the published runs."""

    outcomes: dict[str, Outcome]
    files: Files
    paths: dict[str, str]  # Of those files, by settings such as `grace=20s&case=power`.


def publish_runs(name: str, loaded: Loaded, progress: Progress, runs_max: int = RUNS_MAX) -> PublishedRuns:
    """Records all runs or, if there are more than `runs_max`, those of the initial settings and of the solutions.

    Raises ScenarioError if a combination cannot run.
    """
    wanted = list(combinations_of(loaded).values())
    first = wanted
    if len(wanted) * len(_cases_of(loaded)) > runs_max:
        first = [each for each in wanted if each.settings == initial_settings(loaded.parameters)]
    recorded = _record_all(name, first, progress)
    outcomes = all_outcomes(loaded.path, progress)
    solutions = [each for each in wanted if outcomes[each.key].is_solution and each not in recorded]
    recorded |= _record_all(name, solutions, progress)
    published = PublishedRuns(outcomes, {}, {})
    for combination, recordings in recorded.items():
        for number, (case, content) in enumerate(recordings.items()):
            path = f"runs/{name}/{combination.key}.{number}.gzip"  # Some servers change the encoding of a `.gz`.
            settings = [*combination.settings, f"{CASE}={case}"] if case else combination.settings
            published.files[path] = content
            published.paths["&".join(settings)] = path
    return published


def _record_all(name: str, wanted: Collection[Combination], progress: Progress) -> dict[Combination, Recordings]:
    """Those that are not in the cache are recorded in parallel."""
    cached = {each: _entry_of(each).load() for each in wanted}
    found = {each: recordings for each, recordings in cached.items() if recordings is not None}
    missing = [each for each in wanted if each not in found]

    def report() -> None:
        progress(f"recording {name}: {len(found)} of {len(wanted)} combinations")

    if missing:
        report()
    with WorkerPool(pickled(record_combination)) as pool:
        for reply in replies_to(pool, missing):
            found[reply.task] = result_in(reply)
            _entry_of(reply.task).store(found[reply.task])
            report()
    return {each: found[each] for each in wanted}


def record_combination(combination: Combination) -> Recordings:
    """Records each case in a worker, and stores the combination's outcome."""
    recordings = {}
    readings = {}
    # Building a page's data creates as little garbage as the run before it.
    with loaded_for_run(combination) as loaded, collecting_rarely():
        for case in _cases_of(loaded):
            try:
                recording = record_case(load_case(loaded, case, combination.settings))
            except RejectedError:
                return {}
            recordings[case] = gzip.compress(recording.player_data, mtime=0)
            readings[case] = recording.readings
    compute_outcome(combination, readings)
    return recordings


def _cases_of(loaded: Loaded) -> list[str]:
    return list(experiment_of(loaded).cases or [""])


def _entry_of(combination: Combination) -> CacheEntry[Recordings]:
    return CacheEntry("runs", Recordings, combination.version, combination.key)
