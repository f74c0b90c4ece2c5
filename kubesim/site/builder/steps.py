"""The steps that a site publishes. Those of a teacher follow the rules of `kubesim share`.

They are validated and run as a copy of the published files, so the build sees exactly what a student's browser gets.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kubesim.api.consent import TRUSTED, is_inside
from kubesim.cluster import NotReachedError
from kubesim.lessons.course import Catalog
from kubesim.lessons.course.consent import validate_step
from kubesim.lessons.exercise import Exercise
from kubesim.lessons.exercise.trial import attempt_at
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.serve.pinned_packages import SiteError
from kubesim.sim import SimulationError, run
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import binary_files, files_of, pack_step, published_consent, refuse, unpack
from kubesim.site.builder.secrets_notice import warn_about_secrets

Warn = Callable[[str], None]
# The kubectl commands with a file that only a run reads.
READS_FILE = re.compile(r"(^|\s)(--[a-z-]+-file|--cert|--key|--kustomize|-k|cp)\b")


class PublishedStep(NamedTuple):
    """A step of a site. For a teacher's step, `file` is in the copy, and `packed` has the published files."""

    id: str
    original: Path
    file: Path
    packed: str = ""

    @property
    def name(self) -> str:
        """The id without the kind."""
        return self.id.partition("/")[2]

    def load(self) -> Loaded:
        """Loads a lesson or an experiment."""
        return load_scenario(self.file, consent=published_consent(self.file) if self.packed else TRUSTED)

    def locate(self, message: object) -> str:
        """Makes a message name the original file."""
        text = str(message).replace(str(self.file.parent), str(self.original.parent))
        return text if str(self.original.parent) in text else f"{self.original}: {text}"

    @contextmanager
    def reporting_errors(self) -> Iterator[None]:
        """Converts an error in loading or running the step into a SiteError."""
        try:
            yield
        except (OpeningError, ScenarioError, SimulationError, NotReachedError) as error:
            raise SiteError(self.locate(error)) from None


def published_steps(catalog: Catalog, scratch: Path, warn: Warn) -> list[PublishedStep]:
    """The listed steps, with the teacher's first. Raises SiteError with the errors of all of them."""
    steps = []
    errors = []
    own = catalog.own()
    for step, file in own.items():
        try:
            steps.append(publish_step(step, file, scratch / step, warn))
        except SiteError as error:
            errors.append(str(error))
    if errors:
        raise SiteError("\n".join(errors))
    return steps + [PublishedStep(step, file, file) for step, file in catalog.listed().items() if step not in own]


def publish_step(step_id: str, file: Path, place: Path, warn: Warn) -> PublishedStep:
    """Copies a teacher's step into `place`. Raises SiteError if it is invalid, or if a site cannot contain it."""
    directory = file.parent
    if not is_inside(directory, directory.parent):
        raise SiteError(f"{directory} points outside the course; replace it with a copy")
    step = PublishedStep(step_id, file, place / directory.resolve().name / file.name)
    with step.reporting_errors():
        validate_step(file, published_consent(file, partial(refuse_in, file))._replace(warn=warn))
        packed = pack_step(file)
        is_incomplete = warn_about_binary_files(directory, warn)
        warn_about_secrets(files_of(packed), warn)
        copy = unpack(packed, place)
        try:
            loaded = validate_step(copy, published_consent(copy))
            if isinstance(loaded, Exercise):  # The build runs lessons and experiments in any case.
                check_setup(loaded, is_incomplete=is_incomplete)
        except ScenarioError as error:
            rule = "Hidden files, linked directories and files that are not UTF-8 text are not published."
            raise ScenarioError(f"{error}\n{rule}") from None
    return step._replace(packed=packed)


def warn_about_binary_files(directory: Path, warn: Warn) -> bool:
    """Names the files that are left out because they are not text, and returns whether there are any."""
    paths = binary_files(directory)
    for path in paths:
        warn(f"{path}: this file is not published, because it is not UTF-8 text")
    return bool(paths)


def check_setup(exercise: Exercise, *, is_incomplete: bool) -> None:
    """Raises ScenarioError if its cluster cannot be created from the published files."""
    lines = [line for step in exercise.start.scenario.spec.steps for line in step.kubectl]
    if not is_incomplete and not any(map(READS_FILE.search, lines)):
        return

    async def set_up() -> None:
        async with attempt_at(exercise, None, {}):
            pass

    try:
        run(set_up)
    except (SimulationError, NotReachedError) as error:
        raise ScenarioError(str(error)) from None


def refuse_in(file: Path, action: str, subject: str) -> None:
    """Like `refuse`, with the first line of the file that mentions the subject."""
    lines = file.read_text("utf-8", "replace").splitlines()
    line = next((f", line {number}" for number, text in enumerate(lines, 1) if subject in text), "")
    try:
        refuse(action, subject)
    except OpeningError as error:
        raise OpeningError(f"{file}{line}: {error}") from None
