"""The types of custom resources, as server-side apply takes them from a definition's schema."""

from __future__ import annotations

from kubesim.api.schema.node import ANY, INT_OR_STRING, LIST, OBJECT, TIME, Node
from kubesim.apiserver.managed_fields.custom_types import custom_type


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
