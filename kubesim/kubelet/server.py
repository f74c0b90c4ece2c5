"""The kubelet's own API: logs, exec, attach and port-forward for its Pods, its metrics, and a few pages about the node.

On a real node this is HTTPS on port 10250, where only the apiserver is let in; here it is the endpoint
`kubelet/NODE` of the simulated network. What can be refused at once is a `KubeletError`; everything else is reported
on the session.

/stats/summary is what metrics-server reads, and Prometheus reads /metrics, /metrics/resource and /metrics/cadvisor. A
container uses what its behaviour says for the time since its start. Processor time is what containers use from one look
to the next, added up.

Upstream: pkg/kubelet/server, validateContainerLogStatus in pkg/kubelet/kubelet_pods.go, pkg/kubelet/metrics,
github.com/google/cadvisor/metrics. Left out: checkpoints, /debug, /run, /metrics/probes, network and disk traffic,
throttling, history.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

import orjson

from kubesim.api.quantity import value
from kubesim.api.session import STDOUT, Session, session_pair
from kubesim.api.stored import Object
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.wire import ATTACH, EXEC, LOGS, POD_HTTP, PORT_FORWARD, KubeletCall, KubeletError
from kubesim.kubelet.container_environment import ContainerEnvironments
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
from kubesim.runtime.cri import Container, ContainerEnvironment, ContainerState, HttpRequest
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock, Simulation, Tasks
from kubesim.sim.clock import parse_timestamp_ns

if TYPE_CHECKING:
    from prometheus_client.core import Metric

BAD_REQUEST = 400
NOT_FOUND = 404
SERVER_ERROR = 500
JSON_HEAD = {"code": 200, "headers": {"Content-Type": "application/json"}}
METRICS_HEAD = {"code": 200, "headers": {"Content-Type": "text/plain; version=0.0.4; charset=utf-8"}}
TEXT_HEAD = {"code": 200, "headers": {"Content-Type": "text/plain; charset=utf-8"}}
MEMORY = "container_memory_working_set_bytes"
STARTED = "container_start_time_seconds"
RESOURCE = ("container", "pod", "namespace")
CADVISOR = ("container", "id", "image", "name", "namespace", "pod")
Row = tuple[Sequence[str], float]
NANOCORES_PER_MILLI = 1_000_000
SYSTEM_CPU_MILLI = 60  # The kubelet, the container runtime and the system itself.


class KubeletServer:
    """Answers the calls to one kubelet; `pods` are those on its node."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, environments: ContainerEnvironments,
        pods: Callable[[], Iterable[PodState]], tasks: Tasks, node: NodeConfig,
    ) -> None:  # fmt: skip
        self._sim = sim
        self._runtime = runtime
        self._environments = environments
        self._pods = pods
        self._tasks = tasks
        self._node = node
        self._metrics = KubeletMetrics(sim.clock, runtime, node, pods)

    async def handle(self, call: KubeletCall) -> Session:
        """The client's end of what the call asks for."""
        if call.path == LOGS:
            return await self._logs(call)
        if call.path == EXEC:
            return await self._exec(call)
        if call.path == ATTACH:
            return await self._attach(call)
        if call.path == PORT_FORWARD:
            return self._port_forward(call)
        if call.path == POD_HTTP:
            return await self._pod_http(call)
        return self._page(call.path)

    def _start(self, serve: Callable[[Session], Any], name: str, head: dict[str, Any] | None = None) -> Session:
        """Serves one end of a new session as a task of the kubelet, and hands out the other."""
        theirs, ours = session_pair(head)

        async def work() -> None:
            try:
                await serve(ours)
            finally:
                ours.finish()

        self._tasks.spawn(work(), name)
        return theirs

    # -- logs -----------------------------------------------------------------------------------------

    async def _logs(self, call: KubeletCall) -> Session:
        pod = self._pod(call, f'pod "{call.pod}" does not exist')
        spec = spec_of(pod, call.container)
        if spec is None:
            raise KubeletError(NOT_FOUND, f'container "{call.container}" not found in pod "{call.pod}"')
        options = call.options
        wanted = container_id(call.pod, pod.status, call.container, previous=bool(options.get("previous")))
        if not self._runtime.is_up:
            return _said(TEXT_HEAD, f"unable to retrieve container logs for {wanted}".encode())
        container = self._by_id(pod, wanted)
        if container is None:
            raise KubeletError(SERVER_ERROR, f"failed to try resolving symlinks in path: no log of {wanted}")
        environment = await self._environment(pod, spec, container)
        reader = self._runtime.read_log(container, environment, options)
        follow = bool(options.get("follow")) and not options.get("previous")
        return self._start(lambda session: reader.send(session, follow=follow), f"log/{call.pod}")

    # -- exec and attach ------------------------------------------------------------------------------

    async def _exec(self, call: KubeletCall) -> Session:
        pod, container, spec = self._running(call)
        options = call.options
        environment = await self._environment(pod, spec, container)

        async def serve(session: Session) -> None:
            words = options.get("command") or ()
            stdin = bool(options.get("stdin"))
            tty = bool(options.get("tty"))
            await self._runtime.exec(container, words, environment, session, stdin=stdin, tty=tty)

        return self._start(serve, f"exec/{call.pod}")

    async def _attach(self, call: KubeletCall) -> Session:
        pod, container, spec = self._running(call)
        environment = await self._environment(pod, spec, container)
        stdin = bool(call.options.get("stdin"))
        serve = partial(self._runtime.attach, container, environment, stdin=stdin)
        return self._start(serve, f"attach/{call.pod}")

    # -- ports ----------------------------------------------------------------------------------------

    def _port_forward(self, call: KubeletCall) -> Session:
        pod = self._pod(call, "pod does not exist")
        serve = partial(self._runtime.port_forward, pod.uid, int(call.options["port"]))
        return self._start(serve, f"port-forward/{call.pod}")

    async def _pod_http(self, call: KubeletCall) -> Session:
        """A request to the Pod's own address; a refused connection is the network's, not the kubelet's."""
        pod = self._pod(call, "pod does not exist")
        asked = call.options
        port = int(call.options["port"])
        client = asked.get("client", "127.0.0.1")
        request = HttpRequest(asked["method"], asked["path"], asked.get("headers") or {}, client)
        answer = await self._runtime.answer_http(pod.uid, port, request)
        if answer is None:
            raise KubeletError(0, f"dial tcp {pod.status.get('podIP', '')}:{port}: connect: connection refused")
        return _said({"code": answer.code, "headers": answer.headers}, answer.body)

    # -- pages ----------------------------------------------------------------------------------------

    def _page(self, path: str) -> Session:
        path = path.partition("?")[0].strip("/")
        if path in ("healthz", "healthz/ping", "healthz/syncloop"):
            return _said(TEXT_HEAD, b"ok")
        if path in ("pods", "runningpods"):
            items = [pod.stored.object for pod in self._pods()]
            return _said(
                JSON_HEAD, orjson.dumps({"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items})
            )
        if path == "configz":
            return _said(JSON_HEAD, orjson.dumps(self._configuration()))
        if path.partition("/")[0] == "metrics" and (page := self._metrics.page(path.partition("/")[2])) is not None:
            return _said(METRICS_HEAD, page)
        if path == "stats/summary":
            return _said(JSON_HEAD, orjson.dumps(summary(self._sim.clock, self._runtime, self._node, self._pods())))
        raise KubeletError(NOT_FOUND, "404 page not found\n")

    def _configuration(self) -> dict[str, Any]:
        """What the kubelet runs with, as far as its runtime is concerned."""
        return {
            "kubeletconfig": {
                "cgroupDriver": self._runtime.cgroup_driver,
                "containerRuntimeEndpoint": f"unix://{self._runtime.socket}",
                "imageGCHighThresholdPercent": 85,
                "imageGCLowThresholdPercent": 80,
                "serializeImagePulls": True,
            }
        }

    # -- finding --------------------------------------------------------------------------------------

    def _pod(self, call: KubeletCall, missing: str) -> PodState:
        for pod in self._pods():
            if pod.stored.name == call.pod and pod.stored.namespace == call.namespace and not pod.gone:
                return pod
        raise KubeletError(NOT_FOUND, missing)

    def _running(self, call: KubeletCall) -> tuple[PodState, Container, ContainerSpec]:
        """The container to go into."""
        if not self._runtime.is_up:
            raise KubeletError(
                SERVER_ERROR, 'rpc error: code = Unavailable desc = connection error: desc = "transport: Error while '
                f'dialing: dial unix {self._runtime.socket}: connect: connection refused"',
            )  # fmt: skip
        pod = self._pod(call, "pod does not exist")
        spec = spec_of(pod, call.container)
        container = self._runtime.pod_status(pod.uid).latest(call.container)
        if spec is None or container is None or container.state is ContainerState.CREATED:
            raise KubeletError(SERVER_ERROR, f'container not found ("{call.container}")')
        if container.state is ContainerState.EXITED:
            raise KubeletError(SERVER_ERROR, f'container not found ("{call.container}")')
        return pod, container, spec

    def _by_id(self, pod: PodState, wanted: str) -> Container | None:
        short = wanted.rpartition("/")[2]
        containers = self._runtime.pod_status(pod.uid).containers
        return next((each for each in containers if each.id == short), None)

    async def environment_of(self, uid: str, container: Container) -> ContainerEnvironment | None:
        """What a process in a container of one of its Pods finds; None if there is no such Pod any more."""
        pod = next((each for each in self._pods() if each.uid == uid), None)
        spec = spec_of(pod, container.name) if pod is not None else None
        return await self._environment(pod, spec, container) if pod is not None and spec is not None else None

    async def _environment(self, pod: PodState, spec: ContainerSpec, container: Container) -> ContainerEnvironment:
        return await self._environments.of(
            pod.stored, pod.status, container.spec or spec, container.environment, started_at=container.started_at
        )


def spec_of(pod: PodState, name: str) -> ContainerSpec | None:
    """The container of that name: an ordinary, init or ephemeral one."""
    spec = pod.spec
    everything: Sequence[ContainerSpec] = (*spec.containers, *spec.init_containers, *spec.ephemeral_containers)
    return next((each for each in everything if each.name == name), None)


def _said(head: dict[str, Any], body: bytes) -> Session:
    theirs, ours = session_pair(head)
    ours.send(STDOUT, body)
    ours.finish()
    return theirs


def container_id(pod: str, status: dict[str, Any], name: str, *, previous: bool) -> str:
    """The id of the container whose log is meant; KubeletError if there is no log to show."""
    fields = ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses")
    entries = [entry for field in fields for entry in status.get(field) or () if entry["name"] == name]
    if not entries:
        raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is not available')
    entry = entries[0]
    state = entry.get("state") or {}
    last = (entry.get("lastState") or {}).get("terminated") or {}
    last_id = str(last.get("containerID") or "")
    if previous:
        if not last_id:
            raise KubeletError(BAD_REQUEST, f'previous terminated container "{name}" in pod "{pod}" not found')
        return last_id
    if "running" in state:
        return str(entry["containerID"])
    found = str((state.get("terminated") or {}).get("containerID") or "") or last_id
    if found:
        return found
    if "terminated" in state or last:
        raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is terminated')
    reason = (state.get("waiting") or {}).get("reason", "")
    why = {
        "ErrImagePull": ": image can't be pulled",
        "ImagePullBackOff": ": trying and failing to pull image",
        "": " - no logs yet",
    }.get(reason, f": {reason}")
    raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is waiting to start{why}')


class Used(NamedTuple):
    """What one running container uses. `cpu_seconds` is all that it ever did."""

    pod: PodState
    container: Container
    cpu_seconds: float
    memory_bytes: int


class KubeletMetrics:
    """The pages of one kubelet."""

    def __init__(
        self, clock: Clock, runtime: ContainerRuntime, node: NodeConfig, pods: Callable[[], Iterable[PodState]]
    ) -> None:
        self._clock = clock
        self._runtime = runtime
        self._node = node
        self._pods = pods
        self._cpu: dict[str, tuple[float, float]] = {}  # By container: its processor seconds, and when that was.

    def page(self, path: str) -> bytes | None:
        """The page at a path below /metrics; None if there is none."""
        collect = {"": self._own, "resource": self._resource, "cadvisor": self._cadvisor}.get(path)
        if collect is None:
            return None
        from prometheus_client import generate_latest  # Nothing that a run in virtual time needs.

        return generate_latest(Page(collect))

    def _own(self) -> Iterator[Metric]:
        pods = list(self._pods())
        volumes = sum(len(pod.spec.volumes) for pod in pods)
        running = sum(len(self._runtime.pod_status(pod.uid).running()) for pod in pods)
        yield gauge("kubelet_node_name", "The node's name. The count is always 1.", [((self._node.name,), 1)], "node")
        yield gauge("kubelet_running_pods", "Number of pods that have a running pod sandbox", [((), len(pods))])
        yield gauge("kubelet_running_containers", "Number of containers currently running", [(("running",), running)],
                    "container_state")  # fmt: skip
        yield gauge("volume_manager_total_volumes", "Number of volumes in Volume Manager",
                    [((f"{state}_state_of_world",), volumes) for state in ("actual", "desired")], "state")  # fmt: skip

    def _resource(self) -> Iterator[Metric]:
        used = self._used()
        cpu: list[Row] = [(names(each), each.cpu_seconds) for each in used]
        memory: list[Row] = [(names(each), each.memory_bytes) for each in used]
        started: list[Row] = [(names(each), unix_seconds(each.container)) for each in used]
        what = "Cumulative cpu time consumed by the {} in core-seconds"
        yield counter("container_cpu_usage_seconds", what.format("container"), cpu, *RESOURCE)
        yield gauge(MEMORY, "Current working set of the container in bytes", memory, *RESOURCE)
        yield gauge(STARTED, "Start time of the container since unix epoch in seconds", started, *RESOURCE)
        yield counter("pod_cpu_usage_seconds", what.format("pod"), by_pod(cpu), *RESOURCE[1:])
        yield gauge("pod_memory_working_set_bytes", "Current working set of the pod in bytes", by_pod(memory),
                    *RESOURCE[1:])  # fmt: skip
        seconds = self._clock.now() * SYSTEM_CPU_MILLI / 1000 + sum(each.cpu_seconds for each in used)
        memory_bytes = system_memory(value(self._node.capacity["memory"])) + sum(each.memory_bytes for each in used)
        yield counter("node_cpu_usage_seconds", what.format("node"), [((), seconds)])
        yield gauge("node_memory_working_set_bytes", "Current working set of the node in bytes", [((), memory_bytes)])
        yield gauge("resource_scrape_error", "1 if there was an error while getting container metrics, 0 otherwise",
                    [((), 0)])  # fmt: skip

    def _cadvisor(self) -> Iterator[Metric]:
        used = self._used()
        cpu: list[Row] = [((*cgroup(each), "total"), each.cpu_seconds) for each in used]
        memory: list[Row] = [(cgroup(each), each.memory_bytes) for each in used]
        started: list[Row] = [(cgroup(each), unix_seconds(each.container)) for each in used]
        yield counter("container_cpu_usage_seconds", "Cumulative cpu time consumed in seconds.", cpu, *CADVISOR, "cpu")
        yield gauge(MEMORY, "Current working set in bytes.", memory, *CADVISOR)
        yield gauge("container_memory_usage_bytes", "Current memory usage in bytes, including all memory regardless of "
                    "when it was accessed", memory, *CADVISOR)  # fmt: skip
        yield gauge("container_memory_rss", "Size of RSS in bytes.", memory, *CADVISOR)
        yield gauge(STARTED, "Start time of the container since unix epoch in seconds.", started, *CADVISOR)
        cores, size = (value(self._node.capacity[resource]) for resource in ("cpu", "memory"))
        yield gauge("machine_cpu_cores", "Number of logical CPU cores.", [((), cores)])
        yield gauge("machine_memory_bytes", "Amount of memory installed on the machine.", [((), size)])

    def _used(self) -> list[Used]:
        """What every running container uses; those that have ended are forgotten."""
        found = [(pod, each) for pod in self._pods() for each in self._runtime.pod_status(pod.uid).running()]
        now = self._clock.now()
        before = self._cpu
        self._cpu = {}
        used = []
        for pod, container in found:
            cores = self._runtime.container_stats(container).cpu_milli / 1000
            seconds, at = before.get(container.id, (0.0, container.started_ns / NANOSECONDS_PER_SECOND))
            seconds += cores * (now - at)
            self._cpu[container.id] = seconds, now
            used.append(Used(pod, container, seconds, container_usage(self._runtime, container).memory))
        return used


class Page:
    """What `generate_latest` reads."""

    def __init__(self, collect: Callable[[], Iterator[Metric]]) -> None:
        self.collect = collect


def names(used: Used) -> Sequence[str]:
    """The values of `RESOURCE`."""
    return (used.container.name, used.pod.stored.name, used.pod.stored.namespace)


def cgroup(used: Used) -> Sequence[str]:
    """The values of `CADVISOR`."""
    pod = used.pod
    container = used.container
    path = f"/kubepods/pod{pod.uid}/{container.id}"
    return (container.name, path, container.image, container.id, pod.stored.namespace, pod.stored.name)


def unix_seconds(container: Container) -> float:
    """When a container has started."""
    return parse_timestamp_ns(container.started_at) / NANOSECONDS_PER_SECOND


def by_pod(rows: Iterable[Row]) -> list[Row]:
    """Sums the containers' values by Pod."""
    sums: dict[tuple[str, ...], float] = {}
    for labels, number in rows:
        sums[tuple(labels[1:])] = sums.get(tuple(labels[1:]), 0) + number
    return list(sums.items())


def gauge(name: str, what: str, rows: Iterable[Row], *labels: str) -> Metric:
    """A gauge with its values."""
    from prometheus_client.core import GaugeMetricFamily

    family = GaugeMetricFamily(name, what, labels=labels)
    for names, number in rows:
        family.add_metric(names, number)
    return family


def counter(name: str, what: str, rows: Iterable[Row], *labels: str) -> Metric:
    """A counter with its values; its series end with `_total`."""
    from prometheus_client.core import CounterMetricFamily

    family = CounterMetricFamily(name, what, labels=labels)
    for names, number in rows:
        family.add_metric(names, number)
    return family


def summary(clock: Clock, runtime: ContainerRuntime, node: NodeConfig, pods: Iterable[PodState]) -> Object:
    """The page: the node, and each Pod with its running containers."""
    now = clock.timestamp()
    running = [(pod, [(each, container_usage(runtime, each)) for each in found]) for pod, found in (
        (pod, runtime.pod_status(pod.uid).running()) for pod in pods
    )]  # fmt: skip
    used = [usage for _, found in running for _, usage in found]
    runtime.disk.container_bytes = sum(each.disk for each in used)
    told = [_pod(pod, found, runtime, now) for pod, found in running]
    nanocores = SYSTEM_CPU_MILLI * NANOCORES_PER_MILLI + sum(
        container["cpu"]["usageNanoCores"] for pod in told for container in pod["containers"]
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
            "fs": _disk(now, runtime, runtime.disk.used_bytes()),
            "runtime": {"imageFs": _disk(now, runtime, runtime.disk.image_bytes())},
            "rlimit": {"time": now, "maxpid": node.configuration.pid_max, "curproc": processes},
        },
        "pods": told,
    }


def _pod(pod: PodState, running: list[tuple[Container, ContainerUsage]], runtime: ContainerRuntime, now: str) -> Object:
    containers = []
    for container, usage in running:
        cpu_milli = runtime.container_stats(container).cpu_milli
        used = _usage(now, cpu_milli * NANOCORES_PER_MILLI, usage.memory)
        written = 0 if usage.volume else usage.disk
        root = {**_disk(now, runtime, written), "inodesUsed": written // BYTES_PER_FILE}
        containers.append({"name": container.name, "startTime": container.started_at, **used, "rootfs": root})
    reference = {"name": pod.stored.name, "namespace": pod.stored.namespace, "uid": pod.uid}
    found: Object = {"podRef": reference, "startTime": pod.start_time, "containers": containers}
    if containers:
        found["ephemeral-storage"] = _disk(now, runtime, sum(usage.disk for _, usage in running))
        found["process_stats"] = {"process_count": sum(usage.processes for _, usage in running)}
    return found


def _disk(now: str, runtime: ContainerRuntime, used: int) -> Object:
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
