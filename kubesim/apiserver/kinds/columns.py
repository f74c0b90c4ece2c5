"""Table columns for `kubectl get`, and the cells that many kinds share.

The API server builds the table, with one row per object; kubectl only prints it. A column's description is either given
directly or taken from the schema of the field that it shows.
Upstream: metav1.TableColumnDefinition, pkg/printers/internalversion/printers.go.
"""

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, NamedTuple

import msgspec

from kubesim.api.durations import since
from kubesim.api.meta import field as value_at
from kubesim.api.schema.definitions import descriptions
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.types import is_struct, shown

NONE = "<none>"
UNKNOWN = "<unknown>"
UNSET = "<unset>"
Moment = int  # Nanoseconds since 1970.
Cells = Callable[[Object, Moment], list[Any]]
# The API packages to search for a type, the most likely first.
PACKAGES = (
    "meta.v1", "core.v1", "apps.v1", "batch.v1", "networking.v1", "discovery.v1", "storage.v1", "scheduling.v1",
    "coordination.v1", "node.v1", "autoscaling.v2", "certificates.v1",
)  # fmt: skip
SHOWN_MAX = 3
MORE = " + {} more..."


class Column(NamedTuple):
    """A table column. Priority 1 is shown only with `-o wide`. The schema of `field` provides the description."""

    name: str
    type: str = "string"
    format: str = ""
    priority: int = 0
    description: str = ""
    field: str = ""
    cell: Callable[[Object, Moment], Any] | None = None  # Set for columns that many kinds share.


class Printer(msgspec.Struct, frozen=True):
    """The table format of one kind. `conditions` returns a row's conditions, such as Completed for a Pod."""

    columns: tuple[Column, ...]
    own_cells: Cells = lambda _obj, _now: []  # The cells of the columns that have no `cell` function.
    conditions: Callable[[Object], list[Object]] | None = None
    # Selects the object of a list whose name gets the suffix "(default)".
    marked_default: Callable[[Sequence[Stored]], Stored | None] | None = None

    def for_list(self, items: Sequence[Stored]) -> Printer:
        """Returns the printer for a list of objects, in which a row can depend on the other objects."""
        default = None if self.marked_default is None else self.marked_default(items)
        if default is None:
            return self

        def cell(obj: Object, _now: Moment) -> str:
            name: str = obj["metadata"]["name"]
            return f"{name} (default)" if name == default.name else name

        return msgspec.structs.replace(self, columns=(NAME._replace(cell=cell), *self.columns[1:]))

    def cells(self, obj: Object, now: Moment) -> list[Any]:
        """Returns the table row of an object."""
        own = iter(self.own_cells(obj, now))
        return [next(own) if column.cell is None else column.cell(obj, now) for column in self.columns]

    def definitions(self) -> list[Object]:
        """Returns the `columnDefinitions` of a Table."""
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
    """Returns the Containers and Images columns for a kind whose Pod spec is at the path `where`."""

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
    """Returns the AGE cell of an object."""
    return since(obj["metadata"].get("creationTimestamp"), now)


NAME = Column("Name", format="name", field="ObjectMeta.name", cell=lambda obj, _now: obj["metadata"]["name"])
AGE = Column("Age", field="ObjectMeta.creationTimestamp", cell=age_of)
CREATED_AT = AGE._replace(
    name="Created At", type="date", cell=lambda obj, _now: obj["metadata"].get("creationTimestamp")
)
CONTAINERS, IMAGES = containers()
# The default printer shows the creation time; the second one shows the age instead.
DEFAULT = Printer((NAME, CREATED_AT))
NAME_AND_AGE = Printer((NAME, AGE))


def class_name(*annotations: str) -> Column:
    """Returns a Name column that appends "(default)" if one of the annotations is "true"."""

    def cell(obj: Object, _now: Moment) -> str:
        given = obj["metadata"].get("annotations") or {}
        name: str = obj["metadata"]["name"]
        return f"{name} (default)" if any(given.get(key) == "true" for key in annotations) else name

    return NAME._replace(cell=cell)


def labels_text(labels: dict[str, str] | None) -> str:
    """Formats labels as `a=b,c=d`, sorted by key."""
    return ",".join(f"{key}={value}" for key, value in sorted((labels or {}).items())) or NONE


def spec_of(obj: Object) -> Object:
    """Returns the spec, or an empty dict."""
    spec: Object = obj.get("spec") or {}
    return spec


def status_of(obj: Object) -> Object:
    """Returns the status, or an empty dict."""
    status: Object = obj.get("status") or {}
    return status


@cache
def field_description(path: str) -> str:
    """Returns the schema's description of `Type.field`. Raises LookupError for an unknown field."""
    type_, _, field = path.partition(".")
    for package in PACKAGES:
        struct = f"{package}.{type_}"
        if is_struct(struct) and field in shown(struct):
            return descriptions().get(struct, {}).get(field, "")
    raise LookupError(f"the schema has no {path}")


def selector_text(selector: Object | None) -> str:
    """Formats a label selector, with `<none>` for an empty one and `<error>` for an invalid one."""
    try:
        return str(label_selector(selector or {})) or NONE
    except ValueError:
        return "<error>"


def list_with_more_string(values: list[str]) -> str:
    """Formats the first few values, followed by the number of the remaining ones."""
    more = len(values) - SHOWN_MAX
    text = ",".join(values[:SHOWN_MAX])
    return text + MORE.format(more) if more > 0 else text


def load_balancer_addresses(obj: Object) -> list[str]:
    """Returns the load balancer IPs or hostnames of a Service or an Ingress."""
    given = (status_of(obj).get("loadBalancer") or {}).get("ingress") or ()
    return sorted({item.get("ip") or item.get("hostname", "") for item in given} - {""})
