"""Starts minikube on the machine, and runs a command of the host as its user.

One node uses the none driver, which starts fastest. Several nodes are Docker containers.
"""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tools.minikube.machine import HOME, STATE, Machine

BASE_IMAGE = "localhost/node:latest"
START_OPTIONS = (
    "--force",  # minikube may not know the release, and does not run the docker driver as root otherwise.
    "--container-runtime=containerd",
    "--cache-images=false",
    "--preload=false",
    "--embed-certs",
    "--interactive=false",
    "--extra-config=kubeadm.ignore-preflight-errors=SystemVerification",
)
DOCKER_OPTIONS = ("--driver=docker", f"--base-image={BASE_IMAGE}", "--memory=3g")
# The stand-in for minikube's kicbase image is the machine's root file system before its first boot.
IMPORT_BASE_IMAGE = f"""
tar --create --directory=/opt/node . | docker import \
  --change 'ENTRYPOINT ["/usr/local/bin/entrypoint"]' --change 'STOPSIGNAL SIGRTMIN+3' - {BASE_IMAGE}
"""
# CoreDNS 1.8 does not know the option `disable` of the cache plugin. Without the plugin, it caches nothing.
REMOVE_DNS_CACHE = """
kubectl -n kube-system get configmap coredns -o yaml | sed '/^ *cache 30 {/,/}/d' | kubectl replace -f -
kubectl -n kube-system delete pods -l k8s-app=kube-dns --wait=false
"""


def start(machine: Machine, release: str, nodes: int, extra_config: Sequence[str]) -> None:
    """Starts the registry and minikube, and waits until the nodes and the cluster DNS are ready."""
    machine.run("nginx", "-c", "/etc/nginx/registry.conf")
    _fill_download_cache(release)
    machine.run("minikube", "config", "set", "WantUpdateNotification", "false")
    options = (*START_OPTIONS, f"--kubernetes-version={release}", *(f"--extra-config={flag}" for flag in extra_config))
    if nodes == 1:
        machine.run("minikube", "start", "--driver=none", *options)
    else:
        machine.run("systemctl", "start", "docker")
        machine.run("bash", "-o", "pipefail", "-c", IMPORT_BASE_IMAGE)
        machine.run("minikube", "start", *DOCKER_OPTIONS, f"--nodes={nodes}", *options)
    machine.run("sh", "-ec", REMOVE_DNS_CACHE)
    machine.run("kubectl", "wait", "nodes", "--all", "--for=condition=Ready", "--timeout=5m")
    machine.run("kubectl", "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=5m")


def run(machine: Machine, kubectl: Path, command: Sequence[str]) -> int:
    """Runs a program of the host as a user of this minikube would, and returns its exit code."""
    programs = STATE / "bin"
    programs.mkdir()
    for program in ("minikube", "docker"):  # The node driver runs both.
        machine.export(program, programs)
    (programs / "kubectl").symlink_to(kubectl)  # The host's may be missing, or too old for this release.
    environment = {name: value for name, value in os.environ.items() if not name.upper().endswith("_PROXY")}
    environment["PATH"] = f"{programs}:{environment['PATH']}"
    environment["KUBECONFIG"] = str(HOME / ".kube/config")
    environment["MINIKUBE_HOME"] = str(HOME / ".minikube")
    return subprocess.run(command, env=environment).returncode


def _fill_download_cache(release: str) -> None:
    cache = HOME / f".minikube/cache/linux/amd64/{release}"
    cache.mkdir(parents=True)
    for program in ("kubeadm", "kubelet", "kubectl"):
        (cache / program).symlink_to(Path("/opt/kubernetes", program))
