"""EndpointSlices: the endpoints of a Service.

Upstream: pkg/apis/discovery/{v1/defaults.go,validation}, pkg/registry/discovery/endpointslice, printEndpointSlice.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, invalid, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain, label_value, qualified_name
from kubesim.apiserver.defaulting import add_missing_fields, fill_unset, map_field_items
from kubesim.apiserver.kinds.columns import AGE, NAME, UNSET, Column, Moment, Printer, list_with_more_string
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.addresses import validate_ip, validate_ip_address_name, validate_non_special_ip
from kubesim.apiserver.validation.common import (
    validate_enum,
    validate_max_items,
    validate_optional_enum,
    validate_optional_name,
    validate_unique,
)
from kubesim.apiserver.validation.containers import PROTOCOLS

ADDRESS_TYPES = ("FQDN", "IPv4", "IPv6")
ENDPOINTS_MAX = 1000
ADDRESSES_MAX = 100
PORTS_MAX = 20000
HINTS_MAX = 8


def default_endpoint_slice(obj: Object) -> Object:
    """Sets the defaults of an EndpointSlice."""
    obj = add_missing_fields(obj, {"endpoints": None, "ports": None})
    obj = map_field_items(obj, "ports", lambda port: fill_unset(port, {"name": "", "protocol": "TCP"}))
    return map_field_items(obj, "endpoints", lambda endpoint: add_missing_fields(endpoint, {"conditions": {}}))


class EndpointSliceStrategy(Strategy):
    """The strategy for EndpointSlices. They have no spec, so all fields outside the metadata count as one."""

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether the endpoints, ports or labels changed."""
        labels, before = (o["metadata"].get("labels") or {} for o in (obj, old))
        return {**obj, "metadata": None} != {**old, "metadata": None} or labels != before

    def prepare_for_create(self, obj: Object) -> None:
        """Drops `deprecatedTopology`, which is read-only in v1."""
        super().prepare_for_create(obj)
        _drop_deprecated_topology(obj)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Drops `deprecatedTopology`, which is read-only in v1."""
        super().prepare_for_update(obj, old)
        _drop_deprecated_topology(obj)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the address type, the ports and the endpoints."""
        return validate_endpoint_slice(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about the deprecated address type."""
        return ("spec.addressType: FQDN endpoints are deprecated",) if obj.get("addressType") == "FQDN" else ()

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The address type is immutable. Unchanged endpoints are skipped: an update usually changes one of many."""
        problems = validate_endpoint_slice(obj, old.get("endpoints") or ())
        return problems + declarative.immutable("addressType", obj.get("addressType") or "", old.get("addressType"))


def _drop_deprecated_topology(obj: Object) -> None:
    endpoints = obj.get("endpoints") or ()
    if any("deprecatedTopology" in endpoint for endpoint in endpoints):
        obj["endpoints"] = [with_fields(endpoint, {"deprecatedTopology": None}) for endpoint in endpoints]


def validate_endpoint_slice(obj: Object, stored: Sequence[Object] = ()) -> list[FieldError]:
    """Validates an EndpointSlice. Endpoints that are in `stored` are not validated again."""
    address_type = obj.get("addressType") or ""
    endpoints = obj.get("endpoints") or ()
    problems = validate_enum("addressType", address_type, ADDRESS_TYPES) + _validate_ports(obj.get("ports") or ())
    if too_many := validate_max_items("endpoints", endpoints, ENDPOINTS_MAX):
        return problems + too_many
    known = {endpoint["addresses"][0]: endpoint for endpoint in stored if endpoint.get("addresses")}
    for index, endpoint in enumerate(endpoints):
        addresses = endpoint.get("addresses")
        if not addresses or endpoint != known.get(addresses[0]):
            problems += _validate_endpoint(endpoint, address_type, f"endpoints[{index}]")
    return problems


def _validate_ports(ports: Sequence[Object]) -> list[FieldError]:
    problems = validate_max_items("ports", ports, PORTS_MAX)
    for index, port in enumerate(ports):
        at = f"ports[{index}]"
        problems += validate_optional_name(f"{at}.name", port.get("name") or None, dns_label)
        problems += validate_optional_enum(f"{at}.protocol", port.get("protocol"), PROTOCOLS)
        problems += validate_optional_name(f"{at}.appProtocol", port.get("appProtocol"), qualified_name)
    return problems + validate_unique("ports", (port.get("name") or "" for port in ports), ".name")


def _validate_endpoint(endpoint: Object, address_type: str, path: str) -> list[FieldError]:
    addresses = endpoint.get("addresses") or ()
    at = f"{path}.addresses"
    problems = validate_max_items(at, addresses, ADDRESSES_MAX)
    if not addresses:
        problems.append(required(at))
    for index, address in enumerate(addresses):
        if address_type == "FQDN":
            problems += _validate_domain_name(address, f"{at}[{index}]")
        elif address_type in ADDRESS_TYPES:
            problems += _validate_ip(address, address_type, at, index)
    problems += validate_optional_name(f"{path}.nodeName", endpoint.get("nodeName"), dns_subdomain)
    problems += validate_optional_name(f"{path}.hostname", endpoint.get("hostname"), dns_label)
    if endpoint.get("hints"):
        problems += _validate_hints(endpoint["hints"], f"{path}.hints")
    return problems


def _validate_ip(address: str, family: str, path: str, index: int) -> list[FieldError]:
    at = f"{path}[{index}]"
    problems = each(at, address, validate_ip_address_name(address)) if family == "IPv6" else validate_ip(address, at)
    if problems:
        return problems
    if (":" in address) != (family == "IPv6"):
        problems.append(invalid(path, address, f"must be an {family} address"))
    return problems + validate_non_special_ip(address, at)


def _validate_domain_name(address: str, path: str) -> list[FieldError]:
    if not address:
        return [required(path)]
    name = address.removesuffix(".")
    if messages := dns_subdomain(name):
        return [invalid(path, name, ",".join(messages))]
    if "." not in name:
        return [invalid(path, name, "should be a domain with at least two segments separated by dots")]
    return [invalid(path, label, ",".join(dns_label(label))) for label in name.split(".") if dns_label(label)][:1]


def _validate_hints(hints: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    for kind, rule in (("forZones", label_value), ("forNodes", dns_subdomain)):
        names = [hint.get("name") or "" for hint in hints.get(kind) or ()]
        at = f"{path}.{kind}"
        if too_many := validate_max_items(at, names, HINTS_MAX):
            return problems + too_many
        problems += validate_unique(at, names, ".name")
        for index, name in enumerate(names):
            problems += each(f"{at}[{index}].name", name, rule(name))
    return problems


def _cells(endpoint_slice: Object, _now: Moment) -> list[Any]:
    ports = [str(port.get("port", port.get("name", "*"))) for port in endpoint_slice.get("ports") or ()]
    addresses = [
        address for endpoint in endpoint_slice.get("endpoints") or () for address in endpoint.get("addresses") or ()
    ]
    return [
        endpoint_slice.get("addressType", ""),
        list_with_more_string(ports) or UNSET,
        list_with_more_string(addresses) or UNSET,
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
