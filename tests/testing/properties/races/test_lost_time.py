"""The limit on the time that a cluster loses, and what a failure says about it."""

import asyncio
from contextlib import closing

import pytest

from kubesim.api.resources import REPLICA_SETS
from kubesim.sim.latencies import Delay
from kubesim.testing import always, eventually, leads_to
from kubesim.testing.properties.races.report import describe_delay
from kubesim.testing.test_run.world import World

SLOW = {("controller-manager", "deployments"): 1, ("controller-manager", "replicasets"): 1, ("scheduler", "pods"): 1}
CREATE = "create deployment web --image=nginx"


@pytest.mark.parametrize(("seconds", "lost"), [(1, 0.25), (4, 1), (60, 2), (0.5, 0.5)])
async def test_a_wait_loses_at_most_a_quarter_and_two_seconds_unless_it_only_separates_actions(cluster, seconds, lost):
    cluster.lost_time.start(SLOW)
    await cluster.kubectl(CREATE)
    await cluster.run_for(seconds)
    cluster.lost_time.stop()
    assert cluster.lost_time.total_ns == lost * 1e9


async def test_a_condition_loses_at_most_a_quarter_of_its_timeout(cluster):
    cluster.lost_time.start(SLOW)
    await cluster.kubectl(CREATE)
    await eventually(lambda each: each.count("pods", ready=True) == 1, within=4)
    assert cluster.lost_time.total_ns == 1e9


async def test_short_waits_and_commands_share_one_limit(cluster):
    cluster.lost_time.start(SLOW)
    await cluster.kubectl(CREATE)
    for _ in range(20):
        await cluster.kubectl("get pods")
        await cluster.run_for(0.5)
    assert cluster.lost_time.total_ns == 2e9


async def test_a_wait_of_another_task_does_not_renew_the_limit(cluster):
    async def poll():
        for _ in range(5):
            await cluster.run_for(1)

    cluster.lost_time.start(SLOW)
    await cluster.kubectl(CREATE)
    await asyncio.gather(cluster.run_for(6), poll())
    assert cluster.lost_time.total_ns == 1.5e9


async def test_the_latencies_return_after_a_command_that_has_waited(cluster):
    cluster.lost_time.start(SLOW)
    await cluster.kubectl(CREATE)
    await cluster.kubectl("rollout status deployment/web")
    assert cluster.lost_time.total_ns == 2e9
    await cluster.kubectl("set image deployment/web nginx=nginx:1.28")
    await cluster.run_for(0.9)
    assert cluster.count(REPLICA_SETS) == 1


async def test_a_command_loses_at_most_a_quarter_of_its_timeout(cluster):
    cluster.lost_time.start(SLOW)
    await cluster.kubectl("run web --image=nginx")
    await cluster.kubectl("wait --for=condition=PodScheduled pod/web --timeout=1s")
    assert cluster.lost_time.total_ns == 0.25e9


async def test_a_wait_loses_at_most_a_quarter_of_the_deadline_of_leads_to(cluster):
    cluster.lost_time.start(SLOW)
    leads_to(lambda each: each.count("deployments"), lambda each: each.count("pods"), within=1)
    await cluster.kubectl(CREATE)
    await cluster.run_for(20)
    assert cluster.lost_time.total_ns == 0.25e9


async def test_a_latency_that_the_test_sets_itself_has_no_limit(cluster):
    cluster.lost_time.start(SLOW)
    cluster.faults.late_events("scheduler", 20, only="pods")
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(19)
    assert "nodeName" not in cluster.pods()[0].object["spec"]


async def too_early_despite_a_write(cluster):
    await cluster.kubectl(CREATE)
    await cluster.run_for(2)
    await cluster.kubectl("expose deployment web --port=80")
    assert cluster.count("pods", ready=True) == 1


async def too_early(cluster):
    await cluster.kubectl(CREATE)
    await cluster.run_for(2)
    assert cluster.count("pods", ready=True) == 1


async def wrong_in_the_end(cluster):
    await cluster.kubectl(CREATE)
    await cluster.run_for(30)
    assert cluster.count("pods", ready=True) == 2


async def broken_by_a_change(cluster):
    always(lambda each: not each.count("pods"))
    await cluster.kubectl(CREATE)
    await cluster.run_for(30)


@pytest.mark.parametrize(
    ("body", "first_delay", "is_slow"),
    [
        (too_early, "0.5 s", True),
        (too_early_despite_a_write, "0.5 s", True),
        (wrong_in_the_end, "1 s", False),
        (broken_by_a_change, "1 s", False),
    ],
)
def test_a_failure_has_the_applied_delay_and_says_if_the_wait_may_be_too_short(body, first_delay, is_slow):
    with closing(World({"seed": 7, "timing": SLOW})) as world:
        with pytest.raises(AssertionError) as raised:
            world.run(body(world.cluster))
        world.explain(raised.value, is_reported=True)
    *_, note, _story = raised.value.__notes__
    assert f"controller-manager saw changes to Deployments {first_delay} late" in note
    assert ("the wait may be too short" in note, "in a race" in note) == (is_slow, not is_slow)


@pytest.mark.parametrize(
    ("subject", "delay", "text"),
    [
        (("agent", "networkpolicies"), Delay(10**7, 10**7), "agent saw changes to NetworkPolicies 0.01 s late"),
        (("mine", "widgets"), Delay(10**8, 10**9), "mine saw changes to widgets up to 1 s late"),
        (("scheduler", "writes"), Delay(5 * 10**7, 5 * 10**7), "each write of scheduler took 0.05 s"),
        (("scheduler", "pods"), Delay(5, 5, has_arrived=False), "scheduler had not yet seen a change to Pods"),
    ],
)
def test_a_delay_is_described(subject, delay, text):
    assert describe_delay(subject, delay) == text
