"""Tables: their columns, and the cells that many kinds have in common.

`kubectl get` prints what the server says: a row of cells for each object. A column says what it means with the words
that the schema has for the field that it shows, or with words of its own.
Upstream: metav1.TableColumnDefinition, pkg/printers/internalversion/printers.go.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

import msgspec

from kubesim.api.durations import since
from kubesim.api.meta import field as value_at
from kubesim.api.schema.definitions import descriptions
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.types import is_struct, shown
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import Default
from kubesim.apiserver.registry.strategy import Strategy

NONE = "<none>"
UNKNOWN = "<unknown>"
UNSET = "<unset>"
Moment = int  # Nanoseconds since 1970.
Cells = Callable[[Object, Moment], list[Any]]
# Where a type may be defined, the likeliest first.
PACKAGES = (
    "meta.v1", "core.v1", "apps.v1", "batch.v1", "networking.v1", "discovery.v1", "storage.v1", "scheduling.v1",
    "coordination.v1", "node.v1", "autoscaling.v2", "certificates.v1",
)  # fmt: skip
SHOWN_MAX = 3
MORE = " + {} more..."


class Column(NamedTuple):
    """One column. Priority 1 is shown only with `-o wide`. `field` is the one it shows: its words describe it."""

    name: str
    type: str = "string"
    format: str = ""
    priority: int = 0
    description: str = ""
    field: str = ""
    cell: Callable[[Object, Moment], Any] | None = None  # For a column that many kinds have.


class Printer(msgspec.Struct, frozen=True):
    """How one kind is printed. `conditions` marks rows that are of no interest any more (completed Pods)."""

    columns: tuple[Column, ...]
    own_cells: Cells = lambda _obj, _now: []  # The cells of the columns that do not know theirs.
    conditions: Callable[[Object], list[Object]] | None = None

    def cells(self, obj: Object, now: Moment) -> list[Any]:
        """The row of an object."""
        own = iter(self.own_cells(obj, now))
        return [next(own) if column.cell is None else column.cell(obj, now) for column in self.columns]

    def definitions(self) -> list[Object]:
        """The columns as a Table carries them."""
        return [
            {
                "name": column.name,
                "type": column.type,
                "format": column.format,
                "description": field_description(column.field) if column.field else column.description,
                "priority": column.priority,
            }
            for column in self.columns
        ]


def wide(name: str, type_: str = "string", *, description: str = "", field: str = "") -> Column:
    """A column that only `-o wide` shows."""
    return Column(name, type_, "", 1, description, field)


def containers(where: str = "spec.template.spec", priority: int = 1) -> tuple[Column, Column]:
    """The columns Containers and Images of a kind in which the spec of a Pod lies at `where`."""

    def joined(name: str) -> Callable[[Object, Moment], str]:
        path = f"{where}.containers"
        return lambda obj, _now: ",".join(container.get(name, "") for container in value_at(obj, path) or ())

    names = "Names of each container in the template."
    images = "Images referenced by each container in the template."
    return (
        Column("Containers", priority=priority, description=names, cell=joined("name")),
        Column("Images", priority=priority, description=images, cell=joined("image")),
    )


def age_of(obj: Object, now: Moment) -> str:
    """Since when the object exists."""
    return since(obj["metadata"].get("creationTimestamp"), now)


NAME = Column("Name", format="name", field="ObjectMeta.name", cell=lambda obj, _now: obj["metadata"]["name"])
AGE = Column("Age", field="ObjectMeta.creationTimestamp", cell=age_of)
CREATED_AT = AGE._replace(
    name="Created At", type="date", cell=lambda obj, _now: obj["metadata"].get("creationTimestamp")
)
CONTAINERS, IMAGES = containers()
# What a kind gets that says nothing of columns; and the same with an age instead of a date.
DEFAULT = Printer((NAME, CREATED_AT))
NAME_AND_AGE = Printer((NAME, AGE))


def class_name(*annotations: str) -> Column:
    """The name of a class; the one that an annotation makes the default is marked."""

    def cell(obj: Object, _now: Moment) -> str:
        given = obj["metadata"].get("annotations") or {}
        name: str = obj["metadata"]["name"]
        return f"{name} (default)" if any(given.get(key) == "true" for key in annotations) else name

    return NAME._replace(cell=cell)


def labels_text(labels: dict[str, str] | None) -> str:
    """`a=b,c=d`, sorted."""
    return ",".join(f"{key}={value}" for key, value in sorted((labels or {}).items())) or NONE


def spec_of(obj: Object) -> Object:
    """`spec`, or nothing."""
    spec: Object = obj.get("spec") or {}
    return spec


def status_of(obj: Object) -> Object:
    """`status`, or nothing."""
    status: Object = obj.get("status") or {}
    return status


@cache
def field_description(path: str) -> str:
    """What the schema says of `Type.field`; LookupError if it has no such field."""
    type_, _, field = path.partition(".")
    for package in PACKAGES:
        struct = f"{package}.{type_}"
        if is_struct(struct) and field in shown(struct):
            return descriptions().get(struct, {}).get(field, "")
    raise LookupError(f"the schema has no {path}")


def selector_text(selector: Object | None) -> str:
    """A label selector as text, `<none>` for an empty one."""
    return selector_words(selector) or NONE


def selector_words(selector: Object | None) -> str:
    """The same, nothing for an empty one; a selector that matches nothing since it is wrong is an error."""
    try:
        return str(label_selector(selector)) if selector else ""
    except ValueError:
        return "<error>"


def some(values: list[str]) -> str:
    """The first few, and how many more there are."""
    more = len(values) - SHOWN_MAX
    text = ",".join(values[:SHOWN_MAX])
    return text + MORE.format(more) if more > 0 else text


def balancer_addresses(obj: Object) -> list[str]:
    """Where a load balancer listens for a Service or an Ingress."""
    given = (status_of(obj).get("loadBalancer") or {}).get("ingress") or ()
    return sorted({item.get("ip") or item.get("hostname", "") for item in given})


# What a file of this package defines for its kind: defaults, rules, and columns.
#
# Fields and their types come from the schema, names and subresources from the kind's row in `kubesim.api.resources`.


class Kind(msgspec.Struct, frozen=True):
    """One kind; without anything it is a kind without rules of its own."""

    default: Default | None = None  # From an object as it was sent to one with its defaults.
    strategy: type[Strategy] = Strategy  # What may be in an object, what may change, and when.
    printer: Printer = DEFAULT  # The row of `kubectl get`.
    decoder: type[Decoder] = Decoder  # From the body of a request to an object with its defaults.

    def with_defaults(self, obj: Object) -> Object:
        """The object with its defaults; the same object if none was missing."""
        return obj if self.default is None else self.default(obj)
