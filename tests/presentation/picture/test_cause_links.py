"""The page's data links each object of a narration line to the line that caused its change."""

import pytest

from kubesim.cluster import SimCluster
from kubesim.history.recording import read_recording
from kubesim.serve.dashboard.feed import Feed
from kubesim.web.run_data import data_of
from tests.presentation.stops.lessons import lesson_rows
from tests.stored import STORED

pytestmark = pytest.mark.cluster(nodes=3)
APPS = ("cart", "payment")


@pytest.fixture
async def feed(cluster: SimCluster):
    started = Feed(cluster, lambda: None)
    await started.remember()
    yield started
    started.stop()


def causes_of(data, what, name):
    """The causes of the last line of a type about an object, nearest first: each one's type, and its object or text."""
    lines = {line["turn"]: line for line in data["lines"] if not line.get("isStop")}
    line, place = [
        (line, place)
        for line in lines.values()
        for place, key in enumerate(line.get("objects", ()))
        if line.get("type") == what and key.startswith(name)
    ][-1]
    causes = []
    while link := line.get("causedBy", {place: None})[place]:
        turn, place = link
        line = lines[turn]
        causes.append((line["type"], line["objects"][place] if "objects" in line else line["text"]))
    return causes


def types_of(causes):
    return [what for what, _ in causes]


async def test_a_line_about_several_workloads_leads_to_the_causes_of_each(cluster, feed):
    for app in APPS:
        await cluster.kubectl(f"create deployment {app} --image=nginx")
        await cluster.kubectl(f"expose deployment {app} --port=80")
    await cluster.run_for(30)
    data = feed.everything()
    assert [len(line["objects"]) for line in data["lines"] if line["type"] == "pod_bound"] == [2]
    for app in APPS:
        for what, kind in (("endpoints_counted", "EndpointSlice"), ("condition_changed", "Deployment")):
            causes = causes_of(data, what, f"{kind} default/{app}")
            assert causes[0][0] == "phase_changed"
            assert causes[-1] == ("created", f"Deployment default/{app}")
            assert all(f"default/{app}" in key for _, key in causes)


async def test_each_lost_node_leads_to_the_fault_of_that_node(cluster, feed):
    for node in ("node-2", "node-3"):
        cluster.faults.crash(node)
    await cluster.run_for(70)
    for node in ("node-2", "node-3"):
        causes = causes_of(feed.everything(), "node_tainted", f"Node {node}")
        assert types_of(causes) == ["condition_changed", "heartbeat_missed", "fault"]
        assert causes[-1] == ("fault", f"crash {node}")


async def test_a_fault_of_a_node_is_no_cause_for_a_pod_that_was_created_later(cluster, feed):
    run = """run {} --image=nginx --overrides='{{"spec": {{"nodeName": "node-2"}}}}'"""
    await cluster.kubectl(run.format("old"))
    await cluster.run_for(20)
    cluster.faults.crash("node-2")
    await cluster.run_for(1)
    cluster.faults.restart("node-2")
    await cluster.run_for(30)
    await cluster.kubectl(run.format("new"))
    await cluster.run_for(20)
    data = feed.everything()
    assert causes_of(data, "pod_restarted", "Pod default/old")[-1] == ("fault", "restart node-2")
    assert "fault" not in types_of(causes_of(data, "phase_changed", "Pod default/new"))


@pytest.mark.cluster(etcd_members=3)
async def test_a_cause_is_found_although_an_etcd_restore_repeats_its_revision(cluster, feed):
    snapshot = cluster.etcd.cluster.take_snapshot()
    await cluster.kubectl("create deployment cart --image=nginx")
    await cluster.run_for(10)
    cluster.faults.crash("apiserver")
    await cluster.etcd.cluster.restore(snapshot)
    for component in ("apiserver", "controller-manager", "scheduler", "node-1", "node-2", "node-3"):
        cluster.faults.crash(component)
        cluster.faults.restart(component)
    await cluster.run_for(5)
    await cluster.kubectl("create deployment payment --image=nginx")
    await cluster.run_for(60)
    assert causes_of(feed.everything(), "pod_bound", "Pod default/payment")[-1] == (
        "created",
        "Deployment default/payment",
    )


def test_a_recreate_rollout_leads_through_the_end_of_the_old_pods_to_its_command():
    causes = causes_of(data_of(lesson_rows("recreate-or-roll"), has_slider=False), "created", "ReplicaSet default/recr")
    assert types_of(causes) == ["pod_ended", "deleted", "scaled", "template_changed", "command"]


def test_a_creation_without_a_line_leads_to_its_command():
    data = data_of(lesson_rows("graceful-termination"), has_slider=False)
    assert causes_of(data, "created", "Endpoints default/polite") == [
        ("command", "kubectl apply -f manifests/pods.yaml")
    ]


def test_a_recording_of_an_earlier_release_has_links():
    data = data_of(read_recording(STORED / "0.4.0/outages.jsonl.gz"), has_slider=False)
    assert causes_of(data, "condition_changed", "Node node-2")[-1] == ("fault", "partition node-2 ↔ control-plane")
