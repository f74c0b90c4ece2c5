"""Converts the built-in kinds that have two versions: autoscaling/v1 and v2, events.k8s.io/v1 and core/v1 Events.

Objects are stored in one version and converted for each request. Errors, `managedFields` and the objects in Table rows
stay in the storage version. A patch is converted and applied to the stored object, so it needs no `kind`, and an
Event's patch or a JSON patch can name fields of the storage version. A JSON patch cannot copy or move a converted
field, or address the current CPU utilization.

Left out: the annotations in which autoscaling/v1 keeps the other metrics, the behavior and the conditions.
Upstream: pkg/apis/*/v1/conversion.go.
"""

import re
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.api.resources import BY_PLURAL, Resource
from kubesim.api.schema import IGNORE, STRICT, DecodeError, Schema
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import APPLY_PATCH, Request
from kubesim.apiserver.decoding import decode_error
from kubesim.apiserver.managed_fields.applying import check_type

# Field of an events.k8s.io/v1 Event → the core group's.
EVENT_FIELDS = {
    "regarding": "involvedObject",
    "note": "message",
    "reportingController": "reportingComponent",
    "deprecatedSource": "source",
    "deprecatedFirstTimestamp": "firstTimestamp",
    "deprecatedLastTimestamp": "lastTimestamp",
    "deprecatedCount": "count",
}
CPU = "cpu"
TARGET_CPU = "targetCPUUtilizationPercentage"
CURRENT_CPU = "currentCPUUtilizationPercentage"
V2_SPEC_FIELDS = ("behavior", "metrics")
SELECTOR_FIELD = re.compile(r"(?<![^,])(?<!\\,)[\w.]+(?=!?=)")  # The field name at the start of each requirement.


def storage_resource(resource: Resource) -> Resource:
    """Returns the storage version of a resource."""
    if not resource.stored_as or resource.custom:
        return resource  # A custom resource's registry converts its versions.
    return BY_PLURAL[resource.stored_as, resource.plural]


def decode_patch(resource: Resource, request: Request) -> tuple[Object, tuple[str, ...]]:
    """Rejects or drops the fields of a patch that only the storage version has. Also returns the warnings."""
    patch: Object = request.body
    if request.patch_type == APPLY_PATCH:
        check_type(Schema.load().node(resource), patch)
    spec = patch.get("spec")
    if not isinstance(spec, dict):
        return patch, ()
    unknown = tuple(f'unknown field "spec.{name}"' for name in V2_SPEC_FIELDS if spec.get(name) is not None)
    mode = request.options.field_validation
    if unknown and mode == STRICT:
        raise decode_error(resource, request, patch, {}, DecodeError(f"strict decoding error: {', '.join(unknown)}"))
    known = {name: value for name, value in spec.items() if name not in V2_SPEC_FIELDS}
    return {**patch, "spec": known}, () if mode == IGNORE else unknown


def to_stored(resource: Resource, body: Any) -> Any:
    """Converts a request body to the storage version."""
    if not resource.stored_as or resource.custom:
        return body
    if isinstance(body, list):
        return [_operation_to_stored(resource, operation) for operation in body]
    if not isinstance(body, dict):
        return body
    if resource.kind == "Event":
        return _with_type(
            storage_resource(resource), {EVENT_FIELDS.get(str(name), str(name)): value for name, value in body.items()}
        )
    return _with_type(storage_resource(resource), _autoscaler_to_v2(body))


def from_stored(resource: Resource, stored: Stored) -> Stored:
    """Converts a stored object to the requested version."""
    if not resource.stored_as:
        return stored
    obj = stored.object
    if resource.custom:
        same = obj["apiVersion"] == resource.api_version
        return stored if same else Stored(stored.revision, {**obj, "apiVersion": resource.api_version})
    if resource.kind == "Event":
        back: dict[str, str] = {core: name for name, core in EVENT_FIELDS.items()}
        converted = {back.get(name, name): value for name, value in obj.items() if value != ""}
    else:
        converted = _autoscaler_to_v1(obj)
    return Stored(stored.revision, _with_type(resource, converted))


def selector_to_stored(resource: Resource, field_selector: str) -> str:
    """Converts a field selector to the storage version's field names."""
    if resource.kind != "Event" or resource.custom or not resource.stored_as:
        return field_selector
    return SELECTOR_FIELD.sub(lambda match: _event_label_to_core(match[0]), field_selector)


def _event_label_to_core(label: str) -> str:
    name, dot, rest = label.partition(".")
    if name not in ("metadata", "reason", "regarding", "reportingController", "type"):
        raise BadRequestError(f"field label not supported: {label}")
    return EVENT_FIELDS.get(name, name) + dot + rest


def _operation_to_stored(resource: Resource, operation: Any) -> Any:
    """Converts one operation of a JSON patch."""
    path = operation.get("path") if isinstance(operation, dict) else None
    if not isinstance(path, str) or not path.startswith("/"):
        return operation
    if resource.kind == "Event":
        name, slash, rest = path[1:].partition("/")
        return {**operation, "path": f"/{EVENT_FIELDS.get(name, name)}{slash}{rest}"}
    if path == f"/spec/{TARGET_CPU}":
        return {**operation, "path": "/spec/metrics", "value": _cpu_target(operation.get("value"))}
    if path in ("/spec", "/status") and "value" in operation:
        name = path[1:]
        return {**operation, "value": _autoscaler_to_v2({name: operation["value"]})[name]}
    return operation


def _with_type(resource: Resource, obj: Object) -> Object:
    return {**obj, "kind": resource.kind, "apiVersion": resource.api_version}


def _autoscaler_to_v2(obj: Object) -> Object:
    converted = dict(obj)
    if isinstance(obj.get("spec"), dict) and TARGET_CPU in obj["spec"]:
        spec = converted["spec"] = dict(obj["spec"])
        spec["metrics"] = _cpu_target(spec.pop(TARGET_CPU))
    if isinstance(obj.get("status"), dict) and CURRENT_CPU in obj["status"]:
        status = converted["status"] = dict(obj["status"])
        current = {"averageUtilization": status.pop(CURRENT_CPU)}
        status["currentMetrics"] = [{"type": "Resource", "resource": {"name": CPU, "current": current}}]
    return converted


def _cpu_target(percent: Any) -> list[Object] | None:
    """The `metrics` for a target utilization. In a patch, None removes the field."""
    if percent is None:
        return None
    target = {"type": "Utilization", "averageUtilization": percent}
    return [{"type": "Resource", "resource": {"name": CPU, "target": target}}]


def _autoscaler_to_v1(obj: Object) -> Object:
    spec = dict(obj.get("spec") or {})
    status = obj.get("status") or {}
    if (target := _cpu_utilization(spec.pop("metrics", None), "target")) is not None:
        spec[TARGET_CPU] = target
    spec.pop("behavior", None)
    kept = ("observedGeneration", "lastScaleTime", "currentReplicas", "desiredReplicas")
    old = {name: status[name] for name in kept if name in status}
    if (current := _cpu_utilization(status.get("currentMetrics"), "current")) is not None:
        old[CURRENT_CPU] = current
    return {**obj, "spec": spec, "status": {"currentReplicas": 0, "desiredReplicas": 0, **old}}


def _cpu_utilization(metrics: list[Object] | None, field: str) -> int | None:
    for metric in metrics or ():
        resource = metric.get("resource") or {}
        percent: int | None = (resource.get(field) or {}).get("averageUtilization")
        if resource.get("name") == CPU and percent is not None:
            return percent
    return None
