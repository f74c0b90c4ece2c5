"""Each type of metric, read from a fake metrics API: the proposed replicas, the status and the error messages."""

from types import SimpleNamespace

import pytest

from kubesim.api.errors import ForbiddenError, NotFoundError
from kubesim.api.resources import BY_KIND
from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.api.wire import Response
from kubesim.client.client import Client
from kubesim.controllers.horizontal_pod_autoscaler import replica_calculator as calculator
from kubesim.controllers.horizontal_pod_autoscaler.custom_metrics import ScaleTarget
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import MetricsError, PodMetric
from kubesim.controllers.horizontal_pod_autoscaler.metrics_reader import MetricsReader
from kubesim.flags.configuration import HpaConfiguration
from kubesim.sim import parse_timestamp

START = "2024-01-13T09:00:00Z"
NOW = parse_timestamp(START) + 1000
UNKNOWN = NotFoundError("the server could not find the requested resource")
REQUESTS = {"requests": {"cpu": "100m", "memory": "20Mi"}}
SIDECAR = {"name": "sidecar", "restartPolicy": "Always", "resources": REQUESTS}
VALUE = {"type": "Value", "value": "10"}
AVERAGE = {"type": "AverageValue", "averageValue": "10"}
HALF = {"type": "Utilization", "averageUtilization": 50}
INGRESS = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "name": "front"}


def pod(name="a", ready="True", since=START, phase="Running", **spec):
    conditions = [{"type": "Ready", "status": ready, "lastTransitionTime": since}] if ready else []
    spec = {"containers": [{"name": "c", "resources": REQUESTS}]} | spec
    status = {"phase": phase, "startTime": START, "conditions": conditions}
    return Stored(1, {"metadata": {"name": name}, "spec": spec, "status": status})


def resource(name="cpu", target=HALF, container=""):
    if container:
        return {
            "type": "ContainerResource",
            "containerResource": {"name": name, "container": container, "target": target},
        }
    return {"type": "Resource", "resource": {"name": name, "target": target}}


def custom(type_, target, described=INGRESS, **metric):
    source = {"metric": {"name": "load", **metric}, "target": target}
    return {"type": type_, type_.lower(): source | ({"describedObject": described} if type_ == "Object" else {})}


class MetricsApi:
    """Reports the same values for the Pods a and b, or fails. The Pod c is Pending."""

    def __init__(self, value="30", error=None):
        self.value = value
        self.error = error
        self.requests = []
        self.events = []

    async def request(self, request):
        self.requests.append(request)
        if self.error:
            raise self.error
        containers = [
            {"name": "c", "usage": {"cpu": "100m", "memory": "10Mi"}},
            {"name": "x", "usage": {"cpu": "20m", "memory": "0"}},
        ]
        shared = {"timestamp": START, "window": "15s", "containers": containers, "value": self.value}
        items = [Stored(1, {"metadata": {"name": name}, "describedObject": {"name": name}, **shared}) for name in "ab"]
        return Response(200, items=tuple(items) if self.value else ())

    async def read(self, *metrics, pods=None, status_replicas=4, **spec):
        pods = [pod("a"), pod("b"), pod("c", phase="Pending")] if pods is None else pods
        autoscaler = Stored(1, {"metadata": {"name": "web"}, "spec": {"metrics": list(metrics), **spec}})
        recorder = SimpleNamespace(event=lambda _about, _type, reason, message: self.events.append((reason, message)))
        kinds = SimpleNamespace(find_in_group=lambda group, kind: BY_KIND.get((f"{group}/v1".lstrip("/"), kind)))
        target = ScaleTarget("default", "app=web", pods, 3, status_replicas)
        return await MetricsReader(
            Client(self, "hpa"), kinds, recorder, autoscaler, target, NOW, HpaConfiguration()
        ).compute_replicas_for_metrics()


@pytest.mark.parametrize(
    ("metric", "value", "replicas", "current", "name"),
    [
        (
            resource(),
            "1",
            5,
            {"averageUtilization": 120, "averageValue": "120m"},
            "cpu resource utilization (percentage of request)",
        ),
        (
            resource(container="c"),
            "1",
            4,
            {"averageUtilization": 100, "averageValue": "100m"},
            "cpu container resource utilization (percentage of request)",
        ),
        (resource("memory", {"averageValue": "500Mi"}), "1", 1, {"averageValue": "10Mi"}, "memory resource"),
        (resource("cpu", {"averageValue": "25m"}, "c"), "1", 8, {"averageValue": "100m"}, "cpu resource"),
        (custom("Pods", AVERAGE), "30", 6, {"averageValue": "30"}, "pods metric load"),
        (custom("Object", VALUE), "32", 7, {"value": "32"}, "Ingress metric load"),
        (custom("Object", VALUE), "11", 3, {"value": "11"}, "Ingress metric load"),
        (custom("Object", AVERAGE | {"value": "1"}), "61", 7, {"averageValue": "15250m"}, "external metric load(nil)"),
        (custom("Object", AVERAGE), "43", 4, {"averageValue": "10750m"}, "external metric load(nil)"),
        (custom("External", VALUE), "30", 12, {"value": "60"}, "external metric load(nil)"),
        (custom("External", AVERAGE), "30", 6, {"averageValue": "15"}, "external metric load(nil)"),
    ],
)
async def test_a_metric_proposes_replicas(metric, value, replicas, current, name):
    result = await MetricsApi(value).read(metric)
    (status,) = result.statuses
    (source,) = (each for key, each in status.items() if key != "type")
    assert (result.replicas, source["current"], result.name, status["type"]) == (
        replicas,
        current,
        name,
        metric["type"],
    )


FETCH = "unable to fetch metrics from"
NO_EXTERNAL = "unable to get external metric default/load/nil: "
NO_OBJECT = "unable to get metric load: Ingress on default front/"
NO_CPU = "failed to get cpu utilization: unable to get metrics for resource cpu: "


@pytest.mark.parametrize(
    ("metric", "error", "summary", "event"),
    [
        (resource(), None, "cpu resource metric value: ", NO_CPU + "no metrics returned from resource metrics API"),
        (
            resource(),
            UNKNOWN,
            "cpu resource metric value: ",
            f"{NO_CPU}{FETCH} resource metrics API: {UNKNOWN} (get pods.metrics.k8s.io)",
        ),
        (
            resource("cpu", AVERAGE, "c"),
            ForbiddenError("no"),
            "c container metric value: ",
            f"{NO_CPU.replace('utilization', 'usage')}{FETCH} resource metrics API: no",
        ),
        (
            resource("cpu", VALUE),
            None,
            "cpu resource metric value: ",
            "invalid resource metric source: neither an average utilization target nor an average value (usage) "
            "target was set",
        ),
        (
            custom("Pods", AVERAGE),
            UNKNOWN,
            "pods metric value: ",
            f"unable to get metric load: {FETCH} custom metrics API: no custom metrics API "
            "(custom.metrics.k8s.io) registered",
        ),
        (
            custom("Object", VALUE),
            NotFoundError("no"),
            "object metric value: ",
            f"{NO_OBJECT}{FETCH} custom metrics API: no",
        ),
        (
            custom("Object", AVERAGE),
            None,
            "object metric value: failed to get load object metric: ",
            NO_OBJECT + "no metrics returned from custom metrics API",
        ),
        (
            custom("Object", VALUE | {"type": "AverageValue"}),
            None,
            "object metric value: ",
            "invalid object metric source: neither a value target nor an average value target was set",
        ),
        (
            custom("Object", AVERAGE | {"type": "Value"}),
            None,
            "object metric value: ",
            "invalid object metric source: neither a value target nor an average value target was set",
        ),
        (
            custom("Object", VALUE, INGRESS | {"apiVersion": "a.b/v1"}),
            None,
            "object metric value: ",
            f"{NO_OBJECT}{FETCH} custom metrics API: unable to map kind Ingress.a.b to resource: "
            'no matches for kind "Ingress" in group "a.b"',
        ),
        (
            custom("External", VALUE),
            None,
            "load external metric value: failed to get external metric load: ",
            NO_EXTERNAL + "no metrics returned from external metrics API",
        ),
        (
            custom("External", AVERAGE),
            UNKNOWN,
            "load external metric value: failed to get load external metric: ",
            f"{NO_EXTERNAL}{FETCH} external metrics API: {UNKNOWN} (get load.external.metrics.k8s.io)",
        ),
        (
            custom("External", HALF),
            None,
            "load external metric value: ",
            "invalid external metric source: neither a value target nor an average value target was set",
        ),
    ],
)
async def test_a_failed_metric_is_reported_with_the_messages_of_upstream(metric, error, summary, event):
    api = MetricsApi("", error)
    result = await api.read(metric)
    reason = f"FailedGet{metric['type']}Metric"
    assert api.events == [(reason, event)]
    assert (result.replicas, result.active.reason, result.statuses) == (None, reason, [{"type": ""}])
    assert result.error == f"invalid metrics (1 invalid out of 1), first error is: failed to get {summary}{event}"


@pytest.mark.parametrize(("value", "replicas"), [("30", 6), ("15", 3), ("5", None)])
async def test_while_a_metric_fails_the_others_cannot_scale_down(value, replicas):
    assert (await MetricsApi(value).read(resource("cpu", VALUE), custom("Object", VALUE))).replicas == replicas


async def test_the_first_of_the_highest_proposals_wins():
    result = await MetricsApi().read(
        resource(), custom("Pods", AVERAGE), custom("Object", VALUE), resource(container="c")
    )
    assert (result.replicas, result.name) == (6, "pods metric load")


async def test_queries_have_the_selector_of_the_metric_and_stay_in_the_namespace():
    api = MetricsApi()
    selector = {"matchLabels": {"verb": "GET"}}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "name": "other"}
    await api.read(
        *(custom(type_, AVERAGE, selector=selector) for type_ in ("Pods", "Object", "External")),
        custom("Object", VALUE, namespace),
    )
    assert [
        (each.namespace, each.name, each.options.label_selector, each.options.metric_label_selector)
        for each in api.requests
    ] == [
        ("default", "*", "app=web", "verb=GET"),
        ("default", "front", "", "verb=GET"),
        ("default", "", "verb=GET", ""),
        ("", "default", "", ""),
    ]


async def test_a_value_target_multiplies_the_ready_pods():
    assert (await MetricsApi().read(custom("Object", VALUE), pods=[pod(), pod(ready="False")])).replicas == 3
    assert "unable to calculate ready pods" in (await MetricsApi().read(custom("Object", VALUE), pods=[])).error
    assert (await MetricsApi().read(custom("Object", AVERAGE), status_replicas=0)).replicas == 3


@pytest.mark.parametrize(("value", "replicas"), [("15", 3), ("15001m", 4), ("9995m", 3), ("9994m", 2)])
async def test_each_direction_has_a_tolerance(value, replicas):
    behavior = {"scaleUp": {"tolerance": "0.5"}, "scaleDown": {"tolerance": "0.0005"}}
    assert (await MetricsApi(value).read(custom("Object", VALUE), behavior=behavior)).replicas == replicas


@pytest.mark.parametrize(
    ("spec", "name", "container", "expected"),
    [
        ({"initContainers": [SIDECAR, {"name": "init"}]}, "cpu", "", 200),
        ({"initContainers": [SIDECAR]}, "cpu", "sidecar", 100),
        ({"resources": {"requests": {"cpu": "1"}}, "containers": [{"name": "c"}]}, "cpu", "", 1000),
        ({"resources": {"requests": {"memory": "1k"}}}, "memory", "", 1_000_000),
        ({"resources": {"requests": {"cpu": "1"}}}, "cpu", "c", 100),
        (
            {"resources": {"requests": {"cpu": "1"}}, "containers": [{"name": "c"}]},
            "memory",
            "",
            "missing pod-level request for memory in Pod a",
        ),
        ({}, "cpu", "other", "container other not found in Pod a"),
    ],
)
def test_the_request_of_a_pod(spec, name, container, expected):
    if isinstance(expected, str):
        with pytest.raises(MetricsError, match=expected):
            calculator.calculate_requests([pod(**spec)], name, container)
    else:
        assert calculator.calculate_requests([pod(**spec)], name, container) == {"a": expected}


@pytest.mark.parametrize(
    ("ready", "changed", "measured", "age", "is_starting"),
    [
        ("", 0, 500, 500, True),
        ("False", 40, 299, 299, True),
        ("False", 40, 300, 300, False),
        ("False", 29, 500, 500, True),
        ("False", 30, 500, 500, False),
        ("True", 10, 69, 100, True),
        ("True", 10, 70, 100, False),
        ("True", 10, 69, 300, False),
    ],
)
def test_the_cpu_usage_of_a_starting_pod_is_not_trusted(ready, changed, measured, age, is_starting):
    start = parse_timestamp(START)
    stored = pod(ready=ready, since=f"2024-01-13T09:00:{changed:02}Z")
    metric = PodMetric(1, start + measured)
    assert calculator.is_starting(stored.view(Pod), metric, start + age, HpaConfiguration()) == is_starting
    assert calculator.group_pods([stored], {"a": metric}, "cpu", start + age, HpaConfiguration()).ready == (
        0 if is_starting else 1
    )
    assert calculator.group_pods([stored], {"a": metric}, "memory", start + age, HpaConfiguration()).ready == 1


@pytest.mark.parametrize(
    ("usage", "missing", "pending", "current", "target", "replicas"),
    [
        ([10, 10, 10], 1, 0, 4, 50, 3),  # A missing Pod uses its whole request in a scale-down,
        ([10, 10, 10], 1, 0, 4, 200, 2),  # or the target if that is higher,
        ([200, 200], 2, 0, 4, 50, 8),  # and nothing in a scale-up.
        ([50, 50], 2, 0, 4, 50, 4),
        ([40], 1, 0, 2, 50, 2),  # The estimate would reverse the direction.
        ([60], 3, 0, 4, 50, 4),
        ([60], 0, 3, 4, 50, 4),
        ([60, 60, 60, 60, 60], 0, 1, 5, 50, 5),
        ([106], 0, 1, 2, 50, 2),  # The estimate is within the tolerance.
        ([10, 10], 0, 2, 4, 50, 1),  # Unready Pods do not count in a scale-down.
        ([10, 10, 10], 1, 0, 2, 50, 2),  # During a rollout there are more Pods than replicas.
        ([200], 1, 0, 9, 50, 9),
    ],
)
def test_missing_and_unready_pods_only_dampen_a_change(usage, missing, pending, current, target, replicas):
    phases = ["Running"] * (len(usage) + missing) + ["Pending"] * pending + ["Failed"]
    pods = [pod(str(number), phase=phase) for number, phase in enumerate(phases)]
    metrics = {str(number): PodMetric(value) for number, value in enumerate(usage)} | {pods[-1].name: PodMetric(9999)}
    proposal = calculator.get_resource_replicas(
        pods, metrics, target, "cpu", "", current, calculator.Tolerances(0.1, 0.1), NOW, HpaConfiguration()
    )
    assert proposal.replicas == replicas


@pytest.mark.parametrize(
    ("pods", "message"),
    [
        ([], "no pods returned by selector"),
        ([pod(phase="Pending", containers=[{"name": "c"}])], "did not receive metrics for targeted pods"),
        ([pod(containers=[{"name": "c"}])], "missing request for cpu in container c of Pod a"),
        ([pod("other")], "no metrics returned matched known pods"),
    ],
)
def test_the_first_problem_is_reported(pods, message):
    with pytest.raises(MetricsError, match=message):
        calculator.get_resource_replicas(
            pods, {"a": PodMetric(1)}, 50, "cpu", "", 1, calculator.Tolerances(0.1, 0.1), NOW, HpaConfiguration()
        )
