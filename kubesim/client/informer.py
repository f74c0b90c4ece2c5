"""A process' own copy of the objects that it cares about, and callbacks when they change.

Every component reads from such copies instead of asking the apiserver, which is why it works from a state
that may be a little old. All parts of one process share one copy per resource (`Informers`).

Callbacks are synchronous and see a legal story of each object: add, updates, delete. When changes were missed
(a broken watch, then a new list), the informer reports what must have happened: an object that is gone is
deleted with its last known state, and one that was replaced by another of the same name is deleted and added.
(client-go reports the latter as an update between two uids, which every handler then has to take apart.)
Upstream: k8s.io/client-go/tools/cache/shared_informer.go, thread_safe_store.go. Left out: resync.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import controller_of
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import BOOKMARK, DELETED, WatchEvent
from kubesim.client.client import Client
from kubesim.client.reflector import Reflector
from kubesim.sim import CAUSES, Cause, Simulation, Tasks, because

# An index over the objects of an informer: which of them have a certain value, without looking at the others.

IndexFunction = Callable[[Stored], Iterable[str]]


class Index:
    """Groups objects by the values that a function finds in them. Within a group: in order of arrival."""

    __slots__ = ("_groups", "_values_of_key", "function")

    def __init__(self, function: IndexFunction) -> None:
        self.function = function
        self._groups: dict[str, dict[str, Stored]] = {}
        self._values_of_key: dict[str, tuple[str, ...]] = {}

    def put(self, stored: Stored) -> None:
        """An object is new, or has changed."""
        key = stored.key
        values = tuple(self.function(stored))
        old_values = self._values_of_key.get(key, ())
        if values != old_values:
            for value in old_values:
                if value not in values:
                    self._take_out(key, value)
            self._values_of_key[key] = values
        groups = self._groups
        for value in values:
            group = groups.get(value)
            if group is None:
                groups[value] = {key: stored}
            else:
                group[key] = stored

    def remove(self, key: str) -> None:
        """An object is gone."""
        for value in self._values_of_key.pop(key, ()):
            self._take_out(key, value)

    def get(self, value: str) -> Sequence[Stored]:
        """All objects with this value."""
        group = self._groups.get(value)
        return tuple(group.values()) if group else ()

    def values(self) -> Sequence[str]:
        """All values that some object has."""
        return tuple(self._groups)

    def _take_out(self, key: str, value: str) -> None:
        group = self._groups.get(value)
        if group is not None:
            group.pop(key, None)
            if not group:
                del self._groups[value]


def by_namespace(stored: Stored) -> tuple[str, ...]:
    """The built-in index "namespace"."""
    return (stored.namespace,)


def by_controller(stored: Stored) -> tuple[str, ...]:
    """The built-in index "controller": the uid of the owner that controls the object."""
    if "ownerReferences" not in stored.object["metadata"]:
        return ()
    owner = controller_of(stored.object)
    return (owner["uid"],) if owner else ()


def by_label(stored: Stored) -> Iterable[str]:
    """The built-in index "label": each label, with the namespace."""
    return _pairs(stored.namespace, (stored.object["metadata"].get("labels") or {}).items())


def by_selector(service: Stored) -> Iterable[str]:
    """The built-in index "selector": one of the labels that a Service asks for, since a Pod must have them all."""
    return _pairs(service.namespace, sorted((service.object["spec"].get("selector") or {}).items())[:1])


def by_claim_ref(volume: Stored) -> tuple[str]:
    """The built-in index "claimRef": the key of the claim that a PersistentVolume names, "" for none."""
    claim = volume.object["spec"].get("claimRef")
    return (f"{claim.get('namespace', '')}/{claim.get('name', '')}" if claim else "",)


def _pairs(namespace: str, labels: Iterable[tuple[str, str]]) -> list[str]:
    return [f"{namespace}/{name}={value}" for name, value in labels]


MISSED = "missing in a new list"  # The cause of a deletion whose event was missed.
BUILT_IN_INDICES: dict[str, IndexFunction] = {
    "namespace": by_namespace, "controller": by_controller, "label": by_label, "selector": by_selector,
    "claimRef": by_claim_ref,
}  # fmt: skip

OnObject = Callable[[Stored], None]
OnUpdate = Callable[[Stored, Stored], None]


class Informer:
    """The cached objects of one resource. `revision` is the last one seen, `synced` whether the first list arrived.

    Callers must not change the returned objects. Collections come in order of arrival.
    """

    def __init__(self, resource: Resource) -> None:
        self.resource = resource
        self.revision = 0
        self.synced = False
        self.gaps: list[tuple[int, int]] = []  # (after, up to): revisions that a list skipped.
        self._synced = asyncio.Event()
        self._items: dict[str, Stored] = {}
        self._listing: tuple[Stored, ...] | None = None  # All items, until something changes.
        self._indices: dict[str, Index] = {}
        self._on_add: list[OnObject] = []
        self._on_update: list[OnUpdate] = []
        self._on_delete: list[OnObject] = []

    # -- reading --------------------------------------------------------------------------------------

    def get(self, key: str) -> Stored | None:
        """The object called "namespace/name", or "name" if it has no namespace."""
        return self._items.get(key)

    def list(self, namespace: str = "") -> Sequence[Stored]:
        """All objects, or those of one namespace."""
        if namespace:
            return self._index("namespace").get(namespace)
        if self._listing is None:
            self._listing = tuple(self._items.values())
        return self._listing

    def labelled(self, namespace: str, labels: Mapping[str, str]) -> Sequence[Stored]:
        """The objects of a namespace that have all these labels. Only those with the rarest one are looked at."""
        if not labels:
            return self.list(namespace)
        fewest = min(map(self._index("label").get, _pairs(namespace, labels.items())), key=len)
        return [each for each in fewest if labels.items() <= each.object["metadata"]["labels"].items()]

    def selecting(self, namespace: str, labels: Mapping[str, str]) -> Sequence[Stored]:
        """Of Services: those that select a Pod with these labels. Upstream compares all of the namespace."""
        filed = self._index("selector").get
        return [
            service
            for pair in _pairs(namespace, labels.items())
            for service in filed(pair)
            if service.object["spec"]["selector"].items() <= labels.items()
        ]

    def open_to(self, claim: Stored) -> Sequence[Stored]:
        """Of PersistentVolumes: those that name this claim, then those that name none."""
        filed = self._index("claimRef").get
        return (*filed(claim.key), *filed(""))

    def by_index(self, name: str, value: str) -> Sequence[Stored]:
        """The objects that the index `name` puts under `value`."""
        return self._index(name).get(value)

    def index_values(self, name: str) -> Sequence[str]:
        """All values that the index `name` knows."""
        return self._index(name).values()

    def keys(self) -> Sequence[str]:
        """The keys of all objects."""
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
        """Calls these at every change, after handlers that came before. What is here already counts as added."""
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
        """Groups the objects by what `values` finds in them; again under the same name is an error of ours."""
        assert not self.has_index(name), f"{self.resource.plural} have an index {name} already"
        self._make_index(name, values)

    def has_index(self, name: str) -> bool:
        """Whether there is an index of that name: built in, or added by another user of this informer."""
        return name in self._indices or name in BUILT_IN_INDICES

    def _index(self, name: str) -> Index:
        """An index; a built-in one is made at its first use, since most are never used."""
        return self._indices.get(name) or self._make_index(name, BUILT_IN_INDICES[name])

    def _make_index(self, name: str, values: IndexFunction) -> Index:
        index = self._indices[name] = Index(values)
        for stored in self._items.values():
            index.put(stored)
        return index

    async def wait_synced(self) -> None:
        """Returns once the first list arrived and handlers have seen it."""
        await self._synced.wait()

    # -- filling: called by the reflector ---------------------------------------------------------------

    def replace(self, items: Sequence[Stored], revision: int) -> None:
        """A list arrived: calls the handlers for every difference from the cache."""
        present = {stored.key for stored in items}
        for key in [known for known in self._items if known not in present]:
            self._delete(self._items[key], MISSED)
        for stored in items:
            known = self._items.get(stored.key)
            if known is None or known.revision != stored.revision or known.uid != stored.uid:
                self._put(stored)
        self.gaps.append((self.revision, revision))
        self.revision = revision
        CAUSES.set(())
        self.synced = True
        self._synced.set()

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Events arrived: applies all of them in one turn of the loop."""
        for event in events:
            stored = event.stored
            kind = event.type
            if kind == DELETED:
                self._delete(stored, stored.revision)
            elif kind != BOOKMARK:
                self._put(stored)
            self.revision = stored.revision
        CAUSES.set(())

    def _put(self, stored: Stored) -> None:
        key = stored.key
        known = self._items.get(key)
        if known is not None and known.uid != stored.uid:
            self._delete(known, stored.revision)
            known = None
        self._items[key] = stored
        self._listing = None
        for index in self._indices.values():
            index.put(stored)
        CAUSES.set((stored.revision,))
        if known is None:
            for on_add in self._on_add:
                on_add(stored)
        else:
            for on_update in self._on_update:
                on_update(known, stored)

    def _delete(self, stored: Stored, cause: Cause) -> None:
        """Forgets an object; `stored` is its last known state."""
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
    """What an informer is about: the same selection is the same informer."""

    resource: Resource
    namespace: str
    field_selector: str
    label_selector: str


class Informers:
    """The informers of one process, each made when it is first asked for."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        self._sim = sim
        self._client = client
        self._random = sim.chance.stream(f"informers/{client.name}")
        self._informers: dict[Selection, Informer] = {}
        self._tasks: Tasks | None = None
        self._running: dict[Selection, asyncio.Task[None]] = {}

    def of(
        self, resource: Resource, *, namespace: str = "", field_selector: str = "", label_selector: str = ""
    ) -> Informer:
        """The one informer for these arguments; it fills itself while `run` runs."""
        selection = Selection(resource, namespace, field_selector, label_selector)
        informer = self._informers.get(selection)
        if informer is None:
            informer = self._informers[selection] = Informer(resource)
            if self._tasks is not None:
                self._start(selection, informer, self._tasks)
        return informer

    def all(self) -> Sequence[tuple[Selection, Informer]]:
        """Every informer that was asked for so far, and what it is about."""
        return tuple(self._informers.items())

    def forget(self, resource: Resource) -> None:
        """Ends the informers of a resource that is not served any more."""
        for selection in [selection for selection in self._informers if selection.resource == resource]:
            del self._informers[selection]
            if (task := self._running.pop(selection, None)) is not None:
                task.cancel()

    async def run(self) -> None:
        """Keeps all informers up to date until cancelled, those asked for later as well."""
        assert self._tasks is None, "these informers run already"
        async with Tasks(f"informers/{self._client.name}") as tasks:
            self._tasks = tasks
            try:
                for selection, informer in self._informers.items():
                    self._start(selection, informer, tasks)
                await self._sim.loop.create_future()
            finally:
                self._tasks = None

    async def wait_synced(self) -> None:
        """Returns once every informer that was asked for so far has its first list."""
        for informer in list(self._informers.values()):
            if not informer.synced:
                await informer.wait_synced()

    def _start(self, selection: Selection, informer: Informer, tasks: Tasks) -> None:
        reflector = Reflector(
            self._sim, self._client, informer, selection.resource, namespace=selection.namespace,
            field_selector=selection.field_selector, label_selector=selection.label_selector, random=self._random,
        )  # fmt: skip
        self._running[selection] = tasks.spawn(reflector.run(), selection.resource.plural)
