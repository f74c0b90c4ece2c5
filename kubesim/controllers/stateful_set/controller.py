"""The sync loop of the StatefulSet controller: finds the revisions and Pods of a StatefulSet, and updates its status.

`sync.py` creates and deletes the Pods. As upstream, no PVC or ControllerRevision event causes a sync.

Left out: upstream also deletes old revisions when the sync has failed to write a revision or the status. Upstream does
not wait for its cache to contain a revision that it has written, and keeps a revision that only lacks newer defaults.
Upstream: stateful_set.go and stateful_set_control.go in pkg/controller/statefulset.
"""

from collections.abc import Iterable, Sequence
from functools import partial
from typing import NamedTuple

from kubesim.api.resources import CONTROLLER_REVISIONS, PERSISTENT_VOLUME_CLAIMS, STATEFUL_SETS
from kubesim.api.selectors import Selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import StatefulSet, StatefulSetSpec, deref
from kubesim.controllers import controller_history as history
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.oversized import wait_if_oversized
from kubesim.controllers.ownership import Claims, get_orphans, plan_claims
from kubesim.controllers.pod_owner import PodOwnerController
from kubesim.controllers.pod_tracker import PodTracker
from kubesim.controllers.stateful_set.claims import ClaimControl
from kubesim.controllers.stateful_set.pod_index import PodIndex
from kubesim.controllers.stateful_set.pods import get_ordinal, is_member_of, ordinals, possible_set_names
from kubesim.controllers.stateful_set.status import (
    Revisions,
    complete_update,
    inconsistent_status,
    next_availability_check,
    omit_empty,
)
from kubesim.controllers.stateful_set.sync import StatefulSetSync


class IndexedSet(NamedTuple):
    """The index of a StatefulSet's Pods, and the version of the StatefulSet for which it was built."""

    owner: Stored
    pods: PodIndex


class StatefulSetController(PodOwnerController):
    """Reconciles StatefulSets."""

    name = "statefulset-controller"
    workers = 5
    resource = STATEFUL_SETS

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.revisions = self.informers.of(CONTROLLER_REVISIONS)
        self._history = history.ControllerHistory(self.client, self.decide, STATEFUL_SETS, self.revisions)
        claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._claims = ClaimControl(self.client, self.decide, self.recorder, claims, self.consistency)
        self._tracker = PodTracker(self.pods, self.ref_manager)
        self._indexed: dict[str, IndexedSet] = {}
        claims.add_handler(on_add=self._unsettle_pod_of, on_update=lambda _, new: self._unsettle_pod_of(new))
        self.sets.add_handler(on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue)

    def spec_of(self, owner: Stored) -> StatefulSetSpec:
        """Returns the spec of a StatefulSet."""
        return owner.view(StatefulSet).spec

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Syncs one StatefulSet: claims and reconciles its Pods, updates the status, and deletes old revisions."""
        owner = self.sets.get(key)
        if owner is None:
            self.consistency.clear(key)
            self._drop_index(key)
            return  # The StatefulSet was deleted. The garbage collector deletes its Pods.
        self.consistency.ensure_ready(key)
        selector = self.selector_of(owner)
        all_revisions = await self._history.adopt_orphan_revisions(owner, selector)
        pods = await self._claim_pods(owner, selector)
        current, update, collisions = await self._get_stateful_set_revisions(owner, all_revisions)
        names = Revisions(current.name, update.name, collisions)
        templates = (history.template_of(current), history.template_of(update))
        now = self.sim.clock.unix_seconds()
        sync = StatefulSetSync(
            self.client, self.decide, self.recorder, self._claims, owner, names, templates, pods, now
        )
        error = await sync.run()
        for pod in sync.written_pods:
            self.pod_control.record_write(owner, pod)
        await self._update_status(owner, sync.status())
        await self._truncate_history(owner, pods, all_revisions, names)
        await self.simulate_sync_duration(len(pods))
        await wait_if_oversized(len(sync.ordinals), len(pods))
        if error is not None:
            raise error
        if seconds := next_availability_check(pods.unsettled_pods(), sync.min_ready_seconds, now):
            self.queue.add_after(key, seconds)

    async def _claim_pods(self, owner: Stored, selector: Selector) -> PodIndex:
        """Adopts and releases Pods, and returns the owned ones."""
        indexed = self._indexed.get(owner.key)
        if indexed is None or (indexed.owner.uid, indexed.owner.object["spec"]) != (owner.uid, owner.object["spec"]):
            self._drop_index(owner.key)
            indexed = self._indexed[owner.key] = IndexedSet(owner, PodIndex(ordinals(self.spec_of(owner))))
        indexed.pods.apply(await self._tracker.claim(owner, partial(self._plan_claims, owner, selector)))
        return indexed.pods

    def _plan_claims(self, owner: Stored, selector: Selector, owned: Iterable[Stored]) -> Claims:
        """A Pod must match both the selector and the name."""
        orphans = [pod for pod in get_orphans(self.pods, owner.namespace) if is_member_of(owner.name, pod)]
        claims = plan_claims(owner, selector, owned, orphans)
        if foreign := [pod for pod in claims.keep if not is_member_of(owner.name, pod)]:
            claims = claims._replace(keep=[pod for pod in claims.keep if pod not in foreign])
            if not owner.metadata.deletion_timestamp:
                claims = claims._replace(release=[*claims.release, *foreign])
        return claims

    async def _get_stateful_set_revisions(
        self, owner: Stored, all_revisions: Sequence[Stored]
    ) -> tuple[Stored, Stored, int]:
        """Returns the current revision, the update revision and the collision count.

        The update revision is the one with the template in the spec. It is created or renumbered if necessary.
        """
        status = owner.view(StatefulSet).status
        collisions = status.collision_count or 0
        patch = history.get_patch(owner.object)
        equal = [revision for revision in all_revisions if history.data_of(revision) == patch]
        if equal and history.data_of(all_revisions[-1]) == patch:
            update = all_revisions[-1]
        elif equal:
            update = await self._history.renumber(equal[-1], history.next_revision(all_revisions))
            self.consistency.wrote_at(owner.key, self.revisions, update.revision)
        else:
            update, collisions = await self._history.create(owner, history.next_revision(all_revisions), collisions)
            self.consistency.wrote_at(owner.key, self.revisions, update.revision)
        current = next((revision for revision in all_revisions if revision.name == status.current_revision), update)
        return current, update, collisions

    async def _update_status(self, owner: Stored, status: Object) -> None:
        """Updates the status if it has changed. The conditions belong to other clients, and are kept."""
        old = owner.object.get("status") or {}
        status = complete_update(self.spec_of(owner), status) | {"conditions": old.get("conditions")}
        if inconsistent_status(status, old):
            await self.write_status(owner, {"status": omit_empty(status)})

    async def _truncate_history(
        self, owner: Stored, pods: PodIndex, all_revisions: Sequence[Stored], revisions: Revisions
    ) -> None:
        """Deletes the oldest unused revisions beyond `revisionHistoryLimit`."""
        used = {revisions.current, revisions.update, *pods.revisions_in_use()}
        old = [revision for revision in all_revisions if revision.name not in used]
        limit = deref(self.spec_of(owner).revision_history_limit, 10)
        if limit < 0:
            return  # A negative limit keeps all revisions.
        for revision in old[: max(0, len(old) - limit)]:
            await self._history.truncate(owner, revision, limit)

    # -- the index of Pods ----------------------------------------------------------------------------

    def _unsettle_pod_of(self, claim: Stored) -> None:
        """Makes the next sync check the owner references of a PVC that has changed."""
        for name in possible_set_names(claim.name) if self._indexed else ():
            if (indexed := self._indexed.get(f"{claim.namespace}/{name}")) is not None:
                indexed.pods.unsettle(get_ordinal(claim.name))

    def _drop_index(self, key: str) -> None:
        if (indexed := self._indexed.pop(key, None)) is not None:
            self._tracker.forget(indexed.owner)
