"""The parts of a Pending Pod's remedy that depend on the cluster. Each is checked against all built-in filters.

The rule of the main reason has the general advice. Before it comes a step that needs no change to the Pod and no new
node, if there is one. After it come a second obstacle on the same node, and the kind of new node that would fit.
"""

from collections.abc import Iterator
from typing import Any

from kubesim.api.scheduling import taint_text
from kubesim.phrases import join_names
from kubesim.scheduler.decisions.failed_attempt import NODES_EXAMINED_MAX, Cause, FailedAttempt, explain_by_name
from kubesim.scheduler.decisions.hypothetical_nodes import HypotheticalNodes, is_for_condition
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.inter_pod_affinity import AFFINITY_RULES
from kubesim.scheduler.plugins.spread_constraints import HOSTNAME
from kubesim.scheduler.plugins.taints import UNSCHEDULABLE_TAINT, is_hard_effect, tolerates_any
from kubesim.scheduler.pod_info import PodInfo

CORDON = "NodeUnschedulable"
FIT = "NodeResourcesFit"
TAINTS = "TaintToleration"
TEMPLATE_HASH = "pod-template-hash"
ROLLOUT = (
    "The old Pods of the rolling update hold the place that this Pod needs, so maxUnavailable must be at least 1 in "
    "the Deployment's spec.strategy.rollingUpdate. "
)


def remedy_values(attempt: FailedAttempt, main: Cause, others: list[Cause], *, is_too_large: bool) -> dict[str, Any]:
    """The values for the remedy of the main reason's rule. `spare_node` is the node that `first_step` is about.

    `is_too_large` is true if the main reason is a request for more than a node has.
    """
    hypothetical = HypotheticalNodes(attempt)
    causes = [main, *others]
    spare = _unavailable_node(attempt, hypothetical, causes) or _node_without_affine_pod(attempt, hypothetical, others)
    spare_node, step = spare or ("", "")
    if not step and _waits_for_old_pods(attempt, hypothetical, main):
        step = ROLLOUT
    return {
        "spare_node": spare_node,
        "first_step": step,
        "has_first_step": bool(step),
        "taint_advice": _taint_advice(attempt, hypothetical, main, has_first_step=bool(step)),
        "obstacle": _other_shortages(attempt, main) + _second_obstacle(attempt, hypothetical, main),
        "new_node": _new_node(attempt, hypothetical, causes, is_too_large=is_too_large),
    }


def _untolerated_conditions(pod: PodInfo, node: NodeInfo) -> list[str]:
    """The keys of the taints for a node's conditions and its cordon that keep the Pod off it."""
    tolerations = pod.pod.spec.tolerations
    taints = (each for each in node.known.spec.taints if is_for_condition(each) and is_hard_effect(each.effect))
    return list(dict.fromkeys(each.key for each in taints if not tolerates_any(tolerations, each)))


def _examined(attempt: FailedAttempt, cause: Cause) -> list[NodeInfo]:
    return attempt.nodes(cause.nodes[:NODES_EXAMINED_MAX])


def _unavailable_node(
    attempt: FailedAttempt, hypothetical: HypotheticalNodes, causes: list[Cause]
) -> tuple[str, str] | None:
    """A node that would fit if it were uncordoned or healthy, and the step for that. A healthy node is preferred."""
    found = []
    for cause in (each for each in causes if each.plugin in (CORDON, TAINTS)):
        for node in _examined(attempt, cause):
            conditions = [key for key in _untolerated_conditions(attempt.pod, node) if key != UNSCHEDULABLE_TAINT.key]
            steps = [f"fix the condition for which it has the taint {key}" for key in conditions[:1]]
            if cause.plugin == CORDON:
                steps.append(f"run `kubectl uncordon {node.name}`")
            if not steps or hypothetical.rejection(node) is not None:
                continue
            found.append((node.name, f"To make {node.name} available for the Pod, {', and '.join(steps)}. "))
            if not conditions:
                return found[-1]
    return next(iter(found), None)


def _node_without_affine_pod(
    attempt: FailedAttempt, hypothetical: HypotheticalNodes, causes: list[Cause]
) -> tuple[str, str] | None:
    """A node that only lacks the Pod that the Pod affinity requires, and the step for that."""
    terms = attempt.pod.group.terms.required
    if all(term.selector.matches(attempt.pod.group.labels) for term in terms):
        return None  # Another replica would have the same affinity.
    for cause in (each for each in causes if each.reason in AFFINITY_RULES.reasons):
        for node in _examined(attempt, cause):
            if hypothetical.rejection(node, has_affine_pod=True) is None:
                labels = " and ".join(dict.fromkeys(str(term.selector) or "any labels" for term in terms))
                is_by_node = any(term.topology_key == HOSTNAME for term in terms)
                where = "on that node" if is_by_node else "in that node's topology domain"
                return node.name, f"To make {node.name} available for the Pod, run a Pod with {labels} {where}. "
    return None


def _waits_for_old_pods(attempt: FailedAttempt, hypothetical: HypotheticalNodes, main: Cause) -> bool:
    """Whether the Pod would fit on a node without the Pods of its Deployment's other revisions."""
    if main.plugin not in ("InterPodAffinity", "NodePorts") or not (own := _deployment_of(attempt.pod)):
        return False

    def is_old(other: PodInfo) -> bool:
        is_other_revision = other.group.labels.get(TEMPLATE_HASH) != attempt.pod.group.labels[TEMPLATE_HASH]
        return is_other_revision and not other.group.terminating and _deployment_of(other) == own

    return any(
        any(map(is_old, node.pods.values())) and hypothetical.rejection(node, is_deleted=is_old) is None
        for node in _examined(attempt, main)
    )


def _deployment_of(pod: PodInfo) -> str:
    """The key of a Pod's Deployment, or "". The name of a ReplicaSet is that of its Deployment and the hash."""
    suffix = f"-{pod.group.labels.get(TEMPLATE_HASH)}-"
    prefix = pod.pod.metadata.generate_name
    return f"{pod.namespace}/{prefix.removesuffix(suffix)}" if prefix.endswith(suffix) else ""


def _taint_advice(attempt: FailedAttempt, hypothetical: HypotheticalNodes, main: Cause, *, has_first_step: bool) -> str:
    """How to get past the taints that a user has set, preferably on a node that has no other obstacle."""
    if main.plugin != TAINTS:
        return ""
    nodes = [node for node in _examined(attempt, main) if _custom_taints(attempt.pod, node)]
    if not nodes:
        return "" if has_first_step else "The taint goes away when the node's condition is fixed. "
    node = next((each for each in nodes if hypothetical.rejection(each, ignored_plugin=TAINTS) is None), nodes[0])
    taints = _custom_taints(attempt.pod, node)
    command = f"kubectl taint node {node.name} {' '.join(f'{each}-' for each in taints)}"
    return f"To use {node.name}, add a toleration for {join_names(taints, limit=None)} to the Pod, or run `{command}`. "


def _custom_taints(pod: PodInfo, node: NodeInfo) -> list[str]:
    taints = (each for each in node.known.spec.taints if not is_for_condition(each) and is_hard_effect(each.effect))
    untolerated = (each for each in taints if not tolerates_any(pod.pod.spec.tolerations, each))
    return [taint_text(each) for each in untolerated]


def _other_shortages(attempt: FailedAttempt, main: Cause) -> str:
    """Names the other resources that were insufficient on all nodes of the main reason."""
    if main.plugin != FIT:
        return ""
    first, *rest = (attempt.diagnosis.status_of(name).reasons for name in main.nodes)
    shared = [f'"{each}"' for each in first if each != main.reason and all(each in reasons for reasons in rest)]
    return f"Also resolve {join_names(shared)}. " if shared else ""


def _second_obstacle(attempt: FailedAttempt, hypothetical: HypotheticalNodes, main: Cause) -> str:
    """Names what else rejects a node, unless the main reason is the only obstacle on one of its nodes.

    The removal of that obstacle causes no new attempt, so the sentences are about the last one.
    """
    lacks_pod = main.reason in AFFINITY_RULES.reasons
    rejections = []
    for node in _examined(attempt, main):
        rejection = hypothetical.rejection(
            node, ignored_plugin="" if lacks_pod else main.plugin, has_affine_pod=lacks_pod
        )
        if rejection is None or main.reason in rejection.status.reasons:
            return ""
        rejections.append(rejection)
    if not rejections:
        return ""
    first = rejections[0]
    clause = explain_by_name(attempt, first)
    if main.plugin == CORDON:
        return (
            f"At the last attempt, the cordon was not the only obstacle on {first.node.name}: {clause}. "
            "When that is resolved, uncordon the node. "
        )
    return f"At the last attempt, another filter would also have rejected {first.node.name}: {clause}. "


def _models(attempt: FailedAttempt, causes: list[Cause]) -> Iterator[NodeInfo]:
    """The examined nodes, without those that have the size and the labels of an earlier one."""
    seen = []
    for node in (node for cause in causes for node in _examined(attempt, cause)):
        traits = ({**node.known.metadata.labels, HOSTNAME: ""}, node.allocatable, node.allowed_pods)
        if traits not in seen:
            seen.append(traits)
            yield node


def _new_node(
    attempt: FailedAttempt, hypothetical: HypotheticalNodes, causes: list[Cause], *, is_too_large: bool
) -> str:
    """The advice to add a node that resembles an existing one; "" if the Pod would not fit on such a node either."""
    if attempt.diagnosis.absent_nodes_status.reasons:
        return ""  # The Pod is restricted to nodes by name.
    requests = attempt.pod.shape.requests
    for model in _models(attempt, causes):
        labels = hypothetical.labels_of_new_node(model, ignored_plugin=FIT if is_too_large else "")
        if labels is None:
            continue
        exceeded = [each for each in requests if is_too_large and requests[each] > model.allocatable.get(each, 0)]
        node = f"a node with more allocatable {join_names(exceeded)}" if exceeded else "a node"
        if labels:
            pairs = join_names((f"{key}={value}" for key, value in labels.items()), limit=None)
            link = "and" if exceeded else "with"
            noun = "label" if len(labels) == 1 else "labels"
            node += f" {link} the {noun} {pairs}"
        if keys := hypothetical.avoided_keys():
            node += f" in a domain of {join_names(keys)} that the anti-affinity does not exclude"
        return f"You can also add {node}. "
    return ""
