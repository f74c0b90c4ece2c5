"""Measures the resource usage of Pods, and ranks them for node-pressure eviction.

For memory and disk, Pods whose usage exceeds their requests are evicted first, then those of lower priority, then those
that exceed their requests the most. The QoS class is not used directly. Pods without statistics come before all others.
For PIDs, only priority and usage count.

Upstream: pkg/kubelet/stats, and `podMemoryUsage`, `podDiskUsage` and the rank functions in
pkg/kubelet/eviction/helpers.go.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from msgspec import structs

from kubesim.api.quantity import value
from kubesim.api.scheduling import pod_level_requests, pod_requests
from kubesim.api.services import MIRROR_POD
from kubesim.api.views import Container as ContainerSpec
from kubesim.kubelet.pod_actions import is_sidecar
from kubesim.kubelet.pod_resources import qos_class
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container

PAGE_BYTES = 4096
BYTES_PER_INODE = 16384  # The default of mkfs.ext4.
BYTES_PER_FILE = 65536
SYSTEM_MEMORY_BYTES = 420 << 20  # Used by the kubelet, the container runtime and the operating system.
SYSTEM_MEMORY_SHARE = 8  # On a small machine they use at most 1/8 of the memory.
SYSTEM_PROCESSES = 120
SYSTEM_CRITICAL = 2_000_000_000
STATIC_SOURCE = "kubernetes.io/config.source"
GUARANTEED_SCORE = -997
BEST_EFFORT_SCORE = 1000


class ContainerUsage(NamedTuple):
    """A container's memory and disk usage in bytes, and its processes. `volume` is where it writes, or ""."""

    name: str
    memory: int
    disk: int
    volume: str
    processes: int


class PodUsage(NamedTuple):
    """A Pod's resource usage. `known` is False if there are no statistics for it yet."""

    containers: tuple[ContainerUsage, ...] = ()
    known: bool = False

    @property
    def memory(self) -> int:
        """Bytes of memory."""
        return sum(each.memory for each in self.containers)

    @property
    def disk(self) -> int:
        """Bytes on the node's disk."""
        return sum(each.disk for each in self.containers)

    @property
    def processes(self) -> int:
        """The number of processes."""
        return sum(each.processes for each in self.containers)


def system_memory(capacity: int) -> int:
    """The memory that the machine uses without any Pods."""
    return min(SYSTEM_MEMORY_BYTES, capacity // SYSTEM_MEMORY_SHARE)


def container_usage(runtime: ContainerRuntime, container: Container) -> ContainerUsage:
    """The current usage of a running container."""
    _, memory, disk, volume, processes = runtime.container_stats(container)
    return ContainerUsage(container.name, memory - memory % PAGE_BYTES, disk - disk % PAGE_BYTES, volume, processes)


def pod_usage(runtime: ContainerRuntime, pod: PodState) -> PodUsage:
    """The current usage of a Pod."""
    found = runtime.pod_status(pod.uid)
    sandbox = found.sandbox()
    if sandbox is None or not sandbox.ready:
        return PodUsage()
    on_disk = [each.name for each in pod.spec.volumes if (each.empty_dir or {}).get("medium") != "Memory"]
    written = runtime.volume_bytes(pod.uid).items()
    volumes = (ContainerUsage("", 0, size, name, 0) for name, size in written if name in on_disk)
    return PodUsage((*(container_usage(runtime, each) for each in found.running()), *volumes), True)


def container_amount(container: ContainerSpec, kind: str, resource: str) -> int | None:
    """A container's request or limit for a resource, or None if it is not set."""
    found: Mapping[str, str | float] = getattr(container.resources, kind) if container.resources else {}
    return value(found[resource]) if resource in found else None


class EvictionRank(NamedTuple):
    """A Pod's position in the eviction order. The lowest is evicted first."""

    has_stats: bool
    is_within_request: bool
    priority: int
    unused_request: int  # Negative if the usage exceeds the request.


def usage_and_request(pod: PodState, used: PodUsage, resource: str) -> tuple[int, int]:
    """The amounts that the ranking compares. PIDs and inodes cannot be requested."""
    if resource == "pids":
        return used.processes, 0
    amount = used.memory if resource == "memory" else used.disk
    return amount, 0 if resource == "inodes" else pod_requests(pod.spec).get(resource, 0)


def eviction_rank(pod: PodState, used: PodUsage, resource: str) -> EvictionRank:
    """Ranks one Pod for the eviction that reclaims `resource`."""
    amount, request = usage_and_request(pod, used, resource)
    priority = pod.spec.priority or 0
    if resource == "pids":
        return EvictionRank(True, False, priority, -amount)
    return EvictionRank(used.known, amount <= request, priority, request - amount)


def rank_for_eviction(pods: Sequence[PodState], usage: Mapping[PodState, PodUsage], resource: str) -> list[PodState]:
    """Sorts the Pods in eviction order."""
    return sorted(pods, key=lambda pod: eviction_rank(pod, usage[pod], resource))


def is_critical(pod: PodState) -> bool:
    """Whether the Pod is exempt from eviction: a static Pod, or one with a system-critical priority."""
    annotations = pod.stored.object["metadata"].get("annotations") or {}
    is_static = MIRROR_POD in annotations or annotations.get(STATIC_SOURCE, "api") != "api"
    return is_static or (pod.spec.priority or 0) >= SYSTEM_CRITICAL


def oom_score_adjustment(pod: PodState, container: str, capacity: int) -> int:
    """The container's `oom_score_adj`, from -997 to 1000. The OOM killer prefers processes with higher values."""
    if is_critical(pod) and pod.spec.priority_class_name == "system-node-critical":
        return GUARANTEED_SCORE
    qos = qos_class(pod.spec)
    if qos != "Burstable":
        return GUARANTEED_SCORE if qos == "Guaranteed" else BEST_EFFORT_SCORE
    everything = (*pod.spec.containers, *pod.spec.init_containers)
    requests = {each.name: container_amount(each, "requests", "memory") or 0 for each in everything}
    request = requests.get(container, 0)
    if any(each.name == container and is_sidecar(each) for each in pod.spec.init_containers):
        # A sidecar is at least as protected as the smallest regular container.
        request = max(request, min(requests[each.name] for each in pod.spec.containers))
    pod_request = pod_level_requests(pod.spec).get("memory", 0)
    if pod_request:  # The part of the Pod-level request that no container requests is divided evenly.
        rest = pod_request - pod_requests(structs.replace(pod.spec, resources=None, overhead={})).get("memory", 0)
        request += rest // len(everything)
    return min(999, max(1000 + GUARANTEED_SCORE, 1000 - 1000 * request // capacity))
