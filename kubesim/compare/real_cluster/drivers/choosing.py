"""Selects the node driver for a context, and reads custom driver files."""

import os
import shutil
import sys
from pathlib import Path
from typing import Any

import yaml

from kubesim.api import go_yaml
from kubesim.api.files import read_file
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster import safety
from kubesim.compare.real_cluster.drivers.driver import (
    COMPONENTS,
    KUBELET,
    LINK,
    NODE,
    RUNTIME,
    Driver,
    Templates,
    kubeadm_templates,
)
from kubesim.compare.real_cluster.drivers.minikube import LIMITS, machines_of, templates_for
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.system.processes import split_command

DRIVERS = ("auto", safety.MINIKUBE, safety.KIND, safety.K3D, safety.KUBESIM, "exec:FILE", "none")


def choose(wanted: str, access: Access) -> Driver:
    """The driver with that name; `auto` selects one based on the context."""
    if wanted.startswith("exec:"):
        return Driver("exec", read_templates(Path(wanted.removeprefix("exec:"))), {"context": access.context})
    name = safety.kind_of(access) if wanted == "auto" else wanted
    if name == safety.MINIKUBE:
        machines = machines_of(access.context, os.environ)
        templates = templates_for(machines, os.environ)
        return Driver(name, templates, {"profile": access.context}, LIMITS.get(machines, ""))
    if name == safety.KIND:
        return kind_driver()
    if name == safety.K3D:
        return Driver(name, CONTAINERS, {"network": access.context})
    if name == safety.KUBESIM:
        if not access.profile:
            raise RealClusterError(
                f'context "{access.context}" was not created by `kubesim start`; choose another --driver'
            )
        folder = Path(access.profile)
        return Driver(name, KUBESIM, {"python": sys.executable, "profile": folder.name, "home": str(folder.parent)})
    if name in ("none", safety.DOCKER_DESKTOP) or wanted == "auto":
        return Driver("none", {}, {})
    raise RealClusterError(f'there is no driver "{wanted}"; available drivers: {", ".join(DRIVERS)}')


# The drivers for clusters created by kind, k3d and `kubesim start`, using their documented commands.
#
# A crash and a stop look the same once the node stops sending heartbeats, so a tool with only one way to power off a
# node uses it for both. kind and k3d name containers after their nodes. A container that was disconnected from its
# network may get a different address when it reconnects.
# Upstream: `docker pause`, `docker stop`, `docker network`.

KIND_ENGINES = ("docker", "nerdctl", "finch", "podman")  # In the order in which kind looks for them.
NERDCTL = ("nerdctl", "finch", "nerdctl.lima")


def container_templates(engine: str) -> Templates:
    """The commands for nodes that are containers. Podman and nerdctl have the same syntax as Docker."""
    commands = {
        (NODE, "crash"): "stop -t 0",
        (NODE, "stop"): "stop",
        (NODE, "restart"): "start",
        (NODE, "pause"): "pause",
        (NODE, "resume"): "unpause",
    }
    if engine not in NERDCTL:
        commands[LINK, "partition"] = "network disconnect {network}"
        commands[LINK, "repair"] = "network connect {network}"
    return {operation: (f"{engine} {command} {{node}}",) for operation, command in commands.items()}


def kind_driver() -> Driver:
    """Uses the same engine as kind: the one in $KIND_EXPERIMENTAL_PROVIDER, or else the first that is installed."""
    engine = os.environ.get("KIND_EXPERIMENTAL_PROVIDER", "")
    if engine not in (*KIND_ENGINES, *NERDCTL):
        engine = next(filter(shutil.which, KIND_ENGINES), "docker")
    templates = {**container_templates(engine), **kubeadm_templates(f"{engine} exec {{node}}")}
    limit = f"{engine} has no `network disconnect`" if engine in NERDCTL else ""
    return Driver(safety.KIND, templates, {"network": "kind"}, limit)


CONTAINERS = container_templates("docker")

KUBESIM: Templates = {
    (NODE, "crash"): ("{python} -P -m kubesim.cli.main node stop {node} -p {profile} --data-dir {home}",),
    (NODE, "stop"): ("{python} -P -m kubesim.cli.main node stop {node} -p {profile} --data-dir {home}",),
    (NODE, "restart"): ("{python} -P -m kubesim.cli.main node start {node} -p {profile} --data-dir {home}",),
}


# The driver `exec`: commands from a file, so that any cluster can be driven.
#
#     node:
#       crash: ssh root@{node} 'echo o > /proc/sysrq-trigger'
#       restart:
#       - ipmitool -H bmc-{node} power on
#     kubelet:
#       stop: ssh root@{node} systemctl stop kubelet
#     link:                      # between a node and the control plane
#       partition: ssh root@{node} iptables -I OUTPUT -p tcp --dport 6443 -j DROP
#
# A value is one command or a list of them, run one after the other without a shell. {node} is the cluster's name of the
# node, {context} that of the kubeconfig's context.

VERBS = {
    NODE: ("crash", "stop", "restart", "pause", "resume"),
    KUBELET: ("crash", "stop", "restart"),
    RUNTIME: ("crash", "stop", "restart"),
    LINK: ("partition", "repair"),
    **dict.fromkeys(COMPONENTS, ("crash", "stop", "restart")),
}
FIELDS = ("node", "context")


def read_templates(path: Path) -> Templates:
    """Reads the command templates of a driver file. Raises RealClusterError if the file is invalid."""
    try:
        content = go_yaml.load(read_file(path).decode(), go_yaml.StrictLoader)
    except (OSError, UnicodeDecodeError) as error:
        raise RealClusterError(f"the driver file {path} cannot be read ({getattr(error, 'strerror', error)})") from None
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = f", line {mark.line + 1}" if mark is not None else ""
        raise RealClusterError(f"the driver file {path}{place} is not valid YAML") from None
    if not isinstance(content, dict) or not content:
        raise RealClusterError(
            f"{path} is not a driver file: expected the keys {', '.join(VERBS)}, each mapping verbs to commands"
        )
    found: dict[tuple[str, str], tuple[str, ...]] = {}
    for what, commands in content.items():
        if what not in VERBS or not isinstance(commands, dict):
            raise RealClusterError(f'{path}: "{what}" is unknown; a driver file has {", ".join(VERBS)}')
        for verb, command in commands.items():
            if verb not in VERBS[what]:
                raise RealClusterError(f'{path}: {what} has no verb "{verb}"; valid verbs: {", ".join(VERBS[what])}')
            lines = tuple(command) if isinstance(command, list) and command else (command,)
            for line in lines:
                check_template(line, f"{path}: {what}.{verb}")
            found[what, verb] = lines
    return found


def check_template(line: Any, where: str) -> None:
    """Validates a command template."""
    if not isinstance(line, str) or not line.strip():
        raise RealClusterError(f"{where}: a command must be a string")
    try:
        words = split_command(line)
        for word in words:
            word.format(**dict.fromkeys(FIELDS, "x"))
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        fields = ", ".join(f"{{{field}}}" for field in FIELDS)
        raise RealClusterError(
            f"{where}: {line!r} cannot be used ({error!r}); available placeholders: {fields}"
        ) from None
