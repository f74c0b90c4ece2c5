"""Keeps the right number of Pods alive for every ReplicaSet.

A sync counts the Pods, compares them with spec.replicas, and creates or deletes the difference. `plan` and
`pod_ranking` decide which; this file has the informer handlers and the writes.
Upstream: pkg/controller/replicaset/replica_set.go, which serves ReplicationControllers too, as this one does.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import ClassVar

import msgspec

from kubesim.api.meta import field
from kubesim.api.resources import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS
from kubesim.api.selectors import Selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import LabelSelector, PodTemplateSpec, ReplicaSet, ReplicaSetSpec, ReplicationController, deref
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.oversized import creations_allowed, wait_if_oversized
from kubesim.controllers.ownership import (
    ORPHANS,
    Claimer,
    plan_claims,
)
from kubesim.controllers.pod_owner import PodControl, PodOwnerController, pod_from_template
from kubesim.controllers.pods import Replica, pods_to_delete


class ReplicaSetController(PodOwnerController):
    """Reconciles ReplicaSets."""

    name = "replicaset-controller"
    workers = 5
    seconds_per_object = 2e-6  # It only counts them.
    resource = REPLICA_SETS
    counts_terminating: ClassVar[bool] = True  # ReplicationControllers have no such field.

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.pod_control = PodControl(self.client, self.recorder, self.pods, self.writes, self.expectations)
        self._claimer = Claimer(self.client, self.resource, PODS)
        self._selectors: dict[str, tuple[str, int, Selector]] = {}  # By key: uid, generation, and the selector of both.
        self.sets.add_handler(on_add=self.enqueue, on_update=self._set_updated, on_delete=self._set_deleted)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Adopts and releases, creates or deletes, and writes the status."""
        owner = self.sets.get(key)
        if owner is None:
            self.expectations.forget(key)
            self.writes.forget(key)
            self._selectors.pop(key, None)
            return  # Its Pods belong to the garbage collector now.
        self.writes.check(key)
        may_act = self.expectations.satisfied(key) and not owner.metadata.deletion_timestamp
        active, terminating = await self._claim(owner)
        error = await self._manage(owner, active) if may_act else None
        await self._write_status(owner, active, terminating, error)
        desired = self._replicas_of(owner)
        await self.take_time(len(active), hurries=len(active) != desired)
        await wait_if_oversized(desired, len(active))
        if error is not None:
            raise error

    async def _claim(self, owner: Stored) -> tuple[list[Stored], int]:
        """The active Pods that it owns after adopting and releasing, and the number of terminating ones."""
        selector = self.selector_of(owner)
        owned = self.pods.by_index("controller", owner.uid)
        orphans = [one for one in self.pods.by_index(ORPHANS, owner.namespace) if one.derived(Replica).is_active]
        active: list[Stored] = []
        terminating = 0
        all_match = True
        for stored in owned:
            replica = stored.derived(Replica)
            if replica.is_active:
                active.append(stored)
                all_match = all_match and replica.is_selected_by(selector)
            elif replica.is_terminating:
                terminating += replica.is_selected_by(selector)
        if all_match and not orphans:
            return active, terminating  # Nearly always.
        claims = plan_claims(owner, selector, active, orphans)
        if claims.adopt or claims.release:
            return await self._claimer.claim(owner, claims), terminating
        return list(claims.keep), terminating

    async def _manage(self, owner: Stored, active: Sequence[Stored]) -> Exception | None:
        """Creates or deletes Pods; returns the first error."""
        desired = self._replicas_of(owner)
        now = self.sim.clock.unix_seconds()
        plan = plan_replicas(desired, active, lambda: self._related_pods(owner), now)
        if plan.create:
            self.expectations.expect_creations(owner.key, plan.create)
            return await self.pod_control.create_all(owner, [pod_from_template(owner.object)] * plan.create)
        if plan.delete:
            self.expectations.expect_deletions(owner.key, [pod.key for pod in plan.delete])
            return await self.pod_control.delete_all(owner, plan.delete)
        return None

    def _related_pods(self, owner: Stored) -> Iterator[Stored]:
        """The Pods of all the sets that have the same controller as `owner`, its own included."""
        controller = owner.metadata.controller
        siblings = self.sets.by_index("controller", controller.uid) if controller else ()
        for sibling in siblings:
            yield from self.pods.by_index("controller", sibling.uid)

    # -- status ---------------------------------------------------------------------------------------

    async def _write_status(
        self, owner: Stored, active: Sequence[Stored], terminating: int, error: Exception | None
    ) -> None:
        spec = self.spec_of(owner)
        # Not of the view: this dict stays the same while only the status changes, and a `Replica` remembers it.
        wanted = field(owner.object, "spec.template.metadata.labels") or {}
        now = self.sim.clock.unix_seconds()
        counts = count_replicas(active, terminating, wanted, spec.min_ready_seconds, now)
        if counts.next_available_seconds is not None:
            self.queue.add_after(owner.key, counts.next_available_seconds)
        old = owner.object.get("status") or {}
        surplus = len(active) - self._replicas_of(owner)
        conditions = failure_conditions(old.get("conditions") or (), surplus, error, self.sim.clock.timestamp())
        generation = owner.metadata.generation
        status = replica_status(counts, generation, conditions, terminating=self.counts_terminating)
        if status != old:
            await self.write_status(owner, {"status": status})

    # -- informer handlers ----------------------------------------------------------------------------

    def _set_updated(self, _: Stored, new: Stored) -> None:
        self.enqueue(new)

    def _set_deleted(self, owner: Stored) -> None:
        self.expectations.forget(owner.key)
        self.enqueue(owner)

    # -- reading --------------------------------------------------------------------------------------

    def spec_of(self, owner: Stored) -> ReplicaSetSpec:
        """The spec of a ReplicaSet."""
        return owner.view(ReplicaSet).spec

    def selector_of(self, owner: Stored) -> Selector:
        """Selects the Pods of a ReplicaSet; made once per generation."""
        generation = owner.metadata.generation
        known = self._selectors.get(owner.key)
        if known is not None and known[:2] == (owner.uid, generation):
            return known[2]
        selector = super().selector_of(owner)
        self._selectors[owner.key] = (owner.uid, generation, selector)
        return selector

    def _replicas_of(self, owner: Stored) -> int:
        return deref(self.spec_of(owner).replicas, 1)


# -- plan ----------------------------------------------------------------------------------------------
# Decides how many Pods of a ReplicaSet to create, which to delete, and what its status says. Pure.
#
# Upstream: manageReplicas and calculateStatus in pkg/controller/replicaset.

BURST_REPLICAS = 500  # A sync creates or deletes at most this many Pods.
REPLICA_FAILURE = "ReplicaFailure"


class ReplicaPlan(msgspec.Struct, frozen=True):
    """How many Pods to create or which to delete; at most one of the two is set."""

    create: int = 0
    delete: Sequence[Stored] = ()


class ReplicaCounts(msgspec.Struct, frozen=True):
    """The counts of a status, and the seconds until the next ready Pod is available (None if there is none)."""

    replicas: int = 0
    fully_labeled: int = 0
    ready: int = 0
    available: int = 0
    terminating: int = 0
    next_available_seconds: float | None = None


def plan_replicas(
    desired: int, active: Sequence[Stored], related: Callable[[], Iterable[Stored]], now: float
) -> ReplicaPlan:
    """Compares `active` with the `desired` number; `related` is called only if Pods are to be deleted."""
    surplus = len(active) - desired
    if surplus < 0:
        return ReplicaPlan(create=min(-surplus, BURST_REPLICAS, creations_allowed(desired, len(active))))
    if surplus > 0:
        return ReplicaPlan(delete=pods_to_delete(active, min(surplus, BURST_REPLICAS), related(), now))
    return ReplicaPlan()


def count_replicas(
    active: Sequence[Stored], terminating: int, template_labels: Mapping[str, str], min_ready_seconds: int, now: float
) -> ReplicaCounts:
    """Counts the `active` Pods of a set in one pass; `now` is in seconds since 1970."""
    fully_labeled = ready = available = 0
    soonest: float | None = None
    for stored in active:
        replica = stored.derived(Replica)
        if replica.has_labels(template_labels):
            fully_labeled += 1
        wait = replica.seconds_until_available(min_ready_seconds, now)
        if wait is None:
            continue
        ready += 1
        if wait <= 0:
            available += 1
        elif soonest is None or wait < soonest:
            soonest = wait
    return ReplicaCounts(len(active), fully_labeled, ready, available, terminating, soonest)


def replica_status(
    counts: ReplicaCounts, generation: int, conditions: Sequence[Object], *, terminating: bool
) -> Object:
    """The status to write: like Go's, without counts that are 0, except `replicas` and `terminatingReplicas`."""
    status: Object = {"replicas": counts.replicas}
    for name, value in (
        ("fullyLabeledReplicas", counts.fully_labeled),
        ("readyReplicas", counts.ready),
        ("availableReplicas", counts.available),
    ):
        if value:
            status[name] = value
    if terminating:
        status["terminatingReplicas"] = counts.terminating
    status["observedGeneration"] = generation
    if conditions:
        status["conditions"] = list(conditions)
    return status


def failure_conditions(conditions: Sequence[Object], surplus: int, error: Exception | None, now: str) -> list[Object]:
    """Sets the condition ReplicaFailure after an error and removes it after none; a standing one stays as it is.

    `surplus` is how many Pods there were too many (negative: too few); it tells which write failed.
    """
    failed = any(condition["type"] == REPLICA_FAILURE for condition in conditions)
    if error is None:
        return [condition for condition in conditions if condition["type"] != REPLICA_FAILURE]
    if failed:
        return list(conditions)
    condition = {"type": REPLICA_FAILURE, "status": "True", "lastTransitionTime": now}
    condition["reason"] = "FailedCreate" if surplus < 0 else "FailedDelete"
    condition["message"] = str(error)
    return [*conditions, condition]


# -- replication controller ----------------------------------------------------------------------------
# Keeps the right number of Pods alive for every ReplicationController, the ReplicaSet's predecessor.
#
# Upstream converts them to ReplicaSets and back and lets the same code work: pkg/controller/replication.
# The differences: the selector is a plain map of labels, and the status does not count terminating Pods.


class ReplicationControllerController(ReplicaSetController):
    """Reconciles ReplicationControllers."""

    name = "replicationcontroller-controller"
    service_account = "replication-controller"
    event_source = "replication-controller"
    resource = REPLICATION_CONTROLLERS
    counts_terminating = False

    def spec_of(self, owner: Stored) -> ReplicaSetSpec:
        """The spec of a ReplicationController as that of a ReplicaSet."""
        spec = owner.view(ReplicationController).spec
        selector = LabelSelector(match_labels=spec.selector)
        template = deref(spec.template, PodTemplateSpec())
        return ReplicaSetSpec(
            min_ready_seconds=spec.min_ready_seconds, replicas=spec.replicas, selector=selector, template=template
        )
