"""The node ports that a cluster of `kubesim minikube-env` keeps open on 127.0.0.1, as the commands show them."""

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from kubesim.cli.cluster.service_format import Format
from kubesim.cli.cluster.service_ports import ServicePort
from kubesim.cli.shared.service_options import print_table
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.minikube_port import HOST
from kubesim.serve.profiles.profile import Profile

COLUMNS = ("NAMESPACE", "NAME", "TARGET PORT", "URL")
NO_NODE_PORT = "No node port"


class NodePort(NamedTuple):
    """A node port of a Service. `url` is "" if it is not open, and `notice` is "" unless the user must know why."""

    port: ServicePort
    label: str  # As in minikube's column TARGET PORT: `80` or `http/80`.
    url: str
    notice: str


def ask_node_ports(profile: Profile) -> dict[int, dict[str, Any]]:
    """The state of each TCP node port, by its number."""
    return {each["nodePort"]: each for each in ask(profile, "GET", "node-ports")["ports"]}


def node_ports_of(service: dict[str, Any], states: dict[int, dict[str, Any]]) -> Iterator[NodePort]:
    """Yields the node ports of a Service. `states` is the result of `ask_node_ports`."""
    metadata = service["metadata"]
    for each in service["spec"].get("ports") or ():
        if not each.get("nodePort"):
            continue
        port = ServicePort(metadata["namespace"], metadata["name"], each["port"])
        label = f"{each['name']}/{port.port}" if each.get("name") else str(port.port)
        if each["protocol"] == "TCP":
            state = states.get(each["nodePort"], {})
            yield NodePort(port, label, state.get("url", ""), state.get("notice", ""))
        else:
            yield NodePort(port, label, "", f"{port.text} uses {each['protocol']}; only TCP is open on {HOST}.")


def as_minikube(service: dict[str, Any], states: dict[int, dict[str, Any]], formatted: Format) -> dict[str, object]:
    """A Service as `minikube service list` prints it in JSON."""
    ports = list(node_ports_of(service, states))
    return {
        "Namespace": service["metadata"]["namespace"],
        "Name": service["metadata"]["name"],
        "URLs": [formatted(each.url) for each in ports if each.url],
        "PortNames": [each.label for each in ports] or [NO_NODE_PORT],
    }


def print_urls(services: Iterable[dict[str, Any]], states: dict[int, dict[str, Any]], formatted: Format) -> None:
    """Prints minikube's table, with one row for each node port."""
    rows = []
    for service in services:
        cells = [(each.label, each.url and formatted(each.url)) for each in node_ports_of(service, states)]
        metadata = service["metadata"]
        rows += [(metadata["namespace"], metadata["name"], *each) for each in cells or [(NO_NODE_PORT, "")]]
    print_table(COLUMNS, rows)
