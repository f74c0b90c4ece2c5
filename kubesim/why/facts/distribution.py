"""Facts about how running Pods are distributed over the nodes, and why."""

import json
from collections.abc import Iterator, Sequence
from itertools import takewhile

from msgspec.structs import replace

from kubesim.api.conditions import is_active, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.pod_references import claim_names, single_node_claim
from kubesim.api.quantity import milli
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.available_volumes import reaches
from kubesim.kubelet.admission import matches_node_affinity
from kubesim.phrases import join_names
from kubesim.scheduler.decisions.placement import EXPLAIN_SCHEDULE, HIGHEST_SCORE, TIE
from kubesim.sim import subject_name
from kubesim.why.containers.lost_data import loses_data_if_moved
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.facts.observations import requested, selected_pods
from kubesim.why.facts.ownership import WORKLOADS, controlled_pods_on, is_blocked, is_controlled_by, matching_pods
from kubesim.why.outages.components import api_outage, node_outage
from kubesim.why.past.history import History, shared
from kubesim.why.past.related import pods_on
from kubesim.why.references.network import backends
from kubesim.why.statement import Statement

AFFINITIES = {"nodeAffinity": "node affinity", "podAffinity": "Pod affinity", "podAntiAffinity": "Pod anti-affinity"}
NEVER_MOVES = "The scheduler places each Pod once, and never moves a running Pod to balance the nodes."
REBALANCE = "To spread the Pods, delete some of them, or run `kubectl rollout restart` on their workload."
USE_NODE = "To use this node, run `kubectl rollout restart` on a stateless workload with several replicas."
STAYS_ON_FAILED_NODE = "taint-eviction.tolerates-node-failure"


def preferences(pod: Stored) -> Iterator[Statement]:
    """Reports the scheduling constraints of a bound Pod that are not requirements."""
    soft = [
        f"preferred {words}"
        for name, words in AFFINITIES.items()
        if field(pod.object, f"spec.affinity.{name}.preferredDuringSchedulingIgnoredDuringExecution")
    ]
    constraints = field(pod.object, "spec.topologySpreadConstraints") or ()
    if any(each.get("whenUnsatisfiable") == "ScheduleAnyway" for each in constraints):
        soft.append("a topology spread constraint with ScheduleAnyway")
    if soft and field(pod.object, "spec.nodeName"):
        yield Statement(
            f"Pod {pod.name} has {join_names(soft)}. Such a preference affects a node's score, but excludes no node.",
            "To enforce a preference, use requiredDuringSchedulingIgnoredDuringExecution for affinity, or "
            "whenUnsatisfiable: DoNotSchedule for topology spread.",
        )


def ignored_cordon(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports why a cordon does not keep a Pod off its node."""
    node = past.get("Node", field(pod.object, "spec.nodeName") or "")
    if node is None or not field(node.object, "spec.unschedulable"):
        return
    owner = (controller_of(pod.object) or {}).get("kind")
    if owner == "DaemonSet":
        yield Statement(
            f"Node {node.name} is cordoned, but that does not affect Pod {pod.name}: the Pods of a DaemonSet tolerate "
            "the taint node.kubernetes.io/unschedulable. `kubectl drain` does not evict them.",
            "To keep a DaemonSet off a node, give the node a custom taint, or give the DaemonSet a nodeSelector.",
        )
    elif owner != "Node" and _has_bypassed_cordon(past, pod, node):
        yield Statement(
            f"Pod {pod.name} was created with nodeName {node.name}, which skips the scheduler. Only the scheduler "
            "checks whether a node is cordoned.",
            "Use a nodeSelector or node affinity instead of nodeName.",
        )


def _has_bypassed_cordon(past: History, pod: Stored, node: Stored) -> bool:
    """Whether a Pod was created with a nodeName while that node was cordoned."""
    created = next((each.change for each in past.life(subject_name(pod)) if each.change.old is None), None)
    if created is None or created.initial or not field(created.object, "spec.nodeName"):
        return False
    then = next(past.life(subject_name(node), created.revision), None)
    return then is not None and bool(field(then.change.object, "spec.unschedulable"))


def _is_schedulable(node: Stored) -> bool:
    return (
        is_ready(node.object) and not field(node.object, "spec.unschedulable") and not field(node.object, "spec.taints")
    )


def placement(past: History, workload: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports why a workload does not use other schedulable nodes."""
    schedulable = list(filter(_is_schedulable, past.living("Node")))
    if is_blocked(reasons) or len(schedulable) < 2:
        return
    pods = [pod for pod in matching_pods(past, workload) if is_controlled_by(past, pod, workload)]
    yield from list(_single_node(past, workload, pods, schedulable)) or _recovered_nodes(
        past, workload, pods, schedulable
    )


def _recovered_nodes(
    past: History, workload: Stored, pods: list[Stored], schedulable: list[Stored]
) -> Iterator[Statement]:
    """Reports the nodes that lost a workload's Pods in an outage or a drain, and have recovered since."""
    used = {field(pod.object, "spec.nodeName") for pod in pods}
    unused = [node for node in schedulable if node.name not in used]
    if not pods or not unused or not all(used):
        return
    newest = max(pods, key=lambda pod: pod.object["metadata"]["creationTimestamp"])
    created = min(each.change.revision for each in past.life(subject_name(newest)))
    if names := [node.name for node in unused if _lost_pods(past, workload, node, created)]:
        subject = f"Node {names[0]} is" if len(names) == 1 else f"The nodes {join_names(names)} are"
        yield Statement(
            f"{subject} schedulable again, but the scheduler does not move running Pods back.",
            _rebalancing(pods),
        )


def _rebalancing(pods: list[Stored]) -> str:
    """The advice to spread the Pods of a workload; "" if it has only one, or would lose data."""
    active = [pod for pod in pods if is_active(pod.object)]
    if len(active) < 2 or any(map(loses_data_if_moved, active)):
        return ""
    return REBALANCE


def _lost_pods(past: History, workload: Stored, node: Stored, revision: int) -> bool:
    """Whether a node was unschedulable at a revision, and had a Pod of the workload when that began."""
    changes = (each.change for each in past.life(subject_name(node), revision))
    outage = list(takewhile(lambda each: not _is_schedulable(each.new), changes))
    if not outage:
        return False
    return bool(controlled_pods_on(past.as_of(outage[-1].revision), workload, node.name))


def _single_node(past: History, workload: Stored, pods: list[Stored], schedulable: list[Stored]) -> Iterator[Statement]:
    """Reports that all replicas are on one of several nodes."""
    nodes = [field(pod.object, "spec.nodeName") for pod in pods]
    if len(nodes) > 1 and nodes[0] and len(set(nodes)) == 1:
        name = f"{workload.object['kind']} {workload.name}"
        text = f"All {len(nodes)} Pods of {name} are on {nodes[0]}."
        spec = pods[0].view(Pod).spec
        others = [
            each for each in schedulable if each.name != nodes[0] and matches_node_affinity(spec, each.view(Node))
        ]
        claims = past.living_in("PersistentVolumeClaim", workload.namespace)
        if field(workload.object, "spec.template.spec.nodeName"):
            yield Statement(f"{text} Its Pod template sets nodeName.")
        elif not others:
            yield Statement(f"{text} No other schedulable node matches their nodeSelector or node affinity.")
        elif field(pods[0].object, "spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution"):
            yield Statement(f"{text} They have a required Pod affinity.")
        elif claim := single_node_claim(field(workload.object, "spec.template") or {}, claims):
            yield Statement(f"{text} They share the ReadWriteOnce PVC {claim}.")
        elif not any(_reaches_volumes(past, pod, node) for pod in pods for node in others):
            yield Statement(f"{text} No other schedulable node can access their volumes.")
        elif not any(_has_room(past, pods[0], node) for node in others):
            yield Statement(f"{text} No other node that they can use has room for their requests.")
        elif reason := _preferred_node(past, pods):
            yield Statement(f"{text} {reason}", _rebalancing(pods) and _spread_constraint(workload))
        else:
            yield Statement(f"{text} {NEVER_MOVES}", _rebalancing(pods))


def _reaches_volumes(past: History, pod: Stored, node: Stored) -> bool:
    claims = (past.get("PersistentVolumeClaim", f"{pod.namespace}/{each}") for each in claim_names(pod.object).values())
    volumes = (past.get("PersistentVolume", field(each.object, "spec.volumeName") or "") for each in claims if each)
    return all(reaches(each, node.view(Node)) for each in volumes if each)


def _has_room(past: History, pod: Stored, node: Stored) -> bool:
    pods = [pod, *(each for each in pods_on(past, node.name) if is_active(each.object))]
    allocatable = field(node.object, "status.allocatable") or {}
    needed = (each for each in ("cpu", "memory") if requested([pod], each))
    return all(requested(pods, each) <= milli(allocatable.get(each, "0")) for each in needed)


def _preferred_node(past: History, pods: list[Stored]) -> str:
    """Says why the scheduler added the last replica to the same node, if it had a choice. A restart would repeat it."""
    placements = (
        each for pod in pods for each in latest_decisions(past, subject_name(pod)) if each.rule.topic == "scheduler"
    )
    last = max(placements, key=lambda each: each.number, default=None)
    if last is None or last.rule.id != HIGHEST_SCORE.id or "plugin" not in last.values:
        return ""
    return (
        "Another node was feasible for the last of them, but this one had the highest score, mainly because of "
        f"{last.values['plugin']}{last.values['prefers']}."
    )


def _spread_constraint(workload: Stored) -> str:
    """The advice to enforce an even distribution, with a constraint in YAML's flow style."""
    fields = [
        "maxSkew: 1",
        "topologyKey: kubernetes.io/hostname",
        "whenUnsatisfiable: DoNotSchedule",
        "nodeTaintsPolicy: Honor",
        f"labelSelector: {json.dumps(workload.object['spec']['selector'])}",
    ]
    if workload.object["kind"] == "Deployment":  # Otherwise the old Pods of a rollout would count too.
        fields.append("matchLabelKeys: [pod-template-hash]")
    return f"To spread the Pods, add this to topologySpreadConstraints in the Pod template: `{{{', '.join(fields)}}}`."


def scores_pointer(stored: Stored | None, reasons: list[Statement]) -> Iterator[Statement]:
    """Names the command that shows all scores, if the scores that placed a Pod are among its reasons."""
    records = (each.decision for each in reasons if each.decision and each.rule in (HIGHEST_SCORE.id, TIE.id))
    if stored is not None and any(each.subject == subject_name(stored) for each in records):
        yield Statement(EXPLAIN_SCHEDULE.format(name=stored.name, namespace=stored.namespace))


def unnoticed_outages(past: History, stored: Stored) -> Iterator[Statement]:
    """Reports the nodes that are down while their Pods of a workload, a Service or an Ingress still show as Ready."""
    if stored.object["kind"] not in (*WORKLOADS, "Service", "Ingress"):
        return
    for node, down in _node_outages(past):
        pods = _needed_pods(past, stored, node.name)
        if names := [pod.name for pod in pods if is_active(pod.object) and is_ready(pod.object)]:
            stale = f"The control plane has not noticed that yet, so it still counts {join_names(names)} as ready."
            if not is_ready(node.object):
                stale = f"The control plane still counts {join_names(names)} as ready."
            yield replace(down, text=f"{down.text} {stale}")


@shared
def _node_outages(past: History) -> Sequence[tuple[Stored, Statement]]:
    """The nodes that are down, unless the cause is an outage of the API, which `obstacles` reports."""
    api = api_outage(past)
    outages = ((node, node_outage(past, node.name)) for node in past.living("Node"))
    return [(node, down) for node, down in outages if down is not None and (api is None or api.text not in down.text)]


def _needed_pods(past: History, stored: Stored, node: str) -> Sequence[Stored]:
    """The Pods of a workload, a Service or an Ingress that are on a node, sorted by key."""
    if stored.object["kind"] in WORKLOADS:
        return controlled_pods_on(past, stored, node)
    services = [service for _, service in backends(past, stored)] if stored.object["kind"] == "Ingress" else [stored]
    pods = {pod.key: pod for service in services for pod in selected_pods(past, service)}
    return [pods[key] for key in sorted(pods) if field(pods[key].object, "spec.nodeName") == node]


def failed_nodes(past: History, _: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports the outages of the nodes on which a DaemonSet's Pods stay, unless it has another problem too."""
    blockers = [each.decision for each in reasons if each.decision and each.is_blocking]
    if any(each.rule.id != STAYS_ON_FAILED_NODE for each in blockers):
        return
    for record in blockers:
        if down := node_outage(past, record.values["node"]):
            yield down


def empty_node(past: History, node: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports a schedulable node that has only the Pods of DaemonSets, while other nodes have more."""
    if any(each.remedy for each in reasons) or not _is_schedulable(node):
        return
    if not any(map(_is_movable, pods_on(past, node.name))) and any(map(_is_movable, past.living("Pod"))):
        state = f"Node {node.name} is schedulable, but runs no Pods, not counting DaemonSets and static Pods."
        yield Statement(f"{state} {NEVER_MOVES}", USE_NODE)


def _is_movable(pod: Stored) -> bool:
    is_pinned = (controller_of(pod.object) or {}).get("kind") in ("DaemonSet", "Node")
    return bool(field(pod.object, "spec.nodeName")) and is_active(pod.object) and not is_pinned
