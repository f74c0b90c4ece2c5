"""The chart of a running cluster, opened after the objects exist."""

import json

import pytest

from kubesim.kubectl.command import KubectlError
from kubesim.runtime.cri import CONTAINER_MEMORY, NODE_MEMORY
from tests.serve.dashboard.test_live_figure import Viewer

pytestmark = pytest.mark.cluster(nodes=1)
WEB = "create deployment web --image=nginx:1.27 --replicas="


async def run(cluster, *commands, seconds=5):
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(seconds)


async def test_a_link_to_the_replicas_panel_of_the_cluster_figure_opens_the_chart(cluster):
    await run(cluster, WEB + "1", "autoscale deployment web --max=3")
    viewer = Viewer(cluster, "cluster", subject="hpa/web,replicas")
    assert (viewer.update["figure"], viewer.state["title"]) == ("chart", "HorizontalPodAutoscaler web")


async def test_a_workload_without_memory_data_has_the_chart_of_its_replicas(cluster):
    await run(cluster, "cordon node-1", WEB + "2")
    assert "Replicas (replicas: 2)" in Viewer(cluster, "chart").update["description"]


async def test_a_workload_whose_memory_is_constant_has_the_chart_of_its_replicas(cluster):
    await run(cluster, WEB + "2")
    assert "Replicas (replicas: 2)" in Viewer(cluster, "chart").update["description"]


async def test_a_workload_whose_memory_grows_has_the_chart_of_its_memory(cluster):
    annotations = {"kubesim.dev/behavior": json.dumps({"leakBytesPerSecond": 2**20})}
    patch = json.dumps({"spec": {"template": {"metadata": {"annotations": annotations}}}})
    await run(cluster, WEB + "0", f"patch deployment web -p '{patch}'", "scale deployment web --replicas=1")
    assert Viewer(cluster, "chart").state["title"] == "Memory"


async def test_the_chart_shows_another_workload_when_the_latest_is_deleted(cluster):
    await run(cluster, WEB + "1", "create deployment other --image=nginx:1.27")
    viewer = Viewer(cluster, "chart")
    await run(cluster, "delete deployment other")
    await viewer.labels()
    assert viewer.state["cards"][0]["title"] == "Deployment web"


async def test_the_trace_does_not_keep_the_memory_records_of_a_viewer(cluster):
    await run(cluster, WEB + "1")
    Viewer(cluster, "chart")
    assert [each for each in cluster.sim.trace.records if each.event in (CONTAINER_MEMORY, NODE_MEMORY)] == []


async def test_a_budget_counts_system_pods(cluster):
    await run(cluster, WEB + "2 -n kube-system", "create pdb web -n kube-system --selector=app=web --min-available=1")
    assert "(2 ready, minimum: 1)" in Viewer(cluster, "chart", subject="pdb/web").update["description"]


async def test_an_earlier_refusal_is_not_drawn_at_the_time_when_the_chart_opens(cluster):
    await run(cluster, WEB + "1", "create pdb web --selector=app=web --min-available=1")
    with pytest.raises(KubectlError, match="timeout"):
        await cluster.kubectl.run("drain node-1 --timeout=2s")
    await cluster.run_for(5)
    assert "(1 ready, minimum: 1)" in Viewer(cluster, "chart", subject="pdb/web").update["description"]
