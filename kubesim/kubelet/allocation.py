"""What a node has promised to its Pods: whether one may run here, and whether a running one gets other resources.

The scheduler should never bind a Pod that does not fit, but a stale cache, a second scheduler or a spec.nodeName
written by hand can. Such a Pod fails at once and for good, e.g. with reason OutOfcpu, NodeAffinity, NodePorts or
TaintToleration (of taints a kubelet heeds only NoExecute).

A resize beyond what is free now is Deferred and tried again whenever another Pod goes or shrinks. (More than a node
could ever give is refused by the apiserver; Infeasible is only for nodes with static CPU or memory managers.) Until
then the Pod keeps what it has: `spec` is what is wanted, the status what is allocated. A container is restarted only
for a resource whose resizePolicy says RestartContainer. The condition PodResizeInProgress is there until the containers
have what was allocated; a memory limit below what is used now has to wait for that to fall.

Upstream: pkg/kubelet/lifecycle/predicate.go, pkg/kubelet/allocation/allocation_manager.go,
pkg/kubelet/events/resize.go, validateMemoryResizeAction in pkg/kubelet/kuberuntime/kuberuntime_manager.go. Left out:
device plugins, critical Pods that evict others.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any

import msgspec
import orjson

from kubesim.api.quantity import value
from kubesim.api.scheduling import Amounts, amounts, compile_terms, is_extended, pod_requests, tolerates
from kubesim.api.stored import Object
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import Node, PodSpec
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_actions import is_sidecar, resized
from kubesim.kubelet.pod_state import PodEvents, PodState, allocated_status, limits_of, pod_level_limits
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container

RESIZABLE = ("cpu", "memory")
DEFERRED = "Deferred"
ERROR = "Error"
RESIZE_SECONDS = 0.1  # Until the cgroups are written and read again.
RETRY_NS = 10_000_000_000
FIRST = ("cpu", "memory", "ephemeral-storage")  # Of several that lack the first one is named.
HostPort = tuple[str, str, int]
ANY_ADDRESS = "0.0.0.0"
NO_EXECUTE = "NoExecute"
SAFE_SYSCTLS = (
    "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
    "net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_*", "net.ipv4.tcp_[rw]mem", "net.ipv4.tcp_syncookies",
)  # fmt: skip
OS_LABEL = "kubernetes.io/os"
LINUX = "linux"
REJECTED = "Pod was rejected: "


class Resizer:
    """Decides about the resizes of one node's Pods, and carries them out."""

    def __init__(self, runtime: ContainerRuntime, admission: Admission, events: PodEvents) -> None:
        self._runtime = runtime
        self._admission = admission
        self._events = events

    def consider(self, pod: PodState, before: PodSpec) -> None:
        """The Pod's object has another specification than `before`."""
        wanted = pod.spec
        if self._runtime.is_hollow or not differs(before, wanted):
            pod.wanted = None
            pod.resize = None
            return
        lack = self._admission.why_not(pod, wanted)
        if lack is None:
            self._allocate(pod, wanted)
            return
        pod.spec = keeping(before, wanted)
        pod.wanted = wanted
        reason, message = lack
        if pod.resize != (DEFERRED, message):
            pod.resize = (DEFERRED, message)
            self._events.warning(pod, "", "ResizeDeferred", self._words(pod, wanted, f"Pod resize {reason}", message))

    def retry(self, pods: Iterable[PodState]) -> list[PodState]:
        """Retries deferred resizes; returns the Pods whose resize was allocated."""
        found = []
        for pod in pods:
            if pod.wanted is not None and self._admission.why_not(pod, pod.wanted) is None:
                self._allocate(pod, pod.wanted)
                found.append(pod)
        return found

    def _allocate(self, pod: PodState, wanted: PodSpec) -> None:
        pod.spec = wanted
        pod.wanted = None
        pod.resize = None
        pod.progress = ("", "")
        self._admission.change(pod)
        self._events.normal(pod, "", "ResizeStarted", self._words(pod, wanted, "Pod resize started"))

    async def actuate(self, pod: PodState) -> int:
        """Gives the containers what was allocated; in how many nanoseconds to try again if that cannot be, else 0."""
        await asyncio.sleep(RESIZE_SECONDS)
        specs = {each.name: each for each in (*pod.spec.containers, *pod.spec.init_containers)}
        running = [each for each in self._runtime.pod_status(pod.uid).running() if each.name in specs]
        if error := self._below_usage(pod.spec, running):
            if pod.progress != (ERROR, error):
                pod.progress = (ERROR, error)
                self._events.warning(pod, "", "ResizeError", self._words(pod, pod.spec, "Pod resize error", error))
            return RETRY_NS
        for container in running:
            spec = specs[container.name]
            if container.spec is not None and not resized(container.spec, spec):
                self._runtime.update_container_resources(container, spec, pod_level_limits(pod.spec))
        pod.progress = None
        self._events.normal(pod, "", "ResizeCompleted", self._words(pod, pod.spec, "Pod resize completed"))
        return 0

    def _below_usage(self, spec: PodSpec, running: Sequence[Container]) -> str:
        """Why a lower memory limit cannot be set now; "" if it can."""
        used = {each.name: self._runtime.container_stats(each).memory_bytes for each in running}
        total = sum(used.values())
        errors = []
        wanted = {each.name: _memory(limits_of(spec, each)) for each in (*spec.containers, *spec.init_containers)}
        lower = [each for each in running if _is_lower(wanted[each.name], each.limit("memory"))]
        whole = _memory(allocated_status(spec)["resources"].get("limits", {}))
        if lower and whole is not None and total >= whole:
            errors.append(f"attempting to set pod memory limit ({whole}) below current usage ({total})")
        errors += [
            f'attempting to set container "{each.name}" memory limit ({limit}) below current usage ({total})'
            for each in lower
            if (limit := wanted[each.name]) is not None and used[each.name] >= limit
        ]
        words = errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]"
        return f"cannot decrease memory limits: {words}" if errors else ""

    def _words(self, pod: PodState, spec: PodSpec, begin: str, error: str = "") -> str:
        said: dict[str, Any] = {}
        if spec.init_containers:
            said["initContainers"] = [_allocation(each) for each in spec.init_containers]
        said["containers"] = [_allocation(each) for each in spec.containers]
        said["generation"] = pod.generation
        if error:
            said["error"] = error
        return f"{begin}: {orjson.dumps(said).decode()}"


def _memory(limits: Mapping[str, str | float]) -> int | None:
    return value(limits["memory"]) if "memory" in limits else None


def _is_lower(new: int | None, old: int | None) -> bool:
    return new is not None and (old is None or new < old)


def _allocation(container: ContainerSpec) -> dict[str, Any]:
    resources = container.resources
    parts = () if resources is None else (("limits", resources.limits), ("requests", resources.requests))
    return {"name": container.name, "resources": {name: values for name, values in parts if values}}


def differs(old: PodSpec, new: PodSpec) -> bool:
    """Whether cpu or memory of a container or of the Pod as a whole changed."""
    if old.resources != new.resources:
        return True
    pairs = zip((*old.containers, *old.init_containers), (*new.containers, *new.init_containers), strict=False)
    return any(changed(before, after) for before, after in pairs)


def changed(before: ContainerSpec, after: ContainerSpec) -> list[str]:
    """Which of cpu and memory are other ones."""
    return [name for name in RESIZABLE if _amounts(before, name) != _amounts(after, name)]


def _amounts(container: ContainerSpec, name: str) -> Sequence[str | float | None]:
    resources = container.resources
    if resources is None:
        return (None, None)
    return (resources.requests.get(name), resources.limits.get(name))


def keeping(old: PodSpec, new: PodSpec) -> PodSpec:
    """The new specification with the old resources."""

    def kept(before: Sequence[ContainerSpec], after: Sequence[ContainerSpec]) -> tuple[ContainerSpec, ...]:
        known = {each.name: each.resources for each in before}
        return tuple(msgspec.structs.replace(each, resources=known.get(each.name, each.resources)) for each in after)

    return msgspec.structs.replace(
        new,
        resources=old.resources,
        containers=kept(old.containers, new.containers),
        init_containers=kept(old.init_containers, new.init_containers),
    )


class Admission:
    """Adds up the resource requests and host ports of the Pods on a node."""

    def __init__(self, node: NodeConfig) -> None:
        self._allocatable = amounts(node.allocatable_resources())
        self._sysctls = (*SAFE_SYSCTLS, *node.configuration.allowed_unsafe_sysctls)
        self._reserved: dict[PodState, Amounts] = {}
        self._used: Amounts = {}
        self._node: Node | None = None

    def see(self, node: Node) -> None:
        """The Node as the apiserver has it now: its labels and taints count."""
        self._node = node

    def admit(self, pod: PodState) -> tuple[str, str] | None:
        """Reserves the Pod's requests and returns None if it fits; else reason and message of its failure."""
        if why := forbidden_sysctl(pod.stored.object["spec"], self._sysctls):
            return "SysctlForbidden", f"{REJECTED}forbidden sysctl: {why}"
        if (foreign := other_system(pod)) is not None:
            return foreign[0], f"{REJECTED}Failed to admit pod as the {foreign[1]}"
        present = len(self._reserved)
        pods_max = self._allocatable.get("pods")
        if pods_max is not None and present >= pods_max:
            reason, message = lack_of("pods", 1, present, pods_max)
            return reason, f"{REJECTED}{message}"
        asked = pod_requests(pod.spec)
        for name in (*FIRST, *(each for each in asked if each not in FIRST)):
            if is_extended(name) and name not in self._allocatable:
                continue  # An extended resource that no node reports may belong to the cluster as a whole.
            count = asked.get(name, 0)
            used = self._used.get(name, 0)
            capacity = self._allocatable.get(name, 0)
            if count and used + count > capacity:
                reason, message = lack_of(name, count, used, capacity)
                return reason, f"{REJECTED}{message}"
        if (failed := self._unsuited(pod)) is not None:
            predicate, words = failed
            return predicate, f"{REJECTED}Predicate {predicate} failed: {words}"
        self.reserve(pod)
        return None

    def _unsuited(self, pod: PodState) -> tuple[str, str] | None:
        """The first predicate that does not hold, and what it says."""
        if self._node is not None and not wants(pod.spec, self._node):
            return "NodeAffinity", "node(s) didn't match Pod's node affinity/selector"
        taken = [port for other in self._reserved for port in host_ports(other.spec)]
        if any(collide(port, other) for port in host_ports(pod.spec) for other in taken):
            return "NodePorts", "node(s) didn't have free ports for the requested pod ports"
        taints = self._node.spec.taints if self._node is not None else ()
        driving = [taint for taint in taints if taint.effect == NO_EXECUTE]
        if any(not any(tolerates(each, taint) for each in pod.spec.tolerations) for taint in driving):
            return "TaintToleration", "node(s) had taints that the pod didn't tolerate"
        return None

    def why_not(self, pod: PodState, wanted: PodSpec) -> tuple[str, str] | None:
        """None if a Pod that is here can have what `wanted` asks of cpu and memory; else reason and message."""
        own = self._reserved.get(pod, {})
        asked = pod_requests(wanted)
        for name in ("cpu", "memory"):
            count = asked.get(name, 0)
            capacity = self._allocatable.get(name, 0)
            used = self._used.get(name, 0) - own.get(name, 0)
            if count > own.get(name, 0) and used + count > capacity:
                return lack_of(name, count, used, capacity)
        return None

    def change(self, pod: PodState) -> None:
        """Replaces the reserved requests of a Pod after a resize."""
        self.release(pod)
        self.reserve(pod)

    def reserve(self, pod: PodState) -> None:
        """Counts a Pod that is here, whether it fits or not."""
        asked = self._reserved[pod] = pod_requests(pod.spec)
        for name, count in asked.items():
            self._used[name] = self._used.get(name, 0) + count

    def release(self, pod: PodState) -> None:
        """Frees what was reserved for the Pod."""
        for name, count in self._reserved.pop(pod, {}).items():
            self._used[name] -= count


def forbidden_sysctl(spec: Object, allowed: Sequence[str]) -> str:
    """Why a Pod may not have a setting of the kernel that it asks for; "" if it may have all."""
    for each in (spec.get("securityContext") or {}).get("sysctls") or ():
        name = each["name"].replace("/", ".")
        if not any(fnmatchcase(name, pattern) for pattern in allowed):
            return f'"{name}" not allowlisted'
    return ""


def without_app_armor(pod: PodState, runtime: ContainerRuntime) -> tuple[str, str] | None:
    """Rejects a Pod that names an AppArmor profile, unless the machine has profiles: as on kind and minikube.

    Upstream also rejects RuntimeDefault; hardened manifests would then run nowhere.
    """
    spec = pod.stored.object["spec"]
    for each in (spec, *spec["containers"], *spec.get("initContainers", ())):
        profile = (each.get("securityContext") or {}).get("appArmorProfile")
        if profile and profile["type"] == "Localhost" and not runtime.has_app_armor:
            return "AppArmor", f"{REJECTED}Cannot enforce AppArmor: AppArmor is not enabled on the host"
    return None


def other_system(pod: PodState) -> tuple[str, str] | None:
    """The reason and the cause if a Pod is meant for another system than Linux. The scheduler heeds neither."""
    if (pod.stored.object["metadata"].get("labels") or {}).get(OS_LABEL, LINUX) != LINUX:
        return "PodOSSelectorNodeLabelDoesNotMatch", f"`{OS_LABEL}` label doesn't match node label"
    if pod.spec.os is not None and pod.spec.os.name != LINUX:
        return "PodOSNotSupported", "OS field doesn't match node OS"
    return None


def wants(spec: PodSpec, node: Node) -> bool:
    """Whether the Pod's node selector and its required node affinity hold for a node."""
    if any(node.metadata.labels.get(name) != value for name, value in spec.node_selector.items()):
        return False
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    return required is None or compile_terms(required.node_selector_terms)(node)


def host_ports(spec: PodSpec) -> list[HostPort]:
    """Address, protocol and number of the ports of the machine that a Pod takes."""
    return [
        (port.host_ip or ANY_ADDRESS, port.protocol or "TCP", port.host_port)
        for container in (*spec.containers, *(each for each in spec.init_containers if is_sidecar(each)))
        for port in container.ports
        if port.host_port
    ]


def collide(port: HostPort, other: HostPort) -> bool:
    """Whether two Pods cannot have both: the same number of one protocol, on one address or on all."""
    return port[1:] == other[1:] and (port[0] == other[0] or ANY_ADDRESS in (port[0], other[0]))


def lack_of(resource: str, requested: int, used: int, capacity: int) -> tuple[str, str]:
    """Reason and message for too little of `resource`."""
    words = f"Node didn't have enough resource: {resource}, requested: {requested}, used: {used}, capacity: {capacity}"
    return f"OutOf{resource}", words
