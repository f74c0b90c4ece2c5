"""The static files of the pages. A lesson or an experiment runs in another process when it is first requested."""

import re
from collections.abc import Iterable
from concurrent.futures import Executor
from functools import cached_property, partial
from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.lessons.course.consent import validate_step
from kubesim.scenario import Loaded, ScenarioError
from kubesim.serve.courses.step_files import step_consent
from kubesim.serve.disk_cache import installation
from kubesim.site.browser.experiment_runs import load_run
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import published_consent
from kubesim.site.builder.drills import HOME_FILE, drill_outline, home_round, level_data
from kubesim.site.builder.experiments import combinations_of, page_data
from kubesim.site.builder.pages import RULES_FILE, list_files, page_files, rules_file
from kubesim.site.builder.steps import refuse_in
from kubesim.site.course_server.built_in_files import BuiltInFiles
from kubesim.site.course_server.experiment_recordings import ExperimentRecordings
from kubesim.site.course_server.lesson_recordings import LessonRecordings
from kubesim.site.course_server.manual import LocalManual
from kubesim.site.course_server.outcomes import OutcomeWorkers, neighbours_of
from kubesim.site.course_server.problems import problems_in

FIRST_STEP = "lesson/desired-and-actual-state"  # Of the home page's course. It is recorded in advance.
LESSON_FILE = re.compile(r"(?:lesson|film|details|manifests)-([\w-]+)\.(?:json|html)")
DRILL_FILE = re.compile(r"drill-([\w-]+)(?:\.(\d\d?))?\.json")  # With the number of a level.
EXPERIMENT_FILE = re.compile(r"experiment-([\w-]+)\.json")
OUTCOME_FILE = re.compile(r"outcome-([\w-]+)\.([\d-]+)\.json")


class PageFiles:
    """Creates each version of a file once, for any thread. `pool` records the lessons."""

    def __init__(self, pool: Executor, catalog: Catalog = LIBRARY) -> None:
        self.catalog = catalog  # The last valid one, so that open pages keep working during an edit.
        installation()  # Before kubesim's files can change.
        self._built_in = BuiltInFiles(pool)
        self._runs = ExperimentRecordings(pool)
        self._lessons = LessonRecordings(pool)
        if catalog.directory is None:
            self._lessons.current(LIBRARY, FIRST_STEP)
        self._pages = page_files(catalog)
        self._outcomes = OutcomeWorkers()

    def close(self) -> None:
        """Ends the runs of experiments."""
        self._outcomes.close()

    def reload(self) -> None:
        """Reads a teacher's course again. Raises ScenarioError if its course.yaml is invalid."""
        if self.catalog.directory:
            catalog = Catalog(self.catalog.directory, self.catalog.granted)
            self._pages |= list_files(catalog)
            self._lessons.forget_removed(catalog)
            self.catalog = catalog

    def problems(self, step: str) -> Object:
        """Applies the edits of a teacher's course and of one step, and returns their errors and warnings."""
        directory = self.catalog.directory or Path()
        answer: Object = {"errors": [], "warnings": [], "isCourseValid": False}
        try:
            self.reload()
            answer["isCourseValid"] = True
            answer["warnings"] = [each for text in self._load(step) for each in problems_in(text, directory)]
        except ScenarioError as error:
            answer["errors"] = problems_in(str(error), directory)
        return answer

    def _load(self, step: str) -> Iterable[str]:
        """Returns the warnings about a teacher's step. Raises ScenarioError."""
        catalog = self.catalog
        if step not in catalog.own():
            return ()
        if step.startswith(("lesson/", "drill/")):
            return self._lessons.current(catalog, step).result().warnings
        warnings: list[str] = []
        validate_step(catalog.file_of(step), step_consent(catalog, step)._replace(warn=warnings.append))
        if step.startswith("experiment/"):
            _check_self_contained(catalog.file_of(step))
        return dict.fromkeys(warnings)

    def get(self, name: str) -> bytes | None:
        """The content of a file; None if there is no such file. Raises ScenarioError if its run fails."""
        if name == HOME_FILE:
            return self._built_in.get(name, home_round)
        if name == RULES_FILE:
            return self._built_in.get(name, rules_file)
        if name.startswith("runs/"):
            return self._runs.get(self.catalog, name)
        if name.startswith("manual/"):
            return self._manual.get(name.removeprefix("manual/"), self.catalog.listed())
        if (found := LESSON_FILE.fullmatch(name)) and f"lesson/{found[1]}" in self.catalog.files():
            return self._lessons.latest(self.catalog, f"lesson/{found[1]}").result().files.get(name)
        if (found := DRILL_FILE.fullmatch(name)) and f"drill/{found[1]}" in self.catalog.files():
            return self._drill(name, f"drill/{found[1]}", found[2])
        if (found := EXPERIMENT_FILE.fullmatch(name)) and f"experiment/{found[1]}" in self.catalog.files():
            return self._experiment(found[1])
        if (found := OUTCOME_FILE.fullmatch(name)) and f"experiment/{found[1]}" in self.catalog.files():
            return self._outcome(found[1], found[2])
        return self._pages.get(name)

    def _drill(self, name: str, step: str, level: str | None) -> bytes | None:
        """A built-in drill is sent level by level. A teacher's is complete, as `problems` has run all its rounds."""
        if step in self.catalog.own():
            return self._lessons.latest(self.catalog, step).result().files.get(name)
        file = self.catalog.file_of(step)
        if level is None:
            return self._built_in.get(name, partial(drill_outline, file))
        return self._built_in.get(name, partial(level_data, file, int(level) - 1))

    def _experiment(self, name: str) -> bytes:
        """The data of its page, with the outcomes that are known so far."""
        loaded = self._load_experiment(name)
        return msgspec.json.encode(page_data(loaded, self._outcomes.known(combinations_of(loaded).values())))

    def _outcome(self, name: str, key: str) -> bytes | None:
        every = combinations_of(self._load_experiment(name))
        if key not in every:
            return None
        known = self._outcomes.known(every.values())
        pending = None if key in known else self._outcomes.request(every[key])
        self._outcomes.prepare([every[each] for each in neighbours_of(key, every) if each not in known])
        return msgspec.json.encode(pending.result() if pending else known[key])

    @cached_property
    def _manual(self) -> LocalManual:
        return LocalManual()

    def _load_experiment(self, name: str) -> Loaded:
        step = f"experiment/{name}"
        return load_run(self.catalog.file_of(step), (), step_consent(self.catalog, step))


def _check_self_contained(experiment: Path) -> None:
    """Raises ScenarioError with the line to edit if the workers would refuse to compute the outcomes."""
    try:
        validate_step(experiment, published_consent(experiment, partial(refuse_in, experiment)))
    except OpeningError as error:
        rule = "The page of an experiment uses only the files of its course, and runs no Python."
        raise ScenarioError(f"{error}\n{rule}") from None
