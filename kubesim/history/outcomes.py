"""Finds out whether an action was carried out, from the writes that follow its decision.

A component records a decision before it sends its requests, and the rule's text assumes that they succeed. The
component cannot report the outcome: it may crash first, or lose the response to a write that was stored.
"""

from kubesim.api.meta import field
from kubesim.api.wire import DELETED
from kubesim.client.observer import RECORDED, Change
from kubesim.history.decision_text import describe_briefly, describe_component, short_name
from kubesim.history.recording.moments import Write
from kubesim.sim import DecisionRecord, Effect, subject_name

# The other components, such as the kubelet, act on their own machine.
API_CLIENTS = ("kubesim.controllers", "kubesim.scheduler", "kubesim.addons", "kubesim.apiserver")
KUBELET_WRITES = ("kubelet.static.recreate-mirror",)
# In these tables, an entry matches the start of a rule's identifier.
MAY_WRITE_NOTHING = (
    "cluster-autoscaler.scale-",
    "namespace.content.",
    "node.no-execute.re",
    "preemption.victim.requeued",
)
RECORDED_AFTER_WRITE = ("deployment.replica-set.",)
# These take several writes, such as a condition and then the deletion. Only the last one counts.
POD_DELETIONS = ("taint-eviction.", "preemption.victim.", "pod-gc.", "eviction.", "cluster-autoscaler.drain.")
BINDINGS = {
    "scheduler.": "spec.nodeName",
    "pvc.best-match": "spec.volumeName",
    "pvc.named-volume": "spec.volumeName",
    "pvc.reserved-volume": "spec.volumeName",
}
SEPARATE_ACTIONS = ("deployment.history.", "controller-revision.", "ownership.")  # Never a part of another action.
WRITE_VOLUMES = ("provisioner.", "attach-detach.")
WATCHED_KINDS = frozenset(row.kind for row in RECORDED)


def needs_write(record: DecisionRecord) -> bool:
    """Whether a decision is an action that has no effect until the API server has stored it."""
    rule = record.rule
    if rule.effect is not Effect.ACTS or rule.id.startswith((*MAY_WRITE_NOTHING, *RECORDED_AFTER_WRITE)):
        return False
    if record.subject.startswith("Lease "):
        return False  # No history has the writes of Leases.
    return rule.module.startswith(API_CLIENTS) or rule.id in KUBELET_WRITES


def is_watched(record: DecisionRecord) -> bool:
    """Whether the writes of an action are among the rows of a recording, and not only in its appendix."""
    return record.subject.partition(" ")[0] in WATCHED_KINDS and not record.rule.id.startswith(WRITE_VOLUMES)


def carries_out(write: Write, record: DecisionRecord) -> bool:
    """Whether a write is the result of an action. A write has no writer if etcd's response to it was lost."""
    change = write.change
    origin = write.origin
    if change.kind == "Event" or (origin.by not in (record.by, "") and record.rule.topic != "eviction"):
        return False
    is_subject = subject_name(change.new) == record.subject
    if record.rule.id.startswith(POD_DELETIONS):
        return is_subject and (change.verb == DELETED or "deletionTimestamp" in change.object["metadata"])
    for start, path in BINDINGS.items():
        if record.rule.id.startswith(start):
            target = record.values.get("node") or record.values.get("volume")
            return is_subject and bool(field(change.object, path) == target)
    if origin.decision is None:
        return (is_subject or _is_target(change, record)) and not origin.request.endswith("/status")
    if origin.decision.number == record.number:
        return True
    if origin.decision.rule.id.startswith(SEPARATE_ACTIONS):
        return False
    # One action can have two decisions: for example, a ReplicaSet scales down, and selects a Pod for that.
    is_same_action = origin.decision.subject != record.subject and origin.decision.rule.effect is Effect.ACTS
    return is_same_action and (is_subject or _is_target(change, record))


def describe_attempt(record: DecisionRecord) -> str:
    """Describes an action that was not carried out. The text of its rule would claim that it was."""
    subject = short_name(record.subject)
    action = f"act on {subject}"
    if record.rule.id.startswith(POD_DELETIONS):
        action = f"delete {subject}"
    elif record.rule.id.startswith(tuple(BINDINGS)):
        action = f"bind {subject}"
    actor = describe_component(record.by).capitalize()
    return f'{actor} tried to {action} ("{describe_briefly(record)}"), but that change has not been stored.'


def _is_target(change: Change, record: DecisionRecord) -> bool:
    """Whether the subject of a decision owns the changed object, or the decision names it."""
    owners = change.object["metadata"].get("ownerReferences") or ()
    name = field(change.object, "spec.source.persistentVolumeName") or change.new.name
    return any(owner["uid"] == record.uid for owner in owners) or name in record.values.values()
