"""The ReplicaSet controller: keeps the number of Pods equal to `spec.replicas`.

The desired state is a number, and the actual state is the list of active Pods that the ReplicaSet owns. Each sync
compares the two, creates or deletes the difference, and reports the result in the status. The controller does not know
why a Pod is missing. A deleted Pod, an evicted Pod and a scale-up all look the same to it.

`pod_owner.py` turns Pod events into syncs, `pod_ranking.py` chooses the Pods to delete, and `replica_set_status.py`
calculates the status.

Upstream: pkg/controller/replicaset/replica_set.go.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import ClassVar

import msgspec

from kubesim.api.meta import field
from kubesim.api.resources import REPLICA_SETS
from kubesim.api.selectors import Selector
from kubesim.api.stored import Stored
from kubesim.api.views import LabelSelector, ReplicaSet, ReplicaSetSpec, deref
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.expectations import EXPECTATIONS_BRIEF, EXPECTATIONS_REMEDY, EXPECTATIONS_TEXT
from kubesim.controllers.oversized import creations_allowed, wait_if_oversized
from kubesim.controllers.ownership import get_controlled, get_orphans, plan_claims
from kubesim.controllers.pod_control import get_pod_from_template
from kubesim.controllers.pod_owner import PodOwnerController
from kubesim.controllers.pod_ranking import get_pods_to_delete
from kubesim.controllers.replica_cache import Replica, SelectorCache, classify_owned_pods
from kubesim.controllers.replica_set_status import (
    AVAILABLE,
    calculate_status,
    count_replicas,
    decide_availability,
    failure_conditions,
)
from kubesim.controllers.workload_decisions import Victim, kind_and_name
from kubesim.sim import Decision, Effect, Rule

BURST_REPLICAS = 500  # One sync creates or deletes at most this many Pods.
REPLICAS_COUNTED = "replicas_counted"  # A trace detail: the names of the Pods whose number a decision states.


class ReplicaSetController(PodOwnerController):
    """Reconciles ReplicaSets."""

    name = "replicaset-controller"
    workers = 5
    seconds_per_object = 2e-6  # A sync only counts the Pods.
    resource = REPLICA_SETS
    counts_terminating: ClassVar[bool] = True  # Whether the status has `terminatingReplicas`.

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._selectors = SelectorCache(super().selector_of)
        self.sets.add_handler(
            on_add=self.enqueue, on_update=self._update_replica_set, on_delete=self._delete_replica_set
        )

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Syncs one ReplicaSet: claims its Pods, creates or deletes the difference, and updates its status."""
        owner = self.sets.get(key)
        if owner is None:
            self.expectations.delete_expectations(key)
            self.consistency.clear(key)
            self._selectors.remove(key)
            return  # The ReplicaSet was deleted. The garbage collector deletes its Pods.
        self.consistency.ensure_ready(key)
        # While earlier creations or deletions are missing from the cache, the Pod count is wrong. Acting on it would
        # create or delete too many Pods, so such a sync only updates the status.
        needs_sync = self.expectations.satisfied_expectations(key)
        active, terminating = await self._claim_pods(owner)
        error = None
        if needs_sync and not owner.metadata.deletion_timestamp:
            error = await self._manage_replicas(owner, active)
        elif owner.metadata.deletion_timestamp:
            self.decide(owner, BEING_DELETED())
        else:
            self.decide(owner, EXPECTATIONS(pending=self.expectations.pending(key)))
        if error is not None:
            self.decide(owner, REQUEST_FAILED(desired=self._desired_replicas(owner), error=str(error)))
        # Update the status after an error too: it reports the error as a ReplicaFailure condition.
        next_available_seconds = await self._update_status(owner, active, terminating, error)
        if error is None and next_available_seconds is not None:
            # After an error, only the retry notices that a Pod has become available, however long its backoff is.
            self.queue.add_after(key, next_available_seconds)
        await self._throttle(self._desired_replicas(owner), len(active))
        if error is not None:
            raise error

    async def _claim_pods(self, owner: Stored) -> tuple[list[Stored], int]:
        """Adopts and releases Pods. Returns the active Pods of the ReplicaSet and the number of terminating ones."""
        selector = self.selector_of(owner)
        active, terminating, all_match = classify_owned_pods(get_controlled(self.pods, owner), selector)
        orphans = [pod for pod in get_orphans(self.pods, owner.namespace) if pod.derived(Replica).is_active]
        if all_match and not orphans:
            return active, terminating  # There is nothing to release or adopt.
        claims = plan_claims(owner, selector, active, orphans)
        return await self.ref_manager.claim(owner, claims), terminating

    async def _manage_replicas(self, owner: Stored, active: Sequence[Stored]) -> Exception | None:
        """Creates or deletes Pods to reach the desired number, and returns the first error."""
        desired = self._desired_replicas(owner)
        now = self.sim.clock.unix_seconds()
        plan = plan_replicas(
            kind_and_name(owner), desired, active, lambda: self._get_indirectly_related_pods(owner), now
        )
        if REPLICAS_COUNTED in self.sim.trace.details:
            self.sim.trace.publish(REPLICAS_COUNTED, owner=owner.key, pods=[pod.name for pod in active])
        with self.decide(owner, plan.decision):
            if plan.create:
                self.expectations.expect_creations(owner.key, plan.create)
                pods = [get_pod_from_template(owner.object)] * plan.create
                return (await self.pod_control.create_pods(owner, pods)).error
            if plan.delete:
                self.expectations.expect_deletions(owner.key, [victim.pod.key for victim in plan.delete])
                return await self.pod_control.delete_pods(owner, plan.delete)
        return None

    def _get_indirectly_related_pods(self, owner: Stored) -> Iterable[Stored]:
        """Returns the Pods that any ReplicaSet of the same Deployment selects, whether it owns them or not."""
        controller = owner.metadata.controller
        siblings = self.sets.by_index("controller", controller.uid) if controller else ()
        related: dict[str, Stored] = {}
        for sibling in siblings:
            required = deref(self.spec_of(sibling).selector, LabelSelector())
            pods = self.pods.labelled(sibling.namespace, required.match_labels)
            if required.match_expressions or not required.match_labels:  # Otherwise the labels decide alone.
                selector = self.selector_of(sibling)
                pods = [pod for pod in pods if selector.matches(pod.metadata.labels)]
            related |= {pod.uid: pod for pod in pods}
        return related.values()

    async def _throttle(self, desired: int, actual: int) -> None:
        """Paces the syncs of a large ReplicaSet, because simulated requests take no time."""
        await self.simulate_sync_duration(actual, is_urgent=actual != desired)
        await wait_if_oversized(desired, actual)

    # -- status ---------------------------------------------------------------------------------------

    async def _update_status(
        self, owner: Stored, active: Sequence[Stored], terminating: int, error: Exception | None
    ) -> float | None:
        """Writes the status, and returns the seconds until the next ready Pod becomes available, if any."""
        spec = self.spec_of(owner)
        # The raw dict, unlike the view, survives status updates, so `Replica` can cache its match against it.
        template_labels = field(owner.object, "spec.template.metadata.labels") or {}
        now = self.sim.clock.unix_seconds()
        counts = count_replicas(active, terminating, template_labels, spec.min_ready_seconds, now)
        if unavailable := decide_availability(counts, spec.min_ready_seconds):
            self.decide(owner, unavailable)
        else:
            self.sim.decisions.resolve(self.client.name, owner, AVAILABLE())
        old = owner.object.get("status") or {}
        surplus = len(active) - self._desired_replicas(owner)
        conditions = failure_conditions(old.get("conditions") or (), surplus, error, self.sim.clock.timestamp())
        generation = owner.metadata.generation
        status = calculate_status(counts, generation, conditions, terminating=self.counts_terminating)
        if status != old:  # Every write causes another sync, so the loop settles only if nothing is written.
            await self.write_status(owner, {"status": status})
        return counts.next_available_seconds

    # -- informer handlers ----------------------------------------------------------------------------

    def _update_replica_set(self, _: Stored, new: Stored) -> None:
        self.enqueue(new)

    def _delete_replica_set(self, owner: Stored) -> None:
        self.expectations.delete_expectations(owner.key)
        self.enqueue(owner)

    # -- reading --------------------------------------------------------------------------------------

    def spec_of(self, owner: Stored) -> ReplicaSetSpec:
        """Returns the spec of a ReplicaSet."""
        return owner.view(ReplicaSet).spec

    def selector_of(self, owner: Stored) -> Selector:
        """Returns the selector for the Pods of a ReplicaSet."""
        return self._selectors.get(owner)

    def _desired_replicas(self, owner: Stored) -> int:
        return deref(self.spec_of(owner).replicas, 1)


class ReplicaPlan(msgspec.Struct, frozen=True):
    """How many Pods to create, or which Pods to delete, and why. At most one of the two is set."""

    decision: Decision
    create: int = 0
    delete: Sequence[Victim] = ()


def plan_replicas(
    owner: str, desired: int, active: Sequence[Stored], related: Callable[[], Iterable[Stored]], now: float
) -> ReplicaPlan:
    """Compares the actual with the desired number of Pods. `related` is called only for a scale-down."""
    actual = len(active)
    if actual < desired:
        count = min(desired - actual, BURST_REPLICAS, creations_allowed(desired, actual))
        return ReplicaPlan(SCALE_UP(desired=desired, actual=actual, count=count), create=count)
    if actual > desired:
        count = min(actual - desired, BURST_REPLICAS)
        victims = get_pods_to_delete(active, count, related(), now, owner=owner, desired=desired)
        return ReplicaPlan(SCALE_DOWN(desired=desired, actual=actual, count=count), delete=victims)
    return ReplicaPlan(IN_SYNC(desired=desired, actual=actual))


SCALE_UP = Rule(
    "replicaset.scale-up",
    Effect.ACTS,
    brief="needs {desired:#Pod} and has {actual}, so it requests {count} more",
    text="{kind} {name} needed {desired:#Pod} and had {actual}, so its controller requested {count} more.",
    controlled_by="spec.replicas",
)
SCALE_DOWN = Rule(
    "replicaset.scale-down",
    Effect.ACTS,
    brief="needs {desired:#Pod} and has {actual}, so it deletes {count}",
    text="{kind} {name} needed {desired:#Pod} and had {actual}, so its controller selected {count} for deletion.",
    controlled_by="spec.replicas",
)
IN_SYNC = Rule(
    "replicaset.in-sync",
    Effect.SETTLED,
    brief="needs {desired:#Pod} and has {actual}, so there is nothing to do",
    text="{kind} {name} has the desired {desired:#Pod}, so there is nothing to reconcile. Pods that are not ready "
    "count too, but terminating and terminated Pods do not.",
    controlled_by="spec.replicas",
)
EXPECTATIONS = Rule(
    "replicaset.expectations",
    Effect.WAITS,
    brief=EXPECTATIONS_BRIEF,
    text=EXPECTATIONS_TEXT,
    remedy=EXPECTATIONS_REMEDY,
)
REQUEST_FAILED = Rule(
    "replicaset.request-failed",
    Effect.WAITS,
    brief="a request to create or delete a Pod failed",
    text="{kind} {name} has not reached the desired {desired:#Pod}, because its last attempt to create or delete a "
    "Pod failed. That attempt returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next retry.",
)
BEING_DELETED = Rule(
    "replicaset.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it replaces no Pods",
    text="{kind} {name} is being deleted, so its controller no longer creates or deletes Pods.",
)
