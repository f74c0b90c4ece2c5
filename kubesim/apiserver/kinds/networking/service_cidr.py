"""ServiceCIDRs, and the IPAddresses allocated from them. Upstream: printServiceCIDR, printIPAddress."""

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, Problems, invalid, required
from kubesim.api.validation.metadata import dns_subdomain, path_segment
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy, reset_object_meta_for_status
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.addresses import parse_cidr, validate_cidr, validate_ip_address_name
from kubesim.apiserver.validation.common import validate_immutable, validate_optional_name, validate_required_name


def _service_cidr_cells(cidr: Object, _now: Moment) -> list[Any]:
    return [",".join(spec_of(cidr).get("cidrs") or ())]


def _ip_address_cells(address: Object, _now: Moment) -> list[Any]:
    parent = spec_of(address).get("parentRef") or {}
    parts = [parent.get(name, "") for name in ("resource", "group", "namespace", "name")]
    resource = ".".join(part for part in parts[:2] if part).lower()
    return ["/".join(part for part in (resource, *parts[2:]) if part)]


class IPAddressStrategy(Strategy):
    """The strategy for IPAddresses. The name is the IP, and the immutable `parentRef` is its owner."""

    def validate_name(self, name: str) -> Problems:
        """The name must be an IP address in canonical form."""
        return validate_ip_address_name(name)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates `parentRef`."""
        parent = spec_of(obj).get("parentRef")
        if parent is None:
            return [required("spec.parentRef")]
        return [
            *validate_optional_name("spec.parentRef.group", parent.get("group") or None, dns_subdomain),
            *validate_required_name("spec.parentRef.resource", parent.get("resource"), path_segment),
            *validate_required_name("spec.parentRef.name", parent.get("name"), path_segment),
            *validate_optional_name("spec.parentRef.namespace", parent.get("namespace"), path_segment),
        ]

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """`parentRef` is immutable."""
        parent = spec_of(obj).get("parentRef")
        return self.validate(obj) + declarative.immutable("spec.parentRef", parent, spec_of(old).get("parentRef"))


class ServiceCIDRStrategy(Strategy):
    """The strategy for ServiceCIDRs. The only allowed change is to add a CIDR of the other IP family."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates that there are one or two CIDRs, and at most one per IP family."""
        cidrs = spec_of(obj).get("cidrs") or []
        if not cidrs:
            return [required("spec.cidrs", "at least one CIDR required")]
        if cidrs[2:]:
            return [invalid("spec.cidrs", {"CIDRs": cidrs}, "may only hold up to 2 values")]
        problems = [
            problem
            for index, cidr in enumerate(cidrs)
            for problem in _validate_canonical_cidr(cidr, f"spec.cidrs[{index}]")
        ]
        families = [network.version for network in map(parse_cidr, cidrs) if network is not None]
        if len(set(families)) < len(families):
            detail = "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64"
            problems.append(invalid("spec.cidrs", cidrs, detail))
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates that the existing CIDRs are unchanged."""
        cidrs, old_cidrs = spec_of(obj).get("cidrs") or [], spec_of(old).get("cidrs") or []
        is_extended = (len(old_cidrs), len(cidrs)) == (1, 2)
        if len(cidrs) != len(old_cidrs) and not is_extended:
            return [invalid("spec.cidrs", cidrs or None, IMMUTABLE)]
        problems = []
        for index, old_cidr in enumerate(old_cidrs):
            problems += validate_immutable(f"spec.cidrs[{index}]", cidrs[index], old_cidr)
        return problems + self.validate(obj) if is_extended else problems


def _validate_canonical_cidr(cidr: str, path: str) -> list[FieldError]:
    if problems := validate_cidr(cidr, path):
        return problems
    canonical = str(parse_cidr(cidr))
    return [] if cidr == canonical else [invalid(path, cidr, f'must be in canonical form ("{canonical}")')]


SERVICE_CIDR = Kind(
    always_serialized(status={}),
    strategy=ServiceCIDRStrategy,
    printer=Printer((NAME, Column("CIDRs"), AGE), _service_cidr_cells),
)
IP_ADDRESS = Kind(strategy=IPAddressStrategy, printer=Printer((NAME, Column("ParentRef")), _ip_address_cells))
