"""`kubesim registry` and `kubesim image`: publish images, load them onto nodes, and break registries."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click
import msgspec

from kubesim.cli.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.service import ServiceError
from kubesim.serve.service.control.client import ask
from kubesim.serve.service.profile import existing


@click.group(
    short_help="Publish images and simulate registry failures.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def registry() -> None:
    """Where images come from. By default they are public.

    Well-known images have only the tags that they could have: `nginx:1.27`, but neither `nginx:1.161` nor `ngnix`.
    `publish` makes any name exist.

    \b
    Example:
      kubesim registry publish example.com/shop:2
      kubesim registry down docker.io
    """


@registry.command("list")
@profile_options
@output_option
def list_changes(profile_name: str, home: Path, output: str) -> None:
    """List what was published or deleted, and which registries are down, slow, limited or private.

    \b
    Example:
      kubesim registry list
    """
    rows = ask(existing(home, profile_name), "GET", "registry")["changes"]
    if output == "json":
        print_json([dict(zip(("name", "state", "details"), row, strict=True)) for row in rows])
    elif rows:
        print_table(("NAME", "STATE", "DETAILS"), rows)
    else:
        click.echo("All registries are public and work, and nothing was published.", err=True)


def change_registry(home: Path, profile_name: str, change: dict[str, Any]) -> None:
    """Changes a registry and prints what was done."""
    click.echo(ask(existing(home, profile_name), "POST", "registry", change)["done"])


@registry.command()
@click.argument("image")
@click.option("--size", help="How big it is, as a quantity (default 10 MB).")
@click.option(
    "--behavior",
    metavar="JSON|FILE",
    help="What its containers do; see docs/reference/scenarios.md, ContainerBehavior.",
)
@profile_options
def publish(image: str, size: str | None, behavior: str | None, profile_name: str, home: Path) -> None:
    """Build and push an image: its tag is there from now on, with a new digest if it was before.

    \b
    Example:
      kubesim registry publish example.com/shop:2 --behavior '{"exitCode": 1, "runsFor": "5s"}'
    """
    change: dict[str, Any] = {"publish": image}
    if size is not None:
        change["size"] = size
    if behavior is not None and behavior.endswith((".yaml", ".yml", ".json")):
        import yaml

        from kubesim.api import go_yaml
        from kubesim.api.files import read_file

        try:
            change["behavior"] = go_yaml.load(read_file(Path(behavior)), go_yaml.StrictLoader)
        except (OSError, yaml.YAMLError) as error:
            raise ServiceError(f"--behavior: cannot read {behavior}: {' '.join(str(error).split())}") from None
    elif behavior is not None:
        try:
            change["behavior"] = msgspec.json.decode(behavior)
        except msgspec.DecodeError as error:
            raise ServiceError(f"--behavior is no JSON: {error}") from None
    change_registry(home, profile_name, change)


@registry.command()
@click.argument("name")
@profile_options
def delete(name: str, profile_name: str, home: Path) -> None:
    """Take away a tag, a repository or all images of a registry; nodes that have them keep them.

    \b
    Example:
      kubesim registry delete nginx:1.29
    """
    change_registry(home, profile_name, {"delete": name})


@registry.command()
@click.argument("name")
@click.option(
    "--how",
    type=click.Choice(["refused", "timeout", "no-such-host", "unavailable"]),
    default="refused",
    show_default=True,
    help="The error that pulls get.",
)
@profile_options
def down(name: str, how: str, profile_name: str, home: Path) -> None:
    """Make a registry unreachable.

    \b
    Example:
      kubesim registry down docker.io --how timeout
    """
    change_registry(home, profile_name, {"down": name, "how": how})


@registry.command()
@click.argument("name")
@profile_options
def up(name: str, profile_name: str, home: Path) -> None:
    """Make a registry work again, at full speed and without a limit.

    \b
    Example:
      kubesim registry up docker.io
    """
    change_registry(home, profile_name, {"up": name})


@registry.command()
@click.argument("name")
@click.option("--speed", default="1M", show_default=True, help="Bytes a second, as a quantity.")
@profile_options
def slow(name: str, speed: str, profile_name: str, home: Path) -> None:
    """Limit a registry's download speed.

    \b
    Example:
      kubesim registry slow docker.io --speed 500k
    """
    change_registry(home, profile_name, {"slow": name, "speed": speed})


@registry.command()
@click.argument("name")
@click.option("--pulls", type=click.IntRange(0), default=100, show_default=True, help="How many.")
@click.option("--window", default="6h", show_default=True, help="The length of the window.")
@profile_options
def limit(name: str, pulls: int, window: str, profile_name: str, home: Path) -> None:
    """Limit anonymous pulls in a time window; further ones get 429 toomanyrequests.

    \b
    Example:
      kubesim registry limit docker.io --pulls 5 --window 10m
    """
    change_registry(home, profile_name, {"limit": name, "pulls": pulls, "window": window})


@registry.command()
@click.argument("name")
@click.option("--username", required=True, help="The user who may pull.")
@click.option("--password", required=True, help="The user's password.")
@profile_options
def private(name: str, username: str, password: str, profile_name: str, home: Path) -> None:
    """Make a registry, or a path in it, private to one user: Pods need an imagePullSecret.

    \b
    Example:
      kubesim registry private registry.example.com --username team --password wombat
    """
    change_registry(home, profile_name, {"private": name, "username": username, "password": password})


# -- image ---------------------------------------------------------------------------------------------
# `kubesim image`: the images on a cluster's nodes.


@click.group(short_help="List and load images.", context_settings={"help_option_names": ["-h", "--help"]})
def image() -> None:
    """The images on a cluster's nodes. `kubesim registry` is about where they come from.

    \b
    Example:
      kubesim image load shop:dev
      kubesim image ls
    """


@image.command("ls")
@profile_options
@output_option
def ls(profile_name: str, home: Path, output: str) -> None:
    """List the images that nodes have.

    \b
    Example:
      kubesim image ls --output json
    """
    images = ask(existing(home, profile_name), "GET", "images")["images"]
    if output == "json":
        print_json(images)
        return
    rows = [(one["name"], f"{one['bytes'] / 1e6:.1f} MB", ", ".join(one["nodes"])) for one in images]
    print_table(("IMAGE", "SIZE", "NODES"), rows)


@image.command("load")
@click.argument("name", metavar="IMAGE")
@profile_options
def load(name: str, profile_name: str, home: Path) -> None:
    """Put an image on every node, so that no Pod pulls it. It need not be in any registry.

    Nothing is read from this machine: `kubesim registry publish` says what an image's containers do. After
    `kubesim stop` the nodes no longer have it.

    \b
    Example:
      kubesim image load shop:dev
    """
    loaded = ask(existing(home, profile_name), "POST", "images", {"name": name})
    click.echo(f"{loaded['name']} is on {', '.join(loaded['nodes']) or 'no node: there is none'}")
