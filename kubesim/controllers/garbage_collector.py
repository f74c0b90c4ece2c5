"""Deletes objects whose owners are gone, and carries out the three ways of deleting an owner.

*Background*: the owner is deleted at once, then its dependants, whose owner no longer exists.
*Foreground*: the finalizer `foregroundDeletion` keeps the owner until the dependants that block its deletion are gone.
*Orphan*: the finalizer `orphan` keeps the owner until its dependants have no reference to it any more.

The graph (`graph`) comes from informers and may be behind, so before a deletion the collector reads the object and its
owners from the apiserver.
Upstream: pkg/controller/garbagecollector.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import msgspec

from kubesim.api.errors import ConflictError, NotFoundError
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference
from kubesim.api.wire import MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.custom_kinds import CustomKinds

# The garbage collector's graph of owners and dependants, kept up to date by events. Pure.
#
# A node is an object or, if an owner reference names one that no event has shown, a *virtual* node that has to be
# checked. Each change of the graph returns the uids of objects to check: some may have to be deleted, others have to
# release their dependants. Upstream: graph.go and graph_builder.go in pkg/controller/garbagecollector. Left out: an
# owner that two dependants name by different coordinates, and the event about an owner in another namespace.

FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"


class Identity(msgspec.Struct, frozen=True):
    """The coordinates and uid of an object."""

    api_version: str
    kind: str
    namespace: str
    name: str
    uid: str


class OwnerNode:
    """One object in the graph."""

    __slots__ = ("dependents", "identity", "is_being_deleted", "is_deleting_dependents", "is_virtual", "owners")

    def __init__(self, identity: Identity, owners: Sequence[OwnerReference] = (), *, is_virtual: bool = False) -> None:
        self.identity = identity
        self.owners = owners
        self.dependents: dict[str, OwnerNode] = {}  # By uid, in order of arrival.
        self.is_virtual = is_virtual
        self.is_being_deleted = False
        self.is_deleting_dependents = False  # Foreground deletion: it waits until its dependants are gone.

    def blocking_dependents(self) -> list[OwnerNode]:
        """The dependants that keep a foreground deletion from ending."""
        uid = self.identity.uid
        return [
            dependent
            for dependent in self.dependents.values()
            if any(owner.uid == uid and owner.block_owner_deletion for owner in dependent.owners)
        ]


class Consequences(msgspec.Struct, frozen=True):
    """The uids to check after a change, in order."""

    to_delete: Sequence[str] = ()
    to_orphan: Sequence[str] = ()


NONE = Consequences()


class OwnerGraph:
    """All objects that can own or be owned."""

    def __init__(self) -> None:
        self.nodes: dict[str, OwnerNode] = {}

    def added(self, stored: Stored) -> Consequences:
        """An object appeared."""
        node = self.nodes.get(stored.uid)
        if node is not None:
            node.is_virtual = False
            node.identity = identity_of(stored)
            return self._changed(node, stored, was_waiting=False, was_orphaning=False)
        node = self.nodes[stored.uid] = OwnerNode(identity_of(stored), stored.metadata.owner_references)
        to_delete = self._join_owners(node, node.owners)
        return joined(Consequences(to_delete), self._changed(node, stored, was_waiting=False, was_orphaning=False))

    def updated(self, old: Stored, stored: Stored) -> Consequences:
        """An object changed; most changes do not concern the graph."""
        # Not through a view: every heartbeat of every node passes here.
        before = old.object["metadata"]
        after = stored.object["metadata"]
        if (
            before.get("ownerReferences") == after.get("ownerReferences")
            and before.get("finalizers") == after.get("finalizers")
            and ("deletionTimestamp" in before) == ("deletionTimestamp" in after)
        ):
            return NONE
        node = self.nodes.get(stored.uid)
        if node is None:
            return self.added(stored)
        was_waiting = is_deleting(old, FOREGROUND)
        was_orphaning = is_deleting(old, ORPHAN)
        return self._changed(node, stored, was_waiting, was_orphaning)

    def deleted(self, uid: str) -> Consequences:
        """An object was deleted, or a virtual one does not exist: its dependants and waiting owners are checked."""
        node = self.nodes.pop(uid, None)
        if node is None:
            return NONE
        to_delete = list(node.dependents)
        for reference in node.owners:
            owner = self.nodes.get(reference.uid)
            if owner is not None:
                owner.dependents.pop(uid, None)
                if owner.is_deleting_dependents:
                    to_delete.append(owner.identity.uid)
        return Consequences(to_delete)

    def _changed(self, node: OwnerNode, stored: Stored, was_waiting: bool, was_orphaning: bool) -> Consequences:
        """Compares an object's owners and its kind of deletion with those of its node."""
        to_delete = self._change_owners(node, stored.metadata.owner_references)
        to_orphan: list[str] = []
        if stored.metadata.deletion_timestamp:
            node.is_being_deleted = True
        if is_deleting(stored, ORPHAN) and not was_orphaning:
            to_orphan.append(node.identity.uid)
        if is_deleting(stored, FOREGROUND) and not was_waiting:
            node.is_deleting_dependents = True
            to_delete += [*node.dependents, node.identity.uid]
        return Consequences(to_delete, to_orphan)

    def _change_owners(self, node: OwnerNode, owners: Sequence[OwnerReference]) -> list[str]:
        before = node.owners
        node.owners = owners
        if before == owners:
            return []
        was = {owner.uid: owner for owner in before}
        now = {owner.uid: owner for owner in owners}
        freed = [
            uid
            for uid, owner in was.items()
            if owner.block_owner_deletion and (uid not in now or not now[uid].block_owner_deletion)
        ]
        for uid in was:
            if uid not in now and uid in self.nodes:
                self.nodes[uid].dependents.pop(node.identity.uid, None)
        joined_owners = self._join_owners(node, [owner for uid, owner in now.items() if uid not in was])
        waiting = [uid for uid in freed if uid in self.nodes and self.nodes[uid].is_deleting_dependents]
        return [*waiting, *joined_owners]

    def _join_owners(self, node: OwnerNode, owners: Sequence[OwnerReference]) -> list[str]:
        """Adds a node to its owners' dependants; unknown owners become virtual nodes, which have to be checked."""
        to_check = []
        for reference in owners:
            uid = reference.uid
            owner = self.nodes.get(uid)
            if owner is None:
                identity = place_of(reference, node.identity.namespace)
                owner = self.nodes[uid] = OwnerNode(identity, is_virtual=True)
                to_check.append(uid)
            owner.dependents[node.identity.uid] = node
        return to_check


def identity_of(stored: Stored) -> Identity:
    """The identity of an object."""
    api_version = stored.object["apiVersion"]
    kind = stored.object["kind"]
    return Identity(api_version, kind, stored.namespace, stored.name, stored.uid)


def place_of(reference: OwnerReference, namespace: str) -> Identity:
    """The identity of the owner that an object in `namespace` names."""
    return Identity(reference.api_version, reference.kind, namespace, reference.name, reference.uid)


def is_deleting(stored: Stored, finalizer: str) -> bool:
    """Whether an object is being deleted and still has `finalizer`."""
    return bool(stored.metadata.deletion_timestamp) and finalizer in stored.metadata.finalizers


def joined(first: Consequences, second: Consequences) -> Consequences:
    """Both, in order."""
    return Consequences([*first.to_delete, *second.to_delete], [*first.to_orphan, *second.to_orphan])


ABSENT_OWNERS_MAX = 500
FINALIZER_TRIES_MAX = 5
ORPHANED_SECONDS = 0.001  # A real round trip: the owner's controller sees it without dependants before it is deleted.
TO_ORPHAN = "orphan/"  # Before a uid in the queue.
PROPAGATION = {ORPHAN: "Orphan", FOREGROUND: "Foreground"}


class Owners(NamedTuple):
    """An object's owners, by whether they exist."""

    solid: Sequence[OwnerReference]
    dangling: Sequence[OwnerReference]  # They do not exist.
    waiting: Sequence[OwnerReference]  # They are under foreground deletion.


class GarbageCollector(Controller):
    """The queue holds uids of objects to check."""

    name = "garbage-collector-controller"
    service_account = "generic-garbage-collector"
    workers = 20

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._graph = OwnerGraph()
        self._absent: dict[str, None] = {}  # Owners known not to exist; uids never come back.
        self._kinds = CustomKinds(self.informers)
        for resource in RESOURCES:
            if is_collectable(resource):
                self._watch(resource)
        self._kinds.follow(self._watch, self.informers.forget)

    def _watch(self, resource: Resource) -> None:
        self.informers.of(resource).add_handler(on_add=self._added, on_update=self._updated, on_delete=self._deleted)

    def _resource(self, identity: Identity) -> Resource:
        """The resource of an object; RetryLaterError if its kind is not served (yet)."""
        resource = self._kinds.find(identity.api_version, identity.kind)
        if resource is None:
            raise RetryLaterError(f'no matches for kind "{identity.kind}" in version "{identity.api_version}"')
        return resource

    def _is_unresolvable(self, identity: Identity) -> bool:
        """Whether a cluster-scoped object names a namespaced owner: its namespace is unknown."""
        return self._resource(identity).namespaced and not identity.namespace

    async def reconcile(self, key: str) -> None:
        """Checks whether an object has to be deleted; with TO_ORPHAN, releases its dependants."""
        if key.startswith(TO_ORPHAN):
            await self._orphan(key.removeprefix(TO_ORPHAN))
            return
        node = self._graph.nodes.get(key)
        if node is None or (node.is_being_deleted and not node.is_deleting_dependents):
            return  # Its dependants are checked once it is deleted.
        if self._is_unresolvable(node.identity):
            return
        live = await self._find(node.identity)
        if live is None:
            self._remember_absent(key)
            self._follow(self._graph.deleted(key))
            return
        if node.is_deleting_dependents:
            await self._finish_foreground(node)
            return
        if live.metadata.owner_references:
            await self._judge(node, live, await self._classify(node.identity, live.metadata.owner_references))

    async def _judge(self, node: OwnerNode, live: Stored, owners: Owners) -> None:
        """Deletes an object without an existing owner; otherwise removes its references to missing owners."""
        if owners.solid:
            if owners.dangling or owners.waiting:
                await self._drop_references(node.identity, [owner.uid for owner in (*owners.dangling, *owners.waiting)])
        elif owners.waiting and node.dependents:
            if any(dependent.is_deleting_dependents for dependent in node.dependents.values()):
                await self._unblock_owners(node.identity, live)  # Owners may wait for each other in a circle.
            await self._delete(node.identity, "Foreground")
        else:
            held_by = live.metadata.finalizers
            policy = next((PROPAGATION[name] for name in (ORPHAN, FOREGROUND) if name in held_by), "Background")
            await self._delete(node.identity, policy)

    async def _classify(self, identity: Identity, references: Iterable[OwnerReference]) -> Owners:
        owners = Owners([], [], [])
        for reference in references:
            place = place_of(reference, identity.namespace)
            owner = await self._owner(place)
            if self._is_unresolvable(place):
                owners = owners._replace(solid=[*owners.solid, reference])  # Such a reference is kept.
            elif owner is None:
                owners = owners._replace(dangling=[*owners.dangling, reference])
            elif is_deleting(owner, FOREGROUND):
                owners = owners._replace(waiting=[*owners.waiting, reference])
            else:
                owners = owners._replace(solid=[*owners.solid, reference])
        return owners

    async def _owner(self, place: Identity) -> Stored | None:
        """The live owner that a reference names; None if there is none of that uid."""
        if place.uid in self._absent or self._is_unresolvable(place):
            return None
        owner = await self._find(place)
        if owner is None:
            self._remember_absent(place.uid)
        return owner

    async def _find(self, identity: Identity) -> Stored | None:
        """The object from the apiserver; None if it is gone, or another one has its name."""
        resource = self._resource(identity)
        namespace = identity.namespace if resource.namespaced else ""
        try:
            live = await self.client.get(resource, identity.name, namespace)
        except NotFoundError:
            return None
        return live if live.uid == identity.uid else None

    async def _finish_foreground(self, node: OwnerNode) -> None:
        """Removes the finalizer of an owner without blocking dependants; otherwise checks those."""
        blocking = node.blocking_dependents()
        if not blocking:
            await self._remove_finalizer(node.identity, FOREGROUND)
        for dependent in blocking:
            if not dependent.is_deleting_dependents:
                self.queue.add(dependent.identity.uid)

    async def _orphan(self, uid: str) -> None:
        """Removes the references of all dependants to an owner, then the owner's finalizer."""
        node = self._graph.nodes.get(uid)
        if node is None:
            return
        for dependent in list(node.dependents.values()):
            await self._drop_references(dependent.identity, [uid])
        await asyncio.sleep(ORPHANED_SECONDS)
        await self._remove_finalizer(node.identity, ORPHAN)

    async def _drop_references(self, identity: Identity, owners: Sequence[str]) -> None:
        """Removes the references to owners with these uids from an object, unless it is gone."""
        if self._resource(identity).custom:
            await self._keep_references(identity, owners)
            return
        removed = [{"$patch": "delete", "uid": uid} for uid in owners]
        patch = {"metadata": {"ownerReferences": removed, "uid": identity.uid}}
        try:
            await self.client.patch(self._resource(identity), identity.name, patch, identity.namespace)
        except NotFoundError:
            return

    async def _keep_references(self, identity: Identity, owners: Sequence[str]) -> None:
        """Does the same to a custom object, where a patch can only replace the whole list."""
        live = await self._find(identity)
        if live is None:
            return
        kept = [written for written in owners_of(live) if written["uid"] not in owners]
        version = live.metadata.resource_version
        patch = {"metadata": {"ownerReferences": kept or None, "uid": identity.uid, "resourceVersion": version}}
        await self.client.patch(
            self._resource(identity), identity.name, patch, identity.namespace, patch_type=MERGE_PATCH
        )

    async def _unblock_owners(self, identity: Identity, live: Stored) -> None:
        references = [{**owner, "blockOwnerDeletion": False} for owner in owners_of(live)]
        patch = {"metadata": {"ownerReferences": references, "uid": identity.uid}}
        resource = self._resource(identity)
        patch_type = MERGE_PATCH if resource.custom else STRATEGIC_MERGE_PATCH
        await self.client.patch(resource, identity.name, patch, identity.namespace, patch_type=patch_type)

    async def _remove_finalizer(self, identity: Identity, finalizer: str) -> None:
        for tries_left in reversed(range(FINALIZER_TRIES_MAX)):
            live = await self._find(identity)
            if live is None:
                return
            if finalizer not in live.metadata.finalizers:
                return
            left = [name for name in live.metadata.finalizers if name != finalizer]
            patch = {"metadata": {"resourceVersion": live.metadata.resource_version, "finalizers": left}}
            resource = self._resource(identity)
            try:
                await self.client.patch(resource, identity.name, patch, identity.namespace, patch_type=MERGE_PATCH)
            except NotFoundError:
                return
            except ConflictError:
                if not tries_left:
                    raise
            else:
                return

    async def _delete(self, identity: Identity, policy: str) -> None:
        try:
            await self.client.delete(
                self._resource(identity), identity.name, identity.namespace, propagation_policy=policy, uid=identity.uid
            )
        except NotFoundError:
            return

    def _remember_absent(self, uid: str) -> None:
        if len(self._absent) >= ABSENT_OWNERS_MAX:
            del self._absent[next(iter(self._absent))]
        self._absent[uid] = None

    def _follow(self, consequences: Consequences) -> None:
        for uid in consequences.to_delete:
            self.queue.add(uid)
        for uid in consequences.to_orphan:
            self.queue.add(TO_ORPHAN + uid)

    def _added(self, stored: Stored) -> None:
        self._follow(self._graph.added(stored))

    def _updated(self, old: Stored, stored: Stored) -> None:
        self._follow(self._graph.updated(old, stored))

    def _deleted(self, stored: Stored) -> None:
        uid = stored.uid
        node = self._graph.nodes.get(uid)
        if node is not None and node.dependents:
            self._remember_absent(uid)
        self._follow(self._graph.deleted(uid))


def owners_of(stored: Stored) -> Sequence[Object]:
    """The owner references of an object as they are written."""
    return stored.object["metadata"].get("ownerReferences") or ()


def is_collectable(resource: Resource) -> bool:
    """Whether objects of a kind can be deleted; Events own nothing and expire by themselves."""
    return "delete" in resource.verbs and resource.plural != "events"
