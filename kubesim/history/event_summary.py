"""Reads the object and the main fields of an Event."""

from kubesim.api.stored import Object


def regarding(event: Object) -> tuple[str, ...]:
    """The kind, namespace and name of an Event's object. Nodes have no namespace."""
    about = event.get("involvedObject") or {}
    return tuple(str(about.get(field) or "") for field in ("kind", "namespace", "name"))


def event_in_short(event: Object) -> Object:
    """An Event's last time, count and message."""
    series = event.get("series") or {}
    date = series.get("lastObservedTime") or event.get("lastTimestamp") or event.get("eventTime")
    by = (event.get("source") or {}).get("component") or event.get("reportingComponent") or ""
    return {
        "date": date or event["metadata"].get("creationTimestamp", ""),
        "type": event.get("type", ""),
        "reason": event.get("reason", ""),
        "message": event.get("message", ""),
        "count": series.get("count") or event.get("count") or 1,
        "by": by,
    }
