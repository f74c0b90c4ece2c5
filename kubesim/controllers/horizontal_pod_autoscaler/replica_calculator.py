"""Pure functions that calculate the replica count that brings a metric to its target.

The formula is `ceil(usage / target * ready Pods)`. A usage ratio within the tolerance of 1 changes nothing.

Missing data is treated conservatively, so that it can only make a change smaller. For a scale-down, Pods without
metrics are assumed to use their full request. For a scale-up, they and the unready Pods are assumed to use nothing.

Left out: upstream rounds a negative average towards zero, not down.
Upstream: pkg/controller/podautoscaler/replica_calculator.go.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from functools import cache
from typing import NamedTuple

import msgspec

from kubesim.api.quantity import milli
from kubesim.api.scheduling import pod_level_requests, pod_requests
from kubesim.api.stored import Stored
from kubesim.api.views import Pod, PodSpec
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import MetricsError, PodMetric
from kubesim.controllers.pods import get_pod_ready_condition
from kubesim.flags.configuration import HpaConfiguration
from kubesim.sim import parse_timestamp

CPU = "cpu"


class Tolerances(msgspec.Struct, frozen=True):
    """How far below and above 1 the usage ratio may be without causing a change."""

    down: float
    up: float

    def is_within(self, ratio: float) -> bool:
        """Whether a usage ratio is within the tolerances."""
        return 1.0 - self.down <= ratio <= 1.0 + self.up


class Usage(msgspec.Struct, frozen=True):
    """The usage ratio, the utilization in percent of the requests (if known), and the average in milli-units."""

    ratio: float
    percent: int | None
    average: int


class Basis(Enum):
    """The branch of the calculation that produced a proposal."""

    FORMULA = auto()
    TOLERANCE = auto()
    UNCERTAIN = auto()  # The conservative estimate contradicts the measured usage.


class Proposal(msgspec.Struct, frozen=True):
    """A replica count, and the usage that it was calculated from."""

    replicas: int
    usage: Usage
    basis: Basis
    pods: int = 0  # The number of Pods that the formula multiplied by the usage ratio.
    estimate: Usage | None = None  # The usage including the Pods whose usage was assumed.
    assumed: int = 0  # The number of those Pods.
    containers: Mapping[str, int | None] = {}  # If `usage` is a sum: the utilization of each container, in percent.


class PodClassification(NamedTuple):
    """The number of ready Pods, and the names of the unready, missing and ignored Pods."""

    ready: int
    unready: list[str]
    missing: list[str]
    ignored: list[str]


Measure = Callable[[Mapping[str, int]], Usage]


def get_resource_replicas(
    pods: Sequence[Stored],
    metrics: Mapping[str, PodMetric],
    target_percent: int,
    resource: str,
    container: str,
    current: int,
    tolerances: Tolerances,
    now: float,
    config: HpaConfiguration,
) -> Proposal:
    """Calculates the replicas for a target utilization, which is a percentage of the Pods' requests."""
    # A missing request is reported only if there are Pods with metrics.
    get_requests = cache(lambda: calculate_requests(pods, resource, container))
    fallback = max(100, target_percent)

    def measure(values: Mapping[str, int]) -> Usage:
        requests = get_requests()
        measured = [name for name in values if name in requests]
        requested = sum(requests[name] for name in measured)
        if not requested:
            raise MetricsError("no metrics returned matched known pods")
        used = sum(values[name] for name in measured)
        percent = used * 100 // requested
        return Usage(percent / target_percent, percent, used // len(measured))

    def fallback_usage(name: str) -> int:
        return get_requests()[name] * fallback // 100

    return calculate_replicas(pods, metrics, resource, measure, fallback_usage, current, tolerances, now, config)


def calc_plain_metric_replicas(
    pods: Sequence[Stored],
    metrics: Mapping[str, PodMetric],
    target: int,
    resource: str,
    current: int,
    tolerances: Tolerances,
    now: float,
    config: HpaConfiguration,
) -> Proposal:
    """Calculates the replicas for a target average value, in milli-units."""

    def measure(values: Mapping[str, int]) -> Usage:
        average = sum(values.values()) // len(values)
        return Usage(average / target, None, average)

    return calculate_replicas(pods, metrics, resource, measure, lambda _: target, current, tolerances, now, config)


def calculate_replicas(
    pods: Sequence[Stored],
    metrics: Mapping[str, PodMetric],
    resource: str,
    measure: Measure,
    fallback_usage: Callable[[str], int],
    current: int,
    tolerances: Tolerances,
    now: float,
    config: HpaConfiguration,
) -> Proposal:
    """Returns the replica count that brings the usage ratio to 1."""
    if not pods:
        raise MetricsError("no pods returned by selector while calculating replica count")
    groups = group_pods(pods, metrics, resource, now, config)
    excluded = {*groups.unready, *groups.ignored}
    values = {name: metric.value for name, metric in metrics.items() if name not in excluded}
    if not values:
        raise MetricsError("did not receive metrics for targeted pods (pods might be unready)")
    usage = measure(values)
    scale_up_with_unready = bool(groups.unready) and usage.ratio > 1.0
    if not scale_up_with_unready and not groups.missing:
        if tolerances.is_within(usage.ratio):
            return Proposal(current, usage, Basis.TOLERANCE)
        return Proposal(math.ceil(usage.ratio * groups.ready), usage, Basis.FORMULA, groups.ready)
    if usage.ratio != 1.0:
        values |= {name: fallback_usage(name) if usage.ratio < 1.0 else 0 for name in groups.missing}
    if scale_up_with_unready:
        values |= dict.fromkeys(groups.unready, 0)
    estimate = measure(values)
    ratio = estimate.ratio
    assumed = len(groups.missing) + (len(groups.unready) if scale_up_with_unready else 0)
    if tolerances.is_within(ratio):
        return Proposal(current, usage, Basis.TOLERANCE, estimate=estimate, assumed=assumed)
    replicas = math.ceil(ratio * len(values))
    changes_direction = (usage.ratio < 1.0 < ratio) or (usage.ratio > 1.0 > ratio)
    if changes_direction or (ratio < 1.0 and replicas > current) or (ratio > 1.0 and replicas < current):
        return Proposal(current, usage, Basis.UNCERTAIN, assumed=assumed)
    return Proposal(replicas, usage, Basis.FORMULA, len(values), estimate, assumed)


def group_pods(
    pods: Sequence[Stored], metrics: Mapping[str, PodMetric], resource: str, now: float, config: HpaConfiguration
) -> PodClassification:
    """Classifies Pods. Failed and terminating Pods are ignored, and starting Pods are unready for CPU metrics."""
    groups = PodClassification(0, [], [], [])
    ready = 0
    for stored in pods:
        pod = stored.view(Pod)
        if pod.metadata.deletion_timestamp or pod.status.phase == "Failed":
            groups.ignored.append(stored.name)
        elif pod.status.phase == "Pending":
            groups.unready.append(stored.name)
        elif stored.name not in metrics:
            groups.missing.append(stored.name)
        elif resource == CPU and is_starting(pod, metrics[stored.name], now, config):
            groups.unready.append(stored.name)
        else:
            ready += 1
    return groups._replace(ready=ready)


def is_starting(pod: Pod, metric: PodMetric, now: float, config: HpaConfiguration) -> bool:
    """Whether a Pod's CPU metric may still include the usage spike of its startup."""
    condition = get_pod_ready_condition(pod)
    if condition is None or not pod.status.start_time:
        return True
    started = parse_timestamp(pod.status.start_time)
    changed = parse_timestamp(condition.last_transition_time) if condition.last_transition_time else 0.0
    if started + config.cpu_initialization_period > now:
        return condition.status == "False" or metric.time < changed + metric.window_seconds
    return condition.status == "False" and started + config.initial_readiness_delay > changed


def calculate_requests(pods: Sequence[Stored], resource: str, container: str) -> dict[str, int]:
    """Returns each Pod's request in milli-units. Raises MetricsError if a request is missing."""
    requests: dict[str, int] = {}
    for pod in pods:
        spec = pod.view(Pod).spec
        if not container and pod_level_requests(spec):
            requests[pod.name] = calculate_pod_level_requests(pod.name, spec, resource)
        else:
            requests[pod.name] = calculate_pod_requests_from_containers(pod.name, spec, resource, container)
    return requests


def calculate_pod_level_requests(name: str, spec: PodSpec, resource: str) -> int:
    """Returns the request of a Pod with `spec.resources`, whose containers need no requests."""
    request = pod_requests(spec).get(resource)
    if request is None:
        raise MetricsError(f"missing pod-level request for {resource} in Pod {name}")
    return request if resource == CPU else milli(request)


def calculate_pod_requests_from_containers(name: str, spec: PodSpec, resource: str, container: str) -> int:
    """Returns the total request of a Pod's containers and sidecars, or only that of `container`."""
    sidecars = [each for each in spec.init_containers if each.restart_policy == "Always"]
    containers = [each for each in (*spec.containers, *sidecars) if container in ("", each.name)]
    if not containers:
        raise MetricsError(f"container {container} not found in Pod {name}")
    total = 0
    for each in containers:
        request = each.resources.requests.get(resource) if each.resources else None
        if request is None:
            raise MetricsError(f"missing request for {resource} in container {each.name} of Pod {name}")
        total += milli(request)
    return total
