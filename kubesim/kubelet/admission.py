"""Pod admission: the kubelet checks that a Pod bound to its node can run there.

The scheduler should never bind a Pod that does not fit, but a stale cache, a second scheduler or a manually set
`spec.nodeName` can. Such a Pod fails immediately and permanently, with a reason such as OutOfcpu, NodeAffinity,
NodePorts or TaintToleration. The kubelet checks only NoExecute taints.

Upstream: pkg/kubelet/lifecycle/predicate.go. Left out: device plugins, and preemption by critical Pods.
"""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase

from kubesim.api.scheduling import Amounts, amounts, compile_terms, is_extended, pod_requests, tolerates
from kubesim.api.stored import Object
from kubesim.api.views import Node, PodSpec
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_actions import is_sidecar
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime

CHECKED_FIRST = ("cpu", "memory", "ephemeral-storage")  # If several are insufficient, the first is reported.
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


class Admission:
    """Admits Pods, and tracks the resource requests and host ports of the Pods on the node."""

    def __init__(self, node: NodeConfig) -> None:
        self._allocatable = amounts(node.allocatable_resources())
        self._sysctls = (*SAFE_SYSCTLS, *node.configuration.allowed_unsafe_sysctls)
        self._reserved: dict[PodState, Amounts] = {}
        self._used: Amounts = {}
        self._node: Node | None = None

    def set_node(self, node: Node) -> None:
        """Stores the latest Node object, whose labels and taints admission checks."""
        self._node = node

    def admit(self, pod: PodState) -> tuple[str, str] | None:
        """Admits the Pod and reserves its requests, or returns the reason and message of its rejection."""
        if why := forbidden_sysctl(pod.stored.object["spec"], self._sysctls):
            return "SysctlForbidden", f"{REJECTED}forbidden sysctl: {why}"
        if (mismatch := check_pod_os(pod)) is not None:
            return mismatch[0], f"{REJECTED}Failed to admit pod as the {mismatch[1]}"
        present = len(self._reserved)
        pods_max = self._allocatable.get("pods")
        if pods_max is not None and present >= pods_max:
            reason, message = insufficient_resource("pods", 1, present, pods_max)
            return reason, f"{REJECTED}{message}"
        requests = pod_requests(pod.spec)
        for name in (*CHECKED_FIRST, *(each for each in requests if each not in CHECKED_FIRST)):
            if is_extended(name) and name not in self._allocatable:
                continue  # An extended resource that this node does not report may be a cluster-level resource.
            count = requests.get(name, 0)
            used = self._used.get(name, 0)
            capacity = self._allocatable.get(name, 0)
            if count and used + count > capacity:
                reason, message = insufficient_resource(name, count, used, capacity)
                return reason, f"{REJECTED}{message}"
        if (failed := self._failed_predicate(pod)) is not None:
            predicate, message = failed
            return predicate, f"{REJECTED}Predicate {predicate} failed: {message}"
        self.reserve(pod)
        return None

    def _failed_predicate(self, pod: PodState) -> tuple[str, str] | None:
        """The name and message of the first predicate that the Pod fails, if any."""
        if self._node is not None and not matches_node_affinity(pod.spec, self._node):
            return "NodeAffinity", "node(s) didn't match Pod's node affinity/selector"
        taken = [port for other in self._reserved for port in host_ports(other.spec)]
        if any(ports_conflict(port, other) for port in host_ports(pod.spec) for other in taken):
            return "NodePorts", "node(s) didn't have free ports for the requested pod ports"
        taints = self._node.spec.taints if self._node is not None else ()
        no_execute = [taint for taint in taints if taint.effect == NO_EXECUTE]
        if any(not any(tolerates(each, taint) for each in pod.spec.tolerations) for taint in no_execute):
            return "TaintToleration", "node(s) had taints that the pod didn't tolerate"
        return None

    def check_resize(self, pod: PodState, wanted: PodSpec) -> tuple[str, str] | None:
        """Returns None if the Pod's new CPU and memory requests fit on the node, or else a reason and message."""
        own = self._reserved.get(pod, {})
        requests = pod_requests(wanted)
        for name in ("cpu", "memory"):
            count = requests.get(name, 0)
            capacity = self._allocatable.get(name, 0)
            used = self._used.get(name, 0) - own.get(name, 0)
            if count > own.get(name, 0) and used + count > capacity:
                return insufficient_resource(name, count, used, capacity)
        return None

    def update_reservation(self, pod: PodState) -> None:
        """Replaces the reserved requests of a Pod after a resize."""
        self.release(pod)
        self.reserve(pod)

    def reserve(self, pod: PodState) -> None:
        """Reserves the Pod's requests without checking that they fit."""
        requests = self._reserved[pod] = pod_requests(pod.spec)
        for name, count in requests.items():
            self._used[name] = self._used.get(name, 0) + count

    def release(self, pod: PodState) -> None:
        """Frees what was reserved for the Pod."""
        for name, count in self._reserved.pop(pod, {}).items():
            self._used[name] -= count


def forbidden_sysctl(spec: Object, allowed: Sequence[str]) -> str:
    """Why one of the Pod's sysctls is forbidden, or "" if all are allowed."""
    for each in (spec.get("securityContext") or {}).get("sysctls") or ():
        name = each["name"].replace("/", ".")
        if not any(fnmatchcase(name, pattern) for pattern in allowed):
            return f'"{name}" not allowlisted'
    return ""


def check_app_armor(pod: PodState, runtime: ContainerRuntime) -> tuple[str, str] | None:
    """Rejects a Pod with a Localhost AppArmor profile if the node has no AppArmor, as on kind and minikube.

    Upstream also rejects RuntimeDefault. kubesim accepts it, because hardened manifests could not run otherwise.
    """
    spec = pod.stored.object["spec"]
    for each in (spec, *spec["containers"], *spec.get("initContainers", ())):
        profile = (each.get("securityContext") or {}).get("appArmorProfile")
        if profile and profile["type"] == "Localhost" and not runtime.has_app_armor:
            return "AppArmor", f"{REJECTED}Cannot enforce AppArmor: AppArmor is not enabled on the host"
    return None


def check_pod_os(pod: PodState) -> tuple[str, str] | None:
    """Rejects a Pod that is meant for an operating system other than Linux. The scheduler does not check this."""
    if (pod.stored.object["metadata"].get("labels") or {}).get(OS_LABEL, LINUX) != LINUX:
        return "PodOSSelectorNodeLabelDoesNotMatch", f"`{OS_LABEL}` label doesn't match node label"
    if pod.spec.os is not None and pod.spec.os.name != LINUX:
        return "PodOSNotSupported", "OS field doesn't match node OS"
    return None


def matches_node_affinity(spec: PodSpec, node: Node) -> bool:
    """Whether the node matches the Pod's nodeSelector and required node affinity."""
    if any(node.metadata.labels.get(name) != value for name, value in spec.node_selector.items()):
        return False
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    return required is None or compile_terms(required.node_selector_terms)(node)


def host_ports(spec: PodSpec) -> list[HostPort]:
    """The address, protocol and number of each of the Pod's host ports."""
    return [
        (port.host_ip or ANY_ADDRESS, port.protocol or "TCP", port.host_port)
        for container in (*spec.containers, *(each for each in spec.init_containers if is_sidecar(each)))
        for port in container.ports
        if port.host_port
    ]


def ports_conflict(port: HostPort, other: HostPort) -> bool:
    """Whether two host ports have the same protocol and number, on overlapping addresses."""
    return port[1:] == other[1:] and (port[0] == other[0] or ANY_ADDRESS in (port[0], other[0]))


def insufficient_resource(resource: str, requested: int, used: int, capacity: int) -> tuple[str, str]:
    """The reason and message of a rejection for lack of `resource`."""
    message = (
        f"Node didn't have enough resource: {resource}, requested: {requested}, used: {used}, capacity: {capacity}"
    )
    return f"OutOf{resource}", message
