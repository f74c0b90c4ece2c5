"""A wait does not end on the state before a node failure that the control plane has not noticed."""

import asyncio
from pathlib import Path
from typing import ClassVar

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.api.resources import NODES
from kubesim.cluster import NotReachedError
from kubesim.cluster.waiting import OwnCondition
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing import ClusterMachine, checked_cluster, eventually, simulate, until
from kubesim.testing.operators.injection.other_components import RecoveringCluster

pytestmark = pytest.mark.cluster(settle=False)
UNNOTICED = (
    r"It was true for the first \d+ s, before the control plane had noticed the loss of node-2\. .* use `assert`"
)


def all_three_are_ready(cluster):
    return cluster.count("pods", ready=True) == 3


async def deploy(cluster):
    await cluster.kubectl.run("create deployment web --image=nginx:1.27 --replicas=3")
    await cluster.run_until(lambda: all_three_are_ready(cluster))


async def seconds_of(cluster, wait):
    began = cluster.sim.clock.now()
    await wait
    return cluster.sim.clock.now() - began


@pytest.mark.parametrize(
    "fault",
    [
        ("crash", "node-2"),
        ("crash", "kubelet/node-2"),
        ("pause", "node-2"),
        ("partition", "node-2", "control-plane"),
    ],
)
@pytest.mark.parametrize(("pause", "within"), [(0, 30), (10, 60)])
async def test_the_pods_of_a_lost_node_are_not_back_within_a_minute(cluster, fault, pause, within):
    await deploy(cluster)
    getattr(cluster.faults, fault[0])(*fault[1:])
    await cluster.run_for(pause)
    with pytest.raises(AssertionError, match=f"^timed out after {within} virtual seconds .*\n{UNNOTICED}"):
        await eventually(all_three_are_ready, within=within)


async def test_a_write_after_the_crash_does_not_hide_it(cluster):
    await deploy(cluster)
    cluster.faults.crash("node-2")
    await cluster.kubectl("annotate deployment web team=shop")
    with pytest.raises(AssertionError, match=UNNOTICED):
        await eventually(lambda c: c.all_ready("deployments"), within=60)


@pytest.mark.parametrize("time", [15, 20, 20.001])  # The garbage collector runs every 20 s.
async def test_a_wait_sees_that_the_pods_of_deleted_nodes_are_collected(cluster, time):
    await deploy(cluster)
    await cluster.run_for(time - cluster.sim.clock.now())
    await cluster.kubectl("delete nodes --all")
    with pytest.raises(NotReachedError, match="the loss of node-1, node-2 and node-3"):
        await cluster.run_until(lambda: all_three_are_ready(cluster), timeout_seconds=200)


async def test_a_removed_node_is_lost(cluster):
    await cluster.remove_node("node-2")
    with pytest.raises(AssertionError, match=UNNOTICED):
        await eventually(lambda c: c.all_ready("nodes"))


async def test_a_wait_that_is_long_enough_ends_when_the_pods_are_replaced(cluster):
    await deploy(cluster)
    cluster.faults.crash("node-2")
    await eventually(all_three_are_ready, within=420)
    assert "node-2" not in [pod.object["spec"]["nodeName"] for pod in cluster.pods()]


async def test_a_condition_that_stays_true_ends_a_second_after_the_node_is_marked(cluster):
    cluster.faults.crash("node-2")
    await eventually(lambda c: c.count("nodes") == 3, within=1)
    assert cluster.sim.clock.now() == 56
    assert await seconds_of(cluster, eventually(lambda c: c.count("nodes") == 3)) == 0


@pytest.mark.cluster(
    settle=False,
    without=["node-lifecycle-controller"],
    extra_config={
        "controller-manager.node-monitor-grace-period": "100s",
        "controller-manager.node-monitor-period": "2s",
    },
)
async def test_the_flags_limit_the_wait_for_a_loss_that_is_never_noticed(cluster):
    cluster.faults.crash("node-2")
    assert await seconds_of(cluster, eventually(lambda c: c.all_ready("nodes"))) == 104


async def test_a_condition_that_was_false_ends_the_wait_as_soon_as_it_is_true(cluster):
    cluster.faults.crash("node-2")
    began = cluster.sim.clock.now()
    assert await seconds_of(cluster, cluster.run_until(lambda: cluster.sim.clock.now() > began)) < 10


@pytest.mark.parametrize("target", ["scheduler", "control-plane", "apiserver"])
async def test_a_failure_of_the_control_plane_is_no_loss_of_a_node(cluster, target):
    cluster.faults.crash(target)
    assert await seconds_of(cluster, eventually(lambda c: c.all_ready("nodes"))) == 0


async def test_other_waits_end_at_once(cluster):
    cluster.faults.crash("node-2")
    assert await seconds_of(cluster, until(lambda _: True, lambda c: c.all_ready("nodes"))) == 0
    assert await seconds_of(cluster, cluster.run_until(OwnCondition(lambda: cluster.all_ready("nodes")))) == 0


async def test_a_node_failure_that_a_fault_search_has_injected_changes_no_wait():
    async with RecoveringCluster() as cluster:
        cluster.ignore_loss("node-2", 30)
        cluster.faults.crash("node-2")
        assert await seconds_of(cluster, cluster.run_until(lambda: cluster.all_ready("nodes"))) == 0


def test_a_rule_of_a_state_machine_sees_the_loss():
    @settings(stateful_step_count=1)
    class Machine(ClusterMachine):
        options: ClassVar = {"nodes": 2}

        @rule()
        def crash(self):
            self.fault("crash", "node-2")
            self.cluster.run(eventually(lambda c: c.all_ready("nodes"), within=10))

    with pytest.raises(AssertionError, match=UNNOTICED):
        Machine.run_seed(3)


def test_a_test_under_simulate_sees_the_loss(tmp_path, monkeypatch):
    async def idle(client):
        await client.list(NODES)
        await asyncio.Event().wait()

    @simulate(operator=idle, nodes=3)
    async def back_in_a_minute(cluster):
        await deploy(cluster)
        cluster.faults.crash("node-2")
        await eventually(all_three_are_ready, within=60)

    monkeypatch.chdir(tmp_path)
    with pytest.raises(AssertionError, match=rf"{UNNOTICED}.\ncluster.count\('pods', ready=True\) was 2 at "):
        back_in_a_minute()


@settings(max_examples=3)
@given(within=st.sampled_from([0.5, 10]))
async def test_a_late_replacement_after_the_timeout_is_no_race(cluster, within):
    """With ideal timing, the Pod is replaced in the instant in which it is collected."""
    await deploy(cluster)
    await cluster.kubectl("delete node node-2")
    await eventually(lambda c: len(c.pods()) == 3, within=within)


def test_the_counterexample_replays_to_the_time_at_which_the_wait_failed(tmp_path, monkeypatch):
    @settings(phases=[Phase.explicit])
    @example(None)
    @given(st.none())
    def back_soon(_):
        async def main():
            async with checked_cluster() as cluster:
                await deploy(cluster)
                cluster.faults.crash("node-2")
                await eventually(all_three_are_ready, within=30)

        run(main)

    monkeypatch.chdir(tmp_path)
    with pytest.raises(AssertionError, match="saved as a scenario"):
        back_soon()
    loaded = load_scenario(Path(".kubesim/test_node_losses/back-soon/scenario.yaml"))
    spec = loaded.scenario.spec
    assert spec.until == pytest.approx(50)
    assert spec.counterexample.property == "all three are ready within 30 s"
    assert "the loss of node-2" in spec.counterexample.message
    assert spec.counterexample.message.endswith("To check that state, use `assert`.")  # A value may be a secret.
    assert run(lambda: run_scenario(loaded, lambda _: None)).has_failed
