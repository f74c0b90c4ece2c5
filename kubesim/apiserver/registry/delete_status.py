"""Explains why a deleted object still exists: its grace period, its finalizers, or the content of a namespace.

Upstream has no counterpart; the conditions are those of Store.Delete and ShouldDeleteDuringUpdate.
"""

from kubesim.api.stored import Object, Stored
from kubesim.apiserver.access import API_SERVER_NAME, RequestContext
from kubesim.sim import Decision, Effect, Rule


def explain_pending_deletion(obj: Object) -> Decision | None:
    """Returns what the removal of a stored object is waiting for; None if the object is not being deleted."""
    metadata = obj["metadata"]
    if not metadata.get("deletionTimestamp"):
        return None
    spec = obj.get("spec") or {}
    finalizers = metadata.get("finalizers") or []
    if obj["kind"] == "Pod" and (grace := metadata.get("deletionGracePeriodSeconds")):
        node = spec.get("nodeName", "")
        if finalizers:
            return KUBELET_AND_FINALIZERS(node=node, grace=grace, finalizers=finalizers, waits_for=[f"Node {node}"])
        return KUBELET(node=node, grace=grace, waits_for=[f"Node {node}"])
    if obj["kind"] == "Namespace" and obj["apiVersion"] == "v1" and spec.get("finalizers"):
        return NAMESPACE_CONTENT(finalizers=spec["finalizers"])
    return FINALIZERS(finalizers=finalizers) if finalizers else None


def record_pending_deletion(context: RequestContext, stored: Stored) -> None:
    """Records what the removal of an object is waiting for, after a write to it."""
    if decision := explain_pending_deletion(stored.object):
        context.sim.decisions.record(API_SERVER_NAME, stored, decision)


def record_removal(context: RequestContext, stored: Stored) -> None:
    """Ends the wait for an object that has been removed from etcd."""
    rule = CONFIRMED if context.request.verb in ("delete", "deletecollection", "create") else FINALIZED
    context.sim.decisions.resolve(API_SERVER_NAME, stored, rule(client=context.by))


KUBELET = Rule(
    "deletion.awaits-kubelet",
    Effect.WAITS,
    brief="Terminating until the kubelet on {node} confirms",
    text="Pod {name} is Terminating, with a grace period of {grace:duration}. The API server keeps it until the "
    "kubelet on {node} confirms that its containers have stopped, even if the grace period has passed.",
    remedy="If that kubelet is down, start it, delete the Node, or run `kubectl delete pod {name} -n {namespace} "
    "--force`, which does not wait for the containers to stop.",
    controlled_by="spec.terminationGracePeriodSeconds, --grace-period",
)
KUBELET_AND_FINALIZERS = Rule(
    "deletion.awaits-kubelet-and-finalizers",
    Effect.WAITS,
    brief="Terminating until the kubelet on {node} confirms",
    text="Pod {name} is Terminating, with a grace period of {grace:duration}. The API server keeps it until the "
    "kubelet on {node} confirms that its containers have stopped, so it is not enough to remove the "
    "{finalizers:?finalizer|finalizers} {finalizers:list}.",
    remedy="If that kubelet is down, start it or delete the Node. The {finalizers:?finalizer|finalizers} must be "
    "removed too.",
    controlled_by="spec.terminationGracePeriodSeconds, metadata.finalizers",
)
FINALIZERS = Rule(
    "deletion.awaits-finalizers",
    Effect.WAITS,
    brief="Terminating until the {finalizers:?finalizer|finalizers} {finalizers:list} {finalizers:?is|are} removed",
    text="{kind} {name} is marked for deletion, but the API server keeps it while it has the "
    "{finalizers:?finalizer|finalizers} {finalizers:list}.",
    remedy="The controller that added a finalizer removes it after its cleanup. If that controller no longer runs, "
    "remove the finalizer from metadata.finalizers, which skips the cleanup. A forced deletion does not remove "
    "finalizers.",
    controlled_by="metadata.finalizers",
)
NAMESPACE_CONTENT = Rule(
    "deletion.awaits-namespace-content",
    Effect.WAITS,
    brief="Terminating until the namespace is finalized",
    text="Namespace {name} is Terminating. The API server keeps it while spec.finalizers contains {finalizers:list}. "
    "The namespace controller removes the finalizer `kubernetes` when the namespace is empty.",
    remedy="Find the remaining objects in status.conditions of the Namespace, and fix what blocks their deletion.",
    controlled_by="spec.finalizers",
)
CONFIRMED = Rule(
    "deletion.confirmed",
    Effect.SETTLED,
    brief="removed from etcd",
    text="The API server removed {kind} {name} from etcd after a final delete request from {client}.",
)
FINALIZED = Rule(
    "deletion.finalized",
    Effect.SETTLED,
    brief="last finalizer removed",
    text="The API server removed {kind} {name} from etcd when {client} removed its last finalizer.",
    controlled_by="metadata.finalizers",
)
