"""Tests whose smallest failing example depends on chance, or has too few nodes, unlike a larger one."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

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


@settings(stateful_step_count=1)
class Sizes(ClusterMachine):
    @initialize(nodes=st.integers(1, 3))
    def create(self, nodes):
        self.start(nodes=nodes)

    @rule()
    def idle(self): ...

    def finish(self):
        assert not self.cluster.nodes


TestSizes = Sizes.TestCase


@settings(max_examples=1, stateful_step_count=1)
class TooLarge(ClusterMachine):
    @rule()
    def idle(self):
        self.wait(1)


TestTooLarge = TooLarge.TestCase
