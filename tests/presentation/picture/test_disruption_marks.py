"""The page's data marks the disruptions of a workload's Pods, and `kubesim why` lists the same ones."""

import pytest

from kubesim.cluster import SimCluster
from kubesim.history.recording import read_recording
from kubesim.serve.dashboard.feed import Feed
from kubesim.web.run_data import data_of
from tests.stored import STORED
from tests.why.test_past_outages import pod_events, power_off, power_on, start_on_node_2

pytestmark = pytest.mark.cluster(nodes=3)
WEB = "Deployment default/web"


@pytest.fixture
async def feed(cluster: SimCluster):
    started = Feed(cluster, lambda: None)
    await started.remember()
    yield started
    started.stop()


def marked(data, workload):
    marks = [mark for change in data["changes"] for mark in change.get("disruptions", ())]
    replaced = {mark["replaces"] for mark in marks}
    return [mark["type"] for mark in marks if mark["workload"] == workload and mark["number"] not in replaced]


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
async def test_an_outage_is_marked_but_a_start_a_rollout_and_scaling_are_not(cluster, feed, kind):
    await start_on_node_2(cluster, kind)
    await power_off(cluster, 420)
    await power_on(cluster)
    for command in ("rollout restart {}/web", "scale {}/web --replicas=2", "scale {}/web --replicas=1"):
        await cluster.kubectl(command.format(kind))
        await cluster.run_for(30)
    types = marked(feed.everything(), f"{kind} default/web")
    assert types == ["pod_unready", "deleted", "created", "phase_changed"]
    assert types == [each for each in pod_events(cluster, f"{kind}/web") if each != "pod_bound"]  # That is a cause.


async def test_a_deleted_pod_is_marked_for_its_replica_set_and_its_deployment_only(cluster, feed):
    for name in ("web", "other"):
        await cluster.kubectl(f"create deployment {name} --image=nginx")
    await cluster.run_for(10)
    await cluster.kubectl("delete pod -l app=web")
    await cluster.run_for(10)
    data = feed.everything()
    name = next(each["name"] for each in data["changes"] if each["kind"] == "ReplicaSet" and "web" in each["name"])
    assert marked(data, WEB) == marked(data, f"ReplicaSet default/{name}") == ["deleted", "created", "phase_changed"]
    assert marked(data, "Deployment default/other") == []


async def test_a_back_off_that_is_narrated_once_is_marked_once(cluster, feed):
    await cluster.kubectl("create deployment web --image=nginx:1.161")
    await cluster.run_for(60)
    data = feed.everything()
    marks = [mark for change in data["changes"] for mark in change.get("disruptions", ())]
    lines = [line for line in data["lines"] if line["type"] == "pod_waits" and "Creating" not in line["text"]]
    assert len([mark for mark in marks if mark["workload"] == WEB]) == len(lines) > 2


async def test_a_crash_loop_keeps_its_first_and_its_latest_marks(cluster, feed):
    await cluster.kubectl("create deployment web --image=busybox -- sh -c 'sleep 20; exit 1'")
    await cluster.run_for(900)
    types = marked(feed.everything(), WEB)
    assert len(types) == 5
    assert types == pod_events(cluster, "deploy/web")


async def test_the_pods_of_a_deleted_deployment_are_marked_for_it(cluster, feed):
    await start_on_node_2(cluster, "Deployment")
    await cluster.kubectl("delete deployment web")
    await cluster.run_for(10)
    assert marked(feed.everything(), WEB) == ["deleted"]


def test_an_old_recording_gets_marks():
    types = marked(data_of(read_recording(STORED / "untyped-lines.jsonl.gz")), WEB)
    assert list(dict.fromkeys(types)) == ["pod_unready", "deleted", "created", "phase_changed"]
