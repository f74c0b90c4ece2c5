"""`kubesim list`, and the minikube-style command `kubesim profile`."""

import os
from pathlib import Path

import click

from kubesim import KUBERNETES_VERSION
from kubesim.cli.shared.default_profile import default_name, listed_profiles
from kubesim.cli.shared.output import is_minikube, minikube_output_option, print_json
from kubesim.cli.shared.service_options import data_dir_option, print_table, with_start_command
from kubesim.serve.profiles.home import home_of_environment
from kubesim.serve.profiles.profile import Profile


class ProfileCommands(click.Group):
    """The group `profile`, which minikube's users also give the name of a profile."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Says how to select a profile."""
        if args[0] not in self.commands and not ctx.resilient_parsing:
            ctx.fail(f"to select a profile, pass `-p {args[0]}` to each command, or set KUBESIM_PROFILE={args[0]}")
        return super().resolve_command(ctx, args)


@click.group(
    cls=ProfileCommands,
    short_help="Print the active profile, or list all profiles.",
    invoke_without_command=True,
    context_settings={"help_option_names": ["-h", "--help"]},
)
def profile() -> None:
    """Print the active profile. A profile is a named cluster; select one with -p NAME or $KUBESIM_PROFILE.

    \b
    Example:
      kubesim profile list
    """
    if click.get_current_context().invoked_subcommand is None:
        name = active_name(home_of_environment())
        click.echo(f"* {name}" if is_minikube() else name)


def active_name(home: Path) -> str:
    """The profile that is used without -p."""
    return os.environ.get("KUBESIM_PROFILE") or default_name(home)


@click.command("list", short_help="List the clusters.")
@data_dir_option
@minikube_output_option
def list_profiles(home: Path, output: str) -> None:
    """List the clusters, running or stopped.

    \b
    Example:
      kubesim list --output json
    """
    if output == "json" and is_minikube():
        print_json({"invalid": [], "valid": [as_minikube(each) for each in listed_profiles(home)]})
        return
    rows = []
    for found in listed_profiles(home):
        settings = found.readable_settings()
        pid = found.pid()
        server = f"https://127.0.0.1:{settings.port}" if pid is not None else ""
        state = "Stopped" if pid is None else "Running"
        rows.append({"name": found.name, "status": state, "nodes": len(settings.nodes), "server": server})
    if output == "json":
        print_json(rows)
    elif rows:
        cells = [(str(row["name"]), str(row["status"]), str(row["nodes"]), str(row["server"])) for row in rows]
        print_table(("PROFILE", "STATUS", "NODES", "SERVER"), cells)
    else:
        click.echo(with_start_command("There are no clusters yet; `kubesim start` creates one."), err=True)


def as_minikube(found: Profile) -> dict[str, object]:
    """A profile in minikube's format, with the fields that apply to kubesim."""
    settings = found.readable_settings()
    software = {"KubernetesVersion": KUBERNETES_VERSION, "ContainerRuntime": settings.container_runtime}
    nodes = [
        {"Name": name, "Port": settings.port, **software, "ControlPlane": not place, "Worker": True}
        for place, name in enumerate(settings.nodes)
    ]
    config = {"Name": found.name, "Driver": "kubesim", "KubernetesConfig": software, "Nodes": nodes}
    state = "Stopped" if found.pid() is None else "OK"
    return {"Name": found.name, "Status": state, "Config": config, "Active": found.name == active_name(found.home)}


profile.add_command(list_profiles)
