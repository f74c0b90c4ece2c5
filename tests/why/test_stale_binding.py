"""A Pod that the scheduler bound according to a stale Node."""

import pytest

from tests.explained import ask, said

pytestmark = pytest.mark.cluster(nodes=1)
POD = """run web --image=nginx --overrides='{"spec": {"nodeSelector": {"disk": "ssd"}}}'"""


@pytest.mark.parametrize(
    ("change", "fact"),
    [
        ("cordon node-1", "was already cordoned"),
        ("taint node node-1 team=a:NoSchedule", "already had the taint team=a:NoSchedule"),
    ],
)
async def test_the_answer_names_the_change_that_the_cache_lacked(cluster, change, fact):
    await cluster.kubectl.run("label node node-1 disk=ssd")
    await cluster.run_for(1)
    cluster.faults.late_events("scheduler", 5, only="nodes")
    await cluster.kubectl.run(change)
    await cluster.kubectl.run(POD)
    await cluster.run_for(30)
    headline = ask(cluster, "pod/web")["summary"]["headline"]
    assert f"Node node-1 {fact} when the scheduler selected it" in headline
    assert "cache was stale" in headline


async def test_a_cordon_after_the_binding_is_no_stale_cache(cluster):
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(30)
    await cluster.kubectl.run("cordon node-1")
    assert "stale" not in said(cluster, "pod/web")


async def test_the_stale_cache_is_named_from_the_binding_until_the_uncordon(cluster):
    await cluster.run_for(1)
    cluster.faults.late_events("scheduler", 5, only="nodes")
    await cluster.kubectl.run("cordon node-1")
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_until(lambda: cluster.get("pod", "web").object["spec"].get("nodeName"))
    assert "cache was stale" in said(cluster, "pod/web")
    await cluster.run_for(30)
    await cluster.kubectl.run("uncordon node-1")
    assert "stale" not in said(cluster, "pod/web")


async def test_a_new_value_of_a_tolerated_taint_is_a_change_that_the_cache_lacked(cluster):
    await cluster.kubectl.run("taint node node-1 team=a:NoSchedule")
    await cluster.run_for(1)
    cluster.faults.late_events("scheduler", 5, only="nodes")
    await cluster.kubectl.run("taint node node-1 team=b:NoSchedule --overwrite")
    tolerating = """'{"spec": {"tolerations": [{"key": "team", "value": "a"}]}}'"""
    await cluster.kubectl.run(f"run web --image=nginx --overrides={tolerating}")
    await cluster.run_for(30)
    assert "already had the taint team=b:NoSchedule when the scheduler selected it" in said(cluster, "pod/web")
