"""Outages in the simulation's log and in recordings."""

from kubesim.history.moment_order import MomentOrder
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
