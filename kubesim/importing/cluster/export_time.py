"""Estimates when the objects of a cluster were exported. The result does not depend on when they are imported."""

from collections.abc import Iterable, Iterator

from kubesim.api.stored import Object
from kubesim.sim.clock import parse_timestamp_ns

TIME_FIELDS = ("lastHeartbeatTime", "lastTransitionTime", "lastUpdateTime")


def export_time_ns(objects: Iterable[Object]) -> int:
    """The newest past time in the objects; 0 if they have none. A kubelet updates its Node every five minutes."""
    return max(map(time_ns, _timestamps(objects)), default=0)


def time_ns(timestamp: object) -> int:
    """The nanoseconds since 1970; 0 for a missing or invalid time."""
    try:
        return parse_timestamp_ns(str(timestamp))
    except ValueError:
        return 0


def _timestamps(objects: Iterable[Object]) -> Iterator[object]:
    for obj in objects:
        conditions = (obj.get("status") or {}).get("conditions") or ()
        yield from filter(None, (obj["metadata"].get("creationTimestamp"), obj.get("lastTimestamp")))
        yield from (entry[name] for entry in conditions for name in TIME_FIELDS if entry.get(name))
