"""The ranges in which Services get addresses, and these addresses. Upstream: printServiceCIDR, printIPAddress."""

from __future__ import annotations

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Problems, required
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Kind, Moment, Printer, spec_of
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import address_as_name


def _service_cidr(cidr: Object, _now: Moment) -> list[Any]:
    return [",".join(spec_of(cidr).get("cidrs") or ())]


def _ip_address(address: Object, _now: Moment) -> list[Any]:
    parent = spec_of(address).get("parentRef") or {}
    parts = [parent.get(name, "") for name in ("resource", "group", "namespace", "name")]
    resource = ".".join(part for part in parts[:2] if part)
    return ["/".join(part for part in (resource, *parts[2:]) if part)]


class IPAddressStrategy(Strategy):
    """Its name is the address, IPv4 or IPv6; what has it stands in `parentRef`, for good."""

    immutable_spec_fields = ("parentRef",)

    def validate_name(self, name: str) -> Problems:
        """An address in canonical form."""
        return address_as_name(name)

    def validate(self, obj: Object) -> list[FieldError]:
        """What is wrong with `parentRef`."""
        parent = spec_of(obj).get("parentRef")
        if parent is None:
            return [required("spec.parentRef")]
        return [required(f"spec.parentRef.{name}") for name in ("resource", "name") if not parent.get(name)]


SERVICE_CIDR = Kind(always_serialized(status={}), printer=Printer((NAME, Column("CIDRs"), AGE), _service_cidr))
IP_ADDRESS = Kind(strategy=IPAddressStrategy, printer=Printer((NAME, Column("ParentRef")), _ip_address))
