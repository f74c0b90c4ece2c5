"""Calculates the replica count for the metric types Pods, Object and External.

A `value` target is compared with the metric itself. An `averageValue` target is compared with the metric divided by the
number of Pods. Object and External metrics exist without Pods, so only they can scale a target up from zero.

Left out: the overflow of 32-bit and 64-bit integers. Upstream's average over 0 Pods overflows too.
Upstream: GetMetricReplicas, GetObjectMetricReplicas and GetExternalMetricReplicas in replica_calculator.go, and
computeStatusForPodsMetric and its siblings in horizontal.go, in pkg/controller/podautoscaler.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.quantity import format_quantity, milli
from kubesim.api.selectors import text_in_go
from kubesim.api.stored import Object, Stored
from kubesim.api.views import (
    ExternalMetricSource,
    ObjectMetricSource,
    Pod,
    PodsMetricSource,
)
from kubesim.client.client import Client
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import (
    MetricsError,
    get_external_metric,
    get_object_metric,
    get_raw_metric,
    validate_selector,
)
from kubesim.controllers.horizontal_pod_autoscaler.replica_calculator import (
    Basis,
    Proposal,
    Tolerances,
    Usage,
    calc_plain_metric_replicas,
)
from kubesim.controllers.pods import is_pod_ready
from kubesim.flags.configuration import HpaConfiguration

MetricResult = tuple[Proposal, Object, str]  # The proposal, the entry for `status.currentMetrics`, and a description.
NO_VALUE = "invalid {} metric source: neither a value target nor an average value target was set"


class ScaleTarget(NamedTuple):
    """The scale target: its Pods, their selector, and the replicas in its spec and in its status."""

    namespace: str
    selector: str
    pods: Sequence[Stored]
    replicas: int
    status_replicas: int


class CustomMetricsReader:
    """Reads custom and external metrics for one scale target.

    Each method takes the metric source both as a view and as the raw dict, parts of which are copied to the status.
    """

    def __init__(
        self,
        client: Client,
        kinds: CustomKinds,
        target: ScaleTarget,
        tolerances: Tolerances,
        now: float,
        config: HpaConfiguration,
    ) -> None:
        self._client = client
        self._kinds = kinds
        self._target = target
        self._tolerances = tolerances
        self._now = now
        self._config = config

    async def pods(self, source: PodsMetricSource, raw_source: Object) -> MetricResult:
        """Calculates the replicas for a custom metric that is averaged over the Pods."""
        validate_selector(source.metric)
        name = source.metric.name
        target = milli(source.target.average_value or 0)
        try:
            metrics = await get_raw_metric(self._client, self._target.namespace, self._target.selector, source.metric)
        except MetricsError as error:
            raise MetricsError(f"unable to get metric {name}: {error}") from error
        proposal = calc_plain_metric_replicas(
            self._target.pods, metrics, target, "", self._target.replicas, self._tolerances, self._now, self._config
        )
        current = {"averageValue": format_quantity(proposal.usage.average)}
        status = {"metric": raw_source["metric"], "current": current}
        return proposal, {"type": "Pods", "pods": status}, f"pods metric {name}"

    async def object(self, source: ObjectMetricSource, raw_source: Object) -> MetricResult:
        """Calculates the replicas for a metric of a single object, such as an Ingress."""
        validate_selector(source.metric)
        described = source.described_object
        name = source.metric.name
        target = source.target
        identity = {"describedObject": raw_source["describedObject"], "metric": raw_source["metric"]}
        if target.type == "Value" and target.value is not None:
            usage = await self._get_object_metric(source)
            proposal = self._get_usage_ratio_replica_count(usage, milli(target.value))
            status = {**identity, "current": {"value": format_quantity(usage)}}
            return proposal, {"type": "Object", "object": status}, f"{described.kind} metric {name}"
        if target.type != "AverageValue" or target.average_value is None:
            raise MetricsError(NO_VALUE.format("object"))
        usage = await self._get_object_metric(source, context=f"failed to get {name} object metric: ")
        proposal = self._get_per_pod_replica_count(usage, milli(target.average_value))
        status = {**identity, "current": {"averageValue": format_quantity(proposal.usage.average)}}
        description = f"external metric {name}({text_in_go(source.metric.selector)})"
        return proposal, {"type": "Object", "object": status}, description

    async def external(self, source: ExternalMetricSource, raw_source: Object) -> MetricResult:
        """Calculates the replicas for a metric from outside the cluster, such as the length of a queue."""
        name = source.metric.name
        selector = source.metric.selector
        target = source.target
        description = f"external metric {name}({text_in_go(selector)})"
        if target.average_value is not None:
            usage = await self._get_external_metric(source, context=f"failed to get {name} external metric: ")
            proposal = self._get_per_pod_replica_count(usage, milli(target.average_value))
            current = {"averageValue": format_quantity(proposal.usage.average)}
        elif target.value is not None:
            context = f"failed to get external metric {name}: "
            usage = await self._get_external_metric(source, context=context)
            proposal = self._get_usage_ratio_replica_count(usage, milli(target.value), context=context)
            current = {"value": format_quantity(usage)}
        else:
            raise MetricsError(NO_VALUE.format("external"))
        status = {"metric": raw_source["metric"], "current": current}
        return proposal, {"type": "External", "external": status}, description

    async def _get_object_metric(self, source: ObjectMetricSource, *, context: str = "") -> int:
        namespace = self._target.namespace
        described = source.described_object
        try:
            return await get_object_metric(self._client, self._kinds, namespace, described, source.metric)
        except MetricsError as error:
            message = f"unable to get metric {source.metric.name}: {described.kind} on {namespace} {described.name}"
            raise MetricsError(f"{message}/{error}", context=context) from error

    async def _get_external_metric(self, source: ExternalMetricSource, *, context: str) -> int:
        """Returns the sum of all series of an external metric."""
        namespace = self._target.namespace
        metric = source.metric
        validate_selector(metric, context=context)
        try:
            return sum(await get_external_metric(self._client, namespace, metric))
        except MetricsError as error:
            message = f"unable to get external metric {namespace}/{metric.name}/{text_in_go(metric.selector)}: {error}"
            raise MetricsError(message, context=context) from error

    def _get_usage_ratio_replica_count(self, usage: int, target: int, *, context: str = "") -> Proposal:
        if self._target.replicas == 0:
            return _propose_from_zero(usage, target, desired=0)
        ratio = usage / target
        current_usage = Usage(ratio, None, usage)
        if self._tolerances.is_within(ratio):
            return Proposal(self._target.replicas, current_usage, Basis.TOLERANCE)
        if not self._target.pods:
            message = "unable to calculate ready pods: no pods returned by selector while calculating replica count"
            raise MetricsError(message, context=context)
        views = [pod.view(Pod) for pod in self._target.pods]
        ready = sum(view.status.phase == "Running" and is_pod_ready(view) for view in views)
        return Proposal(math.ceil(ratio * ready), current_usage, Basis.FORMULA, ready)

    def _get_per_pod_replica_count(self, usage: int, target: int) -> Proposal:
        replicas = self._target.status_replicas
        if replicas == 0:
            return _propose_from_zero(usage, target, self._target.replicas)
        ratio = usage / (target * replicas)
        current_usage = Usage(ratio, None, math.ceil(usage / replicas))
        if self._tolerances.is_within(ratio):
            return Proposal(replicas, current_usage, Basis.TOLERANCE)
        return Proposal(math.ceil(usage / target), current_usage, Basis.FORMULA, replicas)


def _propose_from_zero(usage: int, target: int, desired: int) -> Proposal:
    """Applies the formula as if the desired Pods existed, or one Pod. The tolerance does not apply."""
    pods = max(desired, 1)
    current_usage = Usage(usage / (target * pods), None, math.ceil(usage / pods))
    return Proposal(math.ceil(usage / target), current_usage, Basis.FORMULA, pods)
