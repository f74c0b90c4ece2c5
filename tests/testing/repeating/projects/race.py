"""Beliefs that late events refute. The real side fails at the same line on purpose, and creates nothing."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.testing import ClusterMachine

pytestmark = pytest.mark.cluster(nodes=2)


async def is_real(cluster):
    namespace = await cluster.client.get("ns", "default")
    return "kubesim.dev/run" in namespace.object["metadata"]["labels"]


async def reacts_at_once(cluster):
    if await is_real(cluster):
        return False
    await cluster.kubectl("create deployment web --image=nginx --replicas=0")
    await cluster.run_for(0.01)
    has_reacted = cluster.count("rs") == 1
    await cluster.run_for(60)
    return has_reacted


async def test_plain(cluster):
    assert await reacts_at_once(cluster)


@settings(max_examples=1)
@given(st.none())
async def test_given(cluster, nothing):
    assert await reacts_at_once(cluster)


@settings(max_examples=1, stateful_step_count=1)
class Machine(ClusterMachine):
    options = {"nodes": 2}  # noqa: RUF012

    @rule()
    def create(self):
        assert self.cluster.run(reacts_at_once(self.cluster))


TestMachine = Machine.TestCase


async def test_no_race(cluster):
    assert not await is_real(cluster)
