"""Exponential backoff per key, with client-go's rules.

The delay doubles with each retry. It is reset if the next failure comes more than twice the maximum delay after the
last one.

Upstream: k8s.io/client-go/util/flowcontrol/backoff.go.
"""

import msgspec

from kubesim.sim import NANOSECONDS_PER_SECOND


class Entry(msgspec.Struct):
    """The current delay of a key, and the time of its last update."""

    delay_seconds: float
    updated_ns: int


class BackOff:
    """Delays from `initial_seconds`, doubling to `max_seconds`."""

    def __init__(self, initial_seconds: float = 10.0, max_seconds: float = 300.0) -> None:
        self._initial_seconds = initial_seconds
        self._max_seconds = max_seconds
        self._entries: dict[str, Entry] = {}

    def delay_seconds(self, key: str) -> float:
        """The current delay of `key`, or 0 if it has never failed."""
        entry = self._entries.get(key)
        return entry.delay_seconds if entry is not None else 0.0

    def remaining_ns(self, key: str, event_ns: int, now_ns: int) -> int:
        """The remaining delay, counted from an event such as a container exit. 0 means that a retry is allowed."""
        entry = self._entries.get(key)
        if entry is None or self._expired(entry, event_ns):
            return 0
        return max(0, event_ns + round(entry.delay_seconds * NANOSECONDS_PER_SECOND) - now_ns)

    def remaining_since_update_ns(self, key: str, now_ns: int) -> int:
        """The remaining delay, counted from the last attempt."""
        entry = self._entries.get(key)
        return self.remaining_ns(key, entry.updated_ns, now_ns) if entry is not None else 0

    def next(self, key: str, event_ns: int, now_ns: int) -> None:
        """Increases the delay of `key` after another attempt or failure."""
        entry = self._entries.get(key)
        if entry is None or self._expired(entry, event_ns):
            self._entries[key] = Entry(self._initial_seconds, now_ns)
        else:
            entry.delay_seconds = min(entry.delay_seconds * 2, self._max_seconds)
            entry.updated_ns = now_ns

    def drop_expired(self, key: str, now_ns: int) -> None:
        """Resets `key` if it has expired by now, as the kubelet's periodic cleanup does."""
        if key in self._entries and self._expired(self._entries[key], now_ns):
            del self._entries[key]

    def forget(self, prefix: str) -> None:
        """Drops all keys that start with `prefix`, such as those of a deleted Pod."""
        for key in [key for key in self._entries if key.startswith(prefix)]:
            del self._entries[key]

    def _expired(self, entry: Entry, event_ns: int) -> bool:
        return event_ns - entry.updated_ns > 2 * self._max_seconds * NANOSECONDS_PER_SECOND
