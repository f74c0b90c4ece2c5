"""The scheduler's decisions: why a Pod is Pending, why it got its node, and why a victim was preempted."""

import asyncio

import pytest

from kubesim.api.errors import TransportError
from kubesim.api.resources import BY_KIND, PODS
from kubesim.api.wire import MERGE_PATCH
from kubesim.cluster import SimCluster
from kubesim.history.decision_text import describe_decision
from kubesim.scheduler import SchedulerConfiguration
from kubesim.scheduler.decisions.failed_attempt import FailedAttempt
from kubesim.scheduler.decisions.placement import placement_decision
from kubesim.scheduler.decisions.preemption import victim_decisions
from kubesim.scheduler.decisions.recorder import DecisionRecorder
from kubesim.scheduler.decisions.unschedulable import unschedulable_decision
from kubesim.scheduler.framework.interface import FilterPlugin, Preemption
from kubesim.scheduler.framework.status import unresolvable, unschedulable
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.queue.queued_pod import QueuedPod
from kubesim.sim import Tasks
from tests.decided import decided, deciding
from tests.scheduler.conftest import World, make_node, make_pod
from tests.scheduler.test_preemption import fill, priority_class
from tests.scheduler.test_preemption import pod as ranked_pod
from tests.scheduler.test_scheduler import bench

WEB = "Pod default/web"
HOSTNAME = "kubernetes.io/hostname"
APP = {"app": "web"}
TERM = {
    "requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {"matchLabels": APP}, "topologyKey": HOSTNAME}]
}
GPU_TAINT = [{"key": "gpu", "value": "yes", "effect": "NoSchedule"}]
PORT = [{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}]
SPREAD = [
    {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": APP}}
]
DISK = [{"name": "data", "gcePersistentDisk": {"pdName": "disk"}}]
EPHEMERAL = [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {}}}]
CLAIM = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]


def named_node(name):
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]}]
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}


def diagnose(sim, world, pod):
    result = world.schedule(pod)
    attempt = FailedAttempt(
        world.framework, world.snapshot, result.state, world.place_nowhere(pod), result.diagnosis, ()
    )
    return describe_decision(sim.decisions.record("scheduler", pod, unschedulable_decision(attempt)).record).text


@pytest.mark.parametrize(
    ("rule", "node", "running", "pending", "words"),
    [
        ("scheduler.exceeds-allocatable", {}, {}, {"requests": {"cpu": "8"}}, "amount there is 4"),
        ("scheduler.too-many-pods", {"pods": "1"}, {}, {}, "n1 has 1 Pod and allows at most 1"),
        ("scheduler.cordoned", {"unschedulable": True}, {}, {}, "n1 is cordoned"),
        ("scheduler.taint", {"taints": GPU_TAINT}, {}, {}, "n1 has the taint gpu=yes:NoSchedule"),
        ("scheduler.node-affinity", {}, {}, {"nodeSelector": {"disk": "ssd"}}, "n1 has no label disk"),
        ("scheduler.pod-affinity", {}, {}, {"affinity": {"podAffinity": TERM}}, "n1 has none"),
        ("scheduler.pod-anti-affinity", {}, {"labels": APP}, {"affinity": {"podAntiAffinity": TERM}}, "1 such Pod"),
        ("scheduler.pod-anti-affinity", {}, {"affinity": {"podAntiAffinity": TERM}}, {"labels": APP}, "old on n1"),
        ("scheduler.topology-spread", {}, {}, {"topologySpreadConstraints": SPREAD}, "n1 has no such label"),
        ("scheduler.host-port", {}, {"ports": PORT}, {"ports": PORT}, "80/TCP, which is used by default/old"),
        ("scheduler.volume", {}, {"volumes": DISK}, {"volumes": DISK}, "two Pods cannot share"),
        ("scheduler.no-such-node", {}, {}, {"affinity": named_node("gone")}, "NodeAffinity"),
        ("scheduler.pvc-missing", {}, {}, {"volumes": CLAIM}, "data"),
        ("scheduler.pre-filter", {}, {}, {"volumes": EPHEMERAL}, "web-tmp"),
    ],
)
async def test_each_kind_of_rejection_has_its_rule(sim, rule, node, running, pending, words):
    world = World([make_node("n1", **node)], [make_pod("old", node="n1", **running)])
    assert words in diagnose(sim, world, make_pod(**pending))
    deciding(sim, WEB, rule)


async def test_the_nodes_that_came_closest_decide_and_all_reasons_are_counted(sim):
    nodes = [make_node(name, taints=GPU_TAINT) for name in ("t1", "t2", "t3")] + [make_node("n1"), make_node("n2")]
    running = [make_pod("a", node="n1", requests={"cpu": "3900m"}), make_pod("b", node="n2", requests={"cpu": "3700m"})]
    text = diagnose(sim, World(nodes, running), make_pod(requests={"cpu": "500m"}))
    reasons = ["2 Insufficient cpu", "3 node(s) had untolerated taint(s)"]
    deciding(sim, WEB, "scheduler.insufficient-resources", request="500m", free="300m", node="n2", reasons=reasons)
    assert "gpu=yes:NoSchedule" in text


async def test_a_custom_filter_is_quoted_and_not_called_again(sim):
    calls = []

    class Never(FilterPlugin):
        name = "Never"

        def filter(self, state, pod, node):
            calls.append(node.name)
            return unschedulable("not today")

    diagnose(sim, World([make_node("n1")], plugins=[*DEFAULT_PLUGINS, Registration("Never", Never)]), make_pod())
    deciding(sim, WEB, "scheduler.plugin-rejected", plugin="Never", reason="not today", count=1)
    assert calls == ["n1"]


async def test_a_pod_waits_for_its_unbound_pvc(sim):
    world = World([make_node("n1")])
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": {}}
    world.know(claim | {"metadata": {"name": "data", "namespace": "default"}})
    diagnose(sim, world, make_pod(volumes=CLAIM))
    assert deciding(sim, WEB, "scheduler.pvc-unbound").decision.waits_for == ("PersistentVolumeClaim default/data",)
    world = World([make_node("n1")])
    world.know(
        claim | {"metadata": {"name": "data", "namespace": "default", "deletionTimestamp": "2024-01-01T00:00:00Z"}}
    )
    diagnose(sim, world, make_pod(volumes=CLAIM))
    deciding(sim, WEB, "scheduler.pre-filter", plugin="VolumeBinding")


async def test_the_choice_of_a_node_states_the_scores(sim):
    async with bench(sim) as cluster:
        for name in ("n1", "n2"):
            await cluster.add_node(make_node(name))
        for name in ("first", "second"):
            await cluster.add_pod(make_pod(name, requests={"cpu": "3"} if name == "first" else {"cpu": "1"}))
        await cluster.add_pod(make_pod(requests={"cpu": "2"}))
        await cluster.add_pod(make_pod("pinned", node="n1"))
        await asyncio.sleep(1)
        first, second = await cluster.nodes_of("first", "second")
        tie = deciding(sim, "Pod default/first", "scheduler.tie", node=first, feasible=2)
        best = deciding(sim, "Pod default/second", "scheduler.highest-score", node=second, runner_up=first)
        assert best.values["score"] > best.values["runner_up_score"]
        deciding(sim, WEB, "scheduler.only-node", node=second, evaluated=2)
        deciding(sim, "Pod default/pinned", "scheduler.node-name", node="n1")
        assert any(origin.decision is tie for origin in sim.trace.origins.values())


async def test_gates_errors_and_a_late_node_replace_each_other(sim):
    async with bench(sim) as cluster:
        await cluster.add_pod(make_pod(schedulingGates=[{"name": "a"}, {"name": "b"}]))
        await asyncio.sleep(1)
        deciding(sim, WEB, "scheduler.gated", gates=["a", "b"])
        for gates, rule, values in (
            ([{"name": "b"}], "scheduler.gated", {"gates": ["b"]}),
            (None, "scheduler.no-nodes", {}),
        ):
            await cluster.admin.patch(
                PODS, "web", {"spec": {"schedulingGates": gates}}, "default", patch_type=MERGE_PATCH
            )
            await asyncio.sleep(0.1)
            deciding(sim, WEB, rule, **values)
        cluster.transport.refusals.append(TransportError("connection reset", definite=False))
        await cluster.add_node(make_node("n1"))
        await asyncio.sleep(30)
        backoff = decided(sim, WEB, "scheduler.back-off", failures=2)
        assert deciding(sim, WEB, "scheduler.only-node").time_ns == backoff.until_ns


async def test_a_pod_of_another_scheduler_waits_until_that_one_binds_it(sim):
    async with bench(sim) as cluster:
        await cluster.add_pod(make_pod(schedulerName="mine"))
        await asyncio.sleep(1)
        deciding(sim, WEB, "scheduler.other-scheduler", scheduler="mine", profiles=["default-scheduler"])
        await cluster.admin.bind("default", "web", "", "n1")
        await asyncio.sleep(1)
        deciding(sim, WEB, "scheduler.already-bound", node="n1")


async def test_a_restarted_scheduler_waits_for_its_lease(sim):
    async with bench(sim, run_scheduler=False) as cluster, Tasks("schedulers") as tasks:
        await cluster.add_node(make_node("n1"))
        first = tasks.spawn(cluster.make_scheduler(SchedulerConfiguration(releases_lease=False)).run(), "first")
        await asyncio.sleep(1)
        first.cancel()
        tasks.spawn(cluster.make_scheduler(SchedulerConfiguration()).run(), "second")
        await cluster.add_pod(make_pod())
        await asyncio.sleep(1)
        deciding(sim, WEB, "scheduler.not-leader")
        await asyncio.sleep(30)
        deciding(sim, WEB, "scheduler.only-node")


async def test_the_results_of_custom_plugins_are_recorded(sim, info):
    recorder = DecisionRecorder(sim.decisions, "scheduler")
    pod = info(priority=5)
    recorder.gated(pod, unresolvable("no quota").by("Quota"))
    deciding(sim, WEB, "scheduler.pre-enqueue", plugin="Quota", reason="no quota")
    recorder.waits_for_permit(pod, "n1", ["Gang"])
    deciding(sim, WEB, "scheduler.permit", plugins=["Gang"], node="n1")
    queued = QueuedPod(pod, 0)
    queued.unschedulable_plugins["Gang"] = None
    recorder.failed(queued, "timed out", 1)
    deciding(sim, WEB, "scheduler.reservation-rejected", plugins=["Gang"])
    recorder.terminating(pod)
    deciding(sim, WEB, "scheduler.terminating")
    attempt = {"chosen": "n2", "nodes": 2, "evaluated": 2, "feasible": 2, "scores": {"n1": 9, "n2": 8}}
    recorder.record(pod.stored, placement_decision(attempt, ""))
    deciding(sim, WEB, "scheduler.recorded-node", node="n2")
    victim = info("old")
    recorder.record(victim.stored, victim_decisions(pod, Preemption("n1", (victim,)), None)[victim.uid])
    deciding(sim, victim.stored, "preemption.victim.custom", preemptor="web", preemptor_priority=5)


async def test_the_binding_waits_for_a_volume_that_is_provisioned_late(sim):
    storage_class = {"provisioner": "example.com/disk", "volumeBindingMode": "WaitForFirstConsumer"}
    spec = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    async with bench(sim) as cluster:
        await cluster.add_node(make_node("n1"))
        for each in (
            {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "late"}, **storage_class},
            {
                "apiVersion": "v1",
                "kind": "PersistentVolumeClaim",
                "metadata": {"name": "data", "namespace": "default"},
                "spec": spec,
            },
        ):
            await cluster.admin.create(BY_KIND[each["apiVersion"], each["kind"]], each)
        await cluster.add_pod(make_pod(volumes=CLAIM))
        await asyncio.sleep(5)
        waiting = deciding(sim, WEB, "scheduler.volume-binding", node="n1")
        assert waiting.decision.waits_for == ("PersistentVolumeClaim default/data",)


@pytest.mark.cluster(nodes=1, seed=1)
async def test_preemption_explains_the_preemptor_and_the_victim(cluster: SimCluster):
    sim = cluster.sim
    await fill(cluster, ranked_pod("low", "1", "low"), ranked_pod("mid", "900m", "mid"))
    await cluster.apply(ranked_pod("high", "1", "high"))
    await cluster.run_for(40)
    waiting = decided(sim, "Pod default/high", "scheduler.preempting", node="node-1", priority=1000, victim_priority=10)
    assert waiting.decision.waits_for == ("Pod default/low",)
    deciding(sim, "Pod default/high", "scheduler.nominated-node", node="node-1")
    victim = deciding(
        sim, "Pod default/low", "preemption.victim.lower-priority", priority=10, preemptor="high", spared=1
    )
    assert any(origin.decision is victim for origin in sim.trace.origins.values())


@pytest.mark.cluster(nodes=1, seed=1)
async def test_why_preemption_does_not_happen_and_why_a_pdb_does_not_prevent_it(cluster: SimCluster):
    sim = cluster.sim
    low = ranked_pod("low", "500m", "low")
    low["metadata"]["labels"] = APP
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "keep", "namespace": "default"},
    }
    await fill(
        cluster,
        low,
        ranked_pod("high", "1400m", "high"),
        budget | {"spec": {"minAvailable": 1, "selector": {"matchLabels": APP}}},
    )
    await cluster.apply(priority_class("polite", 500) | {"preemptionPolicy": "Never"})
    for name, cpu, class_ in (("a", "500m", "polite"), ("b", "500m", "low"), ("c", "1", "mid"), ("d", "64", "mid")):
        await cluster.apply(ranked_pod(name, cpu, class_))
    await cluster.run_for(1)
    deciding(sim, "Pod default/a", "preemption.never", priority=500)
    deciding(sim, "Pod default/b", "preemption.no-victims", priority=10)
    deciding(sim, "Pod default/c", "preemption.not-enough", reasons=["Insufficient cpu"])
    deciding(sim, "Pod default/d", "preemption.not-helpful")
    await cluster.apply(ranked_pod("e", "500m", "high"))
    await cluster.run_for(40)
    deciding(sim, "Pod default/low", "preemption.victim.despite-pdb", budgets=["keep"])
    await cluster.client.delete(PODS, "high", "default")
    await cluster.run_for(40)
    deciding(sim, "Pod default/a", "preemption.superseded")


async def test_a_nominated_pod_does_not_hide_the_rule_of_a_rejection(sim):
    world = World([make_node("n1")])
    world.framework.nominator.nominate(world.place_nowhere(make_pod("first", ports=PORT)), "n1")
    assert "default/first" in diagnose(sim, world, make_pod(ports=PORT))
    deciding(sim, WEB, "scheduler.host-port")


async def test_a_shortage_is_stated_only_for_the_nodes_that_have_it(sim):
    world = World([make_node("n1"), make_node("large", cpu="64", taints=GPU_TAINT)])
    diagnose(sim, world, make_pod(requests={"cpu": "8"}))
    assert "1 of 2 nodes" in describe_decision(deciding(sim, WEB, "scheduler.exceeds-allocatable")).brief


async def test_a_pod_does_not_wait_for_a_node_condition_that_it_tolerates(sim):
    pressure = {"key": "node.kubernetes.io/memory-pressure", "effect": "NoSchedule"}
    world = World([make_node("n1", taints=[*GPU_TAINT, pressure])])
    for tolerations, blockers in (([], ("Node n1",)), ([pressure], ())):
        diagnose(sim, world, make_pod(tolerations=tolerations))
        assert deciding(sim, WEB, "scheduler.taint").decision.waits_for == blockers


async def test_an_unmet_node_affinity_names_the_node(sim):
    terms = [{"matchExpressions": [{"key": "gpu", "operator": "Exists"}]}]
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}
    assert "(n1 has no label gpu)" in diagnose(sim, World([make_node("n1")]), make_pod(affinity=affinity))


async def test_a_standby_scheduler_does_not_report_a_removed_gate(sim, info):
    recorder = DecisionRecorder(sim.decisions, "scheduler")
    recorder.is_standby = True
    gated = info(schedulingGates=[{"name": "a"}])
    recorder.gated(gated, unresolvable("gated").by("SchedulingGates"))
    recorder.queued(gated.stored)
    deciding(sim, WEB, "scheduler.gated")
    recorder.queued(info().stored)
    deciding(sim, WEB, "scheduler.not-leader")


async def test_a_request_that_fits_on_no_empty_node_is_the_main_reason(sim):
    world = World([make_node("n1")], [make_pod("old", node="n1", requests={"cpu": "4"})])
    diagnose(sim, world, make_pod(requests={"cpu": "1", "memory": "512Gi"}))
    assert deciding(sim, WEB, "scheduler.exceeds-allocatable").values["resource"] == "memory"
