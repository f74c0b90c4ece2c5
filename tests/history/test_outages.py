"""Outages in the simulation's log and in recordings."""

from kubesim.api.resources import LEASES
from kubesim.api.stored import Stored
from kubesim.history.last_heartbeats import heartbeats
from kubesim.history.moment_order import MomentOrder
from kubesim.history.recording import Change, RecordingWriter
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.sim import outages


def fault(seconds, verb, target):
    return {"t": seconds, "after": 1, "line": {"seconds": seconds, "verb": verb, "target": target}}


def recorded(seconds, states):
    return {"t": seconds, "after": 1, "record": "outages", "fields": {"states": states}}


def stopped_at_each_fault(*rows):
    order = MomentOrder()
    for row in rows:
        order.add(row)
    cluster = ClusterState()
    found = []
    for moment in order.take():
        cluster.observe(moment)
        if not isinstance(moment.source, outages.OutageChange):
            found.append(list(cluster.stopped))
    return found


def test_a_recording_without_outages_derives_them_from_its_faults():
    rows = (fault(1, "stop", "kubelet/node-2"), fault(2, "restart", "node-2"))
    assert stopped_at_each_fault(*rows) == [["kubelet/node-2"], []]


def test_the_line_of_a_fault_shows_its_recorded_result_whatever_its_verb():
    rows = (recorded(0, {}), fault(1, "crash", "a"), recorded(1, {"a": "stopped"}), fault(2, "restart", "a"))
    assert stopped_at_each_fault(*rows) == [["a"], ["a"]]


async def test_the_log_keeps_the_result_of_the_changes_that_it_forgets(sim, monkeypatch):
    monkeypatch.setattr(outages, "CHANGES_MAX", 1)
    for name in "abc":
        sim.add_host(name, "").crash()
    assert [list(change.states) for change in sim.outages.since(0)] == [["a", "b"], ["c"]]
    assert sim.trace.records == []


async def test_the_log_forgets_the_oldest_removed_hosts_but_no_stopped_one(sim, monkeypatch):
    monkeypatch.setattr(outages, "REMOVED_MAX", 1)
    sim.outages.report({"a": "stopped", "b": "stopped"})
    sim.outages.report({"c": "removed"})
    sim.outages.report({"b": "removed"})
    assert sim.outages.present().states == {"a": "stopped", "b": "removed"}


async def test_the_deletion_of_a_lease_is_not_recorded_as_a_heartbeat(sim):
    lease = Stored(1, {"metadata": {"name": "node-1", "namespace": "kube-node-lease"}})
    for verb, gaps in (("MODIFIED", 1), ("DELETED", 0)):
        rows = []
        writer = RecordingWriter(None, sim.trace, {}, rows.append)
        writer.change(Change(0, "ADDED", LEASES, None, lease))
        writer.change(Change(60 * 10**9, verb, LEASES, lease, lease))
        assert sum("lease_gap" in row for row in rows) == gaps


async def test_the_time_of_a_heartbeat_does_not_depend_on_the_clock_of_its_node(cluster):
    cluster.faults.skew("node-1", -300)
    await cluster.run_for(15)
    assert 0 <= cluster.sim.clock.now_ns() / 1e9 - heartbeats(cluster)["node-1"] < 11
