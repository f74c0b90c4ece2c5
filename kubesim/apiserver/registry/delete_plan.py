"""Decides what a delete does to an object. A pure function of the object, the DeleteOptions and the time.

An object is not removed immediately if it has a grace period (Pods) or finalizers. The propagation policy can add a
finalizer: `foregroundDeletion` waits until the dependents are deleted, and `orphan` until their ownerReferences are
removed. In these cases the delete only sets deletionTimestamp. The object is removed by the update that removes its
last finalizer, or by a second delete with a grace period of 0, which the kubelet sends once the containers stop.

Upstream: rest.BeforeDelete, Store.updateForGracefulDeletionAndFinalizers, markAsDeleting.
"""

from datetime import datetime
from typing import Any

import msgspec

from kubesim.api.errors import conflict
from kubesim.api.meta import with_fields
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import FOREGROUND, ORPHAN
from kubesim.sim import Clock
from kubesim.sim.clock import bounded_duration

POLICY_FINALIZERS = {"Orphan": ORPHAN, "Foreground": FOREGROUND}


class DeleteOptions(msgspec.Struct, frozen=True, rename="camel"):
    """The body of a DELETE."""

    grace_period_seconds: int | None = None
    propagation_policy: str | None = None
    orphan_dependents: bool | None = None  # Deprecated in favor of propagationPolicy.
    preconditions: dict[str, str | None] | None = None
    dry_run: tuple[str, ...] | None = None


class Deletion(msgspec.Struct, frozen=True):
    """A deletion plan: write `update` if it is set, then remove the object if `removes` is true."""

    update: Object | None
    removes: bool


NOTHING_TO_DO = Deletion(None, removes=False)


def plan_deletion(
    resource: Resource, obj: Object, options: DeleteOptions, clock: Clock, *, grace: int | None, orphans: bool
) -> Deletion:
    """Plans a deletion. Raises ConflictError if a precondition fails.

    `grace` is the grace period in seconds, or None for a kind without graceful deletion. `orphans` is whether
    dependents are orphaned when the request has no propagation policy.
    """
    metadata = obj["metadata"]
    check_preconditions(resource, metadata, options.preconditions)
    if is_graceful_deletion_pending(metadata, options):
        return NOTHING_TO_DO
    finalizers = _deletion_finalizers(metadata, options, orphans=orphans)
    changes: dict[str, Any] = {}
    if grace is not None and "deletionTimestamp" not in metadata:
        changes = _mark_as_deleting(metadata, _timestamp_after(clock.timestamp(), grace), grace)
    elif metadata.get("deletionGracePeriodSeconds") and options.grace_period_seconds is not None:
        changes = _shorten_grace_period(metadata, options.grace_period_seconds, clock.timestamp())
        grace = changes["deletionGracePeriodSeconds"]
    else:
        grace = None
    if grace is None and finalizers:
        changes = _mark_as_deleting(metadata, metadata.get("deletionTimestamp") or clock.timestamp(), 0)
    if finalizers != (metadata.get("finalizers") or []):
        changes["finalizers"] = finalizers or None
    update = with_fields(obj, changes, "metadata") if changes else obj
    return Deletion(update if update != obj else None, removes=not finalizers and not grace)


def is_graceful_deletion_pending(metadata: Object, options: DeleteOptions) -> bool:
    """Whether the object already has a grace period, and this delete does not shorten it."""
    pending: int = metadata.get("deletionGracePeriodSeconds", 0)
    requested = options.grace_period_seconds
    return pending > 0 and (requested is None or requested >= pending)


def _shorten_grace_period(metadata: Object, requested: int, now: str) -> dict[str, Any]:
    """Returns the metadata for a shorter grace period, which counts from the first delete."""
    if requested == 0:
        return {"deletionTimestamp": now, "deletionGracePeriodSeconds": 0}
    grace = max(requested, 1)
    shift = bounded_duration(grace) - bounded_duration(metadata["deletionGracePeriodSeconds"])
    deadline = _timestamp_after(metadata["deletionTimestamp"], shift.total_seconds())
    if deadline < now:  # A period of 0 would remove the Pod without waiting for the kubelet.
        return {"deletionTimestamp": now, "deletionGracePeriodSeconds": 1}
    return {"deletionTimestamp": deadline, "deletionGracePeriodSeconds": grace}


def check_preconditions(resource: Resource, metadata: Object, preconditions: Object | None) -> None:
    """Raises ConflictError if the object does not have the UID or resourceVersion that a delete requires."""
    if not preconditions:
        return
    uid = preconditions.get("uid")
    version = preconditions.get("resourceVersion")
    why = ""
    if uid not in (None, metadata["uid"]):
        why = (
            f"the UID in the precondition ({uid}) does not match the UID in record ({metadata['uid']}). "
            "The object might have been deleted and then recreated"
        )
    elif version not in (None, metadata["resourceVersion"]):
        why = (
            f"the ResourceVersion in the precondition ({version}) does not match the ResourceVersion in record "
            f"({metadata['resourceVersion']}). The object might have been modified"
        )
    if why:
        raise conflict(msgspec.structs.replace(resource, plural=resource.kind), metadata["name"], why)


def _deletion_finalizers(metadata: Object, options: DeleteOptions, *, orphans: bool) -> list[str]:
    """Returns the finalizers, with `orphan` or `foregroundDeletion` added or removed as the policy requires."""
    old: list[str] = metadata.get("finalizers") or []
    wanted = _policy_finalizer(old, options, orphans=orphans)
    if (wanted in old) == bool(wanted) and not any(f in old for f in (ORPHAN, FOREGROUND) if f != wanted):
        return old
    kept = [finalizer for finalizer in old if finalizer not in (ORPHAN, FOREGROUND)]
    return [*kept, wanted] if wanted else kept


def _policy_finalizer(old: list[str], options: DeleteOptions, *, orphans: bool) -> str:
    """Returns the finalizer of the propagation policy, or "" for background deletion."""
    if options.orphan_dependents is not None:
        return ORPHAN if options.orphan_dependents else ""
    if options.propagation_policy:
        return POLICY_FINALIZERS.get(options.propagation_policy, "")
    for finalizer in (FOREGROUND, ORPHAN):
        if finalizer in old:
            return finalizer
    return ORPHAN if orphans else ""


def _mark_as_deleting(metadata: Object, timestamp: str, grace: int) -> dict[str, Any]:
    """Returns the metadata that marks an object as deleting. The first mark also increments the generation."""
    changes: dict[str, Any] = {"deletionTimestamp": timestamp, "deletionGracePeriodSeconds": grace}
    if "deletionTimestamp" not in metadata and metadata.get("generation"):
        changes["generation"] = metadata["generation"] + 1
    return changes


def _timestamp_after(timestamp: str, seconds: float) -> str:
    moment = datetime.fromisoformat(timestamp) + bounded_duration(seconds)
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")
