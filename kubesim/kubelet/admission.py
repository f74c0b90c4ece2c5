"""Pod admission: the kubelet checks that a Pod bound to its node can run there.

The scheduler should never bind a Pod that does not fit, but a stale cache, a second scheduler or a manually set
`spec.nodeName` can. Such a Pod fails immediately and permanently, with a reason such as OutOfcpu, NodeAffinity,
NodePorts or TaintToleration. The kubelet checks only NoExecute taints.

Upstream: pkg/kubelet/lifecycle/predicate.go. Left out: device plugins, preemption by critical Pods, and checking the
static Pods that exist at startup against the node's labels. A restarted kubelet admits Pods by name instead of by age.
The shutdown and AppArmor checks run early instead of last, which changes the reason if several checks fail.
"""

from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import Any

from kubesim.api.quantity import BINARY_SI, DECIMAL_SI, format_quantity, value
from kubesim.api.scheduling import Amounts, amounts, compile_terms, is_extended, pod_requests, tolerates
from kubesim.api.stored import Object
from kubesim.api.views import Node, PodSpec
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_actions import is_sidecar
from kubesim.kubelet.pod_state import PodState, Rejection
from kubesim.runtime import ContainerRuntime
from kubesim.sim import Effect, Rule

CHECKED_FIRST = ("cpu", "memory", "ephemeral-storage")  # If several are insufficient, the first is reported.
HostPort = tuple[str, str, int]
ANY_ADDRESS = "0.0.0.0"
NO_EXECUTE = "NoExecute"
SAFE_SYSCTLS = (
    "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
    "net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time",
    "net.ipv4.tcp_rmem", "net.ipv4.tcp_wmem", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_notsent_lowat",
    "net.ipv4.tcp_slow_start_after_idle",
)  # fmt: skip
OS_LABEL = "kubernetes.io/os"
LINUX = "linux"
REJECTED = "Pod was rejected: "


class Admission:
    """Admits Pods, and tracks the resource requests and host ports of the Pods on the node."""

    def __init__(self, node: NodeConfig) -> None:
        self._name = node.name
        self._allocatable = amounts(node.allocatable_resources())
        self._sysctls = (*SAFE_SYSCTLS, *map(normalize_sysctl, node.configuration.allowed_unsafe_sysctls))
        self._reserved: dict[PodState, Amounts] = {}
        self._used: Amounts = {}
        self._node: Node | None = None

    def set_node(self, node: Node) -> None:
        """Stores the latest Node object, whose labels, taints and extended resources admission checks."""
        self._node = node

    def matches_node(self, spec: PodSpec) -> bool:
        """Whether the stored Node, if there is one, matches the Pod's nodeSelector and required node affinity."""
        return self._node is None or matches_node_affinity(spec, self._node)

    def admit(self, pod: PodState) -> Rejection | None:
        """Admits the Pod and reserves its requests, or returns why it is rejected."""
        if why := forbidden_sysctl(pod.stored.object["spec"], self._sysctls):
            decision = FORBIDDEN_SYSCTL(node=self._name, error=why)
            return Rejection("SysctlForbidden", f"{REJECTED}forbidden sysctl: {why}", decision)
        if (mismatch := check_pod_os(pod)) is not None:
            reason, why = mismatch
            return Rejection(
                reason, f"{REJECTED}Failed to admit pod as the {why}", WRONG_OS(node=self._name, error=why)
            )
        present = len(self._reserved)
        pods_max = self._allocatable.get("pods")
        if pods_max is not None and present >= pods_max:
            reason, message = insufficient_resource("pods", 1, present, pods_max)
            return Rejection(reason, f"{REJECTED}{message}", TOO_MANY_PODS(node=self._name, limit=pods_max))
        requests = pod_requests(pod.spec)
        for name in (*CHECKED_FIRST, *(each for each in requests if each not in CHECKED_FIRST)):
            capacity = self._allocatable.get(name, 0)
            if is_extended(name) and name not in self._allocatable:
                if self._node is None or name not in self._node.status.allocatable:
                    continue  # An extended resource that this node does not report may be a cluster-level resource.
                capacity = value(self._node.status.allocatable[name])
            count = requests.get(name, 0)
            used = self._used.get(name, 0)
            if count and used + count > capacity:
                reason, message = insufficient_resource(name, count, used, capacity)
                decision = OUT_OF_RESOURCE(node=self._name, **shortage_values(name, count, used, capacity))
                return Rejection(reason, f"{REJECTED}{message}", decision)
        return self._admit_by_predicates(pod, host_ports(pod.spec))

    def readmit(self, pod: PodState) -> Rejection | None:
        """Admits a Running Pod after a kubelet restart, unless the node's labels or taints now exclude it."""
        return self._admit_by_predicates(pod, new_ports=())

    def _admit_by_predicates(self, pod: PodState, new_ports: Sequence[HostPort]) -> Rejection | None:
        if (failed := self._failed_predicate(pod, new_ports)) is not None:
            return failed._replace(message=f"{REJECTED}Predicate {failed.reason} failed: {failed.message}")
        self.reserve(pod)
        return None

    def _failed_predicate(self, pod: PodState, new_ports: Sequence[HostPort]) -> Rejection | None:
        """The first predicate that the Pod fails, if any."""
        if not self.matches_node(pod.spec):
            message = "node(s) didn't match Pod's node affinity/selector"
            return Rejection("NodeAffinity", message, NODE_AFFINITY(node=self._name))
        for port in new_ports:
            for other in self._reserved:
                if any(ports_conflict(port, taken) for taken in host_ports(other.spec)):
                    message = "node(s) didn't have free ports for the requested pod ports"
                    decision = HOST_PORT_IN_USE(node=self._name, port=port[2], holder=other.stored.name)
                    return Rejection("NodePorts", message, decision)
        taints = self._node.spec.taints if self._node is not None else ()
        for taint in taints:
            if taint.effect == NO_EXECUTE and not any(tolerates(each, taint) for each in pod.spec.tolerations):
                message = "node(s) had taints that the pod didn't tolerate"
                return Rejection("TaintToleration", message, UNTOLERATED_TAINT(node=self._name, taint=taint.key))
        return None

    def check_resize(self, pod: PodState, wanted: PodSpec) -> Rejection | None:
        """Returns None if the Pod's new CPU and memory requests fit on the node, or else why they do not."""
        own = self._reserved.get(pod, {})
        requests = pod_requests(wanted)
        for name in ("cpu", "memory"):
            count = requests.get(name, 0)
            capacity = self._allocatable.get(name, 0)
            used = self._used.get(name, 0) - own.get(name, 0)
            if count > own.get(name, 0) and used + count > capacity:
                decision = RESIZE_DEFERRED(node=self._name, **shortage_values(name, count, used, capacity))
                return Rejection(*insufficient_resource(name, count, used, capacity), decision)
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
        name = normalize_sysctl(each["name"])
        if not any(fnmatchcase(name, pattern) for pattern in allowed):
            return f'"{name}" not allowlisted'
    return ""


def normalize_sysctl(name: str) -> str:
    """The name with dots as separators. If the first separator is a slash, dots and slashes are swapped."""
    return name.translate(str.maketrans("./", "/.")) if "/" in name.partition(".")[0] else name


def check_app_armor(pod: PodState, runtime: ContainerRuntime) -> Rejection | None:
    """Rejects a Pod with a Localhost AppArmor profile if the node has no AppArmor, as on kind and minikube.

    Upstream also rejects RuntimeDefault. kubesim accepts it, because hardened manifests could not run otherwise.
    """
    spec = pod.stored.object["spec"]
    for each in (spec, *spec["containers"], *spec.get("initContainers", ())):
        profile = (each.get("securityContext") or {}).get("appArmorProfile")
        if profile and profile["type"] == "Localhost" and not runtime.has_app_armor:
            message = f"{REJECTED}Cannot enforce AppArmor: AppArmor is not enabled on the host"
            return Rejection("AppArmor", message, NO_APP_ARMOR(node=pod.spec.node_name))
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
    if any(node.metadata.labels.get(name) != label for name, label in spec.node_selector.items()):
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


def shortage_values(resource: str, requested: int, used: int, capacity: int) -> dict[str, Any]:
    """The values of a decision about a lack of `resource`, as quantities."""
    style = BINARY_SI if resource in ("memory", "ephemeral-storage") else DECIMAL_SI
    scale = 1 if resource == "cpu" else 1000
    counts = {"requested": requested, "used": used, "allocatable": capacity}
    return {"resource": resource} | {name: format_quantity(count * scale, style) for name, count in counts.items()}


NOT_RESCHEDULED = "A rejected Pod stays Failed and is never moved to another node. "
OUT_OF_RESOURCE = Rule(
    "kubelet.admission.out-of-resource",
    Effect.REFUSES,
    brief="rejected: the node has too little {resource} left",
    text="The kubelet of {node} rejected Pod {name} with OutOf{resource}: it requests {requested} {resource}, other "
    "Pods had reserved {used}, and the node has {allocatable} allocatable.",
    remedy=NOT_RESCHEDULED + "Lower the request. If the manifest sets spec.nodeName, remove it: it bypasses the "
    "scheduler, which looks for a node with room.",
    controlled_by="spec.containers[].resources.requests, spec.nodeName",
)
TOO_MANY_PODS = Rule(
    "kubelet.admission.too-many-pods",
    Effect.REFUSES,
    brief="rejected: the node is at its limit of {limit:#Pod}",
    text="The kubelet of {node} rejected Pod {name} with OutOfpods: the node had reached its limit of {limit:#Pod}.",
    remedy=NOT_RESCHEDULED + "Create it again without spec.nodeName, or raise the node's Pod limit.",
    controlled_by="maxPods, spec.nodeName",
)
NODE_AFFINITY = Rule(
    "kubelet.admission.node-affinity",
    Effect.REFUSES,
    brief="rejected: the node's labels do not match",
    text="The kubelet of {node} rejected Pod {name} with NodeAffinity: the node's labels did not match the Pod's "
    "nodeSelector or required node affinity. A kubelet checks this for new Pods, and again when it restarts.",
    remedy=NOT_RESCHEDULED + "Label the node or change the selector, and create a new Pod.",
    controlled_by="spec.nodeSelector, spec.affinity.nodeAffinity",
)
HOST_PORT_IN_USE = Rule(
    "kubelet.admission.host-port",
    Effect.REFUSES,
    brief="rejected: host port {port} is in use",
    text="The kubelet of {node} rejected Pod {name} with NodePorts: Pod {holder} was already using host port {port}.",
    remedy=NOT_RESCHEDULED + "Use another hostPort or another node, or expose the Pod with a Service.",
    controlled_by="spec.containers[].ports[].hostPort",
)
UNTOLERATED_TAINT = Rule(
    "kubelet.admission.taint",
    Effect.REFUSES,
    brief="rejected: taint {taint} is not tolerated",
    text="The kubelet of {node} rejected Pod {name}, because the Pod does not tolerate the NoExecute taint {taint}.",
    remedy=NOT_RESCHEDULED + "Add a toleration or remove the taint, and create a new Pod.",
    controlled_by="spec.tolerations",
)
FORBIDDEN_SYSCTL = Rule(
    "kubelet.admission.sysctl",
    Effect.REFUSES,
    brief="rejected: the Pod sets an unsafe sysctl",
    text="The kubelet of {node} rejected Pod {name} with SysctlForbidden, because it sets an unsafe sysctl: {error}.",
    remedy=NOT_RESCHEDULED + "Remove the sysctl, or add it to the kubelet's allowedUnsafeSysctls.",
    controlled_by="spec.securityContext.sysctls, allowedUnsafeSysctls",
)
WRONG_OS = Rule(
    "kubelet.admission.os",
    Effect.REFUSES,
    brief="rejected: wrong operating system",
    text="The kubelet of {node} rejected Pod {name}, because the node runs Linux and the Pod's {error}.",
    remedy=NOT_RESCHEDULED + "The scheduler ignores spec.os, so add a nodeSelector for kubernetes.io/os.",
    controlled_by="spec.os",
)
NO_APP_ARMOR = Rule(
    "kubelet.admission.app-armor",
    Effect.REFUSES,
    brief="rejected: AppArmor is not enabled",
    text="The kubelet of {node} rejected Pod {name}, because it needs a Localhost AppArmor profile and AppArmor is not "
    "enabled on the node.",
    remedy=NOT_RESCHEDULED + "Remove the profile, or select a node that has AppArmor.",
    controlled_by="spec.securityContext.appArmorProfile",
)
RESIZE_DEFERRED = Rule(
    "kubelet.resize.deferred",
    Effect.WAITS,
    brief="resize deferred: not enough {resource}",
    text="The kubelet of {node} defers the resize of Pod {name}: it requests {requested} {resource}, other Pods had "
    "reserved {used}, and the node has {allocatable} allocatable. The Pod keeps its old resources.",
    remedy="Lower the request, or delete or shrink other Pods on {node}. A resize never moves a Pod to another node.",
    controlled_by="spec.containers[].resources.requests",
)
