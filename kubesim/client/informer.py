"""Informers: a local cache of the objects of a resource, and event handlers that are called when it changes.

Components read from this cache instead of the API server, so their view can be slightly stale. A `Reflector` fills it
by calling `Informer.replace` after a list and `Informer.apply` for watch events. All controllers in a process share one
informer per resource (`Informers`).

Handlers are synchronous, and see a valid sequence for each object: add, updates, delete. After a relist, the informer
derives the events that it missed. An object that is gone is deleted with its last known state. An object that was
replaced by another of the same name is deleted and added. (client-go reports that as an update with a different UID.)

Upstream: k8s.io/client-go/tools/cache/shared_informer.go. Left out: resync. A relist skips an object whose UID and
resourceVersion are unchanged, even if a restored etcd has reused that resourceVersion.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import BOOKMARK, DELETED, WatchEvent
from kubesim.client.client import Client
from kubesim.client.index import (
    BUILT_IN_INDICES,
    Index,
    IndexFunction,
    label_keys,
)
from kubesim.client.reflector import Reflector
from kubesim.sim import CAUSES, Cause, Simulation, Tasks, because

MISSED = "missing in a new list"  # The cause of a deletion whose watch event was missed.

OnObject = Callable[[Stored], None]
OnUpdate = Callable[[Stored, Stored], None]


class Informer:
    """The cached objects of one resource.

    `revision` is the last resourceVersion seen, and `synced` is true after the first list. Callers must not modify the
    returned objects. Collections are in arrival order.
    """

    def __init__(self, resource: Resource) -> None:
        self.resource = resource
        self.revision = 0
        self.synced = False
        self.rewinds = 0  # How often a list has returned a lower revision, as it does after etcd is restored.
        self.gaps: list[tuple[int, int]] = []  # (after, up to): revisions that a list skipped.
        self._synced = asyncio.Event()
        self._items: dict[str, Stored] = {}
        self._listing: tuple[Stored, ...] | None = None  # Cached result of `list()`; reset on every change.
        self._indices: dict[str, Index] = {}
        self._on_add: list[OnObject] = []
        self._on_update: list[OnUpdate] = []
        self._on_delete: list[OnObject] = []

    # -- reading --------------------------------------------------------------------------------------

    def get(self, key: str) -> Stored | None:
        """Returns the object with the key "namespace/name" ("name" if cluster-scoped), or None."""
        return self._items.get(key)

    def list(self, namespace: str = "") -> Sequence[Stored]:
        """Returns all objects, or those in one namespace."""
        if namespace:
            return self._index("namespace").get(namespace)
        if self._listing is None:
            self._listing = tuple(self._items.values())
        return self._listing

    def labelled(self, namespace: str, labels: Mapping[str, str]) -> Sequence[Stored]:
        """Returns the objects in a namespace that have all these labels."""
        if not labels:
            return self.list(namespace)
        # Scan only the objects that have the rarest of the labels.
        candidates = min(map(self._index("label").get, label_keys(namespace, labels.items())), key=len)
        return [each for each in candidates if labels.items() <= each.object["metadata"]["labels"].items()]

    def selecting(self, namespace: str, labels: Mapping[str, str]) -> Sequence[Stored]:
        """For an informer of Services: returns those that select a Pod with these labels."""
        lookup = self._index("selector").get
        return [
            service
            for pair in label_keys(namespace, labels.items())
            for service in lookup(pair)
            if service.object["spec"]["selector"].items() <= labels.items()
        ]

    def reserved_for(self, claim: Stored) -> Sequence[Stored]:
        """For an informer of PersistentVolumes: returns those whose claimRef names this PVC."""
        return self._index("claimRef").get(claim.key)

    def by_index(self, name: str, value: str) -> Sequence[Stored]:
        """Returns the objects that have `value` in the index `name`."""
        return self._index(name).get(value)

    def index_values(self, name: str) -> Sequence[str]:
        """Returns all values in the index `name`."""
        return self._index(name).values()

    def keys(self) -> Sequence[str]:
        """Returns the keys of all objects."""
        return tuple(self._items)

    def __len__(self) -> int:
        return len(self._items)

    # -- set-up ---------------------------------------------------------------------------------------

    def add_handler(
        self,
        *,
        on_add: OnObject | None = None,
        on_update: OnUpdate | None = None,
        on_delete: OnObject | None = None,
    ) -> None:
        """Registers event handlers, which run in registration order. `on_add` is called for existing objects too."""
        if on_add is not None:
            self._on_add.append(on_add)
            for stored in self.list():
                with because(stored.revision):
                    on_add(stored)
        if on_update is not None:
            self._on_update.append(on_update)
        if on_delete is not None:
            self._on_delete.append(on_delete)

    def add_index(self, name: str, values: IndexFunction) -> None:
        """Adds an index; `values` returns the index values of an object. The name must not be in use."""
        assert not self.has_index(name), f"{self.resource.plural} already have an index {name}"
        self._build_index(name, values)

    def has_index(self, name: str) -> bool:
        """Whether an index of that name is built in or has been added."""
        return name in self._indices or name in BUILT_IN_INDICES

    def _index(self, name: str) -> Index:
        """Returns an index. Built-in indexes are created on first use, because most are never used."""
        return self._indices.get(name) or self._build_index(name, BUILT_IN_INDICES[name])

    def _build_index(self, name: str, values: IndexFunction) -> Index:
        index = self._indices[name] = Index(values)
        for stored in self._items.values():
            index.put(stored)
        return index

    async def wait_synced(self) -> None:
        """Waits until the first list has arrived and the handlers have processed it."""
        await self._synced.wait()

    # -- filling: called by the reflector ---------------------------------------------------------------

    def replace(self, items: Sequence[Stored], revision: int) -> None:
        """Replaces the cache with the result of a list, and calls the handlers for every difference."""
        present = {stored.key for stored in items}
        for key in [known for known in self._items if known not in present]:
            self._delete(self._items[key], MISSED)
        for stored in items:
            known = self._items.get(stored.key)
            if known is None or known.revision != stored.revision or known.uid != stored.uid:
                self._add_or_update(stored)
        if revision < self.revision:
            self.rewinds += 1
        self.gaps.append((self.revision, revision))
        self.revision = revision
        CAUSES.set(())
        self.synced = True
        self._synced.set()

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Applies a batch of watch events to the cache, and calls the handlers."""
        for event in events:
            stored = event.stored
            kind = event.type
            if kind == DELETED:
                self._delete(stored, stored.revision)
            elif kind != BOOKMARK:
                self._add_or_update(stored)
            self.revision = stored.revision
        CAUSES.set(())

    def _add_or_update(self, stored: Stored) -> None:
        key = stored.key
        known = self._items.get(key)
        if known is not None and known.uid != stored.uid:
            self._delete(known, stored.revision)
            known = None
        self._items[key] = stored
        self._listing = None
        for index in self._indices.values():
            index.put(stored)
        CAUSES.set((stored.revision,))  # Lets `kubesim why` trace what the handlers do back to this change.
        if known is None:
            for on_add in self._on_add:
                on_add(stored)
        else:
            for on_update in self._on_update:
                on_update(known, stored)

    def _delete(self, stored: Stored, cause: Cause) -> None:
        """Removes an object from the cache; `stored` is its last known state."""
        key = stored.key
        if self._items.pop(key, None) is None:
            return  # Created and deleted between two lists.
        self._listing = None
        for index in self._indices.values():
            index.remove(key)
        CAUSES.set((cause,))
        for on_delete in self._on_delete:
            on_delete(stored)


class Selection(NamedTuple):
    """The resource, namespace and selectors that identify a shared informer."""

    resource: Resource
    namespace: str
    field_selector: str
    label_selector: str


class Informers:
    """The shared informers of one process, each created on first use. Upstream: SharedInformerFactory."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        self._sim = sim
        self._client = client
        self._random = sim.chance.stream(f"informers/{client.name}")
        self._informers: dict[Selection, Informer] = {}
        self._tasks: Tasks | None = None
        self._running: dict[Selection, asyncio.Task[None]] = {}
        self.interrupted: set[Selection] = set()  # Their watch has ended, and the next one has not started.
        self.on_interrupted: Callable[[], None] = lambda: None  # Called when that set has changed.

    def of(
        self, resource: Resource, *, namespace: str = "", field_selector: str = "", label_selector: str = ""
    ) -> Informer:
        """Returns the shared informer for these arguments. It is kept up to date while `run` is running."""
        selection = Selection(resource, namespace, field_selector, label_selector)
        informer = self._informers.get(selection)
        if informer is None:
            informer = self._informers[selection] = Informer(resource)
            if self._tasks is not None:
                self._start(selection, informer, self._tasks)
        return informer

    def all(self) -> Sequence[tuple[Selection, Informer]]:
        """Returns every informer created so far, with its selection."""
        return tuple(self._informers.items())

    def forget(self, resource: Resource) -> None:
        """Stops the informers of a resource that is no longer served."""
        for selection in [selection for selection in self._informers if selection.resource == resource]:
            del self._informers[selection]
            self.interrupted.discard(selection)
            if (task := self._running.pop(selection, None)) is not None:
                task.cancel()

    def change_version(self, old: Resource, new: Resource) -> None:
        """Moves the informers of a resource to another of its versions, with their caches and handlers."""
        moved = {key._replace(resource=new): informer for key, informer in self.all() if key.resource == old}
        self.forget(old)
        for selection, informer in moved.items():
            informer.resource = new
            self._informers[selection] = informer
            if self._tasks is not None:
                self._start(selection, informer, self._tasks)

    def reconnect(self) -> None:
        """Reopens all watches now. This is for observers: a component cannot know when an outage ends."""
        if self._tasks is not None:
            for selection, informer in self._informers.items():
                self._running[selection].cancel()
                self._start(selection, informer, self._tasks, resumes=informer.synced)

    def copy_from(self, other: Informers) -> None:
        """Fills the caches from the same informers of `other`, in place of a list."""
        for selection, source in other.all():
            if source.synced and selection in self._informers:
                self._informers[selection].replace(source.list(), source.revision)

    async def run(self, *, resumes: bool = False) -> None:
        """Runs all informers, also later ones, until cancelled. With `resumes`, a filled cache needs no list."""
        assert self._tasks is None, "these informers are already running"
        async with Tasks(f"informers/{self._client.name}") as tasks:
            self._tasks = tasks
            try:
                for selection, informer in self._informers.items():
                    self._start(selection, informer, tasks, resumes=resumes and informer.synced)
                await self._sim.loop.create_future()
            finally:
                self._tasks = None
                self._running.clear()  # A cancelled task keeps all of its frames.

    async def wait_synced(self) -> None:
        """Waits until the caches of all informers created so far have synced. Upstream: WaitForCacheSync."""
        for informer in list(self._informers.values()):
            if not informer.synced:
                await informer.wait_synced()

    def _start(self, selection: Selection, informer: Informer, tasks: Tasks, *, resumes: bool = False) -> None:
        reflector = Reflector(
            self._sim, self._client, informer, selection.resource, namespace=selection.namespace,
            field_selector=selection.field_selector, label_selector=selection.label_selector, random=self._random,
            on_watching=partial(self._set_watching, selection),
        )  # fmt: skip
        work = reflector.resume() if resumes else reflector.run()
        self._running[selection] = tasks.spawn(work, selection.resource.plural)

    def _set_watching(self, selection: Selection, is_watching: bool) -> None:
        if is_watching == (selection in self.interrupted):
            self.interrupted ^= {selection}
            self.on_interrupted()
