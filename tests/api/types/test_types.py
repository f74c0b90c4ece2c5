"""The table of Go's types, checked against itself and against the OpenAPI definitions, which have another source."""

from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest

from kubesim.api.protobuf.message import MARSHALLERS, SCALARS
from kubesim.api.types import FOLDER, Field, is_struct, read_package, struct, struct_of, underlying
from tests.rows import assert_for_each
from tools.build_descriptions import definitions as published

SCHEMA = "apiextensions.v1.JSONSchemaProps"
PACKAGES = sorted(path.stem for path in FOLDER.glob("*.txt"))
STRUCTS = [f"{package}.{name}" for package in PACKAGES for name in read_package(package).structs]
ALTERNATIVES = {f"{SCHEMA}Or{other}" for other in ("Array", "Bool", "StringArray")}


def shown(name: str) -> Iterator[Field]:
    """The fields that JSON shows of a struct."""
    for field in struct(name):
        if field.inline:
            yield from shown(underlying(field.type))
        elif field.json != "-":
            yield field


def simple(type_: str) -> str:
    """What a pointer, list or map is of."""
    type_ = underlying(type_.removeprefix("*"))
    while type_.startswith(("[]", "map[")) and type_ != "[]byte":
        type_ = underlying(type_.partition("]")[2].removeprefix("*"))
    return type_


def test_a_struct_has_known_types_unique_fields_and_valid_merge_keys():
    assert_for_each(STRUCTS, check_struct)


def check_struct(name: str) -> None:
    fields = struct(name)
    for field in fields:
        type_ = simple(field.type)
        assert is_struct(type_) or type_ in SCALARS or type_ in MARSHALLERS or type_ in ALTERNATIVES, field
        keys = [field.options["merge"]] if "merge" in field.options else []
        keys += field.options.get("keys", "").split(",") if "keys" in field.options else []
        assert set(keys) <= {inner.json for inner in shown(type_)} if keys else True, field
        assert field.options.get("list", "atomic") in ("atomic", "set", "map")
        assert ("keys" in field.options) == (field.options.get("list") == "map")
    numbers = Counter(field.number for field in fields if field.number)
    names = Counter(field.json for field in shown(name))
    assert [what for counted in (numbers, names) for what, count in counted.items() if count > 1] == []


def definitions() -> dict[str, tuple[str, Any]]:
    """Struct → the definition of the same name."""
    found = {}
    for name, definition in published().items():
        key = ".".join(name.split(".")[-3:])
        if is_struct(key) and "properties" in definition:
            found[key] = definition
    return found


def test_the_type_table_and_openapi_agree_on_every_field() -> None:
    options = {
        "merge": "x-kubernetes-patch-merge-key",
        "patch": "x-kubernetes-patch-strategy",
        "list": "x-kubernetes-list-type",
    }
    known = definitions()
    assert len(known) > 600
    for name, definition in known.items():
        fields = {field.json: field for field in shown(name)}
        assert set(fields) == set(definition["properties"]), name
        for json, schema in definition["properties"].items():
            said = {option: schema[key] for option, key in options.items() if key in schema}
            assert {option: fields[json].options.get(option) for option in said} == said, (name, json)
            assert fields[json].options.get("keys", "").split(",") == schema.get("x-kubernetes-list-map-keys", [""])


@pytest.mark.parametrize(
    ("api_version", "kind", "name"),
    [
        ("v1", "Pod", "core.v1.Pod"),
        ("apps/v1", "Deployment", "apps.v1.Deployment"),
        ("rbac.authorization.k8s.io/v1", "Role", "rbac.v1.Role"),
        ("apps/v1", "DeleteOptions", "meta.v1.DeleteOptions"),
        ("apps.example.com/v1", "Deployment", ""),
        ("apps/v1", "Vase", ""),
        ("", "", ""),
    ],
)
def test_a_kind_has_one_struct(api_version: str, kind: str, name: str) -> None:
    assert struct_of(api_version, kind) == name


def test_a_named_type_resolves_to_its_underlying_type() -> None:
    assert underlying("core.v1.Protocol") == "string"
    assert underlying("core.v1.ResourceList") == "map[core.v1.ResourceName]resource.Quantity"
    assert [name for name in PACKAGES if set(read_package(name).structs) & set(read_package(name).named)] == []
