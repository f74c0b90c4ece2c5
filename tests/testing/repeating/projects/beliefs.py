"""Tests of each kind, for one run with --kubesim-context."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, initialize, rule

from kubesim.api.resources import CONFIG_MAPS, NODES, SECRETS
from kubesim.testing import ClusterMachine, eventually

pytestmark = pytest.mark.cluster(nodes=2)


@pytest.fixture
async def secret(cluster):
    await cluster.kubectl("create secret generic token --from-literal=a=b")


async def test_fixture(cluster, secret):
    await eventually(lambda c: c.get(SECRETS, "default/token"))
    assert "Opaque" in await cluster.kubectl("get secret token")
    await cluster.client.delete(SECRETS, "token", "default")
    assert cluster.get(SECRETS, "token") is None
    await cluster.kubectl.run("create configmap settings")
    assert cluster.get(CONFIG_MAPS, "settings")


class TestInClass:
    @settings(max_examples=5, derandomize=True)
    @given(count=st.integers(1, 3))
    async def test_given(self, cluster, count):
        for number in range(count):
            await cluster.kubectl(f"create configmap map-{number}")
        await eventually(lambda c: c.get(CONFIG_MAPS, f"default/map-{count - 1}"))
        await cluster.run_for(5)
        assert count < 2, "two are too many"


@settings(max_examples=3, stateful_step_count=2, derandomize=True)
class Names(ClusterMachine):
    options = {"nodes": 2}  # noqa: RUF012
    uids = Bundle("uids")

    def create_map(self):
        self.kubectl("create configmap a")
        return self.cluster.run(self.cluster.client.get(CONFIG_MAPS, "a", "default")).uid

    @initialize(target=uids)
    def create(self):
        return self.create_map()

    @rule(uid=uids)
    def recreate(self, uid):
        assert self.cluster.run(self.cluster.client.get(CONFIG_MAPS, "a", "default")).uid == uid
        self.kubectl("delete configmap a")
        found = self.create_map()
        self.wait(60)
        assert found == uid, "the UID has changed"


TestNames = Names.TestCase


async def test_simulator(cluster):
    assert cluster.sim.clock.now() > 0


async def test_caught_write(cluster):
    if "kubesim.dev/run" in str((await cluster.kubectl("get namespace default -o json")).objects):
        for _ in range(2):
            try:  # noqa: SIM105
                await cluster.client.merge_patch(NODES, "node-1", {"metadata": {"labels": {"left": "behind"}}})
            except BaseException:
                pass


def test_without_a_cluster():
    pass


@pytest.mark.kubesim_only
async def test_marked(cluster):
    assert cluster.sim.clock.now() > 0


@pytest.mark.kubesim_only
@settings(max_examples=1, stateful_step_count=1, derandomize=True)
class Marked(ClusterMachine):
    @rule()
    def look(self):
        assert self.cluster.sim.clock.now() > 0


TestMarked = Marked.TestCase


@pytest.mark.xfail
async def test_expected_failure_in_the_simulator(cluster):
    assert cluster.sim.clock.now() == 0
