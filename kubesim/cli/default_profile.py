"""The profile that a command uses without -p: `kubesim`, or `minikube` for a cluster from `minikube start`."""

from __future__ import annotations

from pathlib import Path

import click
from click.core import ParameterSource

from kubesim.cli.output import MINIKUBE
from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile


def default_name(home: Path, ctx: click.Context) -> str:
    """The default profile is named like the program. If only the other of the two exists, that one is used.

    A profile that was created with `kubesim start -p minikube` never replaces `kubesim`, so that `kubesim delete`
    cannot remove it by accident.
    """
    minikube = Profile(home, MINIKUBE)
    is_from_minikube = bool(minikube.readable_settings().minikube_node)
    has_default = Profile(home, DEFAULT_NAME).exists()
    if ctx.find_root().info_name == MINIKUBE:
        return MINIKUBE if is_from_minikube or not has_default else DEFAULT_NAME
    return MINIKUBE if is_from_minikube and not has_default else DEFAULT_NAME


def uses_default(ctx: click.Context) -> bool:
    """Whether neither -p nor $KUBESIM_PROFILE names a profile."""
    return ctx.get_parameter_source("profile_name") is ParameterSource.DEFAULT


def profile_to_start(home: Path, name: str, kubeconfig_file: Path | None) -> Profile:
    """The profile for `start`. A new default profile is named `kubesim` if a real minikube has the other name."""
    from kubesim.serve.profiles import kubeconfig

    profile = Profile(home, name)
    is_new_minikube = name == MINIKUBE and uses_default(click.get_current_context()) and not profile.exists()
    if is_new_minikube and kubeconfig.is_taken(kubeconfig.target(kubeconfig_file), name):
        return Profile(home, DEFAULT_NAME)
    return profile


def print_minikube_notes(profile: Profile) -> None:
    """Under the name minikube, prints the names and paths that differ from those in tutorials."""
    ctx = click.get_current_context()
    if ctx.find_root().info_name != MINIKUBE:
        return
    if profile.name != MINIKUBE and uses_default(ctx):
        names = f'the context, cluster and user in the kubeconfig are named "{profile.name}", not "{MINIKUBE}"'
        click.echo(f"kubesim: {names}.", err=True)
    click.echo(f"kubesim: the CA files ca.crt and ca.key are in {profile.folder}, not in ~/.minikube.", err=True)
