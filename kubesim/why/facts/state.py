"""Describes the current state of an object in a few words, such as `has 3 of 4 Pods ready`. It gives no reasons."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence

from kubesim.api.conditions import condition, is_active, is_ready
from kubesim.api.meta import field
from kubesim.api.ownership import controllers_of
from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.services import SERVICE_NAME, balancer_addresses, is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.core.pod_printer import status_column
from kubesim.history.imported import Source
from kubesim.phrases import pluralize
from kubesim.why.outages.components import outage
from kubesim.why.past.history import History
from kubesim.why.past.related import matching, pods_on

EXISTS = "exists"
ADJECTIVES = ("Pending", "Running", "Completed", "Terminating", "Evicted", "Failed", "Succeeded", "SchedulingGated")


def describe_state(past: History, obj: Object) -> str:
    """Returns a predicate for the object's name, such as `is Running and ready on node-3`."""
    state = STATES.get(obj["kind"], _generic_state)(past, obj)
    if "deletionTimestamp" not in obj["metadata"] or state.startswith("is Terminating"):
        return state
    return "is being deleted" if state == EXISTS else f"{state} and is being deleted"


def _generic_state(_: History, obj: Object) -> str:
    status = obj.get("status")
    phase = status.get("phase") if isinstance(status, dict) else None
    return f"is {phase}" if phase else EXISTS


def _pod_state(past: History, pod: Object) -> str:
    node = (pod.get("spec") or {}).get("nodeName")
    word = status_column(pod) or "Pending"
    if word in ADJECTIVES:
        state = f"is {word}"
    elif word.endswith("BackOff"):
        state = f"is in {word}"
    else:
        state = f"has the status {word}"
    if word == "Running" and is_ready(pod):
        state = f"{_verb_for_report(past, node)} Running and ready"
    elif word == "Running":
        state += ", but not ready,"
    return f"{state} on {node}" if node else state


def _verb_for_report(past: History, node: str | None) -> str:
    """A status that a kubelet has reported stays unchanged while that kubelet is down or cut off."""
    return "still shows as" if node and outage(past, f"kubelet/{node}") else "is"


def _pod_statuses(pods: Sequence[Object], prefix: str = "") -> str:
    """` (1 CrashLoopBackOff)`: kubectl's words for the Pods of a workload that are neither Running nor Completed."""
    words = Counter(map(status_column, pods))
    counts = [f"{count} {word}" for word, count in words.most_common() if word not in ("", "Running", "Completed")]
    return f" ({prefix}{', '.join(counts)})" if counts else ""


def _describe_pods(past: History, workload: Object, reported: int, desired: int, updated: str = "") -> str:
    """Counts the ready Pods themselves, because a status lags behind them. `reported` is the count in the status.

    A StatefulSet also counts terminating Pods. A DaemonSet's number is one of nodes, so it is taken from the status.
    """
    pods = _pods_of(past, workload)
    counted = pods if workload["kind"] == "StatefulSet" else filter(is_active, pods)
    nodes = [pod["spec"].get("nodeName") for pod in counted if is_ready(pod)]
    ready = len(nodes) if _has_all_pods(past, workload) and workload["kind"] != "DaemonSet" else reported
    count = f"{ready} of {pluralize(desired, 'Pod')}"
    if ready > desired:
        state = f"has {pluralize(ready, 'Pod')} ready, with {desired} desired"
    elif ready > 0 and any(node and outage(past, f"kubelet/{node}") for node in nodes):
        state = f"still shows {count} as ready"
    else:
        state = f"has {count} ready"
    state += updated if ready == reported else ""
    if ready < max(desired, sum(map(is_active, pods))):
        state += _pod_statuses(pods, "plus " * (ready >= desired))
    return state if ready == reported else f"{state}, but its status shows {reported} ready"


def _has_all_pods(past: History, workload: Object) -> bool:
    return past.source is not Source.SNAPSHOT and past.knows("Pod", workload["metadata"]["namespace"])


def _pods_of(past: History, workload: Object) -> list[Object]:
    metadata = workload["metadata"]
    key = f"{metadata['namespace']}/{metadata['name']}-"
    selector = workload["spec"].get("selector") or {}
    selector = equality_selector(selector) if workload["kind"] == "ReplicationController" else label_selector(selector)
    pods = matching(past, "Pod", metadata["namespace"], selector)
    if _has_all_pods(past, workload):
        return [pod.object for pod in pods if _is_owned(past, pod.object, metadata["uid"])]
    return [pod.object for pod in pods if pod.key.startswith(key)]  # The ReplicaSets may be missing too.


def _is_owned(past: History, pod: Object, uid: str) -> bool:
    return any(each.uid == uid for each in controllers_of(pod, past.get))


def _policy_state(past: History, policy: Object) -> str:
    selector = label_selector(policy["spec"].get("podSelector") or {})
    count = len(matching(past, "Pod", policy["metadata"]["namespace"], selector))
    return f"selects {pluralize(count, 'Pod')} for {' and '.join(policy['spec'].get('policyTypes') or ['Ingress'])}"


def _ingress_state(_: History, ingress: Object) -> str:
    addresses = balancer_addresses(ingress)
    return f"has the address {addresses[0]}" if addresses else "has no address"


def _node_state(past: History, node: Object) -> str:
    name = node["metadata"]["name"]
    states = {"True": f"{_verb_for_report(past, name)} Ready", "False": "is not Ready"}
    state = states.get(condition(node, "Ready").get("status", "Unknown"), "is not Ready (Ready=Unknown)")
    pods = pods_on(past, name)
    system_count = sum(pod.namespace.startswith("kube-") for pod in pods)
    terminating_count = sum(bool(pod.metadata.deletion_timestamp) for pod in pods)
    terminating = f" ({terminating_count} Terminating)" if terminating_count else ""
    if pods and system_count == len(pods):
        return f"{state}, with {pluralize(system_count, 'system Pod')}{terminating}"
    system = f", including {pluralize(system_count, 'system Pod')}" if system_count else ""
    return f"{state}, with {pluralize(len(pods), 'Pod')}{terminating}{system}"


def _workload_state(past: History, obj: Object) -> str:
    status = obj.get("status") or {}
    desired = (obj.get("spec") or {}).get("replicas", 1)
    updated = status.get("updatedReplicas", 0)
    is_rolling = obj["kind"] == "Deployment" and status.get("replicas", 0) > updated < desired
    verb = "is" if updated == 1 else "are"
    rollout = f"; {updated} of {desired} {verb} up to date" if is_rolling else ""
    return _describe_pods(past, obj, status.get("readyReplicas", 0), desired, rollout)


def _daemon_set_state(past: History, daemon_set: Object) -> str:
    status = daemon_set.get("status") or {}
    return _describe_pods(past, daemon_set, status.get("numberReady", 0), status.get("desiredNumberScheduled", 0))


def _job_state(past: History, job: Object) -> str:
    status = job.get("status") or {}
    spec = job.get("spec") or {}
    for type_ in ("Complete", "Failed", "Suspended"):
        if condition(job, type_).get("status") == "True":
            return f"is {type_}"
    completions = pluralize(spec.get("completions", 1), "completion")
    failed = f", {status['failed']} failed" if status.get("failed") else ""
    reported = status.get("active", 0)
    active = sum(map(is_active, _pods_of(past, job))) if _has_all_pods(past, job) else reported
    state = f"has {status.get('succeeded', 0)} of {completions}; {pluralize(active, 'Pod')} active{failed}"
    return state if active == reported else f"{state}, but its status shows {reported} active"


def _cron_job_state(_: History, cron_job: Object) -> str:
    status = cron_job.get("status") or {}
    last = status.get("lastScheduleTime")
    active = pluralize(len(status.get("active") or ()), "active Job")
    return f"has {active} and was last scheduled at {last}" if last else "has not been scheduled yet"


def _autoscaler_state(past: History, autoscaler: Object) -> str:
    spec = autoscaler["spec"]
    status = autoscaler.get("status") or {}
    target = spec["scaleTargetRef"]
    allowed = f"{spec.get('minReplicas', 1)} to {spec['maxReplicas']} are allowed"
    if not status.get("conditions"):
        return f"is not scaling {target['kind']} {target['name']}, because the HPA controller has not evaluated it yet"
    is_at_zero = condition(autoscaler, "ScaledToZero").get("status") == "True"
    chosen = status.get("desiredReplicas") or (0 if is_at_zero else status.get("currentReplicas", 0))
    replicas = pluralize(chosen, "replica")
    if not (chosen or is_at_zero) or condition(autoscaler, "AbleToScale").get("reason") == "FailedGetScale":
        return f"is not scaling {target['kind']} {target['name']}"
    scaled = past.get(target["kind"], f"{autoscaler['metadata']['namespace']}/{target['name']}")
    actual = None if scaled is None else field(scaled.object, "spec.replicas")
    if actual not in (None, chosen):
        return f"last chose {replicas} for {target['kind']} {target['name']}, which now has {actual} ({allowed})"
    return f"keeps {target['kind']} {target['name']} at {replicas} ({allowed})"


def _disruption_budget_state(_: History, budget: Object) -> str:
    status = budget.get("status") or {}
    allowed = status.get("disruptionsAllowed", 0)
    healthy = f"healthy Pods: {status.get('currentHealthy', 0)}, required: {status.get('desiredHealthy', 0)}"
    return f"allows {pluralize(allowed, 'disruption') if allowed else 'no disruptions'} ({healthy})"


def _service_state(past: History, service: Object) -> str:
    if (service.get("spec") or {}).get("type") == "ExternalName":
        return f"is a DNS alias for {service['spec'].get('externalName')}"
    if past.source is Source.SNAPSHOT and not slices_of(past, service):
        return EXISTS  # The snapshot may lack the EndpointSlices.
    return f"has {pluralize(ready_endpoints(past, service), 'ready endpoint')}"


def slices_of(past: History, service: Object) -> list[Object]:
    """The EndpointSlices of a Service."""
    metadata = service["metadata"]
    selector = equality_selector({SERVICE_NAME: metadata["name"]})
    return [each.object for each in matching(past, "EndpointSlice", metadata["namespace"], selector)]


def ready_endpoints(past: History, service: Object) -> int:
    """The number of addresses to which a Service forwards."""
    ready = {
        address
        for each in slices_of(past, service)
        if each.get("ports") or not service["spec"].get("ports")  # Without its named port, a Pod gets no traffic.
        for endpoint in each.get("endpoints") or ()
        if is_endpoint_ready(endpoint)
        for address in endpoint.get("addresses") or ()
    }
    return len(ready)


def labels_of(obj: Object) -> dict[str, str]:
    """The labels of an object."""
    return obj["metadata"].get("labels") or {}


STATES: Mapping[str, Callable[[History, Object], str]] = {
    "Pod": _pod_state,
    "Node": _node_state,
    "Service": _service_state,
    "Ingress": _ingress_state,
    "NetworkPolicy": _policy_state,
    "Deployment": _workload_state,
    "ReplicaSet": _workload_state,
    "ReplicationController": _workload_state,
    "StatefulSet": _workload_state,
    "DaemonSet": _daemon_set_state,
    "Job": _job_state,
    "CronJob": _cron_job_state,
    "HorizontalPodAutoscaler": _autoscaler_state,
    "PodDisruptionBudget": _disruption_budget_state,
}
