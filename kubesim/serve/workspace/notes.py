"""The notes that the page's terminal adds after a failed command, each with a command that works.

A note is printed before the next prompt. It is not part of a command's output, so no pipe or file receives it.
"""

import re
import shlex
from collections.abc import Iterable, Sequence

from kubesim.api.resources import NODES, PODS, SERVICES, Resource
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.serve.workspace.pod_letters import PodLetters, kubectl_with_names

UNKNOWN_NAME = re.compile(r'pods "\w+" not found|have a resource type "\w+"')
FROM_TEMPORARY_POD = "kubectl run tmp --rm -it --restart=Never --image=busybox -- wget -qO-"
HTTP_PORT = 80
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
        self._add("Only the figure uses letters. kubectl needs the Pod's name:", ["kubectl", *named])

    def on_request(self, host: str, port: int = 0) -> None:
        """Explains a request that must fail: to a Service's name or cluster IP, a Pod's address, or a node's name."""
        self._cluster.observer.flush()  # The previous command may have created the Service in this instant.
        host = host.removesuffix(".")
        services = [each for each in self._all(SERVICES) if host in hosts_of(each)]
        if services:
            service = min(services, key=lambda each: each.namespace != "default")
            self._suggest_pod(f"the name and the cluster IP of Service {service.name}", address_of(service, port))
        elif any(host == own_address(pod) for pod in self._all(PODS)):
            self._suggest_pod("the IP addresses of Pods", f"{host}:{port or HTTP_PORT}")
        elif any(host == node.name for node in self._all(NODES)):
            text = "This shell cannot resolve the names of nodes. Use the node's INTERNAL-IP:"
            self._add(text, ["kubectl", "get", "node", host, "-o", "wide"])

    def _all(self, resource: Resource) -> Iterable[Stored]:
        return self._cluster.observer.latest.get(resource.kind, {}).values()

    def _suggest_pod(self, internal: str, address: str) -> None:
        reason = f"This shell is outside the cluster, and {internal} work only inside it."
        self._add(f"{reason}\nSend the request from a temporary Pod:", [*FROM_TEMPORARY_POD.split(), address])

    def _add(self, text: str, command: Sequence[str]) -> None:
        self._note = f"{YELLOW}Note: {text}{PLAIN}\n  {shlex.join(command)}\n"


def hosts_of(service: Stored) -> list[str]:
    """The DNS names and the cluster IP of a Service."""
    qualified = f"{service.name}.{service.namespace}"
    names = [service.name, qualified, f"{qualified}.svc", f"{qualified}.svc.cluster.local"]
    return [*names, *(service.object["spec"].get("clusterIPs") or ())]


def own_address(pod: Stored) -> str | None:
    """The IP address of a Pod, unless it shares that of its node."""
    return None if pod.object["spec"].get("hostNetwork") else (pod.object.get("status") or {}).get("podIP")


def address_of(service: Stored, port: int) -> str:
    """A Service's name in the namespace `default`, with `port` if it has that, and otherwise with its first one."""
    spec = service.object["spec"]
    ports = spec.get("ports") or [{"port": HTTP_PORT}]
    chosen = next((each for each in ports if each["port"] == port), ports[0])
    number = chosen["port"]
    if spec.get("clusterIP") == "None" and isinstance(chosen.get("targetPort"), int):
        number = chosen["targetPort"]  # The name of a headless Service resolves to its Pods.
    host = service.name if service.namespace == "default" else f"{service.name}.{service.namespace}"
    return f"{host}:{number}"
