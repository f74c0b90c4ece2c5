"""The trace records about kube-proxy's rules and the traffic to Services."""

import asyncio
from collections import Counter

import pytest

from kubesim.api.traffic import PROXY_RULES, PROXY_STALE, SERVICE_TRAFFIC
from kubesim.proxy.reporter import PATHS_MAX, Path, bounded_paths
from kubesim.why.network.packet import trace_packet
from tests.proxy.test_stale_proxies import ask, serve


def reported(cluster, event):
    return [record.fields for record in cluster.sim.trace.records if record.event == event]


async def test_nothing_is_reported_without_a_viewer(cluster):
    await serve(cluster)
    await ask(cluster, "node-1")
    await cluster.run_for(1)
    assert reported(cluster, PROXY_RULES) == reported(cluster, SERVICE_TRAFFIC) == []


async def test_a_late_viewer_gets_the_shared_rules_and_those_of_a_disconnected_node(cluster):
    await serve(cluster)
    cluster.faults.partition("kube-proxy/node-1", "apiserver")
    await cluster.kubectl.run("scale deployment/web --replicas=3")
    await cluster.run_for(15)
    cluster.sim.trace.enable_details([PROXY_RULES])
    counts = [(each.get("node"), each["services"]["default/web"]["count"]) for each in reported(cluster, PROXY_RULES)]
    assert counts == [(None, 3), ("node-1", 2)]


async def test_a_change_is_reported_only_when_kube_proxy_has_synced_it(cluster):
    await serve(cluster)
    cluster.sim.trace.enable_details([PROXY_RULES])
    for replicas, seconds, programmed in ((1, 0.2, 2), (1, 0.2, 1), (0, 0.4, 1), (0, 1, 0)):
        await cluster.kubectl.run(f"scale deployment/web --replicas={replicas}")
        await cluster.run_for(seconds)
        assert reported(cluster, PROXY_RULES)[-1]["services"]["default/web"]["count"] == programmed


async def test_steady_traffic_is_reported_rarely_and_its_end_once(cluster):
    await serve(cluster, replicas=1)
    cluster.sim.trace.enable_details([SERVICE_TRAFFIC])
    for _ in range(240):
        reply = await ask(cluster, "node-1")
        await asyncio.sleep(0.25)
    await cluster.run_for(30)
    paths = [each["paths"] for each in reported(cluster, SERVICE_TRAFFIC)]
    assert len(paths) <= 4
    assert paths[1] == [["node-1", "default/web", reply.pod, reply.node, "", 20]]
    assert paths[-1] == []


async def test_a_request_that_its_client_abandons_counts_as_timed_out(cluster):
    await serve(cluster, replicas=1)
    reply = await ask(cluster, "node-1")
    sender = "node-2" if reply.node == "node-1" else "node-1"
    cluster.sim.trace.enable_details([SERVICE_TRAFFIC])
    cluster.faults.partition(sender, reply.node)
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(2):
            await ask(cluster, sender)
    await cluster.run_for(1)
    assert reported(cluster, SERVICE_TRAFFIC) == [
        {"paths": [[sender, "default/web", reply.pod, reply.node, "timed out", 1]]}
    ]


async def test_a_hidden_packet_is_not_counted(cluster):
    await serve(cluster)
    cluster.sim.trace.enable_details([SERVICE_TRAFFIC])
    assert (await trace_packet(cluster, "node-1", "web", hidden=True)).arrived
    await cluster.run_for(1)
    assert reported(cluster, SERVICE_TRAFFIC) == []


def test_too_many_paths_are_merged_without_losing_requests():
    counts = Counter({Path("outside", "default/web", f"web-{n}", f"node-{n}", ""): 2 for n in range(PATHS_MAX + 1)})
    assert bounded_paths(counts) == [["", "default/web", "", "", "", 2 * (PATHS_MAX + 1)]]


async def test_requests_to_the_api_server_are_not_counted(cluster):
    cluster.sim.trace.enable_details([SERVICE_TRAFFIC])
    await ask(cluster, "node-1", "10.96.0.1", 443)
    await cluster.run_for(1)
    assert reported(cluster, SERVICE_TRAFFIC) == []


async def test_a_request_from_another_node_to_a_node_port_is_not_external(cluster):
    await cluster.kubectl.run("create service nodeport web --tcp=80 --node-port=30080")
    await cluster.run_for(2)
    cluster.sim.trace.enable_details([SERVICE_TRAFFIC])
    for sender in ("node-1", "outside"):
        await trace_packet(cluster, sender, "node-2:30080")
    await cluster.run_for(1)
    assert [path[0] for path in reported(cluster, SERVICE_TRAFFIC)[-1]["paths"]] == ["node-1", "outside"]


async def test_a_removed_node_is_not_reported_as_stale(cluster):
    cluster.sim.trace.enable_details([PROXY_RULES, PROXY_STALE])
    cluster.faults.crash("kube-proxy/node-2")
    await cluster.remove_node("node-3")
    await serve(cluster, replicas=0)
    assert [each["node"] for each in reported(cluster, PROXY_STALE)] == ["node-2"]
