"""Keeps the numbered Pods of StatefulSets, each with a name and storage of its own.

This file finds the revisions and Pods of a set and writes its status; `sync` creates and deletes Pods.
Upstream: pkg/controller/statefulset/stateful_set.go and stateful_set_control.go.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Sequence
from itertools import islice
from typing import TypeVar

import msgspec

from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import CONTROLLER_REVISIONS, PERSISTENT_VOLUME_CLAIMS, PODS, STATEFUL_SETS
from kubesim.api.selectors import Selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, StatefulSet, StatefulSetSpec, deref
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers import controller_history as history
from kubesim.controllers.controller import ControllerContext, RetryLaterError
from kubesim.controllers.oversized import creations_allowed, wait_if_oversized
from kubesim.controllers.ownership import ORPHANS, Claimer, plan_claims
from kubesim.controllers.pod_owner import PodOwnerController, slow_start_batches
from kubesim.controllers.stateful_set import pods as identity
from kubesim.controllers.stateful_set.pods import (
    claim_names,
    is_available,
    is_created,
    is_leaving,
    is_member,
    is_running_and_ready,
    new_claim,
    ordinal_of,
    ordinals,
    revision_of,
)


class StatefulSetController(PodOwnerController):
    """Reconciles StatefulSets."""

    name = "statefulset-controller"
    workers = 5
    resource = STATEFUL_SETS

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.revisions = self.informers.of(CONTROLLER_REVISIONS)
        self._claimer = Claimer(self.client, STATEFUL_SETS, PODS)
        self._history = history.ControllerHistory(self.client, STATEFUL_SETS, self.revisions)
        self._claims = StatefulClaims(self.client, self.recorder, self.informers.of(PERSISTENT_VOLUME_CLAIMS))
        self.sets.add_handler(on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue)

    def spec_of(self, owner: Stored) -> StatefulSetSpec:
        """The spec of a StatefulSet."""
        return owner.view(StatefulSet).spec

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Adopts and releases, takes the next steps, writes the status, deletes old revisions."""
        owner = self.sets.get(key)
        if owner is None:
            self.writes.forget(key)
            return  # Its Pods belong to the garbage collector now.
        self.writes.check(key)
        selector = self.selector_of(owner)
        kept = await self._history.claim(owner, selector)
        pods = await self._claim(owner, selector)
        current, update, collisions = await self._revisions_of(owner, kept)
        names = Revisions(current.name, update.name, collisions)
        templates = (history.template_of(current), history.template_of(update))
        now = self.sim.clock.unix_seconds()
        sync = StatefulSync(self.client, self.recorder, self._claims, owner, names, templates, pods, now)
        error = await sync.run()
        for pod in sync.wrote:
            self.writes.wrote(key, self.pods, pod.revision)
        status = await self._update_status(owner, sync.status())
        await self._truncate(owner, pods, kept, names)
        await self.take_time(len(pods))
        await wait_if_oversized(len(sync.ordinals), len(pods))
        if error is not None:
            raise error
        if sync.minimum > 0 and status["availableReplicas"] != len(sync.ordinals):
            self.queue.add_after(key, sync.minimum)

    async def _claim(self, owner: Stored, selector: Selector) -> list[Stored]:
        """The Pods that it owns after adopting and releasing; it adopts only those that are named like its own."""
        owned = self.pods.by_index("controller", owner.uid)
        orphans = [pod for pod in self.pods.by_index(ORPHANS, owner.namespace) if is_member(owner.name, pod)]
        claims = plan_claims(owner, selector, owned, orphans)
        claims = claims._replace(keep=[pod for pod in claims.keep if is_member(owner.name, pod)])
        return await self._claimer.claim(owner, claims)

    async def _revisions_of(self, owner: Stored, kept: Sequence[Stored]) -> tuple[Stored, Stored, int]:
        """The current revision, the one to update to (made or renumbered if needed), and the collision count."""
        status = owner.view(StatefulSet).status
        collisions = status.collision_count or 0
        patch = history.template_patch(owner.object)
        equal = [revision for revision in kept if history.data_of(revision) == patch]
        if equal and history.data_of(kept[-1]) == patch:
            update = kept[-1]
        elif equal:
            update = await self._history.renumber(equal[-1], history.next_number(kept))
            self.writes.wrote(owner.key, self.revisions, update.revision)
        else:
            update, collisions = await self._history.create(owner, history.next_number(kept), collisions)
            self.writes.wrote(owner.key, self.revisions, update.revision)
        current = next((revision for revision in kept if revision.name == status.current_revision), update)
        return current, update, collisions

    async def _update_status(self, owner: Stored, status: Object) -> Object:
        """Writes the status if it differs from the stored one."""
        status = completed(self.spec_of(owner), status)
        if is_news(status, owner.object.get("status") or {}):
            await self.write_status(owner, {"status": as_written(status)})
        return status

    async def _truncate(
        self, owner: Stored, pods: Sequence[Stored], kept: Sequence[Stored], revisions: Revisions
    ) -> None:
        """Deletes the oldest revisions without Pods, down to revisionHistoryLimit."""
        used = {revisions.current, revisions.update, *(revision_of(pod) for pod in pods)}
        old = [revision for revision in kept if revision.name not in used]
        limit = deref(self.spec_of(owner).revision_history_limit, 10)
        for revision in old[: max(0, len(old) - limit)]:
            await self._history.delete(revision)


# One sync of a StatefulSet: it creates missing Pods, deletes surplus ones, then takes a step of an update.
#
# With OrderedReady a sync stops at the first Pod that is not available: a Pod is created once all before it are
# available, and Pods are deleted one by one from the highest number down. With Parallel it stops nowhere. A terminating
# Pod keeps its name until it is gone; on a dead node that takes a forced deletion. Upstream: updateStatefulSet in
# pkg/controller/statefulset/stateful_set_control.go.

Failure = Exception | None
Item = TypeVar("Item")
ERRORS = (ApiError, TransportError, RetryLaterError)


class StatefulSync:
    """One sync. `condemned` are surplus Pods, highest ordinal first.

    `replicas` has, by ordinal, the desired Pods that exist, and None for the missing ones that this sync may create.
    There can be two billion `ordinals`, so nothing iterates over all of them.
    """

    def __init__(
        self, client: Client, recorder: EventRecorder, claims: StatefulClaims, owner: Stored, revisions: Revisions,
        templates: tuple[Object, Object], pods: Sequence[Stored], now: float,
    ) -> None:  # fmt: skip
        self._client = client
        self._recorder = recorder
        self._claims = claims
        self.owner = owner
        self.revisions = revisions
        self._templates = templates  # Of the current revision and of the one to update to.
        self._now = now
        self.spec = owner.view(StatefulSet).spec
        self.minimum = self.spec.min_ready_seconds
        self.ordered = self.spec.pod_management_policy != "Parallel"
        self.wrote: list[Stored] = []  # Pods that this sync created or deleted, as they are now.
        self.deleted_for_update = 0
        wanted = self.ordinals = identity.ordinals(self.spec)
        numbered = [(identity.ordinal_of(pod.name), pod) for pod in pods]
        known = {number: pod for number, pod in numbered if number in wanted}
        missing = (number for number in wanted if number not in known)
        creations = 1 if self.ordered else creations_allowed(len(wanted), len(known))
        numbers = sorted([*known, *islice(missing, creations)])
        self.replicas = [(number, known.get(number)) for number in numbers]
        self.condemned = [
            pod for number, pod in sorted(numbered, key=lambda each: -each[0]) if number not in wanted and number >= 0
        ]

    def status(self) -> Object:
        """The counts, as far as the caches show them."""
        pods = [pod for _, pod in self.replicas if pod is not None]
        generation = self.owner.metadata.generation
        status = counted([*pods, *self.condemned], self.revisions, generation, self.minimum, self._now)
        status["currentReplicas"] -= self.deleted_for_update
        return status

    async def run(self) -> Failure:
        """Takes all steps that are possible now; returns the first error."""
        if self.owner.metadata.deletion_timestamp:
            return None
        try:
            if await self._for_all(self.replicas, self._replica):
                return None
            if await self._for_all(self.condemned, self._fix_claims):
                return None
            if await self._for_all(self.condemned, self._condemn):
                return None
            await self._update()
        except ERRORS as error:
            return error
        return None

    async def _for_all(self, items: Sequence[Item], work: Callable[[Item], Awaitable[bool]]) -> bool:
        """Whether to stop: at the first that says so with OrderedReady, else never."""
        if self.ordered:
            for item in items:
                if await work(item):
                    return True
            return False
        first: Failure = None
        position = 0
        for batch in slow_start_batches(len(items)):
            for item in items[position : position + batch]:
                try:
                    await work(item)
                except ERRORS as error:
                    first = first or error
            if first is not None:
                raise first
            position += batch
        return False

    # -- wanted Pods ----------------------------------------------------------------------------------

    async def _replica(self, place: tuple[int, Stored | None]) -> bool:
        number, pod = place
        if pod is None:
            return await self._create(number)
        if identity.is_ended(pod):
            if not identity.is_leaving(pod):
                await self._delete(pod)
            return True  # The next one can be created once the apiserver has deleted this one.
        if pod.view(Pod).status.phase == "Pending":
            await self._claims.create_missing(self.owner, pod.name, pod)
        if self.ordered and (identity.is_leaving(pod) or not self._available(pod)):
            return True
        await self._fix(pod)
        return False

    async def _create(self, number: int) -> bool:
        pod = self._new_pod(number)
        name = pod["metadata"]["name"]
        if self._claims.are_stale(self.owner, name):
            return True
        try:
            await self._claims.create_missing(self.owner, name)
            made = await self._client.create(PODS, pod, self.owner.namespace)
        except AlreadyExistsError:
            raise
        except ERRORS as error:
            self._record("Create", name, error)
            raise
        self.wrote.append(made)
        self._record("Create", made.name)
        return self.ordered

    def _new_pod(self, number: int) -> Object:
        strategy = self.spec.update_strategy
        current, update = self._templates
        is_old = False
        if strategy.type == "RollingUpdate":
            rolling = strategy.rolling_update
            kept = self.owner.view(StatefulSet).status.current_replicas if rolling is None else rolling.partition or 0
            is_old = number < identity.ordinals(self.spec).start + kept
        template, revision = (current, self.revisions.current) if is_old else (update, self.revisions.update)
        return identity.new_pod(self.owner, template, revision, number)

    async def _fix(self, pod: Stored) -> None:
        """Restores the labels and volumes of a Pod's identity, and the owners of its claims."""
        owner = self.owner
        changed = pod.object
        if not identity.identity_matches(owner, pod):
            labels = {**pod.metadata.labels, **identity.identity_labels(pod.name)}
            changed = with_fields(changed, {"labels": labels}, "metadata")
        if not identity.storage_matches(owner, pod):
            changed = identity.with_storage(owner, changed)
            await self._claims.create_missing(owner, pod.name, pod)
        if not self._claims.owners_match(owner, pod):
            await self._claims.set_owners(owner, pod.name, pod)
        if changed is pod.object:
            return
        try:
            await self._client.update(PODS, changed)
        except (ApiError, TransportError) as error:
            self._record("Update", pod.name, error)
            raise
        self._record("Update", pod.name)

    # -- Pods that are too many, and those that are old ----------------------------------------------------

    async def _fix_claims(self, pod: Stored) -> bool:
        if not self._claims.owners_match(self.owner, pod):
            await self._claims.set_owners(self.owner, pod.name, pod)
        return False

    async def _condemn(self, pod: Stored) -> bool:
        if identity.is_leaving(pod):
            return self.ordered
        if self.ordered and not self._available(pod) and pod is not self._first_unavailable():
            return True
        await self._delete(pod)
        return True

    def _first_unavailable(self) -> Stored | None:
        pods = [pod for _, pod in self.replicas] + self.condemned[::-1]
        return next((pod for pod in pods if pod is None or self._unavailable(pod)), None)

    async def _update(self) -> None:
        """Deletes the old Pod with the highest number, once all above it are updated and available.

        One at a time: `maxUnavailable` counts only with the feature gate MaxUnavailableStatefulSet, which is off.
        """
        strategy = self.spec.update_strategy
        if strategy.type == "OnDelete":
            return
        partition = (strategy.rolling_update.partition if strategy.rolling_update else None) or 0
        pods = dict(self.replicas)
        for number in reversed(self.ordinals[partition:]):
            pod = pods.get(number)
            if pod is None:
                return
            if identity.revision_of(pod) != self.revisions.update and not identity.is_leaving(pod):
                await self._delete(pod)
                self.deleted_for_update += 1
                return
            if self._unavailable(pod):
                return

    async def _delete(self, pod: Stored) -> None:
        try:
            remaining = await self._client.delete(PODS, pod.name, pod.namespace)
        except NotFoundError:
            return
        except (ApiError, TransportError) as error:
            self._record("Delete", pod.name, error)
            raise
        if remaining is not None:
            self.wrote.append(remaining)
        self._record("Delete", pod.name)

    def _available(self, pod: Stored) -> bool:
        return identity.is_available(pod, self.minimum, self._now)

    def _unavailable(self, pod: Stored) -> bool:
        return identity.is_leaving(pod) or not self._available(pod)

    def _record(self, verb: str, name: str, error: Exception | None = None) -> None:
        words = f"{verb} Pod {name} in StatefulSet {self.owner.name}"
        if error is None:
            self._recorder.event(self.owner, "Normal", f"Successful{verb}", f"{words} successful")
        else:
            self._recorder.event(self.owner, "Warning", f"Failed{verb}", f"{words} failed error: {error}")


# The claims of a StatefulSet's Pods: created before the Pod, and owned as the retention policy says.
#
# With `persistentVolumeClaimRetentionPolicy.whenDeleted: Delete` the set owns the claims; with `whenScaled: Delete` the
# claim of a Pod that is scaled away belongs to that Pod. The garbage collector deletes claims with their owner.
# Upstream: pkg/controller/statefulset/stateful_pod_control.go and stateful_set_utils.go.

DELETE = "Delete"


class StatefulClaims:
    """Creates claims and keeps their owners right; `claims` caches those of all namespaces.

    A Pod is given by its name, and as `pod` once it exists: before that it cannot own a claim.
    """

    def __init__(self, client: Client, recorder: EventRecorder, claims: Informer) -> None:
        self._client = client
        self._recorder = recorder
        self._claims = claims

    async def create_missing(self, owner: Stored, pod_name: str, pod: Stored | None = None) -> None:
        """Creates the claims of a Pod that do not exist, and sets the owners of all."""
        errors = []
        for volume, name in claim_names(owner, pod_name).items():
            errors += await self._create(owner, pod_name, volume, name)
        if errors:
            raise RetryLaterError(errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]")
        await self.set_owners(owner, pod_name, pod)

    async def _create(self, owner: Stored, pod_name: str, volume: str, name: str) -> list[str]:
        known = self._claims.get(f"{owner.namespace}/{name}")
        if known is not None:
            return [f"pvc {name} is being deleted"] if known.metadata.deletion_timestamp else []
        try:
            await self._client.create(PERSISTENT_VOLUME_CLAIMS, new_claim(owner, volume, name), owner.namespace)
        except AlreadyExistsError:
            return []  # The cache is behind.
        except (ApiError, TransportError) as error:
            words = f"Create Claim {name} for Pod {pod_name} in StatefulSet {owner.name}"
            self._recorder.event(owner, "Warning", "FailedCreate", f"{words} failed error: {error}")
            return [f"failed to create PVC {name}: {error}"]
        words = f"Create Claim {name} Pod {pod_name} in StatefulSet {owner.name} success"
        self._recorder.event(owner, "Normal", "SuccessfulCreate", words)
        return []

    def are_stale(self, owner: Stored, pod_name: str) -> bool:
        """Whether a claim belongs to a deleted Pod of that name, so that the garbage collector will delete it."""
        return any(
            reference.kind == "Pod" and reference.name == pod_name
            for claim in self._known(owner, pod_name)
            for reference in claim.metadata.owner_references
        )

    def owners_match(self, owner: Stored, pod: Stored) -> bool:
        """Whether every claim of a Pod has the owner that the policy asks for."""
        return all(wanted_owners(owner, pod.name, pod, claim) is None for claim in self._known(owner, pod.name))

    async def set_owners(self, owner: Stored, pod_name: str, pod: Stored | None) -> None:
        """Gives every claim of a Pod the owner that the policy asks for."""
        for claim in self._known(owner, pod_name):
            owners = wanted_owners(owner, pod_name, pod, claim)
            if owners is None:
                continue
            changed = with_fields(claim.object, {"ownerReferences": owners or None}, "metadata")
            try:
                await self._client.update(PERSISTENT_VOLUME_CLAIMS, changed)
            except NotFoundError:
                continue  # Gone meanwhile.

    def _known(self, owner: Stored, pod_name: str) -> list[Stored]:
        names = claim_names(owner, pod_name).values()
        return [claim for name in names if (claim := self._claims.get(f"{owner.namespace}/{name}")) is not None]


def wanted_owners(owner: Stored, pod_name: str, pod: Stored | None, claim: Stored) -> list[Object] | None:
    """The owner references to write into a claim; None if it has them, or if another object controls it."""
    spec = owner.view(StatefulSet).spec
    policy = spec.persistent_volume_claim_retention_policy
    ours = {("StatefulSet", owner.name), ("Pod", pod_name)}
    controller = claim.metadata.controller
    if controller is not None and (controller.kind, controller.name) not in ours:
        return None
    new: list[Object] = []
    if policy and policy.when_scaled == DELETE and ordinal_of(pod_name) not in ordinals(spec):
        if pod is None:
            return None  # A Pod that does not exist yet owns nothing.
        new = [owner_reference(pod.object)]
    elif policy and policy.when_deleted == DELETE:
        new = [owner_reference(owner.object)]
    before: list[Object] = claim.object["metadata"].get("ownerReferences") or []
    others = [reference for reference in before if (reference["kind"], reference["name"]) not in ours]
    after = [*others, *new]
    return None if after == before else after


# What a StatefulSet's status counts, and when a rolling update is complete. Pure.
#
# Upstream: computeReplicaStatus, completeRollingUpdate and inconsistentStatus in pkg/controller/statefulset.

COMPARED = (
    "replicas", "readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas", "currentRevision",
    "updateRevision",
)  # fmt: skip


class Revisions(msgspec.Struct, frozen=True):
    """The names of the revisions that an update replaces and brings, and the count of hash collisions."""

    current: str
    update: str
    collisions: int


def counted(pods: Iterable[Stored], revisions: Revisions, generation: int, minimum: int, now: float) -> Object:
    """The status with all its counts, zeros included."""
    status: Object = {"observedGeneration": generation} | dict.fromkeys(COMPARED[:5], 0)
    for pod in pods:
        if is_created(pod):
            status["replicas"] += 1
            if not is_leaving(pod):
                revision = revision_of(pod)
                status["currentReplicas"] += revision == revisions.current
                status["updatedReplicas"] += revision == revisions.update
        if is_running_and_ready(pod):
            status["readyReplicas"] += 1
            status["availableReplicas"] += is_available(pod, minimum, now)
    status["currentRevision"] = revisions.current
    status["updateRevision"] = revisions.update
    status["collisionCount"] = revisions.collisions
    return status


def completed(spec: StatefulSetSpec, status: Object) -> Object:
    """The status; once every Pod is of the new revision and ready, that is the current one."""
    counts = (status["updatedReplicas"], status["readyReplicas"], status["replicas"])
    if spec.update_strategy.type == "RollingUpdate" and counts == (deref(spec.replicas, 1),) * 3:
        return {**status, "currentReplicas": status["updatedReplicas"], "currentRevision": status["updateRevision"]}
    return status


def is_news(status: Object, old: Object) -> bool:
    """Whether the status differs from the stored one."""
    if status["observedGeneration"] > old.get("observedGeneration", 0):
        return True
    return any(status[name] != old.get(name, type(status[name])()) for name in COMPARED)


def as_written(status: Object) -> Object:
    """The status to write: like Go's, without zeros, except replicas, availableReplicas and collisionCount."""
    kept = ("replicas", "availableReplicas", "collisionCount")
    return {name: value for name, value in status.items() if value or name in kept}
