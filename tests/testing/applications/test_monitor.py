"""Outages are measured by what really answers, not by what the API shows."""

from kubesim.api import json_codec
from kubesim.api.resources import DEPLOYMENTS
from kubesim.cluster import SimCluster
from kubesim.testing.applications.model.disruptions import crashed, drain_nodes
from kubesim.testing.applications.model.monitor import OutageMonitor, Quorum, answering_pods
from kubesim.testing.applications.model.workloads import Workload

WEB = ["default/web"]


async def deploy(cluster: SimCluster, replicas: int, target_port: int | str = 80) -> list[str]:
    """Starts the Deployment and the Service web, and returns the nodes of its Pods."""
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.kubectl.run(f"expose deployment web --port=80 --target-port={target_port}")
    await cluster.settle()
    return [pod.object["spec"]["nodeName"] for pod in cluster.pods("web")]


async def test_an_outage_begins_with_the_crash_although_the_pod_still_shows_as_ready(cluster: SimCluster) -> None:
    nodes = await deploy(cluster, 1)
    with OutageMonitor(cluster, WEB) as monitor, crashed(cluster, nodes):
        await cluster.run_for(20)
        assert cluster.all_ready(DEPLOYMENTS)
        assert [(each.seconds, each.is_over) for each in monitor.outages] == [(20, False)]
        await cluster.run_for(400)
    (outage,) = monitor.outages
    assert outage.is_over
    assert 340 < outage.seconds < 370


async def test_a_second_replica_prevents_the_outage_but_is_no_quorum(cluster: SimCluster) -> None:
    nodes = await deploy(cluster, 2)
    quorum = Quorum(Workload("Deployment", "default", "web"), 2)
    with OutageMonitor(cluster, WEB, [quorum]) as monitor, crashed(cluster, nodes[:1]):
        await cluster.run_for(30)
    assert [(each.subject, each.seconds) for each in monitor.outages] == [("Deployment default/web", 30)]
    await cluster.settle()


async def test_a_frozen_node_does_not_answer(cluster: SimCluster) -> None:
    (node,) = await deploy(cluster, 1)
    with OutageMonitor(cluster, WEB) as monitor:
        cluster.faults.pause(node)
        await cluster.run_for(7)
        cluster.faults.resume(node)
        await cluster.run_for(7)
    assert [each.seconds for each in monitor.outages] == [7]


async def test_a_pod_without_a_readiness_probe_answers_only_when_it_listens(cluster: SimCluster) -> None:
    await deploy(cluster, 1)
    template = {
        "metadata": {"annotations": {"kubesim.dev/behavior": json_codec.dumps({"readyAfterSeconds": 12}).decode()}}
    }
    with OutageMonitor(cluster, WEB) as monitor:
        await cluster.client.merge_patch(DEPLOYMENTS, "web", {"spec": {"template": template}}, "default")
        await cluster.run_for(60)
    (outage,) = monitor.outages
    assert 11 <= outage.seconds <= 12


async def test_a_closed_or_unknown_target_port_does_not_answer(cluster: SimCluster) -> None:
    await deploy(cluster, 1, 8080)
    await cluster.kubectl.run("expose deployment web --name=named --port=80 --target-port=http")
    await cluster.kubectl.run("expose deployment web --name=open --port=80")
    await cluster.settle()
    assert [len(answering_pods(cluster, f"default/{name}")) for name in ("web", "named", "open")] == [0, 0, 1]


async def test_a_drain_reports_the_evictions_that_were_rejected(cluster: SimCluster) -> None:
    nodes = await deploy(cluster, 1)
    await cluster.kubectl.run("create pdb web --selector=app=web --min-available=1")
    await cluster.settle()
    drain = await drain_nodes(cluster, nodes, 20)
    assert [(each.pod, each.seconds) for each in drain.blocked] == [(cluster.pods("web")[0].key, None)]
    assert "global timeout reached: 20s" in drain.error
