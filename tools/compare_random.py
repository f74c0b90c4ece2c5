"""Runs `kubesim compare random` against a real control plane whose three nodes run kubesim's kubelet.

    python -m tools.compare_random 50 [OPTIONS OF kubesim compare]

etcd must be in PATH. The Kubernetes programs are installed from conda-forge if they are not.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from tools.real_control_plane import CONTEXT, real_control_plane

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
NODES = ("node-1", "node-2", "node-3")
READY_SECONDS_MAX = 120


def install_programs() -> None:
    """Puts the programs of the control plane in PATH, or exits with advice."""
    if shutil.which("etcd") is None:
        raise SystemExit("etcd is not in PATH; on Debian: apt-get install etcd-server")
    prefix = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kubesim", "kubernetes-server")
    os.environ["PATH"] += f"{os.pathsep}{prefix / 'bin'}"
    if shutil.which("kube-apiserver") is not None:
        return
    if shutil.which("micromamba") is None:
        raise SystemExit("kube-apiserver is not in PATH; install micromamba, or conda-forge's kubernetes-server")
    subprocess.run(["micromamba", "create", "-yqp", prefix, "-c", "conda-forge", "kubernetes-server"], check=True)


def wait_for_nodes(kubeconfig: Path) -> None:
    """Waits until all nodes are registered and have lost their not-ready taint."""
    template = "jsonpath={range .items[*]}{.metadata.name}{.spec.taints} {end}"
    command = ["kubectl", f"--kubeconfig={kubeconfig}", "get", "nodes", "-o", template]
    deadline = time.monotonic() + READY_SECONDS_MAX
    while tuple(subprocess.check_output(command, text=True).split()) != NODES:
        if time.monotonic() > deadline:
            raise SystemExit("the nodes have not become Ready")
        time.sleep(1)


def main() -> int:
    """Returns the exit code of the comparison."""
    install_programs()
    with real_control_plane() as plane:
        access = f"--kubeconfig={plane.kubeconfig}"
        command = [*KUBESIM, "component", "kubelet", access, f"--allow-context={CONTEXT}", "--no-taint"]
        command += [f"--node-name={node}" for node in NODES]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as kubelets:
            try:
                wait_for_nodes(plane.kubeconfig)
                allowed = (f"--allow-context={CONTEXT}", "--allow-disruption")
                return subprocess.call([*KUBESIM, "compare", "random", access, *allowed, *sys.argv[1:]])
            finally:
                kubelets.kill()


if __name__ == "__main__":
    sys.exit(main())
