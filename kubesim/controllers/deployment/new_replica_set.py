"""Creates the ReplicaSet for a Deployment's current Pod template, or updates its revision and annotations.

Left out: if the ReplicaSet exists but is not in the cache yet, upstream fails the sync. Here it is read from the API
server.
Upstream: getNewReplicaSet in pkg/controller/deployment/sync.go.
"""

from contextlib import suppress

from kubesim.api.errors import AlreadyExistsError, ApiError, TransportError, is_namespace_terminating
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import REPLICA_SETS
from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import ReplicaSet
from kubesim.controllers.deployment import plan, revision, rules
from kubesim.controllers.deployment import status as progress
from kubesim.controllers.deployment.rollout import Rollout
from kubesim.controllers.ownership import is_controlled_by

NAME_MAX = 253


async def sync_new_replica_set(rollout: Rollout, *, create: bool) -> None:
    """Updates the revision and annotations of the new ReplicaSet. Creates it if it is missing and `create` is set."""
    number = revision.next_revision(rollout.old)
    new = rollout.new
    if new is not None:
        await _sync_revision(rollout, new, number)
    elif create:
        await _create_replica_set(rollout, number)


async def _sync_revision(rollout: Rollout, new: Stored, number: int) -> None:
    """Updates an existing ReplicaSet. After a rollback, this gives an old ReplicaSet the highest revision."""
    current = new.metadata.annotations
    annotations = revision.new_replica_set_annotations(rollout.deployment.metadata.annotations, current, number)
    min_ready_seconds = rollout.spec.min_ready_seconds
    if annotations != current or min_ready_seconds != new.view(ReplicaSet).spec.min_ready_seconds:
        changed = with_fields(new.object, {"annotations": annotations}, "metadata")
        changed = with_fields(changed, {"minReadySeconds": min_ready_seconds or None}, "spec")
        previous = revision.revision_of(new)
        if 0 < previous < number:
            with rollout.decide(
                rollout.deployment, rules.ROLLBACK(replica_set=new.name, previous=previous, revision=number)
            ):
                await rollout.update_set(changed)
        else:
            await rollout.update_set(changed)
        return
    status = rollout.status_with({})
    if progress.progressing_condition(rollout.deployment) is None and progress.has_progress_deadline(
        rollout.deployment
    ):
        message = f'Found new replica set "{new.name}"'
        status = rollout.with_progressing("True", progress.REPLICA_SET_FOUND, message)
    await rollout.write_status(status, annotations.get(DEPLOYMENT_REVISION, ""))


async def _create_replica_set(rollout: Rollout, number: int) -> None:
    deployment = rollout.deployment
    status = rollout.status_with({})
    replica_set = build_replica_set(rollout, number)
    replicas = replica_set["spec"]["replicas"]
    name = replica_set["metadata"]["name"]
    decision = rules.NEW_REVISION(replica_set=name, revision=number, after=replicas, **rollout.numbers())
    try:
        with rollout.decide(deployment, decision):
            new = await rollout.client.create(REPLICA_SETS, replica_set, deployment.namespace)
    except AlreadyExistsError as error:
        new = await _handle_name_collision(rollout, replica_set, error)
    except (ApiError, TransportError) as error:
        rollout.decide(deployment, rules.CREATE_FAILED(replica_set=name, error=str(error)))
        await _report_create_failure(rollout, replica_set, error)
        raise
    else:
        if replicas > 0:
            rollout.record_scaled(new, 0, replicas)
        if progress.has_progress_deadline(deployment) and not rollout.is_resumed:
            message = f'Created new replica set "{new.name}"'
            status = rollout.with_progressing("True", progress.REPLICA_SET_CREATED, message)
    rollout.set_new(new)
    await rollout.write_status(status, str(number))


def build_replica_set(rollout: Rollout, number: int) -> Object:
    """Builds the new ReplicaSet, with the template hash in its name and labels, sized for the first rollout step."""
    deployment = rollout.deployment
    spec = rollout.spec
    template = deployment.object["spec"]["template"]
    selector = deployment.object["spec"]["selector"]
    hash_ = revision.compute_hash(template, rollout.status.collision_count)
    name = f"{deployment.name[: NAME_MAX - len(hash_) - 1]}-{hash_}"
    replicas = rollout.replicas
    if rollout.is_rolling:
        replicas = plan.plan_new_set(rollout.limits, plan.SetSize(name, "", 0), rollout.total)
    labels = revision.with_hash_label(spec.template.metadata.labels, hash_)
    annotations = revision.new_replica_set_annotations(deployment.metadata.annotations, {}, number)
    metadata = {
        "name": name,
        "namespace": deployment.namespace,
        "labels": labels,
        "annotations": annotations | rollout.replicas_annotations(),
        "ownerReferences": [owner_reference(deployment.object)],
    }
    replica_set_spec: Object = {"replicas": replicas}
    if spec.min_ready_seconds:
        replica_set_spec["minReadySeconds"] = spec.min_ready_seconds
    replica_set_spec["selector"] = {
        **selector,
        "matchLabels": revision.with_hash_label(selector.get("matchLabels"), hash_),
    }
    replica_set_spec["template"] = with_fields(template, {"labels": labels}, "metadata")
    return {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": replica_set_spec}


async def _handle_name_collision(rollout: Rollout, replica_set: Object, error: AlreadyExistsError) -> Stored:
    """Returns the existing ReplicaSet of that name, if it is the expected one and the cache was only stale.

    Otherwise two templates have the same hash. This increments collisionCount, which changes the name for the next
    attempt, and raises `error` so that the worker retries.
    """
    existing = await rollout.client.get(REPLICA_SETS, replica_set["metadata"]["name"], rollout.deployment.namespace)
    templates = (stored.object["spec"]["template"] for stored in (existing, rollout.deployment))
    if is_controlled_by(existing, rollout.deployment) and revision.equal_ignore_hash(*templates):
        return existing
    await rollout.write_status(rollout.status_with({"collisionCount": (rollout.status.collision_count or 0) + 1}))
    raise error


async def _report_create_failure(rollout: Rollout, replica_set: Object, error: Exception) -> None:
    if is_namespace_terminating(error):
        return
    message = f'Failed to create new replica set "{replica_set["metadata"]["name"]}": {error}'
    if progress.has_progress_deadline(rollout.deployment):
        with suppress(ApiError, TransportError):  # The retry reports the failure again.
            await rollout.write_status(rollout.with_progressing("False", progress.REPLICA_SET_CREATE_ERROR, message))
    rollout.recorder.event(rollout.deployment, "Warning", progress.REPLICA_SET_CREATE_ERROR, message)
