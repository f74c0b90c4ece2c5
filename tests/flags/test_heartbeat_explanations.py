"""What the narration, recordings and `why` report about heartbeats with other timings."""

import pytest

from kubesim.api.conditions import condition, is_ready
from kubesim.api.resources import NODES
from kubesim.cluster import SimCluster
from kubesim.history.recording import RecordingWriter
from kubesim.testing.test_run.failure_timeline import Story
from kubesim.why import ClusterHistory, RecordingHistory
from kubesim.why.decisions.standing import standing_of
from kubesim.why.decisions.upcoming import deadlines
from kubesim.why.outages.components import node_outage


async def until_readiness_changes(cluster):
    was_ready = is_ready(cluster.get(NODES, "node-1").object)
    await cluster.run_until(lambda: is_ready(cluster.get(NODES, "node-1").object) != was_ready)


async def test_a_status_report_counts_as_the_last_heartbeat():
    flags = {"kubelet.nodeStatusReportFrequency": "1s", "kubelet.node-status-update-frequency": "1s"}
    async with SimCluster(1, extra_config=flags) as cluster:
        story = Story(cluster)
        await cluster.run_for(11)
        renewed_ns = ClusterHistory(cluster).heartbeats("node-1")[-1].time_ns
        await cluster.run_for(renewed_ns / 1e9 + 19 - cluster.sim.clock.now())  # Shortly before a renewal.
        cluster.faults.crash("node-1")
        await cluster.run_for(20)
        [predicted] = deadlines(ClusterHistory(cluster), ())
        await until_readiness_changes(cluster)
        now = cluster.sim.clock.now()
        assert predicted.seconds == now
        assert [line.due + cluster.booted_ns / 1e9 for line in story.lines() if line.due] == [now]


@pytest.mark.parametrize(("grace", "crashed"), [("5s", "scheduler"), ("50s", "runtime/node-1")])
async def test_a_recording_shows_that_a_node_that_left_ready_still_sends_heartbeats(grace, crashed):
    async with SimCluster(1, extra_config={"controller-manager.node-monitor-grace-period": grace}) as cluster:
        rows = []
        cluster.observer.listen(RecordingWriter(None, cluster.sim.trace, {}, rows.append).change)
        cluster.faults.crash(crashed)
        await cluster.run_for(70)
        assert any("lease_last" in row for row in rows)
        assert not any(node_outage(RecordingHistory(rows, seconds), "node-1") for seconds in range(60, 80, 2))
        await cluster.run_until(lambda: condition(cluster.get(NODES, "node-1").object, "Ready")["status"] != "Unknown")
        cluster.faults.crash("node-1")
        await cluster.run_for(60)
        assert node_outage(RecordingHistory(rows, 140), "node-1")


async def test_a_node_that_is_ready_again_is_not_called_unknown_until_the_next_check():
    async with SimCluster(1, extra_config={"controller-manager.node-monitor-period": "30s"}) as cluster:
        cluster.faults.crash("node-1")
        await until_readiness_changes(cluster)
        cluster.faults.restart("node-1")
        await cluster.run_for(10)
        assert not standing_of(ClusterHistory(cluster), "Node node-1", cluster.get(NODES, "node-1")).blocking
