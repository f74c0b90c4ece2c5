"""Node pressure: Pods that use much memory or disk space, and the properties of their eviction.

Such a Pod declares a constant usage, so the properties can add it up from the objects in etcd.
"""

from collections.abc import Iterable, Iterator

from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.kubelet import KubeletConfiguration
from kubesim.testing.whole_cluster.generators.clusters import choice
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.safety.kubelets import is_undisturbed
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.testing.whole_cluster.tenant.objects import (
    BEHAVIOR,
    Action,
    cluster_scoped,
    node_names,
    some,
    tenant_objects,
    tenant_pod,
)

MEMORY = "memory"
DISK = "ephemeral-storage"
CONDITIONS = {MEMORY: "MemoryPressure", DISK: "DiskPressure"}
BEHAVIOR_FIELDS = {MEMORY: "memory", DISK: "disk"}
SIZES = {MEMORY: ("1650Mi", "1650Mi", "1100Mi", "3300Mi"), DISK: ("28Gi", "28Gi", "19Gi", "56Gi")}
# The sum of these sizes at which a node is under pressure. The workloads use too little to change that.
PRESSURE_BYTES = {MEMORY: value("3300Mi"), DISK: value("56Gi")}
TRANSITION_SECONDS = 30
REPORT_SECONDS = 45  # From a kubelet's measurement until etcd has the result, including a Pod's grace period.
HARD = KubeletConfiguration(
    eviction_hard={"memory.available": "500Mi", "nodefs.available": "10%"},
    eviction_pressure_transition_period=TRANSITION_SECONDS,
)
SOFT = KubeletConfiguration(
    eviction_soft={"memory.available": "500Mi"},
    eviction_soft_grace_period={"memory.available": 20},
    eviction_max_pod_grace_period=5,
    eviction_pressure_transition_period=TRANSITION_SECONDS,
)
PRIORITY_CLASS = cluster_scoped("scheduling.k8s.io/v1", "PriorityClass", "batch", value=20)


@st.composite
def steps(draw: st.DrawFn, state: State) -> list[Action]:
    """Starts Pods that use one resource on one node. The last may arrive when the node is already under pressure."""
    resource = draw(choice(MEMORY, MEMORY, DISK))
    pods = consumers(resource, draw(node_names(state)))
    return [*draw(some(pods, 1, 2, 2, 3)), draw(choice(0.0, 15.0)), *draw(some(pods, 0, 1))]


@st.composite
def consumers(draw: st.DrawFn, resource: str, node: str) -> Action:
    """A Pod that uses more or less than it requests. It may also exceed its limit for disk space."""
    choices: list[Object] = [{}, {"requests": {resource: "100Mi"}}]
    choices.append({"requests": {MEMORY: "1700Mi"}} if resource == MEMORY else {"limits": {DISK: "20Gi"}})
    spec = draw(choice({}, {}, {"priorityClassName": "batch"}))
    behavior = {BEHAVIOR_FIELDS[resource]: draw(choice(*SIZES[resource]))}
    main = {"resources": draw(choice(*choices))}
    return tenant_pod("consumer", main, behavior, nodeName=node, restartPolicy="Never", **spec)


def declared_usage(pod: ApiObject, resource: str) -> int:
    """The bytes that a Pod's behavior declares."""
    behavior = json_codec.loads(pod.annotations.get(BEHAVIOR, "{}").encode())
    return value(behavior.get(BEHAVIOR_FIELDS[resource], 0))


def amount(pod: ApiObject, kind: str, resource: str) -> int:
    """The bytes in the `requests` or `limits` of a Pod's main container."""
    return value(field(pod.spec["containers"][0], f"resources.{kind}.{resource}") or 0)


def is_running(pod: ApiObject | None) -> bool:
    """Whether a Pod is active, and its containers run."""
    return pod is not None and pod.is_active and pod.status["phase"] == "Running"


def fills_node(pods: Iterable[ApiObject], node: str, resource: str) -> bool:
    """Whether the Pods that are on a node put it under pressure."""
    usages = {pod.uid: declared_usage(pod, resource) for pod in dict.fromkeys(pods) if pod.node == node}
    return sum(usages.values()) >= PRESSURE_BYTES[resource]


def was_filled(write: Write, node: str, resource: str, seconds: float) -> bool:
    """Whether a kubelet can have measured pressure in the last seconds."""
    states = write.history.since(write.after.seconds - seconds)
    pods = (pod for state in states for pod in tenant_objects(state, "Pod") if not pod.is_finished)
    return fills_node(pods, node, resource)


def is_prompt(write: Write, node: str) -> bool:
    """Whether a node's reports have reached etcd without a delay."""
    earlier = write.after.seconds - REPORT_SECONDS - TRANSITION_SECONDS
    faults = write.history.faults
    is_reliable = write.is_reliable and faults.is_reliable(earlier)
    return is_reliable and not any(fault.affects(node) for fault in faults.faults)


def conditions(write: Write) -> Iterator[str]:
    """A node reports pressure only if its Pods use too much, and then for at least the transition period."""
    node = write.new
    if node.kind != "Node" or write.old is None or not is_prompt(write, node.name):
        return
    for resource, name in CONDITIONS.items():
        if node.has(name) and not write.old.has(name):
            if not was_filled(write, node.name, resource, REPORT_SECONDS):
                yield f"{node} has {name}, although its Pods use too little"
        elif write.old.has(name) and not node.has(name):
            earlier = write.history.since(write.after.seconds - TRANSITION_SECONDS + 1)[0].version_of(node)
            if earlier and not earlier.has(name):
                yield f"{node} had {name} for less than the transition period"


def evictions(write: Write) -> Iterator[str]:
    """A kubelet evicts a Pod only for its limit or under pressure, and then not before a Pod that ranks earlier."""
    pod = write.new
    if pod.kind != "Pod" or write.old is None or write.old.is_finished or pod.status.get("reason") != "Evicted":
        return
    if not pod.is_finished or not write.is_reliable or not is_undisturbed(write) or not is_prompt(write, pod.node):
        return
    message = pod.status["message"]
    if message.startswith("Pod was rejected"):
        seconds = REPORT_SECONDS + TRANSITION_SECONDS
        causes = [each for each, name in CONDITIONS.items() if name in message]
        if not any(was_filled(write, pod.node, each, seconds) for each in causes):
            yield f"{pod} was rejected by a node without pressure"
        if causes == [MEMORY] and pod.status["qosClass"] != "BestEffort":
            yield f"{pod} was rejected for MemoryPressure, although it is {pod.status['qosClass']}"
    elif resource := next((each for each in CONDITIONS if f"low on resource: {each}" in message), None):
        if not was_filled(write, pod.node, resource, REPORT_SECONDS):
            yield f"{pod} was evicted from a node that has enough {resource}"
        yield from (f"{pod} was evicted before {each}" for each in ranked_earlier(write, resource))
    elif not exceeds_limit(pod):
        yield f"{pod} was evicted within its limit: {message}"


def ranked_earlier(write: Write, resource: str) -> list[ApiObject]:
    """The Pods that still run, although they had to be evicted before the Pod of a write."""
    assert write.old is not None
    if not write.old.status.get("podIP"):
        return []  # A Pod without a sandbox has no statistics, and is evicted first.
    rivals = (pod for pod in tenant_objects(write.after, "Pod") if pod.node == write.new.node and is_running(pod))
    earlier = (pod for pod in rivals if rank(pod, resource) < rank(write.new, resource))
    before = write.history.since(write.after.seconds - measured_seconds_max(write.new))[0]
    return [pod for pod in earlier if declared_usage(pod, resource) and is_running(before.version_of(pod))]


def measured_seconds_max(victim: ApiObject) -> float:
    """The longest time from the ranking until the victim has stopped. Only a consumer stops at once."""
    return 1 if BEHAVIOR in victim.annotations else REPORT_SECONDS


def rank(pod: ApiObject, resource: str) -> tuple[bool, int, int]:
    """Pods above their request come first, then those with a lower priority, then those furthest above it."""
    used = declared_usage(pod, resource) or (1 if resource == MEMORY else 0)
    unused = amount(pod, "requests", resource) - used
    return unused >= 0, pod.spec["priority"], unused


def exceeds_limit(pod: ApiObject) -> bool:
    """Whether a Pod uses more disk space than its limit."""
    return 0 < amount(pod, "limits", DISK) < declared_usage(pod, DISK)


def relief(situation: Situation) -> Iterator[str]:
    """A working node evicts Pods until it has enough, and then no longer reports pressure."""
    pods = [pod for pod in tenant_objects(situation.state, "Pod") if is_running(pod)]
    for node in situation.state.all("Node"):
        if node.name in situation.lost_nodes:
            continue
        for resource, name in CONDITIONS.items():
            if fills_node(pods, node.name, resource):
                yield f"{node} runs Pods that use too much {resource}"
            elif node.has(name):
                yield f"{node} still has {name}"
        yield from (f"{pod} exceeds its limit" for pod in pods if pod.node == node.name and exceeds_limit(pod))
