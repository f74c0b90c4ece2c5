"""Selects the root cause among the reasons for an object's state, and gives it an identity.

A fact names its own subject. The subject of a decision is the workload that it is about, unless its rule is in SHARED.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from kubesim.api.ownership import workload_of
from kubesim.api.stored import Stored
from kubesim.sim import DecisionRecord, subject_name
from kubesim.why.conclusion.relevance import WAITS_FOR_CONSUMER
from kubesim.why.conclusion.summary import in_order, remedies_of, short_text
from kubesim.why.facts.reports import Report
from kubesim.why.past.history import History
from kubesim.why.root_cause import NODES, RootCause
from kubesim.why.statement import SIMULATOR_LIMIT, Statement

IMAGE = ("Image {image}", "pull")
# The rules whose cause several workloads can share, with its subject and aspect.
SHARED: Mapping[str, tuple[str, str]] = {
    "admission.limit-range": ("LimitRange {namespace}/{limit_range}", "spec.limits[{message}]"),
    "admission.pod-security": ("Namespace {enforced_in}", "admission.pod-security[{violations}]"),
    "admission.policy-denied": ("ValidatingAdmissionPolicy {policy}", "spec.validations[{message}]"),
    "admission.quota-exceeded": ("ResourceQuota {namespace}/{quota}", "spec.hard"),
    "admission.quota-unspecified": ("ResourceQuota {namespace}/{quota}", "admission.quota-unspecified"),
    "admission.webhook-denied": ("Webhook {webhook}", "admission.webhook-denied[{message}]"),
    "admission.webhook-failed": ("Webhook {webhook}", "clientConfig"),
    "hpa.no-metrics-api": ("APIService v1beta1.metrics.k8s.io", "status"),
    "kubelet.container.image-pull-back-off": IMAGE,
    "kubelet.container.invalid-image": IMAGE,
    "kubelet.container.never-pull": ("Image {image}", "imagePullPolicy"),
    "kubelet.container.pulling-again": IMAGE,
    "pvc.external-provisioner": ("StorageClass {storage_class}", "provisioner"),
    "scheduler.cordoned": (NODES, "spec.unschedulable"),
    "scheduler.exceeds-allocatable": (NODES, "status.allocatable.{resource} < {request}"),
    "scheduler.insufficient-resources": (NODES, "status.allocatable.{resource}"),
    "scheduler.no-nodes": (NODES, "scheduler.no-nodes"),
    "scheduler.other-scheduler": ("Scheduler {scheduler}", "scheduler.other-scheduler"),
    "scheduler.taint": (NODES, "spec.taints[{detail}]"),
    "scheduler.too-many-pods": (NODES, "status.allocatable.pods"),
}
# These rules only say that an owner waits for its Pods, that preemption does not help, or that an HPA has no metrics.
SYMPTOMS = (
    "deployment.progress", "deployment.unavailable", "hpa.", "job.running", "preemption.", "replicaset.", "workqueue.",
)  # fmt: skip
# These rules describe a node or a quota, and the decision that waits for it says what a Pod needs.
STATES = ("node.", "kubelet.node.", "kubelet.pressure.", "resourcequota.")
# These rules name the cause only if no other rule says why that container is stuck.
WAITS_FOR_CONTAINER = ("kubelet.pod.init-container", "kubelet.pod.sidecar-starting")
# A failing container passes through several of these rules, and its replicas are not in step.
CONTAINER_RULES = ("kubelet.container.", "kubelet.probe.", "kubelet.restart.", "kubelet.stop.", *WAITS_FOR_CONTAINER)


def diagnose(past: History, stored: Stored, reasons: Sequence[Statement]) -> RootCause | None:
    """Returns the cause with which the answer about an object begins; None if there are no reasons."""
    lead = next(iter(in_order(reasons)), None)
    if lead is None:
        return None
    decision = root_decision(reasons)
    stated = reasons if isinstance(lead, Report) else [lead]  # An Event can precede the status that has the identity.
    found = next((each.root for each in stated if each.root), None)
    found = found or _identify(past, stored, lead.decision if lead.is_blocking else decision)
    closest = [lead] if lead.decision is None else []
    closest += (each for each in reasons if each.decision is decision)
    remedies = [remedy for each in closest for remedy in remedies_of([each])]
    return replace(
        found,
        text=_with_limit(short_text(lead, past.now_ns).partition("\n")[0], reasons),
        remedy=found.remedy or next(iter(remedies), ""),
        decision=found.decision or decision,
    )


def _with_limit(text: str, reasons: Sequence[Statement]) -> str:
    """Adds that the simulator may be the cause, if a reason says so. Otherwise a short form would blame the user."""
    limit = next((each.text for each in reasons if each.text.startswith(SIMULATOR_LIMIT)), "")
    return f"{text} {limit}" if limit and SIMULATOR_LIMIT not in text else text


def continued(past: History, link: str, needed: Stored, reasons: Sequence[Statement]) -> list[Statement]:
    """Returns the reasons of an object that another one needs. The first begins with `link`, and has the root cause."""
    root = diagnose(past, needed, reasons)
    if root is None:
        return []
    lead = in_order(reasons)[0]
    text = f"{link} {lead.text}".lstrip()
    root = replace(root, distance=root.distance + 1)
    first = replace(lead, text=text, concise=None, root=root, origin=lead.origin or lead.text)
    return [replace(each, is_cause=False) for each in (first, *(each for each in reasons if each is not lead))]


def root_decision(reasons: Sequence[Statement]) -> DecisionRecord | None:
    """The decision to wait or to refuse that is furthest from the explained object."""
    blocking = [each for each in reasons if each.is_blocking]
    vague = (*SYMPTOMS, *WAITS_FOR_CONSUMER, *STATES)
    blocking.sort(key=lambda each: (each.rule.startswith(vague), -each.depth, each.rule in WAITS_FOR_CONTAINER))
    return blocking[0].decision if blocking else None


def workload_name(past: History, stored: Stored) -> str:
    """`Deployment default/web` for one of its Pods, and the CronJob for a Job."""
    return subject_name(workload_of(stored, past.get))


def _identify(past: History, stored: Stored, record: DecisionRecord | None) -> RootCause:
    if record is None:
        return RootCause(workload_name(past, stored), "status")
    rule = record.rule.id
    kind, _, key = record.subject.partition(" ")
    if rule in SHARED:
        values = defaultdict(str, record.values, namespace=key.rpartition("/")[0])  # A recording may lack some.
        subject, aspect = (each.format_map(values) for each in SHARED[rule])
        return RootCause(subject, aspect)
    about = past.last_state(kind, key)
    container = record.decision.part or record.values.get("container")
    aspect = f"containers[{container}]" if rule.startswith(CONTAINER_RULES) else rule
    return RootCause(record.subject if about is None else workload_name(past, about), aspect)
