"""Converts the built-in kinds that have two versions: autoscaling/v1 and v2, events.k8s.io/v1 and core/v1 Events.

Objects are stored in one version and converted for each request.

Upstream: pkg/apis/*/v1/conversion.go.
"""

from __future__ import annotations

from typing import Any

from kubesim.api.resources import BY_PLURAL, Resource
from kubesim.api.stored import Object, Stored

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


def storage_resource(resource: Resource) -> Resource:
    """Returns the storage version of a resource."""
    if not resource.stored_as or resource.custom:
        return resource  # A custom resource's registry converts its versions.
    return BY_PLURAL[resource.stored_as, resource.plural]


def to_stored(resource: Resource, body: Any) -> Any:
    """Converts a request body to the storage version."""
    if not resource.stored_as or resource.custom or not isinstance(body, dict):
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
        converted = {back.get(name, name): value for name, value in obj.items()}
    else:
        converted = _autoscaler_to_v1(obj)
    return Stored(stored.revision, _with_type(resource, converted))


def selector_to_stored(resource: Resource, field_selector: str) -> str:
    """Converts a field selector to the storage version's field names."""
    if resource.kind != "Event" or resource.custom or not resource.stored_as:
        return field_selector
    for name in ("regarding", "reportingController"):
        field_selector = field_selector.replace(name, EVENT_FIELDS[name])
    return field_selector


def _with_type(resource: Resource, obj: Object) -> Object:
    return {**obj, "kind": resource.kind, "apiVersion": resource.api_version}


def _autoscaler_to_v2(obj: Object) -> Object:
    given = obj.get("spec") or {}
    if not isinstance(given, dict):
        return obj  # The decoder reports the error.
    spec = dict(given)
    percent = spec.pop("targetCPUUtilizationPercentage", None)
    if percent is not None:
        target = {"type": "Utilization", "averageUtilization": percent}
        spec["metrics"] = [{"type": "Resource", "resource": {"name": CPU, "target": target}}]
    return {name: value for name, value in obj.items() if name != "status"} | {"spec": spec}


def _autoscaler_to_v1(obj: Object) -> Object:
    spec = dict(obj.get("spec") or {})
    status = obj.get("status") or {}
    for metric in spec.pop("metrics", None) or ():
        resource = metric.get("resource") or {}
        target = resource.get("target") or {}
        if resource.get("name") == CPU and target.get("averageUtilization") is not None:
            spec["targetCPUUtilizationPercentage"] = target["averageUtilization"]
    spec.pop("behavior", None)
    kept = ("observedGeneration", "lastScaleTime", "currentReplicas", "desiredReplicas")
    old = {name: status[name] for name in kept if name in status}
    return {**obj, "spec": spec, "status": {"currentReplicas": 0, "desiredReplicas": 0, **old}}
