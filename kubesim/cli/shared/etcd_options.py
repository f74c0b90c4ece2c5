"""Options and checks shared by the commands that serve or use etcd over gRPC."""

from importlib.util import find_spec

import click

from kubesim.extras import install_advice

PACKAGES = ("grpclib", "google.protobuf")


def check_packages() -> None:
    """Raises ClickException with installation advice if the gRPC packages are missing."""
    try:
        missing = [name for name in PACKAGES if find_spec(name) is None]
    except ModuleNotFoundError:  # Its parent package is also missing.
        missing = [PACKAGES[-1]]
    if missing:
        raise click.ClickException(f"cannot import {' and '.join(missing)}: gRPC needs {install_advice('etcd')}")


def check_etcd_port(_: click.Context, __: click.Parameter, port: int | None) -> int | None:
    """Checks that the gRPC packages are installed if a port is given."""
    if port:
        check_packages()
    return port


etcd_port_option = click.option(
    "--etcd-port",
    type=click.IntRange(0, 65535),
    callback=check_etcd_port,
    help="Serve the cluster's etcd on this port, and other members on the next ports; 0 disables it (default 0).",
)
