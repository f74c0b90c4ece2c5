"""What controllers write to Nodes: the Pod CIDR, and the TTL for objects that the kubelet caches."""

import pytest

from kubesim.api.resources import EVENTS, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.controllers import node_ipam
from kubesim.controllers.node_ipam import NETWORKS, RESERVED, cidr_to_index, index_to_cidr
from kubesim.controllers.node_ttl import ANNOTATION
from kubesim.kubelet import NodeConfig
from tests.controllers.requests import create, delete, patch

OTHERS = (NodeConfig("a"), NodeConfig("b"), NodeConfig("c"))


def networks(cluster: SimCluster) -> dict[str, str]:
    return {node.name: node.object["spec"].get("podCIDR", "") for node in cluster.all(NODES)}


async def cidr_index(cluster, name):
    return cidr_to_index((await cluster.get(NODES, name))["spec"]["podCIDR"])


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
async def test_the_pod_cidr_of_a_deleted_node_is_reused_after_a_restart(cluster: SimCluster) -> None:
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


async def test_a_released_pod_cidr_goes_to_another_node_only_at_the_end_of_the_range(sim, plane, monkeypatch):
    """The Pods of a deleted node keep their addresses until they are garbage collected."""
    monkeypatch.setattr(node_ipam, "CLUSTER_NETWORKS", 4)
    async with plane(sim, [node_ipam.NodeIpamController]) as cluster:
        for name in "ab":
            await create(cluster, NODES, name)
        for name in "ab":
            await delete(cluster, NODES, name)
        for name in "cbde":
            await create(cluster, NODES, name)
        assert [await cidr_index(cluster, name) for name in "cbde"] == [3, 2, 1, 4]


async def test_a_failed_assignment_is_reported_and_a_manual_one_is_respected(sim, plane):
    async with plane(sim, [node_ipam.NodeIpamController]) as cluster:
        cluster.refuse("patch", NODES, times=5)
        await create(cluster, NODES, "a")
        await patch(cluster, NODES, "a", {"spec": {"podCIDR": index_to_cidr(2)}})
        await create(cluster, NODES, "b")
        assert (await cidr_index(cluster, "b"), await cluster.events()) == (
            3,
            [("a", "Normal", "Node a status is now: CIDRAssignmentFailed", 5)],
        )


@pytest.mark.cluster(nodes=(NodeConfig("node-2"),))
async def test_a_new_node_does_not_remove_the_route_of_another(cluster: SimCluster) -> None:
    """Until node-1 is allocated a Pod CIDR, it has the default one for its number, which node-2 was allocated."""
    cluster.add_node(NodeConfig("node-1"))
    await cluster.run_for(5)
    assert [cluster.pod_network.routes.node_of(f"10.244.{index}.2") for index in (1, 2)] == ["node-2", "node-1"]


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


@pytest.mark.cluster(rate_limits=False)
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
