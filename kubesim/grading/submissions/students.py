"""Finds the students in a directory or an archive, and the entries that belong to each.

A student is a directory, an archive, a browser download, or the files that a learning platform has named after one.
Directories and archives around the class are skipped, and so is a directory for each exercise around the students.
"""

import re
from collections.abc import Sequence
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from kubesim.grading.submissions.downloads import is_download
from kubesim.grading.submissions.entries import DEPTH_MAX, FILE_BYTES_MAX, DiskEntry, Entry, Ignored, UnreadableError
from kubesim.grading.submissions.names import ExerciseNames, PlatformName, parse_platform_name, stem_of
from kubesim.lessons.exercise.library import FILE

SOLUTION_SUFFIXES = (".sh", ".bash", ".yaml", ".yml", ".json")
OTHER_ARCHIVE_SUFFIXES = (".tar", ".gz", ".tgz", ".bz2", ".xz", ".7z", ".rar")
# GitHub Classroom calls the directory of a class ASSIGNMENT-submissions or ASSIGNMENT-DATE.
CLASS_SUFFIX = re.compile(r"(submissions|\d\d-\d\d-\d{4}[\d-]*)?", re.IGNORECASE)
BROWSER_NUMBER = re.compile(r"\(\d+\)\.\w+$")


class Part(NamedTuple):
    """An entry of a student, with its path in the submission. `assignment` has the names around it, innermost first."""

    entry: Entry
    path: PurePosixPath
    assignment: tuple[str, ...]


class Student(NamedTuple):
    """Everything that one student has submitted."""

    parts: list[Part]
    ignored: list[Ignored]


class Roster:
    """The students of a class, by name. `graded` are the exercises to grade; `known` also has those of the library."""

    def __init__(
        self, root: Entry, graded: ExerciseNames, known: ExerciseNames, suffixes: tuple[str, ...] = SOLUTION_SUFFIXES
    ) -> None:
        self.students: dict[str, Student] = {}
        self.ignored: list[Ignored] = []  # Entries that belong to no student.
        self._graded = graded
        self._known = known
        self._suffixes = suffixes  # Of the files that can be a solution.
        self._add_class(root, root.children(), ())

    def _add_class(self, container: Entry, children: list[Entry], around: tuple[str, ...]) -> None:
        entries = [each for each in children if not each.name.startswith(".") and self._may_hold_work(each)]
        has_directories = any(each.is_directory for each in entries)
        named: list[tuple[PlatformName, Entry]] = []
        for entry in children:
            if entry not in entries and entry.name.lower().endswith(OTHER_ARCHIVE_SUFFIXES):
                self.ignored.append(Ignored(entry.origin, "only zip archives are read; extract it first"))
            elif entry not in entries:
                self.ignored.append(Ignored(entry.origin, "not a student's submission"))
            elif platform_name := parse_platform_name(entry.name):
                named.append((platform_name, entry))
            elif self._is_exercise(entry) and any(each.name == FILE for each in self._work_in(entry)):
                self.ignored.append(Ignored(entry.origin, "the exercise itself"))
            elif len(around) < DEPTH_MAX and self._is_class(entry, container, is_alone=len(entries) == 1):
                self._add_class(entry, entry.children(), (entry.name, *around))
            elif entry.is_container or not has_directories or holds_download(entry):
                self._add_by_own_name(entry, around)
            else:
                self.ignored.append(Ignored(entry.origin, "not in a student's directory"))
        self._add_by_platform_name(named, around)

    def _add_by_own_name(self, entry: Entry, around: tuple[str, ...]) -> None:
        stem = entry.name if entry.is_directory else stem_of(entry.name)
        name = (self._graded if entry.is_directory else self._known).removed_from(stem)
        # Files that a browser has numbered because they had the same name may be those of different students.
        if not name or (not entry.is_directory and BROWSER_NUMBER.search(entry.name)):
            name = entry.name
        path = PurePosixPath() if entry.is_container else PurePosixPath(entry.name)
        assignment = (stem, *around) if name != stem else around
        self._student(name).parts.append(Part(entry.as_submission(), path, assignment))

    def _add_by_platform_name(self, named: Sequence[tuple[PlatformName, Entry]], around: tuple[str, ...]) -> None:
        for name, entry in named:
            namesakes = [other for other, _ in named if other.student == name.student]
            is_unique = all(other.id == name.id for other in namesakes)
            student = self._student(name.student if is_unique else f"{name.student} ({name.id})")
            if any(other.assignment == name.assignment and other.attempt > name.attempt for other in namesakes):
                student.ignored.append(Ignored(entry.name, "there is a later attempt"))
            elif not entry.is_container and not name.file:
                student.ignored.append(Ignored(entry.name, "the platform's receipt"))
            else:
                path = PurePosixPath(name.file if name.file.strip(".") else "")
                student.parts.append(Part(entry.as_submission(), path, (name.assignment, *around)))

    def _student(self, name: str) -> Student:
        return self.students.setdefault(name, Student([], []))

    def _is_class(self, entry: Entry, parent: Entry, *, is_alone: bool, depth: int = 0) -> bool:
        """Whether the entry holds several students, and is not one student's submission."""
        entries = self._work_in(entry)
        if not entries or depth > DEPTH_MAX:
            return False
        stem = entry.name if entry.is_directory else stem_of(entry.name)
        authors = {name and name.student for name in (parse_platform_name(each.name) for each in entries)}
        if None not in authors and (is_alone or len(authors) > 1):
            return True
        if is_alone and parent.is_archive and stem == stem_of(parent.name) and not depth:
            return True  # A file manager has compressed the directory of the class.
        if self._graded.found_in(stem) and CLASS_SUFFIX.fullmatch(self._graded.removed_from(stem)):
            return all(each.is_container for each in entries) or self._are_students(entries)
        if is_alone and len(entries) == 1 and not self._is_exercise(entries[0]):
            return self._is_class(entries[0], entry, is_alone=True, depth=depth + 1) or self._are_students(entries)
        return is_alone and self._are_students(entries)

    def _are_students(self, entries: Sequence[Entry]) -> bool:
        if any(self._is_exercise(each) for each in entries if each.is_container):
            return False
        containers = [each for each in entries if each.is_container]
        if any(self._is_exercise(child) for each in containers for child in self._work_in(each)):
            return True
        authors = {self._known.removed_from(stem_of(each.name)) for each in entries if holds_download(each)}
        has_loose_solution = any(not each.is_container and not holds_download(each) for each in entries)
        return not has_loose_solution and len(containers) + len(authors - {""}) > 1

    def _is_exercise(self, entry: Entry) -> bool:
        return self._known.equal_to(entry.name if entry.is_directory else stem_of(entry.name)) is not None

    def _work_in(self, entry: Entry) -> list[Entry]:
        """The entries that may be students or solutions; none for a file. Read errors are reported later."""
        try:
            return [each for each in entry.children() if self._may_hold_work(each)] if entry.is_container else []
        except UnreadableError:
            return []

    def _may_hold_work(self, entry: Entry) -> bool:
        """False for the extra files in a platform's export, such as a spreadsheet or an index page."""
        has_known_name = entry.name.lower().endswith(self._suffixes) or parse_platform_name(entry.name) is not None
        return entry.is_container or has_known_name or holds_download(entry)


def read_student(path: Path) -> dict[str, Student]:
    """The only student, whose submission is a directory, an archive or a file."""
    entry = DiskEntry(path.resolve(), set())
    part = Part(entry, PurePosixPath() if entry.is_container else PurePosixPath(entry.name), ())
    return {entry.name: Student([part], [])}


def holds_download(entry: Entry) -> bool:
    """Whether the entry is a file that the browser version has saved."""
    try:
        return not entry.is_container and is_download(entry.name, entry.read(FILE_BYTES_MAX))
    except UnreadableError:
        return False
