"""`kubesim addons`: list, enable and disable the optional components of a cluster."""

from __future__ import annotations

from pathlib import Path
from urllib.parse import quote

import click

from kubesim.cli.cluster.minikube_commands import note_addon
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.service_options import output_option, print_json, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import existing_profile

AFTER_ENABLING = {
    "ingress": "kubesim: the admission webhook of ingress-nginx and its two Jobs are not simulated.",
    "metallb": "kubesim: the controller and speaker Pods of MetalLB are not simulated. Services get their addresses "
    "from the pool in the ConfigMap metallb-system/config.",
}
AFTER_DISABLING = {
    "dns": "The simulator now resolves Service names itself, which a real cluster does not. For a DNS outage, enable "
    "the addon and run `kubectl -n kube-system scale deployment coredns --replicas=0`.",
    "shared-storage": "The shared file system and its data are gone. A volume of the StorageClass standard is now a "
    "separate directory on each node, as in a multi-node minikube.",
}


@click.group(short_help="List, enable and disable addons.", context_settings={"help_option_names": ["-h", "--help"]})
def addons() -> None:
    """Manage addons: optional components that are not part of Kubernetes itself.

    A new cluster has CoreDNS and a default StorageClass.

    \b
    Example:
      kubesim addons list
      kubesim addons enable metrics-server
    """


@addons.command("list")
@profile_options
@output_option
def list_(profile_name: str, home: Path, output: str) -> None:
    """List the addons, and whether they are enabled.

    \b
    Example:
      kubesim addons list --output json
    """
    found = ask(existing_profile(home, profile_name), "GET", "addons")["addons"]
    if output == "json":
        print_json(found)
        return
    width = max(len(addon["name"]) for addon in found)
    for addon in found:
        state = "enabled" if addon["enabled"] else "disabled"
        click.echo(f"{addon['name']:<{width}}  {state:<8}  {addon['purpose']}")


@addons.command("enable")
@click.argument("name", shell_complete=names_in("addons"))
@profile_options
def enable(name: str, profile_name: str, home: Path) -> None:
    """Enable an addon: create its objects and start it.

    \b
    Example:
      kubesim addons enable metrics-server
    """
    if note_addon(name):
        return
    ask(existing_profile(home, profile_name), "POST", f"addons/{quote(name, safe='')}/enable")
    click.echo(f"addon {name} is enabled")
    if name in AFTER_ENABLING:
        click.echo(AFTER_ENABLING[name], err=True)


@addons.command("disable")
@click.argument("name", shell_complete=names_in("addons"))
@profile_options
def disable(name: str, profile_name: str, home: Path) -> None:
    """Disable an addon and delete its objects.

    \b
    Example:
      kubesim addons disable metrics-server
    """
    if note_addon(name):
        return
    ask(existing_profile(home, profile_name), "POST", f"addons/{quote(name, safe='')}/disable")
    click.echo(f"addon {name} is disabled")
    if name in AFTER_DISABLING:
        click.echo(AFTER_DISABLING[name], err=True)
