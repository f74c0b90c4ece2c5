"""`kubesim tunnel`: gives LoadBalancer Services an external IP, and opens their ports on this machine."""

from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from kubesim.cli.cluster.service_ports import ServicePort, tcp_ports
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import existing_profile
from kubesim.serve.profiles.tunnel_lock import marking_tunnel

ALLOCATORS = ("metallb", "cloud-load-balancers")
INGRESS_CONTROLLER = ("ingress-nginx", "ingress-nginx-controller")


@click.command(short_help="Open LoadBalancer Services and Ingresses locally.")
@click.option("--cleanup", "-c", is_flag=True, hidden=True, expose_value=False)  # minikube's; there are no routes.
@profile_options
def tunnel(profile_name: str, home: Path) -> None:
    """Open the ports of all LoadBalancer Services and of the Ingress controller on 127.0.0.1, until Ctrl-C.

    Services that are created later are opened too. A port that cannot be opened is replaced by a free one. The
    addon metallb is enabled, so that the Services get an external IP; that address is reachable only in the cluster.

    \b
    Example:
      kubesim tunnel
    """
    from kubesim.cli.cluster.service_tunnel import run_tunnels

    profile = existing_profile(home, profile_name)
    if not any(addon["enabled"] and addon["name"] in ALLOCATORS for addon in ask(profile, "GET", "addons")["addons"]):
        ask(profile, "POST", "addons/metallb/enable")
        click.echo("addon metallb is enabled, so that LoadBalancer Services get an external IP", err=True)
        click.echo("The addon stays enabled after Ctrl-C. Unlike on minikube, Services keep their IPs.", err=True)
    click.echo("External IPs work only inside the cluster; use the addresses below. Ctrl-C closes them.", err=True)

    services = ask(profile, "GET", "/api/v1/services")["items"]

    def current_ports() -> list[ServicePort]:
        with suppress(ServiceError):  # Services keep working while the control plane is down.
            services[:] = ask(profile, "GET", "/api/v1/services")["items"]
        return [port for service in services if is_external(service) for port in tcp_ports(service)]

    with marking_tunnel(profile):
        run_tunnels(profile, current_ports, announce, same_ports=True)


def announce(port: ServicePort, url: str) -> None:
    """Prints the local URL of a port."""
    if port == ServicePort(*INGRESS_CONTROLLER, 443):
        url = url.replace("http:", "https:")
    click.echo(f"{port.text}: {url}")


def is_external(service: dict[str, Any]) -> bool:
    """Whether `minikube tunnel` would expose the Service."""
    metadata = service["metadata"]
    return service["spec"]["type"] == "LoadBalancer" or (metadata["namespace"], metadata["name"]) == INGRESS_CONTROLLER
