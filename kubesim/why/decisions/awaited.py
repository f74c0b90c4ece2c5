"""Goes on from a blocked object to another one that it needs, where no decision names that object.

A Service and an HPA need the Pods of a workload, and a Pod may need a request to succeed.
"""

from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.selectors import equality_selector
from kubesim.api.stored import Stored
from kubesim.sim import subject_name
from kubesim.why.attempts import with_awaited_attempt
from kubesim.why.conclusion.diagnosis import continued, root_decision, workload_name
from kubesim.why.conclusion.relevance import distinct
from kubesim.why.containers.evidence import RESTARTS
from kubesim.why.decisions.blockers import autoscalers_of
from kubesim.why.facts.account_denials import with_denial
from kubesim.why.facts.observations import selected_pods
from kubesim.why.facts.ownership import is_blocked
from kubesim.why.facts.selection import scale_target
from kubesim.why.past.history import History
from kubesim.why.references.reference import POD_SPECS, title
from kubesim.why.references.search import matching_workload
from kubesim.why.root_cause import SPEC, RootCause
from kubesim.why.statement import Statement

PROGRAM_FAILURES = ("kubelet.pod.init-container", "kubelet.container.crash-loop")
GUESSES = ("kubelet.pod.init-container", "endpoints.none-ready")  # Their remedies mislead once the cause is known.
METRICS_SERVER = "kube-system/metrics-server"
WORKLOADS_MAX = 4  # A chain of failed requests is followed through this many workloads.

# Takes the workloads that wait for an object, and that object. Returns what blocks it.
Blockers = Callable[[tuple[str, ...], Stored], list[Statement]]


def with_awaited(
    past: History, stored: Stored, reasons: list[Statement], blockers: Blockers, waiting: tuple[str, ...] = ()
) -> list[Statement]:
    """Puts the root cause of the needed object first. `waiting` are the workloads on the way, which may be a cycle."""
    workload, link = _needed_workload(past, stored, reasons)
    if workload is not None and stored.object["kind"] == "Service" and field(workload.object, "spec.replicas") == 0:
        return _scaled_to_zero(past, stored, workload, reasons)
    if workload is not None and (found := continued(past, link, workload, blockers(waiting, workload))):
        return distinct([replace(found[0], is_cause=True), *found[1:], *(replace(each, remedy="") for each in reasons)])
    record = root_decision(reasons)
    if record is None and any(each.is_exit for each in reasons):  # The container runs between two crashes.
        record = next((each.decision for each in reasons if each.rule in RESTARTS), None)
    if record is None or not record.subject.startswith("Pod "):
        return reasons
    if reasons[0].root is not None:
        return _without_guesses(reasons)
    pod = past.get("Pod", record.subject.removeprefix("Pod "))
    if pod is None or len(waiting) == WORKLOADS_MAX or (name := workload_name(past, pod)) in waiting:
        return reasons
    reasons = with_awaited_attempt(past, pod, reasons, partial(blockers, (*waiting, name)))
    if (
        reasons[0].root is None
        and stored.object["kind"] not in POD_SPECS
        and record.rule.id.startswith(PROGRAM_FAILURES)
    ):
        reasons = with_denial(past, pod, reasons)
    return reasons if reasons[0].root is None else _without_guesses(reasons)


def _scaled_to_zero(past: History, service: Stored, workload: Stored, reasons: list[Statement]) -> list[Statement]:
    """The selector is right, so the remedies for one that matches no Pod do not apply."""
    namespace = "" if workload.namespace == "default" else f" -n {workload.namespace}"
    command = f"kubectl scale {workload.object['kind'].lower()}/{workload.name} --replicas=1{namespace}"
    remedy = f"Scale it up: `{command}`."
    for autoscaler in autoscalers_of(past, workload):
        if condition(autoscaler.object, "ScaledToZero").get("status") == "True":
            remedy = (
                f"{title(autoscaler)} has scaled it to zero, and scales it up when its metric rises. A Service does "
                "not hold requests until then. To keep a Pod running, raise the HPA's spec.minReplicas."
            )
    cause = Statement(
        f"{title(workload)} is scaled to 0, and {title(service)} selects its Pods.",
        remedy,
        is_cause=True,
        root=RootCause(subject_name(service)),
    )
    restated = (each for each in reasons if each.root is None or each.root.identity != (subject_name(service), SPEC))
    return [cause, *(replace(each, remedy="") for each in restated)]


def _without_guesses(reasons: list[Statement]) -> list[Statement]:
    return [replace(each, remedy="") if each.rule in GUESSES else each for each in reasons]


def _needed_workload(past: History, stored: Stored, reasons: list[Statement]) -> tuple[Stored | None, str]:
    """The workload whose Pods an object lacks, and a sentence about that."""
    kind = stored.object["kind"]
    if kind == "Service" and is_blocked(reasons) and not selected_pods(past, stored):
        labels = field(stored.object, "spec.selector")
        if workload := labels and matching_workload(past, stored.namespace, equality_selector(labels)):
            link = f"The selector of {title(stored)} matches the Pod template of {title(workload)}"
            return workload, f"{link}, but no such Pod exists."
    if kind == "HorizontalPodAutoscaler" and any(each.rule == "hpa.metrics-failed" for each in reasons):
        server = past.get("Deployment", METRICS_SERVER)
        if server is not None and not field(server.object, "status.readyReplicas"):
            return server, "The HPA gets no metrics, because metrics-server has no ready Pod."
        target = scale_target(past, stored)
        if target is not None and not field(target.object, "status.readyReplicas"):
            return target, f"The HPA gets no metrics, because {title(target)} has no ready Pod."
    return None, ""
