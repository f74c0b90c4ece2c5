"""Tells a controller which Pods of an owner have changed since its last sync. This does not affect behaviour.

A StatefulSet or DaemonSet that replaces its Pods one at a time is synced several times for each Pod. If every sync read
every Pod, a rollout would take quadratic time. So these controllers keep an index of each owner's Pods, and update it
with the changes. Upstream lists all Pods in every sync.
"""

from collections.abc import Callable, Collection, Iterable
from typing import NamedTuple

from kubesim.api.stored import Stored
from kubesim.client.informer import Informer
from kubesim.controllers.ownership import (
    Claims,
    ControllerRefManager,
    controller_key,
    get_controlled,
    owner_key,
)


class PodChanges(NamedTuple):
    """The keys of the Pods that an owner has lost, and its new or changed Pods. Apply the removals first.

    New Pods are in the informer's order. If `is_complete`, then `updated` has all Pods and replaces what was known.
    """

    removed: Collection[str]
    updated: Collection[Stored]
    is_complete: bool


class Pending(NamedTuple):
    """The changes to one owner's Pods that no sync has taken yet, by Pod key."""

    removed: dict[str, None]
    updated: dict[str, Stored]


class PodTracker:
    """Claims the Pods of owners, and collects the changes between two claims."""

    def __init__(self, pods: Informer, ref_manager: ControllerRefManager) -> None:
        self._pods = pods
        self._ref_manager = ref_manager
        # By `owner_key`. Invariant: the last claim of these owners kept every Pod and adopted none.
        self._pending: dict[str, Pending] = {}
        pods.add_handler(on_add=self._put, on_update=self._update, on_delete=self._remove)

    async def claim(self, owner: Stored, plan_claims: Callable[[Iterable[Stored]], Claims]) -> PodChanges:
        """Adopts and releases Pods, and returns how the owned Pods differ from those of the last call.

        `plan_claims` plans for the orphans and for the owned Pods that it is given. Call `forget` if its rules change.
        """
        key = owner_key(owner)
        pending = self._pending.pop(key, None)
        if pending is not None and _changes_nothing(plan_claims(pending.updated.values()), pending.updated):
            self._pending[key] = Pending({}, {})
            return PodChanges(pending.removed, pending.updated.values(), is_complete=False)
        owned = get_controlled(self._pods, owner)
        claims = plan_claims(owned)
        if _changes_nothing(claims, owned):
            self._pending[key] = Pending({}, {})
        return PodChanges((), await self._ref_manager.claim(owner, claims), is_complete=True)

    def forget(self, owner: Stored) -> None:
        """Stops collecting an owner's changes. Its next claim is complete."""
        self._pending.pop(owner_key(owner), None)

    def _put(self, pod: Stored) -> None:
        if self._pending and (pending := self._pending.get(controller_key(pod))) is not None:
            pending.updated[pod.key] = pod

    def _update(self, old: Stored, new: Stored) -> None:
        if self._pending:
            if controller_key(old) != controller_key(new):
                self._remove(old)
            self._put(new)

    def _remove(self, pod: Stored) -> None:
        if self._pending and (pending := self._pending.get(controller_key(pod))) is not None:
            pending.updated.pop(pod.key, None)
            pending.removed[pod.key] = None


def _changes_nothing(claims: Claims, owned: Collection[object]) -> bool:
    return len(claims.keep) == len(owned) and not claims.adopt
