"""Rolls out the template of every Deployment: it scales up one ReplicaSet and scales down the others.

A Deployment never writes Pods. Each of its templates has a ReplicaSet; a rollout moves replicas from the old ones to
the new one, step by step, and every step waits until the ReplicaSets' statuses show the result of the last.
Upstream: pkg/controller/deployment. Left out: `spec.rollbackTo` of the old extensions API (kubectl rolls back by
itself today).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

from kubesim.api.errors import AlreadyExistsError, ApiError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.api.selectors import Selector, label_selector
from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import (
    Deployment,
    DeploymentSpec,
    DeploymentStatus,
    Pod,
    ReplicaSet,
    RollingUpdateDeployment,
    deref,
)
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.deployment import plan, revision
from kubesim.controllers.deployment import status as progress
from kubesim.controllers.ownership import (
    ORPHANS,
    Claimer,
    index_orphans,
    is_controlled_by,
    is_namespace_terminating,
    is_same_controller,
    owner_in,
    plan_claims,
)
from kubesim.controllers.pods import is_terminal
from kubesim.sim import Clock

SKEW_SECONDS = 1  # Dates are in whole seconds, so a sync one second later surely finds the time passed.


class DeploymentController(Controller):
    """Reconciles Deployments."""

    name = "deployment-controller"
    workers = 5
    retries_max: ClassVar[int | None] = 15

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.deployments = self.informers.of(DEPLOYMENTS)
        self.sets = self.informers.of(REPLICA_SETS)
        self.pods = self.informers.of(PODS)
        self._claimer = Claimer(self.client, DEPLOYMENTS, REPLICA_SETS)
        index_orphans(self.sets)
        self.deployments.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue
        )
        self.sets.add_handler(on_add=self._set_added, on_update=self._set_updated, on_delete=self._set_deleted)
        self.pods.add_handler(on_delete=self._pod_deleted)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Takes one step of a rollout or of scaling, and writes the status."""
        deployment = self.deployments.get(key)
        if deployment is None:
            return  # Its ReplicaSets belong to the garbage collector now.
        selector = selector_of(deployment)
        if selector.empty:
            await self._refuse(deployment)
            return
        owned = self.sets.by_index("controller", deployment.uid)
        claims = plan_claims(deployment, selector, owned, self.sets.by_index(ORPHANS, deployment.namespace))
        sets = await self._claimer.claim(deployment, claims)
        rollout = Rollout(self.client, self.recorder, self.sim.clock, deployment, sets)
        if deployment.metadata.deletion_timestamp:
            await sync_new_set(rollout, create=False)
            await rollout.sync_status(judge_progress=False)
            return
        is_paused = rollout.spec.paused
        await rollout.set_paused(paused=is_paused)
        if not is_paused:
            await sync_new_set(rollout, create=False)
        if is_paused or rollout.is_scaling_event():
            await self._scale(rollout, is_paused=is_paused)
        elif rollout.is_rolling:
            await self._roll(rollout)
        else:
            await self._recreate(rollout)

    async def _refuse(self, deployment: Stored) -> None:
        message = "This deployment is selecting all pods. A non-empty selector is required."
        self.recorder.event(deployment, "Warning", "SelectingAll", message)
        await Rollout(self.client, self.recorder, self.sim.clock, deployment, ()).observe_generation()

    async def _scale(self, rollout: Rollout, *, is_paused: bool) -> None:
        """Scales all sets in proportion after a change of `replicas`, or while the Deployment is paused."""
        await sync_new_set(rollout, create=False)
        new = size_of(rollout.new) if rollout.new is not None else None
        replicas = rollout.status.replicas
        old = [size_of(stored) for stored in rollout.old]
        await rollout.scale(plan.plan_scaling(rollout.limits, rollout.is_rolling, replicas, new, old))
        if is_paused:
            await rollout.clean_up_history()
        await rollout.sync_status(judge_progress=False)

    async def _roll(self, rollout: Rollout) -> None:
        """One step of a rolling update: scales the new set up if there is room, else the old ones down."""
        await sync_new_set(rollout, create=True)
        if rollout.new is not None:
            new = size_of(rollout.new)
            wanted = plan.plan_new_set(rollout.limits, new, rollout.total)
            scaled = wanted != new.replicas and await rollout.scale([plan.Scale(new.name, wanted)])
            if not scaled:
                old = [size_of(stored) for stored in rollout.old]
                scaled = await rollout.scale(plan.plan_old_sets(rollout.limits, new, old))
            if scaled:
                await self._report(rollout)
                return
        await self._finish(rollout)

    async def _recreate(self, rollout: Rollout) -> None:
        """Scales the old sets to 0, and the new one up once their Pods have ended."""
        await sync_new_set(rollout, create=False)
        steps = [plan.Scale(stored.name, 0) for stored in rollout.old if size_of(stored).replicas > 0]
        if await rollout.scale(steps) or self._old_pods_run(rollout):
            await self._report(rollout)
            return
        if rollout.new is None:
            await sync_new_set(rollout, create=True)
        if rollout.new is not None and size_of(rollout.new).replicas != rollout.replicas:
            await rollout.scale([plan.Scale(rollout.new.name, rollout.replicas)])
        await self._finish(rollout)

    def _old_pods_run(self, rollout: Rollout) -> bool:
        """Whether a Pod of an old set may still have a running container, as a terminating one does."""
        if any(stored.view(ReplicaSet).status.replicas > 0 for stored in rollout.old):
            return True
        old = [pod for stored in rollout.old for pod in self.pods.by_index("controller", stored.uid)]
        return any(not is_terminal(pod.view(Pod)) for pod in old)

    async def _finish(self, rollout: Rollout) -> None:
        if progress.is_complete(rollout.deployment, rollout.status):
            await rollout.clean_up_history()
        await self._report(rollout)

    async def _report(self, rollout: Rollout) -> None:
        """Writes the status; an unfinished rollout is synced again when its deadline has passed."""
        if await rollout.sync_status(judge_progress=True):
            return
        seconds = progress.seconds_until_deadline(rollout.deployment, self.sim.clock.unix_seconds())
        if seconds is None:
            return
        if seconds < SKEW_SECONDS:
            self.queue.add_rate_limited(rollout.deployment.key)
        else:
            self.queue.add_after(rollout.deployment.key, seconds + SKEW_SECONDS)

    # -- informer handlers ----------------------------------------------------------------------------

    def _set_added(self, stored: Stored) -> None:
        reference = stored.metadata.controller
        if reference is not None or stored.metadata.deletion_timestamp:
            self._set_deleted(stored)
        else:
            self._enqueue_matching(stored)

    def _set_updated(self, old: Stored, new: Stored) -> None:
        old_reference = old.metadata.controller
        reference = new.metadata.controller
        moved = not is_same_controller(old_reference, reference)
        if moved:
            self._set_deleted(old)
        if reference is not None:
            self._set_deleted(new)
        elif moved or old.metadata.labels != new.metadata.labels:
            self._enqueue_matching(new)

    def _set_deleted(self, stored: Stored) -> None:
        """Enqueues the set's Deployment."""
        owner = owner_in(self.deployments, stored.namespace, stored.metadata.controller)
        if owner is not None:
            self.enqueue(owner)

    def _enqueue_matching(self, orphan: Stored) -> None:
        for deployment in self.deployments.list(orphan.namespace):
            selector = selector_of(deployment)
            if not selector.empty and selector.matches(orphan.metadata.labels):
                self.enqueue(deployment)

    def _pod_deleted(self, pod: Stored) -> None:
        """Enqueues a Deployment of type Recreate when its last Pod is deleted: that changes no ReplicaSet."""
        replica_set = owner_in(self.sets, pod.namespace, pod.metadata.controller)
        if replica_set is None:
            return
        deployment = owner_in(self.deployments, pod.namespace, replica_set.metadata.controller)
        if deployment is None or deployment.view(Deployment).spec.strategy.type != "Recreate":
            return
        siblings = self.sets.by_index("controller", deployment.uid)
        if not any(self.pods.by_index("controller", sibling.uid) for sibling in siblings):
            self.enqueue(deployment)


def selector_of(deployment: Stored) -> Selector:
    """Selects the ReplicaSets of a Deployment, and their Pods."""
    return label_selector(deployment.view(Deployment).spec.selector)


# Creates the ReplicaSet of a Deployment's present template, or updates its revision number and annotations.
#
# Upstream: getNewReplicaSet in pkg/controller/deployment/sync.go.


async def sync_new_set(rollout: Rollout, *, create: bool) -> None:
    """Gives the new set its revision number and annotations; makes it if there is none and `create` is set."""
    number = revision.next_revision(rollout.old)
    new = rollout.new
    if new is not None:
        await _number(rollout, new, number)
    elif create:
        await _create(rollout, number)


async def _number(rollout: Rollout, new: Stored, number: int) -> None:
    """The set exists: from before, or from long ago when this is a rollback."""
    current = new.metadata.annotations
    annotations = revision.set_annotations(rollout.deployment.metadata.annotations, current, number)
    minimum = rollout.spec.min_ready_seconds
    if annotations != current or minimum != new.view(ReplicaSet).spec.min_ready_seconds:
        changed = with_fields(new.object, {"annotations": annotations}, "metadata")
        await rollout.update_set(with_fields(changed, {"minReadySeconds": minimum or None}, "spec"))
        return
    status = rollout.status_with({})
    if progress.progressing_condition(rollout.deployment) is None and progress.has_deadline(rollout.deployment):
        message = f'Found new replica set "{new.name}"'
        status = rollout.with_progressing("True", progress.REPLICA_SET_FOUND, message)
    await rollout.write(status, annotations.get(DEPLOYMENT_REVISION, ""))


async def _create(rollout: Rollout, number: int) -> None:
    deployment = rollout.deployment
    status = rollout.status_with({})
    wanted = replica_set_for(rollout, number)
    replicas = wanted["spec"]["replicas"]
    try:
        new = await rollout.client.create(REPLICA_SETS, wanted, deployment.namespace)
    except AlreadyExistsError as error:
        new = await _take_or_collide(rollout, wanted, error)
    except (ApiError, TransportError) as error:
        await _creation_failed(rollout, wanted, error)
        raise
    else:
        if replicas > 0:
            rollout.record_scaled(new, 0, replicas)
        if progress.has_deadline(deployment) and not rollout.is_resumed:
            message = f'Created new replica set "{new.name}"'
            status = rollout.with_progressing("True", progress.REPLICA_SET_CREATED, message)
    rollout.set_new(new)
    await rollout.write(status, str(number))


def replica_set_for(rollout: Rollout, number: int) -> Object:
    """The set to create: named after the template's hash, labelled with it, sized for its first step."""
    deployment = rollout.deployment
    spec = rollout.spec
    template, selector = (deployment.object["spec"][name] for name in ("template", "selector"))
    hash_ = revision.template_hash(template, rollout.status.collision_count)
    name = f"{deployment.name}-{hash_}"
    replicas = rollout.replicas
    if rollout.is_rolling:
        replicas = plan.plan_new_set(rollout.limits, plan.SetSize(name, "", 0), rollout.total)
    labels = revision.with_hash_label(spec.template.metadata.labels, hash_)
    annotations = revision.set_annotations(deployment.metadata.annotations, {}, number)
    metadata = {
        "name": name,
        "namespace": deployment.namespace,
        "labels": labels,
        "annotations": annotations | rollout.replicas_annotations(),
        "ownerReferences": [owner_reference(deployment.object)],
    }
    wanted: Object = {"replicas": replicas}
    if spec.min_ready_seconds:
        wanted["minReadySeconds"] = spec.min_ready_seconds
    wanted["selector"] = {**selector, "matchLabels": revision.with_hash_label(selector.get("matchLabels"), hash_)}
    wanted["template"] = with_fields(template, {"labels": labels}, "metadata")
    return {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": wanted}


async def _take_or_collide(rollout: Rollout, wanted: Object, error: AlreadyExistsError) -> Stored:
    """Returns the set that has the name already, if it is this Deployment's own and the cache was behind.

    Otherwise two templates have the same hash. Then collisionCount is incremented, which gives the next try another
    name, and `error` is raised so that the worker tries again.
    """
    existing = await rollout.client.get(REPLICA_SETS, wanted["metadata"]["name"], rollout.deployment.namespace)
    templates = (stored.object["spec"]["template"] for stored in (existing, rollout.deployment))
    if is_controlled_by(existing, rollout.deployment) and revision.same_template(*templates):
        return existing
    await rollout.write(rollout.status_with({"collisionCount": (rollout.status.collision_count or 0) + 1}))
    raise error


async def _creation_failed(rollout: Rollout, wanted: Object, error: Exception) -> None:
    if is_namespace_terminating(error):
        return
    message = f'Failed to create new replica set "{wanted["metadata"]["name"]}": {error}'
    if progress.has_deadline(rollout.deployment):
        await rollout.write(rollout.with_progressing("False", progress.REPLICA_SET_CREATE_ERROR, message))
    rollout.recorder.event(rollout.deployment, "Warning", progress.REPLICA_SET_CREATE_ERROR, message)


# One sync of a Deployment: the Deployment, its ReplicaSets, and the writes that change them.
#
# It keeps the objects as this sync has last read or written them, so that each step sees the result of the one before.
# `plan`, `revision` and `status` decide what to write. Upstream: sync.go and progress.go in pkg/controller/deployment.
# There the second status write of a sync fails with a conflict and the next sync makes up for it; here it goes through.


class Rollout:
    """A Deployment, its ReplicaSets (oldest first), and how to change them. `new` is the set of its template."""

    def __init__(
        self, client: Client, recorder: EventRecorder, clock: Clock, deployment: Stored, sets: Sequence[Stored]
    ) -> None:
        self.client = client
        self.recorder = recorder
        self.clock = clock
        self.deployment = deployment
        self._sets = {stored.name: stored for stored in sorted(sets, key=revision.by_creation)}
        self._sets_as_read = dict(self._sets)
        new = revision.find_new_set(deployment.object["spec"]["template"], self._sets.values())
        self._new_name = new.name if new is not None else ""
        self.is_resumed = False  # If so, the condition Progressing keeps that reason when a ReplicaSet is created.

    # -- reading --------------------------------------------------------------------------------------

    @property
    def spec(self) -> DeploymentSpec:
        """The Deployment's spec."""
        return self.deployment.view(Deployment).spec

    @property
    def status(self) -> DeploymentStatus:
        """The Deployment's status."""
        return self.deployment.view(Deployment).status

    @property
    def replicas(self) -> int:
        """How many Pods are wanted."""
        return deref(self.spec.replicas, 1)

    @property
    def is_rolling(self) -> bool:
        """Whether the strategy is RollingUpdate, not Recreate."""
        return self.spec.strategy.type != "Recreate"

    @property
    def limits(self) -> plan.Limits:
        """How far a rolling update may go; Recreate allows nothing beyond `replicas`."""
        if not self.is_rolling:
            return plan.Limits(self.replicas)
        rolling = self.spec.strategy.rolling_update or RollingUpdateDeployment()
        return plan.resolve_limits(self.replicas, rolling.max_surge, rolling.max_unavailable)

    @property
    def new(self) -> Stored | None:
        """The ReplicaSet of the present template, if it exists."""
        return self._sets.get(self._new_name)

    @property
    def old(self) -> list[Stored]:
        """All the others, oldest first."""
        return [stored for stored in self._sets.values() if stored.name != self._new_name]

    @property
    def total(self) -> int:
        """The Pods that all sets together should have."""
        return sum(size_of(stored).replicas for stored in self._sets.values())

    def is_scaling_event(self) -> bool:
        """Whether the Deployment's size was changed since its sets were sized."""
        active = [size for size in map(size_of, self._sets.values()) if size.replicas > 0]
        return any(size.desired_before not in (None, self.replicas) for size in active)

    # -- ReplicaSets ----------------------------------------------------------------------------------

    def set_new(self, stored: Stored) -> None:
        """Makes `stored` the set of the present template."""
        self._sets[stored.name] = self._sets_as_read[stored.name] = stored
        self._new_name = stored.name

    async def update_set(self, changed: Object) -> None:
        """Writes a ReplicaSet."""
        stored = await self.client.update(REPLICA_SETS, changed)
        self._sets[stored.name] = stored

    async def scale(self, steps: Sequence[plan.Scale]) -> bool:
        """Scales sets in order; whether any changed its size."""
        changed = False
        for step in steps:
            changed |= await self._scale_one(step)
        return changed

    async def _scale_one(self, step: plan.Scale) -> bool:
        stored = self._sets[step.name]
        before = size_of(stored).replicas
        annotations = {**stored.metadata.annotations, **self.replicas_annotations()}
        if before == step.replicas and annotations == stored.metadata.annotations:
            return False
        changed = with_fields(stored.object, {"annotations": annotations}, "metadata")
        await self.update_set(with_fields(changed, {"replicas": step.replicas}, "spec"))
        if before != step.replicas:
            self.record_scaled(stored, before, step.replicas)
        return before != step.replicas

    def record_scaled(self, stored: Stored, before: int, after: int) -> None:
        """Records the event ScalingReplicaSet."""
        direction = "up" if after > before else "down"
        message = f"Scaled {direction} replica set {stored.name} from {before} to {after}"
        self.recorder.event(self.deployment, "Normal", "ScalingReplicaSet", message)

    def replicas_annotations(self) -> dict[str, str]:
        """The annotations in which every set keeps the Deployment's size."""
        return revision.replicas_annotations(self.replicas, self.limits.total_max)

    async def clean_up_history(self) -> None:
        """Deletes the oldest sets without Pods beyond `revisionHistoryLimit`."""
        limit = self.spec.revision_history_limit
        if limit is None or limit == plan.INT32_MAX:
            return
        alive = [stored for stored in self.old if not stored.metadata.deletion_timestamp]
        surplus = max(0, len(alive) - limit)
        for stored in sorted(alive, key=revision.revision_of)[:surplus]:
            if is_cleanable(stored):
                await self._forget(stored)

    async def _forget(self, stored: Stored) -> None:
        """Deletes a set, unless it has changed since: a rollback may have scaled it up."""
        version = stored.metadata.resource_version
        await self.client.delete(REPLICA_SETS, stored.name, stored.namespace, resource_version=version)

    # -- status ---------------------------------------------------------------------------------------

    async def sync_status(self, *, judge_progress: bool) -> bool:
        """Writes counts and conditions; whether anything changed.

        Like upstream it counts by the sets as they were before this sync scaled them.
        """
        now = self.clock.timestamp()
        sets = list(self._sets_as_read.values())
        new = self._sets_as_read.get(self._new_name)
        status = progress.compute_status(self.deployment, self.limits, sets, new, now)
        if judge_progress:
            status = progress.with_progress(self.deployment, status, new, now, self.clock.unix_seconds())
            status = progress.with_replica_failure(status, sets, new)
        return await self.write(status)

    async def set_paused(self, *, paused: bool) -> None:
        """Notes in the condition Progressing that the Deployment was paused or resumed."""
        if not progress.has_deadline(self.deployment):
            return
        current = progress.progressing_condition(self.deployment)
        reason = current.reason if current is not None else ""
        if reason == progress.DEADLINE_EXCEEDED:
            return  # A failed rollout stays failed.
        if paused and reason != progress.PAUSED:
            await self.write(self.with_progressing("Unknown", progress.PAUSED, "Deployment is paused"))
        elif not paused and reason == progress.PAUSED:
            self.is_resumed = await self.write(
                self.with_progressing("Unknown", progress.RESUMED, "Deployment is resumed")
            )

    async def observe_generation(self) -> None:
        """Writes only observedGeneration."""
        generation = self.deployment.metadata.generation
        await self.write(self.status_with({"observedGeneration": generation}))

    def status_with(self, fields: Object) -> Object:
        """The status to write if only these fields change."""
        return {**(self.deployment.object.get("status") or {}), **fields}

    def with_progressing(self, value: str, reason: str, message: str) -> Object:
        """The status with this condition Progressing."""
        condition = progress.make_condition(progress.PROGRESSING, value, reason, message, self.clock.timestamp())
        known = (self.deployment.object.get("status") or {}).get("conditions") or ()
        return self.status_with({"conditions": progress.set_condition(known, condition)})

    async def write(self, status: Object, number: str = "") -> bool:
        """Writes the status and, with it, the Deployment's own revision number; whether either changed."""
        annotations = self.deployment.metadata.annotations
        changed = with_fields(self.deployment.object, {"status": status})
        if number and annotations.get(DEPLOYMENT_REVISION) != number:
            changed = with_fields(changed, {DEPLOYMENT_REVISION: number}, "metadata", "annotations")
        elif status == self.status_with({}):
            return False
        self.deployment = await self.client.update_status(DEPLOYMENTS, changed)
        return True


def size_of(stored: Stored) -> plan.SetSize:
    """A ReplicaSet as the plan sees it."""
    view = stored.view(ReplicaSet)
    annotations = view.metadata.annotations
    return plan.SetSize(
        name=stored.name,
        created=view.metadata.creation_timestamp,
        replicas=view.spec.replicas if view.spec.replicas is not None else 1,
        available=view.status.available_replicas,
        desired_before=revision.number(annotations.get(revision.DESIRED_REPLICAS)),
        max_before=revision.number(annotations.get(revision.MAX_REPLICAS)) or 0,
    )


def is_cleanable(stored: Stored) -> bool:
    """Whether a set has no Pods, wants none, and its controller has seen that."""
    view = stored.view(ReplicaSet)
    is_observed = view.metadata.generation <= view.status.observed_generation
    return view.status.replicas == 0 and view.spec.replicas == 0 and is_observed
