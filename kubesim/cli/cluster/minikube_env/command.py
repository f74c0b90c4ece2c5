"""`kubesim minikube-env`: prints the statements with which a shell can follow a lab sheet written for minikube."""

import os
import shutil
import sys
from pathlib import Path

import click
import shellingham

from kubesim.cli.cluster.minikube_env import variables
from kubesim.cli.cluster.minikube_env.programs import write_programs
from kubesim.cli.cluster.minikube_env.shells import OTHER_NAMES, POWERSHELL, SHELLS, Shell
from kubesim.cli.shared.service_options import data_dir_option
from kubesim.serve.errors import ServiceError
from kubesim.system import IS_WINDOWS

COMMAND = "kubesim minikube-env"


@click.command(short_help="Follow a lab sheet that was written for minikube.")
@click.option("--shell", "shell_name", type=click.Choice(list(SHELLS)), help="The shell [default: the calling one].")
@click.option("--unset", "-u", is_flag=True, help="Undo the changes.")
@data_dir_option
def minikube_env(shell_name: str | None, home: Path, *, unset: bool) -> None:
    """Make `minikube` run kubesim in this terminal, so that a lab sheet for minikube works unchanged.

    The command prints statements for your shell to run. They set PATH and KUBECONFIG, and mark the prompt. If kubectl
    is not installed, `kubectl` is the built-in one. A real minikube is not changed, and other terminals still use it.
    In fish, pipe the output to `source`; in PowerShell, to `Invoke-Expression`. See `kubesim manual lab-sheets`.

    \b
    Example:
      eval "$(kubesim minikube-env)"
      minikube start
      kubectl get nodes
      eval "$(kubesim minikube-env --unset)"
    """
    shell = chosen_shell(shell_name)
    if unset:
        changes = variables.undone(os.environ)
    else:
        if os.pathsep in str(home):
            raise ServiceError(
                f'PATH cannot hold {home}, because of its "{os.pathsep}"; choose another with --data-dir'
            )
        write_programs(variables.directory_in(home), sys.executable)
        changes = variables.applied(os.environ, home, sys.executable)
    click.echo(os.fsencode(shell.script(changes, marks_prompt=not unset)))
    undo = shell.usage.format(command=f"{COMMAND} --unset")
    if sys.stdout.isatty():
        click.echo(
            f"\nNothing has changed yet. Run: {undo if unset else shell.usage.format(command=COMMAND)}", err=True
        )
    elif unset:
        click.echo("In this terminal, `minikube` does not run kubesim now.", err=True)
    else:
        click.echo("In this terminal, `minikube` now runs kubesim. Repeat this command in each new terminal.", err=True)
        if shutil.which("kubectl", path=variables.undone(os.environ).get("PATH")) is None:
            click.echo("kubectl is not installed, so `kubectl` runs the built-in one.", err=True)
        click.echo(f"To undo this, run: {undo}", err=True)


def chosen_shell(name: str | None) -> Shell:
    """The named shell, or the one that runs this command. $SHELL names only the login shell, which may be another."""
    if name is None:
        try:
            name = str(shellingham.detect_shell()[0])
        except shellingham.ShellDetectionFailure:
            name = "powershell" if IS_WINDOWS else "sh"
    shell = SHELLS.get(OTHER_NAMES.get(name, name))
    if IS_WINDOWS and shell is not POWERSHELL:
        raise ServiceError(f"on Windows, {name} is not supported; run this command in PowerShell or in WSL")
    if shell is None:
        raise ServiceError(f"the shell {name} is not supported; run this command in bash, zsh, fish or PowerShell")
    return shell
