"""Validation of the requests and limits of a container or of a whole Pod (`spec.resources`).

Upstream: validateResourceRequirements and validatePodResources in pkg/apis/core/validation.
"""

from collections.abc import Callable, Collection
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, milli, parse, value
from kubesim.api.quota.amounts import Amounts, amounts, container_total, less_or_equal, texts
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.validation.common import validate_enum
from kubesim.apiserver.validation.resource_names import (
    validate_container_resource_name,
    validate_resource_name,
    validate_resource_quantity_value,
)

HUGE_PAGES = "hugepages-"
COMPUTE = ("cpu", "memory")
POD_LEVEL = ("cpu", "memory")
RESIZE_POLICIES = ("NotRequired", "RestartContainer")

NameRule = Callable[[str, str], list[FieldError]]


def validate_resource_requirements(
    resources: Object,
    path: str,
    claim_names: Collection[str] = (),
    name_rule: NameRule = validate_container_resource_name,
) -> list[FieldError]:
    """Validates limits, requests and claims."""
    limits = resources.get("limits") or {}
    requests = resources.get("requests") or {}
    problems: list[FieldError] = []
    for name, amount in sorted(limits.items()):
        problems += _validate_resource_quantity(name, amount, f"{path}.limits[{name}]", name_rule)
    for name, amount in sorted(requests.items()):
        problems += _validate_resource_quantity(name, amount, f"{path}.requests[{name}]", name_rule)
        problems += _validate_request_against_limit(name, amount, limits.get(name), path)
    names = {*limits, *requests}
    if any(name.startswith(HUGE_PAGES) for name in names) and not names.intersection(COMPUTE):
        problems.append(forbidden(path, "HugePages require cpu or memory"))
    return problems + _validate_claims(resources.get("claims") or (), f"{path}.claims", claim_names)


def validate_pod_resource_name(name: str, path: str) -> list[FieldError]:
    """Validates the name of a Pod-level resource."""
    problems = validate_resource_name(name, path)
    if problems or name in POD_LEVEL or name.startswith(HUGE_PAGES):
        return problems
    return [not_supported(path, name, ("cpu", HUGE_PAGES, "memory"))]


def validate_resize_policy(policies: list[Object], path: str, restart_policy: str | None) -> list[FieldError]:
    """Validates a container's resize policy."""
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, policy in enumerate(policies):
        name = policy.get("resourceName", "")
        restart = policy.get("restartPolicy", "")
        if name in seen:
            problems.append(duplicate(f"{path}[{index}]", name))
        seen.add(name)
        problems += validate_enum(path, name, COMPUTE) + validate_enum(path, restart, RESIZE_POLICIES)
        if restart_policy == "Never" and restart != RESIZE_POLICIES[0]:
            problems.append(invalid(path, restart, "must be 'NotRequired' when pod `restartPolicy` is 'Never'"))
    return problems


def _validate_resource_quantity(name: str, amount: Any, path: str, name_rule: NameRule) -> list[FieldError]:
    problems = name_rule(name, path) + validate_resource_quantity_value(name, amount, path)
    if name.startswith(HUGE_PAGES):
        problems += _validate_huge_page_multiple(name, amount, path)
    return problems


def _validate_request_against_limit(name: str, amount: Any, limit: Any, path: str) -> list[FieldError]:
    """A request must not exceed its limit, and must equal it if the resource cannot be overcommitted."""
    at = f"{path}.requests"
    shared = is_overcommit_allowed(name)
    if limit is None:
        return [] if shared else [required(f"{path}.limits", "Limit must be set for non overcommitable resources")]
    difference = parse(amount).nano - parse(limit).nano
    if difference and not shared:
        return [invalid(at, canonical(amount), f"must be equal to {name} limit of {canonical(limit)}")]
    if difference > 0:
        return [invalid(at, canonical(amount), f"must be less than or equal to {name} limit of {canonical(limit)}")]
    return []


def is_overcommit_allowed(name: str) -> bool:
    """Whether a resource can be overcommitted, which is true of native resources other than huge pages."""
    return ("/" not in name or "kubernetes.io/" in name) and not name.startswith(HUGE_PAGES)


def _validate_huge_page_multiple(name: str, amount: Any, path: str) -> list[FieldError]:
    try:
        millibytes = milli(name.removeprefix(HUGE_PAGES))
    except ValueError:
        millibytes = 0
    page_bytes, fraction = divmod(millibytes, 1000)
    if page_bytes > 0 and not fraction and value(amount) % page_bytes == 0:
        return []
    return [invalid(path, canonical(amount), f"{canonical(amount)} is not positive integer multiple of {name}")]


def _validate_claims(claims: Collection[Object], path: str, known: Collection[str]) -> list[FieldError]:
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, claim in enumerate(claims):
        at = f"{path}[{index}]"
        name = claim.get("name", "")
        request = claim.get("request", "")
        if not name:
            problems.append(required(at))
            continue
        if request and name not in seen:
            problems += [invalid(f"{at}.request", request, problem) for problem in dns_label(request)]
        key = f"{name}/{request}" if request else name
        if name in seen or key in seen or (not request and any(other.startswith(f"{name}/") for other in sorted(seen))):
            problems.append(duplicate(at, name if name in seen or not request else key))
        seen.add(key)
        if name not in known:
            message = "must be one of the names in pod.spec.resourceClaims"
            message += f": {', '.join(sorted(known))}" if known else " which is empty"
            missing = invalid(at, name, message)
            problems.append(
                FieldError("FieldValueNotFound", at, missing.message.replace("Invalid value", "Not found", 1))
            )
    return problems


def validate_pod_resources(spec: Object, path: str, claim_names: Collection[str] = ()) -> list[FieldError]:
    """Validates Pod-level resources, which must cover those of the containers."""
    own: Object = spec["resources"]
    if (spec.get("os") or {}).get("name") == "windows":
        return [forbidden(path, "may not be set for a windows pod")]
    problems = []
    if own.get("claims") is not None:
        problems.append(forbidden(f"{path}.claims", "claims may not be set for Resources at pod-level"))
    problems += validate_resource_requirements(own, path, claim_names, validate_pod_resource_name)
    problems += _validate_covers_containers(container_total(spec, "requests"), own, f"{path}.requests", "requests")
    pages = {name: of for name, of in container_total(spec, "limits").items() if name.startswith(HUGE_PAGES)}
    problems += _validate_covers_containers(pages, own, f"{path}.limits", "limits")
    limits: Object = own.get("limits") or {}
    for index, container in enumerate(spec.get("containers") or ()):
        for name, limit in sorted(((container.get("resources") or {}).get("limits") or {}).items()):
            if name in limits and parse(limit).nano > parse(limits[name]).nano:
                message = f"must be less than or equal to pod limits of {canonical(limits[name])}"
                problems.append(invalid(f"{path}.containers[{index}][{name}].limits", canonical(limit), message))
    return problems


def _validate_covers_containers(needed: Amounts, own: Object, path: str, kind: str) -> list[FieldError]:
    given = amounts(own.get(kind))
    printed = texts(needed)
    return [
        invalid(
            f"{path}[{name}]",
            texts(given)[name],
            f"must be greater than or equal to aggregate container {kind} of {printed[name]}",
        )
        for name in less_or_equal(needed, given)
    ]
