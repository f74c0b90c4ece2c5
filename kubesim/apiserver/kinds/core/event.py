"""Events: they can be created by an update, and expire after an hour.

Requests to events.k8s.io/v1 have stricter rules.
Left out: errors for that group say `reportingController` upstream, and `reportingComponent` here.
Upstream: pkg/registry/core/event, pkg/apis/core/validation/events.go, printEvent.
"""

from typing import Any, ClassVar

from kubesim.api.durations import since
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, each, invalid, required
from kubesim.api.validation.metadata import dns_subdomain, qualified_name
from kubesim.api.wire import Request
from kubesim.apiserver.defaulting import add_missing_fields
from kubesim.apiserver.kinds.columns import NAME, UNKNOWN, Column, Moment, Printer, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.sim import Clock

FIELD_LENGTH_MAX = 128
NOTE_LENGTH_MAX = 1024
# Through events.k8s.io/v1, only the series and the metadata can change.
IMMUTABLE_FIELDS = (
    "involvedObject", "reason", "message", "source", "firstTimestamp", "lastTimestamp", "count", "type", "eventTime",
    "action", "related", "reportingComponent", "reportingInstance",
)  # fmt: skip
STRUCTS = {"involvedObject": "ObjectReference", "related": "ObjectReference", "source": "EventSource"}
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

    def validate_client_write(self, request: Request, obj: Object, old: Object | None) -> list[FieldError]:
        """Limits the length of a note, and applies the stricter rules of events.k8s.io/v1."""
        problems = []
        if obj.get("eventTime") and len(obj.get("message", "").encode()) > NOTE_LENGTH_MAX:
            problems.append(invalid("message", "", f"can have at most {NOTE_LENGTH_MAX} characters"))
        if request.requested_resource is None:
            return problems
        return problems + (_validate_event_create(obj) if old is None else _validate_event_update(obj, old))


def _validate_event_create(event: Object) -> list[FieldError]:
    name = event["metadata"].get("name")
    problems = each("metadata.name", name, dns_subdomain(name)) if name else []
    problems += _validate_series(event.get("series"))
    if not event.get("eventTime"):
        problems.append(required("eventTime"))
    if event.get("type") not in ("Normal", "Warning"):
        problems.append(invalid("type", "", f"has invalid value: {event.get('type', '')}"))
    deprecated = ("firstTimestamp", "lastTimestamp", "count", "source")
    return problems + [invalid(field, "", "needs to be unset") for field in deprecated if event.get(field)]


def _validate_event_update(event: Object, old: Object) -> list[FieldError]:
    problems = [] if event.get("series") == old.get("series") else _validate_series(event.get("series"))
    for name in IMMUTABLE_FIELDS:
        value = event.get(name)
        if (value or None) != (old.get(name) or None):
            printed = internal_value(value, f"*core.v1.{STRUCTS[name]}") if name in STRUCTS else value
            problems.append(invalid(name, printed, IMMUTABLE))
    return problems


def _validate_series(series: Object | None) -> list[FieldError]:
    if series is None:
        return []
    problems = [invalid("series.count", "", "should be at least 2")] if series.get("count", 0) < 2 else []
    return problems if series.get("lastObservedTime") else [*problems, required("series.lastObservedTime")]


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
