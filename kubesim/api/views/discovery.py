"""EndpointSlices: the backends of a Service.

Upstream: k8s.io/api/discovery/v1/types.go.
"""

from typing import Any

from msgspec import field

from kubesim.api.views.base import View
from kubesim.api.views.core_config import ObjectReference
from kubesim.api.views.meta import ApiObject


class EndpointConditions(View, frozen=True):
    """The conditions of an endpoint. None means unknown, which is treated as ready."""

    ready: bool | None = None
    serving: bool | None = None
    terminating: bool | None = None


class Endpoint(View, frozen=True):
    """One Pod (or other address) behind a Service."""

    addresses: tuple[str, ...] = ()
    conditions: EndpointConditions | None = None
    deprecated_topology: dict[str, str] = field(default_factory=dict)
    hints: dict[str, Any] | None = None
    hostname: str = ""
    node_name: str = ""
    target_ref: ObjectReference | None = None
    zone: str = ""

    @property
    def is_ready(self) -> bool:
        """`kubesim.api.services.is_endpoint_ready` for a view."""
        return self.conditions is None or self.conditions.ready is not False


class EndpointPort(View, frozen=True):
    """A port of all endpoints of a slice."""

    name: str = ""
    app_protocol: str = ""
    port: int | None = None
    protocol: str = ""


class EndpointSlice(ApiObject, frozen=True):
    """A subset of a Service's endpoints, typically up to 100."""

    address_type: str = ""
    endpoints: tuple[Endpoint, ...] = ()
    ports: tuple[EndpointPort, ...] = ()
