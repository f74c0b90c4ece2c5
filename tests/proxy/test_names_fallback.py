"""Name resolution in a cluster without CoreDNS, and where it must equal that with CoreDNS."""

import pytest

from kubesim.addons import Addons
from kubesim.api.stored import Object
from kubesim.api.traffic import Name
from kubesim.cluster import SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.why import ClusterHistory
from kubesim.why.attempts.case import recorded_cases
from kubesim.why.attempts.explanation import find_cause
from kubesim.why.inspection import inspected_history
from kubesim.why.network.connectivity import network_findings
from kubesim.why.network.packet import trace_packet


@pytest.mark.cluster(nodes=1)
async def test_an_external_name_service_is_an_alias_and_a_cycle_does_not_resolve(cluster: SimCluster) -> None:
    await cluster.kubectl("create service clusterip web --tcp=80 --clusterip=10.96.0.80")
    await cluster.kubectl("create service externalname alias --external-name=web.default.svc.cluster.local")
    await cluster.kubectl("create service externalname cycle --external-name=cycle.default.svc.cluster.local")
    await cluster.kubectl("run client --image=debian -- sleep 999")
    await cluster.run_for(30)
    assert (await cluster.kubectl("exec client -- getent hosts alias")).startswith("10.96.0.80 ")
    assert (await cluster.kubectl("exec client -- getent hosts cycle", check=False)).code == 2


@pytest.mark.cluster(nodes=1)
async def test_names_follow_the_search_path_of_the_pod_and_ignore_case(cluster: SimCluster) -> None:
    await cluster.kubectl("create service clusterip web --tcp=80")
    await cluster.kubectl("create service clusterip db --tcp=80 -n kube-public")
    overrides = '{"spec": {"dnsConfig": {"searches": ["kube-public.svc.cluster.local"]}}}'
    await cluster.kubectl(f"run client --image=debian --overrides='{overrides}' -- sleep 999")
    await cluster.run_for(30)
    known = ["web", "WEB", "web.default", "web.default.svc", "web.default.svc.cluster.local", "db"]
    unknown = ["web.svc", "web.svc.cluster.local", "web.cluster.local", "web.default.cluster.local"]
    script = f"for name in {' '.join(known + unknown)}; do getent hosts $name >/dev/null && echo $name; done"
    assert (await cluster.client.execute("client", ["sh", "-c", script])).stdout.split() == known


@pytest.mark.cluster(nodes=1)
async def test_a_new_service_resolves_but_times_out_while_kube_proxy_is_down(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(30)
    cluster.faults.crash("kube-proxy/node-1")
    await cluster.run_for(1)
    await cluster.kubectl("expose pod web --name=shop --port=80")
    await cluster.run_for(2)
    assert (await cluster.kubectl("exec web -- curl -m 2 shop", check=False)).code == 28


def policy(direction: str, rules: list[Object], namespace: str = "default") -> Object:
    spec = {"podSelector": {}, "policyTypes": [direction], direction.lower(): rules}
    metadata = {"name": "dns", "namespace": namespace}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}


SYSTEM = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}}
COREDNS = {"podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}
ALLOWING: list[Object] = [
    {"ports": [{"port": 53, "protocol": "UDP"}]},
    {"ports": [{"port": "dns", "protocol": "UDP"}]},
    {"to": [SYSTEM]},
    {"to": [SYSTEM | COREDNS]},
    {"to": [{"namespaceSelector": {}} | COREDNS]},
    {"to": [{"ipBlock": {"cidr": "10.244.0.0/16"}}]},
    {"to": [{"ipBlock": {"cidr": "0.0.0.0/0"}}]},
]
DENYING: list[Object] = [
    {"ports": [{"port": 53}]},
    {"to": [COREDNS]},
    {"to": [{"ipBlock": {"cidr": "10.96.0.10/32"}}]},
    {"to": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8"]}}]},
]
WITH_AND_WITHOUT_COREDNS = pytest.mark.parametrize("addons", [(), ("dns",)], ids=["built-in", "coredns"])


async def start_client(cluster: SimCluster, addons: tuple[str, ...] = ()) -> None:
    await Addons(cluster).restore(addons)
    await cluster.kubectl("run client --image=debian -- sleep 9999")
    await cluster.kubectl("run web --image=nginx --port=80 --expose")
    await cluster.run_for(30)


async def look_up(cluster: SimCluster, name: str) -> tuple[str, float]:
    """The reason for a failure, and the duration."""
    pod = cluster.get("pods", "default/client").object
    began_ns = cluster.sim.clock.now_ns()
    kernel = cluster.pod_network.kernels[pod["spec"]["nodeName"]]
    found = await kernel.handle(Name(name, pod["status"]["podIP"]))
    return found.reason, (cluster.sim.clock.now_ns() - began_ns) / 1e9


@WITH_AND_WITHOUT_COREDNS
async def test_network_policies_apply_to_lookups(cluster: SimCluster, addons: tuple[str, ...]) -> None:
    await start_client(cluster, addons)
    for rule in (*DENYING, *ALLOWING):
        await cluster.apply(policy("Egress", [rule]))
        await cluster.run_for(1)
        for name in ("web", "example.com"):
            assert await look_up(cluster, name) == (("", 0) if rule in ALLOWING else ("timeout", 10)), rule
    await cluster.apply(policy("Ingress", [], "kube-system"))
    await cluster.run_for(1)
    assert await look_up(cluster, "web") == ("timeout", 10)
    assert await look_up(cluster, "localhost") == ("", 0)


@WITH_AND_WITHOUT_COREDNS
async def test_why_and_a_trace_name_the_policy_that_blocks_dns(cluster: SimCluster, addons: tuple[str, ...]) -> None:
    await start_client(cluster, addons)
    await cluster.apply(policy("Egress", [{"to": [COREDNS]}]))
    await cluster.run_for(1)
    blocked = "NetworkPolicy dns selects Pod client, and no egress rule allows DNS queries (UDP port 53)."
    assert blocked in [each.text for each in network_findings(await inspected_history(cluster, "default"))]
    trace = await trace_packet(cluster, "client", "web")
    assert "no egress rule of dns lets default/client open this connection" in trace.hops[-1].text
    past = ClusterHistory(cluster)
    cause = find_cause(past, recorded_cases(past)[0])
    assert cause.text == blocked
    assert "a podSelector without a namespaceSelector" in cause.details[0]
    await cluster.apply(policy("Egress", [{"to": [SYSTEM | COREDNS]}]))
    await cluster.run_for(1)
    past = ClusterHistory(cluster)
    assert not find_cause(past, recorded_cases(past)[0]).persists
    assert blocked not in [each.text for each in network_findings(await inspected_history(cluster, "default"))]


@WITH_AND_WITHOUT_COREDNS
async def test_names_resolve_while_the_control_plane_is_down(cluster: SimCluster, addons: tuple[str, ...]) -> None:
    await start_client(cluster, addons)
    await cluster.kubectl("expose pod web --name=headless --cluster-ip=None")
    await cluster.kubectl("create service externalname alias --external-name=web.default.svc.cluster.local")
    await cluster.run_for(5)
    for fault in (cluster.faults.crash, cluster.faults.restart, cluster.faults.crash, cluster.faults.restart):
        fault("control-plane")
        for _ in range(2):
            for name in ("web", "headless", "alias"):
                assert await look_up(cluster, name) == ("", 0), name
            assert await look_up(cluster, "unknown") == ("NXDOMAIN", 0)
            await cluster.run_for(20)
    await cluster.kubectl("expose pod web --name=new")
    await cluster.run_for(5)
    assert await look_up(cluster, "new") == ("", 0)


async def test_coredns_stops_answering_with_the_nodes_of_its_pods(cluster: SimCluster) -> None:
    await start_client(cluster, ("dns",))
    servers = {pod.object["spec"]["nodeName"] for pod in cluster.all("pods") if pod.name.startswith("coredns")}
    for host in ("control-plane", *sorted(servers)):
        cluster.faults.crash(host)
    assert await look_up(cluster, "web") == ("timeout", 10)
    for host in ("control-plane", *sorted(servers)):
        cluster.faults.restart(host)


async def test_a_stored_run_keeps_its_earlier_lookups() -> None:
    cluster = SimCluster(1)
    use_earlier_rules(cluster)
    async with cluster:
        await start_client(cluster)
        await cluster.kubectl("expose pod web --name=headless --cluster-ip=None")
        await cluster.apply(policy("Egress", []))
        await cluster.run_for(5)
        assert await look_up(cluster, "headless") == ("", 0)
        await cluster.kubectl("delete networkpolicy dns")
        await Addons(cluster).enable("dns")
        await cluster.run_for(30)
        cluster.faults.crash("control-plane")
        assert await look_up(cluster, "web") == ("timeout", 0)
