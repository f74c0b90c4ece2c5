"""Detects an edit of a teacher's step."""

import os
import re
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from kubesim.api.consent import READS_OUTSIDE, TRUSTED, Consent
from kubesim.lessons.course.consent import validate_step
from kubesim.lessons.exercise import Exercise

# Editors, file managers and Python create these.
TEMPORARY_FILE = re.compile(r".*(~|\.sw.|\.kate-swp|\.pyc)|\.?#.*|\.DS_Store")


def step_version(file: Path, consent: Consent) -> str:
    """A hash of a step's directory and of the other files that it reads; "" for a built-in step.

    Raises ScenarioError if the step is invalid, or if consent is refused.
    """
    if consent is TRUSTED:
        return ""
    digest = sha256()
    for path in sorted(step_inputs(file, consent)):
        if os.path.isfile(path) and not TEMPORARY_FILE.fullmatch(path.name):
            with suppress(OSError):  # The step is valid without this file.
                digest.update(os.fsencode(path.name) + sha256(path.read_bytes()).digest())  # A move is no edit.
    return digest.hexdigest()[:16]


def step_inputs(file: Path, consent: Consent) -> set[Path]:
    """The paths in a step's directory, the other files that it reads, and the course's modules if it runs Python."""
    paths = {file}

    def note_input(action: str, subject: str) -> None:
        if action == READS_OUTSIDE:
            consent.check_read(file.parent / subject)
            paths.add(file.parent / subject)
        else:
            consent.ask(action, subject)
            paths.update(consent.directory.glob("*.py"), consent.directory.glob("*/*.py"))

    # No path is inside a file, so this consent is asked about every input.
    step = validate_step(file, Consent(file, note_input, consent.warn))
    ignored = _student_files(step) if isinstance(step, Exercise) else set()
    paths |= set(file.parent.rglob("*")) - ignored
    return paths


def _student_files(exercise: Exercise) -> set[Path]:
    """The given files and the answers, if the exercise's directory is also the working directory."""
    answers = [goal.file.path for goal in exercise.spec.expect if goal.file]
    return {exercise.start.folder / name for name in (*exercise.spec.gives, *answers)}
