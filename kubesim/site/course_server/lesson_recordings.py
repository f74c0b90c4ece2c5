"""The recordings of lessons and of a teacher's drills. Another process creates those that are not in the cache."""

from concurrent.futures import Executor, Future
from contextlib import suppress
from functools import partial
from pathlib import Path
from threading import Lock
from typing import NamedTuple

from kubesim.api.consent import Consent
from kubesim.lessons.course import Catalog
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.serve.courses.step_files import step_consent
from kubesim.serve.disk_cache import CacheEntry
from kubesim.serve.pinned_packages import Files
from kubesim.site.builder.artifacts import inspect_recording
from kubesim.site.builder.drills import drill_data, drill_file
from kubesim.site.builder.pages import film_page, lesson_files, record_lesson, run_lesson
from kubesim.site.course_server.built_in_files import load_or_submit
from kubesim.site.course_server.step_inputs import Inputs, WatchedRun, inputs_of


class Recording(NamedTuple):
    """The files of a lesson's page, and the warnings for its author."""

    files: Files
    warnings: tuple[str, ...] = ()


class Entry(NamedTuple):
    """The recording of one version of a lesson."""

    inputs: Inputs  # Empty for a built-in one.
    recording: Future[Recording]


class LessonRecordings:
    """Keeps the latest recording of each lesson, for any thread."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._lock = Lock()
        self._entries: dict[tuple[str, Path], Entry] = {}

    def current(self, catalog: Catalog, step: str) -> Future[Recording]:
        """The recording of the lesson's files as they are now. Raises ScenarioError if they are invalid."""
        key = (step, catalog.file_of(step))
        inputs = _current_inputs(catalog, step)  # This checks the consent, so it must precede the cache.
        with self._lock:
            if key not in self._entries or self._entries[key].inputs != inputs:
                template = film_page("", None)  # It is the only file of web/page that a recording contains.
                cached = CacheEntry("lesson", Recording, step, inputs, template)
                compute = partial(record, catalog, step, inputs, cached)
                self._entries[key] = Entry(inputs, load_or_submit(self._pool, cached, compute))
            return self._entries[key].recording

    def latest(self, catalog: Catalog, step: str) -> Future[Recording]:
        """The recording that an open page shows, so that its Details match its stops after an edit."""
        entry = self._entries.get((step, catalog.file_of(step)))
        return entry.recording if entry else self.current(catalog, step)

    def forget_removed(self, catalog: Catalog) -> None:
        """Drops the recordings of lessons that the course no longer has."""
        existing = catalog.files().items()
        with self._lock:
            self._entries = {key: entry for key, entry in self._entries.items() if key in existing}


def record(catalog: Catalog, step: str, inputs: Inputs, cached: CacheEntry[Recording]) -> Recording:
    """Runs a lesson or a drill in a worker, and stores it if `inputs` are complete. Raises ScenarioError."""
    file = catalog.file_of(step)
    if step not in catalog.own():
        recording = Recording(lesson_files(step.removeprefix("lesson/"), record_lesson(file), catalog))
        cached.store(recording)
        return recording
    run = WatchedRun(file, step_consent(catalog, step))
    if step.startswith("drill/"):
        data = drill_data(load_scenario(file, consent=run.consent))
        recording = Recording({drill_file(step.removeprefix("drill/")): data})
    else:
        recording = _record_with_warnings(catalog, step, run.consent)
    with suppress(ScenarioError):  # A file may have changed since the request.
        if run.depends_only_on(inputs) and _current_inputs(catalog, step) == inputs:
            cached.store(recording)
    return recording


def _current_inputs(catalog: Catalog, step: str) -> Inputs:
    return inputs_of(catalog.file_of(step), step_consent(catalog, step)) if step in catalog.own() else {}


def _record_with_warnings(catalog: Catalog, step: str, consent: Consent) -> Recording:
    warnings: list[str] = []
    loaded = load_scenario(catalog.file_of(step), consent=consent._replace(warn=warnings.append))
    try:
        recording = run_lesson(loaded)
    except ScenarioError:
        raise
    except (Exception, SystemExit) as error:  # The lesson's own Python can raise anything.
        raise ScenarioError(f"{loaded.path}: the run failed: {type(error).__name__}: {error}") from None
    inspected = inspect_recording(recording, finds_omissions=True)
    warnings += inspected.warnings(loaded)
    files = lesson_files(step.removeprefix("lesson/"), inspected.player_data, catalog)
    return Recording(files, tuple(dict.fromkeys(warnings)))
