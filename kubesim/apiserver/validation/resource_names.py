"""Validation of resource names and quantities in ResourceQuotas, LimitRanges and containers.

A name without a slash must be a standard resource. A name with a slash is an extended resource.
Upstream: pkg/apis/core/helper/helpers.go, validateResourceName in pkg/apis/core/validation.
"""

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.validation.field import invalid
from kubesim.api.validation.metadata import qualified_name

COMPUTE = ("cpu", "memory", "ephemeral-storage")
QUOTA = frozenset((
    *COMPUTE, *(f"requests.{name}" for name in (*COMPUTE, "storage")), *(f"limits.{name}" for name in COMPUTE),
    "pods", "resourcequotas", "services", "replicationcontrollers", "secrets", "persistentvolumeclaims", "configmaps",
    "services.nodeports", "services.loadbalancers",
))  # fmt: skip
STANDARD = QUOTA | {"storage"}
COUNTED = frozenset((
    "pods", "resourcequotas", "services", "replicationcontrollers", "secrets", "configmaps", "persistentvolumeclaims",
    "services.nodeports", "services.loadbalancers",
))  # fmt: skip
QUOTA_HUGE_PAGES = ("hugepages-", "requests.hugepages-")
NOT_STANDARD = "must be a standard resource type or fully qualified"
NOT_NEGATIVE = "must be greater than or equal to 0"


def validate_resource_name(name: str, path: str) -> list[FieldError]:
    """Validates the name of a resource."""
    problems = [invalid(path, name, problem) for problem in qualified_name(name)]
    if problems or "/" in name or name in STANDARD or name.startswith(QUOTA_HUGE_PAGES):
        return problems
    return [invalid(path, name, NOT_STANDARD)]


def validate_resource_quota_resource_name(name: str, path: str) -> list[FieldError]:
    """Validates a resource name in a ResourceQuota."""
    problems = validate_resource_name(name, path)
    if "/" not in name and not is_quota_resource(name):
        problems.append(invalid(path, name, "must be a standard resource for quota"))
    return problems


def validate_container_resource_name(name: str, path: str) -> list[FieldError]:
    """Validates a resource name in a container."""
    problems = validate_resource_name(name, path)
    if "/" not in name:
        if name not in COMPUTE and not name.startswith("hugepages-"):
            problems.append(invalid(path, name, "must be a standard resource for containers"))
    elif "kubernetes.io/" not in name and not is_extended_resource(name):
        problems.append(invalid(path, name, "doesn't follow extended resource name standard"))
    return problems


def is_quota_resource(name: str) -> bool:
    """Whether a name is a standard quota resource."""
    return name in QUOTA or name.startswith(QUOTA_HUGE_PAGES)


def is_extended_resource(name: str) -> bool:
    """Whether a name is that of an extended resource, such as `example.com/gpu`."""
    is_native = "/" not in name or "kubernetes.io/" in name
    return not is_native and not name.startswith("requests.") and not qualified_name(f"requests.{name}")


def validate_resource_quantity_value(name: str, quantity: Any, path: str) -> list[FieldError]:
    """Validates a quantity: it must not be negative, and must be an integer for some resources."""
    nano = parse(quantity).nano
    printed = canonical(quantity)
    problems = [invalid(path, printed, NOT_NEGATIVE)] if nano < 0 else []
    is_whole = name in COUNTED or ("/" in name and is_extended_resource(name))
    if is_whole and nano % 1_000_000_000:
        problems.append(invalid(path, printed, "must be an integer"))
    return problems
