"""The node driver for minikube clusters, whose nodes run in Docker, in Podman or as VMs.

minikube itself stops and starts nodes. Freezing a node uses docker or podman, where the container is named after the
node; minikube has no command to freeze a VM.

Upstream: `minikube node`, `minikube ssh`, pkg/minikube/{localpath,config}, pkg/drivers/kic/oci/cli_runner.go.
"""

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from kubesim.api import json_codec
from kubesim.compare.real_cluster.drivers.driver import NODE, Templates, kubeadm_templates
from kubesim.system.home import home_dir

MINIKUBE: Templates = {
    (NODE, "crash"): ("minikube node stop {node} -p {profile}",),
    (NODE, "stop"): ("minikube node stop {node} -p {profile}",),
    (NODE, "restart"): ("minikube node start {node} -p {profile}",),
    (NODE, "add"): ("minikube node add -p {profile}",),
    (NODE, "delete"): ("minikube node delete {node} -p {profile}",),
    **kubeadm_templates("minikube ssh -p {profile} -n {node} -- sudo", has_shell=True),
}
LIMITS = {"none": "with --driver=none its only node is this machine, and it has neither `node stop` nor `ssh`"}
TRUE = ("1", "t", "true")  # As for Go's strconv.ParseBool.


def read_config(environment: Mapping[str, str], directory: str) -> dict[str, Any]:
    """The config.json in a directory of minikube's home; empty if it cannot be read."""
    home = Path(environment.get("MINIKUBE_HOME") or home_dir(environment))
    folder = home if home.name == ".minikube" else home / ".minikube"
    try:
        config = json_codec.loads((folder / directory / "config.json").read_bytes())
    except OSError, json_codec.JSONDecodeError:
        return {}
    return config if isinstance(config, dict) else {}


def machines_of(profile: str, environment: Mapping[str, str]) -> str:
    """The minikube driver of a profile (docker, podman, kvm2 …); "" if unknown."""
    return str(read_config(environment, f"profiles/{profile}").get("Driver") or "")


def podman_command(environment: Mapping[str, str]) -> str:
    """How minikube runs Podman: with sudo on Linux, unless it is configured to be rootless."""
    rootless = environment.get("MINIKUBE_ROOTLESS") or read_config(environment, "config").get("rootless")
    return "sudo -n podman" if sys.platform == "linux" and str(rootless).lower() not in TRUE else "podman"


def templates_for(machines: str, environment: Mapping[str, str]) -> Templates:
    """The command templates for nodes of that minikube driver."""
    if machines == "none":
        return {}
    if machines not in ("docker", "podman"):
        return MINIKUBE
    engine = podman_command(environment) if machines == "podman" else machines
    return {
        **MINIKUBE,
        (NODE, "pause"): (f"{engine} pause {{node}}",),
        (NODE, "resume"): (f"{engine} unpause {{node}}",),
    }
