"""The generated user actions, and the check that workloads have converged."""

import pytest
from hypothesis import given, settings

from kubesim.testing.workloads import deeds, is_as_wanted, made, selected


@settings(max_examples=20, deadline=None)
@given(deeds(until_seconds=30, deeds_max=3))
def test_actions_are_in_time_order_and_within_their_limits(actions):
    times = [0, *(action.seconds for action in actions), 30]
    assert times == sorted(times)
    assert len(actions) <= 3


@pytest.mark.cluster(nodes=1, settle=False)
async def test_each_unfinished_workload_and_a_tainted_node_are_detected(cluster):
    async def converges():
        await cluster.run_for(0.01)
        assert not is_as_wanted(cluster)
        await cluster.run_until(lambda: is_as_wanted(cluster))

    for kind in ("Deployment", "StatefulSet", "DaemonSet"):
        await cluster.apply(made("apps/v1", kind, kind.lower(), selected(kind.lower())))
        await converges()
    await cluster.kubectl("create job once --image=busybox -- true")
    await converges()
    await cluster.kubectl("taint node node-1 dedicated:PreferNoSchedule")
    await cluster.run_for(1)
    assert not is_as_wanted(cluster)
