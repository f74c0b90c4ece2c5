"""Detects an edit of a teacher's step."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from kubesim.api.consent import READS_OUTSIDE, TRUSTED, Consent
from kubesim.lessons.course.consent import validate_step

TEMPORARY_FILE = re.compile(r".*(~|\.sw.|\.pyc)|\.?#.*|\.DS_Store")  # Editors and Python create these.


def step_version(file: Path, consent: Consent) -> str:
    """A hash of a step's directory and of the other files that it reads; "" for a built-in step.

    Raises ScenarioError if the step is invalid, or if consent is refused.
    """
    if consent is TRUSTED:
        return ""
    paths = set(file.parent.rglob("*"))

    def note_input(action: str, subject: str) -> None:
        if action == READS_OUTSIDE:
            consent.check_read(file.parent / subject)
            paths.add(file.parent / subject)
        else:
            consent.ask(action, subject)
            paths.update(consent.directory.glob("*.py"), consent.directory.glob("*/*.py"))

    validate_step(file, Consent(file.parent, note_input, consent.warn))
    digest = sha256()
    for path in sorted(paths):
        if os.path.isfile(path) and not TEMPORARY_FILE.fullmatch(path.name):
            with suppress(OSError):  # The step is valid without this file.
                digest.update(os.fsencode(path) + sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:16]
