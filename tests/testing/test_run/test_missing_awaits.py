"""A missing `await` fails every kind of test, and the failure names its line."""

import asyncio
import warnings
from pathlib import Path
from unittest import mock

import pytest
from hypothesis.stateful import rule

from kubesim.cluster import ADMIN
from kubesim.sim import run
from kubesim.testing import ClusterMachine, checked_cluster, simulate
from kubesim.testing.test_run.errors import MistakeError
from tests.testing.test_plugin import outcomes

pytest_plugins = ["pytester"]
KEPT = []


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def deploy(cluster):
    await cluster.kubectl("create deployment web --image=nginx")


def stop_node(cluster):
    cluster.faults.stop("node-1")


def assert_command(cluster):
    assert cluster.kubectl("get pod absent")


def keep_step(cluster):
    KEPT.append(cluster.kubectl.run("get pods"))


def assign_list(cluster):
    pods = cluster.client_for("alice", ADMIN).list("pods")
    assert pods is not None


def wait_and_fail(cluster):
    cluster.run_for(10)
    raise AssertionError


def call_helper(cluster):
    deploy(cluster)


def sleep(_):
    asyncio.sleep(60)


def line_of(slip):
    return rf"{Path(__file__).name}:{slip.__code__.co_firstlineno + 1}: a coroutine is never awaited; add `await`"


@pytest.mark.parametrize("slip", [stop_node, assert_command, keep_step, assign_list, wait_and_fail, call_helper, sleep])
@pytest.mark.parametrize("action", ["ignore", "error"])
def test_a_checked_cluster_names_the_line_with_any_warning_filter(slip, action):
    async def main():
        async with checked_cluster(nodes=1, settle=False) as cluster:
            slip(cluster)

    warnings.simplefilter(action)
    with pytest.raises(AssertionError, match=line_of(slip)):
        run(main)


def test_a_state_machine_names_the_line_and_saves_nothing():
    class Waits(ClusterMachine):
        @rule()
        def wait_badly(self):
            wait_and_fail(self.cluster)

    with pytest.raises(AssertionError, match=line_of(wait_and_fail)):
        Waits.run_seeds([0])
    assert not Path(".kubesim").exists()


@pytest.mark.parametrize("slip", [stop_node, wait_and_fail])
def test_simulate_names_the_line(slip):
    @simulate(runs=1)
    async def test(cluster):
        await deploy(cluster)
        slip(cluster)

    with pytest.raises(MistakeError, match=line_of(slip)):
        test()


def test_the_fixture_names_the_line(pytester):
    text = """
        import asyncio
        from hypothesis import given, strategies as st

        def test_sync(cluster):
            cluster.run_for(1)

        async def test_later_failure(cluster):
            cluster.kubectl("run web --image=nginx")
            assert cluster.pods()

        @given(st.none())
        async def test_given(cluster, _):
            cluster.settle()

        async def test_no_cluster(sim):
            asyncio.sleep(1)
    """
    found, output = outcomes(pytester, text, "-W", "ignore")
    assert found == {"failed": 4}
    assert all(f".py:{line}: a coroutine is never awaited" in output for line in (5, 8, 13, 16))
    assert not Path(".kubesim").exists()


async def test_a_coroutine_can_be_awaited_later_or_by_a_task(cluster):
    later = cluster.faults.stop("node-1")
    task = asyncio.create_task(cluster.run_for(5))
    await asyncio.gather(deploy(cluster), cluster.run_for(1))
    await later
    await task
    assert not cluster.faults.hosts["node-1"].is_on
    cluster.faults.restart("node-1")


async def test_mocks_of_the_clusters_methods_are_async(cluster):
    with mock.patch.object(cluster.client, "list", return_value="listed"):
        assert await cluster.client.list("pods") == "listed"
    spy = mock.AsyncMock(wraps=cluster.kubectl.run)
    assert await spy("create deployment web --image=nginx") == ["deployment.apps/web created"]
    client = mock.create_autospec(cluster.client)
    await client.list("pods")
    client.list.assert_awaited_once()
