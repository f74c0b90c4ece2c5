"""What the cache needs to know about a step's files: their contents, and whether its run depends on more."""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from kubesim.lessons.course.versions import TEMPORARY_FILE

# These kubectl commands can read files that the step does not name.
READS_DIRECTORY = re.compile(rb"(?<![\w-])(--from-file|--kustomize|-k|cp)\b")


def contents_of_paths(file: Path, paths: Iterable[Path]) -> dict[Path, bytes]:
    """The SHA-256 of each file, and the target of each link to a directory. Any other directory has no content.

    An editor's temporary files are left out, unless the step in `file` may read them.
    """
    text = _text_of(file)
    reads_directory = READS_DIRECTORY.search(text)
    contents = {}
    for path in sorted(paths):
        if reads_directory or os.fsencode(path.name) in text or not TEMPORARY_FILE.fullmatch(path.name):
            with suppress(OSError):  # The step is valid without this file.
                contents[path] = _content_of(path)
    return contents


def may_run_installed_plugin(file: Path) -> bool:
    """Such a scheduler plugin needs no consent, and its code can change without its package's version."""
    if b"schedulerConfig" not in _text_of(file):
        return False
    # Few steps need these slow imports.
    from importlib.metadata import entry_points

    from kubesim.scheduler.config.plugins import ENTRY_POINTS

    return bool(entry_points(group=ENTRY_POINTS))


def _text_of(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError:  # An editor is replacing it.
        return b""


def _content_of(path: Path) -> bytes:
    if path.is_file():
        return sha256(path.read_bytes()).digest()
    return os.fsencode(path.readlink()) if path.is_symlink() else b""
