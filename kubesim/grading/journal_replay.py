"""Replays a student's downloaded journal natively, applying its inputs to the teacher's copy of the exercise.

A browser can be manipulated to show anything, but a journal holds only keystrokes and button presses. The result
depends only on the replay; comparing its final state with the browser's shows how exact the replay was.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.grading.attempts import LOOKS_MAX, WAIT_SECONDS
from kubesim.lessons.course.catalog import LIBRARY, course_directory, find_course
from kubesim.lessons.exercise.saved_text import decode_text
from kubesim.scenario import ScenarioError
from kubesim.serve.build import build_id
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.site.browser.generated_values import GeneratedValues
from kubesim.site.browser.journal import Journal, OpeningError, Segment
from kubesim.site.browser.links import MAIN_FILES, files_id, pack_directory, pack_step
from kubesim.site.browser.replay import not_a_download, parse_journal, replay_segments
from kubesim.site.browser.tab_cluster import TabCluster

OTHER_BUILD = "recorded by another build of kubesim, so the result comes from replaying its commands"
OTHER_FILES = "recorded with another version of the step's files, so the result comes from replaying its commands"
EDITED = "the replay's final state differs from the browser's: the download or the exercise has been edited since"


class ReplayResult(NamedTuple):
    """The terminal output, the exercise's status ({} without one), and whether etcd's state matches the browser's."""

    step: str
    terminal: str
    sheet: Object
    seconds: float
    digest: str
    is_same: bool
    is_other_build: bool  # Of kubesim or of the course, which explains a different state.
    replaced_names: Mapping[str, str]
    has_other_files: bool = False  # The teacher has edited this step of a course.
    other_release: str = ""  # Names the release that recorded it, unless that is the current one.

    def notes(self) -> list[str]:
        """What a teacher should know about a replay that was not exact."""
        is_solved = self.sheet.get("solved", True)
        if self.is_same:
            return [OTHER_FILES] if self.has_other_files and not is_solved else []
        reason = OTHER_FILES if self.has_other_files else OTHER_BUILD
        notes = [reason if self.is_other_build else EDITED]
        if self.other_release:
            notes.append(f"the download is from {self.other_release}")
        notes += [f"{typed} is called {name} in the replay" for typed, name in self.replaced_names.items()]
        if self.is_other_build and not is_solved:
            notes.append("generated names, Pod placement and timing may differ from what the student saw")
        return notes


def read_journal(path: Path, shared: Path | None) -> Journal:
    """Reads a downloaded journal. `shared` is the teacher's copy of its course or of the directory of its link."""
    try:
        journal = decode_journal(path.read_bytes(), str(path))
    except OSError as error:
        raise OpeningError(f"{path} cannot be read ({error.strerror})") from None
    if journal.start.course:
        return journal.starting_with(shared=_files_in_course(journal, path, shared))
    if shared is not None and course_directory(shared):
        raise OpeningError(f"{path} was not downloaded from the site of a teacher's course; omit --course")
    if shared is None and journal.start.shared:
        raise OpeningError(
            f"{path} was started from a `kubesim share` link; pass your copy of that directory with --shared FOLDER"
        )
    if shared is None:
        return journal
    return journal.starting_with(step="", shared=pack_directory(shared))


def _files_in_course(journal: Journal, path: Path, directory: Path | None) -> str:
    """The teacher's files for the journal's step; "" if it is built in."""
    step = journal.start.step
    origin = f"{path} is a download of {step!r} in the course {journal.start.course!r}"
    if directory is None:
        if journal.segments[-1].files:
            raise OpeningError(f"{origin}; pass that course with --course DIRECTORY")
        return ""
    if any((directory / name).is_file() for name in MAIN_FILES) and not course_directory(directory):
        return pack_directory(directory)
    try:
        catalog, _ = find_course(str(directory.absolute()))
    except ScenarioError as error:
        raise OpeningError(str(error)) from None
    if step not in catalog.listed():
        raise OpeningError(f"{origin}, but {directory} does not list that step; pass its directory with --shared")
    return pack_step(catalog.file_of(step)) if step in catalog.own() else ""


def decode_journal(content: bytes, name: str) -> Journal:
    """Decodes a journal. Raises OpeningError, whose message refers to the file as `name`."""
    try:
        return parse_journal(decode_text(content), name)
    except UnicodeError as error:
        raise not_a_download(name, error) from None


def replay(journal: Journal, exercise_file: Path | None = None) -> ReplayResult:
    """Replays a journal. `exercise_file` overrides the journal's `start`."""
    values = GeneratedValues()
    ended = replay_segments(journal, exercise_file, values, judge)
    replaced_names = values.names
    if ended.differing and values.has_replaced:
        # If the replay generates the same names as the browser, a name that does not exist was a typing error.
        literal = replay_segments(journal, exercise_file, None, judge)
        if not literal.differing:
            ended = literal
            replaced_names = {}
    segment = ended.differing or journal.segments[-1]
    has_other_files = _has_other_files(journal, segment, exercise_file)
    return ReplayResult(
        step=journal.start.step,
        terminal=ended.last.terminal,
        sheet=ended.sheet,
        seconds=sum(segment.end_ns for segment in journal.segments) / NANOSECONDS_PER_SECOND,
        digest=ended.digest,
        is_same=not ended.differing,
        is_other_build=bool(ended.differing) and (has_other_files or segment.build != build_id()),
        replaced_names=replaced_names,
        has_other_files=has_other_files,
        other_release=segment.origin.other_release(),
    )


def _has_other_files(journal: Journal, segment: Segment, exercise_file: Path | None) -> bool:
    """Whether a course's step is replayed with other files than the student had in this segment."""
    if not journal.start.course:
        return False
    packed = journal.start.shared
    if exercise_file is not None:
        try:
            packed = "" if LIBRARY.step_in(exercise_file) else pack_step(exercise_file)
        except OpeningError:  # These files cannot have been published.
            return True
    return segment.files != files_id(packed)


def judge(running: TabCluster) -> Object:
    """The exercise's status. The goals get as much time as after a script."""
    if running.described.exercise is None:
        return {}
    running.fast_forward()
    for _ in range(LOOKS_MAX):
        sheet = running.loop.run_until_complete(running.ask("POST", "exercise", {}))
        if all(goal["holds"] or goal["lost"] for goal in sheet["goals"]):
            break
        running.loop.run_until_complete(running.cluster.run_for(WAIT_SECONDS))
    return sheet
