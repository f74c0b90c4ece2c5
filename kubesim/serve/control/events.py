"""Control API: lists the Events of one object, like `kubectl describe`.

POST events {"kind": "Pod", "namespace": …, "name": …}
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

EVENTS_MAX = 50  # Only the newest are returned.


def events_about(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """The events of one object, the oldest first."""
    wanted = tuple(str(body.get(field) or "") for field in ("kind", "namespace", "name"))
    found = [stored.object for stored in cluster.observer.latest.get("Event", {}).values()]
    about = sorted(
        (event_in_short(event) for event in found if regarding(event) == wanted), key=lambda row: row["date"]
    )
    return {"events": about[-EVENTS_MAX:]}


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
