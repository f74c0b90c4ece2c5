"""The garbage collector's graph of owners and dependents, updated from watch events. No I/O.

Each node is an object. If an owner reference names an object that has not been observed, the graph gets a virtual node,
whose existence has to be verified. Every update of the graph returns the UIDs of the objects that may have to be
deleted or to orphan their dependents.

The graph is keyed by UID, but a reference is valid only if its kind and name are right too, and if the owner is
cluster-scoped or in the dependent's namespace. An invalid reference must never affect the owner's other dependents.
Upstream: graph.go and graph_builder.go in pkg/controller/garbagecollector.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import OwnerReference

FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"


class Identity(msgspec.Struct, frozen=True, order=True):
    """The API version, kind, namespace, name and UID of an object."""

    api_version: str
    kind: str
    namespace: str
    name: str
    uid: str


class OwnerNode:
    """One object in the graph."""

    __slots__ = ("dependents", "identity", "is_being_deleted", "is_deleting_dependents", "is_virtual", "owners")

    def __init__(self, identity: Identity, *, is_virtual: bool = False) -> None:
        self.identity = identity
        self.owners: Sequence[OwnerReference] = ()
        self.dependents: dict[str, OwnerNode] = {}  # By uid, in order of arrival.
        self.is_virtual = is_virtual
        self.is_being_deleted = False
        self.is_deleting_dependents = False  # It is in foreground deletion, waiting for its dependents.

    def reference_to(self, uid: str) -> OwnerReference:
        """Returns the object's reference to one of its owners."""
        return next(owner for owner in self.owners if owner.uid == uid)

    def refers_to(self, owner: Identity) -> bool:
        """Whether the object's reference with the owner's UID also has the owner's kind, name and namespace."""
        if owner.namespace not in ("", self.identity.namespace):
            return False
        reference = self.reference_to(owner.uid)
        return (reference.api_version, reference.kind, reference.name) == (owner.api_version, owner.kind, owner.name)

    def blocking_dependents(self) -> list[OwnerNode]:
        """Returns the dependents with `blockOwnerDeletion`, which a foreground deletion waits for."""
        uid = self.identity.uid
        return [
            dependent
            for dependent in self.dependents.values()
            if any(owner.uid == uid and owner.block_owner_deletion for owner in dependent.owners)
        ]


class GraphWork(msgspec.Struct, frozen=True):
    """The UIDs to enqueue after a graph update, in order, and the invalid references to report."""

    to_delete: Sequence[str] = ()
    to_orphan: Sequence[str] = ()
    cross_namespace: Sequence[tuple[OwnerNode, str]] = ()  # Dependents, and the UID of an owner in another namespace.


NO_WORK = GraphWork()


class OwnerGraph:
    """The graph of all objects, with owner references as edges."""

    def __init__(self) -> None:
        self.nodes: dict[str, OwnerNode] = {}

    def add_object(self, stored: Stored) -> GraphWork:
        """Handles an add event."""
        node = self.nodes.get(stored.uid)
        if node is None:
            node = self.nodes[stored.uid] = OwnerNode(identity_of(stored))
            return self._process_transitions(node, stored, was_waiting=False, was_orphaning=False)
        node.is_virtual = False
        node.identity = identity_of(stored)
        return merge_work(
            *(check_reference(dependent, node) for dependent in node.dependents.values()),
            self._process_transitions(node, stored, was_waiting=False, was_orphaning=False),
        )

    def update_object(self, old: Stored, stored: Stored) -> GraphWork:
        """Handles an update event. Most updates do not affect the graph."""
        # Read the raw dicts: every node heartbeat passes through here, and building views would be slow.
        before = old.object["metadata"]
        after = stored.object["metadata"]
        if (
            before.get("ownerReferences") == after.get("ownerReferences")
            and before.get("finalizers") == after.get("finalizers")
            and ("deletionTimestamp" in before) == ("deletionTimestamp" in after)
        ):
            return NO_WORK
        node = self.nodes.get(stored.uid)
        if node is None or node.is_virtual:
            return self.add_object(stored)
        was_waiting = is_deleting(old, FOREGROUND)
        was_orphaning = is_deleting(old, ORPHAN)
        return self._process_transitions(node, stored, was_waiting, was_orphaning)

    def remove_object(self, uid: str) -> GraphWork:
        """Removes an object or a virtual node. Returns its dependents and the owners that were waiting for it."""
        node = self.nodes.pop(uid, None)
        if node is None:
            return NO_WORK
        to_delete = list(node.dependents)
        for reference in node.owners:
            owner = self.nodes.get(reference.uid)
            if owner is not None:
                owner.dependents.pop(uid, None)
                if owner.is_deleting_dependents:
                    to_delete.append(owner.identity.uid)
        return GraphWork(to_delete)

    def remove_absent(self, absent: Identity) -> GraphWork:
        """Handles the API server's answer that there is no object with this identity.

        That says nothing about an object with the same UID and another kind, name or namespace. So a virtual node
        stays while other references to its UID remain, and takes the next of their identities to be verified.
        """
        node = self.nodes.get(absent.uid)
        if node is None:
            return NO_WORK
        matching = [uid for uid, dependent in node.dependents.items() if dependent.refers_to(absent)]
        if not node.is_virtual:
            return self.remove_object(absent.uid) if node.identity == absent else GraphWork(matching)
        alternates = sorted(
            identity_of_owner(dependent.reference_to(absent.uid), dependent.identity.namespace)
            for dependent in node.dependents.values()
            if not dependent.refers_to(absent)
        )
        if not alternates:
            return self.remove_object(absent.uid)
        node.identity = next((identity for identity in alternates if identity > absent), alternates[0])
        return GraphWork(matching)

    def _process_transitions(
        self, node: OwnerNode, stored: Stored, was_waiting: bool, was_orphaning: bool
    ) -> GraphWork:
        """Updates a node's owners, and detects the start of a foreground or orphan deletion."""
        work = self._change_owners(node, stored.metadata.owner_references)
        if stored.metadata.deletion_timestamp:
            node.is_being_deleted = True
        if is_deleting(stored, ORPHAN) and not was_orphaning:
            return merge_work(work, GraphWork(to_orphan=[stored.uid]))
        if is_deleting(stored, FOREGROUND) and not was_waiting:
            node.is_deleting_dependents = True
            return merge_work(work, GraphWork([*node.dependents, stored.uid]))
        return work

    def _change_owners(self, node: OwnerNode, owners: Sequence[OwnerReference]) -> GraphWork:
        before = node.owners
        node.owners = owners
        if before == owners:
            return NO_WORK
        old_owners = {owner.uid: owner for owner in before}
        new_owners = {owner.uid: owner for owner in owners}
        unblocked = [
            uid
            for uid, owner in old_owners.items()
            if owner.block_owner_deletion and (uid not in new_owners or not new_owners[uid].block_owner_deletion)
        ]
        for uid in old_owners:
            if uid not in new_owners and uid in self.nodes:
                self.nodes[uid].dependents.pop(node.identity.uid, None)
        added = [
            self._add_dependent_to_owner(node, owner) for uid, owner in new_owners.items() if uid not in old_owners
        ]
        waiting = [uid for uid in unblocked if uid in self.nodes and self.nodes[uid].is_deleting_dependents]
        return merge_work(GraphWork(waiting), *added)

    def _add_dependent_to_owner(self, node: OwnerNode, reference: OwnerReference) -> GraphWork:
        """Adds an edge. An unknown owner becomes a virtual node, which has to be verified."""
        owner = self.nodes.get(reference.uid)
        if owner is None or (owner.is_virtual and not owner.dependents):  # Polling stops with the last dependent.
            identity = identity_of_owner(reference, node.identity.namespace)
            owner = self.nodes[reference.uid] = OwnerNode(identity, is_virtual=True)
            work = GraphWork([reference.uid])
        else:
            work = check_reference(node, owner)
        owner.dependents[node.identity.uid] = node
        return work


def check_reference(dependent: OwnerNode, owner: OwnerNode) -> GraphWork:
    """Enqueues a dependent whose reference disagrees with what is known about the owner."""
    known = owner.identity
    is_other_namespace = known.namespace != dependent.identity.namespace
    if owner.is_virtual:  # The owner's namespace is only that of its first dependent.
        is_valid = dependent.refers_to(known) and not is_other_namespace
        return NO_WORK if is_valid else GraphWork([dependent.identity.uid])
    if known.namespace and is_other_namespace:
        return GraphWork([dependent.identity.uid], cross_namespace=[(dependent, known.uid)])
    return NO_WORK if dependent.refers_to(known) else GraphWork([dependent.identity.uid])


def identity_of(stored: Stored) -> Identity:
    """Returns the identity of an object."""
    api_version = stored.object["apiVersion"]
    kind = stored.object["kind"]
    return Identity(api_version, kind, stored.namespace, stored.name, stored.uid)


def identity_of_owner(reference: OwnerReference, namespace: str) -> Identity:
    """Returns the identity of the owner that a reference in `namespace` points to."""
    return Identity(reference.api_version, reference.kind, namespace, reference.name, reference.uid)


def is_deleting(stored: Stored, finalizer: str) -> bool:
    """Whether an object is being deleted and still has `finalizer`."""
    return bool(stored.metadata.deletion_timestamp) and finalizer in stored.metadata.finalizers


def merge_work(*parts: GraphWork) -> GraphWork:
    """Concatenates results."""
    return GraphWork(
        [uid for part in parts for uid in part.to_delete],
        [uid for part in parts for uid in part.to_orphan],
        [reference for part in parts for reference in part.cross_namespace],
    )
