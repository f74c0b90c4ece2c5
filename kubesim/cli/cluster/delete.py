"""`kubesim delete`: deletes a cluster, its files and its kubeconfig entries."""

import shlex
from functools import partial
from pathlib import Path

import click

from kubesim.cli.shared.service_options import each_profile, with_start_command
from kubesim.cli.visible import visible
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import daemon, kubeconfig
from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile, all_profiles

NO_CONTEXT = (
    "kubectl has no current context: `kubesim start` creates one, `kubectl config get-contexts` lists the others"
)


@click.command(short_help="Delete a cluster and its state.")
@click.option("--purge", is_flag=True, hidden=True, expose_value=False)  # minikube's; there is no cache to delete.
@partial(each_profile, may_be_missing=True)
def delete(profile: Profile) -> None:
    """Stop a cluster, and delete its directory and its kubeconfig entries.

    It is not an error if the cluster does not exist.

    If it was kubectl's current context, another running kubesim cluster becomes current. If there is none, the current
    context is unset. A context of any other cluster is never selected.

    \b
    Example:
      kubesim delete -p lesson
      kubesim delete --all
    """
    written = profile.readable_settings().kubeconfig
    daemon.stop(profile)
    profile.remove()
    others = sorted(all_profiles(profile.home), key=lambda each: each.name != DEFAULT_NAME)
    running = {each.name: str(each.folder) for each in others if each.pid() is not None}
    removal = kubeconfig.remove(Path(written), profile.name, str(profile.folder), running) if written else None
    if kubeconfig.current_context() == profile.name:  # An earlier start may have written another file.
        removal = kubeconfig.remove(kubeconfig.target(None), profile.name, str(profile.folder), running) or removal
    if profile.exists():
        raise ServiceError(f'"{profile.name}" is stopped, but {profile.folder} cannot be deleted')
    click.echo(f'"{profile.name}" is deleted')
    if removal is None:
        return
    context = f'kubectl uses context "{removal.current}"' if removal.current else with_start_command(NO_CONTEXT)
    click.echo(visible(context), err=True)
    if removal.previous:
        command = f"kubectl config use-context {shlex.quote(removal.previous)}"
        click.echo(visible(f"To select the previous context, run: {command}"), err=True)
