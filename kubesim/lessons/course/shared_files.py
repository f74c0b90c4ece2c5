"""Finds the files that a step shares with the other steps of its course, such as `-f ../app.yaml`."""

import os
import re
from contextlib import suppress
from itertools import product
from pathlib import Path

from kubesim.api.consent import READS_OUTSIDE, Consent, is_inside
from kubesim.kubectl.manifests import ManifestError
from kubesim.lessons.course.consent import validate_step
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.loading.overrides import parameter_overrides
from kubesim.scenario.loading.placeholders import texts_in
from kubesim.scenario.spec.parameters import CASE, PLACEHOLDER, as_text

WORD = re.compile(r"""(?:'[^'\n]*'|"[^"\n]*"|\\ |\S)+""")  # As in a shell, a quoted or escaped space does not end it.


def shared_files(file: Path) -> dict[str, Path]:
    """The files that a step reads in the directory above its own, by their paths there. It runs no Python."""
    course = file.parent.resolve().parent
    found = {}

    def note(action: str, subject: str) -> None:
        path = Path(os.path.normpath(file.parent.resolve() / subject))
        if action != READS_OUTSIDE or not path.is_relative_to(course) or not is_inside(path, course):
            raise ScenarioError(f"{file} {action} ({subject})")
        if path.is_file():
            found[path.relative_to(course).as_posix()] = path

    consent = Consent(file.parent, note)
    with suppress(OSError, ManifestError, ScenarioError):  # Whatever uses the step reports its errors.
        if b".." in file.read_bytes():  # This saves loading most steps.
            step = validate_step(file, consent)
            for settings in _settings_of(step) | _rounds_of(step) if isinstance(step, Loaded) else ():
                with suppress(ScenarioError):
                    load_scenario(file, settings, consent=consent)
    return dict(sorted(found.items()))


def _settings_of(loaded: Loaded) -> set[tuple[str, ...]]:
    """The values of `--set` that may select another file. A range has only its default.

    Loading every combination would be slow, so a parameter is combined only with the case and with those in its word.
    """
    choices = {
        name: [f"{name}={as_text(value)}" for value in each.values]
        for name, each in loaded.parameters.items()
        if each.values
    }
    written = read_document(loaded.path, "scenario").object
    words = [word for _, text in texts_in(written, ()) for word in WORD.findall(text)]
    groups = {frozenset(choices.keys() & {CASE, *PLACEHOLDER.findall(word)}) for word in words}
    return {settings for names in groups if names for settings in product(*(choices[name] for name in sorted(names)))}


def _rounds_of(loaded: Loaded) -> set[tuple[str, ...]]:
    """The values of `--set` for the rounds of a drill that run its steps."""
    levels = [each for each in loaded.scenario.spec.levels if not each.function]
    return {tuple(parameter_overrides(values)) for level in levels for _, values in level.runs()}
