"""The command line: `python -m tools.minikube [--nodes N] [--extra-config FLAG] COMMAND…`."""

import argparse
import os
import shlex
import subprocess
import sys
from pathlib import Path

from tools.kubernetes_programs import release_of
from tools.minikube import cluster, images, machine, packages, prerequisites

OWN_NODE = Path(__file__).parents[1] / "own_node.sh"


def main() -> int:
    """Prepares the files, runs itself again in new namespaces, and there starts minikube and the command."""
    parser = argparse.ArgumentParser(
        prog="python -m tools.minikube",
        description="Starts a real minikube, runs a command, and removes the cluster.",
    )
    parser.add_argument("--nodes", type=int, choices=range(1, 5), default=1, help="the number of nodes (default: 1)")
    parser.add_argument("--extra-config", action="append", default=[], metavar="FLAG", help="as for minikube start")
    parser.add_argument("command", nargs=argparse.PARSER, help="for example: bash")
    arguments = parser.parse_args()
    if problems := prerequisites.problems():
        sys.exit("\n  ".join(["Cannot start minikube on this machine:", *problems]))

    os.umask(0o022)  # The machine's other users need to read its files.
    given = packages.given_kubernetes()  # A wrong directory is reported before the long installation.
    debian = packages.debian_root()
    conda = packages.conda_environment()
    kubernetes = given or conda / "bin"
    registry = images.registry_directory(debian, conda, kubernetes)
    if "KUBESIM_OWN_NODE" not in os.environ:
        os.execv(OWN_NODE, [str(OWN_NODE), sys.executable, *sys.orig_argv[1:]])

    host = machine.boot(debian, conda, kubernetes, registry)
    cluster.start(host, release_of(kubernetes / "kubelet"), arguments.nodes, arguments.extra_config)
    return cluster.run(host, kubernetes / "kubectl", arguments.command)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as error:
        sys.exit(f"error: `{shlex.join(map(str, error.cmd))}` failed with exit code {error.returncode}")
    except (machine.BootError, OSError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
