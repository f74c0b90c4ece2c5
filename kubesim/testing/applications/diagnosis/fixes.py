"""Finds the field to change when a Pod or an eviction is blocked, from the root cause that `why` finds."""

import re
from collections.abc import Sequence

from kubesim.api.disruption import SYNC_FAILED, condition_of
from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.containers.start_errors import INIT_KILLED
from kubesim.history.decision_text import describe_decision
from kubesim.kubelet.container.restart_reasons import COULD_NOT_START
from kubesim.sim import DecisionRecord, subject_name
from kubesim.testing.applications.model.findings import Fix
from kubesim.testing.applications.model.replication import with_caveats
from kubesim.testing.applications.model.workloads import Workload, labels_of, pod_template
from kubesim.why.conclusion.diagnosis import SYMPTOMS
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
REQUESTS = "containers[].resources.requests"
PROBES = ("startup", "readiness", "liveness")
LARGER_NODES = "If the real nodes are larger or more, pass --cpu, --memory, --nodes or --on."
NO_NODE_LEFT = ("tolerations", "No available node accepts the Pod. Tolerate the taints of more nodes, or add a node.")
# Rule → the field of the Pod's spec, and the advice.
POD_FIELDS = {
    "scheduler.cordoned": NO_NODE_LEFT,
    "scheduler.taint": NO_NODE_LEFT,
    "scheduler.insufficient-resources": (REQUESTS, f"Lower the requests, or run fewer replicas. {LARGER_NODES}"),
    "scheduler.exceeds-allocatable": (REQUESTS, f"Lower the requests, so that a Pod fits on a node. {LARGER_NODES}"),
    "scheduler.pod-anti-affinity": (
        "affinity.podAntiAffinity",
        "Run no more replicas than there are nodes or zones, or use topologySpreadConstraints instead.",
    ),
    "scheduler.pod-affinity": ("affinity.podAffinity", "Correct the term, or make it preferred."),
    "scheduler.topology-spread": (
        "topologySpreadConstraints",
        "Use a topologyKey that the nodes have, or raise maxSkew.",
    ),
    "scheduler.host-port": (
        "containers[].ports[].hostPort",
        "Only one Pod on a node can use a host port. Remove it, and expose the Pods with a Service.",
    ),
    "scheduler.volume": ("volumes", "Use a volume that is available on more nodes, or one volume for each replica."),
    "admission.quota-unspecified": (
        "containers[].resources",
        "Set what the ResourceQuota requires on each container, or add a LimitRange with defaults.",
    ),
    "attach-detach.multi-attach": (
        "volumes[].persistentVolumeClaim",
        "Only one node can attach a ReadWriteOnce volume. Use a StatefulSet with volumeClaimTemplates, or set the "
        "PVC's accessModes to ReadWriteMany.",
    ),
}
# Rule → what an old Pod holds while the rollout waits for its replacement.
HELD_BY_OLD_POD = {
    "scheduler.insufficient-resources": "the resources that it requests",
    "scheduler.too-many-pods": "its place on the node",
    "scheduler.pod-anti-affinity": "its node or zone, which the required podAntiAffinity reserves",
    "scheduler.topology-spread": "its place in the topologySpreadConstraints",
    "scheduler.host-port": "its hostPort",
    "admission.quota-exceeded": "its share of the ResourceQuota",
}
VOLUME_RULES = ("attach-detach.multi-attach", "scheduler.volume")
# Rule → why a Pod waits for its node by design, instead of moving to another one.
INTENDED_WAITS = {
    "scheduler.pod-anti-affinity": "its anti-affinity allows no second replica on the others",
    "scheduler.topology-spread": "its topologySpreadConstraints allow no more replicas on the others",
    "scheduler.host-port": "its host port is in use on the others",
    "scheduler.volume": "its volume is not available on the others",
}
ROUTING_KINDS = ("Service ", "NetworkPolicy ")


def for_cause(workload: Workload, obj: Object, cause: RootCause | None, *, is_rollout: bool = False) -> Fix:
    """The fix for the root cause for which a workload or its Pod waits."""
    if cause is not None and cause.decision is not None:
        if cause.subject.startswith(ROUTING_KINDS) and cause.subject != cause.decision.subject:
            return Fix(cause.subject, cause.aspect, cause.remedy or "Let the Pod's request reach its target.")
        if is_rollout and _has_surge(obj) and (fix := _for_rollout(workload, cause.decision.rule.id)):
            return fix
        if fix := _for_decision(workload, obj, cause.decision, cause):
            return fix
    if workload.kind == "Pod":
        return Fix(workload.subject, "kind", "No controller replaces this Pod when it is evicted. Use a Deployment.")
    advice = (cause and cause.remedy) or "Resolve the cause."
    return Fix(workload.subject, "spec.jobTemplate" if workload.kind == "CronJob" else "spec.template", advice)


def _for_decision(workload: Workload, obj: Object, decision: DecisionRecord, cause: RootCause) -> Fix | None:
    rule = decision.rule.id
    described = describe_decision(decision)
    if _is_restricted_by_labels(decision) and (fix := for_node_selection(workload, obj)):
        return fix
    if INIT_KILLED in cause.text + described.text:
        advice = "Raise the limit, and check its unit: 512Mi is 512 mebibytes, but 512m is half a byte."
        return Fix(workload.subject, pod_field(workload, "containers[].resources.limits.memory"), advice)
    if f"annotation {BEHAVIOUR_ANNOTATION}:" in described.text:
        name = pod_field(workload, "").removesuffix("spec.") + "metadata.annotations"
        return Fix(workload.subject, name, f"Correct the annotation {BEHAVIOUR_ANNOTATION}.")
    if rule == "scheduler.host-port" and pod_template(obj)["spec"].get("hostNetwork"):
        advice = "It makes each container port a host port. Remove it, or run fewer replicas."
        return Fix(workload.subject, pod_field(workload, "hostNetwork"), advice)
    if rule in POD_FIELDS:
        name, advice = POD_FIELDS[rule]
        return Fix(workload.subject, pod_field(workload, name), advice)
    if not decision.rule.controlled_by or rule.startswith(SYMPTOMS):
        return None
    name = _field_of(decision, described.text, cause.reference, obj)
    fix = _from_rule(workload, decision, name, cause.remedy or described.remedy)
    return Fix(cause.subject, fix.field, fix.advice) if cause.subject.startswith(f"{fix.object} ") else fix


def _has_surge(obj: Object) -> bool:
    """Whether a rollout creates a new Pod while the old one still runs."""
    strategy = field(obj, "spec.strategy") or field(obj, "spec.updateStrategy") or {}
    return field(strategy, "rollingUpdate.maxSurge") not in (None, 0, "0%")


def _for_rollout(workload: Workload, rule: str) -> Fix | None:
    """A new Pod needs something that an old Pod holds, and the strategy keeps the old Pod until the new one runs."""
    if workload.kind == "Deployment" and rule in VOLUME_RULES:
        advice = (
            "The old Pod holds a ReadWriteOnce volume. Set the type to Recreate, use a StatefulSet, or set the PVC's "
            "accessModes to ReadWriteMany. If server-side apply rejects Recreate, set maxSurge: 0 instead."
        )
        return Fix(workload.subject, "spec.strategy.type", advice)
    if rule in HELD_BY_OLD_POD:
        advice = f"Set maxUnavailable: 1 and maxSurge: 0, so that an old Pod first releases {HELD_BY_OLD_POD[rule]}."
        advice += " With one replica, each rollout then causes a short outage."
        return Fix(workload.subject, max_unavailable_field(workload), advice)
    return None


def _field_of(decision: DecisionRecord, text: str, reference: str, obj: Object) -> str:
    """Of the fields that control a rule, the one with the unresolved reference or the probe, or else the first one."""
    names = decision.rule.controlled_by.split(", ")
    mentioned = [f"spec.containers[].{kind}Probe" for kind in PROBES if f"{kind} probe" in text]
    path = re.sub(r"\[\d+\]", "[]", reference).replace("initContainers", "containers")
    name = next((each for each in names if each in mentioned or f"{each}[]." in path), names[0])
    if decision.rule.id == "kubelet.container.crash-loop":  # Its restartPolicy only repeats the failure.
        name = "spec.containers[].command" if COULD_NOT_START in text else "spec.containers[]"
    init_containers = pod_template(obj)["spec"].get("initContainers") or ()
    is_init = any(each["name"] == decision.decision.part for each in init_containers)
    return name.replace("spec.containers[]", "spec.initContainers[]") if is_init else name


def _from_rule(workload: Workload, decision: DecisionRecord, name: str, remedy: str) -> Fix:
    """A field that the rule names. It belongs to the Pod template unless the rule is about another object."""
    owner, _, path = name.rpartition(" ")
    is_about_pod = decision.subject.startswith("Pod ") or decision.rule.topic == "admission"
    if owner == "Namespace label":
        return Fix(f"Namespace {workload.namespace}", f"metadata.labels[{path}]", remedy)
    if owner:
        return Fix(owner, path, remedy)
    if is_about_pod and path.startswith("spec."):
        return Fix(workload.subject, pod_field(workload, path.removeprefix("spec.")), remedy)
    return Fix(workload.subject if is_about_pod else decision.subject, path, remedy)


def _is_restricted_by_labels(decision: DecisionRecord) -> bool:
    """Whether the Pod's node selector or node affinity is the only obstacle on every available node."""
    if decision.rule.id in ("scheduler.cordoned", "scheduler.taint"):
        return any("node affinity/selector" in each for each in decision.values["reasons"])
    return decision.rule.id in ("scheduler.node-affinity", "scheduler.no-such-node")


def for_node_selection(workload: Workload, obj: Object, *, needs_zones: bool = False) -> Fix | None:
    """The fix for Pods that may run on too few nodes or zones; None if the workload does not restrict its nodes."""
    spec = pod_template(obj)["spec"]
    selector = {key for key in spec.get("nodeSelector", ()) if key not in ("kubernetes.io/os", "kubernetes.io/arch")}
    restrictions = {
        "nodeName": spec.get("nodeName") and workload.kind != "Pod",
        "nodeSelector": selector,
        "affinity.nodeAffinity": field(spec, f"affinity.nodeAffinity.{REQUIRED}"),
    }
    nodes = "nodes in several zones" if needs_zones else "several nodes"
    advice = f"Select a label that {nodes} have. To test with the labels of your real nodes, pass --on."
    names = (name for name, is_set in restrictions.items() if is_set)
    return next((Fix(workload.subject, pod_field(workload, name), advice) for name in names), None)


def intended_wait(reasons: Sequence[Statement]) -> str:
    """Why a Pod is Pending by design while a node is unavailable; "" if that is a mistake."""
    return next((INTENDED_WAITS[each.rule] for each in reasons if each.rule in INTENDED_WAITS), "")


def budgets_of(template: Object, namespace: str, budgets: Sequence[Stored]) -> list[Stored]:
    """The PodDisruptionBudgets that select a Pod, or the Pods of a template."""
    near = (each for each in budgets if each.namespace == namespace)
    return [each for each in near if label_selector(each.object["spec"].get("selector")).matches(labels_of(template))]


def for_budgets(budgets: Sequence[Stored], workload: Object) -> Fix | None:
    """The fix for the PDBs of a Pod, given their state while all Pods were Ready; None if they allow an eviction."""
    if len(budgets) > 1:
        advice = "A Pod cannot be evicted if several PodDisruptionBudgets select it. Make sure that only one does."
        return Fix(subject_name(min(reversed(budgets), key=_requirements)), "spec.selector", advice)
    if not budgets or field(budgets[0].object, "status.disruptionsAllowed"):
        return None
    if condition_of(budgets[0].object["status"]).get("reason") == SYNC_FAILED:
        advice = (
            "Select only the Pods of one Deployment or StatefulSet. With maxUnavailable or a percentage, a Pod of a "
            "Job or DaemonSet blocks all evictions, even after it has finished."
        )
        return Fix(subject_name(budgets[0]), "spec.selector", advice)
    has_limit = budgets[0].object["spec"].keys() & {"minAvailable", "maxUnavailable"}
    if has_limit and not field(budgets[0].object, "status.expectedPods"):
        advice = "Set it to a number. Neither maxUnavailable nor a percentage works for Pods without a controller."
        return Fix(subject_name(budgets[0]), "spec.minAvailable", advice)
    if budgets[0].object["spec"].get("maxUnavailable") not in (None, 0, "0%"):
        advice = "It already allows a disruption, but counts other Pods too. Select only the Pods of one workload."
        return Fix(subject_name(budgets[0]), "spec.selector", advice)
    advice = "Allow at least one disruption: use maxUnavailable: 1, or run more replicas than minAvailable."
    return Fix(subject_name(budgets[0]), budget_field(budgets[0]), with_caveats(advice, workload))


def _requirements(budget: Stored) -> int:
    """The PDB with the fewest requirements is the one that most likely selects too much."""
    return sum(len(field(budget.object, f"spec.selector.{name}") or ()) for name in ("matchLabels", "matchExpressions"))


def for_service(subject: str, reasons: Sequence[Statement]) -> Fix:
    """The fix for a Service without endpoints whose workloads are complete."""
    if any(each.rule == "endpoints.named-port-missing" for each in reasons):
        return Fix(subject, "spec.ports[].targetPort", "Use the name or the number of a port of the containers.")
    return Fix(subject, "spec.selector", "Use labels that the Pod template has.")


def budget_field(budget: Stored) -> str:
    """The field with which a PodDisruptionBudget states its limit."""
    return "spec.minAvailable" if "minAvailable" in budget.object["spec"] else "spec.maxUnavailable"


def max_unavailable_field(workload: Workload) -> str:
    """The field that limits how many Pods a rollout deletes at once."""
    return f"spec.{'strategy' if workload.kind == 'Deployment' else 'updateStrategy'}.rollingUpdate.maxUnavailable"


def pod_field(workload: Workload, name: str) -> str:
    """The path of a field of the Pod's spec in a workload."""
    if workload.kind == "CronJob":
        return f"spec.jobTemplate.spec.template.spec.{name}"
    return f"spec.{name}" if workload.kind == "Pod" else f"spec.template.spec.{name}"
