"""The node driver for minikube clusters, whose nodes run in Docker, in Podman or as VMs.

minikube itself stops and starts nodes. Freezing a node uses docker or podman, where the container is named after the
node; minikube has no command to freeze a VM.

Upstream: `minikube node`, `minikube ssh`, pkg/minikube/{localpath,config}.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from kubesim.api import json_codec
from kubesim.interop.realcluster.drivers.driver import NODE, Templates, kubeadm_templates

MINIKUBE: Templates = {
    (NODE, "crash"): ("minikube node stop {node} -p {profile}",),
    (NODE, "stop"): ("minikube node stop {node} -p {profile}",),
    (NODE, "restart"): ("minikube node start {node} -p {profile}",),
    (NODE, "add"): ("minikube node add -p {profile}",),
    (NODE, "delete"): ("minikube node delete {node} -p {profile}",),
    **kubeadm_templates("minikube ssh -p {profile} -n {node} -- sudo"),
}
LIMITS = {"none": "with --driver=none its only node is this machine, and it has neither `node stop` nor `ssh`"}
# minikube runs Podman as root by default.
ENGINES = {"docker": "docker", "podman": "sudo -n podman"}


def machines_of(profile: str, environment: Mapping[str, str]) -> str:
    """The minikube driver of a profile (docker, podman, kvm2 …); "" if unknown."""
    home = Path(environment.get("MINIKUBE_HOME") or environment.get("HOME") or Path.home())
    folder = home if home.name == ".minikube" else home / ".minikube"
    try:
        config = json_codec.loads((folder / "profiles" / profile / "config.json").read_bytes())
    except (OSError, json_codec.JSONDecodeError):
        return ""
    return str(config.get("Driver") or "") if isinstance(config, dict) else ""


def templates_for(machines: str) -> Templates:
    """The command templates for nodes of that minikube driver."""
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
