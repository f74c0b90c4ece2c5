"""`kubesim service`: opens a Service in the browser, or lists the Services."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from kubesim.cli.completion_items import names_in
from kubesim.cli.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.service import ServiceError
from kubesim.serve.service.control.client import ask
from kubesim.serve.service.profile import existing_profile


@click.command(short_help="Open a Service, or list all Services.")
@click.argument("name", metavar="NAME|list", shell_complete=names_in("/api/v1/services"))
@click.option("-n", "--namespace", help="The Service's namespace [default: default; for list: all].")
@click.option("--url", is_flag=True, help="Print the URL instead of opening a browser.")
@profile_options
@output_option
def service(name: str, namespace: str | None, profile_name: str, home: Path, output: str, *, url: bool) -> None:
    """Open a Service in the browser, or list all Services.

    The URL is a local port that works until Ctrl-C. kube-proxy's rules choose a Pod for each connection, so the URL
    follows scaling and rollouts.

    \b
    Example:
      kubesim service web --url
      kubesim service list
    """
    profile = existing_profile(home, profile_name)
    if name == "list":
        show(services(ask(profile, "GET", "/api/v1/services")["items"], namespace), output)
        return
    namespace = namespace or "default"
    found = ask(profile, "GET", f"/api/v1/namespaces/{namespace}/services/{name}")
    if found["spec"]["type"] == "ExternalName":
        raise ServiceError(f'the Service "{name}" is only a DNS alias for {found["spec"]["externalName"]}')
    ports = [port["port"] for port in found["spec"].get("ports") or () if port["protocol"] == "TCP"]
    if not ports:
        raise ServiceError(f'the Service "{name}" has no TCP port')
    from kubesim.cli.service_tunnel import run_tunnels

    def announce(address: str) -> None:
        click.echo(address)
        if not url:
            click.launch(address)

    run_tunnels(profile, namespace, name, ports, announce)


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
