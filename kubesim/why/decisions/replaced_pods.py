"""Decides whether the Pods that stay Terminating on a failed node still explain the state of their workload."""

from collections.abc import Sequence

from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.why.facts.ownership import owner_of
from kubesim.why.past.history import History
from kubesim.why.statement import Statement

REPLACING_KINDS = ("ReplicaSet", "ReplicationController", "Job")  # They do not wait until a Pod is gone.
# A Pod with one of these rules would fail on any node.
FAILURES = (
    "admission.", "kubelet.container.crash-loop", "kubelet.container.image-pull-back-off",
    "kubelet.container.invalid-", "kubelet.container.missing-config", "kubelet.container.never-pull",
    "kubelet.container.pull-secret-missing", "kubelet.container.pulling-again", "kubelet.container.start-failed",
    "kubelet.volume.certificate-", "kubelet.volume.missing-source", "kubelet.volume.no-trust-bundle",
)  # fmt: skip


def is_replaced(past: History, stored: Stored) -> bool:
    """Whether it is a Pod that is terminating on a failed node, and whose controller no longer counts it."""
    if stored.object["kind"] != "Pod" or not stored.metadata.deletion_timestamp:
        return False
    node = past.get("Node", field(stored.object, "spec.nodeName") or "")
    owner = owner_of(past, stored)
    is_down = node is not None and not is_ready(node.object)
    return is_down and owner is not None and owner.object["kind"] in REPLACING_KINDS


def has_other_cause(past: History, replaced: Sequence[Stored], reasons: Sequence[Statement]) -> bool:
    """Whether `reasons`, which leave out the `replaced` Pods, show a problem that does not follow from their loss."""
    blocking = [each for each in reasons if each.is_blocking]
    if any(each.rule.startswith(FAILURES) for each in blocking):
        return True
    return bool(blocking) and all(_has_recovered(owner_of(past, pod)) for pod in replaced)


def _has_recovered(owner: Stored | None) -> bool:
    replicas = None if owner is None else field(owner.object, "spec.replicas")
    return owner is not None and bool(replicas) and field(owner.object, "status.readyReplicas") == replicas
