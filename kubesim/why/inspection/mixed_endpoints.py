"""The remedy for a Service whose targetPort is open in some of its Pods. Another targetPort would break those."""

from kubesim.api.meta import controller_of
from kubesim.api.ownership import workload_of
from kubesim.api.services import selector_of
from kubesim.api.stored import Stored
from kubesim.why.past.history import History

# A selector with one of these labels would lose Pods at the next rollout, or select only one replica.
GENERATED_LABELS = (
    "pod-template-hash", "controller-revision-hash", "pod-template-generation", "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
)  # fmt: skip


def remedy_for_mixed_endpoints(past: History, service: Stored, pod: Stored, servers: list[Stored]) -> str:
    """How to keep connections away from `pod`, which has the port closed, while they still reach the `servers`."""
    by_controller = {(controller_of(each.object) or {}).get("uid", each.uid): each for each in servers}
    workloads = [workload_of(each, past.get) for each in by_controller.values()]
    if workload_of(pod, past.get).uid in [each.uid for each in workloads]:
        return (
            "Both Pods belong to the same workload. Make all its Pods listen on that port, or give the containerPort a "
            "name and use that name as the targetPort."
        )
    condition = f"If Pod {pod.name} does not belong to this Service,"
    for key, value in sorted(servers[0].metadata.labels.items()):
        is_shared = all(each.metadata.labels.get(key) == value for each in servers)
        if is_shared and pod.metadata.labels.get(key) != value and key not in GENERATED_LABELS:
            return f"{condition} narrow the selector: `{_set_selector(service, key, value)}`."
    used = {key for each in (pod, *servers) for key in each.metadata.labels}
    key = next((each for each in ("component", "service") if each not in used), "")
    if not key or any(each.object["kind"] != "Pod" for each in workloads):
        return f"{condition} add a label only to the Pods that do, in their manifests, and add it to the selector."
    names = " ".join(each.name for each in servers)
    label = f"kubectl label pod {names} -n {service.namespace} {key}={service.name}"
    select = _set_selector(service, key, service.name)
    return f"{condition} narrow the selector with a new label: run `{label}`, and then `{select}`."


def _set_selector(service: Stored, key: str, value: str) -> str:
    labels = {**selector_of(service.object), key: value}
    selector = ",".join(f"{name}={each}" for name, each in labels.items())
    return f"kubectl set selector service {service.name} -n {service.namespace} {selector}"
