"""Computes the outcomes of an experiment in worker processes, through the cache, and creates the data of its page."""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from kubesim.api.stored import Object
from kubesim.cluster import NotReachedError
from kubesim.lessons.course.shared_files import shared_files
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.experiment.description import describe_experiment
from kubesim.scenario.experiment.outcomes import Outcome, run_experiment
from kubesim.scenario.experiment.readings import Readings
from kubesim.scenario.experiment.settings import combinations, initial_settings, is_offered
from kubesim.serve.disk_cache import CacheEntry, installation
from kubesim.serve.pinned_packages import Progress
from kubesim.sim.errors import SimulationError
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import published_consent
from kubesim.site.step_contents import contents_of_paths, may_run_installed_plugin
from kubesim.system.processes import usable_cpus
from kubesim.system.worker_pool import Reply, Worker, WorkerDiedError, WorkerPool, pickled
from kubesim.web.markdown import render

WORKERS_MAX = 8
PROSE_FIELDS = ("about", "hint", "conclusion")


class Combination(NamedTuple):
    """The task of a worker. `settings` are values of `--set`."""

    path: Path
    version: str  # Of the experiment's files.
    key: str
    settings: tuple[str, ...]

    def cache_entry(self) -> CacheEntry[Outcome]:
        """The place of its outcome."""
        return CacheEntry("outcome", Outcome, self.version, self.key)

    def error(self, reason: object) -> ScenarioError:
        """Says that it cannot run, and why."""
        options = " ".join(f"--set {each}" for each in self.settings)
        return ScenarioError(f"the experiment cannot run with {options}: {reason}")


def all_outcomes(path: Path, progress: Progress = lambda _: None) -> dict[str, Outcome]:
    """The outcome of every combination of the experiment in this file.

    Those that are not in the cache are computed in parallel. Raises ScenarioError if one cannot run.
    """
    loaded = load_scenario(path)
    wanted = combinations_of(loaded).values()
    outcomes = cached_outcomes(wanted)
    missing = [each for each in wanted if each.key not in outcomes]

    def report() -> None:
        progress(f"running {loaded.scenario.metadata.name}: {len(outcomes)} of {len(wanted)} combinations")

    if missing:
        report()
    with outcome_pool() as pool:
        for reply in replies_to(pool, missing):
            outcomes[reply.task.key] = result_in(reply)
            report()
    return {each.key: outcomes[each.key] for each in wanted}


def combinations_of(loaded: Loaded) -> dict[str, Combination]:
    """All combinations by their keys."""
    version = version_of(loaded.path)
    settings = combinations(loaded.parameters)
    return {key: Combination(loaded.path, version, key, each) for key, each in settings.items()}


def version_of(scenario: Path) -> str:
    """A hash of the files of an experiment. It does not depend on where they are."""
    directory = scenario.parent
    contents = contents_of_paths(scenario, directory.rglob("*"))
    own = {path.relative_to(directory).as_posix(): content for path, content in contents.items() if content}
    shared = {name: path.read_bytes() for name, path in shared_files(scenario).items()}
    return sha256(msgspec.msgpack.encode((scenario.name, own, shared))).hexdigest()[:32]


def cached_outcomes(wanted: Iterable[Combination]) -> dict[str, Outcome]:
    """The outcomes that the cache has, by their keys."""
    return {each.key: outcome for each in wanted if (outcome := each.cache_entry().load())}


def outcome_pool() -> WorkerPool:
    """A pool for combinations, which has no workers yet."""
    return WorkerPool(pickled(compute_outcome))


def replies_to(pool: WorkerPool, tasks: Sequence[Combination]) -> Iterator[Reply]:
    """Starts workers for the tasks, and yields each reply as it arrives."""
    waiting = deque(tasks)

    def submit_next(worker: Worker) -> None:
        task = waiting.popleft()
        worker.submit(task, task)

    for _ in range(min(len(tasks), usable_cpus(), WORKERS_MAX)):
        submit_next(pool.start_worker())
    while reply := pool.receive():
        yield reply
        if waiting:
            submit_next(reply.worker)


@contextmanager
def loaded_for_run(combination: Combination) -> Iterator[Loaded]:
    """Loads the experiment in a worker, and converts the errors of its runs into ScenarioError.

    As in a link, the experiment may use only the files of its course.
    """
    installation()  # Before the run, so that an edit of kubesim during it is noticed.
    try:
        yield load_scenario(combination.path, consent=published_consent(combination.path))
    except (OpeningError, NotReachedError, SimulationError) as error:
        raise ScenarioError(str(error)) from None


def compute_outcome(combination: Combination, known: Mapping[str, Readings] | None = None) -> Outcome:
    """Runs the cases of a combination whose readings are not `known`, and stores its outcome."""
    outside: list[Path] = []
    with loaded_for_run(combination) as loaded:

        def note(action: str, subject: str) -> None:
            loaded.consent.ask(action, subject)
            outside.append(loaded.folder / subject)

        watched = loaded._replace(consent=loaded.consent._replace(ask=note))
        outcome = run_experiment(watched, combination.settings, known=known)
    outcome = msgspec.json.decode(msgspec.json.encode(outcome), type=Outcome)  # As from the cache, in which 3 is 3.0.
    if _version_covers(combination, outside):
        combination.cache_entry().store(outcome)
    return outcome


def _version_covers(combination: Combination, outside: Iterable[Path]) -> bool:
    """False if a file has changed since the request, or if the settings select a shared file that the version lacks."""
    scenario = combination.path
    shared = {path.resolve() for path in shared_files(scenario).values()}
    has_all_files = all(path.is_dir() or path.resolve() in shared for path in outside)
    return has_all_files and version_of(scenario) == combination.version and not may_run_installed_plugin(scenario)


def result_in(reply: Reply) -> Any:
    """The result of a worker. Raises ScenarioError if it has failed."""
    combination: Combination = reply.task
    match reply.error:
        case None:
            return reply.result
        case ScenarioError():
            raise combination.error(reply.error)
        case WorkerDiedError():
            raise combination.error("its process was killed, perhaps for lack of memory")
        case _:
            raise combination.error(f"internal error: {reply.error!r}")


def page_data(loaded: Loaded, outcomes: Mapping[str, Outcome]) -> Object:
    """What the page of an experiment reads."""
    described = describe_experiment(loaded)
    prose = {field: render(described[field]) for field in PROSE_FIELDS}
    measurements = [each | {"hint": render(each["hint"])} for each in described["measurements"]]
    return {"experiment": described | prose | {"measurements": measurements}, "outcomes": msgspec.to_builtins(outcomes)}


def review_outcomes(loaded: Loaded, outcomes: Mapping[str, Outcome]) -> list[str]:
    """The warnings for an author who publishes an experiment. Raises ScenarioError if it has no results to show."""
    rejections = [each.rejection for each in outcomes.values()]
    if all(rejections):
        raise ScenarioError(f"Kubernetes rejects every combination of the settings: {rejections[0]}")
    warnings = sorted({str(doubt) for each in outcomes.values() for doubt in each.doubts})
    if warning := warning_about(loaded, outcomes):
        warnings.append(f"{warning}.")
    return warnings


def warning_about(loaded: Loaded, outcomes: Mapping[str, Outcome]) -> str:
    """Why the reader of this experiment has nothing to find; "" if there is something."""
    offered = {
        key: each for key, each in combinations(loaded.parameters).items() if is_offered(each, loaded.parameters)
    }
    solutions = [each for key, each in offered.items() if outcomes[key].is_solution]
    if not solutions:
        return "no combination meets all goals; relax a goal or offer other values (`kubesim sweep` lists the results)"
    if initial_settings(loaded.parameters) in solutions:
        return "the initial settings already meet all goals; change a default or tighten a goal"
    return ""
