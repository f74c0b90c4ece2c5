"""`kubesim compose`: converts a Compose file to Kubernetes objects, and prints or applies them."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli.shared.service_options import profile_options
from kubesim.cli.visible import visible
from kubesim.serve.profiles.profile import Profile

if TYPE_CHECKING:
    from kubesim.importing.compose import Conversion

FILE = click.Path(dir_okay=False, path_type=Path)
Command = Callable[..., Any]


@click.group(short_help="Run a Compose file on Kubernetes.", context_settings={"help_option_names": ["-h", "--help"]})
def compose() -> None:
    """Convert a docker-compose.yml to Kubernetes objects: Deployments, Services, Secrets and volumes.

    \b
    Example:
      kubesim compose convert docker-compose.yml > app.yaml
      kubesim compose up docker-compose.yml
    """


def file_options(command: Command) -> Command:
    """Adds the arguments for a project's Compose files, and the options for loading them."""
    profile = click.option(
        "--compose-profile", "chosen", multiple=True, metavar="NAME",
        help="Include the services of this Compose profile; may be repeated.",
    )  # fmt: skip
    env = click.option(
        "--env-file", "env_files", multiple=True, type=FILE, metavar="FILE",
        help="A file with variables [default: .env next to the first Compose file].",
    )  # fmt: skip
    files = click.argument("files", metavar="[FILE…]", nargs=-1, type=FILE)
    return files(env(profile(command)))


@compose.command()
@file_options
def convert(files: tuple[Path, ...], env_files: tuple[Path, ...], chosen: tuple[str, ...]) -> None:
    """Print the Kubernetes objects of a Compose file, for `kubectl apply -f`.

    Later files override earlier ones. Settings that cannot be converted are reported on standard error.

    \b
    Example:
      kubesim compose convert docker-compose.yml > app.yaml
    """
    found = convert_files(files, env_files, chosen)
    click.echo(found.text(), nl=False)
    print_notes(found)


@compose.command()
@file_options
@profile_options
def up(
    files: tuple[Path, ...], env_files: tuple[Path, ...], chosen: tuple[str, ...], profile_name: str, home: Path
) -> int:
    """Run a Compose file: apply its objects to a cluster, and wait until its services are ready.

    The cluster is started if it is not running. The exit code is 1 if a service is not ready after two minutes.

    \b
    Example:
      kubesim compose up docker-compose.yml
    """
    from kubesim.cli.cluster.compose_up import run

    found = convert_files(files, env_files, chosen)
    print_notes(found)
    profile = Profile(home, profile_name)
    if profile.pid() is None:
        from kubesim.cli.cluster.start import start

        start.main(["-p", profile_name, "--data-dir", str(home)], standalone_mode=False)
    return run(profile, found)


def convert_files(files: tuple[Path, ...], env_files: tuple[Path, ...], chosen: tuple[str, ...]) -> Conversion:
    """Converts the given files, or the Compose file in the current directory, to objects."""
    from kubesim.importing.compose import ComposeError, convert, default_files, load_project
    from kubesim.importing.compose.project import default_environment

    try:
        environment = os.environ if files or env_files else default_environment(Path(), os.environ)
        return convert(
            load_project(files or default_files(Path(), os.environ, env_files), environment, env_files, chosen)
        )
    except ComposeError as error:
        raise click.ClickException(visible(str(error))) from None


def print_notes(found: Conversion) -> None:
    """Prints the notes of a conversion to standard error."""
    for service, notes in found.notes.items():
        for note in notes:
            click.echo(visible(f"{service}: {note}" if service else f"note: {note}"), err=True)
