"""`kubesim why` reads only the part of a long history that it needs."""

import pytest

from kubesim.api.resources import NODES
from kubesim.cluster import SimCluster
from kubesim.history import stored_past
from kubesim.presentation.picture.overview import Picture
from kubesim.serve.control.why import explain_object
from kubesim.serve.dashboard.feed import FeedUpdates
from kubesim.why import ClusterHistory, why


async def annotate(cluster: SimCluster, times: int) -> None:
    for number in range(times):
        await cluster.client.merge_patch(NODES, "node-1", {"metadata": {"annotations": {"count": str(number)}}})


async def test_an_old_change_is_found_by_bisection_without_reading_all_later_ones(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    await annotate(cluster, 300)
    await cluster.kubectl.run("cordon node-1")
    await annotate(cluster, 700)
    read, decode = [], stored_past.decode
    monkeypatch.setattr(stored_past, "decode", lambda kv: read.append(kv) or decode(kv))
    answer = await explain_object(cluster, {"object": "node/node-1"})
    assert "Just now, Node node-1 was cordoned because you requested it with kubectl." in answer["said"]
    assert len(read) < 200


async def test_a_history_view_is_stable_while_the_cluster_keeps_running(cluster: SimCluster) -> None:
    """It is read in a thread. Revisions that are compacted meanwhile are unknown, which is not an error."""
    await cluster.kubectl.run("cordon node-1")
    await cluster.run_for(1)
    first, second, third = (ClusterHistory(cluster) for _ in range(3))
    answer = why(first, NODES, "node-1")
    await cluster.kubectl.run("uncordon node-1")
    await cluster.run_for(30)
    assert why(second, NODES, "node-1") == answer
    await cluster.etcd.compact(cluster.etcd.store.revision)
    assert why(third, NODES, "node-2").now == "Node node-2 is Ready, with 0 Pods."


async def test_a_page_that_opens_late_shows_an_earlier_partition_and_its_running_timer(cluster: SimCluster) -> None:
    """One narrator covers both history and live events, so the missed heartbeat is reported once."""
    cluster.faults.partition("node-2", "control-plane")
    await cluster.run_for(20)
    news = FeedUpdates(cluster, "")
    await news.everything()
    await cluster.run_for(20)
    data = await news.everything()
    node = Picture(data["shown"], data["lines"] + data["changes"] + data["details"]).nodes["Node node-2"]
    assert (node.is_cut, node.has_power, node.wait.why) == (True, True, "silence")
    assert [line["type"] for line in data["lines"]][-3:] == ["fault", "heartbeat_missed", "loss_due"]
    news.stop()


async def test_a_custom_resource_has_a_history(cluster: SimCluster) -> None:
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {"group": "a.dev", "scope": "Namespaced", "names": {"kind": "Pet", "plural": "pets"}, "versions": [version]}
    head = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    await cluster.apply({**head, "metadata": {"name": "pets.a.dev"}, "spec": spec})
    await cluster.run_for(1)
    await cluster.apply({"apiVersion": "a.dev/v1", "kind": "Pet", "metadata": {"name": "rex"}})
    answer = await explain_object(cluster, {"object": "pet/rex"})
    assert answer["said"][0] == "Just now, Pet rex was created because you requested it with kubectl."
