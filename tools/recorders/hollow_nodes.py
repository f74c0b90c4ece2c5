"""Runs hollow kubelets: `kubemark`, the real kubelet with a fake container runtime.

kubemark has no option for its address, so its HTTPS port is open on all interfaces while a recorder runs.
"""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from tools.kubernetes_programs import find_program
from tools.real_control_plane import ControlPlane, free_port, wait_for_nodes


class HollowNodes:
    """The running kubelets of a control plane."""

    def __init__(self, plane: ControlPlane) -> None:
        self._plane = plane
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str) -> None:
        """Starts the kubelet of a new or a killed node."""
        command = [find_program("kubemark"), "--morph=kubelet", "--use-host-image-service=false", f"--name={name}"]
        command += [f"--kubeconfig={self._plane.kubeconfig}"]
        command += [f"--kubelet-port={free_port()}", "--kubelet-read-only-port=0"]
        self.processes[name] = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def kill(self, name: str) -> None:
        """Kills a kubelet, as a power failure would."""
        with self.processes.pop(name) as process:
            process.kill()


@contextmanager
def hollow_nodes(plane: ControlPlane, names: Sequence[str]) -> Iterator[HollowNodes]:
    """Starts these nodes, and waits until they are Ready."""
    nodes = HollowNodes(plane)
    try:
        for name in names:
            nodes.start(name)
        wait_for_nodes(plane, names)
        yield nodes
    finally:
        for name in list(nodes.processes):
            nodes.kill(name)
