"""Validates the values of x-kubernetes-list-type and x-kubernetes-embedded-resource. Pure.

Upstream: pkg/apiserver/schema/{listtype,objectmeta} in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Iterator
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, each, invalid, required, show
from kubesim.api.validation.metadata import dns_1035_label, dns_label, path_segment, validate_metadata
from kubesim.apiserver.crd.structural import EMBEDDED, additional_of, properties_of

LIST_TYPE = "x-kubernetes-list-type"
MAP_KEYS = "x-kubernetes-list-map-keys"


def validate_list_sets_and_maps(obj: Object, schema: Object) -> list[FieldError]:
    """Rejects duplicate items in sets, and duplicate keys in map lists."""
    problems: list[FieldError] = []
    for value, part, path in _walk_values(obj, schema):
        kind = part.get(LIST_TYPE) if type(value) is list else ""
        if kind == "set":
            problems += _validate_unique(value, path)
        elif kind == "map":
            problems += _validate_list_map(value, part.get(MAP_KEYS) or [], path)
    return problems


def _validate_list_map(items: list[Any], keys: list[str], path: str) -> list[FieldError]:
    for index, item in enumerate(items):
        if item is not None and type(item) is not dict:
            return [invalid(f"{path}[{index}]", item, "must be an object for an array of list-type map")]
    return _validate_unique([{name: item[name] for name in keys if name in (item or ())} for item in items], path)


def _validate_unique(values: list[Any], path: str) -> list[FieldError]:
    seen: set[str] = set()
    reported: set[str] = set()
    problems = []
    for index, value in enumerate(values):
        text = show(value)
        if text in seen and text not in reported:
            reported.add(text)
            problems.append(duplicate(f"{path}[{index}]", value))
        seen.add(text)
    return problems


def validate_embedded(obj: Object, schema: Object) -> list[FieldError]:
    """Validates the apiVersion, kind and metadata of embedded resources."""
    problems: list[FieldError] = []
    for value, part, path in _walk_values(obj, schema):
        if type(value) is dict and part.get(EMBEDDED):
            problems += _validate_embedded_resource(value, path)
    return problems


def _validate_embedded_resource(value: Object, path: str) -> list[FieldError]:
    problems = []
    for name in ("apiVersion", "kind"):
        if name not in value:
            problems.append(required(name))
        elif message := _validate_type_meta(name, value[name]):
            problems.append(invalid(name, value[name], message))
    if isinstance(metadata := value.get("metadata"), dict):
        if namespace := metadata.get("namespace"):
            problems += each("metadata.namespace", namespace, dns_label(namespace))
        named = {"name": "optional", **metadata}
        problems += validate_metadata(named, path_segment, namespaced=bool(namespace), strict_finalizers=False)
    return [problem._replace(field=f"{path}.{problem.field}") for problem in problems]


def _validate_type_meta(name: str, value: Any) -> str:
    if not isinstance(value, str):
        return "must be a string"
    if not value:
        return "must not be empty"
    if name == "apiVersion" and value.count("/") > 1:
        return f"unexpected GroupVersion string: {value}"
    if name == "kind" and (messages := dns_1035_label(value.lower())):
        return f"may have mixed case, but should otherwise match: {','.join(messages)}"
    return ""


def _walk_values(value: Any, schema: Object, path: str = "") -> Iterator[tuple[Any, Object, str]]:
    """Every map and list in an object with its schema and its path; outer ones first."""
    yield value, schema, path
    if type(value) is dict:
        properties = properties_of(schema)
        additional = additional_of(schema)
        for name, part in value.items():
            if type(part) not in (dict, list):
                continue
            if name in properties:
                yield from _walk_values(part, properties[name], f"{path}.{name}" if path else name)
            elif additional:
                yield from _walk_values(part, additional, f"{path}[{name}]")
    elif items := schema.get("items"):
        for index, item in enumerate(value):
            if type(item) in (dict, list):
                yield from _walk_values(item, items, f"{path}[{index}]")
