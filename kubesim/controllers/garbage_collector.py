"""The garbage collector: deletes objects whose owners no longer exist, and implements cascading deletion.

There are three propagation policies:

- Background: the owner is deleted immediately, and the garbage collector then deletes its dependents.
- Foreground: the `foregroundDeletion` finalizer keeps the owner until its blocking dependents are deleted.
- Orphan: the `orphan` finalizer keeps the owner until its dependents' references to it are removed.

The graph (`owner_graph.py`) is built from informers and can be stale. So before it deletes an object, the garbage
collector reads the object and its owners from the API server.

Left out: watching the resources of extension API servers. Upstream also reports only the first of an object's invalid
owner references, and reads an owner again whenever it loses a blocking dependent, even if it is not being deleted.
Upstream: pkg/controller/garbagecollector.
"""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.api.errors import ApiError, ConflictError, NotFoundError, TransportError
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference
from kubesim.api.wire import MERGE_PATCH
from kubesim.client.events import WARNING
from kubesim.client.retry import DEFAULT_BACKOFF, retry_on_conflict
from kubesim.controllers import garbage_collector_rules as rules
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.controllers.owner_graph import (
    FOREGROUND,
    ORPHAN,
    GraphWork,
    Identity,
    OwnerGraph,
    OwnerNode,
    identity_of_owner,
    is_deleting,
)
from kubesim.sim import Decision

ABSENT_OWNERS_MAX = 500
INITIAL_SYNC_TIMEOUT_SECONDS = 30.0
# The delay of a real request. It lets the owner's controller see the orphaned dependents before the owner is deleted.
ORPHANED_SECONDS = 0.001
TO_ORPHAN = "orphan/"  # The prefix of a queue key for an owner whose dependents are to be orphaned.
PROPAGATION = {ORPHAN: "Orphan", FOREGROUND: "Foreground"}


class ClassifiedReferences(NamedTuple):
    """An object's owner references, classified by the state of the owner."""

    solid: list[OwnerReference]  # The owner exists.
    dangling: list[OwnerReference]  # The owner does not exist.
    waiting: list[OwnerReference]  # The owner is waiting for its dependents in a foreground deletion.


class GarbageCollector(Controller):
    """Watches all resources. The queue holds the UIDs of objects that may have to be deleted."""

    name = "garbage-collector-controller"
    service_account = "generic-garbage-collector"
    workers = 20

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._graph = OwnerGraph()
        # A cache of owners that do not exist. It cannot go stale, because UIDs are never reused. The UID alone is
        # not enough as a key: a reference with the right UID may have the wrong name or namespace.
        self._absent_owners: dict[Identity, None] = {}
        self._kinds = CustomKinds(self.informers)
        for resource in RESOURCES:
            if is_collectable(resource):
                self._watch(resource)
        self._kinds.watch(self._watch, self.informers.forget)

    async def wait_for_cache_sync(self) -> None:
        """Also waits for the custom resources, since a dependent that is not in the graph cannot be orphaned."""
        await super().wait_for_cache_sync()  # The list of CRDs starts more informers.
        with suppress(TimeoutError):  # A failing conversion webhook must not stop all garbage collection.
            async with asyncio.timeout(INITIAL_SYNC_TIMEOUT_SECONDS):
                await self.informers.wait_synced()

    def _watch(self, resource: Resource) -> None:
        self.informers.of(resource).add_handler(
            on_add=self._object_added, on_update=self._object_updated, on_delete=self._object_deleted
        )

    def _resource(self, identity: Identity) -> Resource:
        """Returns the resource of an object. Raises RetryLaterError if its kind is not served."""
        resource = self._kinds.find(identity.api_version, identity.kind)
        if resource is None:
            raise RetryLaterError(f'no matches for kind "{identity.kind}" in version "{identity.api_version}"')
        return resource

    def _is_unresolvable(self, identity: Identity) -> bool:
        """Whether this is a namespaced owner of a cluster-scoped object, so that its namespace is unknown."""
        return self._resource(identity).namespaced and not identity.namespace

    async def reconcile(self, key: str) -> None:
        """Deletes an object if it is garbage. For a key with the TO_ORPHAN prefix, orphans its dependents instead."""
        if key.startswith(TO_ORPHAN):
            await self._orphan_dependents(key.removeprefix(TO_ORPHAN))
            return
        node = self._graph.nodes.get(key)
        if node is None or (node.is_being_deleted and not node.is_deleting_dependents):
            return  # Its dependents are processed when the deletion completes.
        identity = node.identity
        if self._is_unresolvable(identity):
            return
        live = await self._get_object(identity)
        if live is None:
            self._remember_absent(identity)
            self._enqueue_work(self._graph.remove_absent(identity))
        elif node.is_deleting_dependents:
            await self._process_deleting_dependents_item(node, live)
        elif owners := await self._classify_references(live):
            await self._attempt_to_delete_item(node, live, owners)
        if node.is_virtual and node.dependents and self._graph.nodes.get(key) is node:
            # No watch event would report the deletion of this owner, so it has to be polled.
            raise RetryLaterError(f"{name_of(node.identity)} has not been observed yet")

    def subject_of(self, key: str) -> str:
        """Returns the object with a UID, unless it is only known from an owner reference."""
        node = self._graph.nodes.get(key.removeprefix(TO_ORPHAN))
        return "" if node is None or node.is_virtual else name_of(node.identity)

    async def _attempt_to_delete_item(self, node: OwnerNode, live: Stored, owners: ClassifiedReferences) -> None:
        """Deletes an object that has no remaining owner. Otherwise, removes its references to deleted owners."""
        if owners.solid:
            if owners.dangling or owners.waiting:
                removed = [*owners.dangling, *owners.waiting]
                decision = rules.OTHER_OWNER(owners=owner_names(owners.solid), removed=owner_names(removed))
                with self.decide(live, decision):
                    await self._delete_owner_references(node.identity, [owner.uid for owner in removed])
        elif owners.waiting and node.dependents:
            if any(dependent.is_deleting_dependents for dependent in node.dependents.values()):
                await self._unblock_owners(node.identity, live)  # Breaks a possible ownership cycle.
            with self.decide(live, decide_deletion(owners)):
                await self._delete_object(node.identity, live, "Foreground")
        else:
            finalizers = live.metadata.finalizers
            policy = next((PROPAGATION[name] for name in (ORPHAN, FOREGROUND) if name in finalizers), "Background")
            with self.decide(live, decide_deletion(owners)):
                await self._delete_object(node.identity, live, policy)

    async def _classify_references(self, live: Stored) -> ClassifiedReferences | None:
        """Looks up an object's owners. Returns None if it has none, or if one of them cannot be looked up."""
        if not live.metadata.owner_references:
            return None
        owners = ClassifiedReferences([], [], [])
        for reference in live.metadata.owner_references:
            identity = identity_of_owner(reference, live.namespace)
            if identity in self._absent_owners or replace(identity, namespace="") in self._absent_owners:
                owners.dangling.append(reference)
                continue
            if self._is_unresolvable(identity):
                return None
            owner = await self._get_object(identity)
            if owner is None:
                self._remember_absent(identity)
                owners.dangling.append(reference)
            elif is_deleting(owner, FOREGROUND):
                owners.waiting.append(reference)
            else:
                owners.solid.append(reference)
        return owners

    async def _get_object(self, identity: Identity) -> Stored | None:
        """Reads an object from the API server. Returns None if it does not exist or has a different UID."""
        resource = self._resource(identity)
        namespace = identity.namespace if resource.namespaced else ""
        try:
            live = await self.client.get(resource, identity.name, namespace)
        except NotFoundError:
            return None
        return live if live.uid == identity.uid else None

    async def _process_deleting_dependents_item(self, node: OwnerNode, live: Stored) -> None:
        """Removes the finalizer of an owner that has no blocking dependents left, or else enqueues them."""
        blocking = node.blocking_dependents()
        if not blocking:
            with self.decide(live, rules.DEPENDENTS_GONE()):
                await self._remove_finalizer(node.identity, FOREGROUND)
            return
        if FOREGROUND in live.metadata.finalizers:
            waits_for = blocker_names(name_of(dependent.identity) for dependent in blocking)
            self.decide(live, rules.DEPENDENTS_REMAIN(dependents=len(blocking), waits_for=waits_for))
        for dependent in blocking:
            if not dependent.is_deleting_dependents:
                self.queue.add(dependent.identity.uid)

    async def _orphan_dependents(self, uid: str) -> None:
        """Removes the owner reference from all dependents of an owner, and then removes the owner's finalizer."""
        node = self._graph.nodes.get(uid)
        if node is None:
            return
        orphaned = rules.ORPHAN_DEPENDENT(owner=f"{node.identity.kind} {node.identity.name}")
        errors = []
        for dependent in list(node.dependents.values()):
            try:
                with self.decide(name_of(dependent.identity), orphaned):
                    await self._delete_owner_references(dependent.identity, [uid])
            except (ApiError, TransportError) as error:
                errors.append(error)  # The other dependents are still orphaned.
        if errors:
            raise errors[0]
        await asyncio.sleep(ORPHANED_SECONDS)
        with self.decide(name_of(node.identity), rules.DEPENDENTS_ORPHANED()):
            await self._remove_finalizer(node.identity, ORPHAN)

    async def _delete_owner_references(self, identity: Identity, owners: Sequence[str]) -> None:
        """Removes the owner references with these UIDs from an object, if it still exists."""
        if self._resource(identity).custom:
            await self._delete_owner_references_by_merge_patch(identity, owners)
            return
        removed = [{"$patch": "delete", "uid": uid} for uid in owners]
        patch = {"metadata": {"ownerReferences": removed, "uid": identity.uid}}
        with suppress(NotFoundError):
            await self.client.patch(self._resource(identity), identity.name, patch, identity.namespace)

    async def _delete_owner_references_by_merge_patch(self, identity: Identity, owners: Sequence[str]) -> None:
        """Removes owner references with a JSON merge patch, since custom resources have no strategic merge patch."""
        live = await self._get_object(identity)
        if live is None:
            return
        kept = [reference for reference in owners_of(live) if reference["uid"] not in owners]
        await self._patch_metadata(identity, live, {"ownerReferences": kept or None})

    async def _unblock_owners(self, identity: Identity, live: Stored) -> None:
        """Sets `blockOwnerDeletion: false` in an object's owner references."""
        resource = self._resource(identity)
        if resource.custom:
            references = [{**owner, "blockOwnerDeletion": False} for owner in owners_of(live)]
            await self._patch_metadata(identity, live, {"ownerReferences": references})
        elif blocking := [owner for owner in owners_of(live) if owner.get("blockOwnerDeletion")]:
            references = [{**owner, "blockOwnerDeletion": False} for owner in blocking]
            patch = {"metadata": {"ownerReferences": references, "uid": identity.uid}}
            await self.client.patch(resource, identity.name, patch, identity.namespace)

    async def _remove_finalizer(self, identity: Identity, finalizer: str) -> None:
        async def attempt() -> None:
            live = await self._get_object(identity)
            if live is not None and finalizer in live.metadata.finalizers:
                remaining = [name for name in live.metadata.finalizers if name != finalizer]
                await self._patch_metadata(identity, live, {"finalizers": remaining})

        await retry_on_conflict(DEFAULT_BACKOFF, attempt)

    async def _patch_metadata(self, identity: Identity, live: Stored, fields: Object) -> None:
        """Replaces fields of an object's metadata, if it still exists. Raises ConflictError if it has changed."""
        patch = {"metadata": {"resourceVersion": live.metadata.resource_version, **fields}}
        resource = self._resource(identity)
        with suppress(NotFoundError):
            await self.client.patch(resource, identity.name, patch, identity.namespace, patch_type=MERGE_PATCH)

    async def _delete_object(self, identity: Identity, live: Stored, policy: str) -> None:
        """Deletes an object, unless its owners have changed since `live` was read: it may have been adopted."""
        resource = self._resource(identity)
        delete = partial(self.client.delete, resource, live.name, live.namespace, propagation_policy=policy)
        with suppress(NotFoundError):
            try:
                await delete(uid=live.uid, resource_version=live.metadata.resource_version)
            except ConflictError:
                latest = await self._get_object(identity)
                if latest is None or owners_of(latest) != owners_of(live):
                    raise
                await delete(uid=live.uid)  # Otherwise an object that changes often could never be deleted.

    def _remember_absent(self, identity: Identity) -> None:
        if len(self._absent_owners) >= ABSENT_OWNERS_MAX:
            del self._absent_owners[next(iter(self._absent_owners))]
        self._absent_owners[identity] = None

    def _remember_deleted_owner(self, node: OwnerNode) -> None:
        """Covers each served version that a dependent names, because a lookup fails once the owner's CRD is deleted."""
        owner = node.identity
        self._remember_absent(owner)
        for dependent in node.dependents.values():
            api_version = dependent.reference_to(owner.uid).api_version
            if api_version != owner.api_version and self._kinds.find(api_version, owner.kind):
                self._remember_absent(replace(owner, api_version=api_version))

    def _enqueue_work(self, work: GraphWork) -> None:
        for dependent, owner_uid in work.cross_namespace:
            self._report_invalid_namespace_owner_ref(dependent.identity, dependent.reference_to(owner_uid))
        for uid in work.to_delete:
            self.queue.add(uid)
        for uid in work.to_orphan:
            self.queue.add(TO_ORPHAN + uid)

    def _report_invalid_namespace_owner_ref(self, dependent: Identity, owner: OwnerReference) -> None:
        namespace = dependent.namespace
        about = {"kind": dependent.kind, "name": dependent.name, "uid": dependent.uid}
        about["apiVersion"] = dependent.api_version
        if namespace:
            about["namespace"] = namespace
        reference = f"[{owner.api_version}/{owner.kind}, namespace: {namespace}, name: {owner.name}, uid: {owner.uid}]"
        message = f'ownerRef {reference} does not exist in namespace "{namespace}"'
        self.recorder.event(about, WARNING, "OwnerRefInvalidNamespace", message)

    def _object_added(self, stored: Stored) -> None:
        self._enqueue_work(self._graph.add_object(stored))

    def _object_updated(self, old: Stored, stored: Stored) -> None:
        self._enqueue_work(self._graph.update_object(old, stored))

    def _object_deleted(self, stored: Stored) -> None:
        uid = stored.uid
        node = self._graph.nodes.get(uid)
        if node is not None and node.dependents:
            self._remember_deleted_owner(node)
        self._enqueue_work(self._graph.remove_object(uid))


def decide_deletion(owners: ClassifiedReferences) -> Decision:
    """Returns the reason for deleting an object that has no remaining owner."""
    if owners.waiting:
        return rules.OWNER_DELETING(owners=owner_names(owners.waiting))
    return rules.OWNER_GONE(owners=owner_names(owners.dangling))


def owner_names(references: Iterable[OwnerReference]) -> list[str]:
    """Returns names such as `ReplicaSet web-5d8f`."""
    return [f"{reference.kind} {reference.name}" for reference in references]


def name_of(identity: Identity) -> str:
    """Returns a name such as `Pod default/web-1`."""
    key = f"{identity.namespace}/{identity.name}" if identity.namespace else identity.name
    return f"{identity.kind} {key}"


def owners_of(stored: Stored) -> Sequence[Object]:
    """Returns the raw owner references of an object."""
    return stored.object["metadata"].get("ownerReferences") or ()


def is_collectable(resource: Resource) -> bool:
    """Whether the garbage collector watches a resource. Events are ignored, because they expire by themselves."""
    return "delete" in resource.verbs and resource.plural != "events"
