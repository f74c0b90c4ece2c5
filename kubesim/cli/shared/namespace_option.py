"""The namespace that a command uses without -n: that of kubectl's context, if the context is the same cluster."""

from pathlib import Path

import click

from kubesim.serve.profiles.profile import Profile
from kubesim.serve.shell_commands import CONTEXT_NAMESPACE_OPTION

KUBECTL_CONFIG = "kubectl.config"  # The kubeconfig of `kubesim kubectl`, in the profile's directory.


def _remember(context: click.Context, _: click.Parameter, namespace: str | None) -> None:
    context.meta[__name__] = namespace


# A simulated shell has a separate kubeconfig, and passes the namespace of its context.
shell_namespace_option = click.option(CONTEXT_NAMESPACE_OPTION, hidden=True, expose_value=False, callback=_remember)


def context_namespace(home: Path, profile_name: str) -> str:
    """The namespace in which kubectl, or else `kubesim kubectl`, works on the cluster of a profile."""
    if of_shell := click.get_current_context().meta.get(__name__):
        return str(of_shell)
    from kubesim.serve.profiles import kubeconfig

    folder = Profile(home, profile_name).folder
    of_terminal = kubeconfig.current_namespace(kubeconfig.listed_files() or [kubeconfig.target(None)], folder)
    return of_terminal or kubeconfig.current_namespace([folder / KUBECTL_CONFIG], folder) or "default"
