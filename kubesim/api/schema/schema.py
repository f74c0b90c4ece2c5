"""The schema of one cluster: all kinds by apiVersion and kind, compiled when first used.

The real server decodes every object that comes in into a Go struct, with field validation Strict, Warn or
Ignore. `decode` does the same to a dict. The compiled nodes also say how patches and server-side apply merge.
Upstream: k8s.io/apimachinery/pkg/runtime/serializer/json, sigs.k8s.io/json, kube-openapi.
"""

import re
from functools import cache, partial
from typing import Any, NamedTuple

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError
from kubesim.api.resources import Resource
from kubesim.api.schema.definitions import ZEROS, Definition, definition, full_name, type_named
from kubesim.api.schema.empty_fields import EmptyField
from kubesim.api.schema.node import (
    ANY,
    BOOL,
    BYTES,
    FLOAT,
    INT32,
    INT64,
    INT_OR_STRING,
    LEFT_OUT,
    LIST,
    MAP,
    MICRO_TIME,
    OBJECT,
    QUANTITY,
    SCHEMA_OR_OTHER,
    STRING,
    TIME,
    Node,
    Quick,
)
from kubesim.api.schema.quick import is_fine, quick_object, quick_of
from kubesim.api.schema.walk import Conversion, DecodeError, Walk
from kubesim.api.stored import Object
from kubesim.api.types import Field, embedded_fields, is_atomic, is_struct, shown, struct_of, underlying

# Kinds that only other servers serve, or that are not API objects.
OF_OTHER_SERVERS = (
    "admission.k8s.io/",
    "apidiscovery.k8s.io/",
    "imagepolicy.k8s.io/",
    "meta.k8s.io/",
    "metrics.k8s.io/",
)
STRICT = "Strict"
WARN = "Warn"
IGNORE = "Ignore"
STRICT_ERRORS_MAX = 100


class Decoded(NamedTuple):
    """An object as the server stores it, and warnings for the client."""

    object: Object
    warnings: tuple[str, ...] = ()
    empty_fields: tuple[EmptyField, ...] = ()


class Schema:
    """Types of all built-in kinds, each compiled at its first use, which takes about 1 ms."""

    def __init__(self) -> None:
        self._compiler = Compiler()
        self._kinds: dict[tuple[str, str], Node | None] = {}

    @staticmethod
    @cache
    def load() -> Schema:
        """The schema that all clusters share."""
        return Schema()

    def kind(self, api_version: str, kind: str) -> Node | None:
        """The compiled kind; None if it is not built in."""
        key = (api_version, kind)
        if key not in self._kinds:
            struct = _published(api_version, kind)
            self._kinds[key] = self._compiler.node(struct) if struct else None
        return self._kinds[key]

    def node(self, resource: Resource) -> Node | None:
        """The compiled kind of a resource."""
        return self.kind(resource.api_version, resource.kind)

    def look_up(self, api_version: str, kind: str, path: str) -> Node | None:
        """The node at a dotted path such as `spec.template.spec.containers`. Lists are traversed implicitly."""
        node = self.kind(api_version, kind)
        for name in path.split("."):
            while node is not None and node.kind == "list":
                node = node.item
            node = node.child(name) if node is not None else None
        return node

    def decode(
        self, api_version: str, kind: str, obj: Object, mode: str = WARN, duplicates: tuple[str, ...] = ()
    ) -> Decoded:
        """The object as the server stores it: the same object if it is already canonical, otherwise a copy.

        Unknown fields are dropped, with warnings in mode Warn; in mode Strict they are an error. DecodeError carries
        the upstream decoder's message; see `cannot_be_handled`. A kind that is not built in is returned unchanged.
        `duplicates` are the duplicate-field errors found in the request body.
        """
        node = self.kind(api_version, kind)
        if node is None or (not duplicates and is_fine(node, obj)):
            return Decoded(obj)
        walk = Walk()
        made = walk.root(node, obj)
        return _decoded(made, walk, [*walk.unknown_fields(), *duplicates][:STRICT_ERRORS_MAX], mode)

    def convert(
        self, api_version: str, kind: str, obj: Object, mode: str = WARN, duplicates: tuple[str, ...] = ()
    ) -> Decoded:
        """Like `decode`, for the result of a strategic merge patch or a server-side apply; see `Conversion`."""
        node = self.kind(api_version, kind)
        if node is None or (not duplicates and is_fine(node, obj)):
            return Decoded(obj)
        walk = Conversion()
        made = walk.root(node, obj)
        return _decoded(made, walk, [*duplicates, *sorted(walk.unknown_fields())], mode)

    def check(self, resource: Resource, obj: Object, mode: str = WARN) -> list[str]:
        """The warnings of `decode`. Raises BadRequestError with upstream's message if the object cannot be decoded."""
        try:
            return list(self.decode(resource.api_version, resource.kind, obj, mode).warnings)
        except DecodeError as error:
            raise cannot_be_handled(resource, error) from error

    def prune(self, resource: Resource, obj: Object) -> Object:
        """The object without unknown fields, nulls and empty optional fields; the same one if it has none."""
        return self.decode(resource.api_version, resource.kind, obj, IGNORE).object

    def definition_name(self, api_version: str, kind: str) -> str:
        """The full name of a kind's definition; "" if it is not built in."""
        struct = _published(api_version, kind)
        return full_name(struct) if struct else ""

    def definition(self, name: str) -> Definition:
        """One definition as upstream publishes it, by full name; what `/openapi/v3` serves."""
        return definition(type_named(name))


def _decoded(obj: Object, walk: Walk, strict_errors: list[str], mode: str) -> Decoded:
    if strict_errors and mode == STRICT:
        raise DecodeError(f"strict decoding error: {', '.join(strict_errors)}")
    return Decoded(obj, tuple(strict_errors) if mode != IGNORE else (), tuple(walk.empty_fields))


def cannot_be_handled(resource: Resource, error: DecodeError) -> BadRequestError:
    """The error for a body that cannot be decoded: `Pod in version "v1" cannot be handled as a Pod: …`."""
    kind = resource.kind
    return BadRequestError(f'{kind} in version "{resource.version}" cannot be handled as a {kind}: {error}')


def _published(api_version: str, kind: str) -> str:
    """The struct of a kind that the apiserver itself serves; "" if there is none."""
    return "" if api_version.startswith(OF_OTHER_SERVERS) else struct_of(api_version, kind)


# Compiles the type table into nodes, each on first use.
#
# The real server decodes into Go structs and encodes them again, so an optional non-pointer field is dropped when it is
# zero (`hostNetwork: false`), while a pointer is kept (`replicas: 0`). A field that Go always writes, such as a struct
# value (`resources: {}`) or a field without omitempty, has no owner in managedFields; only its subfields do.

JSON_SCHEMA = "apiextensions.v1.JSONSchemaProps"
EMPTY_STRUCT = "apiextensions.v1.CustomResourceSubresourceStatus"  # Server-side apply accepts any field in it.
# Types with custom marshalling, and their names in Go's error messages.
_SPECIAL = {
    "resource.Quantity": (QUANTITY, "resource.Quantity"),
    "intstr.IntOrString": (INT_OR_STRING, "intstr.IntOrString"),
    "meta.v1.Time": (TIME, "string"),
    "meta.v1.MicroTime": (MICRO_TIME, "string"),
    "meta.v1.FieldsV1": (ANY, "v1.FieldsV1"),
    "runtime.RawExtension": (ANY, "runtime.RawExtension"),
    "apiextensions.v1.JSON": (ANY, "v1.JSON"),
    f"{JSON_SCHEMA}OrArray": (SCHEMA_OR_OTHER, "v1.JSONSchemaPropsOrArray"),
    f"{JSON_SCHEMA}OrBool": (SCHEMA_OR_OTHER, "v1.JSONSchemaPropsOrBool"),
    f"{JSON_SCHEMA}OrStringArray": (SCHEMA_OR_OTHER, "v1.JSONSchemaPropsOrStringArray"),
    "[]byte": (BYTES, "[]uint8"),
}
_SCALARS = {"string": STRING, "bool": BOOL, "int32": INT32, "int64": INT64, "float64": FLOAT}
TIMES = ("meta.v1.Time", "meta.v1.MicroTime")
DROPPED = (STRING, BYTES, BOOL, INT32, INT64, LIST, MAP)
MARSHALLED_ZEROS = {"resource.Quantity": "0", "intstr.IntOrString": 0}  # Structs, so omitempty has no effect.
# An empty list without omitempty is written as null. These lists keep a null, and all others are left out.
NULL_LISTS = frozenset(
    (
        ("discovery.v1.EndpointSlice", "endpoints"),
        ("discovery.v1.EndpointSlice", "ports"),
        ("autoscaling.v2.HorizontalPodAutoscalerStatus", "currentMetrics"),
    )
)


class Compiler:
    """Caches the compiled types. All nodes of one struct share their fields and their predicate."""

    def __init__(self) -> None:
        self._fields: dict[str, dict[str, Node]] = {}
        self._quick: dict[str, Quick] = {}

    def node(self, type_: str) -> Node:
        """The node of a type such as `core.v1.Pod`, without the attributes of the field that uses it."""
        type_ = underlying(type_.removeprefix("*"))
        if special := _SPECIAL.get(type_):
            node = Node(*special)
            if node.kind == SCHEMA_OR_OTHER:
                self._fill(node, JSON_SCHEMA)
            elif type_ == "runtime.RawExtension":
                node.map_type = "atomic"
        elif scalar := _SCALARS.get(type_):
            node = Node(scalar, scalar)
        elif type_.startswith("[]"):
            node = Node(LIST, "")
            node.item = self._item(type_[2:])
            node.go_type = f"[]{node.item.go_type}"
        elif type_.startswith("map["):
            node = Node(MAP, "")
            node.item = self._item(type_.partition("]")[2])
            node.go_type = "v1.ResourceList" if node.item.kind == QUANTITY else f"map[string]{node.item.go_type}"
        else:
            node = Node(OBJECT, printed(type_))
            self._fill(node, type_)
        return node

    def _item(self, type_: str) -> Node:
        """The node of the element type of a list or a map."""
        node = self.node(type_)
        if node.kind != OBJECT:
            node.quick = quick_of(node)
        return node

    def _field(self, field: Field, struct: str) -> Node:
        """The node of one field of a struct."""
        node = self.node(field.type)
        node.list_type = field.options.get("list", "")
        node.list_map_keys = tuple(filter(None, field.options.get("keys", "").split(",")))
        node.map_type = field.options.get("map", "") or node.map_type
        node.merge_key = field.options.get("merge", "")
        node.patch_strategies = tuple(filter(None, field.options.get("patch", "").split(",")))
        describe(node, struct, field)
        if node.kind != OBJECT:
            node.quick = quick_of(node)
        return node

    def _fill(self, node: Node, struct: str) -> None:
        """Sets the fields and the predicate of an object node."""
        node.struct = struct.rpartition(".")[2]
        node.map_type = "atomic" if is_atomic(struct) else ""
        node.preserves_unknown = struct == EMPTY_STRUCT
        node.compile_fields = partial(self._fields_of, struct)
        if struct not in self._quick:
            self._quick[struct] = quick_object(node)
        node.quick = self._quick[struct]

    def _fields_of(self, struct: str) -> dict[str, Node]:
        """The nodes of a struct's fields."""
        if struct in self._fields:
            return self._fields[struct]
        fields = {name: self._field(field, struct) for name, field in sorted(shown(struct).items())}
        for name, prefix in embedded_fields(struct).items():
            fields[name].embedded_in = prefix
        return self._fields.setdefault(struct, fields)  # Another thread may have been faster.


def describe(node: Node, struct: str, field: Field) -> None:
    """Sets the attributes of a field's node that depend on its Go type."""
    node.keeps_null = _keeps_null(field) or (struct, field.json) in NULL_LISTS
    node.drops_zero = field.omitempty and node.kind in DROPPED and not field.type.startswith("*")
    node.zero = _zero_of(field)
    if "default" in field.options:
        node.default = json_codec.loads(field.options["default"])
    if node.kind in (STRING, LIST, MAP):
        node.go_type = printed(field.type.removeprefix("*"))
    if node.item is not None and node.item.kind == STRING:
        node.item.go_type = printed(underlying(field.type).partition("]")[2])


@cache
def printed(type_: str) -> str:
    """A type as Go's error messages print it, with the last part of its package: `[]v1.Container`."""
    return re.sub(r"\w+\.(v\w+\.)", r"\1", type_).replace("[]byte", "[]uint8")


def _keeps_null(field: Field) -> bool:
    return field.type in TIMES and "omitzero" not in field.options


def _zero_of(field: Field) -> Any:
    """What Go writes when nothing is set; LEFT_OUT if it writes nothing."""
    simple = underlying(field.type)
    if is_struct(simple):
        return {}
    if simple in MARSHALLED_ZEROS:
        return MARSHALLED_ZEROS[simple]
    if _keeps_null(field):
        return None
    return LEFT_OUT if field.omitempty else ZEROS.get(simple)
