"""Checks the files that a component's flags name, and ends its container if one is missing, as the program would.

Only the existence of a file is checked, and that a kubeconfig is not empty. Its content is not read.

Upstream: staging/src/k8s.io/client-go/tools/clientcmd/loader.go, cmd/kube-proxy/app/options.go.
"""

from collections.abc import Mapping
from itertools import pairwise
from pathlib import PurePosixPath
from typing import Any

from kubesim.api.klog import failure_line
from kubesim.api.session import STDERR
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.environment import ContainerEnvironment
from kubesim.kubelet import NodeConfig
from kubesim.kubelet.node.node_files import node_files
from kubesim.runtime import ContainerRuntime
from kubesim.sim import Simulation

EXIT_SECONDS = 0.3
NO_FILE = "no such file or directory"
EMPTY_KUBECONFIG = (
    "invalid configuration: no configuration has been provided, try setting KUBERNETES_MASTER environment variable"
)
# In the order in which a component loads them, each with the start of its error.
KUBECONFIG_FLAGS = {
    "--kubeconfig": "",
    "--authentication-kubeconfig": "failed to get delegated authentication kubeconfig: ",
    "--authorization-kubeconfig": "failed to get delegated authorization kubeconfig: ",
}


def command_of(pod: Mapping[str, Any]) -> list[str]:
    """The command and the arguments of a Pod's first container."""
    container = pod["spec"]["containers"][0]
    return [str(word) for word in (*(container.get("command") or ()), *(container.get("args") or ()))]


def flags_of(pod: Mapping[str, Any]) -> dict[str, str]:
    """The value of each flag in that command."""
    found = {}
    for word, next_word in pairwise([*command_of(pod), ""]):
        name, equals, text = word.partition("=")
        if name.startswith("-"):
            found[name] = text if equals or next_word.startswith("-") else next_word
    return found


def volume_at(pod: Mapping[str, Any], path: str) -> tuple[Mapping[str, Any], PurePosixPath]:
    """The volume that provides a path in a Pod's first container, or {}, and the path within that volume."""
    mounts = {str(each.get("mountPath")): each for each in pod["spec"]["containers"][0].get("volumeMounts") or ()}
    wanted = PurePosixPath(path)
    mount = max(filter(wanted.is_relative_to, mounts), key=len, default="")
    for volume in pod["spec"].get("volumes") or ():
        if mount and volume.get("name") == mounts[mount].get("name"):
            return volume, PurePosixPath(mounts[mount].get("subPath") or "", wanted.relative_to(mount))
    return {}, wanted


def host_path_of(pod: Mapping[str, Any], path: str) -> str:
    """The path on the node for a path in a Pod's first container; "" if it is not in a hostPath volume."""
    volume, within = volume_at(pod, path)
    root = (volume.get("hostPath") or {}).get("path")
    return str(PurePosixPath(root, within)) if root else ""


def kubeconfig_problem(node: NodeConfig, runtime: ContainerRuntime, pod: Mapping[str, Any]) -> tuple[str, str] | None:
    """The flag with which the scheduler or the controller manager cannot load a kubeconfig, and the error."""
    if pod["metadata"]["name"] not in ("kube-scheduler", "kube-controller-manager"):
        return None
    flags = flags_of(pod)
    if "--config" in flags:  # The scheduler then ignores this flag.
        flags.pop("--kubeconfig", None)
    for flag, prefix in KUBECONFIG_FLAGS.items():
        if flags.get(flag) and (error := _kubeconfig_error(node, runtime, pod, flags[flag])):
            return f"{flag}={flags[flag]}", prefix + error
    return None


def _kubeconfig_error(node: NodeConfig, runtime: ContainerRuntime, pod: Mapping[str, Any], path: str) -> str:
    on_node = host_path_of(pod, path)
    file = runtime.written_files.get(on_node.lstrip("/"), node_files(node, runtime).get(on_node)) if on_node else None
    if file is not None:
        return "" if file.data.strip() else EMPTY_KUBECONFIG
    volume, within = volume_at(pod, path)
    is_created = on_node and not within.parts and volume["hostPath"].get("type") == "FileOrCreate"
    return EMPTY_KUBECONFIG if is_created else f"stat {path}: {NO_FILE}"


def fail_at_start(sim: Simulation, runtime: ContainerRuntime, container: Container, error: str) -> None:
    """Makes a container that has just started log an error and exit with code 1."""

    def exit_with_error() -> None:
        if container.state is ContainerState.RUNNING:
            append_to_log(sim, runtime, container, failure_line(error, sim.clock.unix_ns()))
            runtime.exit(container, 1)

    sim.loop.call_later(EXIT_SECONDS, exit_with_error)


def append_to_log(sim: Simulation, runtime: ContainerRuntime, container: Container, text: str) -> None:
    """Writes to a container's standard error."""
    runtime.running_container(container).log(ContainerEnvironment()).append(sim.clock.unix_ns(), STDERR, text.encode())
