"""A node whose kube-proxy or policy agent receives watch events late."""

import asyncio

import pytest

from kubesim.api.resources import NETWORK_POLICIES
from kubesim.api.traffic import ANSWERED, LOST, PROXY_CURRENT, PROXY_RULES, PROXY_STALE, Connection, HttpCall
from kubesim.cluster import SimCluster
from kubesim.proxy.leaving import REMOVAL_SECONDS
from kubesim.testing import checked_cluster
from kubesim.why.network.packet import trace_packet
from tests.proxy.test_reporter import reported
from tests.proxy.test_stale_proxies import ask, endpoints, serve
from tests.why.test_overview import ask as ask_why

NODES = ("node-1", "node-2", "node-3")
DENY_ALL = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "NetworkPolicy",
    "metadata": {"name": "deny"},
    "spec": {"podSelector": {}, "policyTypes": ["Egress"]},
}


def counts(cluster: SimCluster) -> list[int]:
    return [endpoints(cluster, node) for node in NODES]


async def scale(cluster: SimCluster, replicas: int, seconds: float) -> None:
    await cluster.kubectl.run(f"scale deployment/web --replicas={replicas}")
    await cluster.run_for(seconds)


async def start_client(cluster: SimCluster, node: str) -> None:
    spec = {"nodeName": node, "containers": [{"name": "main", "image": "nginx"}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"on-{node}"}, "spec": spec})
    await cluster.run_for(10)


async def outcomes(cluster: SimCluster, nodes: tuple[str, ...] = NODES) -> list[str]:
    """How a request to the Service ends, from the client on each node."""
    found = []
    for node in nodes:
        address = cluster.get("pods", f"default/on-{node}").object["status"]["podIP"]
        connection = Connection(address, "10.96.7.7", 80, data=HttpCall())
        found.append((await cluster.pod_network.kernels[node].connect(connection)).outcome)
    return found


@pytest.mark.parametrize(
    ("target", "expected"),
    [("kube-proxy/node-2", [1, 2, 1]), ("node-2", [1, 2, 1]), ("network-policy/node-2", [1, 1, 1])],
)
async def test_only_the_late_node_keeps_its_rules(cluster: SimCluster, target: str, expected: list[int]) -> None:
    await serve(cluster)
    cluster.faults.late_events(target, 1000)
    await scale(cluster, 1, 2)
    assert counts(cluster) == expected
    cluster.faults.late_events(target, 0)
    assert counts(cluster) == [1, 1, 1]
    await cluster.run_for(2000)


@pytest.mark.parametrize("apiservers", [1, 3])
async def test_a_late_node_receives_every_change(apiservers: int) -> None:
    async with checked_cluster(apiservers=apiservers) as cluster:
        await serve(cluster)
        await cluster.run_for(7200)
        cluster.faults.late_events("kube-proxy/node-2", 5)
        await scale(cluster, 1, REMOVAL_SECONDS + 0.01)
        assert counts(cluster) == [1, 2, 1]
        await scale(cluster, 3, 60)
        assert counts(cluster) == [3, 3, 3]


@pytest.mark.parametrize("target", ["network-policy/node-2", "node-2"])
async def test_only_the_late_node_does_not_enforce_a_new_policy(cluster: SimCluster, target: str) -> None:
    await serve(cluster)
    for node in NODES:
        await start_client(cluster, node)
    cluster.faults.late_events(target, 1000)
    await cluster.apply(DENY_ALL)
    await cluster.run_for(0.01)
    assert await outcomes(cluster) == [LOST, ANSWERED, LOST]
    cluster.faults.late_events(target, 0)
    assert await outcomes(cluster) == [LOST, LOST, LOST]


@pytest.mark.parametrize(("only", "before"), [("endpointslices", 2), ("services", 1)])
async def test_one_kind_is_late_by_an_exact_time(cluster: SimCluster, only: str, before: int) -> None:
    await serve(cluster)
    cluster.faults.late_events("kube-proxy/node-2", 3, only=only)
    await scale(cluster, 1, REMOVAL_SECONDS + 2.99)
    assert counts(cluster) == [1, before, 1]
    trace = await trace_packet(cluster, "node/node-2", "10.96.7.7:80", "default")
    assert any("node-2's kube-proxy receives its watch events late" in hop.text for hop in trace.hops)
    await cluster.run_for(0.02)
    assert counts(cluster) == [1, 1, 1]


async def test_a_policy_is_late_by_an_exact_time(cluster: SimCluster) -> None:
    await serve(cluster)
    await start_client(cluster, "node-2")
    cluster.faults.late_events("network-policy/node-2", 3, only="networkpolicies")
    await cluster.apply(DENY_ALL)
    for seconds, expected in ((2.9, ANSWERED), (0.1, LOST)):
        await cluster.run_for(seconds)
        assert await outcomes(cluster, ("node-2",)) == [expected]


async def test_a_slow_link_of_a_kube_proxy_delays_its_rules(cluster: SimCluster) -> None:
    await serve(cluster)
    cluster.faults.slow("kube-proxy/node-2", "apiserver", 3)
    await cluster.run_for(10)
    await scale(cluster, 1, REMOVAL_SECONDS + 2.99)
    assert counts(cluster) == [1, 2, 1]
    await cluster.run_for(0.02)
    assert counts(cluster) == [1, 1, 1]


async def test_a_late_agent_isolates_a_new_pod_with_the_policies_that_it_has(cluster: SimCluster) -> None:
    await serve(cluster)
    await cluster.apply(DENY_ALL)
    await cluster.run_for(1)
    cluster.faults.late_events("network-policy/node-2", 100_000)
    await start_client(cluster, "node-2")
    assert await outcomes(cluster, ("node-2",)) == [LOST]


async def test_the_switch_keeps_the_changes_that_wait_for_a_sync(cluster: SimCluster) -> None:
    await serve(cluster, replicas=3)
    await scale(cluster, 2, 0.5)
    await scale(cluster, 1, 0.25)
    cluster.faults.late_events("kube-proxy/node-2", 1000)
    await cluster.run_for(0.24)
    assert counts(cluster) == [2, 2, 2]
    await cluster.run_for(0.02)
    assert counts(cluster) == [1, 1, 1]


async def test_switching_back_and_forth_fails_no_request(cluster: SimCluster) -> None:
    await serve(cluster)
    for step in range(40):
        cluster.faults.late_events("node-2", 0.01 * (step % 2))
        await cluster.kubectl.run(f"annotate service web step={step} --overwrite")
        assert (await ask(cluster, "node-2")).outcome == ANSWERED
        await asyncio.sleep(0.3)
    cluster.faults.late_events("node-2", 0)
    await cluster.run_for(2)
    assert not cluster.pod_network.kernels["node-2"].is_late


@pytest.mark.parametrize("target", ["kube-proxy/node-2", "node-2"])
async def test_a_node_is_still_late_after_a_restart(cluster: SimCluster, target: str) -> None:
    await serve(cluster)
    cluster.faults.late_events("kube-proxy/node-2", 1000)
    cluster.faults.crash(target)
    await cluster.run_for(5)
    cluster.faults.restart(target)
    await cluster.run_for(30)
    await scale(cluster, 1, REMOVAL_SECONDS + 0.01)
    assert counts(cluster) == [1, 2, 1]


async def test_a_partition_freezes_the_rules_of_a_late_node(cluster: SimCluster) -> None:
    await serve(cluster)
    cluster.faults.late_events("kube-proxy/node-2", 0.1)
    cluster.faults.partition("kube-proxy/node-2", "apiserver")
    await scale(cluster, 1, 10)
    assert counts(cluster) == [1, 2, 1]
    assert cluster.pod_network.kernels["node-2"].frozen_seconds is not None
    cluster.faults.repair("kube-proxy/node-2", "apiserver")
    await cluster.run_for(1)
    assert counts(cluster) == [1, 1, 1]


async def test_a_healed_partition_leaves_a_late_node_no_back_off(cluster: SimCluster) -> None:
    await serve(cluster)
    await start_client(cluster, "node-2")
    cluster.faults.late_events("network-policy/node-2", 0.01, only="networkpolicies")
    cluster.faults.partition("node-2", "control-plane")
    await cluster.run_for(200)
    cluster.faults.repair("node-2", "control-plane")
    await cluster.run_for(1)
    await cluster.apply(DENY_ALL)
    policies = cluster.pod_network.kernels["node-2"].policies.informers.of(NETWORK_POLICIES)
    await cluster.run_for(0.005)
    assert not len(policies)
    await cluster.run_for(0.01)
    assert len(policies) == 1


@pytest.mark.parametrize("target", ["apiserver", "control-plane"])
@pytest.mark.parametrize("seed", [1, 7])
async def test_after_an_outage_a_late_node_catches_up_with_the_others(target: str, seed: int) -> None:
    async with checked_cluster(seed=seed) as cluster:
        await serve(cluster)
        cluster.faults.late_events("kube-proxy/node-2", 0.01, only="services")
        cluster.faults.crash(target)
        await cluster.run_for(60)
        cluster.faults.restart(target)
        await cluster.run_for(0.5)
        await cluster.kubectl.run("delete service web")
        have_rules = {node: [] for node in NODES}
        for _ in range(1200):
            await asyncio.sleep(0.05)
            for node, samples in have_rules.items():
                samples.append(cluster.pod_network.kernels[node].table.get("default/web") is not None)
        assert not have_rules["node-2"][-1]
        assert sum(have_rules["node-2"]) - sum(have_rules["node-1"]) in (0, 1)
        await cluster.run_for(120)
        assert cluster.pod_network.kernels["node-2"].is_late


async def test_a_latency_does_not_add_the_delay_of_a_slow_node(cluster: SimCluster) -> None:
    await serve(cluster)
    cluster.faults.late_events("kube-proxy/node-2", 0.01, only="endpointslices")
    cluster.faults.slow("node-2", "control-plane", 3)
    await scale(cluster, 1, REMOVAL_SECONDS + 0.02)
    assert counts(cluster) == [1, 1, 1]


async def test_removing_a_node_ends_its_faults(cluster: SimCluster) -> None:
    for program in ("kube-proxy", "network-policy"):
        cluster.faults.late_events(f"{program}/node-2", 5)
    await cluster.remove_node("node-2")
    assert not cluster.sim.network.has_rules
    assert not [task for task in asyncio.all_tasks() if task.get_name().endswith("node-2") and not task.cancelling()]
    await cluster.kubectl.run("delete node node-2")


async def test_a_name_resolves_on_a_late_node_and_why_names_the_fault(cluster: SimCluster) -> None:
    await start_client(cluster, "node-2")
    cluster.faults.late_events("kube-proxy/node-2", 100_000)
    await serve(cluster)
    trace = await trace_packet(cluster, "pod/on-node-2", "web:80", "default")
    texts = {hop.kind: hop.text for hop in trace.hops}
    assert "10.96.7.7" in texts["dns"]
    assert not trace.arrived
    await cluster.kubectl("exec on-node-2 -- curl -m 1 web", check=False)
    headline = ask_why(cluster, "svc/web")["summary"]["headline"]
    assert "node-2 had no rule for that port" in headline
    assert "kube-proxy" in headline


async def test_the_rules_of_a_late_node_are_reported_while_they_differ(cluster: SimCluster) -> None:
    await serve(cluster)
    cluster.sim.trace.enable_details([PROXY_RULES, PROXY_STALE, PROXY_CURRENT])
    cluster.faults.late_events("kube-proxy/node-2", 5)
    await scale(cluster, 1, 60)
    own = [each["services"] for each in reported(cluster, PROXY_RULES) if each.get("node") == "node-2"]
    assert [each and each["default/web"]["count"] for each in own] == [2, None]
    assert len(reported(cluster, PROXY_STALE)) == len(reported(cluster, PROXY_CURRENT)) == 1


async def test_a_late_kube_proxy_learns_nothing_by_losing_its_connection(cluster):
    await serve(cluster)
    cluster.faults.late_events("kube-proxy/node-2", 30, only="endpointslices")
    await scale(cluster, 1, 3)
    cluster.faults.partition("node-2", "control-plane")
    await cluster.run_for(2)
    assert counts(cluster) == [1, 2, 1]
    cluster.faults.repair("node-2", "control-plane")
    await cluster.run_for(100)
    assert counts(cluster) == [1, 1, 1]
