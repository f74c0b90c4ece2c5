"""Puts the student's store in the place of etcd. It implements the part of the etcd API that the API server uses."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cached_property

from kubesim.etcd import errors
from kubesim.etcd.messages import (
    Event,
    EventType,
    KeyValue,
    PutRequest,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
    WatchResponse,
)
from kubesim.labs import RuleViolationError, Run

from .checked import CheckedStore, Watch
from .model import CompactedError, ConflictError, Entry


class StoreClient:
    """The etcd client of the API servers. Like the real client, it waits for the store and resumes its watches."""

    def __init__(self, run: Run) -> None:
        self.watches: list[ResumingWatch] = []
        self._run = run
        self._is_up = asyncio.Event()
        self._is_up.set()
        self._delivers_events = True

    @cached_property
    def store(self) -> CheckedStore:
        """The student's store. It is created by the first request, when the cluster exists."""
        return CheckedStore(self._run, notes_calls=False, is_durable=True)

    @contextmanager
    def checking(self) -> Iterator[None]:
        """Ends the run at a violation, which the API server would otherwise report to its client as an error."""
        try:
            yield
        except RuleViolationError as violation:
            self._run.fail(violation)
            raise errors.StoppedError from None

    async def crash(self, seconds: float) -> None:
        """Stops the store, and restarts it from its disk."""
        self._is_up.clear()
        self.disconnect_watches()
        await asyncio.sleep(seconds)
        self.store.restart()
        self._is_up.set()
        self.resume_watches()

    def disconnect_watches(self) -> None:
        """Cancels the watches in the store. Reads and writes continue."""
        self._delivers_events = False
        for watch in self.watches:
            watch.disconnect()

    def resume_watches(self) -> None:
        """Starts each watch again after the last revision that it has seen."""
        self._delivers_events = True
        for watch in self.watches:
            watch.connect()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key with `get`, or a range with `list`."""
        await self._is_up.wait()
        with self.checking():
            return self._read(request)

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Each transaction of the API server is a compare-and-swap of one key, which reads the key if it fails."""
        [condition] = request.compare
        [operation] = request.success
        value = operation.value.decode() if isinstance(operation, PutRequest) else None
        await self._is_up.wait()
        with self.checking():
            try:
                revision = self.store.write(condition.key.decode(), value, int(condition.operand))
            except ConflictError:
                current = self._read(RangeRequest(condition.key))
                return TxnResponse(current.revision, succeeded=False, responses=(current,))
            return TxnResponse(revision or self.store.current_revision(), succeeded=True)

    def watch(self, request: WatchRequest) -> ResumingWatch:
        """Watches a prefix from a revision."""
        watch = ResumingWatch(self, request)
        self.watches.append(watch)
        if self._delivers_events:
            watch.connect()
        return watch

    async def lease_grant(self, ttl_seconds: int) -> int:
        """The store has no leases. They only delete Events after an hour, which is longer than any stage."""
        return ttl_seconds

    def _read(self, request: RangeRequest) -> RangeResponse:
        revision = self.store.current_revision()
        if request.revision > revision:
            raise errors.FutureRevisionError
        key = request.key.decode()
        if not request.range_end:
            entry = self.store.get(key)
            entries = [] if entry is None else [entry]
        else:
            end = request.range_end.decode()  # The prefix, with its last character incremented.
            try:
                listed = self.store.entries(end[:-1], request.revision or None)
            except CompactedError:
                raise errors.CompactedError from None
            entries = [entry for entry in listed if key <= entry.key < end]
        page = entries[: request.limit or None]
        return RangeResponse(revision, tuple(map(key_value, page)), more=len(page) < len(entries), count=len(entries))


class ResumingWatch:
    """An etcd watch, which outlives the watches in the store."""

    def __init__(self, client: StoreClient, request: WatchRequest) -> None:
        self._client = client
        self._request = request
        self._revision = request.start_revision - 1  # Every event up to this revision has been received.
        self._watch: Watch | None = None
        self._entries: list[Entry] = []
        self._wants_progress = False
        self._is_canceled = False
        self._changed = asyncio.Event()

    def connect(self) -> None:
        """Starts the watch in the store. If its revision has been compacted, the API server lists again."""
        with self._client.checking():
            try:
                self._watch = self._client.store.watch(self._request.key.decode(), self._revision, self._receive)
            except CompactedError:
                self._is_canceled = True
        if self._is_canceled or self._wants_progress:
            self._changed.set()

    def disconnect(self) -> None:
        """Cancels the watch in the store."""
        if self._watch is not None:
            with self._client.checking():
                self._revision = self._client.store.current_revision()
                self._client.store.cancel(self._watch)
            self._watch = None

    async def next(self) -> WatchResponse:
        """Waits for events, the requested progress notification or the end of the watch."""
        while not (self._entries or self._is_canceled or (self._wants_progress and self._watch is not None)):
            self._changed.clear()
            await self._changed.wait()
        with self._client.checking():
            if self._entries:
                entries = self._entries
                self._entries = []
                try:
                    return WatchResponse(entries[-1].revision, tuple(map(self._event, entries)))
                except CompactedError:
                    self._is_canceled = True
            if self._is_canceled:
                self.cancel()
                return WatchResponse(self._revision, canceled=True)
            self._wants_progress = False
            return WatchResponse(self._client.store.current_revision())

    async def push_to(self, _receive: Callable[[WatchResponse], None]) -> None:
        """Returns immediately, so that the caller uses `next`."""

    def request_progress(self) -> None:
        """Requests a response without events, which reports the store's revision."""
        self._wants_progress = True
        self._changed.set()

    def cancel(self) -> None:
        """Ends the watch."""
        self.disconnect()
        if self in self._client.watches:
            self._client.watches.remove(self)
        self._is_canceled = True
        self._changed.set()

    def _receive(self, entry: Entry) -> None:
        self._entries.append(entry)
        self._changed.set()

    def _event(self, entry: Entry) -> Event:
        before = self._client.store.entries(entry.key, entry.revision - 1) if self._request.prev_kv else []
        previous = next((key_value(each) for each in before if each.key == entry.key), None)
        return Event(EventType.DELETE if entry.value is None else EventType.PUT, key_value(entry), previous)


def key_value(entry: Entry) -> KeyValue:
    """Converts an entry. The API server reads neither the create revision nor the version."""
    return KeyValue(entry.key.encode(), (entry.value or "").encode(), 0, entry.revision, 0)
