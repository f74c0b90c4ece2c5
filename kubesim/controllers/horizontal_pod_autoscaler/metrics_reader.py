"""Reads all metrics of an HPA and combines the replica counts that they propose.

The highest replica count wins. If a metric cannot be read, the others can still cause a scale-up, but not a scale-down.
Upstream: computeReplicasForMetrics in pkg/controller/podautoscaler/horizontal.go.
"""

from collections.abc import Mapping
from typing import NamedTuple

import msgspec

from kubesim.api.quantity import BINARY_SI, DECIMAL_SI, NANO, format_quantity, milli, parse
from kubesim.api.stored import Object, Stored
from kubesim.api.views import HorizontalPodAutoscaler, HorizontalPodAutoscalerBehavior, MetricSpec, MetricTarget
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.controllers.horizontal_pod_autoscaler.container_usage import utilization_by_container
from kubesim.controllers.horizontal_pod_autoscaler.custom_metrics import CustomMetricsReader, ScaleTarget
from kubesim.controllers.horizontal_pod_autoscaler.limits import ConditionValue, rules_of
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import MetricsError, PodMetric, get_resource_metric
from kubesim.controllers.horizontal_pod_autoscaler.replica_calculator import (
    Proposal,
    Tolerances,
    calc_plain_metric_replicas,
    get_resource_replicas,
    group_pods,
)
from kubesim.flags.configuration import HpaConfiguration

REASONS = {
    "Resource": "FailedGetResourceMetric",
    "ContainerResource": "FailedGetContainerResourceMetric",
    "Object": "FailedGetObjectMetric",
    "Pods": "FailedGetPodsMetric",
    "External": "FailedGetExternalMetric",
}
NO_TARGET = (
    "invalid resource metric source: neither an average utilization target nor an average value (usage) target was set"
)


class MetricsResult(NamedTuple):
    """The combined result of all metrics. If `replicas` is None, `error` gives the reason."""

    replicas: int | None
    name: str
    statuses: list[Object]
    active: ConditionValue
    error: str = ""
    highest: tuple[MetricSpec, Proposal] | None = None  # The metric that proposed `replicas`.
    failed: int = 0  # The number of metrics that could not be read.


class MetricFailure(msgspec.Struct, frozen=True):
    """The condition and error message for a metric that could not be read."""

    condition: ConditionValue
    error: str


class MetricsReader:
    """Reads the metrics for one sync of an HPA."""

    def __init__(
        self,
        client: Client,
        kinds: CustomKinds,
        recorder: EventRecorder,
        autoscaler: Stored,
        target: ScaleTarget,
        now: float,
        config: HpaConfiguration,
    ) -> None:
        self._client = client
        self._recorder = recorder
        self._autoscaler = autoscaler
        self._target = target
        self._now = now
        self._config = config
        self._spec = autoscaler.view(HorizontalPodAutoscaler).spec
        self.tolerances = tolerances_of(self._spec.behavior, config.tolerance)
        self._custom = CustomMetricsReader(client, kinds, target, self.tolerances, now, config)

    async def compute_replicas_for_metrics(self) -> MetricsResult:
        """Reads every metric, and returns the highest proposal."""
        metrics = self._spec.metrics
        statuses: list[Object] = []
        replicas = 0
        name = ""
        highest = None
        failures: list[MetricFailure] = []
        for metric, raw_spec in zip(metrics, self._autoscaler.object["spec"].get("metrics") or (), strict=True):
            try:
                proposal, status, description = await self._compute_replicas_for_metric(metric, raw_spec)
            except MetricsError as failed:
                failures.append(self._report_failure(metric, failed))
                statuses.append({"type": ""})
                continue
            statuses.append(status)
            if replicas == 0 or proposal.replicas > replicas:
                replicas = proposal.replicas
                name = description
                highest = (metric, proposal)
        error = ""
        if failures:
            first = failures[0]
            error = f"invalid metrics ({len(failures)} invalid out of {len(metrics)}), first error is: {first.error}"
            if len(failures) == len(metrics) or replicas < self._target.replicas:
                return MetricsResult(None, "", statuses, first.condition, error, failed=len(failures))
        message = f"the HPA was able to successfully calculate a replica count from {name}"
        active = ConditionValue("True", "ValidMetricFound", message)
        return MetricsResult(replicas, name, statuses, active, error, highest, len(failures))

    async def _compute_replicas_for_metric(self, metric: MetricSpec, raw_spec: Object) -> tuple[Proposal, Object, str]:
        if metric.resource is not None:
            name = metric.resource.name
            proposal, current, description = await self._compute_status_for_resource_metric(
                name, metric.resource.target
            )
            return proposal, {"type": metric.type, "resource": {"name": name, "current": current}}, description
        if metric.container_resource is not None:
            name = metric.container_resource.name
            container = metric.container_resource.container
            proposal, current, description = await self._compute_status_for_resource_metric(
                name, metric.container_resource.target, container
            )
            status = {"name": name, "container": container, "current": current}
            return proposal, {"type": metric.type, "containerResource": status}, description
        if metric.pods is not None:
            return await self._custom.pods(metric.pods, raw_spec["pods"])
        if metric.object is not None:
            return await self._custom.object(metric.object, raw_spec["object"])
        assert metric.external is not None, "validation lets no other metric in"
        return await self._custom.external(metric.external, raw_spec["external"])

    async def _compute_status_for_resource_metric(
        self, resource: str, metric_target: MetricTarget, container: str = ""
    ) -> tuple[Proposal, Object, str]:
        """Returns the proposal for CPU or memory, the current value for the status, and the metric's description."""
        target = self._target
        average = metric_target.average_value
        utilization = metric_target.average_utilization
        if average is None and utilization is None:
            raise MetricsError(NO_TARGET)
        try:
            try:
                metrics = await get_resource_metric(
                    self._client, target.namespace, target.selector, resource, container
                )
            except MetricsError as error:
                raise MetricsError(f"unable to get metrics for resource {resource}: {error}") from error
            replicas = target.replicas
            tolerances = self.tolerances
            now = self._now
            if utilization is None or average is not None:
                proposal = calc_plain_metric_replicas(
                    target.pods, metrics, milli(average or 0), resource, replicas, tolerances, now, self._config
                )
            else:
                proposal = get_resource_replicas(
                    target.pods, metrics, utilization, resource, container, replicas, tolerances, now, self._config
                )
        except MetricsError as error:
            raise MetricsError(
                f"failed to get {resource} {'usage' if average is not None else 'utilization'}: {error}"
            ) from error
        proposal = self._with_containers(proposal, metrics, resource)
        units = BINARY_SI if resource == "memory" else DECIMAL_SI
        current: Object = {"averageValue": format_quantity(proposal.usage.average, units)}
        if proposal.usage.percent is not None:
            current = {"averageUtilization": proposal.usage.percent, **current}
        if average is not None:
            return proposal, current, f"{resource} resource"
        source = "container resource" if container else "resource"
        return proposal, current, f"{resource} {source} utilization (percentage of request)"

    def _with_containers(self, proposal: Proposal, metrics: Mapping[str, PodMetric], resource: str) -> Proposal:
        if not any(each.containers for each in metrics.values()):
            return proposal
        groups = group_pods(self._target.pods, metrics, resource, self._now, self._config)
        unmeasured = {*groups.unready, *groups.missing, *groups.ignored}
        measured = [pod for pod in self._target.pods if pod.name not in unmeasured]
        return msgspec.structs.replace(proposal, containers=utilization_by_container(measured, metrics, resource))

    def _report_failure(self, metric: MetricSpec, error: MetricsError) -> MetricFailure:
        reason = REASONS[metric.type]
        self._recorder.event(self._autoscaler, "Warning", reason, str(error))
        condition = ConditionValue("False", reason, f"the HPA was unable to compute the replica count: {error}")
        return MetricFailure(condition, f"failed to get {describe_metric(metric)} metric value: {error.context}{error}")


def tolerances_of(behavior: HorizontalPodAutoscalerBehavior | None, default: float) -> Tolerances:
    """Returns the tolerances from `spec.behavior`, or the default."""
    if behavior is None:
        return Tolerances(default, default)
    rules = [rules_of(behavior, up=up) for up in (False, True)]
    return Tolerances(*(default if rule.tolerance is None else parse(rule.tolerance).nano / NANO for rule in rules))


def describe_metric(metric: MetricSpec) -> str:
    """Returns the name of a metric as it appears in error messages."""
    if metric.resource is not None:
        return f"{metric.resource.name} resource"
    if metric.container_resource is not None:
        return f"{metric.container_resource.container} container"
    if metric.external is not None:
        return f"{metric.external.metric.name} external"
    return metric.type.lower()
