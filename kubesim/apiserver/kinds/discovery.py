"""EndpointSlices: the endpoints of a Service.

Upstream: pkg/apis/discovery/v1/defaults.go, pkg/registry/discovery/endpointslice, printEndpointSlice.
"""

from __future__ import annotations

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, invalid, not_supported, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_items
from kubesim.apiserver.kinds.columns import AGE, NAME, UNSET, Column, Moment, Printer, list_with_more_string
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy

ADDRESS_TYPES = ("FQDN", "IPv4", "IPv6")


def default_endpoint_slice(obj: Object) -> Object:
    """Sets the defaults of an EndpointSlice."""
    obj = add_missing_fields(obj, {"endpoints": None, "ports": None})
    obj = map_field_items(
        obj, "ports", lambda port: add_missing_fields(fill_defaults(port, {"protocol": "TCP"}), {"name": ""})
    )
    return map_field_items(obj, "endpoints", lambda endpoint: add_missing_fields(endpoint, {"conditions": {}}))


class EndpointSliceStrategy(Strategy):
    """The strategy for EndpointSlices. They have no spec, so all fields outside the metadata count as one."""

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether the endpoints, ports or labels changed."""
        labels, before = (o["metadata"].get("labels") or {} for o in (obj, old))
        return {**obj, "metadata": None} != {**old, "metadata": None} or labels != before

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the address type."""
        address_type = obj.get("addressType")
        if not address_type:
            return [required("addressType")]
        if address_type not in ADDRESS_TYPES:
            return [not_supported("addressType", address_type, ADDRESS_TYPES)]
        return []

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The address type is immutable."""
        problems = self.validate(obj)
        if obj.get("addressType") != old.get("addressType"):
            problems.append(invalid("addressType", obj.get("addressType"), IMMUTABLE))
        return problems


def _cells(endpoint_slice: Object, _now: Moment) -> list[Any]:
    ports = [str(port.get("port") or port.get("name", "*")) for port in endpoint_slice.get("ports") or ()]
    addresses = [
        address for endpoint in endpoint_slice.get("endpoints") or () for address in endpoint.get("addresses") or ()
    ]
    return [
        endpoint_slice.get("addressType", ""),
        list_with_more_string(ports) if ports else UNSET,
        list_with_more_string(addresses) if addresses else UNSET,
    ]


ENDPOINT_SLICE = Kind(
    default_endpoint_slice,
    EndpointSliceStrategy,
    Printer(
        (
            NAME,
            Column("AddressType", field="EndpointSlice.addressType"),
            Column("Ports", field="EndpointSlice.ports"),
            Column("Endpoints", field="EndpointSlice.endpoints"),
            AGE,
        ),
        _cells,
    ),
)
