"""The kubelet's Summary API (/stats/summary): resource usage of the node, its Pods and their containers.

Upstream: pkg/kubelet/server/stats. Left out: network and disk I/O.
"""

from __future__ import annotations

from collections.abc import Iterable

from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.pod_usage import (
    BYTES_PER_FILE,
    BYTES_PER_INODE,
    SYSTEM_PROCESSES,
    ContainerUsage,
    container_usage,
    system_memory,
)
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Clock

NANOCORES_PER_MILLI = 1_000_000
SYSTEM_CPU_MILLI = 60  # Used by the kubelet, the container runtime and the operating system.


def summary(clock: Clock, runtime: ContainerRuntime, node: NodeConfig, pods: Iterable[PodState]) -> Object:
    """The response: statistics for the node, and for each Pod with its running containers."""
    now = clock.timestamp()
    running = [
        (pod, [(each, container_usage(runtime, each)) for each in found])
        for pod, found in ((pod, runtime.pod_status(pod.uid).running()) for pod in pods)
    ]
    used = [usage for _, found in running for _, usage in found]
    runtime.disk.container_bytes = sum(each.disk for each in used)
    pod_stats = [_pod_stats(pod, found, runtime, now) for pod, found in running]
    nanocores = SYSTEM_CPU_MILLI * NANOCORES_PER_MILLI + sum(
        container["cpu"]["usageNanoCores"] for pod in pod_stats for container in pod["containers"]
    )
    capacity = value(node.capacity["memory"])
    memory = system_memory(capacity) + sum(each.memory for each in used)
    usage = _usage(now, nanocores, memory)
    usage["memory"]["availableBytes"] = max(0, capacity - memory)
    processes = SYSTEM_PROCESSES + sum(each.processes for each in used)
    return {
        "node": {
            "nodeName": node.name,
            **usage,
            "fs": _fs_stats(now, runtime, runtime.disk.used_bytes()),
            "runtime": {"imageFs": _fs_stats(now, runtime, runtime.disk.image_bytes())},
            "rlimit": {"time": now, "maxpid": node.configuration.pid_max, "curproc": processes},
        },
        "pods": pod_stats,
    }


def _pod_stats(
    pod: PodState, running: list[tuple[Container, ContainerUsage]], runtime: ContainerRuntime, now: str
) -> Object:
    containers = []
    for container, usage in running:
        cpu_milli = runtime.container_stats(container).cpu_milli
        used = _usage(now, cpu_milli * NANOCORES_PER_MILLI, usage.memory)
        written = 0 if usage.volume else usage.disk
        root = {**_fs_stats(now, runtime, written), "inodesUsed": written // BYTES_PER_FILE}
        containers.append({"name": container.name, "startTime": container.started_at, **used, "rootfs": root})
    reference = {"name": pod.stored.name, "namespace": pod.stored.namespace, "uid": pod.uid}
    found: Object = {"podRef": reference, "startTime": pod.start_time, "containers": containers}
    if containers:
        found["ephemeral-storage"] = _fs_stats(now, runtime, sum(usage.disk for _, usage in running))
        found["process_stats"] = {"process_count": sum(usage.processes for _, usage in running)}
    return found


def _fs_stats(now: str, runtime: ContainerRuntime, used: int) -> Object:
    disk = runtime.disk
    return {
        "time": now,
        "availableBytes": disk.available_bytes(),
        "capacityBytes": disk.capacity_bytes,
        "usedBytes": used,
        "inodes": disk.capacity_bytes // BYTES_PER_INODE,
    }


def _usage(now: str, nanocores: int, memory_bytes: int) -> Object:
    return {
        "cpu": {"time": now, "usageNanoCores": nanocores},
        "memory": {"time": now, "workingSetBytes": memory_bytes},
    }
