"""Reports overloaded containers. Their Pods are Running and ready, so no status shows the problem."""

from collections.abc import Iterable, Iterator, Sequence

from msgspec.structs import replace

from kubesim.api.conditions import is_active
from kubesim.api.ownership import workload_of
from kubesim.api.stored import Stored
from kubesim.runtime.request_queue import OVERLOADED
from kubesim.sim import DecisionRecord, subject_name
from kubesim.why.conclusion.diagnosis import workload_name
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.facts.observations import ROOT_CAUSE, is_selected, selected_pods
from kubesim.why.facts.ownership import is_controlled_by
from kubesim.why.findings import Finding
from kubesim.why.past.history import History, shared
from kubesim.why.references.network import backends
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement, statement_of

WORKLOAD_KINDS = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")
REPORT_DELAY_NS = 10**9  # An overload is recorded at most this long after a request was refused.


def current_overloads(past: History, pod: Stored) -> list[DecisionRecord]:
    """The records about the containers of a Pod that are overloaded now."""
    name = subject_name(pod)
    if not is_active(pod.object) or not _was_overloaded(past, name):
        return []
    return [each for each in latest_decisions(past, name) if each.rule == OVERLOADED]


def overload_at(past: History, pod: Stored, time_ns: int) -> DecisionRecord | None:
    """The record about a container of a Pod that was overloaded at a time."""
    records = past.decisions(subject_name(pod))
    latest = {each.slot: each for each in records if each.time_ns <= time_ns}
    delayed = [each for each in records if time_ns < each.time_ns <= time_ns + REPORT_DELAY_NS]
    return next((each for each in (*latest.values(), *delayed) if each.rule == OVERLOADED), None)


def describe_overload(past: History, pods: Iterable[Stored]) -> Statement | None:
    """Describes the container with the highest demand, and sums up all that are overloaded; None if none is."""
    found = [(record, pod) for pod in pods for record in current_overloads(past, pod)]
    if not found:
        return None
    records = [record for record, _ in found]
    highest, pod = max(found, key=lambda each: each[0].values["demand"])
    statement = statement_of(past, highest)
    text = statement.text
    if len(records) > 1:
        demand = sum(each.values["demand"] for each in records)
        capacity = sum(each.values["capacity"] for each in records)
        text += f" In total, {len(records)} overloaded containers need about {demand}m CPU, and can use {capacity}m."
    return replace(statement, text=text, depth=ROOT_CAUSE, root=overload_root(past, pod))


def overload_root(past: History, pod: Stored) -> RootCause:
    """The identity of an overload."""
    return RootCause(workload_name(past, pod), OVERLOADED.id)


def with_overload(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Adds the overload of the Pods behind an object. It is the cause, unless something else blocks the object."""
    overload = describe_overload(past, _pods_behind(past, stored))
    if overload is None:
        return reasons
    others = [each for each in reasons if each.rule != OVERLOADED.id]
    if any(each.is_blocking for each in others):
        return [*others, overload]
    return [replace(overload, is_cause=True), *others]


def _pods_behind(past: History, stored: Stored) -> list[Stored]:
    kind = stored.object["kind"]
    if kind == "Service":
        return selected_pods(past, stored)
    if kind == "Ingress":
        pods = {pod.uid: pod for _, service in backends(past, stored) for pod in selected_pods(past, service)}
        return list(pods.values())
    if kind in WORKLOAD_KINDS:
        return [pod for pod in _overloaded_pods(past, stored.namespace) if is_controlled_by(past, pod, stored)]
    return []


@shared
def _overloaded_pods(past: History, namespace: str) -> Sequence[Stored]:
    """Reads the decisions first, so that no other Pod has to be decoded."""
    keys = past.keys("Pod", f"{namespace}/")
    pods = (past.get("Pod", key) for key in keys if _was_overloaded(past, f"Pod {key}"))
    return [pod for pod in pods if pod is not None and current_overloads(past, pod)]


def _was_overloaded(past: History, name: str) -> bool:
    return any(each.rule == OVERLOADED for each in past.decisions(name))


def overload_findings(past: History, namespace: str) -> Iterator[Finding]:
    """Yields one finding for each workload that has overloaded Pods. It also names their Services."""
    by_owner: dict[str, list[Stored]] = {}
    for pod in _overloaded_pods(past, namespace):
        by_owner.setdefault(workload_of(pod, past.get).uid, []).append(pod)
    for pods in by_owner.values():
        services = [
            each for each in past.living_in("Service", namespace) if any(is_selected(each, pod) for pod in pods)
        ]
        if overload := describe_overload(past, pods):
            yield Finding(overload.text, (*pods, *services), overload.remedy, root=overload.root)
