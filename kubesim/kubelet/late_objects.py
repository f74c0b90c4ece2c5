"""Watches the ConfigMaps and Secrets of a node's Pods while `late_events` delays the kubelet's watch events.

A real kubelet watches each object that one of its Pods references. The first Pod gets the current version, and later
ones get the watched copy, which can be stale. The watch stops with the last of these Pods, or when the object has not
been read for five minutes. That happens only to environment variables: each sync reads the volumes and pull Secrets.

Without a delay, the copy equals what the API server has. So kubesim opens these watches only during that fault.

Upstream: pkg/kubelet/util/manager/watch_based_manager.go. There a Pod's references count from its first sync, and here
from its first read of each object.
"""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from contextvars import Context, copy_context

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import field
from kubesim.api.pod_references import pod_references
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import DELETED, Options, Response
from kubesim.client.client import Client
from kubesim.client.in_process import prefetched
from kubesim.sim import Simulation

IDLE_SECONDS_MAX = 300


class Item(msgspec.Struct, eq=False):
    """An object that Pods on this node reference."""

    resource: Resource
    namespace: str
    name: str
    pods: dict[str, Stored] = {}  # By UID.
    last_access_seconds: float = 0
    watch: asyncio.Task[None] | None = None
    copy: Response | None = None  # None unless the watch has synced.

    def is_idle(self, now: float) -> bool:
        """Whether a real kubelet would have stopped its watch."""
        if now - self.last_access_seconds <= IDLE_SECONDS_MAX:
            return False
        references = (each for pod in self.pods.values() for each in pod_references(pod.object["spec"]))
        return all(each.container for each in references if (each.kind, each.name) == (self.resource.kind, self.name))


class LateObjects:
    """The watched copies of one kubelet."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        self._sim = sim
        self._client = client
        self._items: dict[tuple[str, str, str], Item] = {}  # By kind, namespace and name.
        self._unsubscribe: Callable[[], None] | None = None
        self._context: Context | None = None  # Of the running kubelet. A watch must not belong to the fault's caller.

    def start(self) -> None:
        """Begins to count references."""
        self._context = copy_context()

    def stop(self) -> None:
        """Stops all watches."""
        self._context = None
        self._update_all()
        if self._unsubscribe is not None:
            self._unsubscribe()

    def get(self, pod: Stored, resource: Resource, name: str) -> Response | None:
        """Adds a Pod's reference, and returns the watched copy. None means that the object has to be read."""
        if self._context is None or field(pod.object, "status.phase") in ("Succeeded", "Failed"):
            return None
        key = (resource.kind, pod.namespace, name)
        item = self._items.get(key) or self._items.setdefault(key, self._create_item(resource, pod.namespace, name))
        if item.watch is not None and item.is_idle(self._sim.clock.now()):
            self._stop_watch(item)
        item.pods[pod.uid] = pod
        item.last_access_seconds = self._sim.clock.now()
        self._update(item)
        return item.copy

    def forget(self, pod_uid: str) -> None:
        """Deletes the references of a Pod."""
        for key, item in list(self._items.items()):
            if item.pods.pop(pod_uid, None) and not item.pods:
                self._stop_watch(item)
                del self._items[key]

    def _create_item(self, resource: Resource, namespace: str, name: str) -> Item:
        network = self._sim.network
        network.latencies.watches[self._client.name, resource.plural] = None  # For the search for races.
        if self._unsubscribe is None:
            self._unsubscribe = network.subscribe(self._update_all)
        return Item(resource, namespace, name)

    def _update_all(self) -> None:
        for item in self._items.values():
            self._update(item)

    def _update(self, item: Item) -> None:
        if self._context is None or not self._sim.network.has_late_events(self._client.name, item.resource.plural):
            self._stop_watch(item)
        elif item.watch is None and not item.is_idle(self._sim.clock.now()):
            work = self._watch(item, self._sim.decisions.revision)
            item.watch = self._sim.loop.create_task(work, name=self._client.name, context=self._context.copy())

    def _stop_watch(self, item: Item) -> None:
        if item.watch is not None:
            self._sim.loop.call_soon(item.watch.cancel)  # A fault that ends delivers the held events first.
        item.watch = None
        item.copy = None

    async def _watch(self, item: Item, revision: int) -> None:
        """Delays only the writes after `revision`. If the watch breaks, the next read gets the current version."""
        task = asyncio.current_task()
        options = Options(field_selector=f"metadata.name={item.name}", resource_version=str(revision))

        def store(stored: Stored | None) -> None:
            if item.watch is task:
                item.copy = Response(stored=stored)

        with suppress(ApiError, TransportError):
            with prefetched():
                exact = msgspec.structs.replace(options, resource_version_match="Exact")
                listed = await self._client.list(item.resource, item.namespace, exact)
            store(next(iter(listed.items), None))
            with closing(await self._client.watch(item.resource, item.namespace, options)) as stream:
                while events := await stream.next():
                    store(None if events[-1].type == DELETED else events[-1].stored)
        if item.watch is task:
            item.watch = None
            item.copy = None
