"""Decides what the cache entry of a teacher's step depends on, and whether its run may be stored."""

import os
from pathlib import Path

from kubesim.api.consent import READS_OUTSIDE, Consent, is_inside
from kubesim.lessons.course.versions import step_inputs
from kubesim.site.step_contents import contents_of_paths, may_run_installed_plugin

Inputs = dict[bytes, bytes]  # By path; see `contents_of_paths`.


def inputs_of(file: Path, consent: Consent) -> Inputs:
    """The files of a step's directory, and the others that loading it reads.

    Raises ScenarioError if the step is invalid, or if consent is refused.
    """
    paths = [path for path in step_inputs(file, consent) if "__pycache__" not in path.parts]
    return {os.fsencode(path): content for path, content in contents_of_paths(file, paths).items()}


class WatchedRun:
    """Notes what a run reads and does. It must use `self.consent`, which allows the same as the given one."""

    def __init__(self, file: Path, consent: Consent) -> None:
        self.consent = Consent(file, self._note, consent.warn)  # No path is inside a file, so it is always asked.
        self._file = file
        self._granted = consent
        self._reads: set[bytes] = set()
        self._needs_consent = False

    def depends_only_on(self, inputs: Inputs) -> bool:
        """False for a step that needs consent, as its Python can read anything. A drill's round may read more files."""
        return not self._needs_consent and self._reads <= inputs.keys() and not may_run_installed_plugin(self._file)

    def _note(self, action: str, subject: str) -> None:
        path = self._file.parent / subject
        if action == READS_OUTSIDE:
            self._reads.add(os.fsencode(path))
            self._needs_consent |= not is_inside(path, self._granted.directory)
            self._granted.check_read(path)
        else:
            self._needs_consent = True
            self._granted.ask(action, subject)
