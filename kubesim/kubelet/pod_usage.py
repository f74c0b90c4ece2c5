"""What Pods use of what a node can run out of, and which of them goes first when it does. Pure.

For memory and disk: those that use more than they asked for, then by priority, then by how much more. A Guaranteed Pod
or one within its requests goes last, whatever its QoS class is called. For processes only priority and use count. A Pod
of which there are no figures yet goes before all others.
Upstream: pkg/kubelet/stats; podMemoryUsage, podDiskUsage and the rank functions in pkg/kubelet/eviction/helpers.go.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from msgspec import structs

from kubesim.api.quantity import value
from kubesim.api.scheduling import pod_level_requests, pod_requests
from kubesim.api.services import MIRROR_POD
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.kubelet.pod_actions import is_sidecar
from kubesim.kubelet.pod_state import PodState, qos_class
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container

PAGE_BYTES = 4096
BYTES_PER_INODE = 16384  # As mkfs.ext4 makes them.
BYTES_PER_FILE = 65536
SYSTEM_MEMORY_BYTES = 420 << 20  # The kubelet, the container runtime and the system itself …
SYSTEM_MEMORY_SHARE = 8  # … on a small machine no more than this part of it.
SYSTEM_PROCESSES = 120
SYSTEM_CRITICAL = 2_000_000_000
STATIC_SOURCE = "kubernetes.io/config.source"
GUARANTEED_SCORE = -997
BEST_EFFORT_SCORE = 1000


class ContainerUsage(NamedTuple):
    """What one container uses: bytes of memory and of disk, processes. `volume`: where it writes; "" is its layer."""

    name: str
    memory: int
    disk: int
    volume: str
    processes: int


class PodUsage(NamedTuple):
    """What a Pod uses; `known`: whether there is any figure of it."""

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
        """How many there are."""
        return sum(each.processes for each in self.containers)


def system_memory(capacity: int) -> int:
    """What the machine uses without any Pod."""
    return min(SYSTEM_MEMORY_BYTES, capacity // SYSTEM_MEMORY_SHARE)


def container_usage(runtime: ContainerRuntime, container: Container) -> ContainerUsage:
    """What a running container uses now."""
    _, memory, disk, volume, processes = runtime.container_stats(container)
    return ContainerUsage(container.name, memory - memory % PAGE_BYTES, disk - disk % PAGE_BYTES, volume, processes)


def pod_usage(runtime: ContainerRuntime, pod: PodState) -> PodUsage:
    """What a Pod uses now."""
    found = runtime.pod_status(pod.uid)
    sandbox = found.sandbox()
    if sandbox is None or not sandbox.ready:
        return PodUsage()
    on_disk = [each.name for each in pod.spec.volumes if (each.empty_dir or {}).get("medium") != "Memory"]
    written = runtime.volume_bytes(pod.uid).items()
    volumes = (ContainerUsage("", 0, size, name, 0) for name, size in written if name in on_disk)
    return PodUsage((*(container_usage(runtime, each) for each in found.running()), *volumes), True)


def main_containers(spec: PodSpec) -> tuple[ContainerSpec, ...]:
    """Containers and sidecars."""
    return (*spec.containers, *(each for each in spec.init_containers if is_sidecar(each)))


def container_amount(container: ContainerSpec, kind: str, resource: str) -> int | None:
    """A request or limit; None: there is none."""
    found: Mapping[str, str | float] = getattr(container.resources, kind) if container.resources else {}
    return value(found[resource]) if resource in found else None


def has_local_limit(spec: PodSpec) -> bool:
    """Whether an emptyDir or a container has a limit."""
    if any((volume.empty_dir or {}).get("sizeLimit") for volume in spec.volumes):
        return True
    return any(container_amount(each, "limits", "ephemeral-storage") is not None for each in main_containers(spec))


def ranked(pods: Sequence[PodState], usage: Mapping[PodState, PodUsage], resource: str) -> list[PodState]:
    """The Pods, the one that goes first before all others."""

    def order(pod: PodState) -> tuple[bool, bool, int, int]:
        used = usage[pod]
        priority = pod.spec.priority or 0
        if resource == "pids":
            return used.known, False, priority, -used.processes
        amount = used.memory if resource == "memory" else used.disk
        over = amount - (0 if resource == "inodes" else pod_requests(pod.spec).get(resource, 0))
        return used.known, not over > 0, priority, -over

    return sorted(pods, key=order)


def is_critical(pod: PodState) -> bool:
    """Whether the Pod is never evicted: a static Pod, or one of a system-critical priority."""
    annotations = pod.stored.object["metadata"].get("annotations") or {}
    is_static = MIRROR_POD in annotations or annotations.get(STATIC_SOURCE, "api") != "api"
    return is_static or (pod.spec.priority or 0) >= SYSTEM_CRITICAL


def oom_score_adjustment(pod: PodState, container: str, capacity: int) -> int:
    """What the kernel adds to a container's share of the memory, in thousandths, when it looks for a victim."""
    if (pod.spec.priority or 0) >= SYSTEM_CRITICAL:
        return GUARANTEED_SCORE
    qos = qos_class(pod.spec)
    if qos != "Burstable":
        return GUARANTEED_SCORE if qos == "Guaranteed" else BEST_EFFORT_SCORE
    spec = next((each for each in main_containers(pod.spec) if each.name == container), None)
    asked = 0 if spec is None else container_amount(spec, "requests", "memory") or 0
    whole = pod_level_requests(pod.spec).get("memory", 0)
    if whole:  # What no container has asked for is shared out evenly.
        everything = (*pod.spec.containers, *pod.spec.init_containers)
        rest = whole - pod_requests(structs.replace(pod.spec, resources=None, overhead={})).get("memory", 0)
        asked += rest // len(everything)
    return min(999, max(1000 + GUARANTEED_SCORE, 1000 - 1000 * asked // capacity))
