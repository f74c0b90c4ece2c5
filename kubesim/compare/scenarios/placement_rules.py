"""Describes where a workload's Pods run, in the terms of its affinity rules and topology spread constraints.

A description never names a node, so two runs have the same one if they differ only in the choice between equal nodes.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.scheduling import compile_term
from kubesim.api.selectors import expression_selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, NodeSelectorTerm, Pod
from kubesim.api.views.core_affinity import PodAffinityTerm
from kubesim.compare.scenarios.observing import MutableWorld, apply_change
from kubesim.history.user_objects import objects_of, stable_name_of

HOSTNAME = "kubernetes.io/hostname"
StepAndWorkload = tuple[int, str]


class Placement(NamedTuple):
    """A workload's Pods after the last of them was bound in a step."""

    results: dict[str, str]  # `Pods per kubernetes.io/hostname` -> `2 + 2 + 1`.
    # What the rules depend on: the order of the bindings, the nodes, and where the related workloads run.
    situation: Hashable


def placements_of(rows: Sequence[Object]) -> dict[StepAndWorkload, Placement | None]:
    """The placements of the workloads that have rules; None after the first Pod is deleted or has finished.

    The scheduler counts such a Pod until it is gone, so later placements depend on the speed of the cluster.
    """
    world: MutableWorld = {}
    bound: list[str] = []
    found: dict[StepAndWorkload, Placement | None] = {}
    has_lost_pod = False
    step = -1
    for row in rows:
        if "step" in row:
            step += 1
        if "verb" not in row or row["kind"] not in ("Pod", "Node") or row["namespace"].startswith("kube-"):
            continue
        has_lost_pod |= row["kind"] == "Pod" and _is_leaving(row)
        changed = Stored(0, row["object"])
        before = world.get(row["kind"], {}).get(changed.key)
        apply_change(world, row)
        if row["kind"] == "Pod" and before is not None and _node_of(changed) and not _node_of(before):
            bound.append(stable_name_of(changed))
            if not _pod_terms(changed) and not _node_terms(changed):
                continue
            if has_lost_pod:
                found.setdefault((step, bound[-1]), None)
            else:
                found[step, bound[-1]] = _placement_of(changed, world, bound)
    return found


def _is_leaving(row: Object) -> bool:
    is_deleted = row["verb"] == "DELETED" or field(row, "object.metadata.deletionTimestamp")
    return bool(is_deleted) or field(row, "object.status.phase") in ("Succeeded", "Failed")


def _placement_of(pod: Stored, world: MutableWorld, bound: Sequence[str]) -> Placement:
    name = stable_name_of(pod)
    nodes = {node.name: node.view(Node) for node in objects_of(world, "Node")}
    running = [each for each in objects_of(world, "Pod") if _node_of(each) in nodes]
    own = [each for each in running if stable_name_of(each) == name]
    others = [each for each in running if stable_name_of(each) != name]
    related = [each for each in others if _selects(pod, each) or _selects(each, pod)]
    names = {name, *map(stable_name_of, related)}
    order = tuple(each if each in names else "" for each in bound)  # Unrelated Pods change the scores for resources.
    layout = Counter(_describe_node(node, pod, related) for node in nodes.values())
    return Placement(dict(_results(pod, own, others, nodes)), (len(own), order, frozenset(layout.items())))


def _results(
    pod: Stored, own: Sequence[Stored], others: Sequence[Stored], nodes: Mapping[str, Node]
) -> Iterator[tuple[str, str]]:
    def domains(pods: Sequence[Stored], key: str) -> Counter[str]:
        labels = (nodes[_node_of(each)].metadata.labels for each in pods)
        return Counter(each[key] for each in labels if key in each)

    for term in _pod_terms(pod):
        key = term.topology_key
        own_domains = domains(own, key)
        if _matches(term, pod, pod):
            yield f"Pods per {key}", " + ".join(str(count) for _, count in own_domains.most_common()) or "none"
        if selected := [each for each in others if _matches(term, pod, each)]:
            beside = sum(own_domains[domain] for domain in domains(selected, key))
            workloads = " or ".join(sorted(set(map(stable_name_of, selected))))
            yield f"Pods in the same {key} as {workloads}", f"{beside} of {len(own)}"
    for node_term in _node_terms(pod):
        matches = compile_term(node_term)
        count = sum(matches(nodes[_node_of(each)]) for each in own)
        yield f"Pods on nodes with {expression_selector(node_term.match_expressions)}", f"{count} of {len(own)}"


def _describe_node(node: Node, pod: Stored, related: Sequence[Stored]) -> Hashable:
    """All that can make the Pod's rules prefer this node, without its name."""
    labels = node.metadata.labels
    keys = [term.topology_key for term in _pod_terms(pod) if term.topology_key != HOSTNAME]
    return (
        tuple(sorted(stable_name_of(each) for each in related if _node_of(each) == node.metadata.name)),
        tuple(labels.get(key) for key in keys),
        tuple(compile_term(term)(node) for term in _node_terms(pod)),
        tuple(sorted((taint.key, taint.effect) for taint in node.spec.taints)),
    )


def _selects(pod: Stored, other: Stored) -> bool:
    return any(_matches(term, pod, other) for term in _pod_terms(pod))


def _matches(term: PodAffinityTerm, pod: Stored, other: Stored) -> bool:
    """A replay does not record the labels of namespaces, so a namespace selector counts as matching all of them."""
    is_in_scope = term.namespace_selector is not None or other.namespace in (term.namespaces or (pod.namespace,))
    return is_in_scope and label_selector(term.label_selector).matches(other.metadata.labels)


def _pod_terms(pod: Stored) -> list[PodAffinityTerm]:
    """The rules that select Pods. A spread constraint has the same fields as a term of Pod affinity."""
    spec = pod.view(Pod).spec
    terms = [
        PodAffinityTerm(label_selector=each.label_selector, topology_key=each.topology_key)
        for each in spec.topology_spread_constraints
    ]
    for rules in (spec.affinity.pod_affinity, spec.affinity.pod_anti_affinity) if spec.affinity else ():
        if rules is not None:
            terms += rules.required_during_scheduling_ignored_during_execution
            preferred = rules.preferred_during_scheduling_ignored_during_execution
            terms += [each.pod_affinity_term for each in preferred if each.pod_affinity_term]
    return terms


def _node_terms(pod: Stored) -> list[NodeSelectorTerm]:
    """The terms of node affinity that select by labels. The DaemonSet controller's term selects one node by name."""
    affinity = pod.view(Pod).spec.affinity
    if affinity is None or (rules := affinity.node_affinity) is None:
        return []
    required = rules.required_during_scheduling_ignored_during_execution
    preferred = [each.preference for each in rules.preferred_during_scheduling_ignored_during_execution]
    terms = [*(required.node_selector_terms if required else ()), *preferred]
    return [term for term in terms if term and term.match_expressions and not term.match_fields]


def _node_of(pod: Stored) -> str:
    return str(field(pod.object, "spec.nodeName") or "")
