"""Custom resources, from creating their CRD to deleting it."""

import asyncio
from typing import Any

import pytest

from kubesim.api.conditions import condition
from kubesim.api.errors import (
    AlreadyExistsError,
    BadRequestError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    UnsupportedMediaTypeError,
)
from kubesim.api.extension import endpoint_of
from kubesim.api.resources import (
    API_SERVICES,
    CUSTOM_RESOURCE_DEFINITIONS,
    ENDPOINT_SLICES,
    LEASES,
    SERVICES,
    VALIDATING_WEBHOOKS,
)
from kubesim.api.wire import JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.apiserver.crd.publishing import definitions_of
from kubesim.apiserver.crd.version import versions_of
from kubesim.sim import Simulation
from tests.apiserver.admission import test_webhooks as webhooks
from tests.apiserver.crd.recorded import recorded_requests, replay


async def test_a_crd_is_established_at_once_and_then_its_kind_is_served(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, definitions.make(), namespace="")
        began = sim.clock.now()
        await asyncio.sleep(0.000_001)
        assert sim.clock.now() - began < 0.000_01
        assert api.server.catalogue.find("example.com/v1", "vases") is not None
        found = (await api.get(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", namespace="")).object
        assert condition(found, "NamesAccepted")["reason"] == "NoConflicts"
        assert condition(found, "Established")["reason"] == "InitialNamesAccepted"
        assert found["status"]["acceptedNames"] == {
            "plural": "vases", "singular": "vase", "kind": "Vase", "listKind": "VaseList",
        }  # fmt: skip
        assert found["status"]["storedVersions"] == ["v1"]


async def test_custom_objects_are_defaulted_pruned_and_have_a_generation(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        response = await api.call("create", row, body=definitions.vase(bogus=1))
        assert response.stored.object["spec"] == {"size": 3, "color": "red", "replicas": 1}
        assert response.warnings == ('unknown field "spec.bogus"',)
        changed = await api.patch(row, "one", {"spec": {"size": 4}, "status": {"replicas": 9}})
        assert changed.object["metadata"]["generation"] == 2
        assert "status" not in changed.object
        status = await api.patch(row, "one", {"status": {"replicas": 2}, "spec": {"size": 9}}, subresource="status")
        assert (status.object["spec"]["size"], status.object["status"]) == (4, {"replicas": 2})
        assert status.object["metadata"]["generation"] == 2


async def test_strict_validation_rejects_unknown_fields_and_errors_name_invalid_values(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        with pytest.raises(BadRequestError, match=r'strict decoding error: unknown field "spec.bogus"'):
            await api.create(row, definitions.vase(bogus=1), field_validation="Strict")
        with pytest.raises(InvalidError) as refusal:
            await api.create(row, definitions.vase(size="big", color="pink"))
        assert refusal.value.message == (
            'Vase.example.com "one" is invalid: [spec.size: Invalid value: "string": spec.size in body must be of type '
            'integer: "string", spec.color: Unsupported value: "pink": supported values: "red", "green", "blue"]'
        )
        with pytest.raises(BadRequestError, match="does not match the expected API version"):
            await api.create(row, definitions.vase(api_version="example.com/v2"))


async def test_ratcheting_tolerates_unchanged_invalid_values(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase(size=9))
        stricter = {"spec": {"versions": [definitions.make(spec={
            "type": "object", "properties": {"size": {"type": "integer", "maximum": 5}, "color": {"type": "string"}},
        })["spec"]["versions"][0]]}}  # fmt: skip
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", stricter, namespace="")
        await asyncio.sleep(0.01)
        changed = await api.patch(row, "one", {"spec": {"color": "any"}})
        assert changed.object["spec"]["color"] == "any"
        with pytest.raises(InvalidError, match="should be less than or equal to 5"):
            await api.patch(row, "one", {"spec": {"size": 8}})


async def test_custom_objects_do_not_support_strategic_merge_patch(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase())
        with pytest.raises(UnsupportedMediaTypeError, match=r"merge-patch\+json, application/apply-patch\+yaml$"):
            await api.call("patch", row, "one", {}, patch_type=STRATEGIC_MERGE_PATCH)
        replace = [{"op": "replace", "path": "/spec/size", "value": 5}]
        response = await api.call("patch", row, "one", replace, patch_type=JSON_PATCH)
        assert response.stored.object["spec"]["size"] == 5


async def test_the_scale_subresource_uses_the_paths_from_the_crd(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase())
        response = await api.call(
            "patch", row, "one", {"spec": {"replicas": 4}}, patch_type=MERGE_PATCH, subresource="scale"
        )
        scale = response.stored.object
        assert (scale["apiVersion"], scale["kind"], scale["spec"]) == ("autoscaling/v1", "Scale", {"replicas": 4})
        assert (await api.get(row, "one")).object["spec"]["replicas"] == 4
        with pytest.raises(InvalidError, match="should be a non-negative integer"):
            await api.call("patch", row, "one", {"spec": {"replicas": -1}}, patch_type=MERGE_PATCH, subresource="scale")


async def test_a_second_crd_with_the_same_kind_waits_until_the_first_is_deleted(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        await definitions.define(api)
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, definitions.make("urns"), namespace="")
        await asyncio.sleep(0.01)
        found = (await api.get(CUSTOM_RESOURCE_DEFINITIONS, "urns.example.com", namespace="")).object
        accepted = condition(found, "NamesAccepted")
        assert (accepted["status"], accepted["reason"]) == ("False", "ListKindConflict")
        assert condition(found, "Established")["reason"] == "NotAccepted"
        assert api.server.catalogue.find("example.com/v1", "urns") is None


async def test_deleting_a_crd_deletes_its_objects_first(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        held = definitions.vase()
        held["metadata"]["finalizers"] = ["example.com/hold"]
        await api.create(row, held)
        await api.create(row, definitions.vase("two"))
        await api.delete(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", namespace="")
        await asyncio.sleep(1)
        found = (await api.get(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", namespace="")).object
        assert condition(found, "Terminating")["reason"] == "InstanceDeletionInProgress"
        with pytest.raises(ForbiddenError, match="while custom resource definition is terminating"):
            await api.create(row, definitions.vase("three"))
        assert [stored.name for stored in (await api.list(row)).items] == ["one"]
        await api.patch(row, "one", {"metadata": {"finalizers": None}})
        await asyncio.sleep(6)
        with pytest.raises(NotFoundError):
            await api.get(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", namespace="")
        with pytest.raises(NotFoundError):
            await api.list(row)


async def test_another_api_server_on_the_same_etcd_serves_the_crd(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        early = boot(sim, api.etcd)
        async with early:
            row = await definitions.define(api)
            await api.create(row, definitions.vase())
            assert (await early.get(row, "one")).object["spec"]["size"] == 3
        async with boot(sim, api.etcd) as late:
            assert (await late.get(row, "one")).object["spec"]["size"] == 3
            with pytest.raises(AlreadyExistsError):
                await late.create(row, definitions.vase())


async def test_an_object_can_be_read_in_every_version_and_is_stored_in_one(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        obj = definitions.make()
        v1 = obj["spec"]["versions"][0]
        loose = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        obj["spec"]["versions"] = [v1, {"name": "v1beta1", "served": True, "storage": False, "schema": loose}]
        row = await definitions.define(api, obj)
        assert (row.version, row.stored_as) == ("v1", "example.com/v1")
        beta = api.server.catalogue.find("example.com/v1beta1", "vases")
        made = await api.create(beta, definitions.vase(api_version="example.com/v1beta1", size=99, more=True))
        assert made.object["apiVersion"] == "example.com/v1beta1"
        stored = api.server.latest(row, "one", "default").object
        assert (stored["apiVersion"], stored["spec"]) == ("example.com/v1", {"size": 99})
        unserved = {"spec": {"versions": [v1, {**obj["spec"]["versions"][1], "served": False}]}}
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", unserved, namespace="")
        await asyncio.sleep(0.01)
        with pytest.raises(NotFoundError):
            await api.get(beta, "one")


async def test_rules_are_checked_and_transition_rules_compare_with_the_old_object(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    spec = {
        "type": "object",
        "properties": {"size": {"type": "integer"}, "color": {"type": "string"}},
        "x-kubernetes-validations": [
            {"rule": "self.size < 10", "message": "too big"},
            {
                "rule": "self.size >= oldSelf.size",
                "messageExpression": "'may not shrink below %d'.format([oldSelf.size])",
            },
        ],
    }
    async with boot(sim) as api:
        row = await definitions.define(api, definitions.make(spec=spec))
        with pytest.raises(InvalidError, match=r'"one" is invalid: spec: Invalid value: too big$'):
            await api.create(row, definitions.vase(size=10))
        await api.create(row, definitions.vase(size=5))
        with pytest.raises(InvalidError, match=r"spec: Invalid value: may not shrink below 5$"):
            await api.patch(row, "one", {"spec": {"size": 4}})
        with pytest.raises(InvalidError, match="some validation rules were not checked"):
            await api.create(row, definitions.vase("two", size="x"))
        wrong = definitions.make(
            "pots", "Pot", spec={**spec, "x-kubernetes-validations": [{"rule": "self.nosuch == 1"}]}
        )
        with pytest.raises(InvalidError, match=r"compilation failed: ERROR: <input>:1:5: undefined field 'nosuch'"):
            await api.create(CUSTOM_RESOURCE_DEFINITIONS, wrong, namespace="")


async def test_patterns_use_go_regexp_syntax(sim: Simulation, boot: Any, definitions: Any) -> None:
    """Flags may appear anywhere, as in the CRDs of prometheus-operator and the Gateway API."""
    host = {"rule": "self.matches('^(?i)[a-z]+$')", "message": "letters only"}
    spec = {
        "type": "object",
        "properties": {
            "level": {"type": "string", "pattern": "^(?i)(low|high)$"},
            "host": {"type": "string", "maxLength": 50, "x-kubernetes-validations": [host]},
        },
    }
    async with boot(sim) as api:
        row = await definitions.define(api, definitions.make(spec=spec))
        await api.create(row, definitions.vase(level="HIGH", host="ABC"))
        with pytest.raises(InvalidError, match=r"spec.level in body should match '\^\(\?i\)\(low\|high\)\$'$"):
            await api.create(row, definitions.vase("two", level="x"))
        with pytest.raises(InvalidError, match=r'spec.host: Invalid value: "a1": letters only$'):
            await api.create(row, definitions.vase("two", host="a1"))
        spec["properties"]["level"]["pattern"] = "a(?=b)"
        refused = definitions.make("bowls", "Bowl", spec)
        with pytest.raises(
            InvalidError, match=r"isn't: error parsing regexp: invalid or unsupported Perl syntax: `\(\?=`"
        ):
            await api.create(CUSTOM_RESOURCE_DEFINITIONS, refused, namespace="")


async def test_a_crd_condition_without_a_type_does_not_break_serving(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        patch = {"status": {"conditions": [{"message": "patched"}]}}
        name = "vases.example.com"
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, name, patch, MERGE_PATCH, namespace="", subresource="status")
        await asyncio.sleep(1)
        await api.create(row, definitions.vase())


async def test_a_new_default_applies_to_existing_objects(sim: Simulation, boot: Any, definitions: Any) -> None:
    """Defaults are applied on read, so the object does not have to be written again."""
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase())
        spec = {
            "type": "object",
            "properties": {
                "size": {"type": "integer"}, "replicas": {"type": "integer", "default": 2},
                "glaze": {"type": "string", "default": "x"},
            },
        }  # fmt: skip
        changed = {"spec": {"versions": definitions.make(spec=spec)["spec"]["versions"]}}
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", changed, MERGE_PATCH, namespace="")
        await asyncio.sleep(0.01)
        assert (await api.get(row, "one")).object["spec"]["glaze"] == "x"
        assert (await api.call("list", row)).items[0].object["spec"]["glaze"] == "x"
        scale = (await api.call("get", row, "one", subresource="scale")).stored.object
        assert scale["spec"].keys() <= {"replicas"}, "a Scale is another kind"


async def test_an_update_needs_the_resource_version_but_that_of_a_scale_does_not(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.call("create", row, body=definitions.vase())
        with pytest.raises(InvalidError, match="resourceVersion: Invalid value: 0: must be specified for an update"):
            await api.call("update", row, name="one", body=definitions.vase())
        scale = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "one"}, "spec": {"replicas": 4}}
        scaled = await api.call("update", row, name="one", subresource="scale", body=scale)
        assert scaled.stored.object["spec"] == {"replicas": 4}


async def test_a_finalizer_of_a_custom_object_needs_no_slash(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        vase = definitions.vase()
        vase["metadata"]["finalizers"] = ["cleanup.example.com"]
        created = await api.call("create", row, body=vase)
        assert created.stored.object["metadata"]["finalizers"] == ["cleanup.example.com"]


async def test_recorded_requests_get_the_responses_of_a_real_api_server(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for request in recorded_requests():
            assert await replay(api, request) == (request["result"], request["warnings"]), request


async def test_an_unreachable_admission_webhook_does_not_block_the_deletion_of_a_crd(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase())
        rule = {"apiGroups": ["example.com"], "apiVersions": ["*"], "operations": ["*"], "resources": ["vases"]}
        await webhooks.configure(api, VALIDATING_WEBHOOKS, webhooks.hook("a.b.c", rules=[rule]))
        await api.delete(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com")
        await asyncio.sleep(1)
        assert not (await api.list(CUSTOM_RESOURCE_DEFINITIONS)).items


async def test_a_crd_with_the_name_of_a_built_in_resource_does_not_affect_it(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        await api.create(LEASES, {"metadata": {"name": "kept"}})
        obj = definitions.make("leases", "Lease")
        obj["spec"]["group"] = LEASES.group
        obj["metadata"] = {"name": LEASES.qualified, "annotations": {"api-approved.kubernetes.io": "unapproved"}}
        await definitions.define(api, obj)
        discovered = api.server.catalogue.resources(LEASES.group, "v1")
        await api.delete(CUSTOM_RESOURCE_DEFINITIONS, LEASES.qualified)
        await asyncio.sleep(1)
        await api.get(LEASES, "kept")
        assert discovered == (LEASES,)


async def test_a_change_of_the_spec_of_a_crd_ends_its_watches(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.watch(row)
        for change, left in (({"metadata": {"labels": {"a": "b"}}}, 1), (definitions.make(spec={"type": "object"}), 0)):
            await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", change)
            await asyncio.sleep(2)
            assert api.server.registries[row.group, row.plural].cache.watcher_count() == left


async def test_a_crd_that_arrives_in_a_relist_is_served(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api, boot(sim, api.etcd) as other:
        cache = other.server.registries[CUSTOM_RESOURCE_DEFINITIONS.group, CUSTOM_RESOURCE_DEFINITIONS.plural].cache
        with pytest.MonkeyPatch.context() as missing_events:
            missing_events.setattr(cache, "_process_event", lambda _: None)
            row = await definitions.define(api)
        await cache.list_and_watch()
        await asyncio.sleep(0.01)
        await other.create(row, definitions.vase())


def test_the_default_deprecation_warning_names_the_newest_version(definitions: Any) -> None:
    obj = definitions.make(deprecated=True)
    obj["spec"]["versions"] += [{"name": "v1beta1", "served": True}, {"name": "v4", "served": False}]
    assert versions_of(obj)["v1"].warning == "example.com/v1 Vase is deprecated"
    obj["spec"]["versions"] += [{"name": name, "served": True} for name in ("v2", "v3")]
    assert versions_of(obj)["v1"].warning == "example.com/v1 Vase is deprecated; use example.com/v3 Vase"


def test_the_published_schema_expands_the_kubernetes_extensions(definitions: Any) -> None:
    spec = {"x-kubernetes-embedded-resource": True, "properties": {"port": {"x-kubernetes-int-or-string": True}}}
    obj = definitions.make(spec=spec, selectableFields=[{"jsonPath": ".status.replicas"}])
    _, published = next(definitions_of(versions_of(obj)["v1"]))
    assert published["properties"]["spec"]["required"] == ["kind", "apiVersion"]
    assert published["properties"]["spec"]["properties"]["port"]["anyOf"] == [{"type": "integer"}, {"type": "string"}]
    assert published["x-kubernetes-selectable-fields"] == [{"fieldPath": "status.replicas"}]


async def test_an_api_service_reports_what_its_service_lacks(
    sim: Simulation, boot: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(type(sim.loop.idle), "is_quiet_for", lambda *_: True)

    async def reason() -> str:
        await asyncio.sleep(60)
        return condition((await api.get(API_SERVICES, "v1.a.b")).object, "Available")["reason"]

    async def discover_nothing(_message: object) -> tuple[()]:
        return ()

    async with boot(sim) as api:
        service = {"name": "s", "namespace": "default"}
        spec = {"group": "a.b", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, "service": service}
        await api.create(API_SERVICES, {"metadata": {"name": "v1.a.b"}, "spec": spec})
        seen = [await reason(), api.server.aggregation._is_idle()]
        await api.create(SERVICES, {"metadata": service, "spec": {"ports": [{"name": "https", "port": 443}]}})
        seen.append(await reason())
        sim.network.attach(endpoint_of("default", "s"), "elsewhere", discover_nothing)
        metadata = {"name": "s", "labels": {"kubernetes.io/service-name": "s"}}
        endpoints = [{"addresses": ["10.0.0.1"]}]
        await api.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "endpoints": endpoints})
        seen.append(await reason())
        await api.patch(ENDPOINT_SLICES, "s", {"ports": [{"name": "https", "port": 443}]})
        seen += [await reason(), api.server.catalogue.is_stale("a.b", "v1")]
        assert seen == ["ServiceNotFound", True, "EndpointsNotFound", "MissingEndpoints", "Passed", False]


async def test_an_invalid_ca_bundle_prevents_established(sim: Simulation, boot: Any, definitions: Any) -> None:
    definition = definitions.make("urns")
    config = {"service": {"namespace": "default", "name": "convert"}}
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": {**config, "caBundle": "Cg=="}}
    definition["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    async with boot(sim) as api:
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, definition, namespace="")
        for bundle, reason in (("Cg==", "InvalidCABundle"), (None, "InitialNamesAccepted")):
            patch = {"spec": {"conversion": {"webhook": {"clientConfig": {"caBundle": bundle}}}}}
            await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "urns.example.com", patch, namespace="")
            await asyncio.sleep(1)
            found = await api.get(CUSTOM_RESOURCE_DEFINITIONS, "urns.example.com", namespace="")
            assert condition(found.object, "Established")["reason"] == reason
