"""`crd` creates a kind from a CustomResourceDefinition, and generates objects that the API server accepts."""

import asyncio
from pathlib import Path

import pytest
import yaml
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from kubesim.api.custom_resources import ESTABLISHED, is_true
from kubesim.api.meta import with_fields
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.cluster import SimCluster
from kubesim.testing import crd
from kubesim.testing.operators.custom_kind import custom_kinds, install_crd
from tests.rows import assert_for_each
from tests.testing.operators.sites import DEFINITION, SITES

FIELDS: Object = {
    "size": {"type": "integer", "minimum": 1, "maximum": 9},
    "mode": {"type": "string", "enum": ["Fast", "Safe"]},
    "host": {"type": "string", "pattern": "^[a-z]{2,5}[.]example$"},
    "short": {"type": "string", "minLength": 3, "maxLength": 4},
    "at": {"type": "string", "format": "date-time"},
    "port": {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, {"type": "string"}]},
    "labels": {"type": "object", "additionalProperties": {"type": "string"}},
    "tags": {"type": "array", "items": {"type": "string"}, "minItems": 1, "x-kubernetes-list-type": "set"},
    "ports": {
        "type": "array",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
        "items": {"type": "object", "required": ["name"], "properties": {"name": {"type": "string"}}},
    },
    "paused": {"type": "boolean", "default": False},
    "rollout": {"type": "object", "minProperties": 1, "properties": {"after": {"type": "string"}}},
}


def definition() -> Object:
    """That of Sites, with a spec of many fields."""
    spec = {"type": "object", "required": ["size", "mode", "host", "tags"], "properties": FIELDS}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    version = {**DEFINITION["spec"]["versions"][0], "schema": schema}
    return {**DEFINITION, "spec": {**DEFINITION["spec"], "versions": [version]}}


KIND = crd(definition())


@pytest.mark.cluster(races=False)
@settings(max_examples=15)
@given(objects=KIND.strategy(max_size=3))
async def test_the_api_server_accepts_every_generated_object(cluster: SimCluster, objects: list[Object]) -> None:
    await cluster.apply(KIND.definition)
    await cluster.run_for(1)
    await cluster.apply(*objects)
    await cluster.run_for(1)
    assert [found.object["spec"]["size"] for found in cluster.all(KIND)] == [
        each["spec"]["size"] for each in sorted(objects, key=lambda each: str(each["metadata"]["name"]))
    ]


def test_a_definition_is_read_from_a_file(tmp_path: Path) -> None:
    (tmp_path / "crd.yaml").write_text(yaml.safe_dump(DEFINITION))
    site = crd(tmp_path / "crd.yaml")
    assert site.gvk == SITES.gvk
    assert site == site.row
    assert (site != site.row) is False
    assert {site: "found"}[site.row] == "found"
    assert site.example("blog")["spec"] == {"replicas": 2}
    (tmp_path / "other.yaml").write_text(yaml.safe_dump(site.object("blog", replicas=1)))
    with pytest.raises(ValueError, match=r"other\.yaml: expected one CustomResourceDefinition, found 0"):
        crd(tmp_path / "other.yaml")


@given(st.data())
def test_the_requested_number_of_objects_is_generated_with_unique_names(data: st.DataObject) -> None:
    objects = data.draw(KIND.strategy(min_size=2, max_size=4))
    assert 2 <= len({each["metadata"]["name"] for each in objects}) == len(objects) <= 4


async def test_a_crd_with_a_placeholder_ca_bundle_can_be_installed_and_replaced(cluster: SimCluster) -> None:
    config = {"service": {"name": "webhook", "namespace": "default"}, "caBundle": "Cg=="}
    conversion = {"strategy": "Webhook", "webhook": {"clientConfig": config, "conversionReviewVersions": ["v1"]}}
    for _ in range(2):
        await install_crd(cluster, with_fields(DEFINITION, {"conversion": conversion}, "spec"))
        await asyncio.sleep(1)
        stored = cluster.get(CUSTOM_RESOURCE_DEFINITIONS, DEFINITION["metadata"]["name"])
        assert stored is not None
        assert is_true(stored.object, ESTABLISHED)


def kind_with(**properties):
    schema = {"openAPIV3Schema": {"type": "object", "properties": properties}}
    return crd(with_fields(DEFINITION, {"versions": [{**DEFINITION["spec"]["versions"][0], "schema": schema}]}, "spec"))


def requires(**fields):
    return kind_with(spec={"type": "object", "required": list(fields), "properties": fields})


@pytest.mark.cluster(nodes=0, settle=False, without=["controller-manager", "scheduler"])
def test_examples_and_generated_objects_match_less_usual_schemas(cluster):
    text = {"type": "string"}
    kinds = {
        "name": requires(name=text),
        "no spec": kind_with(data=text),
        "any spec": kind_with(spec={"x-kubernetes-preserve-unknown-fields": True}),
        "size": kind_with(spec={"type": "object", "properties": {"size": {**text, "pattern": "^[1-9]Gi$"}}}),
        "formats": requires(**{name: {**text, "format": name} for name in ("uuid", "email", "cidr", "ipv6", "mac")}),
        "ASCII": requires(a={**text, "pattern": r"^\w+$"}),
        "duration": kind_with(spec={"type": "object", "properties": {"a": {**text, "pattern": r"^\d+\s?(µs|s)$"}}}),
        "tab": requires(a={**text, "pattern": r"^a[\t ]?$"}),
        "length": requires(a={**text, "pattern": "^[a-z]+$", "maxLength": 3}),
        "fraction": requires(a={"type": "number", "minimum": 0.1, "maximum": 0.9}),
        "negative": requires(a={"type": "integer", "maximum": -1}),
        "multiple": requires(a={"type": "integer", "minimum": 8, "exclusiveMinimum": True, "multipleOf": 8}),
        "map": requires(a={"type": "object", "minProperties": 1, "additionalProperties": text}),
    }

    def check(name):
        kind = kinds[name]
        objects = [kind.example("blog")]

        @settings(max_examples=5, phases=[Phase.generate], deadline=None)
        @given(kind.strategy(min_size=2, max_size=2))
        def generate(drawn):
            objects.extend(drawn)

        generate()
        cluster.run(install_crd(cluster, kind.definition))
        cluster.run(cluster.run_for(1))
        for each in objects:
            cluster.run(cluster.client.create(kind, each, options=Options(dry_run=True, field_validation="Strict")))

    assert_for_each(kinds, check)


def test_a_single_kind_needs_no_list():
    assert custom_kinds(KIND) == [KIND]


def test_a_spec_may_have_a_field_called_name():
    assert KIND.object(name="blog") == KIND.object("blog")
    assert KIND.object("blog", name="news")["spec"] == {"name": "news"}


def test_more_objects_than_there_are_usual_names_can_be_generated():
    KIND.strategy(min_size=9, max_size=9).validate()


def test_an_incomplete_definition_is_an_error():
    with pytest.raises(ValueError, match="not a complete"):
        crd({**DEFINITION, "spec": {"conversion": {"strategy": "None"}}})
