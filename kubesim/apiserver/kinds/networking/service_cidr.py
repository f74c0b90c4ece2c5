"""ServiceCIDRs, and the IPAddresses allocated from them. Upstream: printServiceCIDR, printIPAddress."""

from __future__ import annotations

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Problems, required
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import validate_ip_address_name


def _service_cidr_cells(cidr: Object, _now: Moment) -> list[Any]:
    return [",".join(spec_of(cidr).get("cidrs") or ())]


def _ip_address_cells(address: Object, _now: Moment) -> list[Any]:
    parent = spec_of(address).get("parentRef") or {}
    parts = [parent.get(name, "") for name in ("resource", "group", "namespace", "name")]
    resource = ".".join(part for part in parts[:2] if part)
    return ["/".join(part for part in (resource, *parts[2:]) if part)]


class IPAddressStrategy(Strategy):
    """The strategy for IPAddresses. The name is the IP, and the immutable `parentRef` is its owner."""

    immutable_spec_fields = ("parentRef",)

    def validate_name(self, name: str) -> Problems:
        """The name must be an IP address in canonical form."""
        return validate_ip_address_name(name)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates `parentRef`."""
        parent = spec_of(obj).get("parentRef")
        if parent is None:
            return [required("spec.parentRef")]
        return [required(f"spec.parentRef.{name}") for name in ("resource", "name") if not parent.get(name)]


SERVICE_CIDR = Kind(always_serialized(status={}), printer=Printer((NAME, Column("CIDRs"), AGE), _service_cidr_cells))
IP_ADDRESS = Kind(strategy=IPAddressStrategy, printer=Printer((NAME, Column("ParentRef")), _ip_address_cells))
