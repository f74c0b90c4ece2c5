"""Checks the arguments of a read: the name of a kind or an owner, and the fields and values of a status."""

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.allowed_values import allowed_values, custom_field_schemas, impossible_value
from kubesim.api.schema.node import BOOL, INT32, INT64, LIST, MAP, MICRO_TIME, OBJECT, QUANTITY, STRING, TIME
from kubesim.api.stored import Object
from kubesim.kubectl.command import matching, unknown

DEFINITION_ADVICE = "apply its CustomResourceDefinition, then run the cluster for a second"
ZERO_VALUES = {BOOL: False, INT32: 0, INT64: 0, STRING: ""}
OPENAPI_TYPES = {
    **dict.fromkeys((STRING, TIME, MICRO_TIME, QUANTITY), "string"),
    **dict.fromkeys((INT32, INT64), "integer"),
    **dict.fromkeys((OBJECT, MAP), "object"),
    BOOL: "boolean",
    LIST: "array",
}
# For each OpenAPI type, the Python types that can equal one of its values, and their name in an error.
PYTHON_TYPES: dict[str, tuple[tuple[type, ...], str]] = {
    "string": ((str,), "a string"),
    "integer": ((int, float), "an integer"),
    "number": ((int, float), "a number"),
    "boolean": ((bool,), "True or False"),
    "array": ((list,), "a list"),
    "object": ((dict,), "a dict"),
}
OWNER_NAME = re.compile(r"[a-z0-9][a-z0-9.:-]*")
OWNER_FORMS = 'an owner is a name such as "web", or a kind and a name such as "deployment/web"'

# For each field, the value that its absence stands for: the API server omits `readyReplicas: 0`.
StatusFields = Mapping[str, object]


class UnknownKindError(LookupError):
    """The cluster does not serve the requested kind. `known` are the names from which one is suggested."""

    def __init__(self, resource: Resource | str, known: Iterable[str] = ()) -> None:
        if isinstance(resource, str):
            problem = unknown(f'resource type "{resource}"', resource.lower(), list(known))
            super().__init__(f"{problem} (for a custom kind, {DEFINITION_ADVICE})")
        else:
            advice = DEFINITION_ADVICE if resource.custom else "unknown kind"
            super().__init__(f"this cluster serves no {resource.qualified}: {advice}")


class UnknownFieldError(LookupError):
    """The status of a kind cannot have the requested field."""

    def __init__(self, resource: Resource, name: str, fields: StatusFields) -> None:
        known = sorted(fields)
        problem = unknown(f'field "{name}" in the status of {resource.qualified}', name, known, cutoff=0.75)
        choices = f"there are {', '.join(known)}" if known else "there are none"
        super().__init__(f"{problem} ({choices}; for any other field, filter the result of `all`)")


class Owner(NamedTuple):
    """The owner of Pods. Without `resource`, it can be of any kind."""

    name: str
    resource: Resource | None

    def matches(self, reference: Object) -> bool:
        """Whether an item of `ownerReferences` refers to it."""
        return reference["name"] == self.name and (self.resource is None or is_kind_of(reference, self.resource))


def is_kind_of(reference: Object, resource: Resource) -> bool:
    """Whether an item of `ownerReferences` refers to an object of this kind."""
    return bool(reference["kind"] == resource.kind and reference["apiVersion"].rpartition("/")[0] == resource.group)


def parse_owner(text: object, find_kind: Callable[[str], Resource]) -> Owner:
    """Parses `web` or `deployment/web`. Raises an error for an owner that cannot exist."""
    if not isinstance(text, str):
        raise TypeError(f"{OWNER_FORMS}, not {text!r}")
    kind, slash, name = text.rpartition("/")
    if not OWNER_NAME.fullmatch(name):
        guess = text.removesuffix(name) + name.rpartition("=")[2].strip().lower()
        suggestion = f'; did you mean "{guess}"?' if OWNER_NAME.fullmatch(guess.rpartition("/")[2]) else ""
        raise ValueError(f'no object can have the name "{name}"{suggestion} ({OWNER_FORMS})')
    try:
        return Owner(name, find_kind(kind) if slash else None)
    except UnknownKindError as error:
        error.args = (f"{error}; {OWNER_FORMS}",)
        raise


def kind_named(name: str, others: Iterable[Resource]) -> Resource:
    """The kind for a name such as `jobs`, `Job`, `deploy` or `sites.example.com`. Built-in kinds precede `others`."""
    kinds = (*RESOURCES, *others)
    if not isinstance(name, str):
        raise TypeError(f'a kind is a name such as "pods", or a constant such as PODS, not {name!r}')
    if (found := matching(kinds, name)) is None:
        raise UnknownKindError(name, (word for kind in kinds for word in (kind.plural, kind.singular)))
    return found


def check_status_value(resource: Resource, name: str, value: object, definition: Object | None) -> None:
    """Raises TypeError or LookupError if the schema of a field of the status does not allow `value`."""
    path = ("status", name)
    if definition is None:
        types, allowed = _built_in_rules(resource, name)
    else:
        types = [schema.get("type", "") for schema in custom_field_schemas(definition, path)]
        allowed = allowed_values(resource, path, definition)
    is_of_type = not types or any(_has_type(value, each) for each in types)
    if is_of_type and (allowed is None or value in allowed):
        return
    where = f"status.{name} of {resource.qualified}"
    if allowed is not None:
        raise LookupError(impossible_value(where, value, allowed))
    raise TypeError(f"{where} is {PYTHON_TYPES[types[0]][1]}, not {value!r}{_suggest_conversion(value, types[0])}")


@cache
def _built_in_rules(resource: Resource, name: str) -> tuple[list[str], tuple[object, ...] | None]:
    """The OpenAPI types and the enum values of a field of the status."""
    node = Schema.load().look_up(resource.api_version, resource.kind, f"status.{name}")
    types = [] if node is None else [OPENAPI_TYPES.get(node.kind, "")]
    return types, allowed_values(resource, ("status", name)) if types == ["string"] else None


def _has_type(value: object, openapi_type: str) -> bool:
    if openapi_type not in PYTHON_TYPES:
        return True
    return openapi_type == "boolean" if isinstance(value, bool) else isinstance(value, PYTHON_TYPES[openapi_type][0])


def _suggest_conversion(value: object, openapi_type: str) -> str:
    converted: object = None
    if openapi_type == "string" and isinstance(value, int | float):
        converted = str(value)
    elif openapi_type == "integer" and isinstance(value, bool):
        converted = int(value)
    elif isinstance(value, str):
        with suppress(ValueError):
            converted = json_codec.loads(value.lower())
    return f"; did you mean {converted!r}?" if _has_type(converted, openapi_type) else ""


@cache
def built_in_status_fields(resource: Resource) -> StatusFields | None:
    """The fields of a built-in kind's status; None for any other kind."""
    if (kind := Schema.load().node(resource)) is None:
        return None
    status = kind.child("status")
    fields = {} if status is None else status.fields
    return {name: ZERO_VALUES.get(node.kind) if node.drops_zero else None for name, node in fields.items()}


def custom_status_fields(definition: Object) -> StatusFields | None:
    """The fields that any version of a CustomResourceDefinition declares; None if it allows others too."""
    fields: dict[str, object] = {}
    for version in definition["spec"]["versions"]:
        root = field(version, "schema.openAPIV3Schema") or {}
        status = field(root, "properties.status")
        if _allows_any_field(root if status is None else status):
            return None
        fields |= dict.fromkeys((status or {}).get("properties") or ())
    return fields


def _allows_any_field(schema: Object) -> bool:
    return bool(schema.get("x-kubernetes-preserve-unknown-fields")) or "additionalProperties" in schema
