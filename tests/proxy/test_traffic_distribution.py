"""trafficDistribution, from the Service through EndpointSlice hints to the rules of a node."""

import pytest

from kubesim.api.resources import ENDPOINT_SLICES, PODS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import Connection, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig

NODES = [NodeConfig(name=f"node-{number}", zone="ab"[number % 2]) for number in range(1, 5)]
SPREAD = [{"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
           "labelSelector": {"matchLabels": {"app": "web"}}}]  # fmt: skip
WEB: Object = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "replicas": 4,
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {
                "topologySpreadConstraints": SPREAD,
                "containers": [{"name": "web", "image": "nginx", "ports": [{"containerPort": 80}]}],
            },
        },
    },
}


async def start(cluster: SimCluster, distribution: str) -> None:
    """One Pod on each of four nodes in two zones, and a Service."""
    ports = [{"port": 80}]
    spec = {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": ports, "trafficDistribution": distribution}
    await cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec})
    await cluster.apply(WEB)
    await cluster.run_for(20)


async def answering(cluster: SimCluster, node: str, count: int = 24) -> set[str]:
    """The nodes of the Pods that answer."""
    address = cluster.pod_network.kernels[node].address
    found: set[str] = set()
    for _ in range(count):
        reply: Reply = await cluster.sim.network.request(node, kernel_of(node), Connection(address, "10.96.7.7", 80))
        found.add(reply.node)
    return found


@pytest.mark.cluster(nodes=NODES)
@pytest.mark.parametrize(
    ("distribution", "nodes"),
    [("PreferSameZone", {"node-1", "node-3"}), ("PreferClose", {"node-1", "node-3"}), ("PreferSameNode", {"node-1"})],
)
async def test_traffic_stays_in_the_zone_or_on_the_node(
    cluster: SimCluster, distribution: str, nodes: set[str]
) -> None:
    await start(cluster, distribution)
    assert await answering(cluster, "node-1") == nodes


@pytest.mark.cluster(nodes=NODES)
async def test_without_a_close_endpoint_traffic_falls_back_to_the_zone_and_then_to_all(cluster: SimCluster) -> None:
    await start(cluster, "PreferSameNode")
    await cluster.kubectl.run("cordon node-1")
    pod = next(each for each in cluster.all(PODS) if each.object["spec"]["nodeName"] == "node-1")
    await cluster.kubectl.run(f"delete pod {pod.name}")
    await cluster.run_for(20)
    assert await answering(cluster, "node-1") == {"node-3"}


@pytest.mark.cluster(nodes=NODES)
async def test_endpoint_slice_hints_are_added_and_removed_with_the_field(cluster: SimCluster) -> None:
    await start(cluster, "PreferSameNode")
    slices = [each for each in cluster.all(ENDPOINT_SLICES) if each.name.startswith("web-")]
    for entry in slices[0].object["endpoints"]:
        zone = {"forZones": [{"name": entry["zone"]}], "forNodes": [{"name": entry["nodeName"]}]}
        assert entry["hints"] == zone
    await cluster.kubectl.run("""patch service web -p '{"spec":{"trafficDistribution":null}}'""")
    await cluster.run_for(5)
    slices = [each for each in cluster.all(ENDPOINT_SLICES) if each.name.startswith("web-")]
    assert not any("hints" in entry for entry in slices[0].object["endpoints"])


@pytest.mark.cluster(nodes=NODES)
async def test_the_topology_annotation_keeps_traffic_in_the_zone(cluster: SimCluster) -> None:
    metadata = {"name": "web", "annotations": {"service.kubernetes.io/topology-mode": "Auto"}}
    spec = {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": [{"port": 80}]}
    await cluster.client.create(
        SERVICES, {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}, "default"
    )
    await cluster.apply(WEB)
    await cluster.run_for(20)
    assert await answering(cluster, "node-1") == {"node-1", "node-3"}


@pytest.mark.cluster(nodes=NODES[:1])
@pytest.mark.parametrize("labels", [{}, {"service.kubernetes.io/service-proxy-name": "other"}])
async def test_a_custom_slice_needs_hints_only_on_its_ready_endpoints(cluster: SimCluster, labels: Object) -> None:
    """The label of another proxy has an effect only on a Service."""
    spec = {"clusterIP": "10.96.7.7", "ports": [{"port": 80}]}
    await cluster.client.create(SERVICES, {"metadata": {"name": "web"}, "spec": spec}, "default")
    endpoints = [
        {"addresses": ["10.244.9.1"], "conditions": {"ready": False}},
        {"addresses": ["10.244.9.2"], "hints": {"forZones": [{"name": "a"}]}},
        {"addresses": ["10.244.9.3"], "hints": {"forZones": [{"name": "b"}]}},
    ]
    metadata = {"name": "web", "labels": {"kubernetes.io/service-name": "web", **labels}}
    custom = {"metadata": metadata, "addressType": "IPv4", "ports": spec["ports"], "endpoints": endpoints}
    await cluster.client.create(ENDPOINT_SLICES, custom, "default")
    await cluster.run_for(2)
    listing = cluster.pod_network.kernels["node-1"].rules().text("default/web")
    assert [line.split()[-1] for line in listing if "-j DNAT" in line] == ["10.244.9.3:80"]
