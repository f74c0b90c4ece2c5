"""The client for the three metrics APIs, which are aggregated behind the API server.

- metrics.k8s.io has the CPU and memory usage of Pods, and is served by metrics-server.
- custom.metrics.k8s.io has metrics of Kubernetes objects. A metric is a subresource of its object; for Pods, the
  request has the name `*` and a selector.
- external.metrics.k8s.io has metrics from outside the cluster.

If nothing serves an API, the errors have the same text as in client-go.

Left out: version v1beta1 of custom.metrics.k8s.io, and the discovery errors of that API. client-go also converts the
name of an external metric to lower case. Some errors for an invalid selector lack the field path.
Upstream: pkg/controller/podautoscaler/metrics/client.go, and k8s.io/metrics.
"""

from collections.abc import Mapping

import msgspec

from kubesim.api.durations import parse_go_duration
from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.extension import CUSTOM_METRICS_GROUP, POD_METRICS, custom_metric_of, external_metric
from kubesim.api.quantity import milli
from kubesim.api.resources import NAMESPACES, PODS, Resource
from kubesim.api.selectors import label_selector, parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.views import CrossVersionObjectReference, PodMetrics
from kubesim.api.views.autoscaling import MetricIdentifier
from kubesim.api.wire import Options
from kubesim.client.client import Client
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.sim import parse_timestamp

NO_EXTERNAL_METRICS = (
    "unable to fetch metrics from external metrics API: the server could not find the requested resource "
    "(get {}.external.metrics.k8s.io)"
)


class MetricsError(Exception):
    """A metric is unavailable or unusable. The message appears in Events and conditions."""

    def __init__(self, message: str, *, context: str = "") -> None:
        super().__init__(message)
        self.context = context  # Precedes the message in the summary of all failed metrics.


class PodMetric(msgspec.Struct, frozen=True):
    """A Pod's metric value in milli-units, measured over the `window_seconds` before the Unix time `time`."""

    value: int
    time: float = 0.0
    window_seconds: float = 60.0
    containers: Mapping[str, int] = {}  # The parts of `value`, if it is the sum of several containers.


async def get_resource_metric(
    client: Client, namespace: str, selector: str, resource: str, container: str = ""
) -> dict[str, PodMetric]:
    """Returns the usage of `resource` by Pod name, for all containers or only for `container`."""
    try:
        found = await client.list(POD_METRICS, namespace, Options(label_selector=selector))
    except NotFoundError as error:
        message = f"unable to fetch metrics from resource metrics API: {error} (get {POD_METRICS.qualified})"
        raise MetricsError(message) from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from resource metrics API: {error}") from error
    if not found.items:
        raise MetricsError("no metrics returned from resource metrics API")
    metrics: dict[str, PodMetric] = {}
    for item in found.items:
        view = item.view(PodMetrics)
        usages = usages_of(view, resource, container)
        if usages:
            metrics[item.name] = PodMetric(
                sum(usages.values()),
                parse_timestamp(view.timestamp),
                _parse_window(view.window),
                usages if len(usages) > 1 else {},
            )
    return metrics


def usages_of(metrics: PodMetrics, resource: str, container: str) -> dict[str, int]:
    """Returns the usage of each container, or only of `container`. It is empty if one of the values is missing."""
    containers = [each for each in metrics.containers if container in ("", each.name)]
    if any(resource not in each.usage for each in containers):
        return {}
    return {each.name: milli(each.usage[resource]) for each in containers}


def _parse_window(window: str) -> float:
    """Parses a Go duration such as "30s". Defaults to one minute if it is invalid."""
    try:
        return parse_go_duration(window)
    except ValueError:
        return 60.0


CUSTOM = "custom metrics API"
EXTERNAL = "external metrics API"
NOT_REGISTERED = f"no {CUSTOM} ({CUSTOM_METRICS_GROUP}) registered"
UNKNOWN_RESOURCE = "the server could not find the requested resource"


async def get_raw_metric(
    client: Client, namespace: str, selector: str, metric: MetricIdentifier
) -> dict[str, PodMetric]:
    """Returns a custom metric for each Pod that matches the selector. The time of a sample matters only for CPU."""
    options = Options(label_selector=selector, metric_label_selector=selector_text(metric))
    items = await _request_custom_metrics(client, PODS, namespace, "*", metric.name, options)
    return {item["describedObject"]["name"]: PodMetric(milli(item["value"])) for item in items}


async def get_object_metric(
    client: Client, kinds: CustomKinds, namespace: str, described: CrossVersionObjectReference, metric: MetricIdentifier
) -> int:
    """Returns a custom metric of one object, in milli-units."""
    group = described.api_version.rpartition("/")[0]
    resource = kinds.find_in_group(group, described.kind)
    if resource is None:
        kind = f"{described.kind}.{group}" if group else described.kind
        reason = f'no matches for kind "{described.kind}" in group "{group}"'
        raise MetricsError(f"unable to fetch metrics from {CUSTOM}: unable to map kind {kind} to resource: {reason}")
    name = namespace if resource == NAMESPACES else described.name  # An HPA cannot read about other namespaces.
    where = namespace if resource.namespaced else ""
    options = Options(metric_label_selector=selector_text(metric))
    items = await _request_custom_metrics(client, resource, where, name, metric.name, options)
    return milli(items[0]["value"])


def validate_selector(metric: MetricIdentifier, *, context: str = "") -> None:
    """Raises MetricsError if a metric's selector is invalid, which the API server does not check."""
    try:
        parse_label_selector(selector_text(metric), validates_labels=True)
    except ValueError as error:
        raise MetricsError(str(error).removeprefix("unable to parse requirement: "), context=context) from error


def selector_text(metric: MetricIdentifier) -> str:
    """Returns a metric's selector as a query parameter."""
    return str(label_selector(metric.selector)) if metric.selector else ""


async def _request_custom_metrics(
    client: Client, resource: Resource, namespace: str, name: str, metric: str, options: Options
) -> list[Object]:
    """Returns the items of a MetricValueList."""
    try:
        response = await client.request("get", custom_metric_of(resource), namespace, name, metric, options=options)
    except NotFoundError as error:
        reason = NOT_REGISTERED if UNKNOWN_RESOURCE in str(error) else str(error)
        raise MetricsError(f"unable to fetch metrics from {CUSTOM}: {reason}") from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from {CUSTOM}: {error}") from error
    if not response.items:
        raise MetricsError(f"no metrics returned from {CUSTOM}")
    return [item.object for item in response.items]


async def get_external_metric(client: Client, namespace: str, metric: MetricIdentifier) -> list[int]:
    """Returns the values of an external metric, in milli-units."""
    name = metric.name
    options = Options(label_selector=selector_text(metric))
    try:
        response = await client.request("list", external_metric(name), namespace, options=options)
    except NotFoundError as error:
        is_unknown = UNKNOWN_RESOURCE in str(error)
        message = (
            NO_EXTERNAL_METRICS.format(name) if is_unknown else f"unable to fetch metrics from {EXTERNAL}: {error}"
        )
        raise MetricsError(message) from error
    except (ApiError, TransportError) as error:
        raise MetricsError(f"unable to fetch metrics from {EXTERNAL}: {error}") from error
    if not response.items:
        raise MetricsError(f"no metrics returned from {EXTERNAL}")
    return [milli(item.object["value"]) for item in response.items]
