"""The `Object{…}` and `JSONPatch{…}` values of a mutating policy: their CEL types, and how an `Object` is merged.

As in server-side apply, maps and objects merge by field, lists of type `map` by key, and lists of type `set` by value.
Atomic fields may not be set, since that would replace their other content. Unlike upstream, a value can be null,
a Scale can be merged, and an invalid quantity or integer fails the request under any failurePolicy. Infinite numbers
and map keys that are not strings are accepted, the errors for other values without a JSON form differ, and only the
first wrong type name is reported. In an untyped field, a map literal can contain a list.

Upstream: sigs.k8s.io/structured-merge-diff/typed, k8s.io/apiserver/pkg/admission/plugin/policy/mutating/patch/smd.go.
"""

import base64
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any

from kubesim.api.schema import Node
from kubesim.api.schema.node import LIST, MAP, OBJECT
from kubesim.api.stored import Object
from kubesim.apiserver.cel import DYN, STRING, EvaluationError, Type, list_of, object_type
from kubesim.apiserver.cel.functions.times import duration_text, timestamp_text
from kubesim.apiserver.cel.values import Literal, Optional
from kubesim.apiserver.managed_fields.fieldset import TypedError, merge, validate


def merge_configuration(obj: Object, configuration: Object, node: Node | None) -> Object:
    """Merges an apply configuration into an object. Raises EvaluationError if it violates the schema `node`."""
    try:
        validate(node, configuration)
        merged: Object = merge(node, obj, configuration)
    except TypedError as error:
        message = f"failed to convert patch object to typed object: {error}"
        raise EvaluationError(f"error applying patch: {message}") from None
    if atomics := _atomic_fields(configuration, node, ""):
        message = f"may not mutate atomic arrays, maps or structs: {', '.join(atomics)}"
        raise EvaluationError(f"error applying patch: invalid ApplyConfiguration: {message}")
    return merged


def _atomic_fields(value: Any, node: Node | None, path: str) -> list[str]:
    if node is None:
        return []
    found: list[str] = []
    if isinstance(value, dict) and node.kind in (OBJECT, MAP):
        if node.map_type == "atomic":
            found.append(path)
        for name, one in value.items():
            found += _atomic_fields(one, node.child(name), f"{path}.{name}")
    elif isinstance(value, list) and node.kind == LIST:
        if node.list_type not in ("map", "set"):
            found.append(path)
        for index, one in enumerate(value):
            found += _atomic_fields(one, node.item, f"{path}[{index}]")
    return found


class AnyFields(Mapping[str, Type]):
    """A mapping in which every field name exists: the fields of an untyped object."""

    def __getitem__(self, field: str) -> Type:
        return DYN

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __len__(self) -> int:
        return 0


OBJECT_TYPE = Type("Object", (), AnyFields())
PATCH = object_type("JSONPatch", {"op": STRING, "path": STRING, "from": STRING, "value": DYN})
LIST_OF_PATCHES = list_of(PATCH)
STRUCTS = {"Object": OBJECT_TYPE, "JSONPatch": PATCH}


def as_json(value: Any) -> Any:
    """Converts a CEL value to its JSON form."""
    if isinstance(value, Literal | Mapping):
        return {str(key): as_json(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [as_json(one) for one in value]
    if isinstance(value, Optional):
        return as_json(value.value) if value.present else None
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime):
        return timestamp_text(value)
    if isinstance(value, timedelta):
        return duration_text(value)
    if isinstance(value, float) and value.is_integer():  # Go writes 60.0 as 60.
        return int(value)
    if value is None or isinstance(value, str | int | float):
        return value
    raise EvaluationError("JSONPath valueExpression evaluated to a type that could not marshal to JSON")


def check_type_names(value: Any, path: str = "Object") -> None:
    """Raises EvaluationError if a literal's type does not match its position: `Object.spec{…}` must be in `spec`."""
    if isinstance(value, Literal):
        if value.name != path:
            message = f'unexpected type name "{value.name}", expected "{path}"'
            raise EvaluationError(f"type mismatch: {message}, which matches field name path from root Object type")
        for field, one in value.items():
            check_type_names(one, f"{path}.{field}")
    elif isinstance(value, Mapping):
        check_type_names(list(value.values()), path)  # As upstream, a map key is not part of the type name.
    elif isinstance(value, list | tuple):
        for one in value:
            check_type_names(one, path)
