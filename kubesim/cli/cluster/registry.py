"""`kubesim registry` and `kubesim image`: publish images, load them onto nodes, and inject registry faults."""

from pathlib import Path
from typing import Any

import click
import msgspec

from kubesim.cli.shared.output import is_minikube
from kubesim.cli.shared.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import existing_profile


@click.group(
    short_help="Publish images and simulate registry failures.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def registry() -> None:
    """Manage the simulated image registries. By default they are public.

    Well-known images have only plausible tags: `nginx:1.27` exists, but `nginx:1.161` and `ngnix` do not. `publish`
    creates an image with any name.

    \b
    Example:
      kubesim registry publish example.com/shop:2
      kubesim registry down docker.io
    """


@registry.command("list")
@profile_options
@output_option
def list_changes(profile_name: str, home: Path, output: str) -> None:
    """List the published and deleted images, and the registries that are down, slow, rate-limited or private.

    \b
    Example:
      kubesim registry list
    """
    rows = ask(existing_profile(home, profile_name), "GET", "registry")["changes"]
    if output == "json":
        print_json([dict(zip(("name", "state", "details"), row, strict=True)) for row in rows])
    elif rows:
        print_table(("NAME", "STATE", "DETAILS"), rows)
    else:
        click.echo("All registries are public and available, and no image was published.", err=True)


def checked_host(_: click.Context, __: click.Parameter, name: str) -> str:
    """The callback for a registry's name. A URL or an image would match no pull."""
    from kubesim.api.image_names import split_image

    if split_image(f"{name}/image")[0] != name:
        raise click.BadParameter(f'"{name}" is not a registry; use the host in its image names, such as docker.io')
    return name


def change_registry(home: Path, profile_name: str, change: dict[str, Any]) -> None:
    """Changes a registry and prints what was done."""
    click.echo(ask(existing_profile(home, profile_name), "POST", "registry", change)["done"])


@registry.command()
@click.argument("image")
@click.option("--size", help="The image size, as a quantity (default 10M).")
@click.option(
    "--behavior",
    metavar="JSON|FILE",
    help="How its containers behave; `kubesim schema behavior` lists the fields. The browser version takes only JSON.",
)
@profile_options
def publish(image: str, size: str | None, behavior: str | None, profile_name: str, home: Path) -> None:
    """Simulate building and pushing an image. An existing tag gets a new digest.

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
            raise ServiceError(f"--behavior is not valid JSON: {error}") from None
    change_registry(home, profile_name, change)


@registry.command()
@click.argument("name")
@profile_options
def delete(name: str, profile_name: str, home: Path) -> None:
    """Delete a tag, a repository or all images of a registry. Nodes keep the images that they have pulled.

    \b
    Example:
      kubesim registry delete nginx:1.29
    """
    change_registry(home, profile_name, {"delete": name})


@registry.command()
@click.argument("name", callback=checked_host)
@click.option(
    "--how",
    type=click.Choice(["refused", "timeout", "no-such-host", "unavailable"]),
    default="refused",
    show_default=True,
    help="How pulls fail.",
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
    """Make a registry available again, at full speed and without a rate limit.

    \b
    Example:
      kubesim registry up docker.io
    """
    change_registry(home, profile_name, {"up": name})


@registry.command()
@click.argument("name", callback=checked_host)
@click.option("--speed", default="1M", show_default=True, help="Bytes per second, as a quantity.")
@profile_options
def slow(name: str, speed: str, profile_name: str, home: Path) -> None:
    """Limit a registry's download speed.

    \b
    Example:
      kubesim registry slow docker.io --speed 500k
    """
    change_registry(home, profile_name, {"slow": name, "speed": speed})


@registry.command()
@click.argument("name", callback=checked_host)
@click.option(
    "--pulls", type=click.IntRange(0), default=100, show_default=True, help="The number of pulls allowed per window."
)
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
    if "://" in name:
        raise click.UsageError(f'"{name}" is a URL; use the beginning of the image names, such as docker.io/team')
    change_registry(home, profile_name, {"private": name, "username": username, "password": password})


# -- image ---------------------------------------------------------------------------------------------
# `kubesim image`: the images on a cluster's nodes.


@click.group(short_help="List and load images.", context_settings={"help_option_names": ["-h", "--help"]})
def image() -> None:
    """Manage the images on a cluster's nodes. For registries, see `kubesim registry`.

    \b
    Example:
      kubesim image load shop:dev
      kubesim image ls
    """


@image.command("ls")
@profile_options
@output_option
def ls(profile_name: str, home: Path, output: str) -> None:
    """List the images on the nodes.

    \b
    Example:
      kubesim image ls --output json
    """
    images = ask(existing_profile(home, profile_name), "GET", "images")["images"]
    if output == "json":
        print_json(images)
        return
    if is_minikube():
        click.echo("\n".join(sorted((one["name"] for one in images), reverse=True)))
        return
    rows = [(one["name"], f"{one['bytes'] / 1e6:.1f} MB", ", ".join(one["nodes"])) for one in images]
    print_table(("IMAGE", "SIZE", "NODES"), rows)


@image.command("load")
@click.argument("name", metavar="IMAGE")
@profile_options
def load(name: str, profile_name: str, home: Path) -> None:
    """Load an image onto every node, so that Pods do not have to pull it. It does not have to be in a registry.

    Nothing is read from this machine; use `kubesim registry publish` to define how its containers behave.

    \b
    Example:
      kubesim image load shop:dev
    """
    load_image(name, profile_name, home)


@image.command("build")
@click.argument("context", metavar="PATH")
@click.option("-t", "--tag", "name", metavar="IMAGE", required=True, help="The name of the image.")
@click.option(
    "-f", "--file", "--build-opt", "--build-env", "-n", "--node", multiple=True, hidden=True, expose_value=False
)
@click.option("--all", is_flag=True, hidden=True, expose_value=False)
@profile_options
def build(context: str, name: str, profile_name: str, home: Path) -> None:
    """Put an image of this name on every node, as `minikube image build` would. The Dockerfile is not read.

    \b
    Example:
      kubesim image build -t shop:1 .
    """
    load_image(name, profile_name, home)
    click.echo(
        f"Nothing in {context} was built, because containers are simulated. To define how they behave, run "
        f"`kubesim registry publish {name} --behavior FILE`, and then this command again.",
        err=True,
    )


def load_image(name: str, profile_name: str, home: Path) -> None:
    """Loads an image onto every node, and prints the nodes."""
    loaded = ask(existing_profile(home, profile_name), "POST", "images", {"name": name})
    click.echo(f"{loaded['name']} is on {', '.join(loaded['nodes']) or 'no node, because the cluster has none'}")
