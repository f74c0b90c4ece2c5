"""Control API: lists the Events of an object by its name, like `kubectl events --for`.

POST events {"kind": "Pod", "namespace": …, "name": …}, and optionally a position (`position.py`)
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.cluster import SimCluster
from kubesim.history.event_summary import event_in_short, regarding
from kubesim.history.narration.events import name_of
from kubesim.serve.control.position import history_at
from kubesim.why import History

EVENTS_MAX = 50  # Only the newest are returned.


def events_about(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """The events of one object, the oldest first."""
    wanted = tuple(str(body.get(field) or "") for field in ("kind", "namespace", "name"))
    if "seconds" in body:
        kind, namespace, name = wanted
        found = _earlier_events(history_at(cluster, body), name_of(kind, name, namespace))
    else:
        found = [stored.object for stored in cluster.observer.latest.get("Event", {}).values()]
    about = sorted(
        (event_in_short(event) for event in found if regarding(event) == wanted), key=lambda row: row["date"]
    )
    return {"events": about[-EVENTS_MAX:]}


def _earlier_events(past: History, key: str) -> list[Object]:
    latest = {write.change.new.key: write.change for write in reversed(list(past.events(key)))}
    return [change.object for change in latest.values() if change.verb != DELETED]
