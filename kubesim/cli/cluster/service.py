"""`kubesim service`: opens a Service in the browser, or lists the Services."""

from __future__ import annotations

import os
import stat
import sys
from pathlib import Path
from typing import Any
from urllib.parse import quote

import click

from kubesim.cli.cluster.service_ports import Notices, ServicePort, backends_of, tcp_ports
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.service_options import checked_name, output_option, print_json, print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, existing_profile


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
    follows scaling and rollouts. With --url in a pipe or in `$(...)`, the command returns at once, and the URL works
    until the Service is deleted or the cluster stops.

    \b
    Example:
      kubesim service web --url
      curl $(kubesim service web --url)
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
    if url and is_output_piped() and print_lasting_urls(profile, ports):
        return
    from kubesim.cli.cluster.service_tunnel import run_tunnels

    def announce(port: ServicePort, address: str) -> None:
        click.echo(address if url or name else f"{port.text}: {address}")
        if port == ports[-1]:
            click.echo("This command stays in the foreground to keep the port open. Ctrl-C closes it.", err=True)
        if not url:
            click.launch(address)

    run_tunnels(profile, lambda: ports, announce)


def is_output_piped() -> bool:
    """Whether standard output is a pipe. Some shells, and Node.js, use a pair of sockets instead."""
    try:
        mode = os.fstat(sys.stdout.fileno()).st_mode
    except (OSError, ValueError):
        return False
    return stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode)


def print_lasting_urls(profile: Profile, ports: list[ServicePort]) -> bool:
    """Lets the cluster's process open the ports. Returns False if it cannot, as when an earlier release started it."""
    try:
        urls = [ask(profile, "POST", f"{port.service_path}/local-ports/{port.port}")["url"] for port in ports]
    except ServiceError:
        return False
    notices = Notices()
    for port in ports:
        backends = backends_of(profile, port)
        notices.print(*backends["notices"])
        if not backends["isReady"]:  # Later, no terminal shows why a connection fails.
            option = "" if port.namespace == "default" else f" -n {port.namespace}"
            why = f"kubesim why service/{port.name}{option}"
            notices.print(f"The Service {port.name} has no ready endpoints; `{why}` explains that.")
    click.echo("\n".join(urls))
    return True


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
