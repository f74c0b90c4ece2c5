"""Facts about an object that are not the decision of a component, such as a cordon or a node that is down.

`obstacles` are facts that keep components from acting at all.
"""

from collections.abc import Iterator, Sequence

from msgspec import convert
from msgspec.structs import replace

from kubesim.api.conditions import is_active, is_ready
from kubesim.api.meta import field
from kubesim.api.quantity import BINARY_SI, DECIMAL_SI, format_quantity, milli, value
from kubesim.api.scheduling import CPU, pod_requests, taint_text, tolerates
from kubesim.api.selectors import equality_selector
from kubesim.api.services import TERMINAL_PHASES, pod_labels, selector_of, selects
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, Toleration
from kubesim.history.narration.latencies import kind_of_plural
from kubesim.phrases import join_names, pluralize
from kubesim.sim import Record
from kubesim.sim.latencies import WRITES
from kubesim.why.conclusion.relevance import POD_FAILURES
from kubesim.why.decisions.standing import FAILED_SYNC, Standing, is_unobserved
from kubesim.why.facts.ownership import is_controlled_by
from kubesim.why.outages.components import (
    CONTROLLER_MANAGER,
    SCHEDULER,
    api_outage,
    disturbance,
    node_outage,
    outage,
    process_of,
)
from kubesim.why.outages.fault_text import fault_statement
from kubesim.why.past.active_faults import amount_of
from kubesim.why.past.history import History, shared
from kubesim.why.past.related import matching, pods_on
from kubesim.why.root_cause import NAME, RootCause
from kubesim.why.statement import Statement

# The kinds that the controller-manager reconciles, even if it has not recorded a decision about an object yet.
RECONCILED_KINDS = (
    "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job", "CronJob", "Service",
    "HorizontalPodAutoscaler", "PodDisruptionBudget", "PersistentVolumeClaim", "PersistentVolume", "ResourceQuota",
)  # fmt: skip
ROOT_CAUSE = 100  # A depth that puts a remedy first.
ALMOST_FULL = 0.9
REACTION_NS = 1_000_000_000
WAITS_FOR_TIMESTAMP = ("min-ready", "cronjob.next-run", "job.back-off", "ttl-after-finished.")  # Parts of identifiers.
METRICS_WAITS = ("hpa.metrics-failed", "hpa.no-metrics-api")
SCHEDULER_DELAYS = ("scheduler.back-off", "scheduler.not-leader")
NODE_RULES = (*POD_FAILURES, "taint-eviction.", "node.", "pvc.wait-")  # Skipping the scheduler can cause these.
# The processes of the addons that provision and attach volumes.
STORAGE_ADDONS = {"k8s.io/minikube-hostpath": "storage-provisioner", "disk.csi.kubesim.dev": "network-disk"}


def obstacles(past: History, stored: Stored, standing: Standing) -> Iterator[Statement]:
    """Yields the reasons why no component can act on an object."""
    obj = stored.object
    kind = obj["kind"]
    if kind == "Pod":
        yield from _pod_obstacles(past, stored, standing)
    elif kind == "Node":
        yield from _node_obstacles(past, stored)
    if kind in RECONCILED_KINDS or _awaits_finalizers(obj):
        yield from _controller_obstacles(past, stored, standing)
    else:
        yield from _obstacles_of_attempts(past, standing)
    if past.faults:
        yield from _addon_outages(past, stored, standing)
        yield from _skewed_clocks(past, stored, standing)


def _awaits_finalizers(obj: Object) -> bool:
    metadata = obj["metadata"]
    return "deletionTimestamp" in metadata and (obj["kind"] == "Namespace" or bool(metadata.get("finalizers")))


def _controller_obstacles(past: History, stored: Stored, standing: Standing) -> Iterator[Statement]:
    manager = outage(past, CONTROLLER_MANAGER)
    if (api := api_outage(past)) and api != manager:
        yield replace(api, text=f"{api.text} Meanwhile, the status is not updated.", depth=ROOT_CAUSE)
    if manager:
        text = f"{manager.text} Meanwhile, no controller reconciles anything, so the status can be out of date."
        yield Statement(text, manager.remedy, depth=ROOT_CAUSE, root=manager.root)
    elif (found := _delay(past, stored, CONTROLLER_MANAGER)) and _is_unreconciled(past, stored, standing):
        yield found


def _is_unreconciled(past: History, stored: Stored, standing: Standing) -> bool:
    """Whether a controller has not seen an object or its Pods as they are, or its requests have not succeeded."""
    if any(each.rule.startswith("admission.") for each in standing.blocking):
        return False
    is_new = standing.is_empty and stored.object["kind"] != "Service"  # Not every Service has a decision.
    if is_new or is_unobserved(stored.object) or any(each.is_attempt for each in standing.others):
        return True
    if any(each.rule.endswith((*FAILED_SYNC, ".expectations")) for each in (*standing.blocking, *standing.outdated)):
        return True
    if stored.object["kind"] not in ("Deployment", "ReplicaSet", "StatefulSet"):
        return False
    pods = [pod for pod in past.living_in("Pod", stored.namespace) if is_controlled_by(past, pod, stored)]
    ready = sum(is_active(pod.object) and is_ready(pod.object) for pod in pods)
    return ready != (field(stored.object, "status.readyReplicas") or 0)


def _delay(past: History, stored: Stored, process: str) -> Statement | None:
    """Reports the faults that delay a process, unless it has had no time to react to an object."""
    last = past.written(stored.revision) if past.faults else None
    if last is None or past.now_ns - last.time_ns < REACTION_NS:
        return None
    latencies = [each for each in past.active_faults.latencies(process) if _is_delayed_by(past, stored, each)]
    found = disturbance(past, process) or fault_statement(past, latencies)
    return found and replace(found, depth=ROOT_CAUSE)


def _is_delayed_by(past: History, stored: Stored, latency: Record) -> bool:
    """Whether a late watch still holds back a change to an object or to one that it controls. Any write can be slow."""
    if latency.fields["only"] == WRITES:
        return True
    kind = kind_of_plural(latency.fields["only"])
    owned = [each for each in past.living_in(kind, stored.namespace) if is_controlled_by(past, each, stored)]
    writes = (past.written(each.revision) for each in (stored, *owned) if each.object["kind"] == kind)
    since_ns = max(latency.time_ns, past.now_ns - round(amount_of(latency) * 1e9) + 1)
    return any(each is not None and each.time_ns >= since_ns for each in writes)


def _obstacles_of_attempts(past: History, standing: Standing) -> Iterator[Statement]:
    attempts = (each.decision for each in standing.others if each.is_attempt and each.decision)
    if CONTROLLER_MANAGER in map(process_of, attempts):
        yield from filter(None, [outage(past, CONTROLLER_MANAGER) or api_outage(past)])


def _addon_outages(past: History, stored: Stored, standing: Standing) -> Iterator[Statement]:
    faulty = {each.fields.get(end) for each in past.faults for end in ("name", "target")}
    for addon in _awaited_addons(stored, standing):
        if addon in faulty and (found := outage(past, addon)):
            yield replace(found, depth=ROOT_CAUSE)


def _awaited_addons(stored: Stored, standing: Standing) -> Iterator[str]:
    if stored.object["kind"] == "Ingress":
        yield "ingress"
    if any(pending_load_balancer(stored)):
        yield from ("metallb", "cloud-load-balancers")
    for record in (each.decision for each in standing.blocking if each.decision):
        driver = record.values.get("provisioner") or record.values.get("driver")
        if driver in STORAGE_ADDONS:
            yield STORAGE_ADDONS[driver]
        elif record.rule.id in METRICS_WAITS:
            yield from ("metrics-server", "custom-metrics")
        elif record.rule.id == "scheduler.insufficient-resources":
            yield "cluster-autoscaler"


def _skewed_clocks(past: History, stored: Stored, standing: Standing) -> Iterator[Statement]:
    """Reports the clocks that prolong a controller's wait: its own is behind, or that of a Pod's node is ahead."""
    faults = past.active_faults
    for wait in standing.blocking:
        if not any(word in wait.rule for word in WAITS_FOR_TIMESTAMP):
            continue
        skews = [each for each in faults.of("skew", CONTROLLER_MANAGER) if amount_of(each) < 0]
        pods = past.living("Pod", naming=stored.uid) if "min-ready" in wait.rule else []
        for node in (field(pod.object, "spec.nodeName") for pod in pods if is_controlled_by(past, pod, stored)):
            skews += [each for each in faults.of("skew", f"kubelet/{node}") if amount_of(each) > 0]
        if found := fault_statement(past, skews, "A controller waits longer than the spec requires."):
            yield replace(found, depth=ROOT_CAUSE)


def _node_obstacles(past: History, node: Stored) -> Iterator[Statement]:
    if (down := node_outage(past, node.name)) is None:
        return
    yield down
    if is_ready(node.object) and (found := outage(past, CONTROLLER_MANAGER)):
        effect = "Meanwhile, no controller marks the node as Ready=Unknown."
        yield Statement(effect if found.text in down.text else f"{found.text} {effect}", found.remedy)


def _pod_obstacles(past: History, pod: Stored, standing: Standing) -> Iterator[Statement]:
    spec = pod.object.get("spec") or {}
    node = spec.get("nodeName")
    if _is_finished(pod.object) or "deletionTimestamp" in pod.object["metadata"]:
        return  # A deleted Pod has a decision that waits for its node.
    is_explained = any(each.rule not in SCHEDULER_DELAYS for each in standing.blocking)
    if not node:
        found = api_outage(past)
        if spec.get("schedulerName") == "default-scheduler":
            delay = None if is_explained else _delay(past, pod, SCHEDULER)
            found = outage(past, SCHEDULER) or found or delay
        if found:
            yield replace(found, text=f"Pod {pod.name} is not being scheduled. {found.text}", is_cause=True)
        return
    if past.get("Node", node) is None and past.keys("Node"):  # A recording of one namespace has no Nodes at all.
        yield Statement(
            f"Pod {pod.name} is bound to Node {node}, which does not exist.", root=RootCause(f"Node {node}", NAME)
        )
    elif (down := node_outage(past, node)) and not any(f"Node {node}" in each.waits_for for each in standing.blocking):
        failed = "the control plane" if api_outage(past) else f"its node {node}"
        text = f"The status of Pod {pod.name} may be out of date, because {failed} has an outage."
        yield Statement(text, waits_for=(f"Node {node}",), root=down.root)
    elif not is_ready(pod.object) and not is_explained:
        kubelet = f"kubelet/{node}"
        is_unseen = not field(pod.object, "status.containerStatuses")
        delay = _delay(past, pod, kubelet) if is_unseen or past.active_faults.disturbances(kubelet) else None
        yield from filter(None, [api_outage(past) or delay])


def _is_finished(pod: Object) -> bool:
    return (pod.get("status") or {}).get("phase") in TERMINAL_PHASES


# -- specs ----------------------------------------------------------------------------------------------


def restrictions(past: History, stored: Stored, standing: Standing, waiting: Stored | None) -> Iterator[Statement]:
    """Yields what keeps Pods off a Node, or traffic from a Service. `waiting` is the object that waits for it."""
    if stored.object["kind"] == "Node":
        yield from _node_restrictions(stored, standing, waiting)
        yield from _exhausted_resources(past, stored)
    elif stored.object["kind"] == "Service":
        yield from pending_load_balancer(stored)


def fixed_node(stored: Stored, blockers: list[Statement]) -> Iterator[Statement]:
    """Reports a Pod template that names its node, unless the blockers of its Pods would apply on any node."""
    rules = [each.rule for each in blockers]
    if any(each.startswith("kubelet.") for each in rules) and not any(each.startswith(NODE_RULES) for each in rules):
        return
    if node := field(stored.object, "spec.template.spec.nodeName"):
        yield Statement(
            f"The Pod template of {stored.object['kind']} {stored.name} sets nodeName, which skips the scheduler: "
            f"every new Pod lands on {node}, whatever taints and free resources that node has.",
            "Remove nodeName from the Pod template. A nodeSelector or node affinity also selects a node, but lets the "
            "scheduler check it.",
            depth=ROOT_CAUSE,
        )


def _node_restrictions(node: Stored, standing: Standing, waiting: Stored | None) -> Iterator[Statement]:
    spec = node.object.get("spec") or {}
    if spec.get("unschedulable") and not any(each.rule == "node.no-schedule.cordoned" for each in standing.blocking):
        text = f"Node {node.name} is cordoned, so it gets no new Pods."
        yield Statement(text, f"`kubectl uncordon {node.name}` makes the node schedulable.")
    tolerations = _tolerations(waiting)
    taints = [
        taint_text(taint)
        for taint in node.view(Node).spec.taints
        if taint.effect != "PreferNoSchedule"
        and not taint.key.startswith("node.kubernetes.io/")
        and not any(tolerates(each, taint) for each in tolerations)
    ]
    if taints:
        yield Statement(
            f"Node {node.name} only accepts Pods that tolerate {join_names(taints)}.",
            f"Add a toleration to the Pods, or run `kubectl taint node {node.name} {taints[0]}-`.",
        )


def _tolerations(stored: Stored | None) -> Sequence[Toleration]:
    """The tolerations of a Pod, or of a workload's Pod template."""
    if stored is None:
        return ()
    path = "spec.tolerations" if stored.object["kind"] == "Pod" else "spec.template.spec.tolerations"
    return convert(field(stored.object, path) or (), list[Toleration])


@shared
def _exhausted_resources(past: History, node: Stored) -> Sequence[Statement]:
    return list(_find_exhausted_resources(past, node))


def _find_exhausted_resources(past: History, node: Stored) -> Iterator[Statement]:
    allocatable = (node.object.get("status") or {}).get("allocatable") or {}
    pods = [pod for pod in pods_on(past, node.name) if not _is_finished(pod.object)]
    for resource, style in (("cpu", DECIMAL_SI), ("memory", BINARY_SI)):
        total = milli(allocatable.get(resource, "0"))
        used = requested(pods, resource)
        if total and used >= ALMOST_FULL * total:
            amounts = f"{format_quantity(used, style)} of {format_quantity(total, style)}"
            yield Statement(
                f"The Pods on {node.name} request {amounts} allocatable {resource}. The scheduler only adds a Pod "
                "whose request fits into the rest, whatever the actual usage is.",
                f"Lower the {resource} requests, delete Pods, or add a node.",
            )
    if len(pods) >= value(allocatable.get("pods", "110")):
        yield Statement(f"Node {node.name} has reached its limit of {pluralize(len(pods), 'Pod')}.")


def requested(pods: list[Stored], resource: str) -> int:
    """The sum of the requests of some Pods as the scheduler counts them, in thousandths."""
    total = sum(pod_requests(pod.view(Pod).spec).get(resource, 0) for pod in pods)
    return total if resource == CPU else 1000 * total


def is_selected(service: Stored, stored: Stored) -> bool:
    """Whether a Service selects a Pod, or the Pods of a workload."""
    return selects(service.object, stored.namespace, pod_labels(stored.object))


def selected_pods(past: History, service: Stored) -> list[Stored]:
    """The Pods that match the selector of a Service."""
    labels = selector_of(service.object)
    return matching(past, "Pod", service.namespace, equality_selector(labels)) if labels else []


def pending_load_balancer(service: Stored) -> Iterator[Statement]:
    """Reports a Service of the type LoadBalancer that has no external IP."""
    has_address = field(service.object, "status.loadBalancer.ingress")
    if field(service.object, "spec.type") == "LoadBalancer" and not has_address:
        yield Statement(
            f"The external IP of Service {service.name} is pending, because no controller has assigned one. Kubernetes "
            "has no built-in load balancer; a cloud provider or an addon such as MetalLB provides it.",
            "If the cluster has no such controller, run `kubesim addons enable metallb`, or use a NodePort.",
        )
