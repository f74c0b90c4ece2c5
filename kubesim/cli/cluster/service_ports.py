"""The ports of Services that `kubesim service` and `kubesim tunnel` open."""

from __future__ import annotations

from typing import Any, NamedTuple


class ServicePort(NamedTuple):
    """One port of a Service."""

    namespace: str
    name: str
    port: int

    @property
    def text(self) -> str:
        """`default/web:80`."""
        return f"{self.namespace}/{self.name}:{self.port}"


def tcp_ports(found: dict[str, Any]) -> list[ServicePort]:
    """The ports of a Service that a tunnel can connect to."""
    metadata = found["metadata"]
    ports = () if found["spec"]["type"] == "ExternalName" else found["spec"].get("ports") or ()
    numbers = [port["port"] for port in ports if port["protocol"] == "TCP"]
    return [ServicePort(metadata["namespace"], metadata["name"], number) for number in numbers]
