"""The programs that a driver runs: whether they can reach the real nodes from this terminal, and their environment.

Upstream: PointToHostDockerDaemon and PointToHostPodman in minikube's pkg/drivers/kic/oci/oci.go.
"""

import shutil
from collections.abc import Mapping
from pathlib import Path

SCRIPT_BYTES_MAX = 4096
KUBESIM_SCRIPT = b"kubesim.cli.main import main"  # In the script of `kubesim minikube-env`, and in `kubesim` itself.
DOCKER_VARIABLES = ("DOCKER_HOST", "DOCKER_CERT_PATH", "DOCKER_TLS_VERIFY")
# What `minikube docker-env` and `podman-env` replace, by the variable that they set as a mark.
REPLACED_BY_MINIKUBE = {
    "MINIKUBE_ACTIVE_DOCKERD": DOCKER_VARIABLES,
    "MINIKUBE_ACTIVE_PODMAN": ("CONTAINER_HOST", "CONTAINER_SSHKEY", *DOCKER_VARIABLES),
}


def program_needed(name: str) -> str:
    """Says what a run needs if this program cannot be used; "" if it can."""
    path = shutil.which(name)
    if path is None and Path(name).name != name:
        return f"needs the driver's program {name}, which is not an executable file; correct the driver file"
    if path is None:
        return f"needs the driver's program {name}, which is not in PATH; add its directory, or choose another --driver"
    return real_minikube_needed(name)


def real_minikube_needed(name: str) -> str:
    """Says so if `minikube` is kubesim in this terminal. It would stop a simulated node instead of the real one."""
    path = shutil.which(name)
    if path is None or Path(path).stem.lower() != "minikube" or not _runs_kubesim(path):
        return ""
    return f"needs the real minikube, but {path} is kubesim; use a terminal without `kubesim minikube-env`"


def _runs_kubesim(path: str) -> bool:
    try:
        with open(path, "rb") as file:
            return KUBESIM_SCRIPT in file.read(SCRIPT_BYTES_MAX)
    except OSError:
        return False  # A script must be readable to run.


def host_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """The environment in which docker and podman use this machine's daemon, and not the one inside minikube."""
    restored = dict(environment)
    for mark, names in REPLACED_BY_MINIKUBE.items():
        if not restored.pop(mark, ""):
            continue
        for name in names:
            restored.pop(name, None)
            if earlier := environment.get(f"MINIKUBE_EXISTING_{name}"):
                restored[name] = earlier
    return restored
