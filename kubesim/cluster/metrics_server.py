"""metrics-server: scrapes each kubelet periodically, and serves resource usage to `kubectl top` and the HPA.

The real one is a Pod that reads /metrics/resource from each kubelet, keeps two samples in memory and serves the
metrics.k8s.io API through an APIService. Here that Pod is a placeholder: the API server forwards requests only while it
is ready, but this component does the work on the control plane host. The real one divides the CPU time between its
two samples by the time between them. This one requests the average over that window from /stats/summary, so it needs no
second sample, and scrapes can be skipped in idle time.

Upstream: sigs.k8s.io/metrics-server. Left out: usage history, network and disk metrics, watches, and the absence of
metrics for a container that is less than 10 s old.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from operator import attrgetter

import msgspec

from kubesim.api import json_codec
from kubesim.api.durations import go_duration
from kubesim.api.errors import MethodNotSupportedError, NotFoundError
from kubesim.api.extension import (
    DISCOVER,
    METRICS_GROUP,
    METRICS_SERVER_ENDPOINT,
    NODE_METRICS,
    POD_METRICS,
    is_metrics_server,
)
from kubesim.api.resources import NODES, PODS, Resource
from kubesim.api.selection import SelectionPredicate
from kubesim.api.selectors import parse_label_selector
from kubesim.api.services import kubelet_uid_of
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import KubeletCall, KubeletError, Request, Response
from kubesim.client.client import Client
from kubesim.client.informer import Informer, Informers
from kubesim.client.pod_groups import PodGroups
from kubesim.flags.command_line import simulated_flags
from kubesim.flags.extra_config import ExtraConfig, FlagError
from kubesim.flags.history import flags_at
from kubesim.runtime.cpu_time import window_of
from kubesim.sim import NANOSECONDS_PER_SECOND, NetworkError, Simulation, Tasks
from kubesim.sim.clock import parse_timestamp_ns

SCRAPE_SECONDS_MAX = 10.0
ALSO_KNOWN_AS = {NODE_METRICS: "nodemetrics", POD_METRICS: "podmetrics"}


class Sample(msgspec.Struct, frozen=True):
    """The resource usage at the time of a scrape."""

    timestamp: str
    window_seconds: float  # CPU usage is the average over this time before the timestamp.
    usage: dict[str, tuple[int, int]]  # By container ("" for a node): nanocores, bytes.


class MetricsServer:
    """The metrics server. It uses `client`, and its endpoint is on `host`."""

    def __init__(self, sim: Simulation, client: Client, host: str) -> None:
        self._sim = sim
        self._host = host
        self._tasks = Tasks("metrics-server")
        self.informers = Informers(sim, client)
        self._nodes = self.informers.of(NODES)
        self._pods = self.informers.of(PODS)
        self._groups = PodGroups(self._pods)  # HPAs query the same few Pods repeatedly.
        self._of_nodes: dict[str, Sample] = {}
        self._of_pods: dict[str, dict[str, Sample]] = {}  # By node, then by UID.

    async def run(self) -> None:
        """Runs until it is cancelled."""
        try:
            self._tasks.spawn(self.informers.run(), "informers")
            await self._nodes.wait_synced()
            await self._pods.wait_synced()
            self._sim.network.attach(METRICS_SERVER_ENDPOINT, self._host, self.handle)
            while True:
                resolution = self._resolution()
                await self._scrape(resolution)
                with self._sim.loop.idle.extend_lead_time(round(resolution * NANOSECONDS_PER_SECOND)):
                    await self._sim.loop.sleep_period(resolution)
        finally:
            self._sim.network.detach(METRICS_SERVER_ENDPOINT)
            await self._tasks.stop()

    # -- scraping the kubelets ----------------------------------------------------------------------------

    def _resolution(self) -> float:
        """The `--metric-resolution` of the newest metrics-server Pod, or else that of the cluster's flags."""
        found = [
            (pod.object["metadata"]["creationTimestamp"], resolution)
            for pod in self._pods.list()
            if (resolution := resolution_of(pod.object))
        ]
        if found:
            return max(found)[1]
        return flags_at(self._sim.trace.flag_changes, self._sim.clock.now_ns()).metrics_server.resolution

    async def _scrape(self, resolution: float) -> None:
        """Scrapes all nodes concurrently. A node that does not respond has no metrics until it responds again."""
        names = [node.name for node in self._nodes.list()]
        for gone in [name for name in self._of_nodes if name not in names]:
            self._forget(gone)
        for name in names:
            self._tasks.spawn(self._scrape_node(name, resolution), f"scrape/{name}")

    async def _scrape_node(self, name: str, resolution: float) -> None:
        try:
            async with asyncio.timeout(SCRAPE_SECONDS_MAX):
                session = await self._sim.network.request(
                    "metrics-server", f"kubelet/{name}", KubeletCall("stats/summary", options={"window": resolution})
                )
                chunks = []
                while (frame := await session.receive()) is not None:
                    chunks.append(frame.data)
        except NetworkError, KubeletError, TimeoutError:
            self._forget(name)
            return
        summary = json_codec.loads(b"".join(chunks))
        node = summary["node"]
        self._of_nodes[name] = Sample(node["cpu"]["time"], resolution, {"": used_by(node)})
        self._of_pods[name] = {
            pod["podRef"]["uid"]: sample_of(pod, resolution) for pod in summary["pods"] if pod["containers"]
        }

    def _forget(self, node: str) -> None:
        self._of_nodes.pop(node, None)
        self._of_pods.pop(node, None)

    # -- serving the metrics API --------------------------------------------------------------------------

    async def handle(self, message: Request | str) -> object:
        """Serves a request that the API server has forwarded."""
        if message == DISCOVER:
            return (NODE_METRICS, POD_METRICS)
        assert isinstance(message, Request), "an apiserver sends requests"
        if message.verb == "get":
            return self._get(message)
        if message.verb == "list":
            return self._list(message)
        raise MethodNotSupportedError("the server does not allow this method on the requested resource")

    def _get(self, request: Request) -> Response:
        key = f"{request.namespace}/{request.name}" if request.namespace else request.name
        about = self._source(request.resource).get(key)
        metrics = self._metrics(request.resource, about) if about is not None else None
        if metrics is None:
            raise self._not_found(request.resource, key)
        return Response(200, metrics)

    def _list(self, request: Request) -> Response:
        options = request.options
        matches = SelectionPredicate(request.resource, request.namespace, options).matches
        if request.resource == POD_METRICS and request.namespace and options.label_selector:
            selector = parse_label_selector(options.label_selector)
            groups = self._groups.groups(request.namespace, options.label_selector, selector)
            candidates: Sequence[Stored] = self._groups.pods(request.namespace, groups)
        else:
            candidates = self._source(request.resource).list(request.namespace)
        found = [about for about in candidates if matches is None or matches(about.object)]
        found.sort(key=attrgetter("key"))
        items = [metrics for about in found if (metrics := self._metrics(request.resource, about)) is not None]
        return Response(200, items=items)

    def _source(self, resource: Resource) -> Informer:
        return self._nodes if resource == NODE_METRICS else self._pods

    def _metrics(self, resource: Resource, about: Stored) -> Stored | None:
        """The NodeMetrics or PodMetrics of a Node or Pod, None if there are none."""
        if resource == NODE_METRICS:
            sample = self._of_nodes.get(about.name)
        elif about.object["status"].get("phase") != "Running":
            return None
        else:
            uid = kubelet_uid_of(about.object)
            sample = self._of_pods.get(about.object["spec"].get("nodeName", ""), {}).get(uid)
        if sample is None:
            return None
        metadata = {"name": about.name, "creationTimestamp": self._sim.clock.timestamp()}
        if about.namespace:
            metadata["namespace"] = about.namespace
        if labels := about.object["metadata"].get("labels"):
            metadata["labels"] = labels
        obj: Object = {
            "kind": resource.kind, "apiVersion": resource.api_version, "metadata": metadata,
            "timestamp": sample.timestamp, "window": go_duration(sample.window_seconds),
        }  # fmt: skip
        if resource == NODE_METRICS:
            obj["usage"] = usage_of(*sample.usage[""])
        else:
            obj["containers"] = [{"name": name, "usage": usage_of(*used)} for name, used in sample.usage.items()]
        return Stored(0, obj)

    def _not_found(self, resource: Resource, key: str) -> NotFoundError:
        plural = ALSO_KNOWN_AS[resource]
        details = {"name": key, "group": METRICS_GROUP, "kind": plural}
        return NotFoundError(f'{plural}.{METRICS_GROUP} "{key}" not found', details)


def resolution_of(pod: Object) -> float | None:
    """The `--metric-resolution` of a metrics-server Pod. None for another Pod, or for a value that is not simulated."""
    for container in pod["spec"]["containers"]:
        if not is_metrics_server(container["image"]):
            continue
        words = [*(container.get("command") or ()), *(container.get("args") or ())]
        if flags := simulated_flags("metrics-server", words):
            with suppress(FlagError):
                return ExtraConfig(flags).metrics_server.resolution
    return None


def sample_of(pod: Object, resolution: float) -> Sample:
    """Converts a Pod's entry of /stats/summary. Its window is that of its newest container."""
    timestamp = pod["cpu"]["time"]
    started = max(container["startTime"] for container in pod["containers"])
    age_seconds = (parse_timestamp_ns(timestamp) - parse_timestamp_ns(started)) / NANOSECONDS_PER_SECOND
    usage = {container["name"]: used_by(container) for container in pod["containers"]}
    return Sample(timestamp, window_of(age_seconds, resolution), usage)


def used_by(stats: Object) -> tuple[int, int]:
    """Returns the CPU usage in nanocores and the memory in bytes from an entry of /stats/summary."""
    return stats["cpu"]["usageNanoCores"], stats["memory"]["workingSetBytes"]


def usage_of(nanocores: int, memory_bytes: int) -> Object:
    """Formats CPU and memory usage as quantities."""
    return {"cpu": nanocores_quantity(nanocores), "memory": bytes_quantity(memory_bytes)}


def nanocores_quantity(nanocores: int) -> str:
    """Formats CPU usage as the shortest quantity: `250m`, `1`, `1500u`, `7n`."""
    for suffix, unit in (("", 10**9), ("m", 10**6), ("u", 10**3)):
        if nanocores % unit == 0:
            return f"{nanocores // unit}{suffix}" if nanocores else "0"
    return f"{nanocores}n"


def bytes_quantity(memory_bytes: int) -> str:
    """Formats bytes in the largest binary unit that divides them evenly."""
    for suffix, unit in (("Gi", 1 << 30), ("Mi", 1 << 20), ("Ki", 1 << 10)):
        if memory_bytes and memory_bytes % unit == 0:
            return f"{memory_bytes // unit}{suffix}"
    return str(memory_bytes)
