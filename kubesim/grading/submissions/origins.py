"""Decides which exercise a browser download is for. A teacher's exercise can have the name of a built-in one."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import msgspec
import yaml

from kubesim.api import go_yaml
from kubesim.lessons.course import LIBRARY, is_scenario
from kubesim.lessons.exercise import Exercise, Task
from kubesim.lessons.exercise.saved_text import decode_text
from kubesim.scenario.library import NUMBER
from kubesim.site.browser.journal import OpeningError, Start
from kubesim.site.browser.links import files_of

NOT_GRADED = "belongs to another exercise"
# What a damaged file or link raises. The replay reports the damage.
UNIDENTIFIABLE = (
    OpeningError,
    msgspec.MsgspecError,
    yaml.YAMLError,
    StopIteration,
    LookupError,
    TypeError,
    ValueError,
    RecursionError,
)


class SegmentHeader(msgspec.Struct):
    """`files` is empty unless the step is a course's own."""

    files: str = ""


class Header(msgspec.Struct):
    """The part of a journal that says where it began."""

    start: Start
    segments: list[SegmentHeader] = msgspec.field(default=[], name="legs")


class Match(NamedTuple):
    """The name of the graded exercise, or the reason why the download is for none of them."""

    exercise: str = ""
    reason: str = ""


class DownloadMatcher:
    """`courses` has the name of the teacher's course for each exercise that is graded as one of its steps."""

    def __init__(self, exercises: Sequence[Exercise | Task], courses: Mapping[str, str]) -> None:
        self._exercises = [each for each in exercises if isinstance(each, Exercise)]
        self._courses = courses
        self._built_in = {each.name for each in self._exercises if LIBRARY.step_in(each.start.path)}

    def match(self, content: bytes) -> Match | None:
        """None if the file does not say which step was open."""
        try:
            header = msgspec.json.decode(decode_text(content), type=Header)
            if header.start.shared and not header.start.course:
                return self._match_link(files_of(header.start.shared))
        except UNIDENTIFIABLE:
            return None
        return self._match_step(header) if header.start.step else None

    def _match_link(self, files: Mapping[str, str]) -> Match:
        """A link has a metadata.name and a directory. The directory decides between exercises with the same name."""
        path = next(path for path in sorted(files) if re.fullmatch(r"[^/]+/exercise\.yaml", path))
        name = go_yaml.load(files[path], go_yaml.StrictLoader)["metadata"]["name"]
        found = [each for each in self._exercises if each.start.scenario.metadata.name == str(name)]
        if len(found) > 1:
            found = [each for each in found if _has_directory(each, path.partition("/")[0])]
        return Match(found[0].name) if found else Match(reason=NOT_GRADED)

    def _match_step(self, header: Header) -> Match:
        step = header.start.step
        course = header.start.course
        name = step.rpartition("/")[2]
        is_own = any(each.files for each in header.segments[-1:])
        found = [each.name for each in self._exercises if self._is_named(each, name, is_own=is_own)]
        if not found or is_scenario(step):
            return Match(reason=NOT_GRADED)
        if self._accepts(found[0], course, is_own=is_own):
            return Match(found[0])
        origin = f"of the course {course}" if is_own else "that is built in"
        return Match(reason=f"belongs to the {step} {origin}, not to the one that is graded")

    def _is_named(self, exercise: Exercise, step_name: str, *, is_own: bool) -> bool:
        if is_own and exercise.name not in (*self._courses, *self._built_in):  # Its name is then its metadata.name.
            return _has_directory(exercise, step_name)
        return exercise.name == step_name

    def _accepts(self, exercise: str, course: str, *, is_own: bool) -> bool:
        if self._courses.get(exercise) == course:  # Also if the teacher has since replaced a built-in step by a copy.
            return True
        if exercise in self._built_in:
            return not is_own
        return exercise not in self._courses


def _has_directory(exercise: Exercise, name: str) -> bool:
    return NUMBER.sub("", exercise.start.folder.absolute().name) == NUMBER.sub("", name)
