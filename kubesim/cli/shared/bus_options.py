"""Validates the broker URL for the commands that use MQTT or a classroom."""

import getpass
import importlib.util
import os
import platform
from typing import Any

import click

from kubesim.cli.visible import visible
from kubesim.extras import install_advice
from kubesim.serve.bridge.address import AddressError, BrokerAddress, parse_address


def broker(url: str) -> BrokerAddress:
    """Parses the broker URL. Raises ClickException if it is invalid or the `mqtt` extra is missing."""
    try:
        address = parse_address(url, os.environ)
        address.tls_context()
    except AddressError as error:
        raise click.UsageError(str(error)) from None
    if not address.is_teacher and importlib.util.find_spec("aiomqtt") is None:
        raise click.UsageError(f"MQTT needs {install_advice('mqtt')}")
    return address


def classroom_settings(url: str | None, student: str | None, *, has_trace: bool = False) -> dict[str, Any]:
    """The settings for joining a classroom, or leaving it with "". Warns if the teacher is unreachable."""
    if url is None:
        if student:
            raise click.UsageError("--student needs a classroom; add --classroom URL")
        return {}
    if url and (address := broker(url)).is_teacher:
        from kubesim.serve.bridge.posting import try_post

        if why := try_post(address):
            click.echo(visible(f"Warning: cannot reach the classroom {address} ({why}); retrying."), err=True)
    name = student or f"{login_name()}@{platform.node().partition('.')[0]}"
    return {"mqtt": url, "mqtt_trace": has_trace, "student": name}


def login_name() -> str:
    """The user's name. In a container, a user ID may have none."""
    try:
        return getpass.getuser()
    except KeyError, OSError:
        return "student"
