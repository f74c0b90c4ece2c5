"""Tests whose smallest failing example depends on chance, unlike a larger one."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.testing import ClusterMachine


async def toss(cluster, replicas):
    created = await cluster.kubectl("create configmap coin")
    await cluster.run_for(60)
    assert replicas == 1 and created.objects[0]["metadata"]["uid"] >= "8"  # noqa: PT018


@pytest.mark.cluster(nodes=2)
@given(replicas=st.integers(1, 4))
async def test_given(cluster, replicas):
    await toss(cluster, replicas)


@settings(stateful_step_count=1)
class Machine(ClusterMachine):
    options = {"nodes": 2, "seed": 7}  # noqa: RUF012

    @rule(replicas=st.integers(1, 4))
    def create(self, replicas):
        self.cluster.run(toss(self.cluster, replicas))


TestMachine = Machine.TestCase
