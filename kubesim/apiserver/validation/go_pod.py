"""Converts API objects to the form of Go's internal types: all fields in struct order, with null or zero if unset.

The error for a forbidden update contains a diff of two such values with line numbers, so every field matters. Internal
types have the fields of the versioned types (`kubesim.api.types`) without JSON tags, and usually in the same order.
`ORDERS` lists the exceptions.
Upstream: pkg/apis/core/types.go, Diff in k8s.io/apimachinery/pkg/util/diff.
"""

import json
from difflib import unified_diff
from functools import cache
from typing import Any

import msgspec

from kubesim.api.go_text import HTML_ESCAPES
from kubesim.api.stored import Object
from kubesim.api.types import is_struct, shown, struct, underlying
from kubesim.api.validation.field import Struct

# The fields of internal types in order. Fields that are not listed do not exist there.
ORDERS = {
    "autoscaling.v2.ContainerResourceMetricSource": "Name Container Target",
}
# Pointers in the versioned type that are plain values in the internal type.
NO_POINTERS = {
    "apps.v1.RollingUpdateStatefulSetStrategy": ("Partition",),
    "apps.v1.RollingUpdateDaemonSet": ("MaxUnavailable", "MaxSurge"),
    "apps.v1.RollingUpdateDeployment": ("MaxUnavailable", "MaxSurge"),
}
ZEROS: dict[str, Any] = {
    "string": "", "bool": False, "int32": 0, "int64": 0, "resource.Quantity": "0", "intstr.IntOrString": 0,
}  # fmt: skip
CONTEXT_LINES = 3


class Field(msgspec.Struct, frozen=True):
    """A struct field: its Go name, its JSON name and its type."""

    name: str
    json: str
    type: str


def internal_pod_spec(spec: Object) -> Struct:
    """Converts a Pod's spec."""
    return internal_struct(spec, "PodSpec")


def internal_pod_template(template: Object) -> Struct:
    """Converts a Pod template."""
    return internal_struct(template, "PodTemplateSpec")


def internal_ephemeral_container(container: Object) -> Struct:
    """Converts an ephemeral container."""
    return internal_struct(container, "EphemeralContainer")


def internal_struct(value: Object, name: str) -> Struct:
    """Converts a struct: `PodSpec` of the core group, or a qualified one such as `batch.v1.PodFailurePolicy`."""
    return _struct(value, name if "." in name else f"core.v1.{name}")


def internal_value(value: Any, type_: str) -> Any:
    """Converts a value of any type, such as `*meta.v1.LabelSelector` or `[]core.v1.Taint`, for an error message."""
    if is_struct(type_):
        return _struct(value or {}, type_)
    if value is None:
        return ZEROS.get(type_)
    if type_.startswith("*"):
        return internal_value(value, underlying(type_[1:]))
    if type_.startswith("[]") and type(value) is list:
        return [internal_value(item, underlying(type_[2:])) for item in value]
    if type_.startswith("map["):
        return {key: value[key] for key in sorted(value)}
    return value


def _struct(value: Object, type_: str) -> Struct:
    if type_.startswith("meta."):
        return _struct_with_tags(value, type_)
    result = Struct()
    for field in fields_of(type_):
        converted = internal_value(value.get(field.json), field.type)
        result.update(converted if field.name == "ObjectMeta" else {field.name: converted})  # It is embedded.
    return result


def _struct_with_tags(value: Object, type_: str) -> Struct:
    """The types of meta.v1 have no internal version, so their JSON names and omitempty apply."""
    return Struct(
        (name, internal_value(value.get(name), underlying(field.type)))
        for name, field in shown(type_).items()
        if not field.omitempty or value.get(name) not in (None, [], {})
    )


@cache
def fields_of(type_: str) -> tuple[Field, ...]:
    """The fields of a struct, those of embedded ones included, in the internal order."""
    found = {field.name: field for field in _versioned_fields(type_)}
    names = ORDERS[type_].split() if type_ in ORDERS else found
    return tuple(found[name] for name in names)


def _versioned_fields(type_: str) -> list[Field]:
    fields: list[Field] = []
    for field in struct(type_):
        if field.inline:
            fields += () if field.name == "TypeMeta" else fields_of(field.type)  # Internal objects have no kind.
        else:
            is_value = field.name in NO_POINTERS.get(type_, ())
            simple = underlying(field.type.removeprefix("*") if is_value else field.type)
            fields.append(Field(field.name, field.json, simple))
    return fields


def diff(old: Any, new: Any) -> str:
    """Returns a unified diff of two values as JSON, without the file header, as upstream prints it."""
    lines = list(unified_diff(_json_lines(old), _json_lines(new), n=CONTEXT_LINES, lineterm=""))[2:]
    return "".join(f"{line}\n" for line in lines)


def _json_lines(value: Any) -> list[str]:
    return json.dumps(value, indent=1, ensure_ascii=False).translate(HTML_ESCAPES).split("\n")
