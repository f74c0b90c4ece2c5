"""`kubesim status`: shows the status of a cluster and each of its components."""

import re
from pathlib import Path
from typing import Any

import click

from kubesim.cli.main import FAILED
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.default_profile import note_simulation
from kubesim.cli.shared.output import is_minikube, minikube_output_option, print_json
from kubesim.cli.shared.service_options import print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.minikube_nodes import is_named
from kubesim.serve.profiles.profile import existing_profile

PARTS = ("Host", "Kubelet", "APIServer", "Kubeconfig")
# minikube's exit code is the sum of these flags.
HOST_DOWN = 1
CLUSTER_DOWN = 2
KUBECONFIG_WRONG = 4
FIELD = re.compile(r"\{\{\s*\.(\w+)\s*\}\}")


@click.command(short_help="Show the status of a cluster.")
@profile_options
@minikube_output_option
@click.option(
    "--format",
    "-f",
    "template",
    help="A template that is printed for each node, with minikube's fields: {{.Name}} {{.Host}} {{.APIServer}}.",
)
@click.option(
    "--node", "-n", metavar="NODE", shell_complete=names_in("nodes"), help="Show only this node, as minikube does."
)
def status(profile_name: str, home: Path, output: str, template: str | None, node: str | None) -> int:
    """Show a cluster's components, nodes and clock. The exit code is 1 if it is stopped.

    \b
    Example:
      kubesim status --output json
    """
    profile = existing_profile(home, profile_name)
    pid = profile.pid()
    shown: dict[str, Any] = {"profile": profile.name, "status": "Stopped" if pid is None else "Running"}
    if pid is not None:
        shown |= {"pid": pid, "server": f"https://127.0.0.1:{profile.settings().port}"}
        shown |= ask(profile, "GET", "status")
    if "problem" in shown:
        click.echo(shown["problem"], err=True)
    if template is not None or node or is_minikube():
        if template is None and output == "text":
            note_simulation()
        statuses = minikube_statuses(shown, profile.readable_settings().nodes)
        if node:
            statuses = [status_of(node, statuses)]
        elif template is not None and is_minikube():
            statuses = statuses[:1]
        return show_as_minikube(statuses, output, template)
    if output == "json":
        print_json(shown)
    else:
        show(shown)
    return FAILED if pid is None else 0


def minikube_statuses(state: dict[str, Any], names: tuple[str, ...]) -> list[dict[str, Any]]:
    """The status in minikube's format: one entry per node, the first of which represents the control plane."""
    is_up = state["status"] == "Running"
    nodes = state.get("nodes") or [{"name": name} for name in names or (state["profile"],)]
    told = []
    for place, node in enumerate(nodes):
        parts = ["Stopped"] * len(PARTS)
        if is_up and node.get("machine", "running").lower() == "running":
            server = "Paused" if state["clock"]["mode"] == "paused" else "Running"
            is_down = node.get("kubelet", "running") != "running" or node.get("ready") == "Unknown"
            kubelet = "Stopped" if server == "Paused" or is_down else "Running"
            if not has_api_server(state):
                server = "Stopped"
            parts = ["Running", kubelet, *(["Irrelevant"] * 2 if place else [server, "Configured"])]
        told.append({"Name": node["name"], **dict(zip(PARTS, parts, strict=True)), "Worker": place > 0})
    return told


def status_of(node: str, statuses: list[dict[str, Any]]) -> dict[str, Any]:
    """The status of the node with this name, or with a short name such as m02."""
    for each in sorted(statuses, key=lambda each: each["Name"] != node):
        if is_named(each["Name"], node):
            return each
    raise ServiceError(f'there is no node "{node}"; `kubesim node list` lists the nodes')


def has_api_server(state: dict[str, Any]) -> bool:
    """Whether at least one API server runs."""
    return any(each["name"].startswith("apiserver") and each["state"] == "running" for each in state["components"])


def show_as_minikube(nodes: list[dict[str, Any]], output: str, template: str | None) -> int:
    """Prints the nodes' statuses, and returns minikube's exit code."""
    if template is not None:
        if "{{" in FIELD.sub("", template) or {*FIELD.findall(template)} - {"Name", *PARTS}:
            raise click.UsageError("--format takes text with " + ", ".join(f"{{{{.{n}}}}}" for n in ("Name", *PARTS)))
        click.echo("".join(filled(template, node) for node in nodes), nl=False)
    elif output == "json":
        print_json(nodes if len(nodes) > 1 else nodes[0])
    else:
        for node in nodes:
            kind, parts = ("Worker", PARTS[:2]) if node["Worker"] else ("Control Plane", PARTS)
            click.echo(f"{node['Name']}\ntype: {kind}")
            click.echo("".join(f"{part.lower()}: {node[part]}\n" for part in parts))
    if any(node["Host"] == "Stopped" for node in nodes):
        return HOST_DOWN + CLUSTER_DOWN + KUBECONFIG_WRONG
    return CLUSTER_DOWN if any("Stopped" in (node["Kubelet"], node["APIServer"]) for node in nodes) else 0


def filled(template: str, node: dict[str, Any]) -> str:
    """A template with the values of a node's status."""
    return FIELD.sub(lambda field: node[field[1]], template)


def show(state: dict[str, Any]) -> None:
    """Prints the status as text."""
    for key in ("profile", "status", "server", "pid"):
        if key in state:
            click.echo(f"{key + ':':<9}{state[key]}")
    if "clock" not in state:
        return
    clock = state["clock"]
    click.echo(f"{'clock:':<9}{clock['date']}, {clock['mode']}, speed {clock['speed']:g}\n")
    rows = [(component["name"], component["state"]) for component in state["components"]]
    print_table(("COMPONENT", "STATE"), rows)
    if state["nodes"]:
        click.echo()
        show_nodes(state["nodes"])


def show_nodes(nodes: list[dict[str, str]]) -> None:
    """Prints the nodes, with their power state and their status in the API."""
    rows = [(node["name"], node["machine"], node["ready"], node["address"]) for node in nodes]
    print_table(("NODE", "MACHINE", "READY", "ADDRESS"), rows)
    for node in nodes:
        if "kubelet" in node:
            click.echo(f"The kubelet of {node['name']} is not running ({node['kubelet']}).", err=True)
