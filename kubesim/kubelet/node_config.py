"""The configuration of a node and its kubelet.

`KubeletConfiguration` has the upstream fields that have a visible effect on the cluster, with upstream's names and
defaults. As upstream, a map of eviction thresholds replaces the whole default map.

Upstream: k8s.io/kubelet/config/v1beta1/types.go and pkg/kubelet/apis/config/v1beta1/defaults.go.
"""

import re
import struct
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any

import msgspec

from kubesim import KUBERNETES_VERSION
from kubesim.api.quantity import format_quantity, milli, value
from kubesim.flags.configuration import HeartbeatConfiguration

NODE_ADDRESS_BASE = (192 << 24) | (168 << 16) | (49 << 8)  # minikube's network, 192.168.49.0.
POD_ADDRESS_BASE = (10 << 24) | (244 << 16)
EMPTY: Mapping[str, str] = MappingProxyType({})
DEFAULT_EVICTION_HARD: Mapping[str, str] = MappingProxyType(
    {
        "memory.available": "100Mi",
        "nodefs.available": "10%",
        "nodefs.inodesFree": "5%",
        "imagefs.available": "15%",
        "imagefs.inodesFree": "5%",
    }
)
DEFAULT_TRANSITION_SECONDS = 300.0
DISABLED_THRESHOLDS = ("0%", "100%")
RESERVED_BY_EVICTION = {"memory.available": "memory", "nodefs.available": "ephemeral-storage"}
PRESSURE_TAINTS = {
    "node.kubernetes.io/memory-pressure": "MemoryPressure",
    "node.kubernetes.io/disk-pressure": "DiskPressure",
    "node.kubernetes.io/pid-pressure": "PIDPressure",
}


class PriorityGrace(msgspec.Struct, frozen=True):
    """The shutdown grace period for Pods from this priority up to that of the next entry."""

    priority: int
    seconds: float


class KubeletConfiguration(msgspec.Struct, frozen=True):
    """The settings of one kubelet. Durations are in seconds."""

    eviction_hard: Mapping[str, str] = DEFAULT_EVICTION_HARD
    eviction_soft: Mapping[str, str] = EMPTY
    eviction_soft_grace_period: Mapping[str, float] = MappingProxyType({})
    eviction_minimum_reclaim: Mapping[str, str] = EMPTY
    eviction_pressure_transition_period: float = DEFAULT_TRANSITION_SECONDS  # As upstream, 0 means the default.
    eviction_max_pod_grace_period: int = 0
    kube_reserved: Mapping[str, str] = EMPTY
    system_reserved: Mapping[str, str] = EMPTY
    shutdown_grace_period: float = 0.0
    shutdown_grace_period_critical_pods: float = 0.0
    shutdown_grace_period_by_pod_priority: tuple[PriorityGrace, ...] = ()
    static_pods: Sequence[Mapping[str, Any]] = ()  # The manifests in its staticPodPath. A list may be modified later.
    pid_max: int = 32768  # The maximum number of processes. This is a kernel setting.
    allowed_unsafe_sysctls: tuple[str, ...] = ()  # Names, or prefixes that end with "*".
    heartbeats: HeartbeatConfiguration = HeartbeatConfiguration()  # A cluster sets it from its flags.

    @property
    def shuts_down_gracefully(self) -> bool:
        """Whether graceful node shutdown is on."""
        return bool(self.shutdown_grace_period_by_pod_priority) or self.shutdown_grace_period > 0


def allocatable(capacity: Mapping[str, str], configuration: KubeletConfiguration) -> dict[str, str]:
    """The node's allocatable resources: its capacity minus reservations, hard eviction thresholds and huge pages.

    This matches a kubelet with kubeadm's defaults. On minikube, allocatable equals capacity, because its `evictionHard`
    has only disk thresholds of 0%. That also disables eviction for memory pressure.
    """
    left = dict(capacity)
    for resource, total in capacity.items():
        count = milli if resource == "cpu" else value
        reserved = (configuration.kube_reserved, configuration.system_reserved)
        taken = sum(count(each[resource]) for each in reserved if resource in each)
        for signal, threshold in configuration.eviction_hard.items():
            if RESERVED_BY_EVICTION.get(signal) == resource and threshold not in DISABLED_THRESHOLDS:
                taken += threshold_quantity(threshold, value(total))
        if resource == "memory":
            taken += sum(value(size) for name, size in capacity.items() if name.startswith("hugepages-"))
        if taken:
            left[resource] = quantity(resource, max(0, count(total) - taken))
    return left


def threshold_quantity(threshold: str, capacity: int) -> int:
    """A threshold as an absolute amount. A percentage has single precision, as upstream, which shows in disk sizes."""
    if not threshold.endswith("%"):
        return value(threshold)
    (fraction,) = struct.unpack("f", struct.pack("f", float(threshold[:-1]) / 100))
    return int(capacity * fraction)


def quantity(resource: str, amount: int) -> str:
    """Formats an amount for the node's status."""
    if resource == "cpu":
        return format_quantity(amount)
    return f"{amount // 1024}Ki" if amount % 1024 == 0 else str(amount)


class NodeConfig(msgspec.Struct, frozen=True):
    """One node. `capacity` and `allocatable` are quantities by resource. Empty addresses are derived from the name."""

    name: str
    capacity: Mapping[str, str] = MappingProxyType(
        {"cpu": "2", "ephemeral-storage": "61255492Ki", "memory": "4Gi", "pods": "110"}
    )
    allocatable: Mapping[str, str] | None = None  # None: computed from the capacity.
    labels: Mapping[str, str] = EMPTY
    annotations: Mapping[str, str] = EMPTY
    taints: tuple[Mapping[str, str], ...] = ()
    zone: str = ""
    region: str = ""
    address: str = ""
    pod_cidr: str = ""
    provider_id: str = ""
    version: str = KUBERNETES_VERSION
    os_image: str = "Debian GNU/Linux 12 (bookworm)"
    kernel_version: str = "6.8.0-kubesim"
    architecture: str = "amd64"
    images: tuple[str, ...] = ()  # Images that are already on the node.
    runtime: str = "containerd"  # Or "docker", "cri-o".
    serialize_image_pulls: bool = True  # Pull one image at a time.
    max_parallel_image_pulls: int | None = None  # Applies without serialize_image_pulls. None: unlimited.
    image_gc_high_percent: int = 85  # The disk usage at which image garbage collection starts.
    image_gc_low_percent: int = 80  # The disk usage at which it stops.
    kubelet_port: int = 10250
    configuration: KubeletConfiguration = KubeletConfiguration()
    is_imported: bool = False  # Its files are unknown, so the paths of volumes are assumed to exist.

    @property
    def number(self) -> int:
        """The number at the end of the name (node-7: 7), 0 if there is none."""
        match = re.search(r"(\d+)$", self.name)
        return int(match[1]) if match else 0

    def internal_ip(self) -> str:
        """The node's IP address. The default follows minikube: 192.168.49.2 for the first node."""
        return self.address or format_ipv4(NODE_ADDRESS_BASE + self.number + 1)

    def reported_pressures(self, measured: tuple[str, ...]) -> tuple[str, ...]:
        """An imported node keeps the pressure conditions of its taints. They neither evict nor reject its Pods."""
        if not self.is_imported:
            return measured
        imported = (PRESSURE_TAINTS[taint["key"]] for taint in self.taints if taint["key"] in PRESSURE_TAINTS)
        return tuple(dict.fromkeys((*measured, *imported)))

    def pod_network(self) -> str:
        """The node's Pod CIDR. The default is 10.244.N.0/24 for node number N."""
        return self.pod_cidr or f"{format_ipv4(POD_ADDRESS_BASE + (self.number << 8))}/24"

    def allocatable_resources(self) -> dict[str, str]:
        """The resources that are available to Pods."""
        if self.allocatable is not None:
            return dict(self.allocatable)
        return allocatable(self.capacity, self.configuration)

    def all_labels(self) -> dict[str, str]:
        """The labels that every kubelet sets, then zone and region, then the configured ones."""
        labels = {
            "beta.kubernetes.io/arch": self.architecture,
            "beta.kubernetes.io/os": "linux",
            "kubernetes.io/arch": self.architecture,
            "kubernetes.io/hostname": self.name,
            "kubernetes.io/os": "linux",
        }
        if self.region:
            labels["topology.kubernetes.io/region"] = self.region
        if self.zone:
            labels["topology.kubernetes.io/zone"] = self.zone
        return labels | dict(self.labels)


def with_labels(node: NodeConfig, labels: Mapping[str, str]) -> NodeConfig:
    """The node with additional labels."""
    return msgspec.structs.replace(node, labels={**labels, **node.labels}) if labels else node


def with_distinct_addresses(nodes: Sequence[NodeConfig]) -> list[NodeConfig]:
    """Assigns a free address and Pod CIDR to each node whose name yields those of an earlier one: `a-1` and `b-1`."""
    addresses = {node.internal_ip() for node in nodes}
    if len(addresses) == len(nodes):
        return list(nodes)
    free = (each for each in default_nodes(len(nodes)) if each.internal_ip() not in addresses)
    seen: set[str] = set()
    found = []
    for node in nodes:
        if not node.address and node.internal_ip() in seen:
            other = next(free)
            pod_cidr = node.pod_cidr or other.pod_network()
            node = msgspec.structs.replace(node, address=other.internal_ip(), pod_cidr=pod_cidr)
        seen.add(node.internal_ip())
        found.append(node)
    return found


def format_ipv4(address: int) -> str:
    """Formats an integer as an IPv4 address."""
    return f"{address >> 24 & 255}.{address >> 16 & 255}.{address >> 8 & 255}.{address & 255}"


def default_nodes(count: int) -> tuple[NodeConfig, ...]:
    """The nodes node-1 … node-N, with default settings."""
    return tuple(NodeConfig(name=f"node-{number}") for number in range(1, count + 1))
