"""The environment variables of a terminal in which `minikube` is kubesim, and how they are restored."""

import os
from collections.abc import Mapping
from pathlib import Path

from kubesim.cli.cluster.minikube_env.programs import FIRST, LAST, PYTHON
from kubesim.cli.shared.output import MINIKUBE, MINIKUBE_ENV
from kubesim.system import IS_WINDOWS

Changes = dict[str, str | None]  # None removes a variable.
REPLACED = ("KUBECONFIG", "KUBESIM_HOME", "KUBESIM_PROFILE")
PREVIOUS = "KUBESIM_PREVIOUS_"  # The prefix of the variable that keeps a replaced value.


def directory_in(home: Path) -> Path:
    """The directory of the environment's programs and kubeconfig. No profile's name has a _."""
    return home / "minikube_env"


def applied(environment: Mapping[str, str], home: Path, python: str) -> Changes:
    """The changes that create the environment. A second call keeps the values from before the first."""
    before = {**environment, **undone(environment)}
    directory = directory_in(home)
    path = (str(directory / FIRST), before.get("PATH") or os.defpath, str(directory / LAST))
    return {
        **{PREVIOUS + name: before.get(name) for name in REPLACED},
        # With a separate file, kubectl cannot reach a real cluster, and a real minikube keeps its context.
        "KUBECONFIG": str(directory / "kubeconfig"),
        "KUBESIM_HOME": str(home),
        "KUBESIM_PROFILE": MINIKUBE,
        MINIKUBE_ENV: str(directory),
        **({PYTHON: python} if IS_WINDOWS else {}),
        "PATH": os.pathsep.join(path),
    }


def undone(environment: Mapping[str, str]) -> Changes:
    """The changes that remove the environment. Directories that the user has added to PATH since then stay."""
    if not environment.get(MINIKUBE_ENV):
        return {}
    ours = [str(Path(environment[MINIKUBE_ENV], place)) for place in (FIRST, LAST)]
    path = [entry for entry in environment.get("PATH", "").split(os.pathsep) if entry not in ours]
    return {
        **{name: environment.get(PREVIOUS + name) for name in REPLACED},
        **dict.fromkeys([*(PREVIOUS + name for name in REPLACED), MINIKUBE_ENV, PYTHON]),
        "PATH": os.pathsep.join(path),
    }
