"""The `Object{…}` and `JSONPatch{…}` values of a mutating policy: their CEL types, and how an `Object` is merged.

As in server-side apply, maps and objects merge by field, lists of type `map` by key, and lists of type `set` by value;
new items are appended. Atomic fields may not be set, since that would replace their other content.

Upstream: sigs.k8s.io/structured-merge-diff/typed, k8s.io/apiserver/pkg/admission/plugin/policy/mutating/patch/smd.go.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any

from kubesim.api.schema import Node
from kubesim.api.schema.node import ANY, LIST, MAP, OBJECT
from kubesim.api.stored import Object
from kubesim.apiserver.cel import DYN, STRING, EvaluationError, Type, list_of, object_type
from kubesim.apiserver.cel.functions.times import duration_text, timestamp_text
from kubesim.apiserver.cel.values import Literal, Optional

HEAD = ("apiVersion", "kind")


def merge_configuration(obj: Object, configuration: Object, node: Node | None) -> Object:
    """Merges an apply configuration into an object. Raises ValueError if it violates the schema `node`."""
    if node is not None:
        problems = _unknown_fields(configuration, node, "")
        if problems:
            lines = "\n".join(problems)
            message = f"failed to create typed patch object: errors:\n{lines}" if len(problems) > 1 else problems[0]
            raise ValueError(f"error applying patch: failed to convert patch object to typed object: {message.strip()}")
        if atomics := _atomic_fields(configuration, node, ""):
            message = f"may not mutate atomic arrays, maps or structs: {', '.join(atomics)}"
            raise ValueError(f"error applying patch: invalid ApplyConfiguration: {message}")
    merged: Object = _merge(obj, configuration, node)
    return merged


def _unknown_fields(value: Any, node: Node | None, path: str) -> list[str]:
    """Returns an error for each field that is not in the schema."""
    if node is None or node.kind == ANY:
        return []
    found: list[str] = []
    if isinstance(value, dict):
        for name, one in value.items():
            child = node.child(name)
            if child is None and node.kind == OBJECT and not (not path and name in HEAD):
                found.append(f"{path}.{name}: field not declared in schema")
            found += _unknown_fields(one, child, f"{path}.{name}")
    elif isinstance(value, list):
        for index, one in enumerate(value):
            found += _unknown_fields(one, node.item, f"{path}[{index}]")
    return found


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


def _merge(old: Any, new: Any, node: Node | None) -> Any:
    if isinstance(old, dict) and isinstance(new, dict):
        merged = dict(old)
        for name, value in new.items():
            child = node.child(name) if node is not None else None
            merged[name] = _merge(old[name], value, child) if name in old else value
        return merged
    if isinstance(old, list) and isinstance(new, list) and node is not None:
        if node.list_type == "set":
            return [*old, *(one for one in new if one not in old)]
        if node.list_type == "map":
            return _merge_items(old, new, node)
    return new


def _merge_items(old: list[Any], new: list[Any], node: Node) -> list[Any]:
    merged = list(old)
    index_by_key = {_key(item, node): at for at, item in enumerate(old)}
    for item in new:
        at = index_by_key.get(_key(item, node))
        if at is None:
            merged.append(item)
        else:
            merged[at] = _merge(merged[at], item, node.item)
    return merged


def _key(item: Any, node: Node) -> tuple[Any, ...]:
    """The key of an item in its list; a port without a protocol is a TCP port."""
    defaults = {"protocol": "TCP"}
    return tuple(item.get(key, defaults.get(key)) for key in node.list_map_keys) if isinstance(item, dict) else (item,)


class AnyFields(Mapping[str, Type]):
    """A mapping in which every field name exists: the fields of an untyped object."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getitem__(self, field: str) -> Type:
        return DYN

    def get(self, field: str, default: Any = None) -> Any:
        """The type of a field of any name."""
        del default
        return self[field]

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __len__(self) -> int:
        return 0


OBJECT_TYPE = Type("Object", (), AnyFields("Object"))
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
    return value


def check_type_names(value: Any, path: str = "Object") -> None:
    """Raises EvaluationError if a literal's type does not match its position: `Object.spec{…}` must be in `spec`."""
    if isinstance(value, Literal):
        if value.name != path:
            message = f'unexpected type name "{value.name}", expected "{path}"'
            raise EvaluationError(f"type mismatch: {message}, which matches field name path from root Object type")
        for field, one in value.items():
            check_type_names(one, f"{path}.{field}")
    elif isinstance(value, list | tuple):
        for one in value:
            check_type_names(one, path)
