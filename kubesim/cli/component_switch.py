"""`kubesim component stop` and `start`: what still works without the scheduler, and what without the apiserver?"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from threading import Event
from typing import Any

import click

from kubesim.cli.service_options import profile_options
from kubesim.serve.service.control.client import ask
from kubesim.serve.service.profile import Profile, existing

NAMES = ("scheduler", "controller-manager", "apiserver", "etcd", "kubelet", "kube-proxy", "container-runtime")
WITHOUT = {
    "scheduler": "New Pods stay Pending.",
    "controller-manager": "No Pod is replaced, no Deployment is rolled out.",
    "apiserver": "kubectl's connections are refused. Containers go on.",
    "etcd": "Requests end after 30 seconds. Containers go on.",
    "kubelet": "Its containers go on. In 50 seconds the node counts as lost.",
    "kube-proxy": "The rules on the node stay as they are.",
    "container-runtime": "No container can be started there.",
}
PORT_SECONDS_MAX, POLL_SECONDS = 5.0, 0.02
Command = Callable[..., Any]


def component_arguments(command: Command) -> Command:
    """Adds NAME, and NODE for what every node has."""
    node = click.argument("node", metavar="[NODE]", default="")
    return click.argument("name", metavar="|".join(NAMES), type=click.Choice(NAMES))(node(profile_options(command)))


@click.command()
@component_arguments
def stop(name: str, node: str, profile_name: str, home: Path) -> None:
    """Stop one part of a cluster, until `start`.

    A kubelet, a kube-proxy and a container runtime are those of one node.

    \b
    Example:
      kubesim component stop scheduler
      kubesim component stop kubelet node-2
    """
    profile = existing(home, profile_name)
    ask(profile, "POST", f"components/{name}/stop", {"node": node})
    if name == "apiserver":
        wait_for_port(profile, is_open=False)
    click.echo(f"{' of '.join(filter(None, (name, node)))} is stopped. {WITHOUT[name]}")


@click.command()
@component_arguments
def start(name: str, node: str, profile_name: str, home: Path) -> None:
    """Start a part of a cluster again.

    \b
    Example:
      kubesim component start scheduler
    """
    profile = existing(home, profile_name)
    ask(profile, "POST", f"components/{name}/start", {"node": node})
    if name == "apiserver":
        wait_for_port(profile, is_open=True)
    click.echo(f"{' of '.join(filter(None, (name, node)))} runs again")
    if name in ("scheduler", "controller-manager"):
        click.echo("It waits up to 15 seconds for the Lease of its predecessor to run out before it does anything.")


def wait_for_port(profile: Profile, *, is_open: bool) -> None:
    """Waits until the apiserver's port is opened or closed, so that the next command of a script finds it so."""
    if not profile.settings().port:
        return  # The cluster of a browser tab has none.
    from kubesim.cli.start import is_free

    for _ in range(round(PORT_SECONDS_MAX / POLL_SECONDS)):
        if is_free(profile.settings().port) != is_open:
            return
        Event().wait(POLL_SECONDS)
