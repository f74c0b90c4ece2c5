"""Endpoints: the predecessor of EndpointSlices.

Left out: the warning about an IPv6 address that is not in canonical form.
Upstream: pkg/apis/core/{v1/defaults.go,validation}, pkg/registry/core/endpoint, printEndpoints.
"""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, not_supported, port_number, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain, qualified_name
from kubesim.apiserver.defaulting import fill_defaults, map_field_items
from kubesim.apiserver.kinds.columns import AGE, MORE, NAME, NONE, SHOWN_MAX, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import validate_ip, validate_non_special_ip
from kubesim.apiserver.validation.containers import PROTOCOLS

LISTS = ("addresses", "notReadyAddresses")


def default_endpoints(obj: Object) -> Object:
    """Sets the default protocol of each port."""
    return map_field_items(
        obj,
        "subsets",
        lambda subset: map_field_items(subset, "ports", lambda port: fill_defaults(port, {"protocol": "TCP"})),
    )


class EndpointsStrategy(Strategy):
    """The strategy for Endpoints."""

    allow_create_on_update: ClassVar[bool] = True

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the addresses and ports."""
        return validate_endpoints(obj.get("subsets") or [])

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the subsets, skipping unchanged addresses: an update usually changes one of many."""
        if obj.get("subsets") is old.get("subsets"):
            return []
        subsets = old.get("subsets") or ()
        known = {each.get("ip"): each for subset in subsets for name in LISTS for each in subset.get(name) or ()}
        return validate_endpoints(obj.get("subsets") or [], known)


def validate_endpoints(subsets: list[Object], known: Mapping[Any, Object] = MappingProxyType({})) -> list[FieldError]:
    """Validates addresses and ports. `known` holds already validated addresses by IP."""
    problems: list[FieldError] = []
    for index, subset in enumerate(subsets):
        at = f"subsets[{index}]"
        if not subset.get("addresses") and not subset.get("notReadyAddresses"):
            problems.append(required(at, "must specify `addresses` or `notReadyAddresses`"))
        for name in LISTS:
            for number, address in enumerate(subset.get(name) or ()):
                if address != known.get(address.get("ip")):
                    problems += _validate_address(address, f"{at}.{name}[{number}]")
        ports = subset.get("ports") or []
        for number, port in enumerate(ports):
            problems += _validate_port(port, f"{at}.ports[{number}]", needs_name=len(ports) > 1)
    return problems


def _validate_address(address: Object, path: str) -> list[FieldError]:
    text = address.get("ip") or ""
    problems = validate_ip(text, f"{path}.ip")
    if host := address.get("hostname"):
        problems += each(f"{path}.hostname", host, dns_label(host))
    if (node := address.get("nodeName")) is not None:
        problems += each(f"{path}.nodeName", node, dns_subdomain(node))
    return problems + validate_non_special_ip(text, f"{path}.ip")


def _validate_port(port: Object, path: str, *, needs_name: bool) -> list[FieldError]:
    name = port.get("name") or ""
    number = port.get("port") or 0
    protocol = port.get("protocol") or ""
    problems = each(f"{path}.name", name, dns_label(name)) if name else []
    if needs_name and not name:
        problems.append(required(f"{path}.name"))
    problems += each(f"{path}.port", number, port_number(number))
    if protocol not in PROTOCOLS:
        at = f"{path}.protocol"
        problems.append(not_supported(at, protocol, PROTOCOLS) if protocol else required(at))
    if (application := port.get("appProtocol")) is not None:
        problems += each(f"{path}.appProtocol", application, qualified_name(application))
    return problems


def _cells(endpoints: Object, _now: Moment) -> list[Any]:
    return [_format_endpoints(endpoints.get("subsets") or ())]


def _format_endpoints(subsets: Any) -> str:
    if not subsets:
        return NONE
    printed: list[str] = []
    more = 0
    for subset in subsets:
        addresses = subset.get("addresses") or ()
        ports = subset.get("ports") or ()
        if not ports:
            texts = [address.get("ip", "") for address in addresses]
        else:
            texts = [
                _join_host_port(address.get("ip", ""), port.get("port", 0)) for port in ports for address in addresses
            ]
        room = SHOWN_MAX - len(printed)
        printed += texts[:room]
        more += max(len(texts) - room, 0)
    text = ",".join(printed)  # Empty if no address is ready.
    return text + MORE.format(more) if more else text


def _join_host_port(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


ENDPOINTS = Kind(
    default_endpoints, EndpointsStrategy, Printer((NAME, Column("Endpoints", field="Endpoints.subsets"), AGE), _cells)
)
