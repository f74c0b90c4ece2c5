"""The decisions of the StatefulSet and DaemonSet controllers."""

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import CONTROLLER_REVISIONS, DAEMON_SETS, JOBS, NODES, PODS, REPLICA_SETS, STATEFUL_SETS
from kubesim.controllers.daemon_set.controller import DaemonSetController
from kubesim.controllers.expectations import Expectations
from kubesim.controllers.job.controller import JobController
from kubesim.controllers.replica_set import ReplicaSetController
from kubesim.controllers.stateful_set.controller import StatefulSetController
from tests.controllers.workload_world import World, deployment
from tests.decided import decided, deciding

STATEFUL = "StatefulSet default/web"
DAEMON = "DaemonSet default/web"
PVC = "PersistentVolumeClaim default/data-web-0"


def workload(kind, image="nginx:1", **spec):
    manifest = deployment(image=image, **spec)
    if kind == "DaemonSet":
        del manifest["spec"]["replicas"]
    return {**manifest, "kind": kind}


async def change(world, resource, image="", **spec):
    if image:
        spec["template"] = {"spec": {"containers": [{"name": "c", "image": image}]}}
    await world.client.merge_patch(resource, "web", {"spec": spec}, "default")
    await world.run_for(3)


async def start_deleting(world, resource):
    await world.client.merge_patch(resource, "web", {"metadata": {"finalizers": ["example.com/hold"]}}, "default")
    await world.client.delete(resource, "web", "default")
    await world.run_for(1)


async def add_nodes(world, names=("node-1", "node-2")):
    for name in names:
        await world.client.create(NODES, {"metadata": {"name": name}})
        await world.client.merge_patch(NODES, name, {"spec": {"taints": None}})  # Admission adds the not-ready taint.
    world.nodes.places = names


async def test_a_broken_pod_blocks_a_stateful_set_until_it_is_deleted(sim):
    async with World(sim, (StatefulSetController,)) as world:
        await world.client.create(STATEFUL_SETS, workload("StatefulSet", "broken", replicas=2, revisionHistoryLimit=0))
        await world.run_for(2)
        (first,) = (await world.client.list(CONTROLLER_REVISIONS, "default")).items
        decided(sim, STATEFUL, "statefulset.create-pod", pod="web-0")
        record = deciding(sim, STATEFUL, "statefulset.ordered-ready", existing=1, replicas=2)
        assert record.decision.waits_for == ("Pod default/web-0",)
        await change(world, STATEFUL_SETS, "nginx:1")
        deciding(sim, STATEFUL, "statefulset.broken-pod-blocks-update", pod="web-0")
        await world.client.delete(PODS, "web-0", "default")
        await world.run_for(3)
        decided(sim, STATEFUL, "statefulset.pod-terminating", pod="web-0")
        deciding(sim, STATEFUL, "statefulset.in-sync", replicas=2)
        deciding(sim, first, "controller-revision.history-limit", revision=1, limit=0)
        await change(world, STATEFUL_SETS, replicas=1)
        deciding(sim, "Pod default/web-1", "statefulset.scale-down", replicas=1)
        await change(world, STATEFUL_SETS, replicas=2, minReadySeconds=60)
        assert deciding(sim, STATEFUL, "statefulset.min-ready-seconds", pod="web-0").decision.wait_seconds == 54
        await world.nodes.write(world.all(PODS)[0], {"phase": "Failed"})
        await world.run_for(2)
        decided(sim, STATEFUL, "statefulset.replace-terminated", phase="Failed")
        await start_deleting(world, STATEFUL_SETS)
        deciding(sim, STATEFUL, "statefulset.being-deleted")


async def test_the_update_strategy_of_a_stateful_set_holds_pods_back(sim):
    async with World(sim, (StatefulSetController,)) as world:
        manifest = workload("StatefulSet", podManagementPolicy="Parallel", updateStrategy={"type": "OnDelete"})
        await world.client.create(STATEFUL_SETS, manifest)
        await world.run_for(2)
        decided(sim, STATEFUL, "statefulset.unavailable", unavailable=3)
        await change(world, STATEFUL_SETS, "nginx:2")
        deciding(sim, STATEFUL, "statefulset.on-delete", outdated=3)
        await change(world, STATEFUL_SETS, updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"partition": 2}})
        decided(sim, "Pod default/web-2", "statefulset.update-pod")
        deciding(sim, STATEFUL, "statefulset.partition", outdated=2, partition=2, first_updated=2)
        await change(world, STATEFUL_SETS, "broken", updateStrategy={"rollingUpdate": {"partition": 0}})
        deciding(sim, STATEFUL, "statefulset.update-waits", pod="web-2", outdated=2)


async def test_a_stateful_set_applies_its_pvc_retention_policy(sim):
    async with World(sim, (StatefulSetController,)) as world:
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        manifest = workload(
            "StatefulSet",
            replicas=1,
            volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": claim}],
            persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"},
        )
        await world.client.create(STATEFUL_SETS, manifest)
        await world.run_for(2)
        deciding(sim, PVC, "statefulset.pvc.created", pod="web-0")
        await change(world, STATEFUL_SETS, replicas=0)
        deciding(sim, PVC, "statefulset.pvc.retention", when_scaled="Delete", deleted_with="Pod web-0")
        await change(world, STATEFUL_SETS, replicas=1)
        deciding(sim, STATEFUL, "statefulset.stale-pvc", pod="web-0")


async def test_a_daemon_set_names_the_reason_for_each_excluded_node(sim):
    async with World(sim, (DaemonSetController,)) as world:
        await add_nodes(world)
        await world.client.create(DAEMON_SETS, workload("DaemonSet"))
        await world.run_for(2)
        decided(sim, DAEMON, "daemonset.sync-nodes", create=2, delete=0)
        decided(sim, DAEMON, "daemonset.unavailable", unavailable=2)
        deciding(sim, DAEMON, "daemonset.nodes.all-eligible", nodes=2)
        (pod,) = [pod for pod in world.all(PODS) if pod.object["spec"]["nodeName"] == "node-2"]
        taint = {"key": "gpu", "value": "yes", "effect": "NoExecute"}
        await world.client.merge_patch(NODES, "node-2", {"spec": {"taints": [taint]}})
        await world.run_for(2)
        deciding(sim, pod, "daemonset.pod.node-ineligible", reason="untolerated taint gpu=yes:NoExecute")
        deciding(
            sim, DAEMON, "daemonset.nodes.some-excluded", excluded=["node-2 (untolerated taint gpu=yes:NoExecute)"]
        )
        deciding(sim, DAEMON, "daemonset.in-sync", eligible=1)
        await change(world, DAEMON_SETS, template={"spec": {"nodeSelector": {"disk": "ssd"}}})
        excluded = ["node-1 and node-2 (nodeSelector requires the label disk=ssd)"]
        deciding(sim, DAEMON, "daemonset.nodes.none-eligible", excluded=excluded)
        await start_deleting(world, DAEMON_SETS)
        deciding(sim, DAEMON, "daemonset.being-deleted")


async def test_a_daemon_set_rollout_stops_at_its_limit(sim):
    async with World(sim, (DaemonSetController,)) as world:
        await add_nodes(world)
        await world.client.create(DAEMON_SETS, workload("DaemonSet", updateStrategy={"type": "OnDelete"}))
        await world.run_for(2)
        old = world.all(PODS)
        await change(world, DAEMON_SETS, "broken")
        deciding(sim, DAEMON, "daemonset.on-delete", outdated=2)
        await change(world, DAEMON_SETS, updateStrategy={"type": "RollingUpdate"})
        decided(sim, DAEMON, "daemonset.rolling-update", delete=1, limit=1, used=0)
        record = deciding(
            sim, DAEMON, "daemonset.rolling-update-waits", limit_field="maxUnavailable", used=1, outdated=1
        )
        new = world.all(PODS)[1]
        assert record.decision.waits_for == (f"Pod {new.key}",)
        (replaced,) = [pod for pod in old if pod.name != world.all(PODS)[0].name]
        deciding(sim, replaced, "daemonset.pod.outdated", owner="web")


async def test_a_daemon_set_deletes_duplicates_and_backs_off_from_failed_pods(sim):
    async with World(sim, (DaemonSetController,)) as world:
        await add_nodes(world, ("node-1",))
        await world.client.create(DAEMON_SETS, workload("DaemonSet"))
        await world.run_for(2)
        (pod,) = world.all(PODS)
        twin = {"metadata": {"name": "twin", "labels": {"app": "web"}}, "spec": pod.object["spec"]}
        await world.client.create(PODS, twin, "default")
        await world.run_for(1)
        deciding(sim, "Pod default/twin", "daemonset.pod.duplicate", node="node-1")
        for _ in range(2):
            await world.nodes.write(world.active()[0], {"phase": "Failed"})
            await world.run_for(0.45)
        deciding(sim, pod, "daemonset.pod.terminated", phase="Failed")
        record = deciding(sim, DAEMON, "daemonset.back-off", failed=1)
        await world.run_for(record.until_ns / 1e9 - sim.clock.now() + 0.1)
        assert sim.decisions.latest(*record.slot).rule is not record.rule


def job():
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]}}
    return {"kind": "Job", "metadata": {"name": "web", "namespace": "default"}, "spec": {"template": template}}


@pytest.mark.parametrize(
    ("controller", "resource", "rule"),
    [
        (StatefulSetController, STATEFUL_SETS, "statefulset.request-failed"),
        (DaemonSetController, DAEMON_SETS, "daemonset.request-failed"),
        (JobController, JOBS, "job.request-failed"),
    ],
)
async def test_a_refused_pod_is_reported_with_the_error(sim, controller, resource, rule):
    async with World(sim, (controller,)) as world:
        await add_nodes(world)
        world.refuse(ForbiddenError("exceeded quota"), "create", PODS)
        created = await world.client.create(resource, job() if resource is JOBS else workload(resource.kind))
        await world.run_for(2)
        deciding(sim, created, rule, error="exceeded quota")
        deciding(sim, created, "workqueue.back-off")


@pytest.mark.parametrize(
    ("controller", "resource", "rule"),
    [
        (ReplicaSetController, REPLICA_SETS, "replicaset.expectations"),
        (DaemonSetController, DAEMON_SETS, "daemonset.expectations"),
        (JobController, JOBS, "job.expectations"),
    ],
)
async def test_a_controller_waits_for_pod_events_that_it_has_missed(sim, monkeypatch, controller, resource, rule):
    monkeypatch.setattr(Expectations, "creation_observed", lambda *_: None)
    async with World(sim, (controller,)) as world:
        await add_nodes(world)
        created = await world.client.create(resource, job() if resource is JOBS else workload(resource.kind))
        await world.run_for(3)
        deciding(sim, created, rule, pending=len(world.all(PODS)))
