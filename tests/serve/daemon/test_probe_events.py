"""The Event of a Pod whose HTTP probes always pass."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import EVENTS
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.history.recording.outcome import ordered_outcome
from kubesim.serve.daemon.probe_events import record_probe_events
from kubesim.sim import Tasks
from tests.apiserver.test_omissions import probed

pytestmark = pytest.mark.cluster(nodes=1)


@asynccontextmanager
async def recording(cluster: SimCluster) -> AsyncIterator[None]:
    async with Tasks("test") as tasks:
        tasks.spawn(record_probe_events(cluster), "probe-events")
        yield


def notices(cluster: SimCluster) -> list[Stored]:
    return [each for each in cluster.all(EVENTS) if each.object["reason"] == "NotSimulated"]


async def test_each_pod_gets_one_event_even_if_it_restarts(cluster: SimCluster) -> None:
    deployment = probed("web")
    deployment["spec"]["replicas"] = 2
    deployment["spec"]["template"]["spec"]["initContainers"] = [{"name": "init", "image": "busybox"}]
    async with recording(cluster):
        await cluster.apply(deployment)
        await cluster.run_for(30)
        cluster.faults.crash("node-1")
        await cluster.run_for(5)
        cluster.faults.restart("node-1")
        await cluster.run_for(120)
    pods = cluster.pods("web")
    assert [pod.object["status"]["containerStatuses"][0]["restartCount"] for pod in pods] == [1, 1]
    assert sorted(each.object["involvedObject"]["uid"] for each in notices(cluster)) == sorted(pod.uid for pod in pods)
    for each in notices(cluster):
        event = each.object
        assert (event["type"], event["source"], event["count"]) == ("Normal", {"component": "kubesim"}, 1)
        assert "image fragile:1 is not run: its HTTP probes always pass" in event["message"]
        assert not cluster.is_user_write(cluster.sim.trace.origins[each.revision])


async def test_a_running_pod_gets_one_for_a_new_image(cluster: SimCluster) -> None:
    spec = probed("web", "nginx")["spec"]["template"]["spec"]
    async with recording(cluster):
        await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
        await cluster.run_for(20)
        assert notices(cluster) == []
        await cluster.kubectl.run("set image pod/web app=fragile:2")
        await cluster.run_for(60)
        await cluster.kubectl.run("""patch pod web -p '{"spec": {"activeDeadlineSeconds": 999}}'""")
        await cluster.run_for(5)
    (event,) = notices(cluster)
    assert event.object["count"] == 1
    assert "image fragile:2 is not run" in event.object["message"]


async def test_programs_that_are_simulated_described_or_not_probed_get_none(cluster: SimCluster) -> None:
    async with recording(cluster):
        await Addons(cluster).restore(("dns", "metrics-server", "ingress"))
        await cluster.apply(probed("known", "nginx"))
        await cluster.apply(probed("annotated", annotations={"kubesim.dev/behavior": "{}"}))
        await cluster.apply(probed("sleeping", command=["sleep", "999"]))
        await cluster.apply(probed("unprobed", livenessProbe=None))
        await cluster.run_for(60)
    assert notices(cluster) == []


async def test_a_cluster_that_is_not_served_records_none(cluster: SimCluster) -> None:
    await cluster.apply(probed("web"))
    await cluster.run_for(30)
    assert notices(cluster) == []


async def test_only_the_pods_that_start_after_a_lesson_get_one(cluster: SimCluster) -> None:
    async with Tasks("test") as tasks:
        lesson = tasks.spawn(asyncio.sleep(30), "lesson")
        tasks.spawn(record_probe_events(cluster, after=lesson), "probe-events")
        for name in ("during", "after"):
            await cluster.apply(probed(name))
            await cluster.run_for(40)
    assert [each.object["involvedObject"]["name"] for each in notices(cluster)] == [cluster.pods("after")[0].name]


async def test_a_comparison_ignores_the_event(cluster: SimCluster) -> None:
    async with recording(cluster):
        await cluster.apply(probed("web"))
        await cluster.run_for(30)
    rows = [
        {"t": 1.0, "verb": "ADDED", "kind": "Event", "namespace": "default", "name": each.name, "object": each.object}
        for each in cluster.all(EVENTS)
    ]
    reasons = {entry.change["reason"] for entry in ordered_outcome([{"t": 0.0, "meta": {}}, *rows]).entries}
    assert notices(cluster)
    assert "Started" in reasons
    assert "NotSimulated" not in reasons
