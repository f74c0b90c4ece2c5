"""Extension API servers: the requests that the API server forwards to them, and their responses.

An APIService routes a group and version to a Service with a separate server behind it, such as metrics-server. In a
real cluster the request goes over HTTPS to one of the Service's Pods, and so it does here if a program in the Pod
listens. The server of an addon is instead the endpoint `service/NAMESPACE/NAME` of the simulated network. It answers a
`Request` with a `Response` or an ApiError, and `DISCOVER` with the kinds that it serves. Any Pod that runs the
metrics-server image is served by the single `METRICS_SERVER_ENDPOINT`, whatever its Service is called.

Upstream: k8s.io/kube-aggregator, k8s.io/metrics.
"""

from kubesim.api.resources import Resource, find_resource

METRICS_GROUP = "metrics.k8s.io"
METRICS_VERSION = "v1beta1"
READ = ("get", "list")
NODE_METRICS = Resource(METRICS_GROUP, METRICS_VERSION, "NodeMetrics", "nodes", False, verbs=READ, has_generation=False)
POD_METRICS = Resource(METRICS_GROUP, METRICS_VERSION, "PodMetrics", "pods", verbs=READ, has_generation=False)

CUSTOM_METRICS_GROUP = "custom.metrics.k8s.io"
CUSTOM_METRICS_VERSION = "v1beta2"
EXTERNAL_METRICS_GROUP = "external.metrics.k8s.io"
EXTERNAL_METRICS_VERSION = "v1beta1"

DISCOVER = "discover"


def endpoint_of(namespace: str, service: str) -> str:
    """The endpoint of the server behind a Service."""
    return f"service/{namespace}/{service}"


METRICS_SERVER = "metrics-server"
METRICS_SERVER_ENDPOINT = endpoint_of("kube-system", METRICS_SERVER)
CUSTOM_METRICS_ADAPTER = "custom-metrics-adapter"
CUSTOM_METRICS_ENDPOINT = endpoint_of("kube-system", CUSTOM_METRICS_ADAPTER)


def is_metrics_server(image: str) -> bool:
    """Whether an image, from any registry, is the metrics-server image."""
    repository = image.partition("@")[0].rpartition("/")[2].partition(":")[0]
    return repository.endswith(METRICS_SERVER)


def custom_metric_of(resource: Resource) -> Resource:
    """The `Resource` for the custom metrics of a kind; each metric is a subresource of it."""
    return Resource(
        CUSTOM_METRICS_GROUP, CUSTOM_METRICS_VERSION, "MetricValueList", resource.qualified, resource.namespaced,
        verbs=READ, has_generation=False, list_kind_name="MetricValueList",
    )  # fmt: skip


def external_metric(name: str) -> Resource:
    """The `Resource` for an external metric."""
    return Resource(
        EXTERNAL_METRICS_GROUP, EXTERNAL_METRICS_VERSION, "ExternalMetricValueList", name, verbs=READ,
        has_generation=False, list_kind_name="ExternalMetricValueList",
    )  # fmt: skip


def find_metric_resource(group: str, version: str, plural: str) -> Resource | None:
    """The `Resource` in the URL of a custom or external metric, which discovery does not have to list."""
    if (group, version) == (EXTERNAL_METRICS_GROUP, EXTERNAL_METRICS_VERSION):
        return external_metric(plural)
    if (group, version) == (CUSTOM_METRICS_GROUP, CUSTOM_METRICS_VERSION) and (described := find_resource(plural)):
        return custom_metric_of(described)
    return None
