"""Answers about a workload that an HPA has scaled to zero, and about conditions that are no problem when False."""

import pytest

from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS
from tests.addons.test_storage import claim
from tests.controllers.volume.test_persistent_volume_controller import pod
from tests.explained import ask, said, stated

pytestmark = pytest.mark.cluster(nodes=1, addons=["custom-metrics"])

METRIC = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "10"}}
SPEC = {
    "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
    "minReplicas": 0,
    "maxReplicas": 5,
    "metrics": [{"type": "External", "external": METRIC}],
}


async def scale_to_zero(cluster):
    await cluster.kubectl.run("create configmap external-metrics --from-literal=queue=0")
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("expose deployment web --port=80")
    await cluster.client.create(HORIZONTAL_POD_AUTOSCALERS, {"metadata": {"name": "web"}, "spec": SPEC}, "default")
    await cluster.run_for(400)


async def test_the_hpa_is_named_as_the_reason_for_zero_replicas(cluster):
    await scale_to_zero(cluster)
    assert "keeps Deployment web at 0 replicas" in ask(cluster, "hpa/web")["now"]
    stated(ask(cluster, "deploy/web"), "hpa.at-zero", hpa="web")
    (remedy,) = ask(cluster, "svc/web")["remedies"]
    assert "raise the HPA's spec.minReplicas" in remedy


async def test_an_hpa_wakes_its_target_after_hours_and_reports_no_problem(cluster):
    await scale_to_zero(cluster)
    await cluster.run_for(20 * 3600)
    await cluster.kubectl.run("""patch configmap external-metrics -p '{"data": {"queue": "25"}}'""")
    await cluster.run_for(40)
    stated(ask(cluster, "hpa/web"), "hpa.steady", current=3)
    assert "has the condition" not in said(cluster, "hpa/web")


async def test_a_pvc_in_use_reports_no_problem(cluster):
    await cluster.apply(claim())
    await cluster.apply(pod("web", "data"))
    await cluster.run_for(20)
    assert "Unused" not in said(cluster, "pvc/data")
