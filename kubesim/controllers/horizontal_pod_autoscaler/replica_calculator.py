"""Computes the number of replicas that brings a metric to its target. Pure.

It is the ratio of usage to target, times the number of measured Pods, rounded up; a ratio near 1 changes nothing. When
scaling down, Pods without a metric count as using their full request, when scaling up as using nothing. Pods that are
not ready count as using nothing. So missing metrics never make a change larger.
Upstream: pkg/controller/podautoscaler/replica_calculator.go.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import msgspec

from kubesim.api.cron import CronError, duration_seconds
from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.extension import POD_METRICS
from kubesim.api.quantity import milli
from kubesim.api.stored import Stored
from kubesim.api.views import Pod, PodMetrics
from kubesim.api.wire import Options
from kubesim.client.client import Client
from kubesim.controllers.pods import get_pod_ready_condition
from kubesim.sim import parse_timestamp

CPU = "cpu"
CPU_INITIALIZATION_SECONDS = 300.0  # --horizontal-pod-autoscaler-cpu-initialization-period
INITIAL_READINESS_SECONDS = 30.0  # --horizontal-pod-autoscaler-initial-readiness-delay
TOLERANCE = 0.1  # --horizontal-pod-autoscaler-tolerance


class Tolerances(msgspec.Struct, frozen=True):
    """By how much the ratio may differ from 1, below and above."""

    down: float = TOLERANCE
    up: float = TOLERANCE

    def allow(self, ratio: float) -> bool:
        """Whether a ratio is near enough to 1 to change nothing."""
        return 1.0 - self.down <= ratio <= 1.0 + self.up


class Usage(msgspec.Struct, frozen=True):
    """The ratio of usage to target, and the usage in percent of requests (None without any) and in thousandths."""

    ratio: float
    percent: int | None
    average: int


class Proposal(msgspec.Struct, frozen=True):
    """A number of replicas, and the usage that it follows from."""

    replicas: int
    usage: Usage


class Groups(NamedTuple):
    """The number of ready Pods, and the names of the others by how their metrics count."""

    ready: int
    unready: list[str]
    missing: list[str]
    ignored: list[str]


Measure = Callable[[Mapping[str, int]], Usage]


def by_utilization(
    pods: Sequence[Stored], metrics: Mapping[str, PodMetric], target_percent: int, resource: str, container: str,
    current: int, tolerances: Tolerances, now: float,
) -> Proposal:  # fmt: skip
    """From the usage in percent of what the Pods request."""
    requests = pod_requests(pods, resource, container)
    fallback = max(100, target_percent)

    def measure(values: Mapping[str, int]) -> Usage:
        known = [name for name in values if name in requests]
        requested = sum(requests[name] for name in known)
        if not known or not requested:
            raise MetricsError("no metrics returned matched known pods")
        used = sum(values[name] for name in known)
        percent = used * 100 // requested
        return Usage(percent / target_percent, percent, used // len(known))

    def when_missing(name: str) -> int:
        return requests[name] * fallback // 100

    return propose(pods, metrics, resource, measure, when_missing, current, tolerances, now)


def by_average(
    pods: Sequence[Stored], metrics: Mapping[str, PodMetric], target: int, resource: str, current: int,
    tolerances: Tolerances, now: float,
) -> Proposal:  # fmt: skip
    """From the average usage, in thousandths."""

    def measure(values: Mapping[str, int]) -> Usage:
        average = sum(values.values()) // len(values)
        return Usage(average / target, None, average)

    return propose(pods, metrics, resource, measure, lambda _: target, current, tolerances, now)


def propose(
    pods: Sequence[Stored], metrics: Mapping[str, PodMetric], resource: str, measure: Measure,
    when_missing: Callable[[str], int], current: int, tolerances: Tolerances, now: float,
) -> Proposal:  # fmt: skip
    """The number of replicas that brings the ratio to 1."""
    if not pods:
        raise MetricsError("no pods returned by selector while calculating replica count")
    groups = group_pods(pods, metrics, resource, now)
    left_out = {*groups.unready, *groups.ignored}
    values = {name: metric.value for name, metric in metrics.items() if name not in left_out}
    if not values:
        raise MetricsError("did not receive metrics for targeted pods (pods might be unready)")
    usage = measure(values)
    counts_unready = bool(groups.unready) and usage.ratio > 1.0
    if not counts_unready and not groups.missing:
        if tolerances.allow(usage.ratio):
            return Proposal(current, usage)
        return Proposal(math.ceil(usage.ratio * groups.ready), usage)
    if usage.ratio != 1.0:
        values |= {name: when_missing(name) if usage.ratio < 1.0 else 0 for name in groups.missing}
    if counts_unready:
        values |= dict.fromkeys(groups.unready, 0)
    ratio = measure(values).ratio
    turned = (usage.ratio < 1.0 < ratio) or (usage.ratio > 1.0 > ratio)
    if tolerances.allow(ratio) or turned:
        return Proposal(current, usage)
    replicas = math.ceil(ratio * len(values))
    if (ratio < 1.0 and replicas > current) or (ratio > 1.0 and replicas < current):
        return Proposal(current, usage)
    return Proposal(replicas, usage)


def group_pods(pods: Sequence[Stored], metrics: Mapping[str, PodMetric], resource: str, now: float) -> Groups:
    """Ignores failed and terminating Pods; the cpu of a Pod that is starting does not count yet."""
    groups = Groups(0, [], [], [])
    ready = 0
    for stored in pods:
        pod = stored.view(Pod)
        if pod.metadata.deletion_timestamp or pod.status.phase == "Failed":
            groups.ignored.append(stored.name)
        elif pod.status.phase == "Pending":
            groups.unready.append(stored.name)
        elif stored.name not in metrics:
            groups.missing.append(stored.name)
        elif resource == CPU and is_starting(pod, metrics[stored.name], now):
            groups.unready.append(stored.name)
        else:
            ready += 1
    return groups._replace(ready=ready)


def is_starting(pod: Pod, metric: PodMetric, now: float) -> bool:
    """Whether a Pod's cpu metric may still include its start."""
    condition = get_pod_ready_condition(pod)
    if condition is None or not pod.status.start_time:
        return True
    started = parse_timestamp(pod.status.start_time)
    changed = parse_timestamp(condition.last_transition_time)
    if started + CPU_INITIALIZATION_SECONDS > now:
        return condition.status == "False" or metric.time < changed + metric.window_seconds
    return condition.status == "False" and started + INITIAL_READINESS_SECONDS > changed


def pod_requests(pods: Sequence[Stored], resource: str, container: str) -> dict[str, int]:
    """The request of each Pod, in thousandths; an error if a container has none."""
    requests: dict[str, int] = {}
    for stored in pods:
        spec = stored.view(Pod).spec
        sidecars = [each for each in spec.init_containers if each.restart_policy == "Always"]
        if container and all(each.name != container for each in (*spec.containers, *sidecars)):
            raise MetricsError(f"container {container} not found in Pod {stored.name}")
        total = 0
        for each in (*spec.containers, *sidecars):
            if container and each.name != container:
                continue
            request = each.resources.requests.get(resource) if each.resources else None
            if request is None:
                where = f"container {each.name} of Pod {stored.name}"
                raise MetricsError(f"missing request for {resource} in {where}")
            total += milli(request)
        requests[stored.name] = total
    return requests


# -- resource metrics ----------------------------------------------------------------------------------
# Reads the cpu and memory usage of Pods from the resource metrics API (metrics.k8s.io).
#
# A metrics server serves it behind the apiserver. Without one the apiserver does not know the resource; the messages
# below are those that client-go makes of its answer. `custom_metrics` reads other metrics.
# Upstream: pkg/controller/podautoscaler/metrics/client.go, k8s.io/metrics.

NO_EXTERNAL_METRICS = (
    "unable to fetch metrics from external metrics API: the server could not find the requested resource "
    "(get {}.external.metrics.k8s.io)"
)


class MetricsError(Exception):
    """There is no usable metric; the message is part of events and conditions."""


class PodMetric(msgspec.Struct, frozen=True):
    """What one Pod uses, in thousandths, over the `window_seconds` before `time` (since 1970)."""

    value: int
    time: float = 0.0
    window_seconds: float = 60.0


async def resource_metrics(
    client: Client, namespace: str, selector: str, resource: str, container: str = ""
) -> dict[str, PodMetric]:
    """The usage of `resource` by Pod name: of all containers, or of one."""
    try:
        found = await client.list(POD_METRICS, namespace, Options(label_selector=selector))
    except NotFoundError as error:
        words = f"unable to fetch metrics from resource metrics API: {error} (get {POD_METRICS.qualified})"
        raise MetricsError(words) from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from resource metrics API: {error}") from error
    if not found.items:
        raise MetricsError("no metrics returned from resource metrics API")
    metrics: dict[str, PodMetric] = {}
    for item in found.items:
        view = item.view(PodMetrics)
        usages = usages_of(view, resource, container)
        if usages and None not in usages:
            metrics[item.name] = PodMetric(
                sum(usage for usage in usages if usage is not None),
                parse_timestamp(view.timestamp),
                seconds(view.window),
            )
    return metrics


def usages_of(metrics: PodMetrics, resource: str, container: str) -> Sequence[int | None]:
    """The usage of each container, or of the one called `container`; None where it is missing."""
    containers = metrics.containers
    if container:
        containers = tuple(each for each in containers if each.name == container)
    usages = [each.usage.get(resource) for each in containers]
    return [None if usage is None else milli(usage) for usage in usages]


def seconds(window: str) -> float:
    """Go's "30s"; a minute if it cannot be read."""
    try:
        return float(duration_seconds(window))
    except CronError:
        return 60.0
