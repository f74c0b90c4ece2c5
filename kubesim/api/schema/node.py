"""The compiled form of one field: its type, its name in Go, and how patches merge it."""

from collections.abc import Callable
from typing import Any

STRING = "string"
BOOL = "bool"
INT32 = "int32"
INT64 = "int64"
FLOAT = "float64"
BYTES = "bytes"
TIME = "time"
MICRO_TIME = "microTime"
QUANTITY = "quantity"
INT_OR_STRING = "intOrString"
OBJECT = "object"
MAP = "map"
LIST = "list"
ANY = "any"
SCHEMA_OR_OTHER = "schemaOrOther"  # A JSONSchemaProps, or in its place a boolean or a list.

# A sentinel for a field that is absent.
LEFT_OUT: Any = type("LeftOut", (), {"__repr__": lambda _self: "LEFT_OUT", "__bool__": lambda _self: False})()

# A fast check that a value is already canonical: a type to compare with, or a function.
Quick = type | Callable[[Any], bool]


class Node:
    """The schema of a field, list item, map value or whole kind. It does not change once its kind is compiled.

    `fields` is set for an OBJECT and shared by all fields of the same type; `item` is set for a LIST or MAP.
    """

    __slots__ = (
        "_always",
        "_fields",
        "compile_fields",
        "default",
        "drops_zero",
        "embedded_in",
        "go_type",
        "item",
        "keeps_null",
        "kind",
        "list_map_keys",
        "list_type",
        "map_type",
        "merge_key",
        "patch_strategies",
        "preserves_unknown",
        "quick",
        "struct",
        "walk",
        "zero",
        "zero_plan",
    )

    def __init__(self, kind: str, go_type: str) -> None:
        self.kind = kind
        self.go_type = go_type  # As Go's decoder names it: int32, []v1.Container.
        self.struct = ""  # For an OBJECT: the name of the Go struct, without its package.
        self.embedded_in = ""  # The embedded structs that declare the field, such as "VolumeSource.".
        self.compile_fields: Callable[[], dict[str, Node]] = dict  # Called at the first use of `fields`.
        self._fields: dict[str, Node] | None = None
        self.item: Node | None = None
        self.quick: Quick = _anything
        self.drops_zero = False  # "omitempty" on a non-pointer field: an empty value is not written.
        self.keeps_null = False  # A time that is written as null while it is zero.
        self.list_type = ""  # atomic, set or map: how server-side apply merges.
        self.list_map_keys: tuple[str, ...] = ()
        self.map_type = ""
        self.merge_key = ""  # How a strategic merge patch pairs items.
        self.patch_strategies: tuple[str, ...] = ()  # merge, replace, retainKeys
        self.preserves_unknown = False  # For an OBJECT: server-side apply accepts unknown fields.
        self.default: Any = LEFT_OUT  # The value to assume if the field is a list key and is absent.
        self.zero: Any = LEFT_OUT  # The zero value that Go writes for a field that it never omits.
        # Caches that the API server's `managed_fields.fieldset` fills on first use.
        self.walk: Any = None
        self.zero_plan: Any = None  # A cache that `zero_values` fills.
        self._always: dict[str, Any] | None = None

    @property
    def fields(self) -> dict[str, Node]:
        """The fields of an OBJECT. Most structs of a kind, such as a Pod's volume types, are never used."""
        if self._fields is None:
            self._fields = self.compile_fields()
        return self._fields

    @fields.setter
    def fields(self, fields: dict[str, Node]) -> None:
        self._fields = fields

    def child(self, name: str) -> Node | None:
        """The node of a field of an object, or of a value of a map."""
        return self.item if self.kind == MAP else self.fields.get(name)

    @property
    def always(self) -> dict[str, Any]:
        """For an OBJECT: the fields that Go never omits, with their zero values."""
        if self._always is None:
            self._always = {name: node.zero for name, node in self.fields.items() if node.zero is not LEFT_OUT}
        return self._always

    @property
    def merges_list(self) -> bool:
        """Whether a strategic merge patch merges this list rather than replaces it."""
        return "merge" in self.patch_strategies

    @property
    def is_schema_or_bool(self) -> bool:
        """For a SCHEMA_OR_OTHER: whether the alternative to a schema is a boolean, and not a list."""
        return self.go_type.endswith("OrBool")

    def __repr__(self) -> str:
        return f"<Node {self.kind} {self.go_type}>"


def _anything(_value: Any) -> bool:
    return True
