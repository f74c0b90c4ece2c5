"""Custom resources with two versions whose fields differ, converted by a webhook."""

import asyncio
from typing import Any

import msgspec
import pytest

from kubesim.api.errors import InternalError, InvalidError
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, MUTATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, MERGE_PATCH
from kubesim.sim import Simulation
from tests.apiserver.admission import test_webhooks as webhooks

ANYTHING = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}


def converted(obj: Object, wanted: str) -> Object:
    """v1 has `port: "host:80"`, v2 has `host` and `port`."""
    rest = {name: value for name, value in obj.items() if name not in ("host", "port")}
    if wanted.endswith("/v2"):
        host, _, port = obj["port"].partition(":")
        return {**rest, "apiVersion": wanted, "host": host, "port": port}
    return {**rest, "apiVersion": wanted, "port": f"{obj['host']}:{obj['port']}"}


def listen(sim: Simulation) -> list[int]:
    """Makes the webhook answer; how many objects it is sent each time."""
    asked: list[int] = []

    async def handle(review: Object) -> Object:
        request = review["request"]
        asked.append(len(request["objects"]))
        objects = [converted(each, request["desiredAPIVersion"]) for each in request["objects"]]
        response = {"uid": request["uid"], "result": {"status": "Success"}, "convertedObjects": objects}
        return {"kind": "ConversionReview", "apiVersion": review["apiVersion"], "response": response}

    sim.network.attach("webhook/convert.example.com", "elsewhere", handle)
    return asked


def two_versions(definitions: Any, schema: Object = ANYTHING) -> Object:
    """A definition with v1, which is stored, and v2."""
    made: Object = definitions.make()
    made["spec"]["versions"] = [
        {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
    ]
    made["spec"]["conversion"] = {"strategy": "Webhook", "webhook": {
        "clientConfig": {"url": "https://convert.example.com/"}, "conversionReviewVersions": ["v1"]}}  # fmt: skip
    return made


async def test_every_client_gets_the_version_that_it_requests(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        made = two_versions(definitions)
        versions = made["spec"]["versions"]
        row = await definitions.define(api, made)
        v1, v2 = (msgspec.structs.replace(row, version=name) for name in ("v1", "v2"))
        await api.create(v1, {"metadata": {"name": "a"}, "port": "web:80"})
        with pytest.raises(InternalError, match=r"conversion webhook for example\.com/v1, Kind=Vase failed: Post"):
            await api.get(v2, "a")
        asked = listen(sim)
        seen = (await api.get(v2, "a")).object
        assert (seen["apiVersion"], seen["host"], seen["port"]) == ("example.com/v2", "web", "80")
        await api.patch(v2, "a", {"host": "db", "metadata": {"labels": {"x": "y"}}}, MERGE_PATCH)
        seen = (await api.get(v1, "a")).object
        assert (seen["port"], seen["metadata"]["labels"]) == ("db:80", {"x": "y"})
        flipped = {"spec": {"versions": [{**each, "storage": each["name"] == "v2"} for each in versions]}}
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", flipped, MERGE_PATCH, namespace="")
        await asyncio.sleep(0.01)
        await api.create(v1, {"metadata": {"name": "b"}, "port": "web:81"})
        asked.clear()
        listed = await api.call("list", v2)
        assert [(each.object["host"], each.object["port"]) for each in listed.items] == [("db", "80"), ("web", "81")]
        assert asked == [1]


async def test_fields_are_selected_by_their_names_in_the_version(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        listen(sim)
        fields = {name: {"type": "string"} for name in ("host", "port")}
        made = two_versions(definitions, {"openAPIV3Schema": {"type": "object", "properties": fields}})
        made["spec"]["versions"][1]["selectableFields"] = [{"jsonPath": ".host"}]
        made["spec"]["versions"][0]["schema"] = ANYTHING
        await definitions.define(api, made)
        v2 = api.server.catalogue.find("example.com/v2", "vases")
        stream = await api.watch(v2, field_selector="host=web")
        for name, host in (("a", "web"), ("b", "db")):
            await api.create(v2, {"metadata": {"name": name}, "host": host, "port": "80"})
        assert [each.name for each in (await api.call("list", v2, field_selector="host=db")).items] == ["b"]
        await api.patch(v2, "b", {"host": "web"}, MERGE_PATCH)
        await api.call("deletecollection", v2, field_selector="host=web")
        heard: list[tuple[str, str]] = []
        while len(heard) < 4:
            heard += [(event.type, event.stored.name) for event in await stream.next()]
        assert heard == [("ADDED", "a"), ("ADDED", "b"), ("DELETED", "a"), ("DELETED", "b")]


@pytest.mark.parametrize(
    ("requested", "policy", "port"),
    [("v1", "Equivalent", "db:80"), ("v2", "Equivalent", "db:80"), ("v1", "Exact", "web:80"), ("v2", "Exact", "db:80")],
)
async def test_an_admission_webhook_gets_the_version_of_its_rule(
    sim: Simulation, boot: Any, definitions: Any, requested: str, policy: str, port: str
) -> None:
    async with boot(sim) as api:
        listen(sim)
        v1 = await definitions.define(api, two_versions(definitions))
        v1 = msgspec.structs.replace(v1, version="v1")
        change = webhooks.patch({"op": "replace", "path": "/host", "value": "db"})
        received = webhooks.listen(sim, "a.b.c", lambda _: change)
        rule = {"apiGroups": ["example.com"], "apiVersions": ["v2"], "operations": ["*"], "resources": ["vases"]}
        await webhooks.configure(api, MUTATING_WEBHOOKS, webhooks.hook("a.b.c", rules=[rule], matchPolicy=policy))
        fields = {"v1": {"port": "web:80"}, "v2": {"host": "web", "port": "80"}}[requested]
        await api.create(msgspec.structs.replace(v1, version=requested), {"metadata": {"name": "a"}, **fields})
        assert (await api.get(v1, "a")).object["port"] == port
        for request in received:
            assert (request["kind"]["version"], request["requestKind"]["version"]) == ("v2", requested)
            assert (request["object"]["apiVersion"], request["object"]["host"]) == ("example.com/v2", "web")


async def test_a_scale_is_not_sent_to_the_conversion_webhook(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        made = two_versions(definitions)
        for version in made["spec"]["versions"]:
            version["subresources"] = {
                "scale": {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}
            }
        v1 = msgspec.structs.replace(await definitions.define(api, made), version="v1")
        await api.create(v1, {"metadata": {"name": "a"}, "spec": {"size": 1}})
        await api.patch(v1, "a", {"spec": {"replicas": 3}}, MERGE_PATCH, subresource="scale")
        assert (await api.get(v1, "a")).object["spec"] == {"size": 3}


async def typed_versions(api: Any, definitions: Any) -> tuple[Any, Any]:
    """Serves v1 and v2 with different schemas, and creates the object `a` for web:80."""
    listen(api.sim)
    port = {"port": {"type": "string"}}
    made = two_versions(definitions, {"openAPIV3Schema": {"type": "object", "properties": port}})
    host = {"host": {"type": "string", "default": "localhost", "minLength": 2}}
    made["spec"]["versions"][1] |= {
        "schema": {"openAPIV3Schema": {"type": "object", "properties": port | host}},
        "selectableFields": [{"jsonPath": ".host"}],
    }
    v2 = await definitions.define(api, made)
    v1 = api.server.catalogue.find("example.com/v1", "vases")
    await api.create(v1, {"metadata": {"name": "a"}, "port": "web:80"})
    return v1, v2


async def test_a_write_is_defaulted_validated_and_applied_in_the_version_of_the_request(
    sim: Simulation, boot: Any, definitions: Any
) -> None:
    async with boot(sim) as api:
        v1, v2 = await typed_versions(api, definitions)
        with pytest.raises(InvalidError, match="host in body should be at least 2 chars long"):
            await api.patch(v2, "a", {"host": "x"})
        for name, stored in (("a", "web:81"), ("b", "localhost:81")):
            applied = {"apiVersion": v2.api_version, "kind": "Vase", "metadata": {"name": name}, "port": "81"}
            await api.patch(v2, name, applied, APPLY_PATCH, field_manager="test", force=True)
            assert (await api.get(v1, name)).object["port"] == stored


async def test_a_storage_migration_keeps_the_generation(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        _, v2 = await typed_versions(api, definitions)
        versions = (await api.get(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com")).object["spec"]["versions"]
        flipped = [{**each, "storage": not each["storage"]} for each in versions]
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", {"spec": {"versions": flipped}})
        await asyncio.sleep(0.01)
        await api.patch(v2, "a", {})
        stored = api.server.latest(v2, "a", "default")
        assert (stored.object["host"], stored.metadata.generation) == ("web", 1)


async def test_a_dry_run_with_a_field_selector_deletes_nothing(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        _, v2 = await typed_versions(api, definitions)
        await api.call("deletecollection", v2, field_selector="host=web", dry_run=True)
        assert len((await api.list(v2)).items) == 1


@pytest.mark.parametrize("selector", ["metadata.name=a", "host=web"])
async def test_a_resumed_watch_with_a_field_selector_reports_a_deletion(
    sim: Simulation, boot: Any, definitions: Any, events_of: Any, selector: str
) -> None:
    async with boot(sim) as api:
        _, v2 = await typed_versions(api, definitions)
        stream = await api.watch(v2, field_selector=selector, resource_version=str((await api.list(v2)).revision))
        await api.delete(v2, "a")
        assert await events_of(stream) == [("DELETED", "a")]


async def test_a_converted_object_must_have_the_desired_version_and_the_same_identity(
    sim: Simulation, boot: Any, definitions: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with boot(sim) as api:
        _, v2 = await typed_versions(api, definitions)
        change: Object = {}
        monkeypatch.setitem(globals(), "converted", lambda obj, _: obj | change)
        with pytest.raises(InternalError, match=r"invalid groupVersion \(expected example.com/v2, received .*/v1\)"):
            await api.get(v2, "a")
        change |= {"apiVersion": v2.api_version, "metadata": {"name": "b"}}
        with pytest.raises(InternalError, match="must have the same name: a != b"):
            await api.get(v2, "a")
