"""Explanations by kind: an object's current state, and what blocks it. `KINDS` maps each kind to its functions."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from difflib import SequenceMatcher
from itertools import chain
from typing import NamedTuple

from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.history.narration.words import (
    number,
)
from kubesim.history.recording import condition
from kubesim.history.why.past import History
from kubesim.history.why.pod import last_warning, node_now, node_troubles, pod_now, pod_troubles
from kubesim.history.why.workload import (
    autoscaler_now,
    autoscaler_troubles,
    job_now,
    job_troubles,
    unready_pods,
    workload_now,
    workload_troubles,
)


class KindExplainer(NamedTuple):
    """The functions that describe the state and the problems of one kind."""

    now: Callable[[History, Object], str]
    troubles: Callable[[History, Object], Iterator[str]]


def generic_now(_: History, obj: Object) -> str:
    """Describes an object by its phase, or says that it exists."""
    phase = (obj.get("status") or {}).get("phase")
    return f"is {phase}" if phase else "is being deleted" if "deletionTimestamp" in obj["metadata"] else "exists"


def generic_troubles(past: History, obj: Object) -> Iterator[str]:
    """Reports problems from an object's conditions, Events and finalizers."""
    for entry in (obj.get("status") or {}).get("conditions") or ():
        is_telling = entry["status"] == "False" or obj["kind"] == "Namespace"
        if is_telling and entry.get("message"):
            yield f"{entry['type']} is {entry['status']} ({entry.get('reason')}): {entry['message'].rstrip('.')}."
    if (obj.get("status") or {}).get("phase") == "Pending" and (told := last_warning(past, obj, anything=True)):
        yield f"Its latest event: {told}."
    if "deletionTimestamp" in obj["metadata"] and (finalizers := obj["metadata"].get("finalizers")):
        yield f"It still exists because it has finalizers: {', '.join(finalizers)}."


def eviction_blockers(past: History, pod: Object) -> Iterator[str]:
    """Explains what prevents a Pod's eviction. Mere delays are reported as deadlines."""
    node = past.get("Node", (pod.get("spec") or {}).get("nodeName", ""))
    if node is not None and condition(node.object, "Ready").get("status") != "True":
        taints = [each for each in node.object["spec"].get("taints") or () if each["effect"] == "NoExecute"]
        tolerated = [each["key"] for each in taints if is_tolerated_indefinitely(pod, each)]
        if taints and len(tolerated) == len(taints):
            yield f"It is not evicted because it tolerates the taint {tolerated[0]} indefinitely."
        if not taints and all(condition(each.object, "Ready").get("status") != "True" for each in past.living("Node")):
            yield (
                "It is not evicted because no node is Ready: the node controller then assumes a network problem "
                "and does not add NoExecute taints."
            )
    yield from blocking_budgets(past, pod)


def is_tolerated_indefinitely(pod: Object, taint: Object) -> bool:
    """Whether a Pod tolerates a taint indefinitely."""
    return any(
        toleration.get("tolerationSeconds") is None
        and toleration.get("key") in (None, "", taint["key"])
        and toleration.get("effect") in (None, "", taint["effect"])
        and (toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", ""))
        for toleration in (pod.get("spec") or {}).get("tolerations") or ()
    )


def blocking_budgets(past: History, pod: Object) -> Iterator[str]:
    """Reports the PodDisruptionBudgets that currently block a Pod's eviction."""
    metadata = pod["metadata"]
    for budget in past.living("PodDisruptionBudget"):
        selector = label_selector((budget.object.get("spec") or {}).get("selector"))
        is_meant = budget.namespace == metadata.get("namespace") and selector.matches(metadata.get("labels") or {})
        if is_meant and not (budget.object.get("status") or {}).get("disruptionsAllowed"):
            yield f"`kubectl drain` cannot evict it: PodDisruptionBudget {budget.name} {budget_now(budget.object)}."


def budget_now(budget: Object) -> str:
    """`allows no disruptions (healthy Pods: 3, required: 3)`."""
    status = budget.get("status") or {}
    allowed = status.get("disruptionsAllowed", 0)
    healthy = status.get("currentHealthy", 0)
    wanted = status.get("desiredHealthy", 0)
    return f"allows {allowed or 'no'} disruption{'s' * (allowed != 1)} (healthy Pods: {healthy}, required: {wanted})"


NEAR_MAX = 3


def service_now(past: History, service: Object) -> str:
    """`has 2 ready endpoints`."""
    if (service.get("spec") or {}).get("type") == "ExternalName":
        return f"is a DNS alias for {service['spec'].get('externalName')}"
    metadata = service["metadata"]
    slices = [
        each.object
        for each in past.living("EndpointSlice")
        if each.namespace == metadata["namespace"]
        and (each.object["metadata"].get("labels") or {}).get("kubernetes.io/service-name") == metadata["name"]
    ]
    ready = {
        address
        for each in slices
        for endpoint in each.get("endpoints") or ()
        if (endpoint.get("conditions") or {}).get("ready")
        for address in endpoint.get("addresses") or ()
    }
    return f"has {number(len(ready), 'ready endpoint')}"


def service_troubles(past: History, service: Object) -> Iterator[str]:
    """Explains why Pods are not ready endpoints of a Service."""
    spec = service.get("spec") or {}
    namespace = service["metadata"]["namespace"]
    selector = spec.get("selector")
    if spec.get("type") == "ExternalName":
        return
    if not selector:
        yield "It has no selector, so Kubernetes creates no EndpointSlices for it; you have to create them yourself."
        return
    there = [pod for pod in past.living("Pod") if pod.namespace == namespace]
    chosen = [pod for pod in there if equality_selector(selector).matches(labels(pod))]
    if not chosen:
        hint = similar_labels(there, selector)
        yield f"No Pod in {namespace} matches its selector: {format_selector(selector)}.{hint}"
        return
    if all(condition(pod.object, "Ready").get("status") != "True" for pod in chosen):
        yield f"It selects {number(len(chosen), 'Pod')}, and none of them is ready."
    yield from unready_pods(past, chosen)
    yield from missing_ports(spec, chosen)


def similar_labels(pods: list[Stored], selector: dict[str, str]) -> str:
    """Lists the values that Pods have for the selector's keys, which reveals a typo."""
    found = dict.fromkeys(
        format_selector({key: labels(pod)[key] for key in selector if key in labels(pod)})
        for pod in pods
        if any(key in labels(pod) for key in selector)
    )
    alike = sorted(found, key=lambda text: -SequenceMatcher(None, text, format_selector(selector)).ratio())
    return f" There are Pods with {', with '.join(alike[:NEAR_MAX])}." if found else ""


def missing_ports(spec: Object, pods: list[Stored]) -> Iterator[str]:
    """Reports a Service's named target ports that no container declares."""
    containers = [each for pod in pods for each in pod.object["spec"].get("containers") or ()]
    names = {port.get("name") for each in containers for port in each.get("ports") or ()}
    for port in spec.get("ports") or ():
        target = port.get("targetPort")
        if isinstance(target, str) and not target.isdecimal() and target not in names:
            yield f'Its targetPort "{target}" does not match a named port of these Pods.'


def labels(pod: Stored) -> dict[str, str]:
    """The labels of a Pod."""
    return pod.object["metadata"].get("labels") or {}


def format_selector(selected: dict[str, str]) -> str:
    """`app=web,tier=front`."""
    return ",".join(f"{key}={value}" for key, value in selected.items())


WORKLOAD = KindExplainer(lambda _, obj: workload_now(obj), workload_troubles)
GENERIC = KindExplainer(generic_now, generic_troubles)
KINDS: Mapping[str, KindExplainer] = {
    "Pod": KindExplainer(
        lambda _, obj: pod_now(obj), lambda past, obj: chain(pod_troubles(past, obj), eviction_blockers(past, obj))
    ),
    "Node": KindExplainer(node_now, node_troubles),
    "Service": KindExplainer(service_now, service_troubles),
    "PodDisruptionBudget": KindExplainer(lambda _, obj: budget_now(obj), generic_troubles),
    "HorizontalPodAutoscaler": KindExplainer(lambda _, obj: autoscaler_now(obj), autoscaler_troubles),
    "Job": KindExplainer(lambda _, obj: job_now(obj), job_troubles),
    "Deployment": WORKLOAD,
    "ReplicaSet": WORKLOAD,
    "ReplicationController": WORKLOAD,
    "StatefulSet": WORKLOAD,
    "DaemonSet": WORKLOAD,
}
