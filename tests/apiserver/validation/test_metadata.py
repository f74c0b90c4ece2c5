"""Names, labels, annotations, owners and finalizers."""

from typing import Any

import pytest

from kubesim.api.validation.field import config_key, port_name
from kubesim.api.validation.metadata import (
    LABEL_RULE,
    QUALIFIED_RULE,
    SUBDOMAIN_RULE,
    VALUE_RULE,
    dns_label,
    dns_subdomain,
    label_value,
    path_segment,
    qualified_name,
    validate_metadata,
    validate_metadata_update,
)


def problems(**metadata: Any) -> list[str]:
    """What is wrong with the metadata of a new namespaced object."""
    given = {"name": "a", "namespace": "default", **metadata}
    return [str(problem) for problem in validate_metadata(given, dns_subdomain, namespaced=True)]


@pytest.mark.parametrize("name", ["a", "a-b", "a.b", "0", "a" * 253])
def test_valid_names_are_accepted(name: str) -> None:
    assert dns_subdomain(name) == ()


@pytest.mark.parametrize("name", ["A", "a_b", "-a", "a-", ".a", "a..b", "a/b", "ä"])
def test_invalid_names_are_rejected(name: str) -> None:
    assert dns_subdomain(name) == (SUBDOMAIN_RULE,)


def test_a_dns_label_has_no_dots_and_at_most_63_characters() -> None:
    assert dns_label("a-b") == ()
    assert dns_label("a.b") == ("must not contain dots",)
    assert dns_label("A" * 64) == ("must be no more than 63 characters", LABEL_RULE)


def test_path_segment_names_have_no_slashes() -> None:
    assert path_segment("system:node") == ()
    assert path_segment("a/b%c") == ("may not contain '/'", "may not contain '%'")
    assert path_segment("..") == ("may not be '..'",)


def test_keys_may_have_a_prefix() -> None:
    assert qualified_name("app.kubernetes.io/Name_1") == ()
    assert qualified_name("a b") == (f"name part {QUALIFIED_RULE}",)
    assert qualified_name("/a") == ("prefix part must be non-empty",)
    assert qualified_name("A/a") == (f"prefix part {SUBDOMAIN_RULE}",)
    assert qualified_name("a/") == ("name part must be non-empty", f"name part {QUALIFIED_RULE}")
    assert qualified_name("a" * 64) == ("name part must be no more than 63 bytes",)
    assert qualified_name("a/b/c")[0].startswith("a valid label key must consist of")


def test_label_values_have_at_most_63_characters() -> None:
    assert label_value("") == ()
    assert label_value("c!") == (VALUE_RULE,)
    assert label_value("c" * 64) == ("must be no more than 63 bytes",)


def test_labels_are_checked_by_key_and_value() -> None:
    assert problems(labels={"a b": "c!"}) == [
        f'metadata.labels: Invalid value: "a b": name part {QUALIFIED_RULE}',
        f'metadata.labels: Invalid value: "c!": {VALUE_RULE}',
    ]


def test_annotations_are_limited_to_256_kib_in_total() -> None:
    assert problems(annotations={"Example.com/A": "anything at all!"}) == []
    assert problems(annotations={"a": "x" * 262144}) == [
        "metadata.annotations: Too long: may not be more than 262144 bytes"
    ]


def test_owner_references_must_be_complete_and_have_at_most_one_controller() -> None:
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "r", "uid": "u", "controller": True}
    assert problems(ownerReferences=[owner]) == []
    assert problems(ownerReferences=[{**owner, "uid": ""}]) == [
        "metadata.ownerReferences[0].uid: Required value: must not be empty"
    ]
    (message,) = problems(ownerReferences=[owner, {**owner, "name": "s"}])
    assert message.endswith(
        'Only one reference can have Controller set to true. Found "true" in references for '
        "ReplicaSet/r and ReplicaSet/s"
    )


def test_finalizers_are_qualified_or_standard() -> None:
    assert problems(finalizers=["example.com/x", "orphan"]) == []
    assert problems(finalizers=["mine"]) == [
        'metadata.finalizers[0]: Invalid value: "mine": name is neither a standard finalizer name nor is it fully '
        "qualified"
    ]
    (message,) = problems(finalizers=["orphan", "foregroundDeletion"])
    assert message.endswith("finalizer orphan and foregroundDeletion cannot be both set")


def test_only_namespaced_kinds_have_a_namespace() -> None:
    assert problems(namespace="") == ["metadata.namespace: Required value"]
    found = validate_metadata({"name": "a", "namespace": "b"}, dns_subdomain, namespaced=False)
    assert [str(problem) for problem in found] == ["metadata.namespace: Forbidden: not allowed on this type"]


def test_generate_name_may_end_in_a_dash() -> None:
    assert problems(generateName="web-") == []
    assert problems(generateName="Web-")[0].startswith('metadata.generateName: Invalid value: "Web-": a lowercase')


def test_unchanged_metadata_is_not_validated_again() -> None:
    old = {"name": "a", "uid": "u", "labels": {"a b": "c!"}}
    assert validate_metadata_update({**old, "annotations": {"n": "1"}}, old) == []
    assert len(validate_metadata_update({**old, "labels": {"a b": "d!"}}, old)) == 2
    assert [str(problem) for problem in validate_metadata_update({**old, "uid": "v"}, old)] == [
        'metadata.uid: Invalid value: "v": field is immutable'
    ]


def test_the_length_of_a_name_is_measured_in_bytes() -> None:
    for rule, maximum in ((dns_label, 63), (dns_subdomain, 253), (config_key, 253), (port_name, 15)):
        too_long = f"must be no more than {maximum} characters"
        assert too_long in rule("ä" * (maximum // 2 + 1))
        assert too_long not in rule("ä" * (maximum // 2))


def test_a_trailing_dash_does_not_hide_a_slash_in_a_name_prefix() -> None:
    expected = ["metadata.generateName: Invalid value: \"a/-\": may not contain '/'"]
    assert problems(generateName="a.-") == []
    assert problems(generateName="a/-") == expected
    assert [str(problem) for problem in validate_metadata_update({"generateName": "a/-"}, {})] == expected
