import gzip
from pathlib import Path

import pytest

from kubesim.api import json_codec
from kubesim.api.custom_resources import priority_of
from kubesim.api.resources import (
    API_GROUPS,
    BY_KIND,
    BY_PLURAL,
    DEPLOYMENTS,
    EVENTS,
    PODS,
    RESOURCES,
    SERVED,
    find_resource,
    resource_of,
    resources_of_group,
)


def test_the_resources_match_the_discovery_of_a_real_server():
    recording = json_codec.loads(gzip.decompress((Path(__file__).parents[1] / "golden/discovery.json.gz").read_bytes()))
    assert set(recording) == {row.api_version for row in SERVED}
    for api_version, entries in recording.items():
        group, _, version = api_version.rpartition("/")
        rows = resources_of_group(group, version)
        real = {entry["name"]: entry for entry in entries}
        assert [row.plural for row in rows] == [name for name in real if "/" not in name]
        subresources = {f"{row.plural}/{name}" for row in rows for name in row.subresources}
        assert subresources == {name for name in real if "/" in name}
        for row in rows:
            entry = real[row.plural]
            assert (row.kind, row.singular, row.namespaced) == (
                entry["kind"],
                entry["singularName"],
                entry["namespaced"],
            )
            assert list(row.verbs) == entry["verbs"], row.plural
            assert list(row.short_names) == entry.get("shortNames", [])
            assert list(row.categories) == entry.get("categories", [])


def test_versions_are_ordered_by_stability_then_by_number_then_alphabetically():
    versions = ["v3", "v1", "v4beta2", "v4beta1", "v5alpha1", "new", "newer", "old"]
    assert sorted(versions, key=priority_of) == versions[::-1]


def test_every_resource_has_a_served_group_and_every_group_has_resources():
    versions = {(group, version) for group, all_versions in API_GROUPS for version in all_versions}
    assert {(row.group, row.version) for row in SERVED} == versions
    assert len(BY_KIND) == len(BY_PLURAL) == len(SERVED)


def test_each_listable_resource_is_stored_once():
    """Events are served in two groups but stored once. Reviews are not stored at all."""
    assert {row.qualified for row in SERVED} - {row.qualified for row in RESOURCES} == {
        "bindings", "componentstatuses", "events.events.k8s.io", "tokenreviews.authentication.k8s.io",
        "selfsubjectreviews.authentication.k8s.io", "localsubjectaccessreviews.authorization.k8s.io",
        "selfsubjectaccessreviews.authorization.k8s.io", "selfsubjectrulesreviews.authorization.k8s.io",
        "subjectaccessreviews.authorization.k8s.io",
    }  # fmt: skip
    assert [row.stored_as for row in SERVED if row.stored_as] == ["autoscaling/v2", "v1"]
    assert EVENTS in RESOURCES


@pytest.mark.parametrize(
    ("word", "qualified"),
    [
        ("po", "pods"), ("pod", "pods"), ("Deployment", "deployments.apps"), ("deploy", "deployments.apps"),
        ("jobs.batch", "jobs.batch"), ("ev", "events"), ("events.events.k8s.io", "events.events.k8s.io"),
        ("deployment.v1.apps", "deployments.apps"), ("pods.v1.", "pods"),
        ("crds", "customresourcedefinitions.apiextensions.k8s.io"), ("netpol", "networkpolicies.networking.k8s.io"),
    ],
)  # fmt: skip
def test_a_kind_is_found_by_any_of_its_names(word, qualified):
    assert find_resource(word).qualified == qualified


def test_an_unknown_resource_name_is_not_found():
    assert find_resource("sofas") is None
    assert find_resource("pods.apps") is None


def test_a_resource_has_its_api_version_qualified_and_singular_names():
    assert (DEPLOYMENTS.api_version, DEPLOYMENTS.qualified, DEPLOYMENTS.singular) == (
        "apps/v1", "deployments.apps", "deployment",
    )  # fmt: skip
    assert (PODS.api_version, PODS.qualified, PODS.gvk) == ("v1", "pods", ("v1", "Pod"))
    assert resource_of({"apiVersion": "apps/v1", "kind": "Deployment"}) is DEPLOYMENTS
    with pytest.raises(KeyError):
        resource_of({"kind": "Sofa"})


def test_recorded_objects_have_a_generation_where_the_resource_table_says_so(served):
    for obj in served:
        assert ("generation" in obj["metadata"]) == resource_of(obj).has_generation, obj["kind"]
