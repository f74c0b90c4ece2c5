"""The ports of Services that `kubesim service` and `kubesim tunnel` open, and the notices about their Pods."""

from typing import Any, NamedTuple

import click

from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile


class ServicePort(NamedTuple):
    """One port of a Service."""

    namespace: str
    name: str
    port: int

    @property
    def text(self) -> str:
        """`default/web:80`."""
        return f"{self.namespace}/{self.name}:{self.port}"

    @property
    def service_path(self) -> str:
        """The path of its Service in the control API."""
        return f"namespaces/{self.namespace}/services/{self.name}"


class Notices:
    """Prints each notice once, on standard error."""

    def __init__(self) -> None:
        self._printed: set[str] = set()

    def print(self, *notices: str) -> None:
        """Prints those that are new."""
        for notice in notices:
            if notice not in self._printed:
                self._printed.add(notice)
                click.echo(notice, err=True)


def backends_of(profile: Profile, port: ServicePort) -> dict[str, Any]:
    """Returns {"isReady", "notices"} for the Pods of a port's Service."""
    try:
        return ask(profile, "GET", f"{port.service_path}/backends")
    except ServiceError:  # The cluster has just stopped, which ends a tunnel without an error.
        return {"isReady": True, "notices": []}


def tcp_ports(found: dict[str, Any]) -> list[ServicePort]:
    """The ports of a Service that a tunnel can connect to."""
    metadata = found["metadata"]
    ports = () if found["spec"]["type"] == "ExternalName" else found["spec"].get("ports") or ()
    numbers = [port["port"] for port in ports if port["protocol"] == "TCP"]
    return [ServicePort(metadata["namespace"], metadata["name"], number) for number in numbers]
