"""Consent for the steps in a teacher's directory. A step may read any file of its course.

The command asks the user, and stores the result as `Catalog.granted`. A server, a worker or a cluster's process cannot
ask, so it refuses whatever was not granted.
"""

import os
from collections.abc import Collection
from pathlib import Path

from kubesim.api.consent import TRUSTED, Consent
from kubesim.lessons.course.catalog import FILE
from kubesim.lessons.exercise import Exercise, load_exercise
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.library import FILE as SCENARIO_FILE

EVERYTHING = "*"  # The user trusts the directory, including its later edits.


def grant_for(file: Path, action: str, subject: str) -> str:
    """The entry of `Catalog.granted` that allows one action of one step."""
    return f"{file} {action} ({subject})"


def granted_consent(file: Path, directory: Path | None, granted: Collection[str]) -> Consent:
    """The consent for a step of the course in `directory`, which never asks. Raises ScenarioError to refuse."""
    if directory is None or file.parent.parent != directory:
        return TRUSTED  # A built-in step.

    def ask(action: str, subject: str) -> None:
        needed = grant_for(file, action, subject)
        if EVERYTHING not in granted and needed not in granted:
            advice = "if you trust the course, open or start it again, without --untrusted"
            raise ScenarioError(f"{needed}, which you have not allowed; {advice}")

    consent = Consent(directory, ask)
    check_links(file, consent)
    return consent


def check_links(file: Path, consent: Consent) -> None:
    """Asks about a step's symbolic links that leave its course. Pages also show files that the step does not name."""
    for path in (consent.directory / FILE, file.parent):
        consent.check_read(path)
    for path in sorted(file.parent.rglob("*")):
        if os.path.islink(path):
            consent.check_read(path)


def validate_step(file: Path, consent: Consent) -> Loaded | Exercise:
    """Loads a step of any kind. Raises ScenarioError if it is invalid, or if consent is refused."""
    load = load_scenario if file.name == SCENARIO_FILE else load_exercise
    try:
        return load(file, consent=consent)
    except OSError as error:
        raise ScenarioError(f"{error.filename or file} cannot be read ({error.strerror})") from None
