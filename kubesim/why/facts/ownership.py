"""Facts about what keeps, replaces or protects an object: its owner, its consumers and its PDB."""

from collections.abc import Iterator, Mapping, Sequence

from kubesim.api.conditions import condition, is_active
from kubesim.api.meta import controller_of, field
from kubesim.api.ownership import controllers_of
from kubesim.api.pod_references import claim_names
from kubesim.api.selectors import label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.phrases import join_names
from kubesim.sim import subject_name
from kubesim.why.decisions.standing import latest_decisions, standing_of
from kubesim.why.facts.state import labels_of
from kubesim.why.past.history import History, shared
from kubesim.why.past.related import controlled_by, matching, pods_on
from kubesim.why.statement import Statement

WORKLOADS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet")
KEEPS_OLD_PODS = ("statefulset.partition", "statefulset.on-delete")
HISTORY_LIMITS = ("successfulJobsHistoryLimit", "failedJobsHistoryLimit")


def is_blocked(reasons: list[Statement]) -> bool:
    """Whether a component waits or refuses."""
    return any(each.is_blocking for each in reasons)


def owner_of(past: History, stored: Stored) -> Stored | None:
    """The controller of an object, if it exists."""
    controller = next(controllers_of(stored.object, past.get), None)
    return None if controller is None else controller.stored


def matching_pods(past: History, workload: Stored) -> list[Stored]:
    """The active Pods that match a workload's selector, whatever their owner."""
    selector = label_selector(workload.object["spec"]["selector"])
    return [pod for pod in matching(past, "Pod", workload.namespace, selector) if is_active(pod.object)]


def is_controlled_by(past: History, pod: Stored, workload: Stored) -> bool:
    """Whether a workload controls a Pod, directly or through a ReplicaSet."""
    return workload.uid in _controller_uids(past, pod)


def controlled_pods_on(past: History, workload: Stored, node: str) -> Sequence[Stored]:
    """The Pods on a node that a workload controls, directly or through a ReplicaSet."""
    return _pods_by_controller(past, node).get(workload.uid, ())


@shared
def _pods_by_controller(past: History, node: str) -> Mapping[str, Sequence[Stored]]:
    pods: dict[str, list[Stored]] = {}
    for pod in pods_on(past, node):
        for uid in _controller_uids(past, pod):
            pods.setdefault(uid, []).append(pod)
    return pods


def _controller_uids(past: History, pod: Stored) -> list[str]:
    """The UIDs of a Pod's controller, if that exists, and of its controller."""
    owner = owner_of(past, pod)
    if owner is None:
        return []
    parent = controller_of(owner.object) or {}
    return [owner.uid, parent["uid"]] if parent.get("uid", owner.uid) != owner.uid else [owner.uid]


def replacement(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports that the owner of a Pod that is gone has created another one since the deletion."""
    owner = controller_of(pod.object)
    deletion = [each for each in past.life(subject_name(pod)) if "deletionTimestamp" in each.change.object["metadata"]]
    if owner is None or not deletion:
        return
    for other in controlled_by(past, "Pod", owner["uid"]):
        if past.get("Pod", other.key, deletion[-1].change.revision) is None:
            stored_owner = past.get(owner["kind"], f"{pod.namespace}/{owner['name']}")
            workload = (stored_owner and controller_of(stored_owner.object)) or owner
            yield Statement(
                f"Pod {pod.name} was owned by {owner['kind']} {owner['name']}, which then created Pod {other.name}.",
                f"A controller replaces its Pods. To remove them for good, change or delete {workload['kind']} "
                f"{workload['name']}.",
            )
            return


def no_replacement(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports that a Pod that is gone never had an owner. `pod` is its last state."""
    is_static = "kubernetes.io/config.mirror" in pod.metadata.annotations
    was_owned = any(each.change.new.metadata.owner_references for each in past.life(subject_name(pod)))
    if past.has_decisions and not was_owned and not is_static:
        yield Statement(
            f"Pod {pod.name} had no owner, so no built-in controller creates it again.",
            "To have a Pod replaced, run it from a Deployment, a StatefulSet or a Job.",
        )


def retention(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports what keeps the finished Pod of a Job."""
    owner = controller_of(pod.object) or {}
    job = past.get("Job", f"{pod.namespace}/{owner['name']}") if owner.get("kind") == "Job" else None
    if job is None or field(pod.object, "status.phase") not in TERMINAL_PHASES:
        return
    text = f"A Job does not delete its finished Pods, so Pod {pod.name} is kept with Job {job.name}."
    remedy = f"Delete Job {job.name}, or set ttlSecondsAfterFinished in the Job."
    parent = controller_of(job.object) or {}
    if parent.get("kind") == "CronJob" and (cron_job := past.get("CronJob", f"{pod.namespace}/{parent['name']}")):
        limits = [f"{name} {field(cron_job.object, f'spec.{name}')}" for name in HISTORY_LIMITS]
        text += f" CronJob {cron_job.name} keeps its latest finished Jobs: {join_names(limits)}."
        remedy = "Lower the CronJob's history limits, or set ttlSecondsAfterFinished in its Job template."
    if (seconds := field(job.object, "spec.ttlSecondsAfterFinished")) is not None:
        remedy = f"Delete Job {job.name}, or wait until {seconds} s after it has finished (ttlSecondsAfterFinished)."
    yield Statement(text, remedy)


def old_revision(past: History, pod: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports why a StatefulSet does not update this Pod."""
    owner = owner_of(past, pod)
    if owner is None or is_blocked(reasons):
        return
    if labels_of(pod.object).get("controller-revision-hash") != field(owner.object, "status.updateRevision"):
        blocking = standing_of(past, subject_name(owner), owner).blocking
        yield from (each for each in blocking if each.rule in KEEPS_OLD_PODS)


def consumers(past: History, claim: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports a consumer that has bypassed the scheduler, or that a StatefulSet's PVC has no consumer."""
    owner = controller_of(claim.object) or {}  # The spec of its Pod does not name the PVC of an ephemeral volume.
    named = past.living("Pod", naming=owner["uid"] if owner.get("kind") == "Pod" else f'"{claim.name}"')
    pods = [pod for pod in named if pod.namespace == claim.namespace and claim.name in claim_names(pod.object).values()]
    if any(each.rule == "pvc.wait-for-first-consumer" for each in reasons):
        for pod in [pod for pod in pods if field(pod.object, "spec.nodeName") and is_active(pod.object)][:1]:
            yield Statement(
                f"Pod {pod.name} uses PVC {claim.name}, but its nodeName is already set, so the scheduler skips the "
                "Pod and never selects a node for the PVC.",
                "Create the Pod with a nodeSelector or node affinity instead of nodeName.",
            )
    is_from_template = any(
        each.rule.id == "statefulset.pvc.created" for each in latest_decisions(past, subject_name(claim))
    )
    if is_from_template and not pods and not is_blocked(reasons) and not claim.metadata.owner_references:
        yield Statement(
            f"No Pod uses PVC {claim.name}. A StatefulSet created it, and by default keeps its PVCs when it is scaled "
            "down or deleted.",
            "Delete the PVC, or set persistentVolumeClaimRetentionPolicy in the StatefulSet.",
        )


def bypassed_budget(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports the PDB of a Pod that was deleted without an eviction. `pod` is its last state."""
    if condition(pod.object, "DisruptionTarget"):
        return
    for budget in past.living("PodDisruptionBudget", pod.revision):
        selector = field(budget.object, "spec.selector")
        if budget.namespace == pod.namespace and label_selector(selector).matches(labels_of(pod.object)):
            yield Statement(
                f"PodDisruptionBudget {budget.name} selected Pod {pod.name}, but a PDB only limits evictions, such as "
                "those of `kubectl drain`. It does not apply when a user or a controller deletes a Pod."
            )
            return
