"""One client's watch: its selectors and its buffer of events.

Events are relative to the watcher's selectors: an object that starts to match is reported as ADDED, and one that stops
matching as DELETED, even though both changes were updates.

A watcher whose client does not keep up is terminated when its buffer is full. The client then has to watch again from
the last resourceVersion that it saw.

Upstream: cacheWatcher in k8s.io/apiserver/pkg/storage/cacher.
"""

import asyncio
from collections.abc import Callable, Sequence

from kubesim.api.errors import ApiError
from kubesim.api.selection import Matches
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED, Receive, WatchEvent
from kubesim.apiserver.storage import at_revision
from kubesim.sim import Handover, SimLoop

BUFFER_EVENTS_MAX = 20_000


class Change:
    """One change in the watch cache, with the previous state of the object (upstream: watchCacheEvent)."""

    __slots__ = ("_deleted_event", "event", "previous", "receivers", "stored")

    def __init__(self, type_: str, stored: Stored, previous: Stored | None) -> None:
        self.stored = stored
        self.previous = previous
        self.event = WatchEvent(type_, stored)  # Shared by all watchers that see the change as it happened.
        self.receivers: list[Watcher] | None = None  # A list only while the dispatch is traced.
        self._deleted_event: WatchEvent | None = None

    def convert_to_watch_event(self, matches: Matches | None) -> WatchEvent | None:
        """Returns the event for a watcher with these selectors, or None if neither revision matches them."""
        if matches is None:
            return self.event
        old_matches = self.previous is not None and matches(self.previous.object)
        if self.event.type == DELETED:
            return self.event if old_matches else None
        if matches(self.stored.object):
            event_type = MODIFIED if old_matches else ADDED
            return self.event if event_type == self.event.type else WatchEvent(event_type, self.stored)
        return self._as_deleted() if old_matches else None

    def _as_deleted(self) -> WatchEvent:
        """The DELETED event for an object that stopped matching: its previous state, at the new revision."""
        if self._deleted_event is None:
            assert self.previous is not None, "only an existing object can stop matching"
            self._deleted_event = WatchEvent(DELETED, at_revision(self.previous, self.stored.revision))
        return self._deleted_event


class Watcher:
    """The `WatchStream` of one watch request. It has received all events up to `revision`."""

    __slots__ = (
        "_buffer",
        "_closed",
        "_error",
        "_handover",
        "_initial",
        "_on_close",
        "_waiter",
        "bookmarks",
        "client",
        "key",
        "matches",
        "namespace",
        "revision",
        "selector",
    )  # fmt: skip

    def __init__(
        self,
        matches: Matches | None,
        *,
        namespace: str = "",
        bookmarks: bool = False,
        on_close: Callable[[Watcher], None],
    ) -> None:
        self.matches = matches
        self.namespace = namespace
        self.bookmarks = bookmarks
        self.key: tuple[str, str] | None = None  # (field path, value), if the watch cache indexes it by a field.
        self.revision = 0
        self.client = ""  # The user agent, and what the request selects; both only for the trace.
        self.selector = ""
        self._initial: Sequence[WatchEvent] = ()  # The initial or missed events, delivered before the buffer.
        self._buffer: list[WatchEvent] = []
        self._waiter: asyncio.Future[None] | None = None
        self._handover: Handover | None = None
        self._on_close = on_close
        self._closed = False
        self._error: ApiError | None = None

    async def push_to(self, receive: Receive, may_push: Callable[[], bool]) -> None:
        """A faster alternative to `next`: calls `receive` with each batch, without waking the client's task.

        Returns when `may_push()` becomes false or the watch ends. The caller then continues with `next`.
        """

        def deliver() -> bool:
            if self._closed or not may_push():
                return False
            while self._buffer or self._initial:
                receive(self._take_batch())
            return True

        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "an apiserver lives on a SimLoop"
        if not deliver():
            return
        self._handover = Handover(loop, deliver)
        try:
            await self._handover.wait()
        finally:
            self._handover = None

    async def next(self) -> Sequence[WatchEvent]:
        """Waits for events and returns them as one batch. An empty batch means that the watch has ended."""
        while not (self._initial or self._buffer):
            if self._error is not None:
                error = self._error
                self._error = None
                raise error
            if self._closed:
                return ()
            self._waiter = asyncio.get_running_loop().create_future()
            try:
                await self._waiter
            finally:
                self._waiter = None
        return self._take_batch()

    def _take_batch(self) -> Sequence[WatchEvent]:
        """Removes and returns the initial events if there are any, otherwise the buffer."""
        if self._initial:
            events = self._initial
            self._initial = ()
        else:
            events = self._buffer
            self._buffer = []
        return events

    def close(self) -> None:
        """Ends the watch from the client's side, and discards undelivered events."""
        self._initial = ()
        self._buffer.clear()
        self.end()

    def offer(self, change: Change) -> None:
        """Delivers a change if it matches the watcher's selectors."""
        event = change.event if self.matches is None else change.convert_to_watch_event(self.matches)
        if event is not None:
            self.push(event)
            if change.receivers is not None:
                change.receivers.append(self)

    def push(self, event: WatchEvent) -> None:
        """Buffers an event and wakes the client. Terminates the watch if the buffer overflows."""
        if self._closed:
            return
        self._buffer.append(event)
        self.revision = event.stored.revision
        if len(self._buffer) > BUFFER_EVENTS_MAX:
            self.end()
        elif self._handover is not None:
            self._handover.wake()
        else:
            self._wake()

    def prepend_events(self, events: Sequence[WatchEvent]) -> None:
        """Sets the initial or missed events, which are delivered before any buffered ones."""
        if events:
            self._initial = events
            self._wake()

    def end(self, error: ApiError | None = None) -> None:
        """Ends the watch from the server's side. The client still gets the buffered events, and then `error`."""
        if self._closed:
            return
        self._closed = True
        self._error = error
        self._on_close(self)
        self._wake()

    def _wake(self) -> None:
        handover = self._handover
        if handover is not None:
            if self._closed:
                handover.end()
            elif self._initial or self._buffer:
                handover.wake()
        elif self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)
