"""PUT: optimistic concurrency, mutable fields, and what counts as a change."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ApiError, BadRequestError, ConflictError, ForbiddenError, InvalidError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CONFIG_MAPS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    EVENTS,
    LEASES,
    NAMESPACES,
    PODS,
    ROLE_BINDINGS,
    ROLES,
)
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, ClientCertificate
from kubesim.apiserver.admission.plugin import UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.etcd import Member
from kubesim.sim import Simulation

MODIFIED = "the object has been modified; please apply your changes to the latest version and try again"


async def test_an_update_with_a_stale_resource_version_is_a_conflict(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        read = await api.deployment()
        await api.update(DEPLOYMENTS, with_fields(read.object, {"replicas": 5}, "spec"))
        with pytest.raises(ConflictError) as refusal:
            await api.update(DEPLOYMENTS, with_fields(read.object, {"replicas": 1}, "spec"))
        assert str(refusal.value) == f'Operation cannot be fulfilled on deployments.apps "web": {MODIFIED}'
        assert refusal.value.status()["details"] == {"name": "web", "group": "apps", "kind": "deployments"}
        assert (await api.get(DEPLOYMENTS, "web")).object["spec"]["replicas"] == 5


async def test_without_a_resource_version_the_last_update_wins(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "1"}})
        await api.update(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "2"}})
        assert (await api.get(CONFIG_MAPS, "a")).object["data"] == {"k": "2"}
        await api.create(LEASES, {"metadata": {"name": "l"}, "spec": {"holderIdentity": "x"}})
        with pytest.raises(InvalidError) as refusal:
            await api.update(LEASES, {"metadata": {"name": "l"}, "spec": {"holderIdentity": "y"}})
        assert str(refusal.value) == (
            'leases.coordination.k8s.io "l" is invalid: metadata.resourceVersion: Invalid value: 0: '
            "must be specified for an update"
        )


async def test_a_no_op_update_is_not_written(sim: Simulation, boot: Any, events_of: Any) -> None:
    async with boot(sim) as api:
        made = await api.deployment()
        stream = await api.watch(DEPLOYMENTS, resource_version=str(made.revision))
        assert (await api.update(DEPLOYMENTS, made.object)) is made
        with_status = with_fields(made.object, {"replicas": 9}, "status")
        assert (await api.update(DEPLOYMENTS, with_status)) is made
        assert await events_of(stream) == []


async def test_the_generation_counts_spec_changes(sim: Simulation, boot: Any) -> None:
    """Status and labels do not count. For a Deployment, annotations do."""
    async with boot(sim) as api:
        one = await api.deployment()
        two = await api.update(DEPLOYMENTS, with_fields(one.object, {"replicas": 5}, "spec"))
        assert two.object["metadata"]["generation"] == 2
        three = await api.update(DEPLOYMENTS, with_fields(two.object, {"labels": {"a": "b"}}, "metadata"))
        assert three.object["metadata"]["generation"] == 2
        four = await api.update(DEPLOYMENTS, with_fields(three.object, {"annotations": {"a": "b"}}, "metadata"))
        assert four.object["metadata"]["generation"] == 3
        body = with_fields(with_fields(four.object, {"generation": 99}, "metadata"), {"replicas": 3}, "status")
        five = await api.update(DEPLOYMENTS, body, subresource="status")
        assert five.object["metadata"]["generation"] == 3


async def test_changing_the_endpoints_of_a_slice_increments_its_generation(sim: Simulation, boot: Any) -> None:
    """An EndpointSlice has no spec, so all its fields and its labels count. Annotations do not."""
    async with boot(sim) as api:
        one = await api.create(ENDPOINT_SLICES, {"metadata": {"name": "s"}, "addressType": "IPv4", "endpoints": []})
        two = await api.update(ENDPOINT_SLICES, {**one.object, "endpoints": [{"addresses": ["10.0.0.1"]}]})
        assert two.object["metadata"]["generation"] == 2
        noted = with_fields(two.object, {"annotations": {"a": "b"}}, "metadata")
        assert (await api.update(ENDPOINT_SLICES, noted)).object["metadata"]["generation"] == 2
        with pytest.raises(InvalidError, match=r"addressType: Invalid value: null: field is immutable$"):
            await api.patch(ENDPOINT_SLICES, "s", {"addressType": "IPv6"})


async def test_the_status_changes_only_through_the_status_subresource(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.deployment()
        both = with_fields(with_fields(made.object, {"replicas": 7}, "spec"), {"replicas": 7}, "status")
        changed = await api.update(DEPLOYMENTS, both, subresource="status")
        assert changed.object["spec"]["replicas"] == 3
        assert changed.object["status"] == {"replicas": 7}
        both = with_fields(with_fields(changed.object, {"replicas": 8}, "spec"), {"replicas": 8}, "status")
        changed = await api.update(DEPLOYMENTS, both)
        assert changed.object["spec"]["replicas"] == 8
        assert changed.object["status"] == {"replicas": 7}


async def test_an_update_keeps_the_metadata_that_the_server_sets(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        old = with_fields(made.object, {"creationTimestamp": "2000-01-01T00:00:00Z"}, "metadata")
        assert await api.update(CONFIG_MAPS, old) is made
        changed = await api.update(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "v"}})
        assert changed.uid == made.uid
        assert changed.object["metadata"]["creationTimestamp"] == made.object["metadata"]["creationTimestamp"]


async def test_an_update_with_another_uid_is_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(ConflictError) as refusal:
            await api.update(CONFIG_MAPS, {"metadata": {"name": "a", "uid": "other"}, "data": {"k": "v"}})
        assert str(refusal.value) == (
            'Operation cannot be fulfilled on configmaps "a": StorageError: invalid object, Code: 4, '
            "Key: /registry/configmaps/default/a, ResourceVersion: 0, AdditionalErrorMsg: "
            f"Precondition failed: UID in precondition: other, UID in object meta: {made.uid}"
        )


async def test_a_resource_version_must_be_a_number(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(ApiError) as refusal:
            await api.update(CONFIG_MAPS, {"metadata": {"name": "a", "resourceVersion": "abc"}})
        assert str(refusal.value) == 'strconv.ParseUint: parsing "abc": invalid syntax'


async def test_updating_a_missing_object_is_not_found(sim: Simulation, boot: Any) -> None:
    """Leases and Events are exceptions: a PUT creates them."""
    async with boot(sim) as api:
        with pytest.raises(NotFoundError, match=r'^configmaps "a" not found$'):
            await api.update(CONFIG_MAPS, {"metadata": {"name": "a"}})
        made = await api.call("update", LEASES, "l", {"metadata": {"name": "l"}, "spec": {"holderIdentity": "x"}})
        assert made.code == 201
        event = {"metadata": {"name": "e"}, "involvedObject": {"kind": "Pod"}, "reason": "Tested"}
        assert (await api.update(EVENTS, event)).object["reason"] == "Tested"


async def test_the_name_in_the_body_must_match_the_path(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(BadRequestError) as refusal:
            await api.call("update", CONFIG_MAPS, "a", {"metadata": {"name": "b"}})
        assert str(refusal.value) == "the name of the object (b) does not match the name on the URL (a)"


async def test_no_finalizer_can_be_added_to_a_terminating_object(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a", "finalizers": ["example.com/one"]}})
        await api.delete(CONFIG_MAPS, "a")
        both = ["example.com/one", "example.com/two"]
        with pytest.raises(InvalidError) as refusal:
            await api.patch(CONFIG_MAPS, "a", {"metadata": {"finalizers": both}})
        assert str(refusal.value) == (
            'ConfigMap "a" is invalid: metadata.finalizers: Forbidden: no new finalizers can be added if the object '
            'is being deleted, found new finalizers []string{"example.com/two"}'
        )
        noted = await api.patch(CONFIG_MAPS, "a", {"metadata": {"annotations": {"a": "b"}}})
        assert noted.object["metadata"]["annotations"] == {"a": "b"}


async def test_an_update_does_not_mutate_older_revisions(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        one = await api.deployment()
        before = one.encoded
        two = await api.update(DEPLOYMENTS, with_fields(one.object, {"replicas": 9}, "spec"))
        assert one.encoded == before
        assert two.object["spec"]["template"] is one.object["spec"]["template"]


async def test_a_write_is_rechecked_against_etcd_before_it_is_rejected(sim: Simulation, boot: Any) -> None:
    """The cached copy may be stale after a write through another API server."""
    etcd = Member(sim)
    async with boot(sim, etcd) as one, boot(sim, etcd, name="apiserver-2") as two:
        made = await one.pod()
        await one.bind("web", "n1")
        await two.delete(PODS, "web", {"gracePeriodSeconds": 0})
        again = await two.create(PODS, {"metadata": {"name": "web"}, "spec": {"containers": [
            {"name": "c", "image": "nginx"}]}})  # fmt: skip
        assert again.uid != made.uid
        # `one` believes in the old Pod, which is bound; yet the new one is not.
        await one.bind("web", "n2")
        assert (await two.get(PODS, "web")).object["spec"]["nodeName"] == "n2"


async def test_a_dry_run_update_returns_the_object_but_does_not_write(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.deployment()
        tried = await api.update(DEPLOYMENTS, with_fields(made.object, {"replicas": 9}, "spec"), dry_run=True)
        assert tried.object["spec"]["replicas"] == 9
        assert (await api.get(DEPLOYMENTS, "web")) is made


async def test_an_update_or_apply_that_creates_needs_the_verb_create(sim: Simulation, boot: Any) -> None:
    lease = {"apiVersion": LEASES.api_version, "kind": "Lease", "metadata": {"name": "a"}}
    rule = {"apiGroups": ["*"], "resources": ["leases"], "verbs": ["update", "patch"]}
    binding = {"roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "bob"}]}
    bob = ClientCertificate("bob", ())
    async with boot(sim) as api:
        await api.create(ROLES, {"metadata": {"name": "r"}, "rules": [rule]})
        await api.create(ROLE_BINDINGS, {"metadata": {"name": "r"}, **binding})
        await asyncio.sleep(1)
        with pytest.raises(ForbiddenError, match='User "bob" cannot create resource "leases"'):
            await api.update(LEASES, lease, credential=bob)
        with pytest.raises(ForbiddenError, match='User "bob" cannot create resource "leases"'):
            await api.patch(LEASES, "a", lease, APPLY_PATCH, field_manager="m", credential=bob)
        await api.create(LEASES, lease)
        await api.patch(LEASES, "a", lease, APPLY_PATCH, field_manager="m", credential=bob)


async def test_an_update_recreates_a_deleted_lease_only_without_its_uid(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        lease = await api.create(LEASES, {"metadata": {"name": "a"}})
        await api.delete(LEASES, "a")
        with pytest.raises(ConflictError, match=r"Key: /registry/leases/default/a, .* UID in object meta: $"):
            await api.update(LEASES, lease.object)
        assert (await api.update(LEASES, with_fields(lease.object, {"uid": None}, "metadata"))).uid != lease.uid


async def test_a_server_with_a_stale_cache_loses_no_write(sim: Simulation, boot: Any) -> None:
    config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": "1"}}
    async with boot(sim) as api:
        cached = api.server.registries["", "configmaps"].storage.latest
        stale = await api.create(CONFIG_MAPS, config)
        await api.patch(CONFIG_MAPS, "a", {"data": {"k": "2"}})
        cached[stale.key] = stale
        await api.patch(CONFIG_MAPS, "a", {"data": {"k": "1"}})
        assert (await api.get(CONFIG_MAPS, "a")).object["data"] == {"k": "1"}
        await api.delete(CONFIG_MAPS, "a")
        cached[stale.key] = stale
        assert (await api.patch(CONFIG_MAPS, "a", config, APPLY_PATCH, field_manager="m")).uid != stale.uid


class SlowLabeler(AdmissionPlugin):
    """Copies an annotation to a label, tries to set the generation, and takes time like a webhook."""

    name = "SlowLabeler"

    def handles(self, target: Target) -> bool:
        return target.operation == UPDATE

    def mutate(self, attributes: Attributes) -> Object:
        labels = attributes.obj["metadata"].get("annotations")
        return with_fields(attributes.obj, {"labels": labels, "generation": 9}, "metadata")

    async def reserve(self, attributes: Attributes) -> None:
        await asyncio.sleep(0.01)


async def test_concurrent_patches_do_not_conflict(sim: Simulation, boot: Any) -> None:
    async with boot(sim, plugins=[SlowLabeler]) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        await asyncio.gather(*(api.patch(CONFIG_MAPS, "a", {"data": {key: "1"}}) for key in "abcdefgh"))
        assert len((await api.get(CONFIG_MAPS, "a")).object["data"]) == 8


async def test_the_metadata_that_admission_sets_is_checked(sim: Simulation, boot: Any) -> None:
    async with boot(sim, plugins=[SlowLabeler]) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a", "annotations": {"k": "not a label"}}})
        with pytest.raises(InvalidError, match=r"metadata\.labels"):
            await api.patch(CONFIG_MAPS, "a", {"data": {"k": "1"}})
        patched = await api.patch(CONFIG_MAPS, "a", {"metadata": {"annotations": {"k": "v"}}})
        assert "generation" not in patched.object["metadata"]


async def test_finalizing_a_namespace_runs_admission(sim: Simulation, boot: Any) -> None:
    async with boot(sim, plugins=[SlowLabeler]) as api:
        created = await api.create(NAMESPACES, {"metadata": {"name": "a", "annotations": {"k": "v"}}})
        finalized = await api.update(NAMESPACES, created.object, subresource="finalize")
        assert finalized.object["metadata"]["labels"]["k"] == "v"


async def test_admission_cannot_change_other_fields_through_a_resize(sim: Simulation, boot: Any) -> None:
    async with boot(sim, plugins=[SlowLabeler]) as api:
        await api.pod()
        assert (await api.patch(PODS, "web", {}, subresource="resize")).object["metadata"]["generation"] == 1
