"""Pure functions that decide which nodes should run a DaemonSet's Pod, and build that Pod.

The controller does not bind Pods itself. It gives each Pod a required node affinity for one node, and the scheduler
binds it there. It also adds tolerations for nodes that are not ready, under resource pressure or cordoned.

A node with a taint that the Pod does not tolerate gets no new Pod. An existing Pod keeps running unless the taint is
NoExecute. So on a failed node, which has the unreachable NoSchedule taint, the Pod stays and counts as misscheduled.
Upstream: NodeShouldRunDaemonPod in pkg/controller/daemon, and pkg/controller/daemon/util.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.meta import with_fields
from kubesim.api.scheduling import compile_terms, taint_text, tolerates
from kubesim.api.services import CONTROLLER_REVISION_HASH, TEMPLATE_GENERATION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSet, Node, NodeSelectorTerm, Pod, PodSpec, Toleration, read
from kubesim.controllers.pod_control import get_pod_from_template
from kubesim.controllers.taints import CONDITION_TAINTS, NO_EXECUTE, NO_SCHEDULE, NOT_READY, UNREACHABLE, UNSCHEDULABLE

GENERATION_LABEL = "pod-template-generation"
PRESSURES = (("DiskPressure", "True"), ("MemoryPressure", "True"), ("PIDPressure", "True"))
NODE_NAME_FIELD = "metadata.name"
RESTORE_NODE = "restore the node, so that it is Ready"


class NodeEligibility(msgspec.Struct, frozen=True):
    """Whether a node should get a Pod of the DaemonSet, and whether an existing one may keep running."""

    should_run: bool
    should_continue_running: bool
    reason: str = ""  # Why the node is not eligible.
    change: str = ""  # What would make it eligible.


def daemon_tolerations(spec: Object) -> list[Object]:
    """Returns the template's tolerations plus those that every DaemonSet Pod gets."""
    added = [(NOT_READY, NO_EXECUTE), (UNREACHABLE, NO_EXECUTE)]
    added += [(CONDITION_TAINTS[pressure], NO_SCHEDULE) for pressure in PRESSURES]
    added.append((UNSCHEDULABLE, NO_SCHEDULE))
    if spec.get("hostNetwork"):
        added.append((CONDITION_TAINTS[("NetworkUnavailable", "True")], NO_SCHEDULE))
    tolerations: list[Object] = list(spec.get("tolerations") or ())
    for key, effect in added:
        toleration = {"key": key, "operator": "Exists", "effect": effect}
        if any(_covers(old, key, effect) for old in tolerations):
            # This removes a tolerationSeconds that the template has set.
            tolerations = [toleration if _covers(old, key, effect) else old for old in tolerations]
        else:
            tolerations.append(toleration)
    return tolerations


def _covers(toleration: Object, key: str, effect: str) -> bool:
    fields = ("key", "effect", "operator")
    return [toleration.get(name) for name in fields] == [key, effect, "Exists"] and not toleration.get("value")


def new_daemon_pod(owner: Stored, node: str, hash_: str) -> Object:
    """Builds the DaemonSet's Pod for one node."""
    pod = get_pod_from_template(owner.object)
    generation = owner.metadata.annotations.get(TEMPLATE_GENERATION)
    labels = {
        **owner.view(DaemonSet).spec.template.metadata.labels,
        **({GENERATION_LABEL: generation} if generation is not None else {}),
        CONTROLLER_REVISION_HASH: hash_,
    }
    spec = pod["spec"]
    fields = {
        "affinity": replace_node_name_affinity(spec.get("affinity") or {}, node),
        "tolerations": daemon_tolerations(spec),
    }
    return with_fields(with_fields(pod, {"labels": labels}, "metadata"), fields, "spec")


def replace_node_name_affinity(affinity: Object, node: str) -> Object:
    """Returns the affinity with the node's name as its only required node selector term."""
    field = {"key": NODE_NAME_FIELD, "operator": "In", "values": [node]}
    required = {"nodeSelectorTerms": [{"matchFields": [field]}]}
    node_affinity = affinity.get("nodeAffinity") or {}
    return {**affinity, "nodeAffinity": {**node_affinity, "requiredDuringSchedulingIgnoredDuringExecution": required}}


def get_target_node_name(pod: Pod) -> str:
    """Returns the node that the Pod is bound to or that its affinity names, or "" if there is none."""
    if pod.spec.node_name:
        return pod.spec.node_name
    for term in required_terms(pod.spec) or ():
        for field in term.match_fields:
            if field.key == NODE_NAME_FIELD and field.operator == "In" and len(field.values) == 1:
                return field.values[0]
    return ""


def node_should_run_daemon_pod(owner: Stored, node: Stored) -> NodeEligibility:
    """Checks the Pod template's node name, node selector, node affinity and tolerations against a node."""
    spec = owner.view(DaemonSet).spec.template.spec
    if spec.node_name not in ("", node.name):
        reason = f"nodeName is {spec.node_name}"
        change = "remove nodeName from the Pod template"
        return NodeEligibility(should_run=False, should_continue_running=False, reason=reason, change=change)
    if reason := _selection_mismatch(spec, node.view(Node)):
        change = "change the node's labels or the node selection in the Pod template"
        return NodeEligibility(should_run=False, should_continue_running=False, reason=reason, change=change)
    tolerations = owner.derived(_tolerations)
    untolerated = [
        taint
        for taint in node.view(Node).spec.taints
        if taint.effect in (NO_SCHEDULE, NO_EXECUTE)
        and not any(tolerates(toleration, taint) for toleration in tolerations)
    ]
    if not untolerated:
        return NodeEligibility(should_run=True, should_continue_running=True)
    taint = next((taint for taint in untolerated if taint.effect == NO_EXECUTE), untolerated[0])
    reason = f"untolerated taint {taint_text(taint)}"
    is_down = taint.key in (NOT_READY, UNREACHABLE)
    change = RESTORE_NODE if is_down else "add a toleration for the taint to the Pod template"
    may_stay = taint.effect != NO_EXECUTE
    return NodeEligibility(should_run=False, should_continue_running=may_stay, reason=reason, change=change)


def _tolerations(owner: Stored) -> list[Toleration]:
    return [read(toleration, Toleration) for toleration in daemon_tolerations(owner.object["spec"]["template"]["spec"])]


def matches_node(spec: PodSpec, node: Node) -> bool:
    """Whether the node matches the nodeSelector and the required node affinity."""
    return not _selection_mismatch(spec, node)


def _selection_mismatch(spec: PodSpec, node: Node) -> str:
    """Returns which part of the nodeSelector or the required node affinity the node does not match, or ""."""
    for key, value in spec.node_selector.items():
        if node.metadata.labels.get(key) != value:
            return f"nodeSelector requires the label {key}={value}"
    terms = required_terms(spec)
    return "" if terms is None or compile_terms(terms)(node) else "the required node affinity does not match"


def required_terms(spec: PodSpec) -> Sequence[NodeSelectorTerm] | None:
    """Returns the terms of the required node affinity, of which one must match, or None if there is none."""
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    return required.node_selector_terms if required else None
