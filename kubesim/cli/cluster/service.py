"""`kubesim service`: opens a Service in the browser, or lists the Services."""

from __future__ import annotations

from pathlib import Path
from typing import Any
from urllib.parse import quote

import click

from kubesim.cli.cluster.service_ports import ServicePort, tcp_ports
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.service_options import checked_name, output_option, print_json, print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import existing_profile


@click.command(short_help="Open a Service, or list all Services.")
@click.argument(
    "name", metavar="NAME|list", required=False, callback=checked_name, shell_complete=names_in("/api/v1/services")
)
@click.option("-n", "--namespace", help="The Service's namespace [default: default; for list: all].")
@click.option("--all", "everything", is_flag=True, help="Open all Services of the namespace.")
@click.option("--url", is_flag=True, help="Print the URL instead of opening a browser.")
@profile_options
@output_option
def service(
    name: str | None, namespace: str | None, profile_name: str, home: Path, output: str, *, everything: bool, url: bool
) -> None:
    """Open a Service in the browser, or list all Services.

    The URL is a local port that works until Ctrl-C. kube-proxy's rules choose a Pod for each connection, so the URL
    follows scaling and rollouts.

    \b
    Example:
      kubesim service web --url
      kubesim service --all
      kubesim service list
    """
    if everything == (name is not None):
        raise click.UsageError("specify either the name of a Service, `list` or --all")
    profile = existing_profile(home, profile_name)
    if name == "list":
        show(services(ask(profile, "GET", "/api/v1/services")["items"], namespace), output)
        return
    path = f"/api/v1/namespaces/{quote(namespace or 'default', safe='')}/services"
    if name is None:
        found = [each for each in ask(profile, "GET", path)["items"] if each["metadata"]["name"] != "kubernetes"]
        ports = [port for each in found for port in tcp_ports(each)]
        if not ports:
            raise ServiceError(f'the namespace "{namespace or "default"}" has no Service with a TCP port')
    else:
        ports = ports_to_open(ask(profile, "GET", f"{path}/{name}"))
    from kubesim.cli.cluster.service_tunnel import run_tunnels

    def announce(port: ServicePort, address: str) -> None:
        click.echo(address if url or name else f"{port.text}: {address}")
        if not url:
            click.launch(address)

    run_tunnels(profile, lambda: ports, announce)


def ports_to_open(found: dict[str, Any]) -> list[ServicePort]:
    """The TCP ports of a Service that the user named. Raises ServiceError if it has none."""
    name = found["metadata"]["name"]
    if found["spec"]["type"] == "ExternalName":
        raise ServiceError(f'the Service "{name}" is only a DNS alias for {found["spec"]["externalName"]}')
    ports = tcp_ports(found)
    if not ports:
        raise ServiceError(f'the Service "{name}" has no TCP port')
    return ports


def services(items: list[dict[str, Any]], namespace: str | None) -> list[dict[str, Any]]:
    """The listed fields of each Service."""
    return [
        {
            "namespace": item["metadata"]["namespace"],
            "name": item["metadata"]["name"],
            "type": item["spec"]["type"],
            "ports": [port["port"] for port in item["spec"].get("ports") or ()],
        }
        for item in items
        if namespace in (None, item["metadata"]["namespace"])
    ]


def show(found: list[dict[str, Any]], output: str) -> None:
    """Prints the Services as a table or as JSON."""
    if output == "json":
        print_json(found)
        return
    rows = [(one["namespace"], one["name"], one["type"], ", ".join(map(str, one["ports"]))) for one in found]
    print_table(("NAMESPACE", "NAME", "TYPE", "PORTS"), rows)
