"""Builds the wheel of this checkout, and installs packages into new environments outside the checkout."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).absolute().parent.parent
SECONDS_MAX = 900


class FailedError(Exception):
    """A command did not do what it should; the message says which, and what it printed."""


def build_wheel(directory: Path) -> Path:
    """Builds the wheel into a directory, and returns its path."""
    run(sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", directory, cwd=ROOT)
    (wheel,) = directory.glob("kubesim-*.whl")
    return wheel


def create_environment(python: Path, parent: Path) -> Path:
    """Creates an empty virtual environment in the directory `parent`, and returns its path."""
    environment = parent / "environment"
    run(python, "-m", "venv", "--without-pip", environment, cwd=parent)
    return environment


def install(environment: Path, *pip_arguments: str | Path) -> None:
    """Installs as `make` does. It runs outside the checkout, where uv would apply the constraints of pyproject.toml."""
    run(ROOT / "tools/install.sh", environment, *pip_arguments, cwd=environment)


def run(*command: str | Path, cwd: Path, environment: dict[str, str] | None = None) -> str:
    """What a program prints; FailedError if it fails."""
    try:
        done = subprocess.run(
            list(map(str, command)), cwd=cwd, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise FailedError(str(error)) from error
    if done.returncode:
        raise FailedError(f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout
