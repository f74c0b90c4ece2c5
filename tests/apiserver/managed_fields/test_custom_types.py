"""The types of custom resources, as server-side apply takes them from a definition's schema."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ConflictError, InvalidError
from kubesim.api.schema.node import ANY, INT_OR_STRING, LIST, OBJECT, TIME, Node
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH
from kubesim.apiserver.managed_fields.custom_types import custom_type
from kubesim.sim import Simulation

STRINGS = {"type": "array", "items": {"type": "string"}}


def test_the_schema_of_a_crd_determines_how_its_objects_merge() -> None:
    ports = {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}
    fields = {
        "port": {"x-kubernetes-int-or-string": True},
        "since": {"type": "string", "format": "date-time"},
        "ports": {**ports, "items": {"type": "object", "properties": {"name": {"type": "string"}}}},
        "free": {},
    }
    found = custom_type({"type": "object", "properties": fields}, Node(OBJECT, "")).fields
    assert {name: found[name].kind for name in fields} == {
        "port": INT_OR_STRING, "since": TIME, "ports": LIST, "free": ANY,
    }  # fmt: skip
    assert (found["ports"].list_type, found["ports"].list_map_keys) == ("map", ("name",))


async def define(api: Any, spec: Object) -> Any:
    """Applies a CRD with this schema of `spec`, and returns its resource."""
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}}
    names = {"plural": "widgets", "kind": "Widget"}
    definition = {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]}
    crds = api.server.catalogue.find("apiextensions.k8s.io/v1", "customresourcedefinitions")
    await apply(api, crds, {"metadata": {"name": "widgets.example.com"}, "spec": definition})
    await asyncio.sleep(1)
    return api.server.catalogue.find("example.com/v1", "widgets")


async def apply(api: Any, resource: Any, fields: Object, manager: str = "one", **more: Any) -> Any:
    body = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": {"name": "a"}, **fields}
    return await api.patch(resource, body["metadata"]["name"], body, APPLY_PATCH, field_manager=manager, **more)


async def test_an_applied_null_is_rejected_but_a_created_one_is_pruned(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, STRINGS)
        with pytest.raises(InvalidError, match='spec in body must be of type array: "null"'):
            await apply(api, widgets, {"spec": None})
        assert "spec" not in (await api.create(widgets, {"metadata": {"name": "a"}, "spec": None})).object


async def test_the_owner_of_an_item_owns_a_list_that_has_become_atomic(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, STRINGS | {"x-kubernetes-list-type": "set"})
        await apply(api, widgets, {"spec": ["a"]})
        await define(api, STRINGS)
        with pytest.raises(ConflictError, match=r'conflict with "one": \.spec$'):
            await apply(api, widgets, {"spec": ["b"]}, "two")


async def test_a_status_update_owns_no_labels(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, STRINGS)
        created = await apply(api, widgets, {"spec": ["a"]})
        patched = await api.patch(widgets, "a", {"metadata": {"labels": {"a": "b"}}}, subresource="status")
        assert patched.object == created.object


async def test_an_update_that_cannot_be_tracked_removes_managed_fields(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        items = {"type": "object", "x-kubernetes-map-type": "atomic"}
        widgets = await define(api, {"type": "array", "items": items, "x-kubernetes-list-type": "set"})
        await api.create(widgets, {"metadata": {"name": "a"}, "spec": []})
        assert "managedFields" not in (await api.patch(widgets, "a", {"spec": [{}]})).object["metadata"]


@pytest.mark.parametrize("emptied", [{}, None])
async def test_a_map_that_loses_its_last_applied_item_becomes_empty(sim: Simulation, boot: Any, emptied: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, {"type": "object", "additionalProperties": STRINGS})
        await apply(api, widgets, {"spec": {"a": ["b"]}})
        assert (await apply(api, widgets, {"spec": emptied})).object["spec"] == {}


async def test_a_strict_apply_prunes_an_object_without_properties_but_a_patch_fails(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, {"type": "object"})
        assert (await apply(api, widgets, {"spec": {"a": 1}}, field_validation="Strict")).object["spec"] == {}
        with pytest.raises(InvalidError, match=r'patch: Invalid value: .* unknown field "spec\.a"'):
            await api.patch(widgets, "a", {"spec": {"a": 1}}, field_validation="Strict")


async def test_a_float_without_a_fraction_is_returned_as_an_integer(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        widgets = await define(api, {"type": "number"})
        await apply(api, widgets, {"spec": 3.0})
        await define(api, {"type": "integer"})
        assert type((await api.get(widgets, "a")).object["spec"]) is int
        assert type((await apply(api, widgets, {"spec": 4.0})).object["spec"]) is int
