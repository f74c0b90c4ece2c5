"""Namespaces, Secrets, ResourceQuotas and Events.

Upstream: k8s.io/api/core/v1/types.go.
"""

from msgspec import field

from kubesim.api.views.base import Quantity, View
from kubesim.api.views.meta import ApiObject


class NamespaceSpec(View, frozen=True):
    """The finalizers of a Namespace."""

    finalizers: tuple[str, ...] = ()


class NamespaceStatus(View, frozen=True):
    """Active or Terminating."""

    phase: str = ""


class Namespace(ApiObject, frozen=True):
    """A scope for the names of objects."""

    spec: NamespaceSpec = NamespaceSpec()
    status: NamespaceStatus = NamespaceStatus()


class Secret(ApiObject, frozen=True):
    """Confidential data; the values are base64."""

    type: str = ""
    data: dict[str, str] = field(default_factory=dict)


# Quotas of a namespace.
#
# Upstream: k8s.io/api/core/v1/types.go.


class ResourceQuotaSpec(View, frozen=True):
    """The hard limits of a quota."""

    hard: dict[str, Quantity] = field(default_factory=dict)


class ResourceQuotaStatus(View, frozen=True):
    """The enforced limits and the current usage."""

    hard: dict[str, Quantity] | None = None
    used: dict[str, Quantity] | None = None


class ResourceQuota(ApiObject, frozen=True):
    """Limits the total resource usage of a namespace."""

    spec: ResourceQuotaSpec = ResourceQuotaSpec()
    status: ResourceQuotaStatus = ResourceQuotaStatus()


# Events, which components report for users.
#
# Upstream: k8s.io/api/core/v1/types.go.


class ObjectReference(View, frozen=True):
    """A reference to an object of any kind."""

    api_version: str = ""
    kind: str = ""
    name: str = ""
    field_path: str = ""
    namespace: str = ""
    resource_version: str = ""
    uid: str = ""


class EventSource(View, frozen=True):
    """The component and host that reported an Event."""

    component: str = ""
    host: str = ""


class EventSeries(View, frozen=True):
    """How often an Event has repeated (events.k8s.io style)."""

    count: int = 0
    last_observed_time: str = ""


class Event(ApiObject, frozen=True):
    """A report from a component about an object."""

    type: str = ""
    action: str = ""
    count: int = 0
    event_time: str = ""
    first_timestamp: str = ""
    involved_object: ObjectReference | None = None
    last_timestamp: str = ""
    message: str = ""
    reason: str = ""
    related: ObjectReference | None = None
    reporting_component: str = ""
    reporting_instance: str = ""
    series: EventSeries | None = None
    source: EventSource | None = None
