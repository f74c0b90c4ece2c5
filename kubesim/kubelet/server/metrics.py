"""The kubelet's Prometheus endpoints: /metrics, /metrics/resource and /metrics/cadvisor.

A container's usage comes from its simulated behaviour. CPU time is accumulated from one scrape to the next.

Upstream: pkg/kubelet/metrics, and github.com/google/cadvisor/metrics. Left out: /metrics/probes, network and disk I/O,
CPU throttling, and the timestamps of samples.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from kubesim.api.quantity import value
from kubesim.flags.configuration import RESOLUTION_SECONDS_MAX
from kubesim.kubelet.eviction.pod_usage import (
    container_usage,
    pod_usage,
    system_memory,
)
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.server.stats_summary import SYSTEM_CPU_MILLI, control_plane_usage
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock
from kubesim.sim.clock import parse_timestamp_ns

if TYPE_CHECKING:
    from prometheus_client.core import Metric

MEMORY = "container_memory_working_set_bytes"
STARTED = "container_start_time_seconds"
RESOURCE = ("container", "pod", "namespace")
CADVISOR = ("container", "id", "image", "name", "namespace", "pod")
Row = tuple[Sequence[str], float]


class ContainerSample(NamedTuple):
    """The usage of one running container. `cpu_seconds` is cumulative."""

    pod: PodState
    container: Container
    cpu_seconds: float
    memory_bytes: int


class KubeletMetrics:
    """Serves the metrics of one kubelet."""

    def __init__(
        self, clock: Clock, runtime: ContainerRuntime, node: NodeConfig, pods: Callable[[], Iterable[PodState]]
    ) -> None:
        self._clock = clock
        self._runtime = runtime
        self._node = node
        self._pods = pods
        self._cpu: dict[str, tuple[float, float]] = {}  # By container ID: CPU seconds, and the time of that sample.
        # These counters include containers that have exited.
        self._pod_cpu_seconds: dict[PodState, float] = {}
        self._node_cpu_seconds = 0.0

    def page(self, path: str) -> bytes | None:
        """The response for a path below /metrics, or None if the path is unknown."""
        collect = {"": self._kubelet_metrics, "resource": self._resource, "cadvisor": self._cadvisor}.get(path)
        if collect is None:
            return None
        from prometheus_client import generate_latest  # Imported lazily: runs in virtual time do not need it.

        return generate_latest(Page(collect))

    def _kubelet_metrics(self) -> Iterator[Metric]:
        pods = [pod for pod in self._pods() if pod_usage(self._runtime, pod).known]
        volumes = sum(len(pod.spec.volumes) for pod in pods)
        running = sum(len(self._runtime.pod_status(pod.uid).running()) for pod in pods)
        yield gauge("kubelet_node_name", "The node's name. The count is always 1.", [((self._node.name,), 1)], "node")
        yield gauge("kubelet_running_pods", "Number of pods that have a running pod sandbox", [((), len(pods))])
        yield gauge(
            "kubelet_running_containers",
            "Number of containers currently running",
            [(("running",), running)],
            "container_state",
        )
        yield gauge(
            "volume_manager_total_volumes",
            "Number of volumes in Volume Manager",
            [((f"{state}_state_of_world",), volumes) for state in ("actual", "desired")],
            "state",
        )

    def _resource(self) -> Iterator[Metric]:
        used = self._sample_containers()
        cpu: list[Row] = [(resource_labels(each), each.cpu_seconds) for each in used]
        memory: list[Row] = [(resource_labels(each), each.memory_bytes) for each in used]
        started: list[Row] = [(resource_labels(each), unix_seconds(each.container)) for each in used]
        help_text = "Cumulative cpu time consumed by the {} in core-seconds"
        yield counter("container_cpu_usage_seconds", help_text.format("container"), cpu, *RESOURCE)
        yield gauge(MEMORY, "Current working set of the container in bytes", memory, *RESOURCE)
        yield gauge(STARTED, "Start time of the container since unix epoch in seconds", started, *RESOURCE)
        pod_cpu = {resource_labels(each)[1:]: self._pod_cpu_seconds[each.pod] for each in used}
        yield counter("pod_cpu_usage_seconds", help_text.format("pod"), pod_cpu.items(), *RESOURCE[1:])
        yield gauge(
            "pod_memory_working_set_bytes", "Current working set of the pod in bytes", by_pod(memory), *RESOURCE[1:]
        )
        seconds = self._clock.now() * SYSTEM_CPU_MILLI / 1000 + self._node_cpu_seconds
        memory_bytes = system_memory(value(self._node.capacity["memory"]))
        memory_bytes += sum(container_usage(self._runtime, each.container).memory for each in used)
        yield counter("node_cpu_usage_seconds", help_text.format("node"), [((), seconds)])
        yield gauge("node_memory_working_set_bytes", "Current working set of the node in bytes", [((), memory_bytes)])
        yield gauge(
            "resource_scrape_error", "1 if there was an error while getting container metrics, 0 otherwise", [((), 0)]
        )

    def _cadvisor(self) -> Iterator[Metric]:
        used = self._sample_containers()
        cpu: list[Row] = [((*cadvisor_labels(each), "total"), each.cpu_seconds) for each in used]
        memory: list[Row] = [(cadvisor_labels(each), each.memory_bytes) for each in used]
        started: list[Row] = [(cadvisor_labels(each), unix_seconds(each.container)) for each in used]
        yield counter("container_cpu_usage_seconds", "Cumulative cpu time consumed in seconds.", cpu, *CADVISOR, "cpu")
        yield gauge(MEMORY, "Current working set in bytes.", memory, *CADVISOR)
        yield gauge(
            "container_memory_usage_bytes",
            "Current memory usage in bytes, including all memory regardless of when it was accessed",
            memory,
            *CADVISOR,
        )
        yield gauge("container_memory_rss", "Size of RSS in bytes.", memory, *CADVISOR)
        yield gauge(STARTED, "Start time of the container since unix epoch in seconds.", started, *CADVISOR)
        cores, size = (value(self._node.capacity[resource]) for resource in ("cpu", "memory"))
        yield gauge("machine_cpu_cores", "Number of logical CPU cores.", [((), cores)])
        yield gauge("machine_memory_bytes", "Amount of memory installed on the machine.", [((), size)])

    def _sample_containers(self) -> list[ContainerSample]:
        """Samples all running containers, and drops the counters of exited ones."""
        found = [(pod, each) for pod in self._pods() for each in self._runtime.pod_status(pod.uid).running()]
        now = self._clock.now()
        before = self._cpu
        self._cpu = {}
        self._pod_cpu_seconds = {pod: self._pod_cpu_seconds.get(pod, 0.0) for pod in self._pods()}
        used = []
        for pod, container in found:
            seconds, at = before.get(container.id, (0.0, container.started_ns / NANOSECONDS_PER_SECOND))
            stats = self._runtime.container_stats(container, min(now - at, RESOLUTION_SECONDS_MAX))
            usage = stats.cpu_milli, container_usage(self._runtime, container).memory
            cpu_milli, memory_bytes = control_plane_usage(pod, container) or usage
            added_seconds = cpu_milli / 1000 * (now - at)
            seconds += added_seconds
            self._pod_cpu_seconds[pod] += added_seconds
            self._node_cpu_seconds += usage[0] / 1000 * (now - at)
            self._cpu[container.id] = seconds, now
            used.append(ContainerSample(pod, container, seconds, memory_bytes))
        return used


class Page:
    """A collector for `generate_latest`."""

    def __init__(self, collect: Callable[[], Iterator[Metric]]) -> None:
        self.collect = collect


def resource_labels(used: ContainerSample) -> Sequence[str]:
    """The values of the `RESOURCE` labels."""
    return (used.container.name, used.pod.stored.name, used.pod.stored.namespace)


def cadvisor_labels(used: ContainerSample) -> Sequence[str]:
    """The values of the `CADVISOR` labels."""
    pod = used.pod
    container = used.container
    path = f"/kubepods/pod{pod.uid}/{container.id}"
    return (container.name, path, container.image, container.id, pod.stored.namespace, pod.stored.name)


def unix_seconds(container: Container) -> float:
    """The container's start time as Unix time."""
    return parse_timestamp_ns(container.started_at) / NANOSECONDS_PER_SECOND


def by_pod(rows: Iterable[Row]) -> list[Row]:
    """Sums the containers' values by Pod."""
    sums: dict[tuple[str, ...], float] = {}
    for labels, number in rows:
        sums[tuple(labels[1:])] = sums.get(tuple(labels[1:]), 0) + number
    return list(sums.items())


def gauge(name: str, help_text: str, rows: Iterable[Row], *labels: str) -> Metric:
    """A gauge with its values."""
    from prometheus_client.core import GaugeMetricFamily

    family = GaugeMetricFamily(name, help_text, labels=labels)
    for names, number in rows:
        family.add_metric(names, number)
    return family


def counter(name: str, help_text: str, rows: Iterable[Row], *labels: str) -> Metric:
    """A counter with its values; its series end with `_total`."""
    from prometheus_client.core import CounterMetricFamily

    family = CounterMetricFamily(name, help_text, labels=labels)
    for names, number in rows:
        family.add_metric(names, number)
    return family
