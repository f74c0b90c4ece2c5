"""`kubesim addons`: list, enable and disable the optional components of a cluster."""

from pathlib import Path
from typing import Any
from urllib.parse import quote

import click

from kubesim.cli.cluster.minikube_commands import note_addon
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.output import is_minikube, minikube_output_option
from kubesim.cli.shared.service_options import print_json, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import Profile, existing_profile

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
@minikube_output_option
def list_(profile_name: str, home: Path, output: str) -> None:
    """List the addons, and whether they are enabled.

    \b
    Example:
      kubesim addons list --output json
    """
    profile = existing_profile(home, profile_name)
    found = (
        stored_addons(profile) if profile.pid() is None and is_minikube() else ask(profile, "GET", "addons")["addons"]
    )
    if output == "json":
        print_json(as_minikube(found, profile) if is_minikube() else found)
        return
    width = max(len(addon["name"]) for addon in found)
    for addon in found:
        click.echo(f"{addon['name']:<{width}}  {state_of(addon):<8}  {addon['purpose']}")


def stored_addons(profile: Profile) -> list[dict[str, Any]]:
    """The addons of a stopped cluster, which minikube also lists."""
    from kubesim.addons import ADDONS

    enabled = profile.settings().addons
    return [{"name": name, "enabled": name in enabled, "purpose": addon.purpose} for name, addon in ADDONS.items()]


def as_minikube(found: list[dict[str, Any]], profile: Profile) -> dict[str, object]:
    """The addons in minikube's JSON format."""
    ordered = sorted(found, key=lambda addon: addon["name"])
    return {addon["name"]: {"Profile": profile.name, "Status": state_of(addon)} for addon in ordered}


def state_of(addon: dict[str, Any]) -> str:
    """An addon's state in one word."""
    return "enabled" if addon["enabled"] else "disabled"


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
