"""What controllers write to Nodes: the Pod CIDR, and the TTL for objects that the kubelet caches."""

from __future__ import annotations

import pytest

from kubesim.api.resources import EVENTS, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.controllers import node_ipam
from kubesim.controllers.node_ipam import NETWORKS, RESERVED, cidr_to_index, index_to_cidr
from kubesim.controllers.node_ttl import ANNOTATION
from kubesim.kubelet import NodeConfig

OTHERS = (NodeConfig("a"), NodeConfig("b"), NodeConfig("c"))


def networks(cluster: SimCluster) -> dict[str, str]:
    return {node.name: node.object["spec"].get("podCIDR", "") for node in cluster.all(NODES)}


@pytest.mark.cluster(nodes=OTHERS)
async def test_every_node_gets_a_pod_cidr_and_its_pods_get_addresses_from_it(cluster: SimCluster) -> None:
    assert networks(cluster) == {"a": "10.244.1.0/24", "b": "10.244.2.0/24", "c": "10.244.3.0/24"}
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=6")
    await cluster.run_for(30)
    found = {
        (pod.object["spec"]["nodeName"], pod.object["status"]["podIP"].rpartition(".")[0]) for pod in cluster.all(PODS)
    }
    assert found == {("a", "10.244.1"), ("b", "10.244.2"), ("c", "10.244.3")}


@pytest.mark.cluster(nodes=OTHERS)
async def test_the_pod_cidr_of_a_deleted_node_is_reused(cluster: SimCluster) -> None:
    await cluster.remove_node("b")
    await cluster.client.delete(NODES, "b")
    cluster.faults.crash("controller-manager")
    cluster.faults.restart("controller-manager")
    await cluster.run_for(30)
    cluster.add_node(NodeConfig("d"))
    cluster.add_node(NodeConfig("e"))
    await cluster.run_for(5)
    assert networks(cluster) == {
        "a": "10.244.1.0/24", "c": "10.244.3.0/24", "d": "10.244.2.0/24", "e": "10.244.4.0/24",
    }  # fmt: skip


@pytest.mark.cluster(nodes=1, behavior="hollow")
async def test_a_manually_started_control_plane_allocates_no_pod_cidrs(cluster: SimCluster) -> None:
    """--allocate-node-cidrs is off by default, as in the recordings."""
    assert networks(cluster) == {"node-1": ""}


async def test_a_node_gets_a_cidr_not_available_event_when_all_pod_cidrs_are_taken(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert cidr_to_index(index_to_cidr(NETWORKS - 1)) == NETWORKS - 1
    assert [cidr_to_index(text) for text in ("10.0.0.0/24", "10.244.7.0/25", "fd00::/64", "10.244.0.0/24")] == [
        None, None, None, RESERVED - 1,
    ]  # fmt: skip
    monkeypatch.setattr(node_ipam, "NETWORKS", 4)
    cluster.faults.crash("controller-manager")
    cluster.faults.restart("controller-manager")
    await cluster.run_for(30)
    cluster.add_node(NodeConfig("node-4"))
    await cluster.run_for(5)
    assert networks(cluster)["node-4"] == ""
    told = [one.object for one in cluster.all(EVENTS) if one.object["reason"] == "CIDRNotAvailable"]
    assert [(one["type"], one["message"]) for one in told] == [
        ("Normal", "Node node-4 status is now: CIDRNotAvailable")
    ]
    await cluster.remove_node("node-2")
    await cluster.client.delete(NODES, "node-2")
    await cluster.run_for(5)
    assert networks(cluster)["node-4"] == "10.244.2.0/24"


async def test_the_node_ttl_is_zero_in_a_small_cluster(cluster: SimCluster) -> None:
    annotations = {node.object["metadata"]["annotations"][ANNOTATION] for node in cluster.all(NODES)}
    assert annotations == {"0"}


async def test_the_node_ttl_is_15_seconds_in_a_larger_cluster(cluster: SimCluster) -> None:
    """The TTL rises above 100 nodes, and returns to 0 only below 90."""

    async def many(first: int, last: int) -> None:
        for number in range(first, last):
            await cluster.client.create(
                NODES, {"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"m-{number}"}}
            )
        await cluster.run_for(1)

    def seconds() -> set[str]:
        return {(node.object["metadata"].get("annotations") or {}).get(ANNOTATION, "") for node in cluster.all(NODES)}

    await many(0, 97)
    assert seconds() == {"0"}
    await many(97, 98)
    assert seconds() == {"0", "15"}  # The other nodes follow with their next update.
