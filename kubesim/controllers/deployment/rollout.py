"""The state of one Deployment sync, and the API requests that change it.

`Rollout` holds the Deployment and its ReplicaSets as this sync last read or wrote them, so that each step sees the
result of the previous one.

Left out: the conflicts that upstream causes by writing an object twice in one sync from the same cached copy, after
which the next sync repeats the write. Here the second write succeeds. An old ReplicaSet is deleted only if it is
unchanged, while upstream sets no precondition. A ReplicaSet whose revision is not a number is deleted first, while
upstream orders it by creation time.
Upstream: sync.go and progress.go in pkg/controller/deployment.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS, REPLICA_SETS
from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Deployment, DeploymentSpec, DeploymentStatus, ReplicaSet, RollingUpdateDeployment, deref
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.controllers.deployment import plan, revision, rules
from kubesim.controllers.deployment import status as progress
from kubesim.controllers.workload_decisions import Decide
from kubesim.sim import Clock, Rule


class Rollout:
    """A Deployment and its ReplicaSets, oldest first, during one sync."""

    def __init__(
        self,
        client: Client,
        decide: Decide,
        recorder: EventRecorder,
        clock: Clock,
        deployment: Stored,
        sets: Sequence[Stored],
    ) -> None:
        self.client = client
        self.decide = decide
        self.recorder = recorder
        self.clock = clock
        self.deployment = deployment
        self._sets = {stored.name: stored for stored in sorted(sets, key=revision.by_creation)}
        self._sets_as_read = dict(self._sets)
        new = revision.find_new_replica_set(deployment.object["spec"]["template"], self._sets.values())
        self._new_name = new.name if new is not None else ""
        self.is_resumed = False  # If set, Progressing keeps the reason DeploymentResumed when a ReplicaSet is created.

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
        """The desired number of replicas."""
        return deref(self.spec.replicas, 1)

    @property
    def is_rolling(self) -> bool:
        """Whether the strategy is RollingUpdate, not Recreate."""
        return self.spec.strategy.type != "Recreate"

    @property
    def limits(self) -> plan.Limits:
        """The limits of a rolling update. Recreate allows neither surge nor unavailable Pods."""
        return self.deployment.derived(_resolve_limits)

    @property
    def new(self) -> Stored | None:
        """The ReplicaSet with the current Pod template, if it exists."""
        return self._sets.get(self._new_name)

    @property
    def old(self) -> list[Stored]:
        """All other ReplicaSets, oldest first."""
        return [stored for stored in self._sets.values() if stored.name != self._new_name]

    @property
    def total(self) -> int:
        """The sum of `spec.replicas` of all ReplicaSets."""
        return sum(size_of(stored).replicas for stored in self._sets.values())

    def numbers(self) -> dict[str, Any]:
        """Returns the limits and the counts that they apply to, as the values of a decision.

        Available Pods that a ReplicaSet is about to delete are not counted.
        """
        limits = self.limits
        sizes = [size_of(stored) for stored in self._sets.values()]
        return {
            "replicas": limits.replicas,
            "total": sum(size.replicas for size in sizes),
            "total_max": limits.total_max,
            "max_surge": limits.max_surge,
            "available": sum(min(size.available, size.replicas) for size in sizes),
            "available_min": limits.available_min,
            "max_unavailable": limits.max_unavailable,
        }

    def is_scaling_event(self) -> bool:
        """Whether the Deployment's `replicas` has changed since its ReplicaSets were last scaled."""
        active = [size for size in map(size_of, self._sets.values()) if size.replicas > 0]
        return any(size.desired_before not in (None, self.replicas) for size in active)

    # -- ReplicaSets ----------------------------------------------------------------------------------

    def set_new(self, stored: Stored) -> None:
        """Records `stored` as the new ReplicaSet."""
        self._sets[stored.name] = self._sets_as_read[stored.name] = stored
        self._new_name = stored.name

    async def update_set(self, changed: Object) -> None:
        """Updates a ReplicaSet."""
        stored = await self.client.update(REPLICA_SETS, changed)
        self._sets[stored.name] = stored

    async def scale(self, steps: Sequence[plan.Scale], rule: Rule) -> bool:
        """Scales ReplicaSets in order, and returns whether the size of any of them changed."""
        changed = False
        for step in steps:
            changed |= await self._scale_replica_set(step, rule)
        return changed

    async def _scale_replica_set(self, step: plan.Scale, rule: Rule) -> bool:
        stored = self._sets[step.name]
        before = size_of(stored).replicas
        annotations = {**stored.metadata.annotations, **self.replicas_annotations()}
        if before == step.replicas and annotations == stored.metadata.annotations:
            return False
        changed = with_fields(stored.object, {"annotations": annotations}, "metadata")
        changed = with_fields(changed, {"replicas": step.replicas}, "spec")
        if before == step.replicas:
            await self.update_set(changed)
            return False
        decision = rule(replica_set=step.name, before=before, after=step.replicas, **self.numbers())
        with self.decide(self.deployment, decision):
            await self.update_set(changed)
        self.decide(
            stored, rules.REPLICA_SET_SCALED(deployment=self.deployment.name, before=before, after=step.replicas)
        )
        self.record_scaled(stored, before, step.replicas)
        return True

    def record_scaled(self, stored: Stored, before: int, after: int) -> None:
        """Records a ScalingReplicaSet Event."""
        direction = "up" if after > before else "down"
        message = f"Scaled {direction} replica set {stored.name} from {before} to {after}"
        self.recorder.event(self.deployment, "Normal", "ScalingReplicaSet", message)

    def replicas_annotations(self) -> dict[str, str]:
        """Returns the annotations that record the Deployment's size on each ReplicaSet."""
        return revision.replicas_annotations(self.replicas, self.limits.total_max)

    async def cleanup_deployment(self) -> None:
        """Deletes the oldest empty ReplicaSets beyond `revisionHistoryLimit`."""
        limit = self.spec.revision_history_limit
        if limit is None or limit == plan.INT32_MAX:
            return
        alive = [stored for stored in self.old if not stored.metadata.deletion_timestamp]
        surplus = max(0, len(alive) - limit)
        for stored in sorted(alive, key=revision.revision_of)[:surplus]:
            if is_cleanable(stored):
                number = revision.revision_of(stored)
                decision = rules.HISTORY_LIMIT(
                    deployment=self.deployment.name, revision=number, old=len(alive), limit=limit
                )
                with self.decide(stored, decision):
                    await self._delete_replica_set(stored)

    async def _delete_replica_set(self, stored: Stored) -> None:
        """Deletes a ReplicaSet, with a precondition on its resourceVersion: a rollback may have scaled it up."""
        version = stored.metadata.resource_version
        with suppress(NotFoundError):
            await self.client.delete(REPLICA_SETS, stored.name, stored.namespace, resource_version=version)

    # -- status ---------------------------------------------------------------------------------------

    async def sync_status(self, *, check_progress: bool) -> bool:
        """Updates the counts and conditions, and returns whether anything changed.

        As upstream, the counts come from the ReplicaSets as they were before this sync scaled them.
        """
        now = self.clock.timestamp()
        sets = list(self._sets_as_read.values())
        new = self._sets_as_read.get(self._new_name)
        status = progress.calculate_status(self.deployment, self.limits, sets, new, now)
        if check_progress:
            status = progress.with_progress(self.deployment, status, new, now, self.clock.unix_seconds())
            status = progress.with_replica_failure(status, sets, new)
        return await self.write_status(status)

    async def check_paused_conditions(self, *, paused: bool) -> None:
        """Records in the Progressing condition that the Deployment was paused or resumed."""
        if not progress.has_progress_deadline(self.deployment):
            return
        current = progress.progressing_condition(self.deployment)
        reason = current.reason if current is not None else ""
        if reason == progress.DEADLINE_EXCEEDED:
            return  # Do not overwrite a timeout with the paused condition.
        if paused and reason != progress.PAUSED:
            await self.write_status(self.with_progressing("Unknown", progress.PAUSED, "Deployment is paused"))
        elif not paused and reason == progress.PAUSED:
            self.is_resumed = await self.write_status(
                self.with_progressing("Unknown", progress.RESUMED, "Deployment is resumed")
            )

    async def observe_generation(self) -> None:
        """Updates only `status.observedGeneration`."""
        generation = self.deployment.metadata.generation
        await self.write_status(self.status_with({"observedGeneration": generation}))

    def status_with(self, fields: Object) -> Object:
        """Returns the current status with these fields changed."""
        return {**(self.deployment.object.get("status") or {}), **fields}

    def with_progressing(self, value: str, reason: str, message: str) -> Object:
        """Returns the current status with this Progressing condition."""
        condition = progress.make_condition(progress.PROGRESSING, value, reason, message, self.clock.timestamp())
        conditions = (self.deployment.object.get("status") or {}).get("conditions") or ()
        return self.status_with({"conditions": progress.set_condition(conditions, condition)})

    async def write_status(self, status: Object, number: str = "") -> bool:
        """Updates the status and the Deployment's revision annotation, and returns whether either changed."""
        annotations = self.deployment.metadata.annotations
        changed = with_fields(self.deployment.object, {"status": status})
        if number and annotations.get(DEPLOYMENT_REVISION) != number:
            changed = with_fields(changed, {DEPLOYMENT_REVISION: number}, "metadata", "annotations")
        elif status == self.status_with({}):
            return False
        self.deployment = await self.client.update_status(DEPLOYMENTS, changed)
        return True


def _resolve_limits(deployment: Stored) -> plan.Limits:
    spec = deployment.view(Deployment).spec
    replicas = deref(spec.replicas, 1)
    if spec.strategy.type == "Recreate":
        return plan.Limits(replicas)
    rolling = spec.strategy.rolling_update or RollingUpdateDeployment()
    return plan.resolve_limits(replicas, rolling.max_surge, rolling.max_unavailable)


def size_of(stored: Stored) -> plan.SetSize:
    """Returns the numbers that `plan.py` needs from a ReplicaSet. A sync asks for them many times."""
    return stored.derived(_read_size)


def _read_size(stored: Stored) -> plan.SetSize:
    view = stored.view(ReplicaSet)
    annotations = view.metadata.annotations
    return plan.SetSize(
        name=stored.name,
        created=view.metadata.creation_timestamp,
        replicas=view.spec.replicas if view.spec.replicas is not None else 1,
        available=view.status.available_replicas,
        desired_before=revision.parse_replicas(annotations.get(revision.DESIRED_REPLICAS)),
        max_before=revision.parse_replicas(annotations.get(revision.MAX_REPLICAS)) or 0,
    )


def is_cleanable(stored: Stored) -> bool:
    """Whether a ReplicaSet is scaled to 0, has no Pods, and its controller has observed the latest spec."""
    view = stored.view(ReplicaSet)
    is_observed = view.metadata.generation <= view.status.observed_generation
    return view.status.replicas == 0 and view.spec.replicas == 0 and is_observed
