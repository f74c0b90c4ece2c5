"""The sync loop of the Deployment controller.

A Deployment never creates Pods. It has one ReplicaSet per Pod template, and a rollout moves replicas from the old
ReplicaSets to the new one. Each sync takes a single step. When the ReplicaSets report the result in their status, that
watch event triggers the next step. The controller keeps no state between syncs, so a rollout continues after a restart.

Left out: upstream ignores an error while a rolling update scales down an old ReplicaSet, which here fails the sync and
is retried. After a Pod deletion, upstream lists the ReplicaSets on the API server, not in the cache.
Upstream: pkg/controller/deployment.
"""

from typing import ClassVar

from kubesim.api.errors import ApiError, is_namespace_terminating
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import Deployment, Pod, ReplicaSet
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.deployment import plan, rules
from kubesim.controllers.deployment import status as progress
from kubesim.controllers.deployment.new_replica_set import sync_new_replica_set
from kubesim.controllers.deployment.rollback import get_rollback_to, rollback
from kubesim.controllers.deployment.rollout import Rollout, size_of
from kubesim.controllers.deployment.waiting import SKEW_SECONDS, decide_progress, decide_without_step
from kubesim.controllers.ownership import (
    ControllerRefManager,
    get_controlled,
    get_orphans,
    index_by_controller,
    plan_claims,
    resolve_controller_ref,
)
from kubesim.controllers.pods import is_pod_terminal
from kubesim.sim import Decision


class DeploymentController(Controller):
    """Reconciles Deployments."""

    name = "deployment-controller"
    kind = "Deployment"
    workers = 5
    retries_max: ClassVar[int | None] = 15

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.deployments = self.informers.of(DEPLOYMENTS)
        self.sets = self.informers.of(REPLICA_SETS)
        self.pods = self.informers.of(PODS)
        self._ref_manager = ControllerRefManager(self.client, self.decide, DEPLOYMENTS, REPLICA_SETS)
        index_by_controller(self.sets)
        index_by_controller(self.pods)
        self.deployments.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue
        )
        self.sets.add_handler(
            on_add=self._add_replica_set, on_update=self._update_replica_set, on_delete=self._enqueue_owner
        )
        self.pods.add_handler(on_delete=self._delete_pod)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Syncs one Deployment: takes one step of a rollout or of scaling, and updates the status."""
        deployment = self.deployments.get(key)
        if deployment is None:
            return  # The Deployment was deleted. The garbage collector deletes its ReplicaSets.
        try:
            await self._sync_deployment(deployment)
        except ApiError as error:
            if not is_namespace_terminating(error):  # A retry cannot succeed in a namespace that is being deleted.
                raise

    async def _sync_deployment(self, deployment: Stored) -> None:
        selector = selector_of(deployment)
        if selector.empty:
            await self._reject_empty_selector(deployment)
            return
        owned = get_controlled(self.sets, deployment)
        claims = plan_claims(deployment, selector, owned, get_orphans(self.sets, deployment.namespace))
        sets = await self._ref_manager.claim(deployment, claims)
        rollout = Rollout(self.client, self.decide, self.recorder, self.sim.clock, deployment, sets)
        if deployment.metadata.deletion_timestamp:
            self.decide(deployment, rules.BEING_DELETED())
            self._decide_progress(rollout, None)
            await sync_new_replica_set(rollout, create=False)
            await rollout.sync_status(check_progress=False)
            return
        is_paused = rollout.spec.paused
        await rollout.check_paused_conditions(paused=is_paused)
        if not is_paused and (number := get_rollback_to(deployment)) is not None:
            await rollback(rollout, number)
            return
        if not is_paused:
            await sync_new_replica_set(rollout, create=False)
        if is_paused or rollout.is_scaling_event():
            await self._scale(rollout, is_paused=is_paused)
        elif rollout.is_rolling:
            await self._rollout_rolling(rollout)
        else:
            await self._rollout_recreate(rollout)

    async def _reject_empty_selector(self, deployment: Stored) -> None:
        message = "This deployment is selecting all pods. A non-empty selector is required."
        self.recorder.event(deployment, "Warning", "SelectingAll", message)
        await Rollout(self.client, self.decide, self.recorder, self.sim.clock, deployment, ()).observe_generation()

    async def _scale(self, rollout: Rollout, *, is_paused: bool) -> None:
        """Scales all ReplicaSets proportionally, after a change of `replicas` or while the Deployment is paused."""
        await sync_new_replica_set(rollout, create=False)
        new = size_of(rollout.new) if rollout.new is not None else None
        replicas = rollout.status.replicas
        old = [size_of(stored) for stored in rollout.old]
        scaling = plan.plan_scaling(rollout.limits, rollout.is_rolling, replicas, new, old)
        scaled = await rollout.scale(scaling.steps, scaling.rule)
        if not is_paused and not scaling.steps:
            self.decide(rollout.deployment, rules.SCALING_UNRESOLVED(replicas=rollout.replicas))
        if is_paused:
            if not scaled:
                self.decide(rollout.deployment, decide_without_step(rollout))
            self._decide_progress(rollout, None)
            if get_rollback_to(rollout.deployment) is None:  # A pending rollback may need an old ReplicaSet.
                await rollout.cleanup_deployment()
        await rollout.sync_status(check_progress=False)

    async def _rollout_rolling(self, rollout: Rollout) -> None:
        """Takes one rolling update step: scales up the new ReplicaSet if possible, or else scales down old ones."""
        await sync_new_replica_set(rollout, create=True)
        if rollout.new is not None:
            new = size_of(rollout.new)
            new_replicas = plan.plan_new_set(rollout.limits, new, rollout.total)
            rule = rules.SCALE_UP_NEW if new_replicas > new.replicas else rules.SCALE
            scaled = new_replicas != new.replicas and await rollout.scale([plan.Scale(new.name, new_replicas)], rule)
            if scaled or await self._scale_down_old_replica_sets(rollout, new):
                await self._sync_rollout_status(rollout)
                return
        await self._clean_up_and_sync_status(rollout)

    async def _scale_down_old_replica_sets(self, rollout: Rollout, new: plan.SetSize) -> bool:
        old = {stored.name: size_of(stored) for stored in rollout.old}
        scaled = False
        for step in plan.plan_old_sets(rollout.limits, new, list(old.values())):
            keeps_available_pods = step.replicas >= old[step.name].available
            rule = rules.SCALE_DOWN_UNAVAILABLE if keeps_available_pods else rules.SCALE_DOWN_OLD
            scaled |= await rollout.scale([step], rule)
        return scaled

    async def _rollout_recreate(self, rollout: Rollout) -> None:
        """Scales the old ReplicaSets to 0, and scales up the new one once all old Pods have terminated."""
        await sync_new_replica_set(rollout, create=False)
        steps = [plan.Scale(stored.name, 0) for stored in rollout.old if size_of(stored).replicas > 0]
        if await rollout.scale(steps, rules.RECREATE_SCALE_DOWN):
            await self._sync_rollout_status(rollout)
            return
        if waiting := self._old_pods_running(rollout):
            self.decide(rollout.deployment, waiting)
            await self._sync_rollout_status(rollout)
            return
        if rollout.new is None:
            await sync_new_replica_set(rollout, create=True)
        if rollout.new is not None and size_of(rollout.new).replicas != rollout.replicas:
            await rollout.scale([plan.Scale(rollout.new.name, rollout.replicas)], rules.SCALE)
        await self._clean_up_and_sync_status(rollout)

    def _old_pods_running(self, rollout: Rollout) -> Decision | None:
        """Returns a decision to wait if an old Pod may still have running containers. Terminating Pods count too."""
        old = [pod for stored in rollout.old for pod in get_controlled(self.pods, stored)]
        if running := [pod for pod in old if not is_pod_terminal(pod.view(Pod))]:
            return rules.RECREATE_WAITS(old_pods=len(running), waits_for=blocker_names(running))
        if reported := sum(stored.view(ReplicaSet).status.replicas for stored in rollout.old):
            return rules.RECREATE_WAITS(old_pods=reported)
        return None

    async def _clean_up_and_sync_status(self, rollout: Rollout) -> None:
        self.decide(rollout.deployment, decide_without_step(rollout))
        if progress.deployment_complete(rollout.deployment, rollout.status):
            await rollout.cleanup_deployment()
        await self._sync_rollout_status(rollout)

    async def _sync_rollout_status(self, rollout: Rollout) -> None:
        """Updates the status. If it is unchanged, requeues the Deployment for its progress deadline."""
        is_changed = await rollout.sync_status(check_progress=True)
        seconds = progress.seconds_until_deadline(rollout.deployment, self.sim.clock.unix_seconds())
        deadline = decide_progress(rollout, seconds)
        self._decide_progress(rollout, deadline)
        if is_changed or seconds is None:
            return
        if seconds >= SKEW_SECONDS:
            self.queue.add_after(rollout.deployment.key, seconds + SKEW_SECONDS)
        elif deadline is not None:
            # A finished rollout cannot time out. Upstream requeues it too, endlessly while a Pod is unavailable.
            self.queue.add_rate_limited(rollout.deployment.key)

    def _decide_progress(self, rollout: Rollout, decision: Decision | None) -> None:
        if decision is None:
            self.sim.decisions.resolve(self.client.name, rollout.deployment, rules.DEADLINE_INACTIVE())
        else:
            self.decide(rollout.deployment, decision)

    # -- informer handlers ----------------------------------------------------------------------------

    def _add_replica_set(self, stored: Stored) -> None:
        reference = stored.metadata.controller
        if reference is not None or stored.metadata.deletion_timestamp:
            self._enqueue_owner(stored)
        else:
            self._enqueue_matching_owners(stored)

    def _update_replica_set(self, old: Stored, new: Stored) -> None:
        old_reference = old.metadata.controller
        reference = new.metadata.controller
        controller_changed = old_reference != reference
        if controller_changed:
            self._enqueue_owner(old)
        if reference is not None:
            self._enqueue_owner(new)
        elif controller_changed or old.metadata.labels != new.metadata.labels:
            self._enqueue_matching_owners(new)

    def _enqueue_owner(self, stored: Stored) -> None:
        """Enqueues the Deployment that controls a ReplicaSet."""
        owner = resolve_controller_ref(self.deployments, stored.namespace, stored.metadata.controller)
        if owner is not None:
            self.enqueue(owner)

    def _enqueue_matching_owners(self, orphan: Stored) -> None:
        if not orphan.metadata.labels:
            return
        for deployment in self.deployments.list(orphan.namespace):
            selector = selector_of(deployment)
            if not selector.empty and selector.matches(orphan.metadata.labels):
                self.enqueue(deployment)

    def _delete_pod(self, pod: Stored) -> None:
        """Enqueues a Recreate Deployment when one of its Pods is deleted, which need not change any ReplicaSet."""
        replica_set = resolve_controller_ref(self.sets, pod.namespace, pod.metadata.controller)
        if replica_set is None:
            return
        deployment = resolve_controller_ref(self.deployments, pod.namespace, replica_set.metadata.controller)
        if deployment is not None and deployment.view(Deployment).spec.strategy.type == "Recreate":
            self.enqueue(deployment)


def selector_of(deployment: Stored) -> Selector:
    """Returns the selector for the ReplicaSets and Pods of a Deployment."""
    return label_selector(deployment.view(Deployment).spec.selector)
