"""Finds fields that occur twice in a request body, and unknown fields in the operations of a JSON patch.

Decoders keep the last value; depending on `fieldValidation`, the client gets a warning or an error.

Upstream: UnmarshalStrict in sigs.k8s.io/json and sigs.k8s.io/yaml.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

from kubesim.api import go_yaml
from kubesim.api.errors import BadRequestError
from kubesim.api.protobuf import MEDIA_TYPE as PROTOBUF
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH
from kubesim.apiserver.http.body import YAML_TYPES

STRICT = "Strict"
IGNORE = "Ignore"
OPERATION_FIELDS = ("op", "path", "from", "value")


class _ObjectWithDuplicates(dict[str, Any]):
    """A JSON object in which the keys `names` occur more than once."""

    names: tuple[str, ...] = ()


def duplicate_fields(body: bytes, content_type: str, validation: str) -> tuple[str, ...]:
    """Returns an error message for each duplicate field. Raises BadRequestError for a strict YAML apply."""
    if validation == IGNORE:
        return ()
    if content_type == JSON_PATCH:
        return tuple(f"json patch {message}" for message in (*_json_duplicates(body), *_unknown_members(body)))
    if content_type in YAML_TYPES:
        return _yaml_duplicates(body, content_type, validation)
    return () if content_type == PROTOBUF else _json_duplicates(body)


def _unknown_members(patch: bytes) -> Iterator[str]:
    operations = json.loads(patch)
    if not isinstance(operations, list):
        return
    for index, operation in enumerate(operations):
        if isinstance(operation, dict):
            yield from (f'unknown field "[{index}].{name}"' for name in operation if name not in OPERATION_FIELDS)


def _json_duplicates(body: bytes) -> tuple[str, ...]:
    found = False

    def build_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        nonlocal found
        obj = dict(pairs)
        if len(obj) == len(pairs):
            return obj
        found = True
        names = [name for name, _ in pairs]
        duplicates = _ObjectWithDuplicates(obj)
        duplicates.names = tuple(name for name in obj if names.count(name) > 1)
        return duplicates

    decoded = json.loads(body, object_pairs_hook=build_object)
    return tuple(f'duplicate field "{path}"' for path in _duplicate_paths(decoded, "")) if found else ()


def _duplicate_paths(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _duplicate_paths(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        duplicates = value.names if isinstance(value, _ObjectWithDuplicates) else ()
        for name, item in value.items():
            below = f"{path}.{name}" if path else name
            if name in duplicates:
                yield below
            yield from _duplicate_paths(item, below)


def _yaml_duplicates(body: bytes, content_type: str, validation: str) -> tuple[str, ...]:
    with suppress(ValueError):  # Most clients send JSON, for which the slow YAML parser is not needed.
        if body.lstrip().startswith(b"{") and not _json_duplicates(body):
            return ()
    lines = tuple(f"line {line}: key {json.dumps(key)} already set in map" for line, key in _duplicate_keys(body))
    if not lines or validation != STRICT:
        return lines
    message = "\n  ".join(("yaml: unmarshal errors:", *lines))
    if content_type == APPLY_PATCH:
        raise BadRequestError(f"error strict decoding YAML: error converting YAML to JSON: {message}")
    return (message,)


def _duplicate_keys(body: bytes) -> Iterator[tuple[int, str]]:
    """Yields the line number and name of each duplicate key."""
    stack = [go_yaml.Loader(body).single_document()]
    while stack:
        node = stack.pop()
        if isinstance(node, yaml.SequenceNode):
            stack += reversed(node.value)
        elif isinstance(node, yaml.MappingNode):
            seen: dict[str, None] = {}
            for key, _ in node.value:
                if str(key.value) in seen:
                    yield key.start_mark.line + 1, str(key.value)
                seen[str(key.value)] = None
            stack += [value for _, value in reversed(node.value)]
