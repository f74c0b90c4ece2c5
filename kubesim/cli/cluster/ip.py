"""`kubesim ip`: prints a node's address."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from kubesim.cli.cluster.service_node_ports import ask_node_ports
from kubesim.cli.cluster.service_ports import Notices
from kubesim.cli.cluster.tunnel import INGRESS_CONTROLLER
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.control.client import CLOCK_PAUSED, ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.minikube_nodes import is_named
from kubesim.serve.profiles.minikube_port import HOST, api_port_notices
from kubesim.serve.profiles.profile import Profile, existing_profile
from kubesim.serve.profiles.tunnel_lock import has_tunnel

UNREACHABLE = (
    "This address is simulated: Pods can reach it, but this machine cannot. Use `kubesim service NAME` for a NodePort, "
    "or `kubesim tunnel` for a LoadBalancer or an Ingress."
)
ONLY_FIRST_NODE = (
    "This address is simulated: Pods can reach it, but this machine cannot. `minikube ip` without --node prints an "
    "address at which the node ports are open."
)
INGRESS_PORTS = (
    "An Ingress is not open on the ports 80 and 443 by default. Run `minikube tunnel` in another terminal, or use "
    "`minikube service ingress-nginx-controller -n ingress-nginx --url`."
)


@click.command(short_help="Print a node's IP address.")
@click.option("-n", "--node", metavar="NODE", shell_complete=names_in("nodes"), help="The node [default: the first].")
@profile_options
def ip(node: str | None, profile_name: str, home: Path) -> None:
    """Print a node's IP address in the simulated network.

    Only Pods can reach it. To connect from this machine, use `kubesim service` or `kubesim tunnel`.

    In a cluster that was created with `kubesim minikube-env`, the first node's address is 127.0.0.1, where its node
    ports are open.

    \b
    Example:
      kubectl exec web-0 -- curl http://$(kubesim ip):30080
    """
    profile = existing_profile(home, profile_name)
    nodes = ask(profile, "GET", "nodes")["nodes"]
    addresses = {one["name"]: one["address"] for one in nodes}
    name = node if node in addresses else next((each for each in addresses if not node or is_named(each, node)), None)
    if name is None:
        what = "there are no nodes" if node is None else f'there is no node "{node}"'
        raise ServiceError(f"{what}; `kubesim node list` lists the nodes")
    if not profile.readable_settings().minikube_env:
        click.echo(addresses[name])
        click.echo(UNREACHABLE, err=True)
    elif name != nodes[0]["name"]:
        click.echo(addresses[name])
        click.echo(ONLY_FIRST_NODE, err=True)
    else:
        click.echo(HOST)
        Notices().print(*loopback_notices(profile, nodes[0]))


def loopback_notices(profile: Profile, node: dict[str, Any]) -> Iterator[str]:
    """Yields a notice for each port of the first node that 127.0.0.1 does not reach, and for a paused clock."""
    if node["machine"] != "running":
        name = node["name"]
        yield f"{name} is not running, so its ports do not respond; `minikube node start {name}` starts it."
    if ask(profile, "GET", "clock")["mode"] == "paused":
        yield CLOCK_PAUSED
    yield from api_port_notices(profile.settings().port)
    states = ask_node_ports(profile).values()
    yield from (each["notice"] for each in states if each["notice"])
    if any(each["service"] == "/".join(INGRESS_CONTROLLER) for each in states) and not has_tunnel(profile):
        yield INGRESS_PORTS
