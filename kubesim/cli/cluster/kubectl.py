"""`kubesim kubectl`: runs the installed or the built-in kubectl against a kubesim cluster."""

import os
import shutil
import sys
from base64 import b64encode
from pathlib import Path

import click

from kubesim.cli.shared.namespace_option import KUBECTL_CONFIG
from kubesim.cli.shared.output import is_minikube_env
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.errors import StoppedError
from kubesim.serve.profiles.profile import Profile, existing_profile
from kubesim.system.processes import replace_process


@click.command(
    short_help="Run kubectl against a cluster.",
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument("arguments", metavar="[--] ARGUMENT…", nargs=-1, type=click.UNPROCESSED)
@click.option("--builtin", is_flag=True, help="Use the built-in kubectl even if kubectl is installed.")
@profile_options
def kubectl(arguments: tuple[str, ...], builtin: bool, profile_name: str, home: Path) -> int:
    """Run kubectl against a cluster, regardless of the current context.

    This uses the installed kubectl, or the built-in one if none is installed. The exit code is kubectl's.
    If kubectl's arguments begin with an option, put `--` before them.

    \b
    Example:
      kubesim kubectl get pods -A
      kubesim kubectl -p lesson --builtin -- get nodes
    """
    profile = Profile(home, profile_name)
    is_shared = shares_kubeconfig(profile)
    environment = dict(os.environ) if is_shared else kubectl_environment(existing_profile(home, profile_name))
    if not builtin and shutil.which("kubectl") is not None:
        sys.stdout.flush()
        return replace_process(["kubectl", *arguments], environment)
    if not builtin and not is_shared and not (told := profile.folder / "told-of-builtin").exists():
        click.echo(
            "kubectl is not installed, so the built-in one is used; `kubesim kubectl help` lists its commands.",
            err=True,
        )
        told.touch()
    from kubesim.kubectl.process import main

    return main(arguments, environment)


def shares_kubeconfig(profile: Profile) -> bool:
    """Whether to use the terminal's context, with its user and namespace. Lab sheets mix both ways to run kubectl."""
    if not is_minikube_env():
        return False
    from kubesim.serve.profiles import kubeconfig

    if not kubeconfig.current_context():  # `kubectl version --client` and `kubectl config` need no cluster.
        return profile.pid() is None
    return kubeconfig.current_cluster_owner() == str(profile.folder)


def kubectl_environment(profile: Profile) -> dict[str, str]:
    """The environment that points kubectl at a running profile. Raises ServiceError if it is not running.

    Its kubeconfig is only rewritten when it is outdated, which preserves changes made with `kubectl config`.
    """
    path = profile.folder / KUBECTL_CONFIG
    written = path.read_bytes() if profile.pid() is not None and path.exists() else b""
    if (
        b":%d" % profile.settings().port not in written
        or b64encode((profile.folder / "admin.crt").read_bytes()) not in written
    ):
        own_kubeconfig(profile, KUBECTL_CONFIG)
    return {**os.environ, "KUBECONFIG": str(path)}


def own_kubeconfig(profile: Profile, name: str = "kubeconfig") -> Path:
    """A kubeconfig in the profile's directory that contains only that profile."""
    from kubesim.cli.cluster.start import write_kubeconfig

    if profile.pid() is None:
        raise StoppedError(f'profile "{profile.name}" is not running; `kubesim start -p {profile.name}` starts it')
    path = profile.folder / name
    write_kubeconfig(profile, profile.settings().port, path)
    return path
