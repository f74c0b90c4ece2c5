"""Beliefs that latencies refute. The real side creates nothing, and passes or fails on purpose."""

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.testing import ClusterMachine
from kubesim.testing.properties.races.search import DRAW_TIMING

pytestmark = pytest.mark.cluster(nodes=2)
few = settings(max_examples=2, stateful_step_count=1, derandomize=True, phases=[Phase.generate])


async def is_real(cluster):
    namespace = await cluster.client.get("ns", "default")
    return "kubesim.dev/run" in namespace.object["metadata"]["labels"]


async def reacts_at_once(cluster, *, if_real):
    if await is_real(cluster):
        return if_real
    await cluster.kubectl("create deployment web --image=nginx --replicas=0")
    await cluster.run_for(0.005)
    has_reacted = cluster.count("rs") == 1
    await cluster.run_for(5)
    return has_reacted


async def test_plain(cluster):
    assert await reacts_at_once(cluster, if_real=False)


@few
@given(st.none())
async def test_unseen(cluster, nothing):
    assert await reacts_at_once(cluster, if_real=True)


@few
@given(st.data())
async def test_data(cluster, data):
    count = data.draw(st.integers(7, 8))
    assert await reacts_at_once(cluster, if_real=False), count


@few
class Machine(ClusterMachine):
    options = {"nodes": 2}  # noqa: RUF012

    @rule()
    def create(self):
        assert self.cluster.run(reacts_at_once(self.cluster, if_real=False))


TestMachine = Machine.TestCase


@settings(phases=[Phase.explicit])
@given(st.none())
@example(None)
async def test_plain_given(cluster, nothing):
    if DRAW_TIMING.get() is not None:
        return  # The property's own search misses the race.
    assert await reacts_at_once(cluster, if_real=False)


@few
@given(st.none())
async def test_busier_if_late(cluster, nothing):
    if not await reacts_at_once(cluster, if_real=True):
        await cluster.kubectl("scale deployment web --replicas=3")
        await cluster.run_for(5)


@settings(max_examples=20, derandomize=True)
@given(st.booleans())
async def test_tie(cluster, is_certain):
    has_reacted = await reacts_at_once(cluster, if_real=False)
    is_lucky = not is_certain and cluster.get("configmap", "kube-root-ca.crt").uid[0] in "02468ace"
    assert has_reacted or is_lucky
