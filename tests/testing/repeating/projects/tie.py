"""Tests whose smallest failing example depends on a tie, unlike a larger one."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.api.resources import PODS
from kubesim.testing import ClusterMachine, eventually


async def check_placement(cluster, replicas):
    await cluster.kubectl(f"create deployment web --image=nginx --replicas={replicas}")
    await eventually(lambda c: c.count(PODS, phase="Running") == replicas)
    await cluster.run_for(60)
    assert all(pod.object["spec"]["nodeName"] != "node-2" for pod in cluster.pods())


@pytest.mark.cluster(nodes=2)
@given(replicas=st.integers(1, 4))
async def test_given(cluster, replicas):
    await check_placement(cluster, replicas)


@settings(stateful_step_count=1)
class Machine(ClusterMachine):
    options = {"nodes": 2, "seed": 7}  # noqa: RUF012

    @rule(replicas=st.integers(1, 4))
    def create(self, replicas):
        self.cluster.run(check_placement(self.cluster, replicas))


TestMachine = Machine.TestCase
