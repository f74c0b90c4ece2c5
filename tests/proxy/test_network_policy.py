"""NetworkPolicies in a simulated cluster: which connections are allowed."""

from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, LOST, Connection, HttpCall, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.proxy.attempt_log import WINDOW_SECONDS
from kubesim.proxy.network_policy import ConnectionAttempt, ConnectionEnd, is_port_allowed
from kubesim.why.network.packet import trace_packet

pytestmark = pytest.mark.cluster(nodes=2)


def pod(name: str, node: str, namespace: str = "default", **labels: str) -> Object:
    container = {"name": "web", "image": "nginx", "ports": [{"name": "http", "containerPort": 80}]}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace, "labels": labels},
        "spec": {"nodeName": node, "containers": [container]},
    }


def policy(name: str, **spec: Any) -> Object:
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": name},
        "spec": {"podSelector": {}, **spec},
    }


async def with_pods(cluster: SimCluster, *policies: Object) -> None:
    await cluster.kubectl.run("create namespace other")
    await cluster.kubectl.run("label namespace other team=blue")
    for obj in (pod("db", "node-1", app="db"), pod("web", "node-2", app="web"), pod("guest", "node-2", "other")):
        await cluster.apply(obj, obj["metadata"]["namespace"])
    for obj in policies:
        await cluster.apply(obj)
    await cluster.settle()


def address(cluster: SimCluster, key: str) -> str:
    stored = cluster.get(PODS, key)
    assert stored is not None
    return str(stored.object["status"]["podIP"])


async def call(cluster: SimCluster, source: str, target: str, *, from_node: str = "") -> Reply:
    """One request from a Pod (or a node) to port 80 of a Pod."""
    stored = cluster.get(PODS, source)
    node = from_node or (stored.object["spec"]["nodeName"] if stored else "")
    sender = cluster.pod_network.routes.address_of(node) if from_node else address(cluster, source)
    kernel = cluster.sim.network.handler(kernel_of(node))
    assert kernel is not None
    reply: Reply = await kernel(Connection(sender, address(cluster, target), 80, data=HttpCall(), probing=True))
    return reply


async def outcomes(cluster: SimCluster) -> dict[str, str]:
    return {source: (await call(cluster, source, "default/db")).outcome for source in ("default/web", "other/guest")}


async def test_without_a_policy_all_traffic_is_allowed(cluster: SimCluster) -> None:
    await with_pods(cluster)
    assert await outcomes(cluster) == {"default/web": ANSWERED, "other/guest": ANSWERED}


async def test_default_deny_isolates_and_a_node_still_reaches_its_own_pods(cluster: SimCluster) -> None:
    """Traffic from the node is always allowed, so that the kubelet can run probes."""
    await with_pods(cluster, policy("deny", policyTypes=["Ingress"]))
    reply = await call(cluster, "default/web", "default/db")
    assert (reply.outcome, reply.reason) == (
        LOST,
        "no ingress rule of deny lets default/db accept this connection",
    )
    assert (await call(cluster, "", "default/db", from_node="node-1")).outcome == ANSWERED
    assert (await call(cluster, "", "default/db", from_node="node-2")).outcome == LOST


@pytest.mark.parametrize(
    ("peer", "web", "guest"),
    [
        ({"podSelector": {"matchLabels": {"app": "web"}}}, ANSWERED, LOST),
        ({"namespaceSelector": {"matchLabels": {"team": "blue"}}}, LOST, ANSWERED),
        ({"namespaceSelector": {}}, ANSWERED, ANSWERED),
        ({"namespaceSelector": {}, "podSelector": {"matchLabels": {"app": "web"}}}, ANSWERED, LOST),
        ({"ipBlock": {"cidr": "10.244.0.0/16"}}, ANSWERED, ANSWERED),
        ({"ipBlock": {"cidr": "10.244.0.0/16", "except": ["10.244.2.0/24"]}}, LOST, LOST),
    ],
)
async def test_a_rule_allows_only_the_selected_peers(cluster: SimCluster, peer: Object, web: str, guest: str) -> None:
    """A podSelector alone applies to the policy's namespace. With a namespaceSelector, both must match."""
    await with_pods(
        cluster, policy("deny"), policy("db", podSelector={"matchLabels": {"app": "db"}}, ingress=[{"from": [peer]}])
    )
    assert await outcomes(cluster) == {"default/web": web, "other/guest": guest}


@pytest.mark.parametrize(
    ("port", "outcome"),
    [
        ({"port": 80}, ANSWERED),
        ({"port": "http"}, ANSWERED),
        ({"port": 79, "endPort": 81}, ANSWERED),
        ({"port": 81}, LOST),
        ({"port": "metrics"}, LOST),
        ({"port": 80, "protocol": "UDP"}, LOST),
    ],
)
async def test_a_rule_allows_pod_ports_by_number_name_or_range(cluster: SimCluster, port: Object, outcome: str) -> None:
    await with_pods(cluster, policy("db", ingress=[{"ports": [port]}]))
    assert (await call(cluster, "default/web", "default/db")).outcome == outcome


async def test_egress_is_enforced_at_the_sender(cluster: SimCluster) -> None:
    await with_pods(cluster, policy("locked", podSelector={"matchLabels": {"app": "web"}}, policyTypes=["Egress"]))
    reply = await call(cluster, "default/web", "default/db")
    assert (reply.outcome, reply.node) == (LOST, "node-2")
    assert reply.reason == "no egress rule of locked lets default/web open this connection"
    assert (await call(cluster, "other/guest", "default/db")).outcome == ANSWERED


async def test_policies_are_additive_and_deleting_them_ends_the_isolation(cluster: SimCluster) -> None:
    web = {"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}
    await with_pods(cluster, policy("deny"), policy("allow-web", ingress=[web]))
    assert await outcomes(cluster) == {"default/web": ANSWERED, "other/guest": LOST}
    await cluster.kubectl.run("delete networkpolicy deny allow-web")
    await cluster.settle()
    assert await outcomes(cluster) == {"default/web": ANSWERED, "other/guest": ANSWERED}


async def test_a_pod_can_always_reach_itself(cluster: SimCluster) -> None:
    await with_pods(cluster, policy("deny", policyTypes=["Ingress", "Egress"]))
    for host in ("localhost", address(cluster, "default/db")):
        assert "<title>Welcome to nginx!</title>" in await cluster.kubectl.run(f"exec db -- curl -sm 2 {host}")
        assert (await trace_packet(cluster, "db", host)).pod == "default/db"


@pytest.mark.parametrize("port", [30080, 8080])
async def test_a_node_port_or_host_port_does_not_bypass_a_policy(cluster: SimCluster, port: int) -> None:
    db = pod("db", "node-1", app="db")
    db["spec"]["containers"][0]["ports"][0]["hostPort"] = 8080
    await cluster.apply(db)
    await cluster.kubectl.run("create service nodeport db --tcp=80 --node-port=30080")
    for cidr, outcome in (("203.0.113.0/24", ANSWERED), ("198.51.100.0/24", LOST)):
        await cluster.apply(policy("db", ingress=[{"from": [{"ipBlock": {"cidr": cidr}}], "ports": [{"port": 80}]}]))
        await cluster.run_for(15)
        assert (await trace_packet(cluster, "outside", f"node-1:{port}")).outcome == outcome
        assert (await trace_packet(cluster, "node-1", f"node-1:{port}")).outcome == ANSWERED


def test_a_named_port_can_belong_to_a_sidecar() -> None:
    for restart_policy, is_allowed in (("Always", True), (None, False)):
        container = {"restartPolicy": restart_policy, "ports": [{"name": "http", "containerPort": 80}]}
        target = ConnectionEnd("10.244.1.2", {"spec": {"initContainers": [container]}})
        attempt = ConnectionAttempt(ConnectionEnd("10.244.1.3"), target, 80, "TCP")
        assert is_port_allowed({"ports": [{"port": "http"}]}, attempt) is is_allowed


async def test_a_failure_that_returns_right_after_a_success_is_recorded_again(cluster: SimCluster) -> None:
    await with_pods(cluster, policy("deny", podSelector={"matchLabels": {"app": "db"}}))
    await cluster.run_for(WINDOW_SECONDS - cluster.sim.clock.now() % WINDOW_SECONDS)
    for app in ("db", "db", "open", "db", "db"):
        await cluster.kubectl.run(f"label pod db app={app} --overwrite")
        await cluster.run_for(0.1)
        await cluster.client.execute("web", ["curl", "-m1", address(cluster, "default/db")])
    assert [each.fields.get("has_recovered", False) for each in cluster.sim.trace.attempts] == [False, True, False]
