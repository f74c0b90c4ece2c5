"""The common part of the connect subresources (log.py, exec_attach.py, proxy.py): finding the object and container.

Upstream: streamLocation, LogLocation and validateContainer in pkg/registry/core/pod/strategy.go.
"""

from collections.abc import Awaitable, Callable, Iterable

import msgspec

from kubesim.api.errors import (
    BadRequestError,
    not_found,
)
from kubesim.api.resources import Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request
from kubesim.apiserver.kubelet_client import KubeletClient
from kubesim.apiserver.registry.registry import Registry
from kubesim.sim import Simulation

CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")


class ConnectRequest(msgspec.Struct, frozen=True):
    """A request for a connect subresource, and what is needed to open its session."""

    sim: Simulation
    request: Request
    registry: Registry
    kubelets: KubeletClient
    latest: Callable[[Resource, str, str], Stored | None]
    all_latest: Callable[[Resource], Iterable[Stored]]

    @property
    def options(self) -> Object:
        """The request's options, such as PodLogOptions or PodExecOptions."""
        return self.request.body or {}

    async def stored(self) -> Stored:
        """Returns the object that the URL names. Raises NotFoundError if it does not exist."""
        request = self.request
        registry = self.registry
        name = object_name(request)
        key = f"{request.namespace}/{name}" if registry.resource.namespaced else name
        found = registry.storage.latest.get(key) or await registry.storage.get(key)
        if found is None:
            raise not_found(registry.resource, name)
        return found


Connector = Callable[[ConnectRequest], Awaitable[Session]]


def object_name(request: Request) -> str:
    """Returns the object's name, without the scheme and port that a proxy URL can include."""
    if request.subresource != "proxy":
        return request.name
    name = split_scheme_name_port(request.name)[1]
    if not name or ":" in name:
        raise BadRequestError(f'invalid {request.resource.kind.lower()} request "{request.name}"')
    return name


def split_scheme_name_port(text: str) -> tuple[str, str, str]:
    """Splits `https:web:443`, `web:80` or `web` into scheme, name and port."""
    parts = text.split(":")
    if len(parts) == 3 and parts[0] in ("http", "https", ""):
        return parts[0], parts[1], parts[2]
    if len(parts) == 2:
        return "", parts[0], parts[1]
    return "", text, ""


def validate_container(pod: Stored, wanted: str) -> str:
    """Returns the container's name. Raises BadRequestError if it is unknown, or missing for a multi-container Pod."""
    spec = pod.object["spec"]
    names = [container["name"] for field in CONTAINER_LISTS for container in spec.get(field) or ()]
    if wanted:
        if wanted not in names:
            raise BadRequestError(f"container {wanted} is not valid for pod {pod.name}")
        return wanted
    if len(spec["containers"]) == 1:
        return str(spec["containers"][0]["name"])
    choices = f"a container name must be specified for pod {pod.name}, choose one of: [{' '.join(names)}]"
    raise BadRequestError(choices)
