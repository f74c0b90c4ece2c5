"""The deprecated server-side rollback, which the annotation `deprecated.deployment.rollback.to` requests.

The controller copies the Pod template of that revision into the Deployment and removes the annotation. The next sync
rolls the template out. `kubectl rollout undo` does not use this: it copies the template on the client side.
Upstream: pkg/controller/deployment/rollback.go.
"""

from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS
from kubesim.api.stored import Object, Stored
from kubesim.controllers.deployment import revision, rules
from kubesim.controllers.deployment.new_replica_set import sync_new_replica_set
from kubesim.controllers.deployment.rollout import Rollout


def get_rollback_to(deployment: Stored) -> int | None:
    """Returns the requested revision, 0 for the previous one, or None if no rollback is requested."""
    return revision.parse_int(deployment.metadata.annotations.get(revision.ROLLBACK_TO))


async def rollback(rollout: Rollout, number: int) -> None:
    """Restores the Pod template of a revision, or reports why it cannot. Either way, the request is removed."""
    await sync_new_replica_set(rollout, create=True)
    deployment = rollout.deployment
    number = number or max(map(revision.revision_of, rollout.old), default=0)
    sets = [*rollout.old, *filter(None, [rollout.new])]
    target = next((stored for stored in sets if number and revision.revision_of(stored) == number), None)
    changed = deployment.object
    if target is None:
        message = "Unable to find the revision to rollback to." if number else "Unable to find last revision."
        rollout.recorder.event(deployment, "Warning", "DeploymentRollbackRevisionNotFound", message)
    elif revision.equal_ignore_hash(target.object["spec"]["template"], changed["spec"]["template"]):
        message = f'The rollback revision contains the same template as current deployment "{deployment.name}"'
        rollout.recorder.event(deployment, "Warning", "DeploymentRollbackTemplateUnchanged", message)
    else:
        changed = restore_revision(deployment, target)
    is_restored = changed is not deployment.object
    changed = with_fields(changed, {revision.ROLLBACK_TO: None}, "metadata", "annotations")
    with rollout.decide(deployment, rules.ROLLBACK_REQUESTED(revision=number, is_restored=is_restored)):
        await rollout.client.update(DEPLOYMENTS, changed)
    if is_restored:
        message = f'Rolled back deployment "{deployment.name}" to revision {number}'
        rollout.recorder.event(deployment, "Normal", "DeploymentRollback", message)


def restore_revision(deployment: Stored, replica_set: Stored) -> Object:
    """Returns the Deployment with the Pod template of a ReplicaSet, and the annotations that were copied to it."""
    template = replica_set.object["spec"]["template"]
    template = with_fields(template, {revision.POD_TEMPLATE_HASH: None}, "metadata", "labels")
    kept = {name: text for name, text in deployment.metadata.annotations.items() if name in revision.NOT_COPIED}
    copied = {name: text for name, text in replica_set.metadata.annotations.items() if name not in revision.NOT_COPIED}
    restored = with_fields(deployment.object, {"template": template}, "spec")
    return with_fields(restored, {"annotations": kept | copied}, "metadata")
