"""Finds the programs of a real Kubernetes.

conda-forge lags some releases behind. The environment variable KUBERNETES_PROGRAMS names a directory whose programs
take precedence, such as `server/bin` of a release's server archive.
"""

import os
import shutil
import subprocess
from pathlib import Path

from tools.fetch_kubectl import cache_folder

VARIABLE = "KUBERNETES_PROGRAMS"


def given_directory() -> Path | None:
    """The directory that the user has named. Exits if it does not exist."""
    if not (name := os.environ.get(VARIABLE)):
        return None
    if not Path(name).is_dir():
        raise SystemExit(f"{VARIABLE} is {name}, which is not a directory")
    return Path(name).resolve()


def search_path() -> list[str]:
    """PATH, after the given directory and before the programs that .ci/install gets from conda-forge."""
    directories = (given_directory(), *os.get_exec_path(), cache_folder() / "kubernetes-server" / "bin")
    return [str(each) for each in directories if each is not None]


def find_program(name: str) -> str:
    """The path of a program. Exits with advice if it is missing."""
    path = shutil.which(name, path=os.pathsep.join(search_path()))
    if path is None:
        raise SystemExit(f"{name} was not found; run .ci/install, or set {VARIABLE} to a directory that contains it")
    return path


def release_of(program: str | Path) -> str:
    """The version of a component, such as `v1.37.0`."""
    return subprocess.check_output([program, "--version"], text=True).split()[-1]
