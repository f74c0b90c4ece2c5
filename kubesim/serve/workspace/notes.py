"""The notes that the page's terminal adds after a failed command, each with a command that works.

A note is printed before the next prompt. It is not part of a command's output, so no pipe or file receives it.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence

from kubesim.api.resources import PODS, SERVICES
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.serve.workspace.pod_letters import PodLetters, kubectl_with_names

UNKNOWN_NAME = re.compile(r'pods "\w+" not found|have a resource type "\w+"')
YELLOW = "\x1b[33m"
PLAIN = "\x1b[0m"


class TerminalNotes:
    """Keeps the note about the latest failure until the shell prints its prompt."""

    def __init__(self, cluster: SimCluster, letters: PodLetters) -> None:
        self._cluster = cluster
        self._letters = letters
        self._note = ""

    def take(self) -> str:
        """Returns the note once; "" if there is none."""
        note = self._note
        self._note = ""
        return note

    def on_kubectl_error(self, words: Sequence[str], error: str) -> None:
        """Explains an error that the letter of a Pod has caused."""
        pods = self._letters.find(words) if UNKNOWN_NAME.search(error) else {}
        named = kubectl_with_names(words, pods) if pods else None
        if named is None:
            return
        existing = self._cluster.observer.latest.get(PODS.kind, {})
        for pod in pods.values():
            if f"{pod.namespace}/{pod.name}" not in existing:
                self._add(f"Pod {pod.letter} no longer exists. To see what happened:", ["kubesim", "why", pod.letter])
                return
        self._add("The letters are only labels in the figure. kubectl needs the Pod's name:", ["kubectl", *named])

    def on_unreachable(self, host: str, port: int = 0) -> None:
        """Explains a failed lookup of a Service's name, or a failed connection to its cluster IP."""
        services = self._cluster.observer.latest.get(SERVICES.kind, {}).values()
        candidates = [each for each in services if host.removesuffix(".") in hosts_of(each)]
        if not candidates:
            return
        service = min(candidates, key=lambda each: each.namespace != "default")
        text = (
            f"This shell is outside the cluster, so it cannot reach Service {service.name} as {host}. "
            "Send the request from a temporary Pod:"
        )
        self._add(text, request_from_pod(service, port))

    def _add(self, text: str, command: Sequence[str]) -> None:
        self._note = f"{YELLOW}Note: {text}{PLAIN}\n  {shlex.join(command)}\n"


def hosts_of(service: Stored) -> list[str]:
    """The DNS names and the cluster IP of a Service."""
    qualified = f"{service.name}.{service.namespace}"
    names = [service.name, qualified, f"{qualified}.svc", f"{qualified}.svc.cluster.local"]
    return [*names, *(service.object["spec"].get("clusterIPs") or ())]


def request_from_pod(service: Stored, port: int) -> list[str]:
    """The command that sends an HTTP request to a Service: to `port` if it has that, and otherwise to its first one."""
    spec = service.object["spec"]
    ports = spec.get("ports") or [{"port": 80}]
    chosen = next((each for each in ports if each["port"] == port), ports[0])
    number = chosen["port"]
    if spec.get("clusterIP") == "None" and isinstance(chosen.get("targetPort"), int):
        number = chosen["targetPort"]  # The name of a headless Service resolves to its Pods.
    host = service.name if service.namespace == "default" else f"{service.name}.{service.namespace}"
    run = ["kubectl", "run", "tmp", "--rm", "-it", "--restart=Never", "--image=busybox"]
    return [*run, "--", "wget", "-qO-", f"{host}:{number}"]
