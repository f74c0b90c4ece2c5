"""Controller references: an owner adopts the orphans that match its selector and releases objects that no longer do.

The owner reference with `controller: true` names the one owner that manages an object. Matching labels are not enough:
two ReplicaSets may select the same Pod, but only one can own it. Before an adoption, the owner is read from the API
server, because the cache may still contain an owner that has just been deleted.
Upstream: pkg/controller/controller_ref_manager.go.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from kubesim.api.errors import ApiError, InvalidError, NotFoundError, TransportError
from kubesim.api.meta import owner_reference
from kubesim.api.resources import STATEFUL_SETS, Resource
from kubesim.api.selectors import Selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers.controller import RetryLaterError
from kubesim.controllers.workload_decisions import Decide, kind_and_name
from kubesim.sim import Effect, Rule

BY_CONTROLLER = "controller reference"  # Indexes objects by namespace and controller, and orphans by namespace.
SYNC_ERRORS = (ApiError, TransportError, RetryLaterError)  # The errors after which a sync is retried.


class Claims(NamedTuple):
    """The objects that an owner keeps, adopts and releases."""

    keep: Sequence[Stored]
    adopt: Sequence[Stored]
    release: Sequence[Stored]


def index_by_controller(informer: Informer) -> None:
    """Adds the index for `get_controlled` and `get_orphans`, unless the shared informer already has it."""
    if not informer.has_index(BY_CONTROLLER):
        informer.add_index(BY_CONTROLLER, _controller_index_key)


def _controller_index_key(stored: Stored) -> tuple[str]:
    return (controller_key(stored),)


def controller_key(stored: Stored) -> str:
    """Returns the `owner_key` of an object's controller, or the namespace of an orphan."""
    controller = stored.metadata.controller
    if controller is None:
        return stored.namespace
    return f"{stored.namespace}/{controller.kind}/{controller.name}/{controller.uid}"


def owner_key(owner: Stored) -> str:
    """Identifies an owner by its namespace, kind, name and UID."""
    return f"{owner.namespace}/{owner.object['kind']}/{owner.name}/{owner.uid}"


def get_controlled(informer: Informer, owner: Stored) -> Sequence[Stored]:
    """Returns the objects in the owner's namespace whose controller reference has the owner's kind, name and UID."""
    return informer.by_index(BY_CONTROLLER, owner_key(owner))


def get_orphans(informer: Informer, namespace: str) -> Sequence[Stored]:
    """Returns the objects in a namespace that have no controller."""
    return informer.by_index(BY_CONTROLLER, namespace)


def is_controlled_by(stored: Stored, owner: Stored) -> bool:
    """Whether the object's controller is `owner`."""
    controller = stored.metadata.controller
    return controller is not None and controller.uid == owner.uid


def resolve_controller_ref(informer: Informer, namespace: str, reference: OwnerReference | None) -> Stored | None:
    """Returns the object that a reference points to, if `informer` has one with that kind, name and UID."""
    if reference is None or reference.kind != informer.resource.kind:
        return None
    owner = informer.get(f"{namespace}/{reference.name}")
    return owner if owner is not None and owner.uid == reference.uid else None


async def get_live_object(client: Client, resource: Resource, namespace: str, name: str, uid: str) -> Stored | None:
    """Reads an object from the API server, bypassing the cache. Returns None if it is missing or has another UID."""
    try:
        found = await client.get(resource, name, namespace)
    except NotFoundError:
        return None
    return found if found.uid == uid else None


def plan_claims(owner: Stored, selector: Selector, owned: Iterable[Stored], orphans: Iterable[Stored]) -> Claims:
    """Decides which objects to keep, adopt and release, according to the owner's selector.

    An owner that is being deleted neither adopts nor releases anything.
    """
    keep: list[Stored] = []
    release: list[Stored] = []
    for stored in owned:
        if selector.matches(stored.metadata.labels):
            keep.append(stored)
        else:
            release.append(stored)
    if owner.metadata.deletion_timestamp:
        return Claims(keep, (), ())
    adopt = [
        orphan
        for orphan in orphans
        if not orphan.metadata.deletion_timestamp and selector.matches(orphan.metadata.labels)
    ]
    return Claims(keep, adopt, release)


class ControllerRefManager:
    """Adopts and releases `dependents` by patching their owner references.

    `finalizers` are added to an object on adoption and removed on release. `on_write` is called with the owner and
    the patched object.
    """

    def __init__(
        self,
        client: Client,
        decide: Decide,
        owners: Resource,
        dependents: Resource,
        *,
        finalizers: Sequence[str] = (),
        on_write: Callable[[Stored, Stored], None] | None = None,
    ) -> None:
        self._finalizers = finalizers
        self._on_write = on_write
        self._client = client
        self._decide = decide
        self._owners = owners
        self._dependents = dependents

    async def claim(self, owner: Stored, claims: Claims) -> list[Stored]:
        """Applies the claims, and returns the kept objects followed by the adopted ones.

        A failed patch does not prevent the others. The first error is raised at the end.
        """
        claimed = list(claims.keep)
        errors: list[Exception] = []
        for stored in claims.release:
            try:
                await self._release(owner, stored)
            except SYNC_ERRORS as error:
                errors.append(error)
        if claims.adopt:
            await self._check_can_adopt(owner)
        for orphan in claims.adopt:
            try:
                claimed.append(await self._adopt(owner, orphan))
            except NotFoundError:
                continue  # The orphan was deleted in the meantime.
            except SYNC_ERRORS as error:
                errors.append(error)
        if errors:
            raise errors[0]
        return claimed

    async def _check_can_adopt(self, owner: Stored) -> None:
        fresh = await self._client.get(self._owners, owner.name, owner.namespace)
        key = f"{owner.namespace}/{owner.name}"
        if fresh.uid != owner.uid:
            kind = self._owners.kind
            raise RetryLaterError(f"original {kind} {key} is gone: got uid {fresh.uid}, wanted {owner.uid}")
        if deleted := fresh.metadata.deletion_timestamp:
            raise RetryLaterError(f"{key} has just been deleted at {deleted}")

    async def _adopt(self, owner: Stored, orphan: Stored) -> Stored:
        metadata: Object = {"ownerReferences": [owner_reference(owner.object)], "uid": orphan.uid}
        if self._finalizers:
            metadata["finalizers"] = list(self._finalizers)
        with self._decide(orphan, ADOPTED(owner=kind_and_name(owner))):
            return await self._patch(owner, orphan, metadata)

    async def _release(self, owner: Stored, stored: Stored) -> None:
        delete_directive = {"$patch": "delete", "uid": owner.uid}
        metadata: Object = {"uid": stored.uid, "ownerReferences": [delete_directive]}
        if self._finalizers:
            metadata["$deleteFromPrimitiveList/finalizers"] = list(self._finalizers)
        decision = RELEASED(owner=kind_and_name(owner), checks_name=self._owners is STATEFUL_SETS)
        # The patch fails if the object was deleted or replaced in the meantime.
        with suppress(NotFoundError, InvalidError), self._decide(stored, decision):
            await self._patch(owner, stored, metadata)

    async def _patch(self, owner: Stored, stored: Stored, metadata: Object) -> Stored:
        patched = await self._client.patch(self._dependents, stored.name, {"metadata": metadata}, stored.namespace)
        if self._on_write is not None:
            self._on_write(owner, patched)
        return patched


ADOPTED = Rule(
    "ownership.adopted",
    Effect.ACTS,
    brief="{owner} adopts it: the labels match, and it had no controller",
    text="{owner} adopted {kind} {name}, because the {kind} had no controller and its labels matched the selector. An "
    "adopted {kind} counts like one that {owner} created.",
    remedy="To keep a {kind} independent, give it labels that the selector of {owner} does not match.",
    controlled_by="metadata.labels, the owner's spec.selector",
)
RELEASED = Rule(
    "ownership.released",
    Effect.ACTS,
    brief="{owner} releases it, because it no longer matches",
    text="{owner} released {kind} {name}, because its labels no longer matched the selector{checks_name:? or its name "
    "was not the StatefulSet's name and an ordinal|}. A released {kind} is not deleted, but no longer counts for "
    "{owner}.",
    remedy="Restore the labels, and {owner} adopts the {kind} again.",
    controlled_by="metadata.labels, the owner's spec.selector",
)
