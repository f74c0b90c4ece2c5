"""The kubelet's Summary API (/stats/summary): resource usage of the node, its Pods and their containers.

Upstream: pkg/kubelet/server/stats. Left out: network and disk I/O, system containers, logs and single volumes.
"""

from collections.abc import Iterable

from kubesim.api.quantity import milli, value
from kubesim.api.stored import Object
from kubesim.kubelet.eviction.pod_usage import (
    BYTES_PER_FILE,
    BYTES_PER_INODE,
    SYSTEM_PROCESSES,
    PodUsage,
    pod_usage,
    system_memory,
)
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Clock

NANOCORES_PER_MILLI = 1_000_000
SYSTEM_CPU_MILLI = 60  # Used by the kubelet, the container runtime and the operating system.
# Millicores and bytes of the control plane's static Pods, as measured on an idle minikube node. They replace the usage
# of these images only in the Pods' statistics: the node's total and evictions count the difference as system usage.
CONTROL_PLANE_USAGE = {
    "etcd": (12, 149 << 20),
    "kube-apiserver": (26, 217 << 20),
    "kube-controller-manager": (16, 55 << 20),
    "kube-scheduler": (6, 26 << 20),
}


def summary(
    clock: Clock, runtime: ContainerRuntime, node: NodeConfig, pods: Iterable[PodState], window_seconds: float
) -> Object:
    """The response: statistics for the node, and for each Pod with a sandbox and its running containers.

    CPU usage is an average over the window.
    """
    now = clock.timestamp()
    running = {pod: each for pod in pods if (each := pod_usage(runtime, pod)).known}
    used = running.values()
    runtime.disk.container_bytes = sum(each.disk for each in used)
    pod_stats = [_pod_stats(pod, each, runtime, now, window_seconds) for pod, each in running.items()]
    containers = (each for pod in running for each in runtime.pod_status(pod.uid).running())
    cpu_milli = SYSTEM_CPU_MILLI + sum(runtime.container_stats(each, window_seconds).cpu_milli for each in containers)
    nanocores = min(cpu_milli, milli(node.capacity.get("cpu", "2"))) * NANOCORES_PER_MILLI  # Pods do not compete.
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


def _pod_stats(pod: PodState, total: PodUsage, runtime: ContainerRuntime, now: str, window_seconds: float) -> Object:
    containers = []
    by_name = {each.name: each for each in total.containers}
    for container in runtime.pod_status(pod.uid).running():
        usage = by_name[container.name]
        cpu_milli = runtime.container_stats(container, window_seconds).cpu_milli
        cpu_milli, memory = control_plane_usage(pod, container) or (cpu_milli, usage.memory)
        used = _usage(now, cpu_milli * NANOCORES_PER_MILLI, memory)
        written = 0 if usage.volume else usage.disk
        root = {**_fs_stats(now, runtime, written), "inodesUsed": written // BYTES_PER_FILE}
        containers.append({"name": container.name, "startTime": container.started_at, **used, "rootfs": root})
    return {
        "podRef": {"name": pod.stored.name, "namespace": pod.stored.namespace, "uid": pod.uid},
        "startTime": pod.start_time,
        "containers": containers,
        **_usage(
            now,
            sum(each["cpu"]["usageNanoCores"] for each in containers),
            sum(each["memory"]["workingSetBytes"] for each in containers),
        ),
        "ephemeral-storage": _fs_stats(now, runtime, total.disk),
        "process_stats": {"process_count": total.processes},
    }


def control_plane_usage(pod: PodState, container: Container) -> tuple[int, int] | None:
    """The measured usage of a control plane component; None for another container, or if it has a limit."""
    if not pod.is_static or pod.stored.metadata.labels.get("tier") != "control-plane":
        return None
    return None if container.limit("cpu") or container.limit("memory") else CONTROL_PLANE_USAGE.get(container.name)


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
