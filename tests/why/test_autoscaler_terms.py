"""An answer about an HPA names the terms that decided its number."""

import json

import pytest

from tests.explained import ask, said, stated

pytestmark = pytest.mark.cluster(nodes=3, addons=["metrics-server"])


def deployment(replicas, **behaviors):
    containers = [
        {"name": name, "image": f"example.com/{name}:1", "resources": {"requests": {"cpu": "100m"}}}
        for name in behaviors
    ]
    metadata = {"labels": {"app": "web"}, "annotations": {"kubesim.dev/behavior": json.dumps(behaviors)}}
    template = {"metadata": metadata, "spec": {"containers": containers}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


async def test_an_idle_sidecar_is_named_and_a_container_metric_then_scales_up(cluster):
    await cluster.apply(deployment(2, app={"cpu": "120m"}, proxy={"cpu": "5m"}))
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=10 --cpu=70%")
    await cluster.run_for(200)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.steady", usage="62%", containers=["app (120% of its request)", "proxy (5% of its request)"])
    assert "container app alone, use a ContainerResource metric" in answer["remedies"][0]

    source = {"name": "cpu", "container": "app", "target": {"type": "Utilization", "averageUtilization": 70}}
    patch = {"spec": {"metrics": [{"type": "ContainerResource", "containerResource": source}]}}
    await cluster.kubectl.run(f"patch hpa web --type=merge -p '{json.dumps(patch)}'")
    await cluster.run_for(1)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.scale", usage="120%", containers=["app"], replicas=4)
    assert "ContainerResource" not in str(answer["remedies"])


async def test_a_container_metric_is_not_offered_if_no_container_exceeds_the_target(cluster):
    await cluster.apply(deployment(2, app={"cpu": "65m"}, proxy={"cpu": "45m"}))
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=10 --cpu=70%")
    await cluster.run_for(200)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.steady", containers=["app (65% of its request)", "proxy (45% of its request)"])
    assert "ContainerResource" not in str(answer["remedies"])


async def test_both_limits_that_changed_the_number_are_named(cluster):
    await cluster.apply(deployment(5, web={"cpu": "300m", "usage": [{"after": "90s", "cpu": "100m"}]}))
    await cluster.kubectl.run("autoscale deployment web --min=5 --max=10 --cpu=70%")
    await cluster.run_for(240)
    await cluster.kubectl.run("scale deployment web --replicas=5")
    await cluster.run_until(lambda: cluster.get("deployment", "web").object["spec"]["replicas"] == 10)
    answer = ask(cluster, "hpa/web")
    decision = stated(answer, "hpa.scale-limited", current=5, limit="the stabilization window and maxReplicas")
    assert decision["values"]["changes"].endswith("raised that to 43, and then maxReplicas lowered that to 10")


async def test_a_minimum_of_one_is_not_to_be_lowered(cluster):
    await cluster.apply(deployment(1, web={"cpu": "1m"}))
    await cluster.kubectl.run("set resources deployment web --requests=cpu=1")
    await cluster.kubectl.run("autoscale deployment web --min=1 --max=10 --cpu=70%")
    await cluster.run_for(400)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.min-replicas", current=1)
    assert "minReplicas" not in str(answer["remedies"])


@pytest.mark.parametrize(("app", "proxy", "is_offered"), [("145m", "5m", True), ("72m", "50m", False)])
async def test_a_container_metric_is_offered_only_if_it_would_scale_up(cluster, app, proxy, is_offered):
    await cluster.apply(deployment(2, app={"cpu": app}, proxy={"cpu": proxy}))
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=10 --cpu=70%")
    await cluster.run_for(100)
    assert ("ContainerResource" in str(ask(cluster, "hpa/web")["remedies"])) == is_offered


async def test_a_container_metric_that_the_hpa_has_is_not_offered(cluster):
    await cluster.apply(deployment(2, app={"cpu": "120m"}, proxy={"cpu": "5m"}))
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=10 --cpu=70%")
    source = {"name": "cpu", "container": "app", "target": {"type": "Utilization", "averageUtilization": 200}}
    patch = [
        {"op": "add", "path": "/spec/metrics/-", "value": {"type": "ContainerResource", "containerResource": source}}
    ]
    await cluster.kubectl.run(f"patch hpa web --type=json -p '{json.dumps(patch)}'")
    await cluster.run_for(100)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.steady", usage="62%")
    assert "ContainerResource" not in str(answer["remedies"])


async def test_a_busy_sidecar_does_not_hide_the_remedy_for_the_minimum(cluster):
    await cluster.apply(deployment(3, app={"cpu": "1m"}, proxy={"cpu": "90m"}))
    await cluster.kubectl.run("autoscale deployment web --min=3 --max=10 --cpu=70%")
    await cluster.run_for(100)
    assert "the minimum is 1. To scale on the usage of container proxy" in ask(cluster, "hpa/web")["remedies"][0]


async def test_a_limited_decision_says_that_its_usage_is_an_estimate(cluster):
    """The new Pods become ready within the window of their first metrics, so those do not count."""
    manifest = deployment(2, app={"cpu": "600m"}, proxy={"cpu": "5m"})
    probe = {"exec": {"command": ["true"]}, "initialDelaySeconds": 5}
    manifest["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = probe
    await cluster.apply(manifest)
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=20 --cpu=50%")
    await cluster.run_until(lambda: cluster.get("deployment", "web").object["spec"]["replicas"] == 8)
    stated(ask(cluster, "hpa/web"), "hpa.scale-limited", is_adjusted=True)
    assert "counted conservatively" in said(cluster, "hpa/web")


async def test_pending_pods_that_hold_back_a_scale_up_are_counted_beside_the_measured_usage(cluster):
    manifest = deployment(3, app={"cpu": "1400m"})
    manifest["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] = "1500m"
    await cluster.apply(manifest)
    await cluster.kubectl.run("autoscale deployment web --min=3 --max=10 --cpu=50%")
    await cluster.run_for(400)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.tolerance", usage="46%", measured="93%", assumed=3)
    assert "The measured value is 93%, but 3 Pods are unready" in said(cluster, "hpa/web")
    assert "ask `kubesim why` about Deployment web" in answer["remedies"][0]
