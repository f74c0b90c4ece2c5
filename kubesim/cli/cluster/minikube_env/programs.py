"""The small scripts that the environment puts into PATH. Each runs kubesim with the Python that it is installed in."""

import os
import shlex
from pathlib import Path

from kubesim.cli.shared.output import MINIKUBE_ENV
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import write_atomically
from kubesim.system import IS_WINDOWS

FIRST = "first"  # The directory at the start of PATH: it hides a real minikube.
LAST = "last"  # The directory at the end of PATH: an installed program wins.
PYTHON = "KUBESIM_MINIKUBE_PYTHON"  # For Windows, whose scripts have no encoding that can hold every path.
PROGRAMS = {
    (FIRST, "minikube"): ("-c", "from kubesim.cli.main import main; main(program='minikube')"),
    (LAST, "kubesim"): ("-c", "from kubesim.cli.main import main; main()"),
    (LAST, "kubectl"): ("-m", "kubesim.kubectl.process"),
}
# A virtual environment's `deactivate` can restore PATH without the other variables. kubectl would then use a real
# cluster. The second line serves minikube's advice to link it under the name kubectl.
MINIKUBE_PREAMBLE = f"""\
: "${{{MINIKUBE_ENV}:?is not set; apply kubesim minikube-env again, or open a new terminal}}"
[ "${{0##*/}}" != kubectl ] || set -- kubectl --builtin -- "$@"
"""


def write_programs(directory: Path, python: str) -> None:
    """Creates the scripts, or replaces those that differ. Another terminal may be running them."""
    for (place, name), (option, value) in PROGRAMS.items():
        if IS_WINDOWS:
            file = f"{name}.cmd"
            script = f'@"%{PYTHON}%" -P {option} "{value}" %*\r\n'
        else:
            file = name
            preamble = MINIKUBE_PREAMBLE if place == FIRST else ""
            script = f'#!/bin/sh\n{preamble}exec {shlex.quote(python)} -P {option} "{value}" "$@"\n'
        if is_current(directory / place / file, script):
            continue
        try:
            (directory / place).mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomically(directory / place / file, os.fsencode(script), 0o700)
        except OSError as error:
            raise ServiceError(
                f"{directory} cannot be written ({error.strerror}); choose another directory with --data-dir"
            ) from None


def is_current(path: Path, script: str) -> bool:
    """Whether a script needs no write. On a full disk, the user needs it for `minikube delete`."""
    try:
        return path.read_bytes() == os.fsencode(script) and os.access(path, os.X_OK)
    except OSError:
        return False
