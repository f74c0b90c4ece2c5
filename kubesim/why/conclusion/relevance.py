"""Puts the cause first in a chain of reasons, and removes the statements that add nothing to it."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.why.decisions.standing import FAILED_SYNC, is_rejected_dependent
from kubesim.why.statement import Statement

OTHER_DECISIONS_MAX = 3
# These rules only say that Pods or a node are not ready. The decisions about those objects say why.
RESTATES_STATE = ("deployment.unavailable",)
RELAYS = (
    *RESTATES_STATE,
    "node.pod.node-not-ready",
    "replicaset.availability.not-ready",
    "daemonset.unavailable",
    "statefulset.unavailable",
)
PROGRESS_DEADLINE = "deployment.progress.deadline-running"
# Their remedy is to wait, which does not help while something else is blocked.
TIMERS = (PROGRESS_DEADLINE, "cronjob.next-run")
# Their remedies overlap: restore a node, or give it up. An earlier one offers all that the later ones do.
NODE_RECOVERY = (
    "pod-gc.kubelet-unreachable",
    "deletion.awaits-kubelet",
    "node.heartbeat.unreachable",
    "node.heartbeat.overdue",
    "node.pod.heartbeat-overdue",
    "node.pod.node-not-ready",
    "statefulset.pod-terminating",
    "deployment.recreate-waits",
)
# The node controller's reactions to an outage, which is reported as a fact with its own remedy.
NODE_REACTIONS = ("node.heartbeat.", "node.no-execute.", "node.pod.", "node.no-schedule.conditions")
FIX_NOT_APPLIED = "statefulset.broken-pod-blocks-update"  # The Pod's own failure is that of an earlier template.
POD_FAILURES = ("kubelet.termination.evicted", "kubelet.admission.")
WAITS_FOR_CONSUMER = ("pvc.wait-for-first-consumer", "pvc.wait-for-scheduling")


def is_pod_failure(statement: Statement) -> bool:
    """Whether a kubelet has evicted or rejected a Pod. Such a Pod stays, even if its owner has a ready replacement."""
    return statement.rule.startswith(POD_FAILURES)


def cause_first(stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Returns the reasons for an object's state, with those that only refer to a deeper one at the end."""
    leading: list[Statement] = []
    trailing: list[Statement] = []
    for place, statement in enumerate(reasons):
        if _is_redundant(stored, statement, leading):
            continue
        is_explained = any(each.depth > statement.depth for each in reasons[place:])
        if statement.rule in RELAYS and is_explained:
            trailing += [] if statement.rule in RESTATES_STATE else [replace(statement, remedy="")]
        elif statement.rule in TIMERS and (leading or is_explained):
            trailing.append(replace(statement, remedy=""))
        else:
            leading.append(statement)
    if obsolete := next((each for each in leading if each.rule == FIX_NOT_APPLIED), None):
        others = (replace(each, remedy="") for each in (*leading, *trailing) if each is not obsolete)
        return [replace(obsolete, is_cause=True), *others]
    return leading + trailing


def distinct_remedies(reasons: list[Statement]) -> list[str]:
    """Returns the remedies, beginning at the root cause, without those that repeat another one."""
    deepest_first = sorted(reasons, key=lambda each: -each.depth)
    return list(dict.fromkeys(each.remedy for each in deepest_first if each.remedy and not _is_covered(each, reasons)))


def without_consequences(reasons: Sequence[Statement]) -> list[Statement]:
    """Returns the statements whose remedy is for a root cause, and not for a wait that ends with that cause."""
    return [each for each in reasons if not _is_consequence(each, reasons)]


def is_retry_of_rejection(statement: Statement, reasons: Sequence[Statement]) -> bool:
    """Whether a controller's sync fails because admission rejects its request, which another statement reports."""
    if statement.decision is None or not statement.rule.endswith(FAILED_SYNC):
        return False
    rejections = (each.decision for each in reasons if each.decision and is_rejected_dependent(each.decision))
    return any(each.subject == statement.decision.subject for each in rejections)


def _is_consequence(statement: Statement, reasons: Sequence[Statement]) -> bool:
    if is_retry_of_rejection(statement, [each for each in reasons if each.remedy]):
        return True
    if statement.rule.startswith(NODE_REACTIONS):
        return any(each.is_cause and each.remedy and each.decision is None for each in reasons)
    if statement.rule in NODE_RECOVERY:  # They say how to get a Pod off a node that cannot be repaired.
        return False
    if any(each.rule == "scheduler.volume" for each in reasons):
        # The PVC and its Pod wait for each other, and only the scheduler's decision has the cause.
        if statement.rule in WAITS_FOR_CONSUMER:
            return True
        reasons = [each for each in reasons if each.rule not in WAITS_FOR_CONSUMER]
    deeper = [each for each in reasons if each.depth > statement.depth]
    is_followed = any(each.decision and each.decision.subject in statement.waits_for for each in deeper)
    return is_followed and any(each.remedy for each in deeper)


def _is_covered(statement: Statement, reasons: list[Statement]) -> bool:
    """Whether another statement about the same node or Pod has all the advice of this one."""
    if statement.rule not in NODE_RECOVERY:
        return False
    others = [each for each in reasons if each.remedy]
    if statement.rule == "node.heartbeat.overdue":  # The node's outage is reported as a fact beside it.
        return any(each.decision is None and each.depth == statement.depth for each in others)
    better = NODE_RECOVERY[: NODE_RECOVERY.index(statement.rule)]
    return any(each.rule in better and objects_of(each) & objects_of(statement) for each in others)


def objects_of(statement: Statement) -> set[str]:
    """The object that a decision is about, and those that it waits for."""
    return {*statement.waits_for, statement.decision.subject} if statement.decision else set()


def _is_redundant(stored: Stored, statement: Statement, earlier: list[Statement]) -> bool:
    if statement.decision is None or not earlier:
        return False
    if statement.rule == "preemption.not-helpful":
        return not (stored.object.get("spec") or {}).get("priorityClassName")
    if statement.rule == "hpa.metrics-failed":  # A workload without ready Pods has no metrics.
        return stored.object["kind"] != "HorizontalPodAutoscaler" and not field(stored.object, "status.readyReplicas")
    if statement.rule == "pvc.external-provisioner":  # That provisioner has said why it creates no volume.
        return any(each.rule.startswith("provisioner.") and each.is_blocking for each in earlier)
    if statement.rule == "deletion.awaits-namespace-content":
        return any(each.rule.startswith("namespace.") and each.is_blocking for each in earlier)
    if statement.rule == "deletion.awaits-finalizers":
        # If a controller has said why it keeps its finalizer, removing that by hand is bad advice.
        finalizers = statement.decision.values["finalizers"]
        return all(any(name in each.text for each in earlier) for name in finalizers)
    return False


def unreported(statements: list[Statement], reported: list[Statement]) -> list[Statement]:
    """Returns the first few statements whose decisions are not reported yet."""
    records = [each.decision for each in reported]
    return [each for each in statements if each.decision not in records][:OTHER_DECISIONS_MAX]


def distinct(statements: Iterable[Statement]) -> list[Statement]:
    """Returns the statements without those whose text repeats an earlier one."""
    return list({each.text: each for each in statements}.values())
