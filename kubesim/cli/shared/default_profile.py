"""The profiles that a command uses without -p, and how they differ from those that minikube tutorials assume."""

from pathlib import Path

import click
from click import ParameterSource

from kubesim.cli.shared.output import MINIKUBE, is_minikube, is_minikube_env
from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile, all_profiles


def default_name(home: Path) -> str:
    """`kubesim`, or the cluster of `minikube start -p minikube` if there is no such profile.

    A profile from `kubesim start -p minikube` is never the default, so `kubesim delete` cannot remove it by accident.
    Neither is one from `kubesim minikube-env`, whose terminal selects it with $KUBESIM_PROFILE.
    """
    if Profile(home, DEFAULT_NAME).exists():
        return DEFAULT_NAME
    settings = Profile(home, MINIKUBE).readable_settings()
    return MINIKUBE if settings.minikube_node and not settings.minikube_env else DEFAULT_NAME


def listed_profiles(home: Path) -> list[Profile]:
    """The profiles of `list` and `--all`. A lab sheet's `minikube delete --all` must not delete a course's cluster."""
    profiles = all_profiles(home)
    if not is_minikube_env():
        return profiles
    return [each for each in profiles if each.name == MINIKUBE or each.readable_settings().minikube_env]


def uses_default(ctx: click.Context) -> bool:
    """Whether neither -p nor $KUBESIM_PROFILE names a profile."""
    return ctx.get_parameter_source("profile_name") is ParameterSource.DEFAULT


def note_simulation() -> None:
    """In the environment of `kubesim minikube-env`, says that this is not a real minikube. A prompt may not show it."""
    if is_minikube_env():
        click.echo("kubesim: in this terminal, `minikube` runs the simulator kubesim.", err=True)


def print_minikube_notes(profile: Profile) -> None:
    """Under the name minikube, prints the names and paths that differ from those in tutorials."""
    if not is_minikube():
        return
    note_simulation()
    if is_minikube_env() and not profile.settings().minikube_env:
        click.echo(
            f'kubesim: "{profile.name}" was not created by `minikube start` in this environment, so its node ports '
            f"are not open. To replace it, run `minikube delete -p {profile.name}` and start it again.",
            err=True,
        )
    if profile.name != MINIKUBE and uses_default(click.get_current_context()):
        click.echo(
            f'kubesim: the context, cluster and user in the kubeconfig are named "{profile.name}", not "{MINIKUBE}". '
            f"For a cluster with that name, set KUBESIM_PROFILE={MINIKUBE}.",
            err=True,
        )
    click.echo(f"kubesim: the CA files ca.crt and ca.key are in {profile.folder}, not in ~/.minikube.", err=True)
