"""Addons: their API objects and the components that run behind them."""

from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from kubesim.addons import Addons
from kubesim.api.errors import ApiError, BadRequestError, NotFoundError, ServiceUnavailableError
from kubesim.api.extension import NODE_METRICS, POD_METRICS
from kubesim.api.resources import API_SERVICES, DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, NAMESPACES, PODS
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.defaults import STORAGE_ADDONS
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("kubernetes-admin", (MASTERS,))
NAME = "v1beta1.metrics.k8s.io"
Ask = Callable[[str, str], Awaitable[dict[str, Any]]]


def asking(cluster: SimCluster) -> Ask:
    control = Control(cluster)
    return lambda method, path: control.handle(ADMIN, method, PREFIX + path, None)


def available(cluster: SimCluster) -> tuple[str, str, str]:
    assert cluster.apiserver is not None
    stored = cluster.apiserver.latest(API_SERVICES, NAME)
    assert stored is not None
    (condition,) = stored.object["status"]["conditions"]
    return condition["status"], condition["reason"], condition["message"]


def pod(name: str, behaviour: str = "{}", **labels: str) -> Object:
    metadata = {"name": name, "labels": labels, "annotations": {"kubesim.dev/behavior": behaviour}}
    containers = [{"name": name, "image": "nginx"} for name in ("first", "second")]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": containers}}


async def test_addons_are_disabled_by_default(cluster: SimCluster) -> None:
    ask = asking(cluster)
    addon, *_ = (await ask("GET", "addons"))["addons"]
    assert (addon["name"], addon["enabled"]) == ("metrics-server", False)
    with pytest.raises(NotFoundError, match="the server could not find the requested resource"):
        await cluster.client.list(NODE_METRICS)
    with pytest.raises(
        BadRequestError, match='there is no addon "dashboard"; available addons: metrics-server, default-storageclass'
    ):
        await ask("POST", "addons/dashboard/enable")
    for method, path in (("POST", "addons/metrics-server/restart"), ("GET", "addons/metrics-server/enable")):
        with pytest.raises(NotFoundError, match=f"there is no {method}"):
            await ask(method, path)


async def test_the_metrics_api_is_available_when_its_pod_is_ready(cluster: SimCluster) -> None:
    ask = asking(cluster)
    assert await ask("POST", "addons/metrics-server/enable") == {"name": "metrics-server", "enabled": True}
    await cluster.run_for(0.5)
    words = 'endpointslices for service/metrics-server in "kube-system" have no addresses with port name "https"'
    assert available(cluster) == ("False", "MissingEndpoints", words)
    with pytest.raises(ServiceUnavailableError, match=r"unable to handle the request \(get nodes.metrics.k8s.io\)"):
        await cluster.client.list(NODE_METRICS)
    await cluster.run_until(lambda: available(cluster)[1] == "Passed", timeout_seconds=30)
    await cluster.run_for(15)
    names = [item.name for item in (await cluster.client.list(NODE_METRICS)).items]
    assert names == ["node-1", "node-2", "node-3"]
    await cluster.client.delete(PODS, cluster.all(PODS)[0].name, "kube-system")
    await cluster.run_for(0.5)
    assert available(cluster)[1] == "MissingEndpoints"
    await cluster.run_for(10)
    assert available(cluster)[1] == "Passed"


async def test_pod_metrics_report_the_usage_from_the_pod_behavior(cluster: SimCluster) -> None:
    """Usage is scraped every 15 s, and memory is counted in whole pages."""
    ask = asking(cluster)
    await ask("POST", "addons/metrics-server/enable")
    rising = '{"cpuMilli": 5, "memoryBytes": 1048576, "usage": [{"afterSeconds": 40, "cpuMilli": 700}]}'
    await cluster.apply(pod("quiet", '{"cpuMilli": 1, "memoryBytes": 9000}', tier="back"))
    await cluster.apply(pod("rising", rising, tier="front"))
    await cluster.run_for(35)
    options = Options(label_selector="tier=front")
    (metrics,) = (await cluster.client.list(POD_METRICS, "default", options)).items
    assert metrics.object["kind"] == "PodMetrics"
    assert metrics.object["window"] == "15s"
    assert metrics.object["containers"] == [
        {"name": name, "usage": {"cpu": "5m", "memory": "1Mi"}} for name in ("first", "second")
    ]
    await cluster.run_for(25)
    one = await cluster.client.get(POD_METRICS, "rising", "default")
    assert one.object["containers"][0]["usage"] == {"cpu": "700m", "memory": "1Mi"}
    quiet = await cluster.client.get(POD_METRICS, "quiet", "default")
    assert quiet.object["containers"][0]["usage"] == {"cpu": "1m", "memory": "8Ki"}
    with pytest.raises(NotFoundError, match=r'^podmetrics.metrics.k8s.io "default/nope" not found$'):
        await cluster.client.get(POD_METRICS, "nope", "default")
    with pytest.raises(ApiError, match="does not allow this method"):
        await cluster.client.delete(POD_METRICS, "quiet", "default")


async def test_a_node_that_is_off_has_no_metrics(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("POST", "addons/metrics-server/enable")
    await cluster.run_for(20)
    carrier = cluster.all(PODS)[0].object["spec"]["nodeName"]
    other = next(node.name for node in cluster.nodes if node.name != carrier)
    cluster.faults.crash(other)
    await cluster.run_for(30)
    assert other not in [item.name for item in (await cluster.client.list(NODE_METRICS)).items]


async def test_the_hpa_reads_pod_metrics(cluster: SimCluster) -> None:
    ask = asking(cluster)
    template = pod("web", '{"cpuMilli": 160}', app="web")
    for container in template["spec"]["containers"]:
        container["resources"] = {"requests": {"cpu": "100m"}}
    template = {"metadata": {**template["metadata"], "name": None}, "spec": template["spec"]}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})
    metric = {
        "type": "Resource",
        "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 80}},
    }
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    scaling = {"scaleTargetRef": reference, "minReplicas": 1, "maxReplicas": 4, "metrics": [metric]}
    autoscaler = {"kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": scaling}
    await cluster.apply({"apiVersion": "autoscaling/v2", **autoscaler})
    await cluster.run_for(60)
    assert conditions(cluster)["ScalingActive"]["reason"] == "FailedGetResourceMetric"
    await ask("POST", "addons/metrics-server/enable")
    await cluster.run_for(120)
    assert conditions(cluster)["ScalingActive"]["reason"] == "ValidMetricFound"
    web = cluster.get(DEPLOYMENTS, "default/web")
    assert web is not None
    assert web.object["spec"]["replicas"] == 4


def conditions(cluster: SimCluster) -> dict[str, Object]:
    stored = cluster.get(HORIZONTAL_POD_AUTOSCALERS, "default/web")
    assert stored is not None
    return {condition["type"]: condition for condition in stored.object["status"]["conditions"]}


async def test_a_disabled_addon_leaves_nothing_behind(cluster: SimCluster) -> None:
    kept: list[tuple[str, ...]] = []
    addons = Addons(cluster, kept.append)
    await addons.restore(("metrics-server", "of-another-version"))
    await cluster.run_for(30)
    await addons.enable("metrics-server")  # Again: nothing happens.
    await addons.disable("metrics-server")
    await addons.disable("metrics-server")
    assert kept[-2:] == [(*STORAGE_ADDONS, "metrics-server"), STORAGE_ADDONS]
    await cluster.run_for(60)
    assert cluster.all(PODS) == []
    assert cluster.get(API_SERVICES, "v1beta1.metrics.k8s.io") is None
    assert "metrics-server" not in cluster.faults.targets()
    with pytest.raises(NotFoundError):
        await cluster.client.list(NODE_METRICS)
    await addons.enable("metrics-server")
    await cluster.run_for(30)
    assert (await cluster.client.list(NODE_METRICS)).items


async def test_an_unavailable_api_service_blocks_namespace_deletion(cluster: SimCluster) -> None:
    """The namespace controller cannot discover the group's resources until the APIService is deleted."""
    service = {"name": "tickets", "namespace": "default"}
    spec = {"group": "tickets.example.com", "version": "v1beta1", "service": service,
            "groupPriorityMinimum": 100, "versionPriority": 100, "insecureSkipTLSVerify": True}  # fmt: skip
    name = "v1beta1.tickets.example.com"
    head = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": name}}
    await cluster.apply({**head, "spec": spec})
    await cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "gone"}})
    await cluster.run_for(1)
    await cluster.client.delete(NAMESPACES, "gone")
    await cluster.run_for(20)
    namespace = cluster.get(NAMESPACES, "gone")
    assert namespace is not None
    condition = namespace.object["status"]["conditions"][0]
    assert (condition["type"], condition["status"]) == ("NamespaceDeletionDiscoveryFailure", "True")
    assert (condition["reason"], condition["message"]) == (
        "DiscoveryFailed",
        "Discovery failed for some groups, 1 failing: unable to retrieve the complete list of server APIs: "
        "tickets.example.com/v1beta1: stale GroupVersion discovery: tickets.example.com/v1beta1",
    )
    await cluster.client.delete(API_SERVICES, name)
    await cluster.run_for(60)
    assert cluster.get(NAMESPACES, "gone") is None


async def test_a_user_deployed_metrics_server_works_like_the_addon(cluster: SimCluster) -> None:
    """It is recognized by its image, not by the name of its Service."""
    labels = {"app": "metrics"}
    image = "registry.k8s.io/metrics-server/metrics-server:v0.8.0"
    own = {"name": "metrics", "namespace": "kube-system"}
    await cluster.apply({
        "apiVersion": "v1", "kind": "Pod", "metadata": {**own, "labels": labels},
        "spec": {"containers": [{"name": "metrics-server", "image": image, "args": ["--secure-port=10250"]}]},
    })  # fmt: skip
    ports = [{"port": 443, "targetPort": 10250}]
    await cluster.apply(
        {"apiVersion": "v1", "kind": "Service", "metadata": own, "spec": {"selector": labels, "ports": ports}}
    )
    spec = {"group": "metrics.k8s.io", "version": "v1beta1", "service": own, "insecureSkipTLSVerify": True,
            "groupPriorityMinimum": 100, "versionPriority": 100}  # fmt: skip
    head = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": NAME}}
    await cluster.apply({**head, "spec": spec})
    await cluster.run_for(30)
    assert available(cluster)[1] == "Passed"
    assert [item.name for item in (await cluster.client.list(NODE_METRICS)).items] == ["node-1", "node-2", "node-3"]
    await cluster.client.delete(PODS, "metrics", "kube-system")
    await cluster.run_for(40)
    assert available(cluster)[1] == "MissingEndpoints"


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("name", ["ingress", "metallb", "storage-provisioner"])
async def test_an_addon_can_be_enabled_right_after_it_was_disabled(cluster: SimCluster, name: str) -> None:
    ask = asking(cluster)
    await ask("POST", f"addons/{name}/enable")
    await cluster.run_for(10)
    count = len(cluster.all(PODS))
    await ask("POST", f"addons/{name}/disable")
    await ask("POST", f"addons/{name}/enable")
    await cluster.run_for(40)
    assert len(cluster.all(PODS)) == count


@pytest.mark.cluster(nodes=1)
async def test_enabling_an_addon_reports_an_object_that_stays_terminating(cluster: SimCluster) -> None:
    ask = asking(cluster)
    await ask("POST", "addons/metallb/enable")
    await cluster.client.merge_patch(NAMESPACES, "metallb-system", {"metadata": {"finalizers": ["example.com/hold"]}})
    await ask("POST", "addons/metallb/disable")
    with pytest.raises(BadRequestError, match="Namespace metallb-system is still terminating"):
        await ask("POST", "addons/metallb/enable")
    await ask("POST", "pause")
    with pytest.raises(BadRequestError, match="still terminating"):
        await ask("POST", "addons/metallb/enable")
    await ask("POST", "resume")
