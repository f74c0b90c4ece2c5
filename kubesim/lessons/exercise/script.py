"""Runs the third-party scripts of an exercise in a minimal environment.

A script gets a kubeconfig with only the exercise's cluster, a separate home directory, and none of the user's
environment variables or credentials. Two programs come first on its PATH: `sleep` advances virtual time instead of
waiting, and `kubectl` counts its --timeout in virtual time (`kubesim.lessons.exercise.virtual_time`). `kubesim` is
available for `kubesim ssh`. When the script exits or times out, all its child processes are killed.

This keeps a script away from the user's clusters and secrets, but it is not a sandbox: a script can still write
wherever the user can.
"""

import os
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryFile
from typing import NamedTuple

from kubesim.lessons.exercise import virtual_time
from kubesim.system.processes import detached, kill_group

PASSED_ON = ("LANG", "LC_ALL", "TZ", "USER", "LOGNAME", "SYSTEMROOT")
CANNOT_START = 127  # The exit code of a shell for a command that it does not find.
OUTPUT_BYTES_MAX = 64_000


class ScriptResult(NamedTuple):
    """The result of a script. `code` is None if it timed out."""

    code: int | None
    output: str
    seconds_max: float

    @property
    def last_line(self) -> str:
        """The last line of the output."""
        return next((line.strip() for line in reversed(self.output.splitlines()) if line.strip()), "nothing")

    def problem(self, name: str) -> str:
        """Describes how the script `name` failed; "" if it succeeded."""
        if self.code is None:
            return f"{name} did not finish within {self.seconds_max:g} seconds and was stopped"
        return f"{name} exited with code {self.code}: {self.last_line}" if self.code else ""


class ScriptEnvironment(NamedTuple):
    """The environment of an exercise's scripts: a directory with their programs, their home and their output."""

    folder: Path

    @property
    def home(self) -> Path:
        """The scripts' home directory."""
        return self.folder / "home"

    @property
    def kubeconfig(self) -> Path:
        """The kubeconfig, at kubectl's default path in that home directory."""
        return self.home / ".kube" / "config"

    def make(self, kubectl: str, control: str) -> None:
        """Creates the directories and programs. `control` is the directory with the keys for the control API."""
        programs = self.folder / "bin"
        for folder in (programs, self.kubeconfig.parent):
            folder.mkdir(parents=True, exist_ok=True)
        hurried = (sys.executable, "-I", "-S", virtual_time.__file__)
        profile = Path(control)
        lines = {
            "kubectl": (*hurried, "kubectl", kubectl),
            "sleep": (*hurried, "sleep", control),
            "kubesim": (
                "env",
                f"KUBESIM_HOME={profile.parent}",
                f"KUBESIM_PROFILE={profile.name}",
                sys.executable,
                "-P",
                "-m",
                "kubesim.cli.main",
            ),
        }
        for name, line in lines.items():
            path = programs / name
            path.write_text(f'#!/bin/sh\nexec {shlex.join(line)} "$@"\n', encoding="utf-8")
            path.chmod(0o700)

    def run(self, script: Path, folder: Path, seconds: float) -> ScriptResult:
        """Runs a script in `folder`, with a timeout in real seconds."""
        return self.run_command((*interpreter(script), str(script)), folder, seconds, self.environment())

    def run_command(
        self, command: Sequence[str], folder: Path, seconds: float, environment: Mapping[str, str], stdin: bytes = b""
    ) -> ScriptResult:
        """Runs any program in the same way, with the given environment and standard input."""
        log = self.folder / "output"
        with log.open("wb") as output, TemporaryFile() as question:
            question.write(stdin)
            question.seek(0)
            try:
                process = subprocess.Popen(
                    command,
                    cwd=folder,
                    env=environment,
                    stdin=question,
                    stdout=output,
                    stderr=subprocess.STDOUT,
                    **detached(),
                )
            except OSError as error:
                return ScriptResult(CANNOT_START, f"{command[0]} cannot be started: {error.strerror}", seconds)
            self._pid_file.write_bytes(b"%d" % process.pid)
            try:
                code: int | None = process.wait(seconds)
            except subprocess.TimeoutExpired:
                code = None
            finally:
                self.stop()
                process.wait()
        with log.open("rb") as output:
            output.seek(max(0, log.stat().st_size - OUTPUT_BYTES_MAX))
            return ScriptResult(code, output.read().decode(errors="replace"), seconds)

    def stop(self) -> None:
        """Kills the running script and all its child processes."""
        with suppress(FileNotFoundError, ValueError):  # The file is empty while another thread writes it.
            kill_group(int(self._pid_file.read_bytes()))
        self._pid_file.unlink(missing_ok=True)

    @property
    def _pid_file(self) -> Path:
        return self.folder / "pid"

    def environment(self) -> dict[str, str]:
        """The environment variables of a script."""
        passed = {name: os.environ[name] for name in PASSED_ON if name in os.environ}
        path = f"{self.folder / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
        return {**passed, "PATH": path, "HOME": str(self.home), "KUBECONFIG": str(self.kubeconfig), "TERM": "dumb"}


def interpreter(script: Path) -> tuple[str, ...]:
    """The interpreter from a script's shebang line, or bash. The script does not have to be executable."""
    with script.open("rb") as file:
        first = file.readline(256).decode(errors="replace")
    with suppress(ValueError):  # Raised for an unclosed quote.
        if first.startswith("#!"):
            program, *arguments = shlex.split(first[2:]) or ["bash"]
            # The author's machine may have it elsewhere, such as in /opt/homebrew/bin.
            return (program if os.path.exists(script.parent / program) else os.path.basename(program), *arguments)
    return ("bash",)
