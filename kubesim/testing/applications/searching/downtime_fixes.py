"""Finds the field to change after an outage or a lost quorum: the protection that was missing for that disruption.

A rollout is limited by the strategy, a drain by a PodDisruptionBudget, and both rely on readiness probes. Only replicas
on other nodes or in other zones protect against a crash.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.pod_references import single_node_claim
from kubesim.api.selectors import label_selector
from kubesim.api.services import ZONE
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, PodSpec
from kubesim.api.views.base import read
from kubesim.kubelet.admission import matches_node_affinity
from kubesim.phrases import join_names
from kubesim.sim import subject_name
from kubesim.testing.applications.diagnosis.fixes import (
    PREFERRED,
    REQUIRED,
    budget_field,
    budgets_of,
    for_node_selection,
    max_unavailable_field,
    pod_field,
)
from kubesim.testing.applications.installing.adaptations import SCALED_BY
from kubesim.testing.applications.model.demands import HOSTNAME
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Fix
from kubesim.testing.applications.model.replication import SHARED_CLAIM, with_caveats
from kubesim.testing.applications.model.workloads import (
    Workload,
    containers_of,
    desired_replicas,
    labels_of,
    pod_template,
    target_of,
)
from kubesim.testing.applications.searching.placement import PlacedNode, Placement

READINESS_PROBE = "readinessProbe"
CONSTRAINTS = "topologySpreadConstraints"


class Exposure(NamedTuple):
    """The state of the affected Pods before the last disruption of a sequence."""

    workload: Workload  # The one to change.
    object: Object
    workloads: tuple[Workload, ...]  # All that the Service selects.
    needed: int  # How many of their Pods have to work.
    sequence: Sequence[Disruption]
    placement: Placement
    budgets: Sequence[Stored]
    autoscalers: Sequence[Stored] = ()
    neighbours: Sequence[tuple[Workload, Object]] = ()  # The other workloads of the namespace, with their objects.
    claims: Sequence[Stored] = ()  # The PersistentVolumeClaims of the namespace.
    is_quorum: bool = False

    @property
    def pods(self) -> int:
        """The number of their Pods."""
        return self.placement.count(self.workloads, self.placement.nodes_of(self.workloads))

    @property
    def spare(self) -> int:
        """How many Pods may be down at once."""
        return self.pods - self.needed

    @property
    def template(self) -> Object:
        """The Pod template."""
        return pod_template(self.object)

    def fix(self, name: str, advice: str) -> Fix:
        """A fix of a field in the Pod's spec."""
        return Fix(self.workload.subject, pod_field(self.workload, name), advice)


def for_downtime(exposure: Exposure) -> Fix:
    """The fix for the downtime that the last disruption caused."""
    if exposure.spare < 1:
        return _more_replicas(exposure)
    kind = exposure.sequence[-1].kind
    if kind is DisruptionKind.ROLLOUT:
        return _for_strategy(exposure) or _for_readiness(exposure) or _more_replicas(exposure)
    spreading = _for_spreading(exposure, ZONE if kind is DisruptionKind.ZONE_LOSS else HOSTNAME)
    if kind in (DisruptionKind.CRASH, DisruptionKind.ZONE_LOSS):
        return spreading
    return _for_pinning(exposure, HOSTNAME) or _for_budget(exposure) or _for_readiness(exposure) or spreading


def describe_exposure(exposure: Exposure, fix: Fix) -> str:
    """The fact that explains the downtime, which no component's decision states."""
    disruption = exposure.sequence[-1]
    owners = join_names([each.subject for each in exposure.workloads])
    if exposure.pods == 1:
        return f"{owners} has only one replica."
    if fix.field.endswith(READINESS_PROBE):
        return f"A new Pod of {owners} is Ready before its program listens, so the next Pod is terminated too early."
    if disruption.kind is DisruptionKind.ROLLOUT:
        return f"The rollout terminated too many Pods of {owners} before their replacements were Ready."
    if disruption.kind is DisruptionKind.NODE_UPGRADE:
        return f"Further Pods of {owners} were evicted before the replacements of the first ones were Ready."
    count = exposure.placement.count(exposure.workloads, disruption.nodes)
    place = f"in zone {disruption.zone}" if disruption.zone else f"on {disruption.nodes[0]}"
    return f"{count} of the {exposure.pods} Pods of {owners} ran {place}."


def _more_replicas(exposure: Exposure) -> Fix:
    if exposure.workload.kind == "Pod":
        advice = with_caveats("Use a Deployment with at least 2 replicas.", exposure.object)
        return Fix(exposure.workload.subject, "kind", advice)
    if exposure.workload.kind == "DaemonSet":
        return exposure.fix("nodeSelector", with_caveats("Run the DaemonSet on more nodes.", exposure.object))
    count = max(3, exposure.needed + 1) if exposure.needed > 1 else 2
    advice = f"Run at least {count} replicas."
    if exposure.is_quorum and exposure.needed == 1:
        advice += " If the quorum is a majority, run 3."
    return Fix(*_replicas_field(exposure), with_caveats(advice, exposure.object))


def _replicas_field(exposure: Exposure) -> tuple[str, str]:
    """The object and the field that decide how many replicas run while the load is low."""
    workload = exposure.workload
    if name := (field(exposure.object, "metadata.annotations") or {}).get(SCALED_BY):
        return f"ScaledObject {workload.namespace}/{name}", "spec.minReplicaCount"
    for autoscaler in (each for each in exposure.autoscalers if target_of(each) == workload):
        return subject_name(autoscaler), "spec.minReplicas"
    return workload.subject, "spec.replicas"


def _for_strategy(exposure: Exposure) -> Fix | None:
    workload = exposure.workload
    if field(exposure.object, "spec.strategy.type") == "Recreate":
        advice = "Use RollingUpdate. Recreate deletes all Pods before it creates new ones."
        return Fix(workload.subject, "spec.strategy.type", advice)
    limit = field(exposure.object, max_unavailable_field(workload)) or 0
    if isinstance(limit, str):
        rounded = math.ceil if workload.kind == "DaemonSet" else math.floor
        limit = rounded(int(limit.removesuffix("%")) * desired_replicas(exposure.object) / 100)
    # The other workloads of the Service roll out at the same time, so their Pods do not count.
    spare = min(exposure.spare, desired_replicas(exposure.object) - exposure.needed)
    if limit <= spare or (workload.kind == "StatefulSet" and spare < 1):  # A StatefulSet rejects 0.
        return None
    return Fix(workload.subject, max_unavailable_field(workload), f"Lower it to at most {spare}.")


def _for_readiness(exposure: Exposure) -> Fix | None:
    for container in containers_of(exposure.template):
        if READINESS_PROBE not in container and "startupProbe" not in container:
            name = "containers" if container in exposure.template["spec"]["containers"] else "initContainers"
            advice = "Add a readiness probe that succeeds only when the program can serve."
            return exposure.fix(f"{name}[].{READINESS_PROBE}", advice)
    return None


def _for_budget(exposure: Exposure) -> Fix | None:
    namespace = exposure.workload.namespace
    for budget in budgets_of(exposure.template, namespace, exposure.budgets):
        if (field(budget.object, "status.disruptionsAllowed") or 0) <= exposure.spare:
            return None
        advice = f"Allow fewer disruptions: at least {exposure.needed} of these Pods must stay available."
        return Fix(subject_name(budget), budget_field(budget), advice)
    for budget in exposure.budgets:
        is_used = any(budgets_of(pod_template(obj), namespace, [budget]) for _, obj in exposure.neighbours)
        if budget.namespace == namespace and not is_used and not field(budget.object, "status.expectedPods"):
            return Fix(subject_name(budget), "spec.selector", "It selects no Pod. Use the labels of the Pod template.")
    advice = "Create this PodDisruptionBudget with maxUnavailable: 1, so that a drain waits for each replacement."
    return Fix(f"PodDisruptionBudget {exposure.workload.key}", "spec.maxUnavailable", advice)


def _for_pinning(exposure: Exposure, key: str) -> Fix | None:
    """The fix for Pods that may run only on one node or in one zone, whichever `key` stands for."""
    spec = exposure.template["spec"]
    nodes = exposure.placement.nodes
    is_together = _count_domains([node for node in nodes if exposure.workload in node.workloads], key) == 1
    terms = field(spec, f"affinity.podAffinity.{REQUIRED}") or ()
    if is_together and any(_keeps_together(exposure, term, key) for term in terms):
        return exposure.fix("affinity.podAffinity", "It keeps the replicas together. Remove it, or make it preferred.")
    if is_together and single_node_claim(exposure.template, exposure.claims):
        return exposure.fix("volumes[].persistentVolumeClaim", SHARED_CLAIM)
    if _count_domains([node for node in nodes if _is_eligible(read(spec, PodSpec), node)], key) > 1:
        return None
    return for_node_selection(exposure.workload, exposure.object, needs_zones=key == ZONE)


def _keeps_together(exposure: Exposure, term: Object, key: str) -> bool:
    """Whether a required Pod affinity term allows only one node or zone."""
    others = _selected_neighbours(exposure, term)
    nodes = [node for node in exposure.placement.nodes if any(each in node.workloads for each in others)]
    return term["topologyKey"] in (key, HOSTNAME) and _count_domains(nodes, key) <= 1


def _selected_neighbours(exposure: Exposure, term: Object) -> list[Workload]:
    """The other workloads that an affinity term or a topology spread constraint selects."""
    selector = label_selector(term.get("labelSelector"))
    return [each for each, obj in exposure.neighbours if selector.matches(labels_of(pod_template(obj)))]


def _count_domains(nodes: Sequence[PlacedNode], key: str) -> int:
    return len({node.zone if key == ZONE else node.name for node in nodes})


def _is_eligible(spec: PodSpec, node: PlacedNode) -> bool:
    """Whether a Pod's node name, node selector and required node affinity allow a node."""
    view = read({"metadata": {"name": node.name, "labels": node.labels}}, Node)
    return spec.node_name in ("", node.name) and matches_node_affinity(spec, view)


def _for_spreading(exposure: Exposure, key: str) -> Fix:
    placement = exposure.placement
    domains, noun = (len(placement.zones), "zones") if key == ZONE else (len(placement.nodes), "nodes")
    if domains == 1:
        advice = f"No placement survives the loss of the only {noun[:-1]}. Use more {noun}, and spread over them."
        return exposure.fix(CONSTRAINTS, advice)
    if math.ceil(exposure.pods / domains) > exposure.spare:
        advice = f"No placement in {domains} {noun} survives the loss of one. Use more {noun}, and spread over them."
        return exposure.fix(CONSTRAINTS, advice)
    if pinning := _for_pinning(exposure, key):
        return pinning
    spec = exposure.template["spec"]
    for constraint in (each for each in spec.get(CONSTRAINTS, ()) if each["topologyKey"] == key):
        name, advice = _weakness_of_constraint(exposure, constraint)
        return exposure.fix(f"{CONSTRAINTS}[].{name}", advice)
    anti_affinity = field(spec, "affinity.podAntiAffinity") or {}
    if any(_is_for_replicas(exposure, term, key) for term in anti_affinity.get(REQUIRED, ())):
        return exposure.fix("affinity.podAntiAffinity", "Make its labelSelector match the labels of the Pod template.")
    if any(_is_for_replicas(exposure, each["podAffinityTerm"], key) for each in anti_affinity.get(PREFERRED, ())):
        advice = f"A preferred term is only a preference, and Pods never move back. Make the term for {key} required."
        return exposure.fix("affinity.podAntiAffinity", advice)
    advice = f"Spread the Pods with topologyKey: {key}, maxSkew: 1 and whenUnsatisfiable: DoNotSchedule."
    return exposure.fix(CONSTRAINTS, f"{advice}{_revision_advice(exposure)}")


def _is_for_replicas(exposure: Exposure, term: Object, key: str) -> bool:
    """Whether an anti-affinity term is meant to keep the replicas apart, and not only to avoid another workload."""
    selects_replicas = label_selector(term.get("labelSelector")).matches(labels_of(exposure.template))
    return term["topologyKey"] == key and (selects_replicas or not _selected_neighbours(exposure, term))


def _weakness_of_constraint(exposure: Exposure, constraint: Object) -> tuple[str, str]:
    """The field of a topology spread constraint that allowed the Pods to be placed together, and the advice."""
    selector = label_selector(constraint.get("labelSelector"))
    if not selector.matches(labels_of(exposure.template)):
        return "labelSelector", "It does not select these Pods. Use the labels of the Pod template."
    if constraint["whenUnsatisfiable"] != "DoNotSchedule":
        advice = "ScheduleAnyway is only a preference, and Pods never move back. Use DoNotSchedule."
        return "whenUnsatisfiable", advice + _revision_advice(exposure)
    if constraint["maxSkew"] > 1:
        return "maxSkew", "Lower it to 1."
    others = [each.subject for each in _selected_neighbours(exposure, constraint)]
    if others and not constraint.get("matchLabelKeys"):
        return (
            "labelSelector",
            f"It also counts the Pods of {join_names(others)}. Add a label that only these Pods have.",
        )
    had_rollout = any(each.kind is DisruptionKind.ROLLOUT for each in exposure.sequence)
    if had_rollout and exposure.workload.kind == "Deployment" and not constraint.get("matchLabelKeys"):
        return "matchLabelKeys", "Set it to [pod-template-hash]. Otherwise old Pods count while new ones are placed."
    domains = min(exposure.needed + 1, _count_domains(exposure.placement.nodes, constraint["topologyKey"]))
    return "minDomains", f"Set it to {domains}, so that the Pods stay apart while a node is unavailable."


def _revision_advice(exposure: Exposure) -> str:
    is_deployment = exposure.workload.kind == "Deployment"
    return " Also set matchLabelKeys: [pod-template-hash], so that this holds after a rollout." if is_deployment else ""
