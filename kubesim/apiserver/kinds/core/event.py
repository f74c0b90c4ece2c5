"""Events: they can be created by an update, and expire after an hour.

Left out: the stricter rules for requests to events.k8s.io/v1, and the length limit of a note.
Upstream: pkg/registry/core/event, pkg/apis/core/validation/events.go, printEvent.
"""

from __future__ import annotations

from typing import Any, ClassVar

from kubesim.api.durations import since
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, invalid, required
from kubesim.api.validation.metadata import qualified_name
from kubesim.apiserver.defaulting import add_missing_fields
from kubesim.apiserver.kinds.columns import NAME, UNKNOWN, Column, Moment, Printer, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.sim import Clock

FIELD_LENGTH_MAX = 128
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
    validates_metadata: ClassVar[bool] = False
    lifetime_seconds: ClassVar[int | None] = 3600

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """Ignores the propagation policy: the garbage collector does not watch Events, so its finalizer would stay."""
        background = DeleteOptions(propagation_policy="Background", preconditions=options.preconditions)
        return super().plan_deletion(obj, background, clock)

    def validate(self, obj: Object) -> list[FieldError]:
        """An Event must be in the namespace of its object. One with an `eventTime` must also name its reporter."""
        namespace = obj["metadata"].get("namespace")
        involved = (obj.get("involvedObject") or {}).get("namespace") or ""
        if obj.get("eventTime"):
            matches = bool(involved) or namespace in ("default", "kube-system")
        else:
            matches = namespace == (involved or "default")
        problems = [] if matches else [invalid("involvedObject.namespace", involved, "does not match event.namespace")]
        return problems + _validate_reporter(obj) if obj.get("eventTime") else problems


def _validate_reporter(event: Object) -> list[FieldError]:
    component = event.get("reportingComponent") or ""
    problems = [] if component else [required("reportingComponent")]
    problems += each("reportingComponent", component, qualified_name(component))
    for name in ("reportingInstance", "action", "reason"):
        if not event.get(name):
            problems.append(required(name))
        elif len(event[name]) > FIELD_LENGTH_MAX:
            problems.append(invalid(name, "", f"can have at most {FIELD_LENGTH_MAX} characters"))
    return problems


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
