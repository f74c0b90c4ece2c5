"""Fits a scenario to the nodes of a real cluster, and builds the simulated cluster that it is compared with.

The simulated side gets the real side's nodes: their number, their taints, and the resources that other Pods leave free.
A scenario that fills its nodes states how much CPU must be free. Placeholder Pods then reserve the surplus of large
nodes, and on small nodes the scenario's CPU requests are scaled down.
"""

from collections.abc import Collection, Sequence

import msgspec

from kubesim.api.conditions import is_ready
from kubesim.api.masking import masked_command
from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import milli, value
from kubesim.api.quota.amounts import pod_requests, texts
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.node_repair import node_before
from kubesim.runtime import HOLLOW_VERSION
from kubesim.scenario import Loaded
from kubesim.scenario.setup.boot_addons import ADDONS_SECONDS
from kubesim.scenario.spec.schema import NodeSpec, Spec
from kubesim.sim.clock import VIRTUAL_EPOCH

BOOT_SECONDS = 10  # Of a simulated cluster.
RUNTIMES = ("containerd", "docker", "cri-o")
TOPOLOGY = "topology.kubernetes.io/"
CONTROL_PLANE_LABELS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")
CONTROL_PLANE_TAINT = {"key": CONTROL_PLANE_LABELS[0], "effect": "NoSchedule"}  # As kubeadm sets it.
NO_ACTION: Object = {"fault": None, "etcd": None, "registry": []}  # The defaults of these fields of a step.


class RealNode(msgspec.Struct, frozen=True):
    """A node of the real cluster, with the resources that its Pods have not requested."""

    object: Object
    free_milli_cpu: int
    free_memory_bytes: int
    free_pods: int

    @property
    def name(self) -> str:
        """The node's name in the real cluster."""
        return str(self.object["metadata"]["name"])

    @property
    def is_available(self) -> bool:
        """Whether the node is Ready and not cordoned."""
        return is_ready(self.object) and not field(self.object, "spec.unschedulable")

    @property
    def is_schedulable(self) -> bool:
        """Whether a Pod without tolerations can be scheduled on the node."""
        taints = node_before(self.object).taints
        return self.is_available and all(taint["effect"] == "PreferNoSchedule" for taint in taints)

    @property
    def runtime_version(self) -> str:
        """`containerd://1.7.27`."""
        return str(field(self.object, "status.nodeInfo.containerRuntimeVersion") or "")


class CpuFit(msgspec.Struct, frozen=True):
    """How a scenario that fills its nodes gets the free CPU that it expects. Nodes have their real names."""

    percent: int = 100  # The scenario's CPU requests are scaled to this percentage.
    free_milli_cpu: dict[str, int] = {}  # What the scenario may request on each node, before scaling.
    reserved_milli_cpu: dict[str, int] = {}  # What a placeholder Pod requests on each node.


def real_nodes(nodes: Sequence[Object], pods: Sequence[Object]) -> list[RealNode]:
    """Subtracts the requests of the running Pods from each node's allocatable resources."""
    running: dict[str, list[dict[str, str]]] = {}
    for pod in pods:
        if field(pod, "status.phase") not in ("Succeeded", "Failed"):
            running.setdefault(pod["spec"].get("nodeName", ""), []).append(texts(pod_requests(pod)))
    found = []
    for node in nodes:
        requests = running.get(node["metadata"]["name"], [])
        allocatable = field(node, "status.allocatable") or {}
        cpu = milli(allocatable.get("cpu", 0)) - sum(milli(each.get("cpu", 0)) for each in requests)
        memory = value(allocatable.get("memory", 0)) - sum(value(each.get("memory", 0)) for each in requests)
        slots = value(allocatable.get("pods", 0)) - len(requests)
        found.append(RealNode(node, max(0, cpu), max(0, memory), max(0, slots)))
    return found


def is_control_plane(node: Object) -> bool:
    """Whether a node runs the control plane."""
    labels = node["metadata"].get("labels") or {}
    return any(label in labels for label in CONTROL_PLANE_LABELS)


def with_control_plane_taint(node: RealNode) -> RealNode:
    """The node as it is while the scenario's Pods are kept away from the control plane."""
    if not (is_control_plane(node.object) and node.is_schedulable):
        return node
    taints = [*(field(node.object, "spec.taints") or ()), CONTROL_PLANE_TAINT]
    return msgspec.structs.replace(node, object=with_fields(node.object, {"taints": taints}, "spec"))


def node_map(
    scenario: list[str], cluster: list[Object], faulted: Collection[str] = (), named: Collection[str] = ()
) -> dict[str, str]:
    """Maps scenario nodes to cluster nodes: by equal names if possible, otherwise in order, workers first.

    If there are too few nodes, the `named` ones are kept. A `faulted` node is never mapped to a control-plane node.
    """
    workers = sorted(node["metadata"]["name"] for node in cluster if not is_control_plane(node))
    present = workers + sorted(node["metadata"]["name"] for node in cluster if is_control_plane(node))
    if set(scenario) <= set(present) and set(faulted) <= set(workers):
        return {name: name for name in scenario}
    with_worker = [name for name in scenario if name in faulted][: len(workers)]
    others = sorted((name for name in scenario if name not in faulted), key=lambda name: name not in named)
    by_priority = [*with_worker, *others][: len(present)]
    on_workers = sorted(by_priority[: len(workers)], key=scenario.index)
    return dict(zip([*on_workers, *by_priority[len(workers) :]], present, strict=False))


def fit_cpu(total_milli_cpu: int, nodes: Sequence[RealNode], used: Collection[str]) -> CpuFit:
    """Divides a scenario's CPU evenly among the nodes that it uses. The other nodes are reserved completely."""
    share = total_milli_cpu // len(used)
    percent = min(100, *(node.free_milli_cpu * 100 // max(share, 1) for node in nodes if node.name in used))
    free = {node.name: share if node.name in used else 0 for node in nodes}
    reserved = {node.name: node.free_milli_cpu - free[node.name] * percent // 100 for node in nodes}
    return CpuFit(percent, free, {name: amount for name, amount in reserved.items() if amount > 0})


def node_spec(node: RealNode, name: str, cpu: CpuFit, images: Sequence[str]) -> Object:
    """Describes a real node as a node of a scenario file."""
    capacity = field(node.object, "status.capacity") or {}
    before = node_before(node.object)
    runtime = node.runtime_version.partition(":")[0]
    free_milli_cpu = cpu.free_milli_cpu.get(node.name, node.free_milli_cpu)
    return {
        "name": simulated_name(name),
        "cpu": f"{max(milli(capacity.get('cpu', 0)), free_milli_cpu)}m",
        "memory": capacity.get("memory", "0"),
        "pods": max(1, value(capacity.get("pods", 0))),
        "allocatable": {"cpu": f"{free_milli_cpu}m", "memory": node.free_memory_bytes, "pods": node.free_pods},
        "labels": {key: label for key, label in before.labels.items() if key.startswith(TOPOLOGY)},
        "taints": [{key: taint.get(key, "") for key in ("key", "value", "effect")} for taint in before.taints],
        "runtime": runtime if runtime in RUNTIMES else None,
        "images": list(images),
    }


def simulated_name(node: str) -> str:
    """A real node's name in a simulated cluster, where `control-plane` is reserved for the control plane's host."""
    return "control-plane-node" if node == "control-plane" else node


def are_hollow(nodes: Sequence[RealNode]) -> bool:
    """Whether all nodes are kubemark's hollow nodes, which run no containers."""
    return {node.runtime_version for node in nodes} == {HOLLOW_VERSION}


def run_real_containers(nodes: Sequence[RealNode]) -> bool:
    """Whether the nodes are neither hollow nor simulated. kubesim's kubelet reports its name as its machine ID."""
    return not are_hollow(nodes) and all(field(each.object, "status.nodeInfo.machineID") != each.name for each in nodes)


def seconds_until_start(spec: Spec, unix_seconds: float) -> float:
    """The wait until the time of day is that of a simulated run's start, apart from whole `replay.clockPeriod`s."""
    if not spec.replay.clock_period:
        return 0.0
    simulated_start = VIRTUAL_EPOCH.timestamp() + BOOT_SECONDS
    if spec.cluster.addons:
        simulated_start += ADDONS_SECONDS
    return (simulated_start - unix_seconds) % spec.replay.clock_period


def without_skipped_commands(loaded: Loaded, more: Collection[str] = ()) -> Loaded:
    """The scenario without the commands of `replay.skipCommands` and of `more`, which are masked."""
    spec = loaded.scenario.spec
    lines = (line for step in spec.steps for line in step.kubectl)
    skipped = {*spec.replay.skip_commands, *more, *(line for line in lines if masked_command(line) in more)}
    steps = [
        step.model_copy(update={"kubectl": [line for line in step.kubectl if line not in skipped]})
        for step in spec.steps
    ]
    return with_spec(loaded, steps=steps)


def without_skipped(loaded: Loaded, replay: Object) -> Loaded:
    """The scenario without the commands and other actions that the replay with this description skips."""
    loaded = without_skipped_commands(loaded, replay.get("skippedCommands", ()))
    skipped = replay.get("skippedActions", {})
    steps = [
        step.model_copy(update={name: NO_ACTION[name] for name in skipped.get(str(number), ())})
        for number, step in enumerate(loaded.scenario.spec.steps)
    ]
    return with_spec(loaded, steps=steps)


def with_spec(loaded: Loaded, **fields: object) -> Loaded:
    """The scenario with other values for some fields of its spec."""
    spec = loaded.scenario.spec.model_copy(update=fields)
    return loaded._replace(scenario=loaded.scenario.model_copy(update={"spec": spec}))


def simulated_counterpart(loaded: Loaded, replay: Object) -> Loaded:
    """The scenario on the cluster that `replay` describes, which is that entry of a real recording's first line."""
    spec = without_skipped(loaded, replay).scenario.spec
    changes: Object = {"behavior": "hollow"} if replay.get("hollow") else {}
    if replay.get("nodes"):
        written = spec.cluster.nodes if isinstance(spec.cluster.nodes, list) else []
        kubelets = {
            node.name: {"staticPods": node.kubelet.static_pods}
            for node in written
            if node.kubelet and node.kubelet.static_pods
        }
        nodes = [{**node, "kubelet": kubelets.get(node["name"])} for node in replay["nodes"]]
        changes["nodes"] = [NodeSpec.model_validate(node) for node in nodes]
    # A replay skips `packet` steps, and only its recording shows when it has sent its traffic.
    steps = [step.model_copy(update={"packet": None}) for step in spec.steps]
    return with_spec(loaded, cluster=spec.cluster.model_copy(update=changes), steps=steps, traffic=[])
