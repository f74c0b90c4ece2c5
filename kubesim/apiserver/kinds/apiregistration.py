"""APIServices: each registers the server that serves one API group version.

Upstream: pkg/apis/apiregistration/{v1/defaults.go,validation} in k8s.io/kube-aggregator, printAPIService.
"""

import base64
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Problems, each, invalid, not_supported, port_number, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain, path_segment
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ClockedStrategy, reset_field

HTTPS = 443
STATUSES = ("True", "False", "Unknown")
LOCAL_CONDITION = {"status": "True", "reason": "Local", "message": "Local APIServices are always available"}
GROUP_PRIORITY_MAX = 20_000
VERSION_PRIORITY_MAX = 1_000
EMPTY_GROUP = "only v1 may have an empty group and it better be legacy kube"


def default_api_service(obj: Object) -> Object:
    """Sets the defaults of an APIService. The default port is that of HTTPS."""

    def spec(part: Object) -> Object:
        return map_field(part, "service", lambda service: fill_defaults(service, {"port": HTTPS}))

    return add_missing_fields(map_field(obj, "spec", spec), {"status": {}})


class APIServiceStrategy(ClockedStrategy):
    """The strategy for APIServices. One without a service is served locally."""

    allow_unconditional_update: ClassVar[bool] = False

    def prepare_for_create(self, obj: Object) -> None:
        """Marks a local APIService as available."""
        super().prepare_for_create(obj)
        if (obj.get("spec") or {}).get("service") is None:
            obj["status"] = {"conditions": [{"type": "Available", "lastTransitionTime": self.now(), **LOCAL_CONDITION}]}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts all changes outside the status."""
        super().prepare_for_status_update(obj, old)
        for name in ("labels", "annotations", "finalizers", "ownerReferences"):
            reset_field(obj["metadata"], old["metadata"], name)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002
        """Validates the status of each condition."""
        return [
            not_supported(f"status.conditions[{index}].status", condition.get("status", ""), STATUSES)
            for index, condition in enumerate(status_of(obj).get("conditions") or ())
            if condition.get("status") not in STATUSES
        ]

    def validate_name(self, name: str) -> Problems:
        """The name must be a path segment. `validate` checks that it is VERSION.GROUP."""
        return path_segment(name)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the name, group, version, priorities and service."""
        spec = obj.get("spec") or {}
        name = obj["metadata"].get("name", "")
        group = spec.get("group", "")
        version = spec.get("version", "")
        problems: list[FieldError] = []
        expected = f"{version}.{group}"
        if name != expected:
            problems.append(invalid("metadata.name", name, f'must be `spec.version+"."+spec.group`: "{expected}"'))
        if not group and version != "v1":
            problems.append(required("spec.group", EMPTY_GROUP))
        if group:
            problems += each("spec.group", group, dns_subdomain(group))
        problems += each("spec.version", version, dns_1035_label(version))
        problems += _validate_priority(spec, "groupPriorityMinimum", GROUP_PRIORITY_MAX)
        problems += _validate_priority(spec, "versionPriority", VERSION_PRIORITY_MAX)
        return problems + _validate_service(spec)


def _validate_priority(spec: Object, name: str, limit: int) -> list[FieldError]:
    value = spec.get(name) or 0
    if 0 < value <= limit:
        return []
    return [invalid(f"spec.{name}", value, f"must be positive and less than {limit}")]


def _validate_service(spec: Object) -> list[FieldError]:
    service = spec.get("service")
    bundle = spec.get("caBundle")
    insecure = spec.get("insecureSkipTLSVerify")
    problems: list[FieldError] = []
    if service is None:
        if bundle:
            problems.append(
                invalid(
                    "spec.caBundle",
                    f"{len(base64.b64decode(bundle))} bytes",
                    "local APIServices may not have a caBundle",
                )
            )
        if insecure:
            message = "local APIServices may not have insecureSkipTLSVerify"
            problems.append(invalid("spec.insecureSkipTLSVerify", insecure, message))
        return problems
    problems += [required(f"spec.service.{name}") for name in ("namespace", "name") if not service.get(name)]
    port = service.get("port", 443)
    problems += [invalid("spec.service.port", port, f"port is not valid: {message}") for message in port_number(port)]
    if insecure and bundle:
        problems.append(invalid("spec.insecureSkipTLSVerify", insecure, "may not be true if caBundle is present"))
    return problems


def _cells(service: Object, _now: Moment) -> list[Any]:
    target = spec_of(service).get("service")
    where = f"{target.get('namespace', '')}/{target.get('name', '')}" if target else "Local"
    available = "Unknown"
    for condition in status_of(service).get("conditions") or ():
        if condition.get("type", "") == "Available":
            available = condition.get("status", "")
            if available != "True":
                available = f"{available} ({condition.get('reason', '')})"
    return [where, available]


API_SERVICE = Kind(
    default_api_service, APIServiceStrategy, Printer((NAME, Column("Service"), Column("Available"), AGE), _cells)
)
