"""Prepares a student's programs that are not Python, before a check. `student_executable` runs them."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from kubesim.labs.errors import LabError
from kubesim.labs.submission import Submission
from kubesim.system.child_clock import why_unavailable

COMPILER_LINES_MAX = 15
# Building must not run the student's code, or download another toolchain.
GO_BUILD_VARIABLES = {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local"}


class BuildError(Exception):
    """A student's Go program does not compile."""


def build_programs(submission: Submission) -> None:
    """Compiles the programs whose command is `go run`."""
    for executable in submission.executables.values():
        if not executable.go_sources:
            continue
        if (go := shutil.which("go")) is None:
            raise LabError("the command `go run` needs Go, which is not on the PATH")
        if not executable.directory.is_dir():
            raise LabError(f"there is no directory {executable.directory}")
        done = subprocess.run(
            [go, "build", "-buildvcs=false", "-o", executable.words[0], *executable.go_sources],
            cwd=executable.directory,
            env={**os.environ, **GO_BUILD_VARIABLES},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=False,
        )
        if done.returncode:
            lines = [line for line in done.stderr.decode(errors="replace").splitlines() if not line.startswith("#")]
            raise BuildError("\n".join(["Your program does not compile.", *lines[-COMPILER_LINES_MAX:]]))


def paced_time_notices(submission: Submission) -> Iterator[str]:
    """Names the programs that cannot run in virtual time."""
    for name, executable in submission.executables.items():
        path = shutil.which(executable.words[0])
        if path is not None and (reason := why_unavailable(Path(path))):
            yield (
                f"{name} runs in real time, because {reason}. The check takes many minutes, and the program may miss "
                "a deadline on a busy machine"
            )
