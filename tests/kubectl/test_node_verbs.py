"""Verbs about nodes."""

from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError


def taints(hands: Any) -> list[dict[str, str]]:
    found = hands.object("Node", "n1", "")["spec"].get("taints") or []
    return [taint for taint in found if taint["key"] == "dedicated"]


@pytest.mark.cluster(nodes=0)
async def test_taints_are_added_replaced_and_removed(cluster: SimCluster, hands: Any) -> None:
    """A taint is identified by its key and its effect."""
    await hands(cluster).add_node("n1")
    told = await hands(cluster).kubectl("taint nodes n1 dedicated=db:NoSchedule dedicated=db:NoExecute")
    assert told == "node/n1 tainted"
    assert [taint["effect"] for taint in taints(hands(cluster))] == ["NoSchedule", "NoExecute"]
    with pytest.raises(KubectlError, match="node n1 already has dedicated taint"):
        await cluster.kubectl.run("taint nodes n1 dedicated=web:NoSchedule")
    await hands(cluster).kubectl("taint nodes n1 dedicated=web:NoSchedule --overwrite")
    assert {"key": "dedicated", "value": "web", "effect": "NoSchedule"} in taints(hands(cluster))
    assert await hands(cluster).kubectl("taint nodes n1 dedicated:NoExecute-") == "node/n1 untainted"
    assert [taint["effect"] for taint in taints(hands(cluster))] == ["NoSchedule"]
    await hands(cluster).kubectl("taint node n1 dedicated-")
    assert taints(hands(cluster)) == []


@pytest.mark.cluster(nodes=0)
async def test_a_cordoned_node_takes_no_new_pods(cluster: SimCluster, hands: Any) -> None:
    await hands(cluster).add_node("n1")
    assert await hands(cluster).kubectl("cordon n1") == "node/n1 cordoned"
    assert hands(cluster).object("Node", "n1", "")["spec"]["unschedulable"] is True
    assert await hands(cluster).kubectl("cordon node/n1") == "node/n1 already cordoned"
    assert await hands(cluster).kubectl("uncordon n1") == "node/n1 uncordoned"
    assert "unschedulable" not in hands(cluster).object("Node", "n1", "")["spec"]


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("taint nodes n1 dedicated=db:Never", "invalid taint effect: Never"),
        ("taint nodes n1 dedicated-", 'taint "dedicated" not found'),
        ("taint nodes n1", "at least one taint update"),
        ("cordon", "for example: cordon node-1"),
    ],
)
async def test_invalid_taints_and_missing_nodes_are_errors(
    cluster: SimCluster, hands: Any, line: str, words: str
) -> None:
    await hands(cluster).add_node("n1")
    with pytest.raises(KubectlError, match=words):
        await cluster.kubectl.run(line)
    with pytest.raises(ApiError, match='nodes "n2" not found'):
        await cluster.kubectl.run("cordon n2")


@pytest.mark.cluster(nodes=1)
async def test_an_invalid_command_does_not_change_the_node(cluster: SimCluster) -> None:
    await cluster.kubectl("taint node node-1 a=b:NoSchedule")
    for line, words in (
        ("taint node node-1 a=b-", "invalid taint spec: a=b, name part"),
        ("taint node --all -l a=b a-", "non empty selector"),
        ("drain node-1 --pod-selector='a=('", "must be a valid label selector"),
    ):
        output = await cluster.kubectl(line, check=False)
        assert not output
        assert words in output.stderr
    with pytest.raises(KubectlError, match="invalid taint spec"):
        await cluster.kubectl.run("taint node node-1 a=b-")


@pytest.mark.cluster(nodes=1)
async def test_a_drain_needs_permission_to_read_daemon_sets(cluster: SimCluster) -> None:
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "nginx"}]}}
    spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template}
    await cluster.kubectl.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "a"}, "spec": spec})
    await cluster.kubectl("create clusterrole drain --verb=get,list,patch --resource=nodes,pods")
    await cluster.kubectl("create clusterrolebinding drain --clusterrole=drain --user=ann")
    await cluster.run_for(1)
    with pytest.raises(KubectlError, match=r'cannot delete daemonsets\.apps "a" is forbidden'):
        await cluster.kubectl("drain node-1 --ignore-daemonsets --as=ann")
    assert "drained" in await cluster.kubectl("drain node-1 --ignore-daemonsets")
