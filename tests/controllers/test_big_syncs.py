"""A sync of many objects takes time, so many changes are batched into one sync."""

from collections import Counter
from itertools import pairwise

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, ENDPOINTS, POD_DISRUPTION_BUDGETS, STATEFUL_SETS
from kubesim.cluster import SimCluster
from kubesim.controllers.controller import BIG_SYNC_OBJECTS, pause_seconds

PODS = 2 * BIG_SYNC_OBJECTS
SPEC = {
    "selector": {"matchLabels": {"app": "web"}},
    "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}},
}


async def start(cluster, resource, **spec):
    """Lets the Pods of a set start; how often each kind was written meanwhile."""
    writes = Counter()
    cluster.observer.listen(lambda change: writes.update([change.resource]))
    await cluster.client.create(resource, {"metadata": {"name": "web"}, "spec": SPEC | spec}, "default")
    await cluster.run_for(20)
    return writes


def status(cluster, resource):
    return cluster.get(resource, "default/web").object["status"]


async def test_a_daemon_set_batches_status_updates_for_many_pods() -> None:
    """One sync per Pod would make the work quadratic in the number of nodes."""
    async with SimCluster(PODS, behavior="hollow", rate_limits=False) as cluster:
        await cluster.run_for(1)
        writes = await start(cluster, DAEMON_SETS)
        assert status(cluster, DAEMON_SETS)["numberReady"] == PODS
        assert writes[DAEMON_SETS] < PODS // 5


@pytest.mark.slow
async def test_a_parallel_stateful_set_batches_status_updates_for_many_pods() -> None:
    async with SimCluster(4, behavior="hollow", rate_limits=False) as cluster:
        writes = await start(cluster, STATEFUL_SETS, replicas=PODS, podManagementPolicy="Parallel")
        assert status(cluster, STATEFUL_SETS)["readyReplicas"] == PODS
        assert writes[STATEFUL_SETS] < PODS // 5


@pytest.mark.slow
async def test_a_new_volume_does_not_cause_a_scheduling_attempt_for_every_waiting_pod() -> None:
    """A new volume requeues all of them, but while many Pods back off, an early attempt takes a millisecond."""
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
    templates = [{"metadata": {"name": "data"}, "spec": claim}]
    async with SimCluster(4, behavior="hollow", rate_limits=False) as cluster:
        addons, records = Addons(cluster), []
        await addons.enable("storage-provisioner")
        await addons.enable("default-storageclass")
        cluster.sim.trace.subscribe(records.append)
        await start(
            cluster, STATEFUL_SETS, replicas=PODS, podManagementPolicy="Parallel", volumeClaimTemplates=templates
        )
        assert status(cluster, STATEFUL_SETS)["readyReplicas"] == PODS
        assert sum(record.event == "scheduling_attempt" for record in records) < 15 * PODS  # Else 28 for each.


@pytest.mark.slow
async def test_a_pdb_batches_status_updates_for_many_pods() -> None:
    """The final count is still correct, because a change during the pause triggers one more sync."""
    async with SimCluster(4, behavior="hollow", rate_limits=False) as cluster:
        await cluster.kubectl.run("create pdb web --selector=app=web --min-available=1")
        writes = await start(cluster, DEPLOYMENTS, replicas=PODS)
        assert status(cluster, POD_DISRUPTION_BUDGETS)["currentHealthy"] == PODS
        assert writes[POD_DISRUPTION_BUDGETS] < PODS * 3 // 4  # The first hundred are counted one by one.


@pytest.mark.slow
async def test_large_endpoints_are_written_at_most_once_per_sync_duration() -> None:
    async with SimCluster(4, rate_limits=False) as cluster:
        await cluster.kubectl.run("create service clusterip web --tcp=80")
        times = []
        cluster.observer.listen(lambda change: change.resource == ENDPOINTS and times.append(change.time_ns))
        await start(cluster, DEPLOYMENTS, replicas=PODS)
        assert len(cluster.get(ENDPOINTS, "default/web").object["subsets"][0]["addresses"]) == PODS
        assert min(later - earlier for earlier, later in pairwise(times[1:])) == 4_000_000  # 200 times 20 µs.


@pytest.mark.parametrize(
    ("objects", "saves_cpu", "seconds"), [(1000, False, 0.002), (1000, True, 0.1), (50_000, True, 0.25)]
)
def test_the_pause_after_a_sync_is_longer_in_real_time(objects: int, saves_cpu: bool, seconds: float) -> None:
    assert pause_seconds(objects, 2e-6, saves_cpu=saves_cpu) == pytest.approx(seconds)
