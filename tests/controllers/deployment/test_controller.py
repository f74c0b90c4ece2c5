"""Deployments against a real API server, with the messages and numbers of the recordings."""

from collections.abc import Callable
from functools import partial
from typing import Any

from kubesim.api.errors import ForbiddenError
from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.api.stored import Object
from kubesim.client.events import EventRecorder
from kubesim.controllers.deployment.new_replica_set import sync_new_replica_set
from kubesim.controllers.deployment.revision import compute_hash
from kubesim.controllers.deployment.rollout import Rollout
from kubesim.sim import Simulation

Make = Callable[..., Object]
REVISION = "deployment.kubernetes.io/revision"


async def test_a_new_deployment_gets_a_replica_set_conditions_and_a_status(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    """The conditions are those of golden/deployment-of-3."""
    async with make_world(sim) as world:
        created = await world.client.create(DEPLOYMENTS, make_deployment(3))
        await world.run_for(1)
        hash_ = compute_hash(created.object["spec"]["template"], None)
        (replica_set,) = world.all(REPLICA_SETS)
        assert replica_set.name == f"web-{hash_}"
        assert replica_set.object["metadata"]["labels"] == {"app": "web", "pod-template-hash": hash_}
        assert replica_set.object["metadata"]["annotations"] == {
            "deployment.kubernetes.io/desired-replicas": "3",
            "deployment.kubernetes.io/max-replicas": "4",
            REVISION: "1",
        }
        assert world.events("ScalingReplicaSet") == [f"Scaled up replica set web-{hash_} from 0 to 3"]
        assert world.story("web", "Progressing") == [
            "True/NewReplicaSetCreated", "True/ReplicaSetUpdated", "True/NewReplicaSetAvailable",
        ]  # fmt: skip
        assert world.story("web", "Available") == ["False/MinimumReplicasUnavailable", "True/MinimumReplicasAvailable"]
        deployment = world.one(DEPLOYMENTS, "web")
        assert deployment["metadata"]["annotations"] == {REVISION: "1"}
        assert deployment["metadata"]["generation"] == 1
        status = {name: value for name, value in deployment["status"].items() if name != "conditions"}
        assert status == {
            "observedGeneration": 1, "replicas": 3, "updatedReplicas": 3, "readyReplicas": 3, "availableReplicas": 3,
            "terminatingReplicas": 0,
        }  # fmt: skip


async def test_a_taken_name_counts_as_a_hash_collision(sim: Simulation, make_world: Any, make_deployment: Make) -> None:
    async with make_world(sim) as world:
        paused = await world.client.create(DEPLOYMENTS, make_deployment(1, paused=True))
        hash_ = compute_hash(paused.object["spec"]["template"], None)
        stranger = make_deployment(0, "other", selector={"matchLabels": {"app": "db"}})
        template = with_fields(stranger["spec"]["template"], {"labels": {"app": "db"}}, "metadata")
        stranger = with_fields(
            with_fields(stranger, {"name": f"web-{hash_}"}, "metadata"), {"template": template}, "spec"
        )
        await world.client.create(REPLICA_SETS, {**stranger, "kind": "ReplicaSet"})
        await world.change(paused=None)
        await world.run_for(2)
        assert world.one(DEPLOYMENTS, "web")["status"]["collisionCount"] == 1
        names = [stored.name for stored in world.all(REPLICA_SETS)]
        assert len(names) == 2
        assert f"web-{compute_hash(paused.object['spec']['template'], 1)}" in names


async def test_a_matching_orphaned_replica_set_is_adopted_and_reused(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    async with make_world(sim) as world:
        await world.client.create(DEPLOYMENTS, make_deployment(2))
        await world.run_for(1)
        await world.client.delete(DEPLOYMENTS, "web", "default", propagation_policy="Background")
        (left,) = world.all(REPLICA_SETS)
        await world.client.merge_patch(REPLICA_SETS, left.name, {"metadata": {"ownerReferences": None}}, "default")
        pods = [pod.uid for pod in world.all(PODS)]
        await world.run_for(0.1)
        world.seen.clear()
        await world.client.create(DEPLOYMENTS, make_deployment(2))
        await world.run_for(1)
        assert [pod.uid for pod in world.all(PODS)] == pods
        assert [stored.uid for stored in world.all(REPLICA_SETS)] == [left.uid]
        assert world.story("web", "Progressing")[0] == "True/FoundNewReplicaSet"


async def test_min_ready_seconds_reaches_the_replica_set_without_a_new_rollout(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    async with make_world(sim) as world:
        await world.client.create(DEPLOYMENTS, make_deployment(1))
        await world.run_for(1)
        await world.change(minReadySeconds=5)
        await world.run_for(1)
        assert [stored.object["spec"]["minReadySeconds"] for stored in world.all(REPLICA_SETS)] == [5]
        assert world.revisions() == {"nginx:1": "1"}


async def test_a_replica_set_missing_from_the_cache_is_reused_and_not_duplicated(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    """The name comes from the template hash, so creation is idempotent."""
    async with make_world(sim) as world:
        await world.client.create(DEPLOYMENTS, make_deployment(2))
        await world.run_for(1)
        deployment = await world.client.get(DEPLOYMENTS, "web", "default")
        blind = Rollout(
            world.client,
            partial(sim.decisions.record, "test"),
            EventRecorder(sim, world.client, "test"),
            sim.clock,
            deployment,
            (),
        )
        assert blind.new is None
        await sync_new_replica_set(blind, create=True)
        assert blind.new is not None
        assert [stored.uid for stored in world.all(REPLICA_SETS)] == [blind.new.uid]
        assert "collisionCount" not in world.one(DEPLOYMENTS, "web")["status"]


async def test_a_failed_replica_set_creation_sets_progressing_to_false(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    async with make_world(sim) as world:
        world.refuse(ForbiddenError("no sets today"), "create", REPLICA_SETS)
        created = await world.client.create(DEPLOYMENTS, make_deployment(1))
        await world.run_for(1)
        name = f"web-{compute_hash(created.object['spec']['template'], None)}"
        (condition,) = world.one(DEPLOYMENTS, "web")["status"]["conditions"]
        assert (condition["status"], condition["reason"]) == ("False", "ReplicaSetCreateError")
        assert condition["message"] == f'Failed to create new replica set "{name}": no sets today'
        assert condition["message"] in world.events("ReplicaSetCreateError")
        world.refuse(ForbiddenError(""), "create", PODS, times=0)
        await world.run_for(5)
        assert world.story("web", "Progressing")[-1] == "True/NewReplicaSetAvailable"


async def test_a_failed_pod_creation_sets_replica_failure_on_the_deployment(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    async with make_world(sim) as world:
        world.refuse(ForbiddenError("exceeded quota: q"), "create", PODS)
        await world.client.create(DEPLOYMENTS, make_deployment(2))
        await world.run_for(1)
        assert world.story("web", "ReplicaFailure") == ["True/FailedCreate"]
        world.refuse(ForbiddenError(""), "create", PODS, times=0)
        await world.run_for(5)
        types = {condition["type"] for condition in world.one(DEPLOYMENTS, "web")["status"]["conditions"]}
        assert types == {"Available", "Progressing"}


async def test_a_deployment_that_is_being_deleted_only_updates_its_status(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    """Foreground deletion relies on this."""
    async with make_world(sim) as world:
        held = make_deployment(2)
        held = {**held, "metadata": {**held["metadata"], "finalizers": ["example.com/hold"]}}
        await world.client.create(DEPLOYMENTS, held)
        await world.run_for(1)
        await world.client.delete(DEPLOYMENTS, "web", "default", propagation_policy="Background")
        await world.set_image("nginx:2")
        await world.run_for(1)
        assert world.sizes() == {"nginx:1": 2}
        deployment = world.one(DEPLOYMENTS, "web")
        assert deployment["status"]["observedGeneration"] == deployment["metadata"]["generation"]


async def test_annotations_of_the_deployment_are_copied_to_the_replica_set(
    sim: Simulation, make_world: Any, make_deployment: Make
) -> None:
    async with make_world(sim) as world:
        await world.client.create(DEPLOYMENTS, make_deployment(1))
        await world.run_for(1)
        cause = {"metadata": {"annotations": {"kubernetes.io/change-cause": "because"}}}
        await world.client.merge_patch(DEPLOYMENTS, "web", cause, "default")
        await world.run_for(1)
        (stored,) = world.all(REPLICA_SETS)
        assert stored.object["metadata"]["annotations"]["kubernetes.io/change-cause"] == "because"
        assert world.revisions() == {"nginx:1": "1"}
