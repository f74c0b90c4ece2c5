"""Chooses the port of a served cluster's API server.

Only the process that listens can choose it: another cluster may take a port that was free a moment earlier.
"""

import socket

from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.minikube_port import HOST, MINIKUBE_PORT
from kubesim.serve.profiles.profile import Settings

ANY_PORT = 0


def ports_to_try(requested: int | None, settings: Settings) -> list[int]:
    """Only the `requested` port; without one, minikube's port, the previous port, and then any."""
    if requested is not None:
        return [requested]
    preferred = (MINIKUBE_PORT, settings.port) if settings.minikube_env else (settings.port,)
    return [*filter(None, dict.fromkeys(preferred)), ANY_PORT]


def check_port(requested: int) -> None:
    """Raises ServiceError if a server could not listen on the port now, so that nothing is created in vain."""
    try:
        socket.create_server((HOST, requested)).close()
    except OSError as error:
        raise port_error(requested, error) from None


def port_error(port: int, error: OSError) -> ServiceError:
    """The error for a port that cannot be opened."""
    if port == ANY_PORT:
        return ServiceError(f"no port can be opened on {HOST} ({error.strerror}); stop other programs or clusters")
    if isinstance(error, PermissionError) and port < 1024:  # Windows also reserves ranges of higher ports.
        return ServiceError(f"port {port} is a privileged port; choose one above 1023 with --port")
    return ServiceError(f"port {port} is in use by another program; choose another with --port, or 0 for a free one")
