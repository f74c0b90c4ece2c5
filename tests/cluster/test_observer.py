"""A user reads a write as soon as it has returned, and no wait or condition is decided on an earlier state."""

import pytest

from kubesim.cluster import ADMIN, NotReachedError, SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.notebook import Cluster
from kubesim.testing import always, eventually, leads_to, never, until
from kubesim.testing.test_run.errors import BrokenInvariantError

SETTINGS = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings", "namespace": "default"}}


async def deploy(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(30)


def is_ready(cluster):
    return cluster.count("pods", ready=True) == 3


@pytest.mark.parametrize("options", [{}, {"apiservers": 2, "etcd_members": 3}])
async def test_a_read_sees_the_write_of_every_client_without_advancing_the_time(options):
    async with SimCluster(1, **options) as cluster:
        began = cluster.sim.clock.now()
        for create in (
            lambda: cluster.kubectl("create configmap settings"),
            lambda: cluster.kubectl.run("create configmap settings"),
            lambda: cluster.apply(SETTINGS),
            lambda: cluster.client.create("configmaps", SETTINGS),
            lambda: cluster.client_for("alice", ADMIN).create("configmaps", SETTINGS),
        ):
            await create()
            assert cluster.get("configmaps", "settings") in cluster.all("configmaps")
            await cluster.client.delete("configmaps", "settings", "default")
            assert cluster.get("configmaps", "settings") is None
        assert cluster.sim.clock.now() == began


async def test_every_reader_sees_the_write(cluster):
    await deploy(cluster)
    await cluster.kubectl.run("scale deployment/web --replicas=4")
    assert not cluster.all_ready("deployments")
    await cluster.run_for(30)
    await cluster.client.evict("default", cluster.pods()[0].name)
    assert cluster.count("pods", ready=True) == len(cluster.pods(owner="deployment/web")) == 3


def test_a_sync_test_sees_its_write(cluster):
    cluster.run(cluster.apply(SETTINGS))
    assert cluster.get("configmaps", "settings")


def test_a_notebook_sees_its_write():
    with Cluster(1) as cluster:
        cluster.apply(SETTINGS)
        assert cluster.simulated.get("configmaps", "settings")


@pytest.mark.parametrize("command", ["delete pods -l app=web", "scale deployment/web --replicas=0"])
async def test_a_wait_does_not_end_on_what_was_true_before_the_write(cluster, command):
    await deploy(cluster)
    await cluster.kubectl.run("cordon node-1 node-2 node-3")
    await cluster.kubectl.run(command)
    with pytest.raises(NotReachedError):
        await cluster.run_until(lambda: is_ready(cluster), timeout_seconds=60)


async def test_until_does_not_end_on_what_was_true_before_the_write(cluster):
    await deploy(cluster)
    await cluster.kubectl.run("scale deployment/web --replicas=0")
    with pytest.raises(BrokenInvariantError, match="timed out"):
        await until(lambda _: True, is_ready, within=60)


async def test_a_wait_ignores_the_states_between_earlier_writes(cluster):
    await deploy(cluster)
    for replicas in (5, 3):
        await cluster.kubectl.run(f"scale deployment/web --replicas={replicas}")
    with pytest.raises(BrokenInvariantError, match="timed out"):
        await eventually(lambda c: c.get("deployments", "web").object["spec"]["replicas"] == 5, within=60)


async def test_a_wait_sees_a_state_that_a_controller_ends_in_the_same_instant(cluster):
    await deploy(cluster)
    await cluster.client.delete("pods", cluster.pods()[0].name, "default")
    await eventually(lambda c: len(c.pods()) == 2, within=0)
    assert len(cluster.pods()) == 3


async def test_a_condition_begins_after_the_writes_before_it(cluster):
    await cluster.kubectl.run("create configmap old")
    await cluster.kubectl.run("delete configmap old")
    await cluster.apply(SETTINGS)
    await cluster.kubectl.run("create secret generic token")
    always(lambda c: c.get("configmaps", "settings"))
    never(lambda c: c.get("configmaps", "old"))
    leads_to(
        lambda c: c.get("configmaps", "old") or c.get("configmaps", "new"), lambda c: c.get("configmaps", "new"), 1
    )
    await cluster.run_for(10)
    assert cluster.observer.unpublished_write() == 0
    await cluster.kubectl.run("create configmap new")


async def test_a_stored_run_reads_only_what_is_published():
    cluster = SimCluster(1)
    use_earlier_rules(cluster)
    async with cluster:
        await cluster.apply(SETTINGS)
        assert cluster.get("configmaps", "settings") is None


async def test_a_read_shows_the_state_that_a_command_has_waited_for(cluster):
    await cluster.kubectl("run a --image=nginx:1.27")
    await cluster.kubectl("wait --for=condition=Ready pod/a")
    assert cluster.count("pods", ready=True) == 1
    await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=2")
    await cluster.kubectl("rollout status deployment/web")
    always(lambda each: each.count("pods", ready=True) == 3)
