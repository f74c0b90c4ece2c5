"""Alarms: NOSPACE blocks new data and CORRUPT blocks all writes, until an administrator disarms them.

In a simulated multi-member cluster, NOSPACE is the `fill` fault, and disarming the alarm ends that fault.

Upstream: server/etcdserver/api/v3alarm.
"""

from kubesim.etcd.cluster import Cluster
from kubesim.etcd.errors import NoSpaceError
from kubesim.etcd.grpc.errors import CORRUPT

ANY, NO_SPACE, DAMAGED = range(3)
NAMES = ("NONE", "NOSPACE", "CORRUPT")

Alarm = tuple[int, int]  # The member's index and the alarm type.


class Alarms:
    """The alarms of all members. An alarm on one member applies to the whole cluster."""

    def __init__(self, cluster: Cluster | None = None) -> None:
        self._cluster = cluster
        self._raised: set[Alarm] = set()

    def active(self, kind: int = ANY) -> list[Alarm]:
        """The active alarms of a type."""
        full: set[Alarm] = set()
        if self._cluster is not None:
            full = {(n, NO_SPACE) for n, name in enumerate(self._cluster.names) if self._cluster.disks[name].is_full}
        return sorted(alarm for alarm in self._raised | full if kind in (ANY, alarm[1]))

    def set(self, alarm: Alarm, *, is_on: bool) -> None:
        """Raises or disarms an alarm."""
        if self._cluster is not None and alarm[1] == NO_SPACE:
            self._cluster.set_alarm(self._cluster.names[alarm[0]], is_on=is_on)
        elif is_on:
            self._raised.add(alarm)
        else:
            self._raised.discard(alarm)

    def check_write(self, *, needs_space: bool) -> None:
        """Raises an error if an alarm blocks a write. `needs_space` is true if the write stores new data."""
        kinds = {kind for _, kind in self.active()}
        if DAMAGED in kinds:
            raise CORRUPT
        if needs_space and NO_SPACE in kinds:
            raise NoSpaceError
