"""The hooks for pre-commit, which passes several files at once. They need no shell, because Windows has no `sh`.

python -m kubesim.cli.pre_commit scenario|exercise [--strict] [--allow-scripts] FILE…
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Sequence

COMMANDS = {"scenario": ("run", "--quiet", "--no-ask"), "exercise": ("exercise", "test")}
OPTIONS = ("--strict", "--allow-scripts")


def check_files(kind: str, files: Sequence[str]) -> int:
    """Checks the files until one fails, and returns its exit code."""
    options = [each for each in files if each in OPTIONS]  # pre-commit passes the hook's `args` first.
    for file in (each for each in files if each not in options):
        path = os.path.join(os.curdir, file)  # Otherwise a name that starts with a dash would be an option.
        if code := subprocess.call([sys.executable, "-P", "-m", "kubesim.cli.main", *COMMANDS[kind], *options, path]):
            return code
    return 0


if __name__ == "__main__":
    sys.exit(check_files(sys.argv[1], sys.argv[2:]))
