"""Watches: every change to a range of keys from a revision on, in order and exactly once.

A watcher is *synced* when it has caught up with the store's revision. Each commit then appends its events directly to
the watcher's buffer. A watcher that starts at an earlier revision is *unsynced*, and catches up from the store's
history.

A slow reader never blocks a write. When a buffer reaches EVENTS_MAX, the watcher becomes unsynced and continues from
the history after its reader has drained the buffer. If that part of the history has been compacted, the watch is
canceled and reports the compacted revision. The client must then list again.

The events of one revision are never split across two responses.

This module does no I/O: a watcher has a buffer and a `wake` callback. `MemberWatch` in member.py does the waiting.

Upstream: server/storage/mvcc/watchable_store.go, server/etcdserver/api/v3rpc/watch.go (previous values).
"""

from collections.abc import Callable

from kubesim.etcd.messages import Event, EventType, WatchRequest, WatchResponse
from kubesim.etcd.store import MvccStore
from kubesim.etcd.tree_index import FROM_KEY
from kubesim.etcd.watcher_group import WatcherGroup

EVENTS_MAX = 1024  # Per buffer and per response. It is exceeded only to keep a revision complete.

# Aliases for the catch-up loop, because looking up an Enum member is slow.
_PUT = EventType.PUT
_DELETE = EventType.DELETE


class Watcher:
    """The store's side of a watch: its key range, its position in the history and its unread events."""

    __slots__ = (
        "buffer",
        "canceled",
        "compacted_revision",
        "filters",
        "key",
        "next_revision",
        "prev_kv",
        "progress_requested",
        "range_end",
        "sent_since_tick",
        "start_revision",
        "synced",
        "wake",
    )

    def __init__(self, request: WatchRequest, next_revision: int, wake: Callable[[], None] | None = None) -> None:
        self.key = request.key or FROM_KEY  # An empty key means the smallest key, a zero byte.
        self.range_end = request.range_end
        self.prev_kv = request.prev_kv
        self.filters = request.filters
        self.start_revision = request.start_revision
        self.next_revision = next_revision  # Earlier events are skipped. An unsynced watcher resumes here.
        self.synced = False  # Invariant: true if and only if the watcher is in WatchableStore._synced.
        self.canceled = False
        self.compacted_revision = 0
        self.progress_requested = False
        self.sent_since_tick = False
        self.buffer: list[Event] = []
        self.wake = wake  # Called when `WatchableStore.take` has something to return.

    def send(self, event: Event) -> None:
        """Appends an event to the buffer and wakes the reader, unless the event is filtered out."""
        if event.type in self.filters:
            return
        if event.prev_kv is not None and not self.prev_kv:
            event = Event(event.type, event.kv)
        self.buffer.append(event)
        self.wake_reader()

    def wake_reader(self) -> None:
        """Notifies the reader that there is something to read."""
        if self.wake is not None:
            self.wake()


class WatchableStore:
    """Adds watches to an MvccStore, by observing its commits."""

    def __init__(self, store: MvccStore) -> None:
        self._store = store
        self._synced: WatcherGroup[Watcher] = WatcherGroup()
        store.observe(self._notify)

    def watch(self, request: WatchRequest, wake: Callable[[], None] | None = None) -> Watcher:
        """Starts a watch. A start_revision of 0 means the next revision, and a future one is waited for.

        `wake` is called when `take` has something to return.
        """
        start = request.start_revision or self._store.revision + 1
        watcher = Watcher(request, start, wake)
        if watcher.range_end not in (b"", FROM_KEY) and watcher.range_end <= watcher.key:
            watcher.canceled = True  # etcd rejects an empty range.
        elif start > self._store.revision:
            self._mark_synced(watcher)
        else:
            self._sync_watcher(watcher)
        return watcher

    def take(self, watcher: Watcher) -> WatchResponse | None:
        """Returns the watcher's next response, or None if there is nothing to report yet."""
        if watcher.buffer:
            return self._take_events(watcher)
        revision = self._store.revision
        if watcher.canceled:
            return WatchResponse(revision, compact_revision=watcher.compacted_revision, canceled=True)
        if watcher.progress_requested:
            watcher.progress_requested = False
            return WatchResponse(revision)
        return None

    def request_progress(self, watcher: Watcher) -> None:
        """Requests a progress notification, which is sent after all pending events.

        As upstream, the request is ignored while the watch waits for a future revision.
        """
        if not watcher.canceled and watcher.start_revision <= self._store.revision:
            watcher.progress_requested = True
            watcher.wake_reader()

    def tick(self, watcher: Watcher) -> None:
        """Requests the periodic progress notification, unless events were sent during the last interval."""
        if not watcher.sent_since_tick:
            self.request_progress(watcher)
        watcher.sent_since_tick = False

    def cancel(self, watcher: Watcher) -> None:
        """Cancels a watch and discards its unread events."""
        if not watcher.canceled:
            watcher.buffer = []
            self._end(watcher)

    def _notify(self, revision: int, events: list[Event]) -> None:
        """Sends the events of a new revision to the synced watchers of their keys."""
        slow: dict[Watcher, None] = {}
        for event in events:
            for watcher in self._synced.watchers_of(event.kv.key):
                if revision >= watcher.next_revision:
                    watcher.send(event)
                    if len(watcher.buffer) >= EVENTS_MAX:
                        slow[watcher] = None
        for watcher in slow:  # After the loop above, so that no revision is split.
            self._mark_unsynced(watcher, revision + 1)

    def _take_events(self, watcher: Watcher) -> WatchResponse:
        events = tuple(watcher.buffer)
        watcher.buffer = []
        watcher.sent_since_tick = True
        revision = self._store.revision
        if not watcher.synced and not watcher.canceled:
            revision = watcher.next_revision - 1  # The response is complete only up to here.
            self._sync_watcher(watcher)
        return WatchResponse(revision, events)

    def _sync_watcher(self, watcher: Watcher) -> None:
        """Fills the buffer from the history. The watcher becomes synced if it reaches the current revision."""
        store = self._store
        reached = watcher.next_revision - 1
        if not store.has_history(watcher.next_revision):
            # A negative revision fails even before the first compaction, when etcd reports -1.
            watcher.compacted_revision = max(store.compacted_revision, watcher.next_revision + 1) or -1
            self._end(watcher)
            return
        for kv in store.history(watcher.key, watcher.range_end, watcher.next_revision):
            if kv.mod_revision > reached:  # Stop only between revisions, never inside one.
                if len(watcher.buffer) >= EVENTS_MAX:
                    watcher.next_revision = kv.mod_revision
                    return
                reached = kv.mod_revision
            prev_kv = store.previous_value(kv) if watcher.prev_kv else None
            watcher.send(Event(_PUT if kv.version else _DELETE, kv, prev_kv))
        watcher.next_revision = store.revision + 1
        self._mark_synced(watcher)

    def _mark_synced(self, watcher: Watcher) -> None:
        watcher.synced = True
        self._synced.add(watcher, watcher.key, watcher.range_end)

    def _mark_unsynced(self, watcher: Watcher, next_revision: int) -> None:
        watcher.synced = False
        watcher.next_revision = next_revision
        self._synced.remove(watcher, watcher.key, watcher.range_end)

    def _end(self, watcher: Watcher) -> None:
        if watcher.synced:
            self._mark_unsynced(watcher, watcher.next_revision)
        watcher.canceled = True
        watcher.wake_reader()
