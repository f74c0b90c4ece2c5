"""The one-line conditions `always`, `never`, `eventually`, `until` and `leads_to`."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import pytest

from kubesim.api.conditions import condition
from kubesim.api.resources import CONFIG_MAPS, NODES, PODS, SECRETS
from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.testing import always, eventually, leads_to, never, stays_available, survives, until
from kubesim.testing.clusters import checked_cluster
from kubesim.testing.conditions.over_time import present, source_of
from kubesim.testing.test_run.failure_timeline import Story
from kubesim.testing.test_run.world import World


def is_lost(cluster: SimCluster) -> bool:
    node = cluster.get(NODES, "node-2")
    return node is not None and condition(node.object, "Ready").get("status") == "Unknown"


async def test_eventually_returns_when_the_condition_holds_or_times_out(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    await eventually(is_lost, within=60)
    assert cluster.sim.clock.now() == 55
    with pytest.raises(AssertionError, match=r"timed out after 5 virtual seconds waiting for c\.count\(PODS\) == 1\n"):
        await eventually(lambda c: c.count(PODS) == 1, within=5)


@pytest.mark.parametrize(
    ("say", "what"),
    [
        (lambda: always(lambda c: not is_lost(c)), r"this should always hold: not is_lost\(c\)"),
        (lambda: never(is_lost), "never is lost"),
        (
            lambda: leads_to(is_lost, lambda c: not is_lost(c), within=20),
            "not within 20 s: is lost leads to not is_",
        ),
    ],
)
def test_a_violated_condition_fails_the_test(say: object, what: str) -> None:
    async def main() -> None:
        async with checked_cluster() as cluster:
            assert callable(say)
            say()
            cluster.faults.crash("node-2")
            await cluster.run_for(300)

    with pytest.raises(AssertionError, match=what):
        run(main)


async def test_until_stops_checking_once_the_second_condition_holds(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    await until(lambda c: c.count(PODS) == 0, is_lost, within=100)
    await cluster.kubectl.run("run hello --image=nginx")
    await cluster.run_for(5)


def test_a_condition_without_a_cluster_is_an_error() -> None:
    with pytest.raises(LookupError, match="use the `cluster` fixture, or decorate the test with"):
        always(lambda _: True)


SMALL = {"nodes": 1, "without": ["leader-election"]}


async def is_async(_):
    return False


@pytest.mark.parametrize(
    ("declare", "message"),
    [
        (lambda: leads_to(lambda c: c.count(PODS), lambda c: False, within=60), "not within 60 s"),
        (lambda: never(lambda c: c.count(PODS)), "never"),
        (lambda: eventually(is_lost), "add `await`"),
        (lambda: asyncio.ensure_future(eventually(is_lost)), "add `await`"),
        (survives, "add `await`"),
        (lambda: stays_available("web"), "checked nothing"),
    ],
)
def test_a_condition_is_decided_although_the_test_ends_first(declare, message):
    with closing(World({**SMALL, "settle": False})) as world:
        cluster = world.cluster

        async def body():
            declare()
            await cluster.kubectl.run("run web --image=nginx")

        with pytest.raises(AssertionError, match=message):  # noqa: PT012
            world.run(body())
            world.check()


async def test_the_end_of_a_test_waits_for_an_effect_that_is_due():
    async with checked_cluster(settle=False) as cluster:
        leads_to(lambda _: True, is_lost)
        cluster.faults.crash("node-2")
    assert cluster.sim.clock.now() == 60


def test_a_condition_sees_a_brief_change_of_a_kind_that_is_not_recorded():
    async def main():
        async with checked_cluster(**SMALL) as cluster:
            never(lambda c: c.get(SECRETS, "default/password"))
            await cluster.run_for(1.5)
            await cluster.kubectl.run("create secret generic password")
            await cluster.run_for(0.01)
            await cluster.kubectl.run("delete secret password")

    with pytest.raises(AssertionError, match="never"):
        run(main)


@pytest.mark.cluster(**SMALL)
async def test_a_condition_that_could_never_be_false_is_an_error(cluster):
    with pytest.raises(TypeError, match="cannot be async"):
        always(is_async)
    with pytest.raises(TypeError, match="generator"):
        await cluster.run_until(lambda: (pod.name == "web" for pod in cluster.pods()))


@pytest.mark.cluster(**SMALL)
async def test_eventually_keeps_waiting_in_an_idle_cluster(cluster):
    await cluster.kubectl.run("create job slow --image=busybox -- sleep 2000")
    await eventually(lambda c: c.count(PODS, phase="Succeeded"), within=2100)


async def test_a_background_task_may_still_wait_when_the_test_ends():
    async def restart_lost_node():
        await eventually(is_lost)
        cluster.faults.restart("node-2")

    async with checked_cluster(settle=False) as cluster:
        task = asyncio.create_task(restart_lost_node())
        await cluster.run_for(1)
    assert task.cancel()


@pytest.mark.cluster(nodes=0, settle=False)
async def test_eventually_returns_as_soon_as_a_secret_exists(cluster):
    async def create_and_delete():
        await cluster.run_for(0.25)
        await cluster.kubectl.run("create secret generic password")
        await cluster.run_for(0.01)
        await cluster.kubectl.run("delete secret password")

    story = Story(cluster)
    await asyncio.gather(create_and_delete(), eventually(lambda c: c.get(SECRETS, "default/password"), within=5))
    assert "nothing has changed" not in str(story)


def test_the_end_of_a_test_waits_for_a_chain_of_effects():
    async def main():
        async with checked_cluster(settle=False, **SMALL) as cluster:
            leads_to(lambda c: c.all_ready(PODS), lambda _: False, within=5)
            leads_to(lambda c: c.count(PODS), lambda c: c.all_ready(PODS))
            await cluster.kubectl.run("run web --image=nginx")

    with pytest.raises(AssertionError, match="not within 5 s"):
        run(main)


@pytest.mark.cluster(nodes=0, settle=False)
async def test_an_effect_at_the_deadline_is_in_time(cluster):
    leads_to(lambda _: True, lambda c: c.count(PODS), within=5)
    await cluster.run_for(5)
    await cluster.kubectl.run("run web --image=nginx")


@pytest.fixture
async def _settings(cluster):
    await cluster.kubectl.run("create configmap settings")
    await cluster.run_for(1)
    yield
    await cluster.kubectl.run("delete configmap settings")
    await cluster.run_for(1)


@pytest.mark.cluster(nodes=0, settle=False)
@pytest.mark.usefixtures("_settings")
def test_conditions_end_before_a_fixture_cleans_up():
    always(lambda c: c.get(CONFIG_MAPS, "default/settings"))


@pytest.mark.cluster(nodes=0, settle=False)
async def test_conditions_return_to_the_outer_cluster(cluster):
    async with checked_cluster(nodes=0, settle=False):
        pass
    assert present() is cluster


def test_a_lambda_without_source_code_has_a_description():
    assert source_of(eval("lambda c: c.pods()")) == "the condition"


@pytest.mark.cluster(nodes=0, settle=False)
async def test_one_write_for_each_change_of_another_client_is_no_hot_loop(cluster, monkeypatch):
    monkeypatch.setattr("kubesim.testing.test_run.hot_loops.ENDLESS_OBJECTS", 20)

    async def index(client):
        for secret in (await client.list(SECRETS, "default")).items:
            await client.create(CONFIG_MAPS, {"metadata": {"name": secret.name}}, "default")
            await client.merge_patch(CONFIG_MAPS, "index", {"data": {secret.name: ""}}, "default")
        await asyncio.Event().wait()

    await cluster.kubectl.run("create configmap index")
    for number in range(45):
        await cluster.kubectl.run(f"create secret generic s{number}")
    cluster.add("index", lambda client: SimpleNamespace(run=lambda: index(client)))
    await cluster.run_for(1)
    assert len(cluster.get(CONFIG_MAPS, "default/index").object["data"]) == 45


async def test_a_deadline_that_is_a_string_is_rejected():
    with pytest.raises(AssertionError, match="must be a number of seconds, not 'the node fails'"):
        await eventually(is_lost, "the node fails")
    with pytest.raises(AssertionError, match="must be a number of seconds, not '5m'"):
        leads_to(is_lost, is_lost, within="5m")


async def test_a_duration_that_is_a_string_is_rejected(cluster):
    with pytest.raises(TypeError, match="must be a number of seconds, not '1'"):
        await cluster.settle("1")
