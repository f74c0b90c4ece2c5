"""What file names say: the student, as learning platforms encode it, and the exercise."""

import re
from collections.abc import Iterable
from typing import NamedTuple

PLATFORM_NAMES = (
    # Moodle: "Ana Ruiz_1234_assignsubmission_file_", a directory or the beginning of a file name.
    re.compile(r"(?P<student>.+?)_(?P<id>\d+)_assignsubmission_[a-z]+_?(?P<file>.*)"),
    # Blackboard: "Lab 1_aruiz_attempt_2025-01-31-10-00-00_solve.sh". The word "attempt" is translated.
    re.compile(r"(?P<assignment>.+?)_(?P<student>.+)_[^\W\d_]+_(?P<attempt>\d{4}(?:-\d\d){5})(?:_(?P<file>.+)|\.txt)"),
    # Canvas with anonymous grading: "LATE_anon_aB3xZ_56789_solve.sh". Ids that differ in letter case are different.
    re.compile(r"(?:LATE_)?anon_(?P<student>[0-9A-Za-z]{5})_\d{3,}_(?P<file>.+)"),
    # Canvas: "ruizana_LATE_1234_56789_solve.sh". A group's name can have underscores, and end in a number: "team_1".
    re.compile(
        r"(?![^_]+_(?!LATE_|late_)\D+_\d\d?_20\d\d_)"  # But "lab_a_1_2025_ana.sh" has a year, not an id.
        r"(?P<student>.+?(?:_\d\d?(?=_\d{3,}_\d{5,}_))?)_(?:(?:LATE|late)_)?(?P<id>\d+)_\d{3,}_(?P<file>.+)"
    ),
)
# What browsers, Canvas and file managers add to the name of a second copy: "a (1).txt", "a-1.txt".
COPY_NUMBER = re.compile(r"(?: ?\(\d+\)|-\d+)(?=\.[^.]+$)")
DOWNLOAD_SUFFIX = re.compile(r"\.tab(?![a-z])[^/.]*\.json(\.txt)?$", re.IGNORECASE)
SEPARATORS = " _-."


class PlatformName(NamedTuple):
    """The parts of a name that a learning platform has given to a file or a directory."""

    student: str
    id: str = ""
    file: str = ""
    assignment: str = ""
    attempt: str = ""  # A timestamp, so the latest attempt sorts last.


def parse_platform_name(name: str) -> PlatformName | None:
    """None if no known platform names its files like this."""
    for pattern in PLATFORM_NAMES:
        if found := pattern.fullmatch(name):
            return PlatformName(**found.groupdict(""))
    return None


def exercise_pattern(exercise: str) -> re.Pattern[str]:
    """Finds the name of an exercise as whole words, in any letter case and with any separators: `Wrong_Port`."""
    words = r"[\W_]*".join(map(re.escape, re.findall(r"[^\W_]+", exercise)))
    return re.compile(rf"(?<![^\W_]){words}(?![^\W_])", re.IGNORECASE)


class ExerciseNames:
    """Recognises exercises in file names."""

    def __init__(self, names: Iterable[str]) -> None:
        self._patterns = {name: exercise_pattern(name) for name in sorted(names, key=len, reverse=True)}

    def equal_to(self, text: str) -> str | None:
        """The exercise that has this name."""
        return next((name for name, pattern in self._patterns.items() if pattern.fullmatch(text)), None)

    def found_in(self, text: str) -> str | None:
        """The exercise with the longest name that occurs in the text."""
        return next((name for name, pattern in self._patterns.items() if pattern.search(text)), None)

    def removed_from(self, text: str) -> str:
        """Removes the exercise's name from the text: `wrong-port-ana` becomes `ana`."""
        name = self.found_in(text)
        return text if name is None else self._patterns[name].sub("", text, count=1).strip(SEPARATORS)


def stem_of(name: str) -> str:
    """A file name without its suffix, which is `.tab.json` for a download."""
    if DOWNLOAD_SUFFIX.search(name):
        return DOWNLOAD_SUFFIX.sub("", name)
    return name.rpartition(".")[0] or name
