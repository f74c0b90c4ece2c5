"""The static files of the pages. A lesson or an experiment runs in another process when it is first requested."""

from __future__ import annotations

import re
from concurrent.futures import Executor, Future
from functools import cached_property
from threading import Lock

import msgspec

from kubesim.lessons.course.catalog import LIBRARY
from kubesim.lessons.scenario import load_scenario
from kubesim.lessons.scenario.library import experiments, library
from kubesim.serve.browser.site.experiments import combinations_of, page_data
from kubesim.serve.browser.site.pages import HOME_LESSON, home_figure, lesson_files, page_files, record_lesson
from kubesim.serve.course_server.experiment_recordings import ExperimentRecordings
from kubesim.serve.course_server.manual import LocalManual
from kubesim.serve.course_server.outcomes import OutcomeWorkers, neighbours_of
from kubesim.serve.pinned_packages import Files

LESSON_FILE = re.compile(r"(?:lesson|film|details|manifests)-([\w-]+)\.(?:json|html)")
EXPERIMENT_FILE = re.compile(r"experiment-([\w-]+)\.json")
OUTCOME_FILE = re.compile(r"outcome-([\w-]+)\.([\d-]+)\.json")


class PageFiles:
    """Creates each file once, for any thread. `pool` records the lessons."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._runs = ExperimentRecordings(pool)
        self._lock = Lock()
        self._lessons: dict[str, Future[Files]] = {}
        self._lesson(HOME_LESSON)  # This also starts the pool's processes, before the server has any threads.
        self._pages = page_files()
        self._outcomes = OutcomeWorkers()

    def close(self) -> None:
        """Ends the runs of experiments."""
        self._outcomes.close()

    def get(self, name: str) -> bytes | None:
        """The content of a file; None if there is no such file. Raises ScenarioError if its run fails."""
        if name == "home-figure.json":
            return self._lesson(HOME_LESSON).result()[name]
        if name.startswith("runs/"):
            return self._runs.get(name)
        if name.startswith("manual/"):
            return self._manual.get(name.removeprefix("manual/"), LIBRARY.listed())
        if (found := LESSON_FILE.fullmatch(name)) and found[1] in library():
            return self._lesson(found[1]).result().get(name)
        if (found := EXPERIMENT_FILE.fullmatch(name)) and found[1] in experiments():
            return self._experiment(found[1])
        if (found := OUTCOME_FILE.fullmatch(name)) and found[1] in experiments():
            return self._outcome(found[1], found[2])
        return self._pages.get(name)

    def _experiment(self, name: str) -> bytes:
        """The data of its page, with the outcomes that are known so far."""
        loaded = load_scenario(experiments()[name])
        return msgspec.json.encode(page_data(loaded, self._outcomes.known(combinations_of(loaded).values())))

    def _outcome(self, name: str, key: str) -> bytes | None:
        every = combinations_of(load_scenario(experiments()[name]))
        if key not in every:
            return None
        known = self._outcomes.known(every.values())
        pending = None if key in known else self._outcomes.request(every[key])
        self._outcomes.prepare([every[each] for each in neighbours_of(key, every) if each not in known])
        return msgspec.json.encode(pending.result() if pending else known[key])

    @cached_property
    def _manual(self) -> LocalManual:
        return LocalManual()

    def _lesson(self, name: str) -> Future[Files]:
        with self._lock:
            if name not in self._lessons:
                self._lessons[name] = self._pool.submit(record_files, name)
            return self._lessons[name]


def record_files(name: str) -> Files:
    """Runs a lesson, and returns the files that are created from its recording."""
    data, _ = record_lesson(library()[name])
    return lesson_files(name, data) | ({"home-figure.json": home_figure(data)} if name == HOME_LESSON else {})
