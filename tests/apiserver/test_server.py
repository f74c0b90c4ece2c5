"""Requests through the whole API server, and the objects that exist when it starts."""

from typing import Any

import pytest

from kubesim.api import json_codec
from kubesim.api.errors import (
    BadRequestError,
    ForbiddenError,
    InvalidError,
    MethodNotSupportedError,
    NotFoundError,
    UnauthorizedError,
)
from kubesim.api.resources import (
    COMPONENT_STATUSES,
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    LEASES,
    NAMESPACES,
    PODS,
    PRIORITY_CLASSES,
    REPLICATION_CONTROLLERS,
    SERVICES,
)
from kubesim.api.wire import BearerToken, ClientCertificate
from kubesim.etcd import Member
from kubesim.etcd.messages import RangeRequest
from kubesim.sim import Simulation


async def test_a_new_cluster_has_the_system_namespaces_and_the_kubernetes_service(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        namespaces = await api.list(NAMESPACES)
        assert [item.name for item in namespaces.items] == ["default", "kube-node-lease", "kube-public", "kube-system"]
        service = await api.get(SERVICES, "kubernetes")
        assert service.object["spec"]["clusterIP"] == "10.96.0.1"
        assert service.object["spec"]["ports"] == [
            {"name": "https", "protocol": "TCP", "port": 443, "targetPort": 6443}
        ]
        assert (await api.get(ENDPOINT_SLICES, "kubernetes")).object["endpoints"][0]["conditions"] == {"ready": True}
        classes = {item.name: item.object["value"] for item in (await api.list(PRIORITY_CLASSES)).items}
        assert classes == {"system-cluster-critical": 2000000000, "system-node-critical": 2000001000}


async def test_a_restarted_server_finds_all_objects_in_etcd(sim: Simulation, boot: Any) -> None:
    etcd = Member(sim)
    async with boot(sim, etcd) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "v"}})
        before = await api.list(NAMESPACES)
    async with boot(sim, etcd) as api:
        assert (await api.get(CONFIG_MAPS, "a")).object["data"] == {"k": "v"}
        assert [item.revision for item in (await api.list(NAMESPACES)).items] == [
            item.revision for item in before.items
        ]


async def test_two_servers_on_one_etcd_see_each_others_writes(sim: Simulation, boot: Any, events_of: Any) -> None:
    etcd = Member(sim)
    async with boot(sim, etcd) as one, boot(sim, etcd, name="apiserver-2") as two:
        stream = await two.watch(CONFIG_MAPS, resource_version="0")
        made = await one.create(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "1"}})
        assert (await two.get(CONFIG_MAPS, "a")).object == made.object
        changed = await two.patch(CONFIG_MAPS, "a", {"data": {"k": "2"}})
        assert (await one.get(CONFIG_MAPS, "a")).revision == changed.revision
        # `one` still believes in its own revision, and finds out in the transaction.
        await one.patch(CONFIG_MAPS, "a", {"data": {"l": "3"}})
        assert (await two.get(CONFIG_MAPS, "a")).object["data"] == {"k": "2", "l": "3"}
        await one.delete(CONFIG_MAPS, "a")
        assert await events_of(stream) == [("ADDED", "a"), ("MODIFIED", "a"), ("MODIFIED", "a"), ("DELETED", "a")]


async def test_authentication_comes_before_authorization(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(UnauthorizedError):
            await api.list(PODS, credential=BearerToken("x"))
        with pytest.raises(ForbiddenError):
            await api.list(PODS, credential=ClientCertificate("joe"))


async def test_an_unserved_subresource_or_verb_is_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(NotFoundError, match=r"^the server could not find the requested resource$"):
            await api.get(CONFIG_MAPS, "a", subresource="status")
        with pytest.raises(
            MethodNotSupportedError, match=r"^the server does not allow this method on the requested resource$"
        ):
            await api.call("delete", PODS, "a", subresource="status")


async def test_the_trace_records_the_writer_and_causes_of_a_revision(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}}, causes=(3, "step 1"))
        origin = sim.trace.origins[made.revision]
        assert (origin.by, origin.causes, origin.time_ns) == ("test", (3, "step 1"), sim.clock.now_ns())
        default = await api.get(NAMESPACES, "default")
        assert sim.trace.origins[default.revision].by == "apiserver"


async def test_etcd_keeps_json_without_a_resource_version_under_upstreams_keys(sim: Simulation, boot: Any) -> None:
    """The resourceVersion is the etcd revision of the last write, so it is not stored."""
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        kv = (await api.etcd.range(RangeRequest(b"/registry/configmaps/default/a"))).kvs[0]
        assert kv.mod_revision == made.revision
        value = json_codec.loads(kv.value)
        assert "resourceVersion" not in value["metadata"]
        assert made.object["metadata"]["resourceVersion"] == str(made.revision)
        await api.node("n1")
        for key in (b"/registry/minions/n1", b"/registry/services/specs/default/kubernetes",
                    b"/registry/namespaces/default", b"/registry/priorityclasses/system-node-critical"):  # fmt: skip
            assert (await api.etcd.range(RangeRequest(key))).kvs, key


async def test_a_watcher_receives_the_same_stored_object_that_was_written(
    sim: Simulation, boot: Any, drained: Any
) -> None:
    async with boot(sim) as api:
        stream = await api.watch(LEASES, resource_version="0")
        made = await api.create(LEASES, {"metadata": {"name": "l"}, "spec": {"holderIdentity": "x"}})
        assert [event.stored for event in await drained(stream)] == [made]
        assert (await api.get(LEASES, "l")) is made
        assert (await api.list(LEASES)).items[0] is made


async def test_a_stopped_server_ends_its_watches(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        stream = await api.watch(PODS)
    assert list(await stream.next()) == []


async def test_namespaces_cannot_be_deleted_as_a_collection(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(MethodNotSupportedError):
            await api.call("deletecollection", NAMESPACES, label_selector="team=shop")


async def test_component_statuses_cannot_be_watched(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(MethodNotSupportedError, match='watch is not supported on resources of kind "components'):
            await api.watch(COMPONENT_STATUSES)


async def test_the_kind_of_a_body_that_is_not_stored_is_checked(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        body = {"kind": "Eviction", "metadata": {"name": "web"}}
        with pytest.raises(BadRequestError, match='no kind "Eviction" is registered for version "v1"'):
            await api.call("create", PODS, "web", {**body, "apiVersion": "v1"}, subresource="eviction")
        await api.call("create", PODS, "web", {**body, "apiVersion": "policy/v1beta1"}, subresource="eviction")


async def test_removed_labels_get_their_defaults_again(sim: Simulation, boot: Any) -> None:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
    removal = {"metadata": {"labels": None}}
    async with boot(sim) as api:
        await api.create(REPLICATION_CONTROLLERS, {"metadata": {"name": "web"}, "spec": {"template": template}})
        assert (await api.patch(REPLICATION_CONTROLLERS, "web", removal)).metadata.labels == {"app": "web"}
        namespace = await api.patch(NAMESPACES, "default", removal, subresource="status")
        assert namespace.metadata.labels == {"kubernetes.io/metadata.name": "default"}


async def test_a_status_patch_without_changes_reports_duplicate_fields(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        options = {"duplicate_fields": ("a",), "field_validation": "Strict"}
        with pytest.raises(InvalidError, match="strict decoding error"):
            await api.patch(NAMESPACES, "default", {"a": None}, subresource="status", **options)
