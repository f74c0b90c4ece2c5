"""Path elements: one step from a value to a child, in the FieldsV1 notation.

    f:spec                                          the field `spec` of a struct or map
    k:{"containerPort":80,"protocol":"TCP"}         the item of a list that has these keys
    v:"example.com/finalizer"                       the item of a set that is this value
    i:0                                             the item at an index (only in what others have written)

An element is represented by this string, which is hashable and needs no encoding. Its sort order and its form in
messages are derived from it.

The schema (`x-kubernetes-list-type`, `-list-map-keys`, `-map-type`) determines whether a value is a granular map, an
associative list or atomic. A node of None means that there is no schema: maps are then granular, and lists atomic. This
applies to schemaless custom resources, preserved unknown fields, and the few untyped fields of built-in kinds.
Upstream: fieldpath and typed/helpers.go in sigs.k8s.io/structured-merge-diff/v6, k8s.io/kube-openapi/pkg/schemaconv.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

from kubesim.api import json_codec
from kubesim.api.go_text import HTML_ESCAPES, go_quote
from kubesim.api.schema.node import ANY, INT_OR_STRING, LIST, MAP, OBJECT, SCHEMA_OR_OTHER, Node

CACHE_SIZE = 4096  # Elements contain IPs and UIDs, so the caches need a limit.
FIELD = "f:"
KEY = "k:"
VALUE = "v:"
INDEX = "i:"
# The order among kinds of elements, and of values: numbers, strings, booleans, lists, maps, null.
_ORDER = {FIELD: 0, KEY: 1, VALUE: 2, INDEX: 3}
_VALUE_ORDER: dict[type, int] = {int: 0, float: 0, str: 1, bool: 2, list: 3, dict: 4}
UNTYPED = frozenset((ANY, SCHEMA_OR_OTHER, INT_OR_STRING))
ATOMIC = "atomic"
ASSOCIATIVE = ("set", "map")
TypeNode = Node | None


class ElementError(ValueError):
    """A string is not a valid path element."""


@lru_cache(CACHE_SIZE)
def field_element(name: str) -> str:
    """The element of a field or map key."""
    return FIELD + name


@lru_cache(CACHE_SIZE, typed=True)
def key_element(name: str, value: Any) -> str:
    """The element of an item with one key."""
    return f"{KEY}{{{_json(name)}:{_json(value)}}}"


def keys_element(keys: Mapping[str, Any]) -> str:
    """The element of an item with several keys, which are sorted by name."""
    pairs = (f"{_json(name)}:{_json(keys[name])}" for name in sorted(keys))
    return f"{KEY}{{{','.join(pairs)}}}"


@lru_cache(CACHE_SIZE, typed=True)
def item_keys_element(names: tuple[str, ...], *values: Any) -> str:
    """A cached `keys_element` that takes the names and values separately."""
    return keys_element(dict(zip(names, values, strict=True)))


@lru_cache(CACHE_SIZE, typed=True)
def value_element(value: Any) -> str:
    """The element of an item of a set."""
    return VALUE + _json(value)


@lru_cache(CACHE_SIZE)
def sort_key(element: str) -> tuple[Any, ...]:
    """Returns the sort key of an element."""
    prefix = element[:2]
    text = element[2:]
    if prefix == FIELD:
        return 0, text
    if prefix == INDEX:
        return 3, int(text)
    value = json_codec.loads(text)
    if prefix == VALUE:
        return 2, _value_key(value)
    return 1, tuple((name, _value_key(value[name])) for name in sorted(value))


@lru_cache(CACHE_SIZE)
def canonical(element: str) -> str:
    """An element that a client has sent, in canonical form; "" for one of an unknown kind."""
    if len(element) < 2:
        raise ElementError("key must be 2 characters long:")
    if element[1] != ":":
        raise ElementError(f"missing colon: {element}")
    prefix = element[:2]
    text = element[2:]
    if prefix not in _ORDER:
        return ""
    if prefix == FIELD:
        return element
    try:
        if prefix == INDEX:
            return f"{INDEX}{int(text)}"
        value = json_codec.loads(text)
    except ValueError as error:
        raise ElementError(str(error)) from None
    if prefix == VALUE:
        return VALUE + _json(value)
    if not isinstance(value, dict):
        raise ElementError(f"expected an object: {element}")
    return keys_element(value)


def path_text(path: Iterable[str]) -> str:
    """A path as messages show it: `.spec.containers[name="c"].image`."""
    return "".join(map(element_text, path))


def element_text(element: str) -> str:
    """One element as messages show it."""
    prefix = element[:2]
    text = element[2:]
    if prefix == FIELD:
        return f".{text}"
    if prefix == INDEX:
        return f"[{text}]"
    value = json_codec.loads(text)
    if prefix == VALUE:
        return f"[={_format_value(value)}]"
    return f"[{','.join(f'{name}={_format_value(value[name])}' for name in sorted(value))}]"


def _format_value(value: Any) -> str:
    if isinstance(value, str):
        return go_quote(value)
    if isinstance(value, dict):
        return "".join(f"{name}={_format_value(part)}" for name, part in value.items())
    return json_codec.dumps(value).decode()


def _json(value: Any) -> str:
    if type(value) is float and value.is_integer():
        value = int(value)  # 80.0 and 80 are the same key.
    return json_codec.dumps(value, sort_keys=True).decode().translate(HTML_ESCAPES)


def _value_key(value: Any) -> tuple[int, Any]:
    order = _VALUE_ORDER.get(type(value), 5)
    if order <= 2:
        return order, value
    return order, json_codec.dumps(value, sort_keys=True).decode()


class TypedError(ValueError):
    """A value does not match its type. The message is upstream's, prefixed with the path."""


def resolve_type(node: TypeNode) -> TypeNode:
    """Returns None for a node whose type is deduced from its value, and otherwise the node."""
    return None if node is None or (node.kind in UNTYPED and node.map_type != ATOMIC) else node


def is_granular_map(node: TypeNode) -> bool:
    """Whether the fields of a map or struct are owned separately."""
    return node is None or (node.kind in (OBJECT, MAP) and node.map_type != ATOMIC)


def is_associative_list(node: TypeNode) -> bool:
    """Whether the items of a list are owned separately."""
    return node is not None and node.kind == LIST and node.list_type in ASSOCIATIVE


def child_of(node: TypeNode, name: str) -> TypeNode:
    """The type of a field or of a value of a map."""
    if node is None:
        return None
    return resolve_type(node.fields.get(name) or node.item)


def is_declared(node: TypeNode, name: str) -> bool:
    """Whether a name is a field of a struct, not a key of a map."""
    return node is not None and name in node.fields


def item_of(node: Node) -> TypeNode:
    """The type of the items of a list."""
    return resolve_type(node.item)
