"""`/metrics`: the real server's stable metrics, under their real names and labels, for Prometheus.

Requests from in-process components are counted too, so that dashboards show the traffic of the whole cluster.
`collectors` add the metrics of those components: as on k3s, one process serves them all.

Left out: admission histograms, response and storage sizes, deprecated API usage, the queues of API Priority and
Fairness.
Upstream: k8s.io/apiserver/pkg/endpoints/metrics.
"""

from collections.abc import Callable, Iterator, Sequence

import msgspec
from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, ProcessCollector, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric, Sample
from prometheus_client.registry import Collector

from kubesim import KUBERNETES_MINOR, KUBERNETES_VERSION
from kubesim.api.errors import ApiError
from kubesim.api.resources import PRIORITY_LEVELS
from kubesim.api.wire import APPLY_PATCH, Request, Response
from kubesim.apiserver.flow_classification import nominal_seats
from kubesim.apiserver.server import ApiServer, RequestHandler

REQUEST = ("verb", "group", "version", "resource", "subresource", "scope", "component")
SECONDS = (0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60)
VERBS = {"create": "POST", "update": "PUT"}
CONNECTED = ("log", "exec", "portforward", "attach", "proxy")
READING = ("get", "list", "watch")
COMPONENT = "apiserver"


class Series(msgspec.Struct, frozen=True):
    """The cached metric children for one combination of request labels."""

    durations: Histogram
    sli_durations: Histogram
    codes: dict[int, Counter]


class Metrics:
    """The Prometheus metrics of one API server. `clock` measures request durations, in seconds."""

    def __init__(self, server: ApiServer, clock: Callable[[], float], collectors: Sequence[Collector] = ()) -> None:
        self._server = server
        self._clock = clock
        self._registry = registry = CollectorRegistry()
        self._series: dict[tuple[str, ...], Series] = {}
        self._requests = Counter(
            "apiserver_request",
            "Counter of apiserver requests broken out for each verb, dry run value, group, version, resource, scope, "
            "component, and HTTP response code.",
            ("code", "dry_run", *REQUEST),
            registry=registry,
        )
        self._durations = Histogram(
            "apiserver_request_duration_seconds",
            "Response latency distribution in seconds for each verb, dry run value, group, version, resource, "
            "subresource, scope and component.",
            ("dry_run", *REQUEST),
            buckets=SECONDS,
            registry=registry,
        )
        self._sli_durations = Histogram(
            "apiserver_request_sli_duration_seconds",
            "Response latency distribution (not counting webhook duration and priority & fairness queue wait times) in "
            "seconds for each verb, group, version, resource, subresource, scope and component.",
            REQUEST,
            buckets=SECONDS[2:],
            registry=registry,
        )
        in_flight = Gauge(
            "apiserver_current_inflight_requests",
            "Requests that are being answered, per kind.",
            ("request_kind",),
            registry=registry,
        )
        self._reading = in_flight.labels("readOnly")
        self._mutating = in_flight.labels("mutating")
        self._long_running = Gauge(
            "apiserver_longrunning_requests",
            "Gauge of all active long-running apiserver requests broken out by verb, group, version, resource, scope "
            "and component. Not all requests are tracked this way.",
            REQUEST,
            registry=registry,
        )
        self._objects = Gauge(
            "apiserver_storage_objects",
            "Number of stored objects at the time of last check split by kind.",
            ("resource",),
            registry=registry,
        )
        build = Gauge(
            "kubernetes_build_info",
            "A metric with a constant '1' value labeled by version.",
            ("git_version", "major", "minor"),
            registry=registry,
        )
        build.labels(KUBERNETES_VERSION, "1", str(KUBERNETES_MINOR)).set(1)
        ProcessCollector(registry=registry)
        for collector in collectors:
            registry.register(collector)

    async def instrument(self, handle: RequestHandler, request: Request) -> Response:
        """Handles a request and records its metrics."""
        started = self._clock()
        in_flight = self._reading if request.verb in READING else self._mutating
        in_flight.inc()
        code = 500
        try:
            response = await handle(request)
            code = response.code
            return response
        except ApiError as error:
            code = error.code
            raise
        finally:
            in_flight.dec()
            self.record_request(request, code, self._clock() - started)

    def record_request(self, request: Request, code: int, seconds: float = 0) -> None:
        """Records one completed request."""
        dry_run = "All" if request.options.dry_run else ""
        labels = labels_of(request)
        series = self._series.get((dry_run, *labels))
        if series is None:
            histograms = self._durations.labels(dry_run, *labels), self._sli_durations.labels(*labels)
            series = self._series[dry_run, *labels] = Series(*histograms, {})
        counter = series.codes.get(code)
        if counter is None:
            counter = series.codes[code] = self._requests.labels(str(code), dry_run, *labels)
        counter.inc()
        series.durations.observe(seconds)
        series.sli_durations.observe(seconds)

    def text(self) -> bytes:
        """Returns all metrics in the Prometheus text format."""
        self._long_running.clear()
        for registry in self._server.registries.values():
            resource = registry.resource
            self._objects.labels(resource.qualified).set(len(registry.cache.state))
            if watches := registry.cache.watcher_count():
                labels = ("WATCH", resource.group, resource.version, resource.plural, "", "cluster", COMPONENT)
                self._long_running.labels(*labels).set(watches)
        return generate_latest(self)

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics as Go's client does: without `_created` series, and with integer bucket bounds."""
        for metric in self._registry.collect():
            metric.samples = [
                with_integer_bound(sample) for sample in metric.samples if not sample.name.endswith("_created")
            ]
            yield metric
        seats = GaugeMetricFamily(
            "apiserver_flowcontrol_nominal_limit_seats",
            "Nominal number of execution seats configured for each priority level",
            labels=("priority_level",),
        )
        for level, count in nominal_seats(self._server.all_latest(PRIORITY_LEVELS)).items():
            seats.add_metric((level,), count)
        yield seats


def with_integer_bound(sample: Sample) -> Sample:
    """`le="1"` instead of `le="1.0"`: queries compare the text."""
    bound = sample.labels.get("le", "")
    return sample._replace(labels={**sample.labels, "le": bound[:-2]}) if bound.endswith(".0") else sample


def labels_of(request: Request) -> tuple[str, ...]:
    """Returns a request's values for the labels in `REQUEST`."""
    resource = request.resource
    verb = request.verb
    reported = VERBS.get(verb) or verb.upper()
    if request.subresource in CONNECTED:
        reported = "CONNECT"
    elif request.patch_type == APPLY_PATCH:
        reported = "APPLY"
    elif verb == "deletecollection":
        reported = "DELETE"
    if request.name or verb == "create":
        scope = "resource"
    elif request.namespace:
        scope = "namespace"
    else:
        scope = "cluster"
    return (reported, resource.group, resource.version, resource.plural, request.subresource, scope, COMPONENT)
