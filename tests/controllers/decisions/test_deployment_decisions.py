"""The decisions of the Deployment and ReplicaSet controllers."""

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.controllers.deployment.controller import DeploymentController
from kubesim.history.decision_text import describe_decision
from tests.controllers.workload_world import World, deployment, replica_set
from tests.decided import decided, deciding

WEB = "Deployment default/web"
SET = "ReplicaSet default/web"
HOLD = {"metadata": {"finalizers": ["example.com/hold"]}}


async def test_a_replica_set_adopts_a_stray_pod_and_deletes_it(sim):
    async with World(sim) as world:
        await world.client.create(REPLICA_SETS, replica_set(1))
        await world.run_for(5)
        (own,) = world.all(PODS)
        stray = {
            "metadata": {"name": "stray", "labels": {"app": "web"}},
            "spec": replica_set()["spec"]["template"]["spec"],
        }
        await world.client.create(PODS, stray, "default")
        await world.run_for(2)
        deciding(sim, "Pod default/stray", "ownership.adopted", owner="ReplicaSet web")
        assert sim.decisions.latest("Pod default/stray", "pod-ranking").values["kept"] == own.name
        decided(sim, SET, "replicaset.scale-down", desired=1, actual=2)
        await world.client.merge_patch(PODS, own.name, {"metadata": {"labels": {"app": "debug"}}}, "default")
        await world.run_for(2)
        deciding(sim, own, "ownership.released", owner="ReplicaSet web")
        decided(sim, SET, "replicaset.scale-up", desired=1, actual=0)
        deciding(sim, SET, "replicaset.in-sync", desired=1)


async def test_a_replica_set_waits_for_readiness_and_then_for_min_ready_seconds(sim):
    async with World(sim) as world:
        await world.client.create(REPLICA_SETS, replica_set(1, minReadySeconds=10))
        await world.run_for(0.1)
        record = deciding(sim, SET, "replicaset.availability.not-ready", ready=0, actual=1)
        assert record.decision.waits_for == (f"Pod {world.all(PODS)[0].key}",)
        await world.run_for(1)
        record = deciding(sim, SET, "replicaset.availability.min-ready-seconds", available=0, min_ready_seconds=10)
        await world.run_for(record.until_ns / 1e9 - sim.clock.now() + 0.1)
        deciding(sim, SET, "replicaset.availability.available")


async def test_a_replica_set_reports_a_refused_pod_and_its_own_deletion(sim):
    async with World(sim) as world:
        world.refuse(ForbiddenError("exceeded quota"), "create", PODS)
        await world.client.create(REPLICA_SETS, replica_set(1))
        await world.run_for(1)
        deciding(sim, SET, "replicaset.request-failed", desired=1, error="exceeded quota")
        await world.client.merge_patch(REPLICA_SETS, "web", HOLD, "default")
        await world.client.delete(REPLICA_SETS, "web", "default")
        await world.run_for(1)
        deciding(sim, SET, "replicaset.being-deleted")


async def test_a_stuck_rollout_names_its_limits_and_its_deadline(sim):
    async with World(sim) as world:
        await world.client.create(DEPLOYMENTS, deployment(8, progressDeadlineSeconds=60, revisionHistoryLimit=0))
        await world.run_for(2)
        decided(sim, WEB, "deployment.unavailable", new_available=0, replicas=8)
        deciding(sim, WEB, "deployment.complete", revision=1)
        (good,) = world.all(REPLICA_SETS)
        await world.set_image("broken")
        await world.run_for(5)
        broken = world.all(REPLICA_SETS)[1]
        deciding(sim, WEB, "deployment.revision.new", revision=2, after=2)
        decided(sim, WEB, "deployment.scale-down-old", before=8, after=6, available=8, available_min=6)
        decided(sim, WEB, "deployment.scale-up-new", before=2, after=4, total=8, total_max=10)
        deciding(sim, good, "deployment.replica-set.scaled", before=8, after=6)
        limits = {
            "total": 10,
            "total_max": 10,
            "max_surge": 2,
            "available": 6,
            "available_min": 6,
            "max_unavailable": 2,
        }
        record = deciding(sim, WEB, "deployment.rolling-update-waits", **limits)
        assert record.decision.waits_for == (f"ReplicaSet {broken.key}",)
        record = deciding(sim, WEB, "deployment.progress.deadline-running", deadline_seconds=60)
        await world.run_for(record.until_ns / 1e9 - sim.clock.now() + 0.1)
        deciding(sim, WEB, "deployment.progress.deadline-exceeded")
        await world.change(replicas=13)
        await world.run_for(2)
        decided(sim, WEB, "deployment.scale-proportionally", replica_set=good.name, before=6, after=10)
        await world.set_image("nginx:1")
        await world.run_for(5)
        deciding(sim, WEB, "deployment.revision.rollback", replica_set=good.name, previous=1, revision=3)
        decided(sim, WEB, "deployment.scale-down-unavailable", replica_set=broken.name)
        deciding(sim, broken, "deployment.history.limit", revision=2, limit=0)
        deciding(sim, WEB, "deployment.progress.deadline-inactive")
        deciding(sim, WEB, "deployment.complete", revision=3)


async def test_recreate_waits_for_the_old_pods(sim):
    async with World(sim) as world:
        await world.client.create(DEPLOYMENTS, deployment(1, strategy={"type": "Recreate"}))
        await world.run_for(2)
        (old,) = world.all(PODS)
        await world.set_image("nginx:2")
        await world.run_for(0.1)
        decided(sim, WEB, "deployment.recreate-scale-down", before=1, after=0)
        assert deciding(sim, WEB, "deployment.recreate-waits", old_pods=1).decision.waits_for == (f"Pod {old.key}",)
        deciding(sim, old, "pod-ranking.all", actual=1, desired=0)
        await world.run_for(2)
        deciding(sim, WEB, "deployment.complete", revision=2)


async def test_a_paused_deployment_scales_but_does_not_roll_out(sim):
    async with World(sim) as world:
        await world.client.create(DEPLOYMENTS, deployment(2))
        await world.run_for(2)
        await world.change(paused=True, replicas=1)
        await world.run_for(2)
        decided(sim, WEB, "deployment.scale", before=2, after=1)
        decided(sim, WEB, "deployment.surplus-pods", replicas=1)
        complete = deciding(sim, WEB, "deployment.complete", paused=True)
        assert "resume the Deployment" in describe_decision(complete).remedy
        await world.set_image("nginx:2")
        await world.run_for(1)
        deciding(sim, WEB, "deployment.paused")
        world.refuse(ForbiddenError("denied"), "create", REPLICA_SETS)
        await world.change(paused=None)
        await world.run_for(1)
        deciding(sim, WEB, "deployment.create-failed", error="denied")
        await world.client.merge_patch(DEPLOYMENTS, "web", HOLD, "default")
        await world.client.delete(DEPLOYMENTS, "web", "default")
        await world.run_for(1)
        deciding(sim, WEB, "deployment.being-deleted")


async def test_a_scaling_event_without_a_replica_set_to_resize_blocks_the_rollout(sim):
    async with World(sim, (DeploymentController,)) as world:
        await world.client.create(DEPLOYMENTS, deployment(2))
        await world.run_for(1)
        stale = {"metadata": {"annotations": {"deployment.kubernetes.io/desired-replicas": "5"}}}
        await world.client.merge_patch(REPLICA_SETS, world.all(REPLICA_SETS)[0].name, stale, "default")
        await world.run_for(1)
        await world.set_image("nginx:2")
        await world.run_for(1)
        deciding(sim, WEB, "deployment.scaling-unresolved", replicas=2)
        assert len(world.all(REPLICA_SETS)) == 1


async def test_a_paused_deployment_empties_old_sets_once_the_new_one_is_saturated(sim):
    async with World(sim) as world:
        await world.client.create(DEPLOYMENTS, deployment(1))
        await world.run_for(2)
        await world.set_image("nginx:2")
        await world.run_for(0.1)
        await world.change(paused=True)
        await world.run_for(2)
        decided(sim, WEB, "deployment.scale-saturated", before=1, after=0)
