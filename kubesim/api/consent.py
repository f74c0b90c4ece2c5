"""The user's consent to what a scenario or an exercise does outside its directory.

It is checked by the code that imports the Python, opens the file or calls the URL, so no spelling of a field and no
symbolic link gets past it. See docs/adr/0024.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

RUNS_PYTHON = "runs Python on this machine"
READS_OUTSIDE = "reads files outside its directory"
CALLS_URL = "calls a URL on the network of this machine"


class Consent(NamedTuple):
    """`ask` gets one of the actions above and its subject, and raises an exception to refuse.

    `warn` shows the user a problem in the files that does not prevent the run.
    """

    directory: Path
    ask: Callable[[str, str], None]
    warn: Callable[[str], None] = lambda _message: None

    def check_read(self, path: Path) -> None:
        """Call this before a file or directory is opened."""
        if not is_inside(path, self.directory):
            shown = path.relative_to(self.directory) if path.is_relative_to(self.directory) else path
            self.ask(READS_OUTSIDE, str(shown))


# Allows everything. For files that the user wrote or named: in the Python API, and in a service whose command has
# already asked for consent.
TRUSTED = Consent(Path(), lambda _action, _subject: None)


def is_inside(path: Path, directory: Path) -> bool:
    """Whether a path is in a directory after links and `..` are resolved."""
    return Path(os.path.realpath(path)).is_relative_to(os.path.realpath(directory))
