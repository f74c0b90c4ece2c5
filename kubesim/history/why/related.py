"""Facts about related objects that explain an object's state: its owner, its consumers, its PDB, and other Pods."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.selectors import label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED
from kubesim.history.decision_text import format_list
from kubesim.history.imported import Source
from kubesim.history.why.context import RECENT_NS
from kubesim.history.why.drift import ignored_changes
from kubesim.history.why.observations import selected_pods
from kubesim.history.why.past import History
from kubesim.history.why.standing import latest_decisions, standing_of
from kubesim.history.why.state import labels_of, pods_on
from kubesim.history.why.statement import Statement, age
from kubesim.sim import subject_name

PODS_MAX = 20
WORKLOAD_KINDS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet")
KEEPS_OLD_PODS = ("statefulset.partition", "statefulset.on-delete")
NEVER_MOVES = "The scheduler places each Pod once, and never moves a running Pod to balance the nodes."
REBALANCE = "Only new Pods are scheduled: delete some Pods, or run `kubectl rollout restart` on their workload."


def related_facts(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Returns the facts that explain more than the object's own reasons do."""
    if past.source is Source.SNAPSHOT or not past.has_decisions:
        return []  # The objects of a real cluster may be incomplete, for example those of only one namespace.
    explain = EXPLAINERS.get(stored.object["kind"])
    found = [] if explain is None else list(explain(past, stored, reasons))
    return found if _is_blocked(reasons) else [*_drift(past, stored), *found, *_recreation(past, stored)]


def _drift(past: History, stored: Stored) -> list[Statement]:
    """Returns the changes that a Pod does not follow; for a workload, those of the first such Pod."""
    pods = [stored] if stored.object["kind"] == "Pod" else []
    if stored.object["kind"] in WORKLOAD_KINDS:
        pods = [pod for pod in _selected_pods(past, stored)[:PODS_MAX] if _is_controlled_by(past, pod, stored)]
    return next(filter(None, (list(ignored_changes(past, pod)) for pod in pods)), [])


def _is_blocked(reasons: list[Statement]) -> bool:
    return any(each.is_blocking for each in reasons)


def _owner_of(past: History, stored: Stored) -> Stored | None:
    reference = controller_of(stored.object)
    owner = reference and past.get(reference["kind"], f"{stored.namespace}/{reference['name']}")
    return owner if reference and owner and owner.uid == reference["uid"] else None


def _recreation(past: History, stored: Stored) -> Iterator[Statement]:
    """Reports that an object with a controller has recently replaced one of the same name."""
    owner = _owner_of(past, stored)
    if owner is None or stored.object["kind"] == "Pod":  # The changes of a Pod already lead back to its predecessor.
        return
    created = list(past.life(subject_name(stored)))[-1]
    earlier = [each for each in past.revisions(subject_name(stored)) if each < created.change.revision]
    if earlier and created.change.verb == ADDED and past.now_ns - created.time_ns < RECENT_NS:
        name = f"{owner.object['kind']} {owner.name}"
        yield Statement(
            f"An earlier {stored.object['kind']} {stored.name} was deleted. This one was created "
            f"{age(created.time_ns, past.now_ns)} and is controlled by {name}.",
            f"A controller replaces the objects that it needs. To remove this one for good, change or delete {name}.",
        )


def _old_revision(past: History, pod: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports why a StatefulSet does not update this Pod."""
    owner = _owner_of(past, pod)
    if owner is None or _is_blocked(reasons):
        return
    if labels_of(pod.object).get("controller-revision-hash") != field(owner.object, "status.updateRevision"):
        blocking = standing_of(past, subject_name(owner), owner).blocking
        yield from (each for each in blocking if each.rule in KEEPS_OLD_PODS)


def _consumers(past: History, claim: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports a consumer that has bypassed the scheduler, or that a StatefulSet's PVC has no consumer."""
    pods = [pod for pod in past.living("Pod", naming=f'"{claim.name}"') if _mounts(pod, claim)]
    if any(each.rule == "pvc.wait-for-first-consumer" for each in reasons):
        for pod in [pod for pod in pods if field(pod.object, "spec.nodeName") and _is_active(pod)][:1]:
            yield Statement(
                f"Pod {pod.name} uses PVC {claim.name}, but its nodeName is already set, so the scheduler skips the "
                "Pod and never selects a node for the PVC.",
                "Create the Pod with a nodeSelector or node affinity instead of nodeName.",
            )
    is_from_template = any(
        each.rule.id == "statefulset.pvc.created" for each in latest_decisions(past, subject_name(claim))
    )
    if is_from_template and not pods and not _is_blocked(reasons) and not claim.metadata.owner_references:
        yield Statement(
            f"No Pod uses PVC {claim.name}. A StatefulSet created it, and by default keeps its PVCs when it is scaled "
            "down or deleted.",
            "Delete the PVC, or set persistentVolumeClaimRetentionPolicy in the StatefulSet.",
        )


def _mounts(pod: Stored, claim: Stored) -> bool:
    names = [field(each, "persistentVolumeClaim.claimName") for each in field(pod.object, "spec.volumes") or ()]
    return pod.namespace == claim.namespace and claim.name in names


def _is_active(pod: Stored) -> bool:
    return field(pod.object, "status.phase") not in TERMINAL_PHASES and not pod.metadata.deletion_timestamp


def _selected_pods(past: History, workload: Stored) -> list[Stored]:
    selector = label_selector(workload.object["spec"]["selector"])
    pods = (pod for pod in past.living("Pod") if pod.namespace == workload.namespace)
    return [pod for pod in pods if selector.matches(labels_of(pod.object)) and _is_active(pod)]


def _is_controlled_by(past: History, pod: Stored, workload: Stored) -> bool:
    owner = _owner_of(past, pod)
    return owner is not None and workload.uid in (owner.uid, (controller_of(owner.object) or {}).get("uid"))


def _foreign_pods(past: History, autoscaler: Stored, _: list[Statement]) -> Iterator[Statement]:
    """Reports the Pods that an HPA measures although they do not belong to its target."""
    reference = autoscaler.object["spec"]["scaleTargetRef"]
    if reference["kind"] not in ("Deployment", "StatefulSet"):
        return
    target = past.get(reference["kind"], f"{autoscaler.namespace}/{reference['name']}")
    if target is None:
        return
    if foreign := [pod.name for pod in _selected_pods(past, target) if not _is_controlled_by(past, pod, target)]:
        yield Statement(
            f"The selector of {reference['kind']} {target.name} also matches Pods that it does not own: "
            f"{format_list(foreign)}. An HPA finds Pods by that selector, so it counts these too.",
            "Give those Pods other labels, or create the workload with a more specific selector.",
        )


def _is_schedulable(node: Stored) -> bool:
    return (
        is_ready(node.object) and not field(node.object, "spec.unschedulable") and not field(node.object, "spec.taints")
    )


def _single_node(past: History, workload: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports that all replicas are on one of several nodes."""
    if _is_blocked(reasons) or sum(map(_is_schedulable, past.living("Node"))) < 2:
        return
    pods = [pod for pod in _selected_pods(past, workload) if _is_controlled_by(past, pod, workload)]
    nodes = [field(pod.object, "spec.nodeName") for pod in pods]
    if len(nodes) > 1 and nodes[0] and len(set(nodes)) == 1:
        name = f"{workload.object['kind']} {workload.name}"
        yield Statement(f"All {len(nodes)} Pods of {name} are on {nodes[0]}. {NEVER_MOVES}", REBALANCE)


def _empty_node(past: History, node: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports a schedulable node that has only the Pods of DaemonSets, while other nodes have more."""
    if any(each.remedy for each in reasons) or not _is_schedulable(node):
        return
    if not any(map(_is_movable, pods_on(past, node.name))) and any(map(_is_movable, past.living("Pod"))):
        state = f"Node {node.name} is schedulable, but runs no Pods, not counting DaemonSets and static Pods."
        yield Statement(f"{state} {NEVER_MOVES}", REBALANCE)


def _is_movable(pod: Stored) -> bool:
    is_pinned = (controller_of(pod.object) or {}).get("kind") in ("DaemonSet", "Node")
    return bool(field(pod.object, "spec.nodeName")) and _is_active(pod) and not is_pinned


def _service_targets(past: History, service: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports a selector that matches several workloads, and a targetPort that differs from the declared ports."""
    pods = [] if _is_blocked(reasons) else list(filter(_is_active, selected_pods(past, service)))
    owners = [_owner_of(past, pod) or pod for pod in pods]
    workloads = [_owner_of(past, each) or each for each in owners]
    names = list(dict.fromkeys(f"{each.object['kind']} {each.name}" for each in workloads))
    if len(names) > 1:
        yield Statement(f"Service {service.name} selects Pods by their labels alone, and matches {format_list(names)}.")
    specs = [pod.object["spec"] for pod in pods]
    containers = [each for spec in specs for each in (*spec["containers"], *(spec.get("initContainers") or ()))]
    declared = sorted({port["containerPort"] for each in containers for port in each.get("ports") or ()})
    for port in service.object["spec"].get("ports") or ():
        target = port.get("targetPort")
        if declared and isinstance(target, int) and target not in declared:
            yield Statement(
                f"Service {service.name} forwards port {port['port']} to targetPort {target}, but its Pods declare "
                f"only containerPort {format_list(list(map(str, declared)))}.",
                "Set targetPort to the port on which the container listens.",
            )


def bypassed_budget(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports the PDB of a Pod that was deleted without an eviction. `pod` is its last state."""
    if condition(pod.object, "DisruptionTarget"):
        return
    for budget in past.living("PodDisruptionBudget", pod.revision):
        selector = field(budget.object, "spec.selector")
        if budget.namespace == pod.namespace and selector and label_selector(selector).matches(labels_of(pod.object)):
            yield Statement(
                f"PodDisruptionBudget {budget.name} selected Pod {pod.name}, but a PDB only limits evictions, such as "
                "those of `kubectl drain`. It does not apply when a user or a controller deletes a Pod."
            )
            return


EXPLAINERS: Mapping[str, Callable[[History, Stored, list[Statement]], Iterator[Statement]]] = {
    "Pod": _old_revision,
    "PersistentVolumeClaim": _consumers,
    "HorizontalPodAutoscaler": _foreign_pods,
    "Deployment": _single_node,
    "StatefulSet": _single_node,
    "Node": _empty_node,
    "Service": _service_targets,
}
