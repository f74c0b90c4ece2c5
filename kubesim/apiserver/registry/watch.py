"""Starts a watch, and finds the events that the client has missed.

Without a resourceVersion, or with "0", the watch starts with a synthetic ADDED event for every existing object, unless
sendInitialEvents is false. With a resourceVersion, it starts with the changes since then. If the watch cache no
longer has them all, the client gets 410 Gone and has to relist.

Events have no watch cache upstream, so their changes come from etcd's history until it is compacted. Unlike upstream,
the same holds for the watches of built-in components.

Upstream: Watch in k8s.io/apiserver/pkg/storage/cacher.
"""

import asyncio
from collections.abc import Sequence
from typing import overload

from kubesim.api.errors import ApiError, ExpiredError, invalid
from kubesim.api.resources import EVENTS, LEASES, NODES
from kubesim.api.selection import SelectionPredicate
from kubesim.api.stored import Stored
from kubesim.api.validation.field import forbidden, not_supported
from kubesim.api.wire import ADDED, DELETED, MODIFIED, Options, WatchEvent
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.get import (
    LIST_OPTIONS,
    MATCH,
    NOT_OLDER_THAN,
    parse_resource_version,
    too_large_resource_version_error,
    wait_until_fresh,
)
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.storage import CorruptObjectError, Storage, at_revision
from kubesim.apiserver.watch_cache import requesting_progress
from kubesim.apiserver.watcher import Change, Watcher
from kubesim.etcd.client import EtcdClient
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.messages import Event, EventType, WatchRequest, prefix_end

INITIAL_EVENTS_END = {"k8s.io/initial-events-end": "true"}


async def watch(registry: Registry, context: RequestContext, etcd: EtcdClient) -> Watcher:
    """Creates a watcher and registers it with the watch cache."""
    options = context.request.options
    cache = registry.cache
    selection = SelectionPredicate(
        registry.resource, context.request.namespace, options, registry.strategy.field_label_error
    )
    _validate_options(options)
    version = parse_resource_version(options.resource_version)
    sees_heartbeats = registry.resource in (LEASES, NODES) and not context.request.is_from_built_in
    allow_skips = None
    if sees_heartbeats:
        allow_skips = context.sim.loop.idle.prevent_skips(subject=f"a client's watch on {registry.resource.plural}")

    def on_close(closed: Watcher) -> None:
        cache.remove(closed)
        if allow_skips is not None:
            allow_skips()

    watcher = Watcher(
        selection.matches_with_namespace(),
        namespace=selection.namespace,
        bookmarks=options.allow_watch_bookmarks,
        on_close=on_close,
    )
    watcher.key = selection.index_key
    watcher.client = context.by
    in_namespace = selection.namespace and f"namespace {selection.namespace}"
    watcher.selector = ", ".join(filter(None, (in_namespace, options.field_selector, options.label_selector)))
    try:
        if version and not options.send_initial_events:
            _check_not_expired(registry, context, version)
            await _resume(registry, watcher, version, etcd)
        else:
            await wait_until_fresh(registry, options.resource_version)
            cache.add(watcher)
            if options.send_initial_events is not False:
                watcher.prepend_events(_initial_events(registry, selection, options))
    except ApiError as error:
        watcher.end(error)
    except EtcdError, asyncio.CancelledError:
        watcher.end()
        raise
    if options.timeout_seconds:
        context.sim.loop.call_later(options.timeout_seconds, watcher.end)
    return watcher


def _validate_options(options: Options) -> None:
    match = options.resource_version_match
    problems = []
    if options.send_initial_events is not None and match != NOT_OLDER_THAN:
        problems.append(forbidden(MATCH, f"sendInitialEvents requires setting {MATCH} to {NOT_OLDER_THAN}"))
    if match and options.send_initial_events is None:
        problems.append(forbidden(MATCH, f"{MATCH} is forbidden for watch unless sendInitialEvents is provided"))
    if match and match != NOT_OLDER_THAN:
        problems.append(not_supported(MATCH, match, (NOT_OLDER_THAN,)))
    if match and options.continue_:
        problems.append(forbidden(MATCH, f"{MATCH} is forbidden when continue is provided"))
    if problems:
        raise invalid(LIST_OPTIONS, "", problems)


class InitialEvents(Sequence[WatchEvent]):
    """The synthetic ADDED events at the start of a watch, optionally followed by a bookmark.

    The events are created on access, to save memory when hundreds of clients start watching a large resource at once.
    """

    def __init__(self, objects: Sequence[Stored], bookmark: WatchEvent | None) -> None:
        self._objects = objects
        self._last = () if bookmark is None else (bookmark,)

    def __len__(self) -> int:
        return len(self._objects) + len(self._last)

    @overload
    def __getitem__(self, index: int) -> WatchEvent: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[WatchEvent]: ...
    def __getitem__(self, index: int | slice) -> WatchEvent | Sequence[WatchEvent]:
        if isinstance(index, slice):
            return [self[each] for each in range(*index.indices(len(self)))]
        if index < 0:
            index += len(self)
        count = len(self._objects)
        return WatchEvent(ADDED, self._objects[index]) if index < count else self._last[index - count]


def _initial_events(registry: Registry, selection: SelectionPredicate, options: Options) -> InitialEvents:
    """Returns ADDED events for all matching objects, and a final bookmark if the client allows bookmarks."""
    matches = selection.matches
    objects = registry.cache.candidates(selection.namespace, selection.index_key)
    if matches is not None:
        objects = [stored for stored in objects if matches(stored.object)]
    end = registry.cache.bookmark(INITIAL_EVENTS_END) if options.allow_watch_bookmarks else None
    return InitialEvents(objects, end)


def _check_not_expired(registry: Registry, context: RequestContext, version: int) -> None:
    oldest = registry.cache.history.oldest_revision
    is_served_from_etcd = registry.cache.resource == EVENTS or context.request.is_from_built_in
    if version < oldest and not is_served_from_etcd:
        raise ExpiredError(f"too old resource version: {version} ({oldest})")


async def _resume(registry: Registry, watcher: Watcher, version: int, etcd: EtcdClient) -> None:
    """Sends the watcher the events since `version`."""
    cache = registry.cache
    if version > cache.revision:
        latest = await registry.storage.revision()
        if version > latest:
            raise too_large_resource_version_error(version, latest)
        await cache.wait_until_fresh(version)
    changes = cache.get_all_events_since(version)
    cache.add(watcher)
    if changes is None:
        # The watcher already buffers new events while the older ones are read from etcd.
        changes = await _read_history(registry, version, cache.revision, etcd)
    events = (change.convert_to_watch_event(watcher.matches) for change in changes)
    namespace = watcher.namespace
    watcher.prepend_events(
        [event for event in events if event is not None and namespace in ("", event.stored.namespace)]
    )


async def _read_history(registry: Registry, version: int, until: int, etcd: EtcdClient) -> list[Change]:
    """Reads the changes in (version, until] from etcd. Raises ExpiredError if they have been compacted."""
    prefix = registry.storage.prefix_bytes
    etcd_watch = etcd.watch(WatchRequest(prefix, prefix_end(prefix), start_revision=version + 1, prev_kv=True))
    changes: list[Change] = []
    reached = version
    try:
        # There may be no event at `until`, so ask etcd to report when it has caught up.
        with requesting_progress(etcd_watch.request_progress):
            while reached < until:
                response = await etcd_watch.next()
                if response.compact_revision or response.canceled:
                    raise ExpiredError(f"too old resource version: {version} ({response.compact_revision})")
                events = [event for event in response.events if event.kv.mod_revision <= until]
                changes += [_to_change(registry.storage, event, version) for event in events]
                reached = response.events[-1].kv.mod_revision if response.events else response.revision
    except CorruptObjectError:  # The client has to relist, or it would retry this revision forever.
        raise ExpiredError(f"too old resource version: {version} ({until})") from None
    finally:
        etcd_watch.cancel()
    return changes


def _to_change(storage: Storage, event: Event, version: int) -> Change:
    """Converts an event for a watch from `version`. Raises ExpiredError if its previous value has been compacted."""
    if event.prev_kv is None and event.kv.create_revision != event.kv.mod_revision:
        raise ExpiredError(f"too old resource version: {version} ({event.kv.mod_revision})")
    previous: Stored | None = storage.decode(event.prev_kv) if event.prev_kv is not None else None
    if event.type is EventType.DELETE:
        assert previous is not None, "this watch asks for previous values"
        return Change(DELETED, at_revision(previous, event.kv.mod_revision), previous)
    return Change(ADDED if previous is None else MODIFIED, storage.decode(event.kv), previous)
