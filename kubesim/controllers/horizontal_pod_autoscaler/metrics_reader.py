"""Reads all metrics of an autoscaler and combines their proposals.

The highest number of replicas wins. If a metric cannot be read, the others may still scale up, but not down.
Upstream: computeReplicasForMetrics in pkg/controller/podautoscaler/horizontal.go.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.extension import CUSTOM_METRICS_GROUP, custom_metric_of, external_metric
from kubesim.api.quantity import format_quantity, milli
from kubesim.api.resources import BY_KIND
from kubesim.api.selectors import label_selector, text_in_go
from kubesim.api.stored import Object, Stored
from kubesim.api.views import (
    CrossVersionObjectReference,
    ExternalMetricSource,
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    MetricSpec,
    MetricTarget,
    ObjectMetricSource,
    Pod,
    PodsMetricSource,
)
from kubesim.api.wire import Options, Request
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.controllers.horizontal_pod_autoscaler.limits import Said, rules_of
from kubesim.controllers.horizontal_pod_autoscaler.replica_calculator import (
    NO_EXTERNAL_METRICS,
    TOLERANCE,
    MetricsError,
    PodMetric,
    Proposal,
    Tolerances,
    Usage,
    by_average,
    by_utilization,
    resource_metrics,
)
from kubesim.controllers.pods import is_pod_ready
from kubesim.sim import parse_timestamp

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


class Target(NamedTuple):
    """The scaled workload: its Pods, their selector as text, and the replicas of its spec and its status."""

    namespace: str
    selector: str
    pods: Sequence[Stored]
    replicas: int
    status_replicas: int


class Verdict(NamedTuple):
    """The result of all metrics; `replicas` is None if there is none, and `error` says why."""

    replicas: int | None
    name: str
    statuses: list[Object]
    active: Said
    error: str = ""


class Failure(msgspec.Struct, frozen=True):
    """A metric that could not be read: the condition and the error that report it."""

    condition: Said
    error: str


class MetricsReader:
    """Reads the metrics for one sync of an autoscaler."""

    def __init__(self, client: Client, recorder: EventRecorder, autoscaler: Stored, target: Target, now: float) -> None:
        self._client = client
        self._recorder = recorder
        self._autoscaler = autoscaler
        self._target = target
        self._now = now
        self._spec = autoscaler.view(HorizontalPodAutoscaler).spec
        self._tolerances = tolerances_of(self._spec.behavior)

    async def read(self) -> Verdict:
        """Reads every metric, and takes the highest proposal."""
        metrics = self._spec.metrics
        statuses: list[Object] = []
        replicas = 0
        name = ""
        failures: list[Failure] = []
        for metric, written in zip(metrics, self._autoscaler.object["spec"].get("metrics") or (), strict=True):
            try:
                proposal, status, told = await self._read_one(metric, written)
            except MetricsError as failed:
                failures.append(self._failed(metric, str(failed)))
                statuses.append({"type": ""})
                continue
            statuses.append(status)
            if replicas == 0 or proposal.replicas > replicas:
                replicas = proposal.replicas
                name = told
        error = ""
        if failures:
            first = failures[0]
            error = f"invalid metrics ({len(failures)} invalid out of {len(metrics)}), first error is: {first.error}"
            if len(failures) == len(metrics) or replicas < self._target.replicas:
                return Verdict(None, "", statuses, first.condition, error)
        words = f"the HPA was able to successfully calculate a replica count from {name}"
        return Verdict(replicas, name, statuses, Said("True", "ValidMetricFound", words), error)

    async def _read_one(self, metric: MetricSpec, written: Object) -> tuple[Proposal, Object, str]:
        if metric.resource is not None:
            name = metric.resource.name
            proposal, current, told = await self._resource(name, metric.resource.target)
            return proposal, {"type": metric.type, "resource": {"name": name, "current": current}}, told
        if metric.container_resource is not None:
            name = metric.container_resource.name
            container = metric.container_resource.container
            proposal, current, told = await self._resource(name, metric.container_resource.target, container)
            status = {"name": name, "container": container, "current": current}
            return proposal, {"type": metric.type, "containerResource": status}, told
        target = self._target
        reader = CustomReader(
            self._client, target.namespace, target.selector, target.pods, target.replicas, target.status_replicas,
            self._tolerances, self._now,
        )  # fmt: skip
        if metric.pods is not None:
            return await reader.pods(metric.pods, written["pods"])
        if metric.object is not None:
            return await reader.object(metric.object, written["object"])
        assert metric.external is not None, "validation lets no other metric in"
        return await reader.external(metric.external, written["external"])

    async def _resource(self, resource: str, wanted: MetricTarget, container: str = "") -> tuple[Proposal, Object, str]:
        """The proposal for cpu or memory, its current value for the status, and its name for the condition."""
        target = self._target
        average = wanted.average_value
        utilization = wanted.average_utilization
        if average is None and utilization is None:
            raise MetricsError(NO_TARGET)
        try:
            try:
                metrics = await resource_metrics(self._client, target.namespace, target.selector, resource, container)
            except MetricsError as error:
                raise MetricsError(f"unable to get metrics for resource {resource}: {error}") from error
            replicas = target.replicas
            tolerances = self._tolerances
            now = self._now
            if utilization is None or average is not None:
                proposal = by_average(target.pods, metrics, milli(average or 0), resource, replicas, tolerances, now)
            else:
                proposal = by_utilization(
                    target.pods, metrics, utilization, resource, container, replicas, tolerances, now
                )
        except MetricsError as error:
            raise MetricsError(
                f"failed to get {resource} {'usage' if average is not None else 'utilization'}: {error}"
            ) from error
        current: Object = {"averageValue": format_quantity(proposal.usage.average)}
        if proposal.usage.percent is not None:
            current = {"averageUtilization": proposal.usage.percent, **current}
        told = f"{resource} resource" + ("" if average is not None else " utilization (percentage of request)")
        if container:
            told = f"{resource} container resource" + told.removeprefix(f"{resource} resource")
        return proposal, current, told

    def _failed(self, metric: MetricSpec, words: str) -> Failure:
        reason = REASONS[metric.type]
        plain = words.partition(": ")[2] if metric.type == "External" else words
        self._recorder.event(self._autoscaler, "Warning", reason, plain)
        condition = Said("False", reason, f"the HPA was unable to compute the replica count: {plain}")
        return Failure(condition, f"failed to get {named(metric)} metric value: {words}")


def tolerances_of(behavior: HorizontalPodAutoscalerBehavior | None) -> Tolerances:
    """The tolerances of the rules, or the default ones."""
    rules = [rules_of(behavior, up=up) for up in (False, True)] if behavior else []
    return Tolerances(*(TOLERANCE if one.tolerance is None else milli(one.tolerance) / 1000 for one in rules))


def named(metric: MetricSpec) -> str:
    """How the error of a sync names a metric."""
    if metric.resource is not None:
        return f"{metric.resource.name} resource"
    if metric.container_resource is not None:
        return f"{metric.container_resource.name} container"
    if metric.external is not None:
        return f"{metric.external.metric.name} external"
    return metric.type.lower()


# Computes the replicas for custom metrics of Pods and other objects, and for external metrics.
#
# A `value` is compared with the whole metric, an `averageValue` with the metric divided by the number of Pods.
# Upstream: GetMetricReplicas, GetObject…, GetExternal… in pkg/controller/podautoscaler/replica_calculator.go, and
# computeStatusFor… in horizontal.go.

Answer = tuple[Proposal, Object, str]
NO_VALUE = "invalid {} metric source: neither a value target nor an average value target was set"


class CustomReader:
    """Reads metrics for one target: `replicas` of its spec, `status_replicas`, and the Pods that `selector` finds.

    Every method takes a metric source twice: as a view, and as it is `written` in the spec, for the status.
    """

    def __init__(
        self, client: Client, namespace: str, selector: str, pods: Sequence[Stored], replicas: int,
        status_replicas: int, tolerances: Tolerances, now: float,
    ) -> None:  # fmt: skip
        self._client = client
        self._namespace = namespace
        self._selector = selector
        self._pods = pods
        self._replicas = replicas
        self._status_replicas = status_replicas
        self._tolerances = tolerances
        self._now = now

    async def pods(self, source: PodsMetricSource, written: Object) -> Answer:
        """The average of a custom metric of the Pods."""
        name = source.metric.name
        target = milli(source.target.average_value or 0)
        try:
            metrics = await pods_metric(self._client, self._namespace, self._selector, name)
        except MetricsError as error:
            raise MetricsError(f"unable to get metric {name}: {error}") from error
        proposal = by_average(self._pods, metrics, target, "", self._replicas, self._tolerances, self._now)
        current = {"averageValue": format_quantity(proposal.usage.average)}
        status = {"metric": written["metric"], "current": current}
        return proposal, {"type": "Pods", "pods": status}, f"pods metric {name}"

    async def object(self, source: ObjectMetricSource, written: Object) -> Answer:
        """A metric of one object, such as an Ingress."""
        about = source.described_object
        name = source.metric.name
        target = source.target
        shown = {"describedObject": written["describedObject"], "metric": written["metric"]}
        if target.value is not None:
            usage = await self._of_object(about, name)
            proposal = self._as_a_whole(usage, milli(target.value))
            status = {**shown, "current": {"value": format_quantity(usage)}}
            return proposal, {"type": "Object", "object": status}, f"{about.kind} metric {name}"
        if target.average_value is None:
            raise MetricsError(NO_VALUE.format("object"))
        try:
            usage = await self._of_object(about, name)
        except MetricsError as error:
            raise MetricsError(f"failed to get {name} object metric: {error}") from error
        proposal = self._for_each_pod(usage, milli(target.average_value))
        status = {**shown, "current": {"averageValue": format_quantity(proposal.usage.average)}}
        told = f"external metric {name}({text_in_go(source.metric.selector)})"
        return proposal, {"type": "Object", "object": status}, told

    async def external(self, source: ExternalMetricSource, written: Object) -> Answer:
        """A metric of something outside the cluster, such as the length of a queue."""
        name = source.metric.name
        selector = source.metric.selector
        target = source.target
        told = f"external metric {name}({text_in_go(selector)})"
        if target.average_value is None and target.value is None:
            raise MetricsError(NO_VALUE.format("external"))
        try:
            query = str(label_selector(selector)) if selector else ""
            values = await external_values(self._client, self._namespace, name, query)
        except MetricsError as error:
            words = f"unable to get external metric {self._namespace}/{name}/{text_in_go(selector)}: {error}"
            what = f"external metric {name}" if target.average_value is None else f"{name} external metric"
            raise MetricsError(f"failed to get {what}: {words}") from error
        usage = sum(values)
        if target.average_value is not None:
            proposal = self._for_each_pod(usage, milli(target.average_value))
            current = {"averageValue": format_quantity(proposal.usage.average)}
        else:
            proposal = self._as_a_whole(usage, milli(target.value or 0))
            current = {"value": format_quantity(usage)}
        return proposal, {"type": "External", "external": {"metric": written["metric"], "current": current}}, told

    async def _of_object(self, about: CrossVersionObjectReference, name: str) -> int:
        try:
            return await object_metric(self._client, self._namespace, about, name)
        except MetricsError as error:
            where = f"{about.kind} on {self._namespace} {about.name}"
            raise MetricsError(f"unable to get metric {name}: {where}/{error}") from error

    def _as_a_whole(self, usage: int, target: int) -> Proposal:
        ratio = usage / target
        told = Usage(ratio, None, usage)
        if self._replicas == 0:
            return Proposal(math.ceil(ratio), told)
        if self._tolerances.allow(ratio):
            return Proposal(self._replicas, told)
        if not self._pods:
            raise MetricsError(
                "unable to calculate ready pods: no pods returned by selector while calculating replica count"
            )
        views = [pod.view(Pod) for pod in self._pods]
        ready = sum(view.status.phase == "Running" and is_pod_ready(view) for view in views)
        return Proposal(math.ceil(ratio * ready), told)

    def _for_each_pod(self, usage: int, target: int) -> Proposal:
        replicas = self._status_replicas
        ratio = usage / (target * replicas) if replicas else math.inf
        if not self._tolerances.allow(ratio):
            replicas = math.ceil(usage / target)
        average = math.ceil(usage / self._status_replicas) if self._status_replicas else usage
        return Proposal(replicas, Usage(ratio, None, average))


# Reads custom metrics of Pods and other objects, and external metrics of things outside the cluster.
#
# An adapter behind the apiserver serves both APIs (custom.metrics.k8s.io, external.metrics.k8s.io). The metric of an
# object is a subresource of it; that of Pods has the name `*` and a selector. The messages below are those that client-
# go makes of the answer when there is no adapter. Upstream: pkg/controller/podautoscaler/metrics/client.go,
# k8s.io/metrics/pkg/client/{custom_metrics,external_metrics}.

CUSTOM = "custom metrics API"
EXTERNAL = "external metrics API"
NOT_REGISTERED = f"no {CUSTOM} ({CUSTOM_METRICS_GROUP}) registered"
UNKNOWN_RESOURCE = "the server could not find the requested resource"


async def pods_metric(client: Client, namespace: str, selector: str, name: str) -> dict[str, PodMetric]:
    """The metric of each Pod that a selector finds."""
    items = await custom_values(client, Request(
        "get", custom_metric_of(BY_KIND["v1", "Pod"]), namespace, "*", name, options=Options(label_selector=selector),
    ))  # fmt: skip
    found: dict[str, PodMetric] = {}
    for item in items:
        window = float(item.get("windowSeconds") or 60)
        found[item["describedObject"]["name"]] = PodMetric(
            milli(item["value"]), parse_timestamp(item["timestamp"]), window
        )
    return found


async def object_metric(client: Client, namespace: str, about: CrossVersionObjectReference, name: str) -> int:
    """The metric of one object, in thousandths."""
    resource = BY_KIND.get((about.api_version or "v1", about.kind))
    if resource is None:
        group = about.api_version.rpartition("/")[0]
        raise MetricsError(f'no matches for kind "{about.kind}" in group "{group}"')
    where = namespace if resource.namespaced else ""
    items = await custom_values(client, Request("get", custom_metric_of(resource), where, about.name, name))
    return milli(items[0]["value"])


async def custom_values(client: Client, request: Request) -> list[Object]:
    """The items of a MetricValueList."""
    try:
        items = await values(client, request)
    except NotFoundError as error:
        why = NOT_REGISTERED if UNKNOWN_RESOURCE in str(error) else str(error)
        raise MetricsError(f"unable to fetch metrics from {CUSTOM}: {why}") from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from {CUSTOM}: {error}") from error
    if not items:
        raise MetricsError(f"no metrics returned from {CUSTOM}")
    return items


async def external_values(client: Client, namespace: str, name: str, selector: str) -> list[int]:
    """The values of an external metric, in thousandths."""
    options = Options(label_selector=selector)
    try:
        items = await values(client, Request("list", external_metric(name), namespace, options=options))
    except NotFoundError as error:
        is_unknown = UNKNOWN_RESOURCE in str(error)
        words = NO_EXTERNAL_METRICS.format(name) if is_unknown else f"unable to fetch metrics from {EXTERNAL}: {error}"
        raise MetricsError(words) from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from {EXTERNAL}: {error}") from error
    if not items:
        raise MetricsError(f"no metrics returned from {EXTERNAL}")
    return [milli(item["value"]) for item in items]


async def values(client: Client, request: Request) -> list[Object]:
    """The items that a request for metrics returns."""
    asked = Request(
        request.verb, request.resource, request.namespace, request.name, request.subresource, options=request.options,
        credential=client.credential, user_agent=client.name,
    )  # fmt: skip
    response = await client.transport.request(asked)
    return [item.object for item in response.items]
