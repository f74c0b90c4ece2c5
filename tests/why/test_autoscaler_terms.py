"""An answer about an HPA names the terms that decided its number."""

import json

import pytest

from tests.explained import ask, stated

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
    stated(answer, "hpa.steady", usage="62%", containers=["app (120%)", "proxy (5%)"])
    assert "container app alone, use a ContainerResource metric" in answer["remedies"][0]

    source = {"name": "cpu", "container": "app", "target": {"type": "Utilization", "averageUtilization": 70}}
    patch = {"spec": {"metrics": [{"type": "ContainerResource", "containerResource": source}]}}
    await cluster.kubectl.run(f"patch hpa web --type=merge -p '{json.dumps(patch)}'")
    await cluster.run_for(15)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.scale", usage="120%", containers=["app"], replicas=4)
    assert "ContainerResource" not in str(answer["remedies"])


async def test_a_container_metric_is_not_offered_if_no_container_exceeds_the_target(cluster):
    await cluster.apply(deployment(2, app={"cpu": "65m"}, proxy={"cpu": "45m"}))
    await cluster.kubectl.run("autoscale deployment web --min=2 --max=10 --cpu=70%")
    await cluster.run_for(200)
    answer = ask(cluster, "hpa/web")
    stated(answer, "hpa.steady", containers=["app (65%)", "proxy (45%)"])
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
