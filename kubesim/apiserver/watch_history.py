"""Which resourceVersions a real API server's watch cache could still serve. An older watch gets 410 Gone.

A real cache has a ring buffer of 100 changes. A full buffer doubles while all its changes are younger than 75 s, and
halves again when the writes slow down. kubesim keeps more changes for its own components, so this only counts them.

Upstream: watch_cache_history.go in k8s.io/apiserver/pkg/storage/cacher.
"""

from collections import deque

CAPACITY_MIN = 100
CAPACITY_MAX = 102_400
FRESH_SECONDS = 75


class WatchHistory:
    """The changes since a cache has listed its resource at `revision`."""

    def __init__(self, revision: int = 0) -> None:
        self.oldest_revision = revision  # A watch can start at this revision or a later one.
        self._capacity = CAPACITY_MIN
        self._revisions: deque[int] = deque()
        self._times: deque[float] = deque()

    def add(self, revision: int, now: float) -> None:
        """Notes a change, and forgets the oldest ones if the buffer is full."""
        if len(self._revisions) == self._capacity:
            self._resize(now)
            while len(self._revisions) >= self._capacity:
                self._revisions.popleft()
                self._times.popleft()
                self.oldest_revision = self._revisions[0] - 1
        self._revisions.append(revision)
        self._times.append(now)

    def _resize(self, now: float) -> None:
        if now - self._times[0] < FRESH_SECONDS:
            self._capacity = min(self._capacity * 2, CAPACITY_MAX)
        elif now - self._times[-(self._capacity // 4)] > FRESH_SECONDS:
            self._capacity = max(self._capacity // 2, CAPACITY_MIN)
