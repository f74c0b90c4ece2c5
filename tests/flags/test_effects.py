"""Each flag changes what a cluster does. A measurement is in its expected range with the flag, and not without it."""

from functools import partial

import pytest

from kubesim.addons import Addons
from kubesim.api.conditions import is_ready
from kubesim.api.extension import POD_METRICS
from kubesim.api.resources import DEPLOYMENTS, LEASES, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.flags.table import FLAGS
from kubesim.sim import run

MANAGER = "controller-manager"
HPA = f"{MANAGER}.horizontal-pod-autoscaler"


async def seconds_until(cluster, holds):
    start = cluster.sim.clock.now()
    await cluster.run_until(holds, timeout_seconds=900)
    return cluster.sim.clock.now() - start


def rules_of(cluster):
    """The rules of all later decisions."""
    rules = []
    cluster.sim.decisions.subscribe(lambda record: rules.append(record.rule.id))
    return rules


async def eviction(taint, flags):
    async with SimCluster(1, extra_config=flags, without=["node-lifecycle-controller"]) as cluster:
        await cluster.kubectl.run("taint node node-1 node.kubernetes.io/not-ready-")
        await cluster.kubectl.run("run web --image=nginx")
        await cluster.run_for(10)
        await cluster.kubectl.run(f"taint node node-1 node.kubernetes.io/{taint}:NoExecute")
        return await seconds_until(cluster, lambda: not cluster.all(PODS))


async def detection(flags):
    async with SimCluster(1, extra_config=flags) as cluster:
        cluster.faults.crash("node-1")
        return await seconds_until(cluster, lambda: not is_ready(cluster.get(NODES, "node-1").object))


async def startup(flags):
    async with SimCluster(0, extra_config=flags) as cluster:
        await cluster.client.create(NODES, {"metadata": {"name": "new"}})
        await cluster.run_for(1)
        return await seconds_until(cluster, lambda: cluster.get(NODES, "new").object["status"].get("conditions"))


async def tainted(crashed, flags, others=None):
    """How many of four nodes have a NoExecute taint, two minutes after some have crashed."""
    async with SimCluster(4, extra_config=flags | (others or {})) as cluster:
        for node in cluster.nodes[:crashed]:
            cluster.faults.crash(node.name)
        await cluster.run_for(120)
        return sum("NoExecute" in str(node.object["spec"]) for node in cluster.all(NODES))


async def replicas(target, flags, *, seconds=90, unready=0, others=None):
    """The replicas after `seconds`. At first there are two, which use 100 % of their CPU requests."""
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", "while true; do :; done"]}
    container["resources"] = {"limits": {"cpu": "100m"}}
    pod = {"containers": [container], "readinessGates": [{"conditionType": "example.com/never"}] * unready}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod}
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    async with SimCluster(1, extra_config=flags | (others or {})) as cluster:
        await Addons(cluster).enable("metrics-server")
        await cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})
        await cluster.run_for(70)
        await cluster.kubectl.run(f"autoscale deployment web --max=3 --cpu-percent={target}")
        await cluster.run_for(seconds)
        return cluster.get(DEPLOYMENTS, "default/web").object["spec"]["replicas"]


async def first_metrics(flags):
    """The time until `kubectl top` shows a Pod that is created just after a scrape."""
    async with SimCluster(1, extra_config=flags) as cluster:
        await Addons(cluster).enable("metrics-server")
        await cluster.run_for(61)
        await cluster.kubectl.run("run web --image=nginx")
        start = cluster.sim.clock.now()
        while not (await cluster.client.list(POD_METRICS, "default")).items:
            await cluster.run_for(1)
        return cluster.sim.clock.now() - start


async def second_sync(flags):
    """The time between the first two syncs of an HPA, each of which raises the replicas to its minimum."""
    async with SimCluster(1, extra_config=flags) as cluster:

        def is_raised():
            return cluster.get(DEPLOYMENTS, "default/web").object["spec"]["replicas"] == 2

        await cluster.kubectl.run("create deployment web --image=nginx")
        await cluster.kubectl.run("autoscale deployment web --min=2 --max=3")
        await cluster.run_for(1)
        await cluster.kubectl.run("scale deployment web --replicas=1")
        await cluster.run_for(0.5)
        return round(1.5 + await seconds_until(cluster, is_raised))


async def take_over(component, flags):
    async with SimCluster(1, extra_config=flags) as cluster:
        cluster.faults.crash(component)
        cluster.faults.restart(component)
        await cluster.kubectl.run("create deployment web --image=nginx")
        return await seconds_until(cluster, lambda: any("nodeName" in pod.object["spec"] for pod in cluster.all(PODS)))


async def lost_leases(flags):
    """How many leaders stop during a short outage of the API server."""
    async with SimCluster(1, extra_config=flags) as cluster:
        rules = rules_of(cluster)
        cluster.faults.crash("apiserver")
        await cluster.run_for(7)
        return rules.count("leader-election.renewal.failed")


async def writes(resource, name, flags):
    """The writes to an object in one minute."""
    async with SimCluster(1, extra_config=flags) as cluster:
        changes = []
        cluster.observer.listen(changes.append)
        await cluster.run_for(60)
        return sum(each.resource is resource and each.new.name == name for each in changes)


async def status_repair(flags):
    """The time in which a kubelet corrects an overwritten Ready condition three times."""
    async with SimCluster(1, extra_config=flags) as cluster:
        seconds = 0
        for _ in range(3):
            node = cluster.get(NODES, "node-1").object
            await cluster.client.update_status(NODES, node | {"status": node["status"] | {"conditions": []}})
            await cluster.settle(0)
            seconds += await seconds_until(cluster, lambda: is_ready(cluster.get(NODES, "node-1").object))
        return seconds


async def failover(flags):
    async with SimCluster(1, etcd_members=3, extra_config=flags) as cluster:
        etcd = cluster.etcd.cluster
        start_ns = cluster.sim.clock.now_ns()
        cluster.faults.crash(etcd.leader)
        await cluster.run_for(15)
        elections = [each for each in cluster.sim.trace.records if each.fields.get("elected")]
        return (elections[-1].time_ns - start_ns) / 1e9


async def raft_heartbeats(flags):
    """The heartbeats that a follower receives in a second, while the other one is down."""
    async with SimCluster(1, etcd_members=3, extra_config=flags) as cluster:
        etcd = cluster.etcd.cluster
        cluster.faults.crash("etcd-0")
        received = []
        etcd.on_received = lambda message, _: received.append(message.type.value)
        await cluster.run_for(1)
        return received.count("MsgHeartbeat")


def elections(component):
    prefix = f"{component}.leader-elect"
    return {
        prefix: (False, partial(take_over, component), 0, 1),
        f"{prefix}-lease-duration": ("60s", partial(take_over, component), 60, 65),
        f"{prefix}-renew-deadline": ("3s", lost_leases, 1, 1),
        f"{prefix}-retry-period": ("6s", partial(writes, LEASES, f"kube-{component}"), 10, 10),
    }


LARGE = f"{MANAGER}.large-cluster-size-threshold"
SECONDARY = f"{MANAGER}.secondary-node-eviction-rate"
INITIALIZATION = f"{HPA}-cpu-initialization-period"
READINESS = f"{HPA}-initial-readiness-delay"
# By flag: its value, the measurement, and the lowest and highest expected result.
EFFECTS = {
    "apiserver.default-not-ready-toleration-seconds": (30, partial(eviction, "not-ready"), 30, 32),
    "apiserver.default-unreachable-toleration-seconds": (0, partial(eviction, "unreachable"), 0, 2),
    f"{MANAGER}.node-monitor-period": ("40s", detection, 110, 111),
    f"{MANAGER}.node-monitor-grace-period": ("20s", detection, 15, 21),
    f"{MANAGER}.node-startup-grace-period": ("20s", startup, 19, 24),
    f"{MANAGER}.node-eviction-rate": (0.01, partial(tainted, 2), 1, 1),
    SECONDARY: (1, partial(tainted, 3, others={LARGE: 3}), 3, 3),
    LARGE: (3, partial(tainted, 3, others={SECONDARY: 1}), 3, 3),
    f"{MANAGER}.unhealthy-zone-threshold": (0.8, partial(tainted, 3), 3, 3),
    f"{HPA}-sync-period": ("2s", second_sync, 2, 2),
    f"{HPA}-tolerance": (0.5, partial(replicas, 80), 2, 2),
    f"{HPA}-downscale-stabilization": ("30s", partial(replicas, 300), 1, 1),
    INITIALIZATION: ("10s", partial(replicas, 50, unready=1, others={READINESS: "0s"}), 3, 3),
    READINESS: ("0s", partial(replicas, 50, unready=1, others={INITIALIZATION: "10s"}), 3, 3),
    **elections(MANAGER),
    **elections("scheduler"),
    "etcd.heartbeat-interval": (20, raft_heartbeats, 49, 51),
    "etcd.election-timeout": (5000, failover, 5, 10),
    "kubelet.node-status-update-frequency": ("1s", status_repair, 2, 3.2),
    "kubelet.nodeStatusReportFrequency": ("20s", partial(writes, NODES, "node-1"), 2, 4),
    "kubelet.nodeLeaseDurationSeconds": (8, partial(writes, LEASES, "node-1"), 28, 30),
    "metrics-server.metric-resolution": ("60s", first_metrics, 59, 60),
}


def test_every_flag_has_a_measurement():
    assert EFFECTS.keys() == FLAGS.keys()


@pytest.mark.parametrize("key", EFFECTS)
def test_the_flag_has_its_effect(key):
    value, measure, lowest, highest = EFFECTS[key]
    assert lowest <= run(partial(measure, {key: value})) <= highest
    assert not lowest <= run(partial(measure, {})) <= highest


@pytest.mark.parametrize(
    "flags",
    [
        {f"{MANAGER}.node-monitor-period": "70s"},
        {"kubelet.nodeLeaseDurationSeconds": 240, f"{MANAGER}.node-monitor-grace-period": "90s"},
        {"kubelet.nodeLeaseDurationSeconds": 4, f"{MANAGER}.node-monitor-grace-period": "3s"},
    ],
)
async def test_skipped_heartbeats_do_not_count_as_missing(flags):
    async with SimCluster(1, extra_config=flags, without=["leader-election"]) as cluster:
        rules = rules_of(cluster)
        for seconds in (*range(190, 250, 17), 5000):
            await cluster.run_for(seconds)
        assert cluster.sim.loop.idle.skips
        assert not [rule for rule in rules if rule.startswith("node.heartbeat")]


@pytest.mark.cluster(settle=False, extra_config={f"{MANAGER}.node-monitor-grace-period": "10s"})
async def test_a_grace_period_that_rarely_expires_between_heartbeats_is_not_skipped(cluster):
    rules = rules_of(cluster)
    await cluster.run_for(400)
    assert "node.heartbeat.grace-period-expired" in rules
    assert not cluster.sim.loop.idle.skips


@pytest.mark.cluster(extra_config={f"{MANAGER}.node-eviction-rate": 0})
async def test_an_eviction_rate_of_zero_is_named_as_the_reason(cluster):
    rules = rules_of(cluster)
    cluster.faults.crash("node-1")
    await cluster.run_for(90)
    assert {rule for rule in rules if rule.startswith("node.no-execute")} == {"node.no-execute.rate-zero"}


@pytest.mark.cluster(nodes=1, extra_config={f"{MANAGER}.node-monitor-period": "1h"})
async def test_a_slow_controller_is_not_mistaken_for_a_stalled_cluster(cluster):
    cluster.faults.crash("node-1")
    await cluster.run_until(
        lambda: not is_ready(cluster.get(NODES, "node-1").object), timeout_seconds=9000, needs_heartbeats=False
    )
