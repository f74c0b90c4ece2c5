"""The driver for minikube's clusters, by the way in which minikube makes machines: in Docker, in Podman, or as VMs.

minikube stops and starts nodes itself. Freezing one is up to docker or podman, where the containers bear the names of
the nodes; a VM cannot be frozen by any command of minikube's.
Upstream: `minikube node`, `minikube ssh`, pkg/minikube/{localpath,config}.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import orjson

from kubesim.interop.realcluster.drivers.driver import KUBELET, NODE, Templates

_SSH = "minikube ssh -p {profile} -n {node} -- sudo systemctl"
MINIKUBE: Templates = {
    (NODE, "crash"): ("minikube node stop {node} -p {profile}",),
    (NODE, "stop"): ("minikube node stop {node} -p {profile}",),
    (NODE, "restart"): ("minikube node start {node} -p {profile}",),
    (NODE, "add"): ("minikube node add -p {profile}",),
    (NODE, "delete"): ("minikube node delete {node} -p {profile}",),
    (KUBELET, "crash"): (f"{_SSH} stop kubelet",),
    (KUBELET, "stop"): (f"{_SSH} stop kubelet",),
    (KUBELET, "restart"): (f"{_SSH} start kubelet",),
}
LIMITS = {"none": "with --driver=none its only node is this machine, and it has neither `node stop` nor `ssh`"}
# minikube runs Podman as root, unless it is told otherwise.
ENGINES = {"docker": "docker", "podman": "sudo -n podman"}


def machines_of(profile: str, environment: Mapping[str, str]) -> str:
    """What the machines of a profile are made with (docker, podman, kvm2 …), as minikube notes it; "" if unknown."""
    home = Path(environment.get("MINIKUBE_HOME") or environment.get("HOME") or Path.home())
    folder = home if home.name == ".minikube" else home / ".minikube"
    try:
        config = orjson.loads((folder / "profiles" / profile / "config.json").read_bytes())
    except (OSError, orjson.JSONDecodeError):
        return ""
    return str(config.get("Driver") or "") if isinstance(config, dict) else ""


def templates_for(machines: str) -> Templates:
    """What can be done to machines that are made so."""
    if machines == "none":
        return {}
    engine = ENGINES.get(machines)
    if engine is None:
        return MINIKUBE
    return {
        **MINIKUBE,
        (NODE, "pause"): (f"{engine} pause {{node}}",),
        (NODE, "resume"): (f"{engine} unpause {{node}}",),
    }
