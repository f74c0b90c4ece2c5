"""The watch cache of one resource: its current state, its recent changes, and its watchers.

Thousands of clients can watch a resource, but etcd sees only one watch for it. The cache applies etcd's events in order
to its state, keeps a window of recent changes for clients that reconnect, and dispatches each change to the watchers.
It lags slightly behind etcd, so a consistent read first gets etcd's current revision and then waits until the cache has
reached it.

In a cluster of 5,000 nodes, 5,000 kubelets each watch the Pods of their node. Testing every selector for every change
would be too slow, so `IndexedWatchers` groups the watchers by the value of an indexed field or by namespace.

A value that cannot be decoded is skipped. Upstream's cache stops until it is fixed, and lists of the resource fail.
Unlike upstream's, a bookmark has an empty `metadata.name`.

Left out: 429 responses during a relist, the last bookmark before a watch times out, and repeating an unchanged one.
Upstream: k8s.io/apiserver/pkg/storage/cacher.
"""

import asyncio
from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Protocol

from kubesim.api.errors import ServiceUnavailableError
from kubesim.api.resources import Resource
from kubesim.api.selection import field_reader
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, BOOKMARK, DELETED, MODIFIED, WatchEvent
from kubesim.apiserver.request_progress import REQUEST
from kubesim.apiserver.storage import CorruptObjectError, Storage
from kubesim.apiserver.watch_history import WatchHistory
from kubesim.apiserver.watcher import Change, Watcher
from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.messages import Event, EventType, RangeRequest, WatchRequest, WatchResponse, prefix_end
from kubesim.sim import Clock
from kubesim.sim.tasks import settle

WINDOW_CHANGES_MAX = 1024
INDEXED_OBJECTS_MIN = 200  # With fewer objects, a scan is cheaper than maintaining an index.
RETRY_SECONDS = 1.0
PROGRESS_REQUEST_SECONDS = 0.1


OnChange = Callable[[str, Stored | None], None]  # Called with a key and its new object, or None after a deletion.
Watchers = dict[Watcher, None]  # A dict, because the order of a set is not deterministic.


class WatchTracer(Protocol):
    """Records watches for the picture: a `RequestTracer`."""

    details: set[str]

    def dispatched(self, resource: Resource, change: Change, receivers: Iterable[Watcher]) -> None:
        """Notes the watchers that a change was sent to."""

    def watchers_changed(self, cache: WatchCache) -> None:
        """Notes that a watch has started or ended."""


class WatchCache:
    """The state of one resource, complete up to `revision`."""

    def __init__(self, resource: Resource, storage: Storage, etcd: EtcdClient, clock: Clock) -> None:
        self.resource = resource
        self.storage = storage
        self.revision = 0
        self.state: dict[str, Stored] = {}
        self.corrupt: dict[str, str] = {}  # The error for each key whose current value cannot be decoded.
        self.window: deque[Change] = deque(maxlen=WINDOW_CHANGES_MAX)
        self.window_start_revision = 0  # The window holds every change after this revision.
        self.history = WatchHistory()
        self.tracer: WatchTracer | None = None
        self._watchers = IndexedWatchers(resource.indexed_fields)
        self._keys: list[str] | None = []  # The sorted keys of `state`; None after an add or delete.
        self._lists: dict[str, list[Stored]] = {}  # The results of `ordered` by namespace, until the next change.
        self._fields: dict[str, FieldIndex] = {}  # By field path; built for the first list that selects on it.
        self._etcd = etcd
        self._clock = clock
        self._watch: Watch | None = None
        self._on_change: tuple[OnChange, ...] = ()
        self._on_fill: tuple[Callable[[], None], ...] = ()
        self._waiting: list[tuple[int, asyncio.Future[None]]] = []
        self._is_closed = False

    def subscribe(self, on_change: OnChange, on_fill: Callable[[], None] | None = None) -> None:
        """Registers `on_change` for every change, and `on_fill` for every relist that replaces `state`."""
        self._on_change += (on_change,)
        if on_fill is not None:
            self._on_fill += (on_fill,)

    async def list_and_watch(self) -> None:
        """Lists the resource from etcd, replaces the state, and starts watching etcd from that revision."""
        prefix = self.storage.prefix_bytes
        response = await self._etcd.range(RangeRequest(prefix, prefix_end(prefix)))
        self.state = {}
        self.corrupt = {}
        for kv in response.kvs:
            key = self.storage.key_of(kv.key)
            try:
                self.state[key] = self.storage.latest[key] = self.storage.to_stored(key, kv)
            except CorruptObjectError as error:
                self.corrupt[key] = error.message
        for key, stored in list(self.storage.latest.items()):
            if key not in self.state and stored.revision <= response.revision:
                del self.storage.latest[key]  # It was deleted while there was no watch.
        self._keys = list(self.state)
        self._fields.clear()
        self._lists.clear()
        for listener in self._on_fill:
            listener()
        self.revision = self.window_start_revision = response.revision
        self.window.clear()
        self.history = WatchHistory(response.revision)
        # Start right after the list's revision, so that a write between the two requests is seen exactly once.
        self._watch = self._etcd.watch(
            WatchRequest(prefix, prefix_end(prefix), start_revision=response.revision + 1, progress_notify=True)
        )

    async def run(self) -> None:
        """Processes etcd's watch until cancelled. If etcd ends the watch, terminates all watchers and relists."""
        while True:
            try:
                assert self._watch is not None, "list_and_watch() comes before run()"
                # Fast path: etcd calls `_process_response` directly, so this task is not woken for every write.
                # `push_to` returns when a response has to be read with `next`, such as the end of the watch.
                await self._watch.push_to(self._process_response)
                response = await self._watch.next()
                if not response.canceled and not response.compact_revision:
                    self._process_response(response)
                    continue
                if self._is_closed:
                    return
                self.terminate_all_watchers()  # Changes were missed, and a watch must never have a gap.
                await self.list_and_watch()
                self.terminate_all_watchers()  # Those that started during the list have the same gap.
            except EtcdError:
                await asyncio.sleep(RETRY_SECONDS)

    def send_bookmarks(self) -> None:
        """Sends a bookmark to watchers without recent events, so that they can resume from a recent revision."""
        for watcher in self._watchers:
            if watcher.bookmarks and watcher.revision < self.revision:
                watcher.push(self.bookmark())

    def bookmark(self, annotations: dict[str, str] | None = None) -> WatchEvent:
        """Returns a BOOKMARK event, which tells a client that it has seen everything up to the current revision."""
        metadata: dict[str, object] = {"name": "", "resourceVersion": str(self.revision)}
        if annotations:
            metadata["annotations"] = annotations
        obj = {"kind": self.resource.kind, "apiVersion": self.resource.api_version, "metadata": metadata}
        return WatchEvent(BOOKMARK, Stored(self.revision, obj))

    def ordered(self, namespace: str = "") -> Sequence[Stored]:
        """Returns the objects of a namespace ("" for all), sorted by key. The list is shared: do not modify it."""
        if (cached := self._lists.get(namespace)) is not None:
            return cached
        if self._keys is None:
            self._keys = sorted(self.state)
        keys = self._keys
        state = self.state
        if namespace and self.resource.namespaced:
            keys = keys[bisect_left(keys, f"{namespace}/") : bisect_left(keys, f"{namespace}0")]  # "0" sorts after "/".
        found = self._lists[namespace] = [state[key] for key in keys]
        return found

    def candidates(self, namespace: str, index_key: tuple[str, str] | None) -> Sequence[Stored]:
        """Like `ordered`, but may omit objects that do not match `index_key`, a (field path, value) pair.

        When a large cluster starts, every kubelet lists the Pods of its node. Without the index, that would take time
        proportional to nodes times Pods.
        """
        if index_key is None or len(self.state) < INDEXED_OBJECTS_MIN:
            return self.ordered(namespace)
        path, value = index_key
        if path not in self._fields:
            self._fields[path] = FieldIndex(path, self.state)
        found = [self.state[key] for key in sorted(self._fields[path].keys.get(value, ()))]
        return [each for each in found if each.namespace in ("", namespace)] if namespace else found

    async def wait_until_fresh(self, revision: int) -> None:
        """Waits until the cache has reached `revision`. Raises ServiceUnavailableError if it is closed first."""
        if self.revision >= revision:
            return
        self._check_open()
        waiter = asyncio.get_running_loop().create_future()
        self._waiting.append((revision, waiter))
        # The revision may belong to another resource, so no event may arrive. A progress notification will.
        with requesting_progress(self._request_progress):
            await waiter
        self._check_open()

    def _check_open(self) -> None:
        """Fails a request that was waiting for etcd when the server stopped."""
        if self._is_closed:
            raise ServiceUnavailableError(f"the watch cache of {self.resource.plural} has stopped")

    def _request_progress(self) -> None:
        if self._watch is not None:
            self._watch.request_progress()

    def get_all_events_since(self, revision: int) -> list[Change] | None:
        """Returns the changes after `revision`, or None if the window no longer contains all of them."""
        if revision < self.window_start_revision:
            return None
        changes = []
        for change in reversed(self.window):
            if change.stored.revision <= revision:
                break
            changes.append(change)
        changes.reverse()
        return changes

    def shorten_window(self, revision: int) -> None:
        """Frees the changes up to `revision`. A watch that starts before them is then served from etcd."""
        while self.window and self.window[0].stored.revision <= revision:
            self.window_start_revision = self.window.popleft().stored.revision

    def add(self, watcher: Watcher) -> None:
        """Adds a watcher, which gets the changes after `self.revision`."""
        self._check_open()
        watcher.revision = self.revision
        self._watchers.add(watcher)
        if self.tracer is not None:
            self.tracer.watchers_changed(self)

    def remove(self, watcher: Watcher) -> None:
        """Removes a watcher."""
        self._watchers.remove(watcher)
        if self.tracer is not None:
            self.tracer.watchers_changed(self)

    def watchers(self) -> Iterator[Watcher]:
        """Returns the watchers."""
        return iter(self._watchers)

    def watcher_count(self) -> int:
        """Returns the number of watchers."""
        return sum(1 for _ in self._watchers)

    def terminate_all_watchers(self) -> None:
        """Ends every watch. Clients then watch again from the last resourceVersion that they saw."""
        for watcher in list(self._watchers):
            watcher.end()

    def close(self) -> None:
        """Ends all client watches and the etcd watch, when the resource is no longer served."""
        self._is_closed = True
        for _, waiter in self._waiting:
            settle(waiter)
        self.terminate_all_watchers()
        if self._watch is not None:
            self._watch.cancel()

    def _process_response(self, response: WatchResponse) -> None:
        for event in response.events:
            self._process_event(event)
        if not response.events:  # A progress notification: this resource has not changed up to that revision.
            self.revision = max(self.revision, response.revision)
        if self._waiting:
            self._wake_waiters()

    def _wake_waiters(self) -> None:
        """Resumes the `wait_until_fresh` calls whose revision the cache has reached."""
        reached = [waiter for revision, waiter in self._waiting if revision <= self.revision]
        self._waiting = [(revision, waiter) for revision, waiter in self._waiting if revision > self.revision]
        for waiter in reached:
            settle(waiter)

    def _process_event(self, event: Event) -> None:
        """Applies one etcd event to the state, appends it to the window, and dispatches it."""
        key = self.storage.key_of(event.kv.key)
        previous = self.state.get(key)
        deleted = event.type is EventType.DELETE
        self.revision = event.kv.mod_revision
        stored = self._object_of(event, key, previous, deleted=deleted)
        if stored is None:
            return
        current = None if deleted else stored
        if deleted:
            self.state.pop(key, None)
            event_type = DELETED
        else:
            self.state[key] = stored
            event_type = ADDED if previous is None else MODIFIED
        self._update_list_indices(key, previous, current)

        change = Change(event_type, stored, previous)
        if len(self.window) == WINDOW_CHANGES_MAX:  # The append drops the oldest change.
            self.window_start_revision = self.window[0].stored.revision
        self.window.append(change)
        self.history.add(self.revision, self._clock.now())

        if self.tracer is not None and REQUEST in self.tracer.details:
            self._dispatch_traced(change, self.tracer)
        else:
            self._watchers.dispatch_event(change)
        for listener in self._on_change:
            listener(key, current)

    def _object_of(self, event: Event, key: str, previous: Stored | None, *, deleted: bool) -> Stored | None:
        """Returns the object of an event. A corrupt value has none, and is only noted in `corrupt`."""
        was_corrupt = self.corrupt.pop(key, None) is not None
        if was_corrupt and deleted and previous is None:
            return None  # No watcher has seen an object with this key.
        try:
            return self.storage.observe(key, event.kv, previous, deleted=deleted)
        except CorruptObjectError as error:
            self.corrupt[key] = error.message
            return None

    def _dispatch_traced(self, change: Change, tracer: WatchTracer) -> None:
        change.receivers = []
        self._watchers.dispatch_event(change)
        tracer.dispatched(self.resource, change, change.receivers)
        change.receivers = None  # The window must not keep closed watchers alive.

    def _update_list_indices(self, key: str, previous: Stored | None, current: Stored | None) -> None:
        """Updates or invalidates what is kept only to make lists fast."""
        self._lists.clear()
        if previous is None or current is None:
            self._keys = None
        if self._fields:
            for index in self._fields.values():
                index.replace(key, previous, current)


@contextmanager
def requesting_progress(request_progress: Callable[[], None]) -> Iterator[None]:
    """Requests progress notifications until the block ends. One is not enough, because a member can lag or fail."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def repeat() -> None:
        nonlocal timer
        request_progress()
        timer = loop.call_later(PROGRESS_REQUEST_SECONDS, repeat)

    request_progress()
    timer = loop.call_later(PROGRESS_REQUEST_SECONDS, repeat)
    try:
        yield
    finally:
        timer.cancel()


class FieldIndex:
    """An index of object keys by the value of one field."""

    def __init__(self, path: str, state: dict[str, Stored]) -> None:
        self._read = field_reader(path)
        self.keys: dict[str, set[str]] = {}  # Invariant: no set is empty. Callers sort the keys.
        for key, stored in state.items():
            self.replace(key, None, stored)

    def replace(self, key: str, old: Stored | None, new: Stored | None) -> None:
        """Updates the index for one change."""
        if old is not None:
            value = self._read(old.object)
            self.keys[value].remove(key)
            if not self.keys[value]:
                del self.keys[value]
        if new is not None:
            self.keys.setdefault(self._read(new.object), set()).add(key)


class IndexedWatchers:
    """The watchers of one resource, grouped so that a change is offered only to those that it can match."""

    def __init__(self, indexed_fields: tuple[str, ...]) -> None:
        self._all: Watchers = {}
        self._by_namespace: dict[str, Watchers] = {}
        self._by_field: dict[str, dict[str, Watchers]] = {path: {} for path in indexed_fields}
        self._readers = {path: field_reader(path) for path in indexed_fields}
        self._paths: tuple[str, ...] = ()  # The indexed fields that currently have watchers.

    def add(self, watcher: Watcher) -> None:
        """Adds a watcher."""
        self._group(watcher)[watcher] = None
        self._paths = tuple(path for path, values in self._by_field.items() if values)

    def remove(self, watcher: Watcher) -> None:
        """Removes a watcher."""
        group = self._group(watcher)
        group.pop(watcher, None)
        if not group:
            if watcher.key is not None:
                del self._by_field[watcher.key[0]][watcher.key[1]]
            elif watcher.namespace:
                del self._by_namespace[watcher.namespace]
        self._paths = tuple(path for path, values in self._by_field.items() if values)

    def dispatch_event(self, change: Change) -> None:
        """Offers a change to the unfiltered watchers, those of its namespace, and those of its field values."""
        # Iterate over copies, because a watcher whose buffer overflows removes itself from its group.
        for watcher in list(self._all):
            watcher.offer(change)
        if self._by_namespace and (group := self._by_namespace.get(change.stored.namespace)):
            for watcher in list(group):
                watcher.offer(change)
        for path in self._paths:
            values = self._by_field[path]
            read = self._readers[path]
            value = read(change.stored.object)
            before = value if change.previous is None else read(change.previous.object)
            for watcher in list(values.get(value, ())):
                watcher.offer(change)
            if before != value:  # The object no longer matches the watchers of the old value: they get DELETED.
                for watcher in list(values.get(before, ())):
                    watcher.offer(change)

    def __iter__(self) -> Iterator[Watcher]:
        yield from list(self._all)
        for group in list(self._by_namespace.values()):
            yield from list(group)
        for values in self._by_field.values():
            for group in list(values.values()):
                yield from list(group)

    def _group(self, watcher: Watcher) -> Watchers:
        if watcher.key is not None:
            path, value = watcher.key
            return self._by_field[path].setdefault(value, {})
        if watcher.namespace:
            return self._by_namespace.setdefault(watcher.namespace, {})
        return self._all
