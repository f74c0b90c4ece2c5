"""Components that undo each other's writes let virtual time pass, and bulk work still takes none."""

import asyncio
from contextlib import suppress

import pytest

from kubesim.api.errors import ConflictError
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, EVENTS, NAMESPACES, POD_DISRUPTION_BUDGETS, PODS
from kubesim.client.informer import Informers
from kubesim.cluster import SimCluster
from kubesim.controllers.namespace import SETTLE_SECONDS
from kubesim.history.narration.formats import date
from kubesim.sim import LivelockError, PollingError, run

KINDS = ("Deployment", "StatefulSet", "ReplicationController", "DaemonSet", "Job")
INT32_MAX = 2**31 - 1
INT64_MAX = 2**63 - 1


def workload(kind, *, node="", cpu="1m", **spec):
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}
    pod = {"containers": [container], "nodeName": node}
    labels = {"app": "web"}
    spec["template"] = {"metadata": {"labels": labels}, "spec": pod}
    version = "apps/v1"
    if kind == "Job":
        version = "batch/v1"
        pod["restartPolicy"] = "Never"
    elif kind == "ReplicationController":
        version = "v1"
    else:
        spec["selector"] = {"matchLabels": labels}
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def record_pods(cluster):
    """The uids of all Pods that exist from now on."""
    uids = set()

    def record(change):
        if change.kind == "Pod" and change.new is not None:
            uids.add(change.new.uid)

    cluster.observer.listen(record)
    return uids


async def pods_of(cluster):
    return (await cluster.client.list(PODS, "default")).items


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("cause", ["evicted", "rejected"])
async def test_pods_that_end_at_once_are_replaced_at_a_limited_rate(kind, cause):
    """`nodeName` skips the scheduler, so every replacement is evicted by the taint or rejected by the kubelet."""
    async with SimCluster(nodes=1) as cluster:
        if cause == "evicted":
            await cluster.kubectl.run("taint node node-1 k=v:NoExecute")
        created = record_pods(cluster)
        await cluster.apply(workload(kind, node="node-1", cpu="1000" if cause == "rejected" else "1m"))
        await cluster.run_for(1)
        assert len(created) <= 27
        await cluster.run_for(7)
        assert len(created) <= 97


async def test_a_loop_slows_down_only_its_own_workload_and_ends_with_its_cause():
    """Other Deployments still get their Pods at once, and removing the taint fixes the pinned one."""
    async with SimCluster(nodes=2, rate_limits=False) as cluster:
        await cluster.kubectl.run("taint node node-1 k=v:NoExecute")
        created = record_pods(cluster)
        await cluster.apply(workload("Deployment", node="node-1", replicas=3))
        await cluster.run_for(2)
        before = len(created)
        await cluster.run_for(2)
        assert len(created) - before == 20
        await cluster.kubectl.run("create deployment other --image=nginx --replicas=60")
        await cluster.run_for(0.001)
        assert sum(pod.name.startswith("other") for pod in await pods_of(cluster)) == 60
        await cluster.kubectl.run("taint node node-1 k-")
        await cluster.run_until(lambda: cluster.all_ready(DEPLOYMENTS))


async def test_a_scheduler_that_learns_of_a_taint_late_receives_it_eventually():
    """The scheduler binds each replacement to the tainted node until the delayed watch event arrives."""
    async with SimCluster(nodes=3) as cluster:
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
        await cluster.run_for(40)
        cluster.faults.late_events("scheduler", 5)
        await cluster.kubectl.run("taint node node-2 x=y:NoExecute")
        await cluster.run_for(0.001)
        cluster.faults.late_events("scheduler", 0)
        await cluster.run_for(30)
        assert cluster.all_ready(DEPLOYMENTS)


class Overwriter:
    """A controller that sets a value in every ConfigMap that has another one."""

    def __init__(self, sim, client):
        self.informers = Informers(sim, client)
        self._client = client
        self._changed = asyncio.Queue()
        put = self._changed.put_nowait
        self.informers.of(CONFIG_MAPS).add_handler(on_add=put, on_update=lambda _, new: put(new))

    async def run(self):
        await asyncio.gather(self.informers.run(), self._overwrite())

    async def _overwrite(self):
        data = {"owner": self._client.name}
        while True:
            changed = await self._changed.get()
            if changed.name == "shared" and changed.object.get("data") != data:
                await self._client.merge_patch(CONFIG_MAPS, "shared", {"data": data}, "default")


async def test_two_controllers_that_overwrite_each_other_let_time_pass():
    """After the first burst each of them writes ten times a second."""
    async with SimCluster(nodes=0) as cluster:
        for name in ("first", "second"):
            cluster.add(name, lambda client: Overwriter(cluster.sim, client))
        await cluster.run_for(1)
        start = (await cluster.client.list(CONFIG_MAPS)).revision
        await cluster.kubectl.run("create configmap shared")
        await cluster.run_for(2)
        before = await cluster.client.get(CONFIG_MAPS, "shared", "default")
        await cluster.run_for(10)
        after = await cluster.client.get(CONFIG_MAPS, "shared", "default")
        assert before.revision - start < 300
        assert 200 <= after.revision - before.revision <= 220


async def test_a_pdb_forgets_an_evicted_pod_that_was_not_deleted(cluster):
    """Exactly 120 s after the eviction the recheck has no delay left, and still has to let time pass."""
    await cluster.apply(workload("Deployment", replicas=3))
    await cluster.kubectl.run("create pdb web --selector=app=web --min-available=1")
    await cluster.run_for(20)
    name = (await pods_of(cluster))[0].name
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    eviction["deleteOptions"] = {"preconditions": {"uid": "wrong"}}
    with pytest.raises(ConflictError):
        await cluster.client.request("create", PODS, "default", name, "eviction", eviction)
    await cluster.run_for(121)
    budget = await cluster.client.get(POD_DISRUPTION_BUDGETS, "web", "default")
    assert not budget.object["status"].get("disruptedPods")
    assert "NotDeleted" in [event.object["reason"] for event in (await cluster.client.list(EVENTS)).items]


async def test_polling_without_sleeping_is_an_error_that_names_the_request(monkeypatch):
    """The same requests are fine when time passes between them."""
    monkeypatch.setattr("kubesim.client.throttle.REPEATS_PER_SECOND_MAX", 20)

    async def poll(seconds):
        for _ in range(30):
            await cluster.kubectl.run("get serviceaccount default")
            await asyncio.sleep(seconds)

    async with SimCluster(nodes=1) as cluster:
        await poll(0.1)
        with pytest.raises(
            PollingError, match='"kubectl" sent "get serviceaccounts/default in namespace default"'
        ) as raised:
            await poll(0)
        assert isinstance(raised.value, LivelockError)


class Poller:
    """An operator that lists Pods without sleeping and ignores every error."""

    def __init__(self, sim, client):
        self.informers = Informers(sim, client)
        self._client = client

    async def run(self):
        while True:
            with suppress(Exception):
                await self._client.list(PODS)


def test_an_operator_that_polls_ends_the_run_even_if_it_ignores_errors(monkeypatch):
    """Otherwise it would retry until the event loop reports a livelock, which names no request."""
    monkeypatch.setattr("kubesim.client.throttle.REPEATS_PER_SECOND_MAX", 20)

    async def main():
        async with SimCluster(nodes=0) as cluster:
            cluster.add("poller", lambda client: Poller(cluster.sim, client))
            await cluster.run_for(1)

    with pytest.raises(PollingError, match='"poller" sent "list pods" 20 times'):
        run(main)


@pytest.mark.parametrize(("options", "after_a_second"), [({"rate_limits": False}, 100), ({}, 50)])
async def test_the_real_rate_limits_apply_unless_they_are_turned_off(options, after_a_second):
    """With them the ReplicaSet controller creates 30 Pods at once and then 20 a second."""
    async with SimCluster(nodes=1, **options) as cluster:
        await cluster.apply(workload("ReplicationController", replicas=100))
        await cluster.run_for(1.01)
        assert len(await pods_of(cluster)) == after_a_second


async def test_the_namespace_controller_removes_20_empty_namespaces_at_once():
    """Each needs a deletion and a list of every resource, which would take seconds at 20 requests per second."""
    async with SimCluster(nodes=1) as cluster:
        names = {f"team-{number}" for number in range(20)}
        for name in sorted(names):
            await cluster.client.create(NAMESPACES, {"metadata": {"name": name}})
            await cluster.client.delete(NAMESPACES, name)
        await cluster.run_for(SETTLE_SECONDS + 0.1)
        assert not names & {each.name for each in (await cluster.client.list(NAMESPACES)).items}


async def test_the_garbage_collector_deletes_20_objects_a_second():
    """100 Pods need 200 requests, of which 30 are sent at once."""
    async with SimCluster(nodes=0) as cluster:
        await cluster.apply(workload("ReplicationController", replicas=100))
        await cluster.run_for(10)
        await cluster.kubectl("delete replicationcontrollers --all --wait=false")
        await cluster.run_for(4)
        assert await pods_of(cluster)
        await cluster.run_for(1)
        assert not await pods_of(cluster)


async def test_the_rate_limited_scheduler_binds_100_pods_at_once_and_then_50_a_second():
    """A user's client has no limit, so all Pods are pending at the same instant."""
    async with SimCluster(nodes=2, behavior="hollow") as cluster:
        for number in range(130):
            pod = {"metadata": {"name": f"p{number}"}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
            await cluster.client.create(PODS, {"apiVersion": "v1", "kind": "Pod", **pod}, "default")
        await cluster.run_for(0.21)
        assert sum("nodeName" in pod.object["spec"] for pod in await pods_of(cluster)) == 110


@pytest.mark.parametrize("start", [0, INT32_MAX - 100])  # The ordinal of a Pod must fit into 32 bits.
async def test_an_ordered_stateful_set_of_two_billion_creates_one_pod_after_another(start):
    """The work of a sync depends on the Pods that exist, not on the number of replicas."""
    async with SimCluster(nodes=1) as cluster:
        await cluster.apply(workload("StatefulSet", replicas=INT32_MAX, ordinals={"start": start}))
        await cluster.run_for(10)
        names = {pod.name for pod in await pods_of(cluster)}
        assert 2 <= len(names) < 20
        assert names == {f"web-{start + number}" for number in range(len(names))}


@pytest.mark.parametrize(
    "manifest",
    [
        workload("StatefulSet", replicas=INT32_MAX, podManagementPolicy="Parallel"),
        workload("Deployment", replicas=INT32_MAX),
        workload("Job", parallelism=INT32_MAX, completions=INT32_MAX),
    ],
    ids=lambda manifest: manifest["kind"],
)
async def test_an_oversized_workload_grows_by_20_pods_a_second(manifest, monkeypatch):
    """The user has time to correct the number."""
    monkeypatch.setattr("kubesim.controllers.oversized.UNLIMITED_PODS", 30)
    async with SimCluster(nodes=0) as cluster:
        await cluster.run_for(1)
        await cluster.apply(manifest)
        await cluster.run_for(1.5)
        before = len(await pods_of(cluster))
        await cluster.run_for(2)
        assert len(await pods_of(cluster)) == before + 40


async def test_durations_of_the_largest_int64_do_not_overflow():
    """The CronJob controller keeps running, and the Pod can be deleted."""
    job = workload("Job")["spec"]
    job["template"]["spec"]["terminationGracePeriodSeconds"] = INT64_MAX
    spec = {"schedule": "* * * * *", "startingDeadlineSeconds": INT64_MAX, "jobTemplate": {"spec": job}}
    async with SimCluster(nodes=1) as cluster:
        await cluster.apply({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "web"}, "spec": spec})
        await cluster.run_for(50.5)
        (pod,) = await pods_of(cluster)
        deleted = await cluster.client.delete(PODS, pod.name, "default")
        assert deleted.metadata.deletion_timestamp.startswith("2316-")
    assert date(0, INT64_MAX).startswith("2262-")
