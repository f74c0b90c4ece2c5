"""The IP families of a Service: their defaults, and their consistency with its cluster IPs.

This runs before allocation and before all other validation, so its errors are reported alone. The cluster is
single-stack IPv4. Only a headless Service without a selector can have both families, since it needs no allocation.

Upstream: initIPFamilyFields in pkg/registry/core/service/storage, ValidateServiceClusterIPsRelatedFields in
pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, required
from kubesim.apiserver.kinds.core.service_allocation import HEADLESS, needs_cluster_ip
from kubesim.apiserver.validation.addresses import validate_ip
from kubesim.apiserver.validation.common import validate_optional_enum, validate_unique

IPV4 = "IPv4"
IPV6 = "IPv6"
FAMILIES = (IPV4, IPV6)
SINGLE_STACK = "SingleStack"
REQUIRE_DUAL_STACK = "RequireDualStack"
PREFER_DUAL_STACK = "PreferDualStack"
POLICIES = (PREFER_DUAL_STACK, REQUIRE_DUAL_STACK, SINGLE_STACK)
POLICY = "spec.ipFamilyPolicy"
# Each list field, with the names that errors use for several of its items and for one.
LISTS = (("clusterIPs", "cluster IPs", "cluster IP"), ("ipFamilies", "IP families", "IP family"))


def init_ip_families(spec: Object, old: Object) -> tuple[Object, list[FieldError]]:
    """Returns the spec with `ipFamilyPolicy` and `ipFamilies` set, or errors. `old` is empty on create."""
    if not needs_cluster_ip(spec) or _is_unchanged_prefer_dual_stack(spec, old):
        return spec, []
    is_unmanaged = spec.get("clusterIP") == HEADLESS and not spec.get("selector")
    policy = spec.get("ipFamilyPolicy", old.get("ipFamilyPolicy"))
    if policy is None:
        policy = REQUIRE_DUAL_STACK if is_unmanaged else SINGLE_STACK
    spec = {**spec, "ipFamilyPolicy": policy}
    if problems := _validate_cluster_ips(spec):
        return spec, problems
    if policy == SINGLE_STACK:  # Switching to SingleStack releases the second entry of each unchanged list.
        spec = with_fields(
            spec, {name: old[name][:1] for name, _, _ in LISTS if old.get(name) and spec.get(name) == old[name]}
        )
    problems = _validate_list_lengths(spec, old)
    families = list(spec.get("ipFamilies") or ())
    addresses = spec.get("clusterIPs") or []
    for index, address in enumerate(addresses):
        if index >= len(families) and _family_of(address) == IPV6:
            problems.append(invalid(f"spec.clusterIPs[{index}]", addresses, "IPv6 is not configured on this cluster"))
    families = families or [IPV4]
    if is_unmanaged and policy != SINGLE_STACK:
        families += [family for family in FAMILIES if family not in families]
    spec["ipFamilies"] = families
    return spec, problems if problems or is_unmanaged else _validate_single_stack_cluster(spec)


def _is_unchanged_prefer_dual_stack(spec: Object, old: Object) -> bool:
    names = ("type", "ipFamilyPolicy", "ipFamilies", "clusterIP", "clusterIPs")
    return old.get("ipFamilyPolicy") == PREFER_DUAL_STACK and all(spec.get(name) == old.get(name) for name in names)


def _family_of(address: str) -> str:
    return IPV6 if ":" in address else IPV4


def _validate_cluster_ips(spec: Object) -> list[FieldError]:
    problems: list[FieldError] = []
    given = spec.get("clusterIPs") or []
    first = spec.get("clusterIP") or ""
    if first and not given:
        problems.append(required("spec.clusterIPs"))
    elif given and (not first or first != given[0]):
        message = "first value must match `clusterIP`" if first else "must be empty when `clusterIP` is not specified"
        problems.append(invalid("spec.clusterIPs", given, message))
    families = spec.get("ipFamilies") or []
    for index, family in enumerate(families):
        problems += validate_optional_enum(f"spec.ipFamilies[{index}]", family, FAMILIES)
    if len(families) > 1:
        problems += validate_unique("spec.ipFamilies", families)
    problems += validate_optional_enum(POLICY, spec["ipFamilyPolicy"], POLICIES)
    malformed = []
    for index, address in enumerate(given):
        if index > 0 or address != HEADLESS:
            malformed += validate_ip(address, f"spec.clusterIPs[{index}]")
        elif len(given) > 1:
            malformed.append(invalid("spec.clusterIPs", given, "'None' must be the first and only value"))
    if len(given) > 2:
        problems.append(invalid("spec.clusterIPs", given, "may only hold up to 2 values"))
    if malformed or not given or given == [HEADLESS]:
        return problems + malformed
    return problems + _validate_ips_match_families(given, families)


def _validate_ips_match_families(given: list[str], families: list[str]) -> list[FieldError]:
    problems = []
    if len(given) > 1 and len({_family_of(address) for address in given}) == 1:
        problems.append(invalid("spec.clusterIPs", given, "may specify no more than one IP for each IP family"))
    for index, (address, family) in enumerate(zip(given, families, strict=False)):
        if family in FAMILIES and _family_of(address) != family:
            message = f"expected an {family} value as indicated by `ipFamilies[{index}]`"
            problems.append(invalid(f"spec.clusterIPs[{index}]", address, message))
    return problems


def _validate_list_lengths(spec: Object, old: Object) -> list[FieldError]:
    policy = spec["ipFamilyPolicy"]
    problems = []
    for name, several, one in LISTS:
        count = len(spec.get(name) or ())
        if policy == SINGLE_STACK and count == 2:
            message = f"must be 'RequireDualStack' or 'PreferDualStack' when multiple {several} are specified"
            problems.append(invalid(POLICY, policy, message))
        if policy != SINGLE_STACK and 0 < count < len(old.get(name) or ()):
            problems.append(invalid(POLICY, policy, f"must be 'SingleStack' to release the secondary {one}"))
    return problems


def _validate_single_stack_cluster(spec: Object) -> list[FieldError]:
    problems = []
    if spec["ipFamilyPolicy"] == REQUIRE_DUAL_STACK:
        problems.append(invalid(POLICY, REQUIRE_DUAL_STACK, "this cluster is not configured for dual-stack services"))
    for index, family in enumerate(spec["ipFamilies"]):
        if family != IPV4:
            problems.append(invalid(f"spec.ipFamilies[{index}]", family, "not configured on this cluster"))
    return problems
