"""DELETE: immediately, after a grace period, or when the last finalizer is removed."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError, ConflictError, InvalidError, MethodNotSupportedError, NotFoundError
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, EVENTS, NAMESPACES, PODS, REPLICATION_CONTROLLERS
from kubesim.api.wire import DELETED, MODIFIED
from kubesim.apiserver.admission.plugin import AdmissionPlugin, Attributes, Target
from kubesim.sim import Simulation


async def test_an_object_without_finalizers_is_deleted_at_once(sim: Simulation, boot: Any, drained: Any) -> None:
    """The response is a Status with the UID. Watchers get the last state at the revision of the deletion."""
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "v"}})
        stream = await api.watch(CONFIG_MAPS, resource_version=str(made.revision))
        response = await api.delete(CONFIG_MAPS, "a")
        assert response.stored is None
        assert response.status == {
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success",
            "details": {"name": "a", "kind": "configmaps", "uid": made.uid},
        }  # fmt: skip
        (event,) = await drained(stream)
        assert event.type == DELETED
        assert event.stored.object["data"] == {"k": "v"}
        assert event.stored.revision > made.revision
        assert event.stored.object["metadata"]["resourceVersion"] == str(event.stored.revision)
        with pytest.raises(NotFoundError, match=r'^configmaps "a" not found$'):
            await api.get(CONFIG_MAPS, "a")
        with pytest.raises(NotFoundError):
            await api.delete(CONFIG_MAPS, "a")


async def test_a_bound_pod_is_terminating_until_the_kubelet_deletes_it(
    sim: Simulation, boot: Any, drained: Any
) -> None:
    async with boot(sim) as api:
        made = await api.pod(node="n1")
        stream = await api.watch(PODS, resource_version=str(made.revision))
        marked = (await api.delete(PODS, "web")).stored.object["metadata"]
        assert marked["deletionTimestamp"] == "2024-01-13T09:00:30Z"
        assert marked["deletionGracePeriodSeconds"] == 30
        assert marked["generation"] == 2
        with pytest.raises(ConflictError) as refusal:
            await api.delete(PODS, "web", {"gracePeriodSeconds": 0, "preconditions": {"uid": "other"}})
        assert str(refusal.value) == (
            f'Operation cannot be fulfilled on Pod "web": the UID in the precondition (other) does not match the UID '
            f"in record ({made.uid}). The object might have been deleted and then recreated"
        )
        response = await api.delete(PODS, "web", {"gracePeriodSeconds": 0, "preconditions": {"uid": made.uid}})
        assert response.stored.uid == made.uid  # What it was: most kinds answer with a Status.
        events = await drained(stream)
        assert [(e.type, e.stored.object["metadata"].get("deletionGracePeriodSeconds")) for e in events] == [
            (MODIFIED, 30),
            (MODIFIED, 0),
            (DELETED, 0),
        ]
        assert events[-1].stored.object["metadata"]["deletionTimestamp"] == "2024-01-13T09:00:00Z"
        assert events[-1].stored.object["metadata"]["generation"] == 2


async def test_a_second_delete_can_only_shorten_the_grace_period(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        first = (await api.delete(PODS, "web", {"gracePeriodSeconds": 20})).stored
        assert (await api.delete(PODS, "web")).stored is first
        assert (await api.delete(PODS, "web", {"gracePeriodSeconds": 25})).stored is first
        shorter = (await api.delete(PODS, "web", {"gracePeriodSeconds": 5})).stored.object["metadata"]
        assert shorter["deletionTimestamp"] == "2024-01-13T09:00:05Z"
        assert shorter["generation"] == 2
        at_once = (await api.delete(PODS, "web", {"gracePeriodSeconds": -3})).stored.object["metadata"]
        assert at_once["deletionGracePeriodSeconds"] == 1


async def test_an_unscheduled_or_finished_pod_has_no_grace_period(sim: Simulation, boot: Any, drained: Any) -> None:
    async with boot(sim) as api:
        await api.pod("pending")
        await api.pod("done", node="n1")
        done = await api.patch(PODS, "done", {"status": {"phase": "Succeeded"}}, subresource="status")
        stream = await api.watch(PODS, resource_version=str(done.revision))
        for name in ("pending", "done"):
            assert (await api.delete(PODS, name)).stored.name == name  # A Pod, where most kinds answer with a Status.
        assert [(e.type, e.stored.name, e.stored.object["metadata"]["deletionGracePeriodSeconds"])
                for e in await drained(stream)] == [
            (MODIFIED, "pending", 0), (DELETED, "pending", 0), (MODIFIED, "done", 0), (DELETED, "done", 0),
        ]  # fmt: skip


async def test_a_finalizer_blocks_deletion_until_it_is_removed(sim: Simulation, boot: Any, drained: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a", "finalizers": ["example.com/hold"]}})
        stream = await api.watch(CONFIG_MAPS, resource_version=str(made.revision))
        marked = (await api.delete(CONFIG_MAPS, "a")).stored
        assert marked.object["metadata"]["deletionGracePeriodSeconds"] == 0
        assert marked.object["metadata"]["deletionTimestamp"] == "2024-01-13T09:00:00Z"
        assert (await api.delete(CONFIG_MAPS, "a")).stored is marked
        await api.patch(CONFIG_MAPS, "a", {"metadata": {"finalizers": []}})
        assert [event.type for event in await drained(stream)] == [MODIFIED, DELETED]
        with pytest.raises(NotFoundError):
            await api.get(CONFIG_MAPS, "a")


async def test_a_pod_with_a_finalizer_survives_the_final_delete_of_the_kubelet(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        await api.patch(PODS, "web", {"metadata": {"finalizers": ["example.com/hold"]}})
        await api.delete(PODS, "web")
        kept = (await api.delete(PODS, "web", {"gracePeriodSeconds": 0})).stored
        assert kept.object["metadata"]["deletionGracePeriodSeconds"] == 0
        await api.patch(PODS, "web", {"metadata": {"finalizers": None}})
        with pytest.raises(NotFoundError):
            await api.get(PODS, "web")


async def test_removing_the_finalizer_during_the_grace_period_does_not_delete_a_pod(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        await api.patch(PODS, "web", {"metadata": {"finalizers": ["example.com/hold"]}})
        await api.delete(PODS, "web")
        changed = await api.patch(PODS, "web", {"metadata": {"finalizers": None}})
        assert changed.object["metadata"]["deletionGracePeriodSeconds"] == 30


@pytest.mark.parametrize(("policy", "finalizer"), [("Foreground", "foregroundDeletion"), ("Orphan", "orphan")])
async def test_a_propagation_policy_is_stored_as_a_finalizer(
    sim: Simulation, boot: Any, policy: str, finalizer: str
) -> None:
    async with boot(sim) as api:
        await api.deployment()
        kept = (await api.delete(DEPLOYMENTS, "web", {"propagationPolicy": policy})).stored.object["metadata"]
        assert kept["finalizers"] == [finalizer]
        assert kept["deletionGracePeriodSeconds"] == 0
        assert kept["generation"] == 2
        await api.patch(DEPLOYMENTS, "web", {"metadata": {"finalizers": []}})
        assert (await api.list(DEPLOYMENTS)).items == []


async def test_background_deletion_removes_the_owner_at_once(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for body in ({"propagationPolicy": "Background"}, {}):
            await api.deployment()
            assert (await api.delete(DEPLOYMENTS, "web", body)).stored is None


async def test_a_later_policy_replaces_the_earlier_one(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.deployment()
        await api.delete(DEPLOYMENTS, "web", {"propagationPolicy": "Orphan"})
        assert (await api.delete(DEPLOYMENTS, "web", {"propagationPolicy": "Background"})).stored is None


async def test_replication_controllers_orphan_their_pods_by_default(sim: Simulation, boot: Any) -> None:
    """The v1 API keeps its original default for backward compatibility."""
    async with boot(sim) as api:
        template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
        body = {"metadata": {"name": "r"}, "spec": {"selector": {"a": "b"}, "template": template}}
        await api.create(REPLICATION_CONTROLLERS, body)
        kept = (await api.delete(REPLICATION_CONTROLLERS, "r")).stored
        assert kept.object["metadata"]["finalizers"] == ["orphan"]


async def test_a_resource_version_can_be_a_precondition(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        await api.patch(CONFIG_MAPS, "a", {"data": {"k": "v"}})
        version = str(made.revision)
        with pytest.raises(ConflictError, match=r"the ResourceVersion in the precondition \(\d+\) does not match"):
            await api.delete(CONFIG_MAPS, "a", {"preconditions": {"resourceVersion": version}})


async def test_a_collection_is_deleted_by_selector(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for name, tier in (("a", "x"), ("b", "y"), ("c", "x")):
            await api.create(CONFIG_MAPS, {"metadata": {"name": name, "labels": {"tier": tier}}})
        response = await api.call("deletecollection", CONFIG_MAPS, label_selector="tier=x")
        assert [item.name for item in response.items] == ["a", "c"]
        assert [item.name for item in (await api.list(CONFIG_MAPS)).items] == ["b"]


async def test_namespaces_cannot_be_deleted_as_a_collection(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(MethodNotSupportedError, match="does not allow this method"):
            await api.call("deletecollection", NAMESPACES, label_selector="tier=x")


async def test_a_dry_run_deletes_nothing(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        assert (await api.delete(CONFIG_MAPS, "a", dry_run=True)).status["status"] == "Success"
        assert (await api.delete(CONFIG_MAPS, "a", {"dryRun": ["All"]})).status["status"] == "Success"
        await api.get(CONFIG_MAPS, "a")


async def test_invalid_delete_options_are_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(InvalidError) as refusal:
            await api.delete(CONFIG_MAPS, "a", {"propagationPolicy": "Sideways"})
        assert str(refusal.value) == (
            'DeleteOptions.meta.k8s.io "" is invalid: propagationPolicy: Unsupported value: "Sideways": '
            'supported values: "Foreground", "Background", "Orphan", "nil"'
        )
        with pytest.raises(BadRequestError, match="cannot be handled as a DeleteOptions"):
            await api.delete(CONFIG_MAPS, "a", {"gracePeriodSeconds": "soon"})


async def test_a_shorter_grace_period_counts_from_the_first_delete(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        await api.delete(PODS, "web")
        await asyncio.sleep(10)
        shortened = await api.delete(PODS, "web", {"gracePeriodSeconds": 15})
        await asyncio.sleep(5)
        assert shortened.stored.object["metadata"]["deletionTimestamp"] == sim.clock.timestamp()
        overdue = await api.delete(PODS, "web", {"gracePeriodSeconds": 5})
        assert overdue.stored.object["metadata"]["deletionGracePeriodSeconds"] == 1


async def test_an_eviction_and_a_repeated_delete_bypass_delete_admission(sim: Simulation, boot: Any) -> None:
    class DenyDeletes(AdmissionPlugin):
        name = "DenyDeletes"

        def handles(self, target: Target) -> bool:
            return True

        def validate_deletion(self, attributes: Attributes) -> None:
            raise BadRequestError("denied")

    async with boot(sim, plugins=[DenyDeletes]) as api:
        await api.pod(node="n1")
        await api.call("create", PODS, "web", {"metadata": {"name": "web"}}, subresource="eviction")
        await api.delete(PODS, "web")
        with pytest.raises(BadRequestError, match="denied"):
            await api.delete(PODS, "web", {"gracePeriodSeconds": 0})


async def test_delete_options_may_be_null_but_not_misspelt(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.deployment()
        with pytest.raises(InvalidError, match="dryRun: Unsupported value"):
            await api.delete(DEPLOYMENTS, "web", {"dryRun": ["all"]})
        with pytest.raises(ConflictError, match=r'fulfilled on Deployment\.apps "web"'):
            await api.delete(DEPLOYMENTS, "web", {"preconditions": {"uid": ""}})
        nulls = {"dryRun": None, "propagationPolicy": None, "preconditions": {"uid": None}}
        await api.delete(DEPLOYMENTS, "web", nulls)


async def test_an_event_does_not_wait_for_the_garbage_collector(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(EVENTS, {"metadata": {"name": "a"}})
        await api.delete(EVENTS, "a", {"propagationPolicy": "Foreground"})
        assert not (await api.list(EVENTS)).items


async def test_removing_the_last_finalizer_returns_the_object_without_it(sim: Simulation, boot: Any) -> None:
    """Otherwise `kubectl patch` prints "no change"."""
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a", "finalizers": ["example.com/f"]}})
        assert (await api.delete(CONFIG_MAPS, "a", {"orphanDependents": False})).code == 202
        patched = await api.patch(CONFIG_MAPS, "a", {"metadata": {"finalizers": None}})
        assert "finalizers" not in patched.object["metadata"]
