"""Events: they can be created by an update, and expire after an hour.

Upstream: pkg/registry/core/event, printEvent.
"""

from __future__ import annotations

from typing import Any, ClassVar

from kubesim.api.durations import since
from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import add_missing_fields
from kubesim.apiserver.kinds.columns import NAME, UNKNOWN, Column, Moment, Printer, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy

_EVENT: Object = {
    "involvedObject": {},
    "source": {},
    "firstTimestamp": None,
    "lastTimestamp": None,
    "eventTime": None,
    "reportingComponent": "",
    "reportingInstance": "",
}


def default_event(obj: Object) -> Object:
    """Adds the fields that Go serializes even when they are empty."""
    return add_missing_fields(obj, _EVENT)


class EventStrategy(Strategy):
    """The strategy for Events."""

    allow_create_on_update: ClassVar[bool] = True
    lifetime_seconds: ClassVar[int | None] = 3600


def _cells(event: Object, now: Moment) -> list[Any]:
    first = _first_seen(event, now)
    last = since(event.get("lastTimestamp"), now) if event.get("lastTimestamp") else first
    count = event.get("count", 0)
    series = event.get("series")
    if series:
        count = series.get("count", 0)
        last = since(series.get("lastObservedTime"), now)
    elif count == 0:
        count = 1
    about = event.get("involvedObject") or {}
    kind = about.get("kind", "").lower()
    name = about.get("name", "")
    return [
        last,
        event.get("type", ""),
        event.get("reason", ""),
        f"{kind}/{name}" if name else kind,
        about.get("fieldPath", ""),
        _source(event),
        event.get("message", "").strip(),
        first,
        count,
    ]


def _first_seen(event: Object, now: Moment) -> str:
    if event.get("firstTimestamp"):
        return since(event["firstTimestamp"], now)
    return since(event.get("eventTime"), now) if event.get("eventTime") else UNKNOWN


def _source(event: Object) -> str:
    source = event.get("source") or {}
    component = source.get("component") or event.get("reportingComponent", "")
    host = source.get("host") or event.get("reportingInstance", "")
    return f"{component}, {host}" if host else component


EVENT = Kind(
    default_event,
    EventStrategy,
    Printer(
        (
            Column("Last Seen", field="Event.lastTimestamp"),
            Column("Type", field="Event.type"),
            Column("Reason", field="Event.reason"),
            Column("Object", field="Event.involvedObject"),
            wide("Subobject", field="Event.involvedObject"),
            wide("Source", field="Event.source"),
            Column("Message", field="Event.message"),
            wide("First Seen", field="Event.firstTimestamp"),
            wide("Count", field="Event.count"),
            NAME._replace(priority=1),
        ),
        _cells,
    ),
)
