"""Building blocks for describers: attribute access with Go's zero values, and lines that many kinds share.

A describer is a pure function that yields lines. A tab ends a cell, and cells are aligned at the end. Spaces before a
tab, and underlines that are longer than their heading, match the real kubectl and affect column widths.

Upstream: k8s.io/kubectl/pkg/describe.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, tzinfo
from email.utils import format_datetime
from typing import Any

import msgspec

from kubesim.api.durations import since
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object

Lines = Iterator[str]
NONE = "<none>"
UNSET = "<unset>"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
ANNOTATION_BYTES_MAX = 140


class Fields:
    """An object whose fields are attributes, with their JSON names: `pod.spec.nodeName`.

    A missing field acts like Go's zero value: it is false, has no items, and prints as "", or as 0 with `:d`.
    """

    __slots__ = ("plain",)

    def __init__(self, plain: Object) -> None:
        self.plain = plain

    def __getattr__(self, name: str) -> Any:
        value = self.plain.get(name)
        if isinstance(value, list):
            return [Fields(each) if isinstance(each, dict) else each for each in value]
        return Fields(value or {}) if value is None or isinstance(value, dict) else value

    def get(self, name: str, otherwise: Any = UNSET) -> Any:
        """Reads a field for which missing and zero mean different things."""
        return self.__getattr__(name) if name in self else otherwise

    def pairs(self) -> list[tuple[str, Any]]:
        """The entries of a map, sorted by key."""
        return sorted(self.plain.items())

    def __contains__(self, name: str) -> bool:
        return self.plain.get(name) is not None

    def __iter__(self) -> Iterator[str]:
        return iter(self.plain)

    def __len__(self) -> int:
        return len(self.plain)

    def __format__(self, form: str) -> str:
        return "0" if form == "d" else ""

    def __str__(self) -> str:
        return ""


class Context(msgspec.Struct, frozen=True):
    """The information that a describer needs besides its object."""

    now_ns: int
    related: Mapping[str, list[Fields]] = {}  # By plural: the Pods of a node, the slices of a Service, …
    refused: Mapping[str, str] = {}  # By plural: why they could not be read.
    zone: tzinfo | None = UTC  # None means the local time zone.

    def age(self, timestamp: str) -> str:
        """`5m3s`"""
        return since(str(timestamp), self.now_ns)

    def date(self, timestamp: str) -> str:
        """`Sat, 13 Jan 2024 09:00:00 +0000`"""
        if not timestamp:
            return "Mon, 01 Jan 0001 00:00:00 +0000"
        return format_datetime(datetime.fromisoformat(timestamp).astimezone(self.zone))


def names(obj: Fields) -> Lines:
    """The name, and the namespace if it has one."""
    yield f"Name:\t{obj.metadata.name}"
    yield from given(obj.metadata, namespace="Namespace")


def labels_and_annotations(obj: Fields) -> Lines:
    """The lines for labels and annotations."""
    yield labels("Labels", obj.metadata.labels)
    yield annotation_lines("Annotations", obj.metadata.annotations)


def head(obj: Fields) -> Lines:
    """The first lines of most descriptions."""
    yield from names(obj)
    yield from labels_and_annotations(obj)


def given(obj: Fields, **titles: str) -> Lines:
    """A line for each of these fields that is set: `given(spec, priority="Priority")`."""
    for name, title in titles.items():
        value = obj.get(name, "")
        if value not in ("", []):
            text = ",".join(value) if isinstance(value, list) else go_bool(value) if isinstance(value, bool) else value
            yield f"{title}:\t{text}"


def indented(lines: Iterable[str], by: str = "  ") -> Lines:
    """Indents lines. As upstream, text after a newline inside a value is not indented."""
    return (by + line for line in lines)


def section(title: str, lines: Iterable[str]) -> Lines:
    """A title with lines below it; nothing without lines."""
    if below := list(indented(lines)):
        yield f"{title}:"
        yield from below


def column(title: str, values: Iterable[str], below: str = "") -> str:
    """A title followed by its values, one per line."""
    return f"{title}:\t" + f"\n{below}\t".join(list(values) or [NONE])


def heading(*titles: str) -> Lines:
    """The underlined header of a table."""
    yield "\t".join(titles)
    yield "\t".join("-" * len(title) for title in titles)


def labels(title: str, pairs: Fields) -> str:
    """Labels as `key=value`, one per line."""
    return column(title, (f"{key}={value}" for key, value in pairs.pairs()))


def labels_in_line(pairs: Fields) -> str:
    """`a=b,c=d`"""
    return ",".join(sorted(f"{key}={value}" for key, value in pairs.pairs())) or NONE


def annotation_lines(title: str, pairs: Fields) -> str:
    """Annotations as `key: value`. A long value goes below its key and is truncated."""
    shown = []
    for key, whole in pairs.pairs():
        if key == LAST_APPLIED:
            continue
        value = whole.removesuffix("\n")
        if "\n" in value or len(f"{key}: {value}".encode()) > ANNOTATION_BYTES_MAX:
            shown += [f"{key}:", *indented(truncate(line, ANNOTATION_BYTES_MAX - 2) for line in value.split("\n"))]
        else:
            shown.append(f"{key}: {value}")
    return column(title, shown)


def truncate(text: str, bytes_max: int) -> str:
    """Truncates a long text with an ellipsis."""
    data = text.encode()
    return text if len(data) <= bytes_max else f"{data[:bytes_max].decode(errors='replace')}..."


def selector(of: Fields, empty: str = NONE) -> str:
    """A label selector as `-l` takes it."""
    try:
        return str(label_selector(of.plain)) or empty
    except ValueError:
        return "<error>"


def controller(obj: Fields) -> Fields:
    """The owner reference of the object's controller."""
    return next((owner for owner in obj.metadata.ownerReferences if owner.controller), Fields({}))


def controlled_by(obj: Fields) -> Lines:
    """`Controlled By:  ReplicaSet/web-5d78`"""
    if owner := controller(obj):
        yield f"Controlled By:\t{owner.kind}/{owner.name}"


def phase(obj: Fields, context: Context) -> str:
    """The phase, or how long the object has been terminating."""
    deleted = obj.metadata.deletionTimestamp
    return f"Terminating (lasts {context.age(deleted)})" if deleted else str(obj.status.phase)


def dated_conditions(obj: Fields, context: Context) -> Lines:
    """Conditions with the date of their last change."""
    if obj.status.conditions:
        yield from section("Conditions", heading("Type", "Status", "LastTransitionTime", "Reason", "Message"))
    for each in obj.status.conditions:
        yield f"  {each.type}\t{each.status}\t{context.date(each.lastTransitionTime)}\t{each.reason}\t{each.message}"


def probed_conditions(obj: Fields, context: Context, probe: str) -> Lines:
    """Conditions with a probe or heartbeat time; `probe` is the name of that field."""
    if obj.status.conditions:
        yield f"Conditions:\n  Type\tStatus\tL{probe[1:]}\tLastTransitionTime\tReason\tMessage"
        yield "  ----\t------\t-----------------\t------------------\t------\t-------"
    for each in obj.status.conditions:
        dates = f"{context.date(getattr(each, probe))} \t{context.date(each.lastTransitionTime)}"
        yield f"  {each.type} \t{each.status} \t{dates} \t{each.reason} \t{each.message}"


def typed_reference(title: str, reference: Fields) -> Lines:
    """A reference to an object of any API group."""
    return section(title, given(reference, apiGroup="APIGroup", kind="Kind", name="Name"))


def amounts(title: str, quantities: Fields) -> Lines:
    """A resource list, such as requests, limits or capacity."""
    return section(title, (f"{name}:\t{quantity}" for name, quantity in quantities.pairs()))


def events(found: list[Fields], context: Context) -> Lines:
    """The events of an object, oldest first."""
    if not found:
        yield f"Events:\t{NONE}"
        return
    yield "Events:\n  Type\tReason\tAge\tFrom\tMessage\n  ----\t------\t----\t----\t-------"
    for event in sorted(found, key=lambda event: str(event.lastTimestamp)):
        source = event.source.component or event.reportingComponent
        part = event.involvedObject.fieldPath
        message = (f"{part}: " if part else "") + str(event.message).strip()
        yield f"  {event.type}\t{event.reason}\t{interval(event, context)}\t{source}\t{message}"


def interval(event: Fields, context: Context) -> str:
    """When an event was seen: `12s (x5 over 3m)`."""
    first = context.age(event.eventTime or event.firstTimestamp)
    if "series" in event:
        return f"{context.age(event.series.lastObservedTime)} (x{event.series.count:d} over {first})"
    if event.get("count", 0) > 1:
        return f"{context.age(event.lastTimestamp)} (x{event.count} over {first})"
    return first


def go_bool(value: object) -> str:
    """A boolean as Go prints it."""
    return "true" if value else "false"


def bracketed(values: Iterable[str]) -> str:
    """A list as Go prints it."""
    return f"[{' '.join(values)}]"


def host_and_port(host: str, port: object) -> str:
    """An IPv6 address gets brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
