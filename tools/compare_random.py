"""Runs `kubesim compare random` against a real control plane whose three nodes run kubesim's kubelet.

    python -m tools.compare_random 50 [OPTIONS OF kubesim compare]

tools/kubernetes_programs.py finds the programs.
"""

import subprocess
import sys

from tools.real_control_plane import CONTEXT, real_control_plane, wait_for_nodes

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
NODES = ("node-1", "node-2", "node-3")


def main() -> int:
    """Returns the exit code of the comparison."""
    with real_control_plane() as plane:
        access = f"--kubeconfig={plane.kubeconfig}"
        command = [*KUBESIM, "component", "kubelet", access, f"--allow-context={CONTEXT}", "--no-taint"]
        command += [f"--node-name={node}" for node in NODES]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as kubelets:
            try:
                wait_for_nodes(plane, NODES)
                allowed = (f"--allow-context={CONTEXT}", "--allow-disruption")
                return subprocess.call([*KUBESIM, "compare", "random", access, *allowed, *sys.argv[1:]])
            finally:
                kubelets.kill()


if __name__ == "__main__":
    sys.exit(main())
