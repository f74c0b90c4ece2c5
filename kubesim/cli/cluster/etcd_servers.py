"""The options of `kubesim start` for an external etcd, named as in kube-apiserver."""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import click

from kubesim.cli.shared.etcd_options import check_packages
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile

Command = Callable[..., Any]
FILES = ("etcd_cafile", "etcd_certfile", "etcd_keyfile")


def urls(_: click.Context, __: click.Parameter, text: str | None) -> str | None:
    """Validates comma-separated etcd URLs; "" selects the built-in etcd."""
    if text:
        check_packages()
        for url in text.split(","):
            if not is_address(url):
                raise click.BadParameter(f'"{url}" is not an etcd URL; use http://HOST:PORT or https://HOST:PORT')
    return text


def is_address(url: str) -> bool:
    """Whether it has a scheme, a host, a port, and nothing else."""
    try:
        found = urlsplit(url)
        return url in (f"http://{found.netloc}", f"https://{found.netloc}") and bool(found.hostname and found.port)
    except ValueError:  # The port is invalid.
        return False


def absolute_path(_: click.Context, __: click.Parameter, file: Path | None) -> str | None:
    """Makes a path absolute, so that the background process finds it from any directory."""
    return None if file is None else str(file.absolute())


def etcd_servers_options(command: Command) -> Command:
    """Adds the options for an external etcd. The command gets None for each one that was not given."""
    readable = click.Path(exists=True, dir_okay=False, path_type=Path)
    for name, help_text in zip(
        FILES,
        (
            "The CA certificate of --etcd-servers.",
            "The client certificate for --etcd-servers.",
            "The private key of --etcd-certfile.",
        ),
        strict=True,
    ):
        flag = f"--{name.replace('_', '-')}"
        command = click.option(flag, type=readable, metavar="FILE", callback=absolute_path, help=help_text)(command)
    help_text = 'Store a new cluster\'s objects in an external etcd: http://HOST:2379,…; "" for the built-in one.'
    return click.option("--etcd-servers", metavar="URLS", callback=urls, help=help_text)(command)


def check_etcd_servers(profile: Profile, changes: dict[str, Any]) -> None:
    """Validates the options: an external etcd needs a new cluster, and excludes the options for the built-in one."""
    settings = profile.readable_settings()
    if (changes["etcd_certfile"] is None) != (changes["etcd_keyfile"] is None):
        raise ServiceError("a certificate needs its key: specify both --etcd-certfile and --etcd-keyfile")
    servers = settings.etcd_servers if changes["etcd_servers"] is None else changes["etcd_servers"]
    if not servers:
        if any(changes[name] for name in FILES) and not settings.etcd_servers:
            raise ServiceError("--etcd-cafile and --etcd-certfile require --etcd-servers")
        return
    if not settings.etcd_servers and profile.has_state():
        raise ServiceError(
            f'profile "{profile.name}" stores its objects in the built-in etcd; use -p NAME to create another cluster'
        )
    for option in ("etcd_members", "etcd_port", "durability", "scenario"):
        if changes[option]:
            name = option.replace("_", "-")
            raise ServiceError(f"--etcd-servers selects an external etcd; remove --{name}")
