import pytest

from kubesim.api.custom_resources import rows_of
from kubesim.api.resources import DEPLOYMENTS, PERSISTENT_VOLUME_CLAIMS, PODS
from kubesim.api.schema.allowed_values import allowed_values, impossible_value

PHASES = ("Failed", "Pending", "Running", "Succeeded", "Unknown")


@pytest.mark.parametrize(
    ("resource", "path", "expected"),
    [
        (PODS, "status.phase", PHASES),
        (PODS, "status.conditions.status", ("True", "False", "Unknown")),
        (DEPLOYMENTS, "spec.template.spec.containers.imagePullPolicy", ("Always", "IfNotPresent", "Never")),
        (PERSISTENT_VOLUME_CLAIMS, "status.phase", ("Bound", "Lost", "Pending")),
        (PODS, "status.reason", None),
        (PODS, "metadata.labels.app", None),
        (PODS, "status.unknown.phase", None),
    ],
)
def test_a_built_in_field_has_the_values_of_its_enum(resource, path, expected):
    assert allowed_values(resource, path.split(".")) == expected


def phases_of(*statuses):
    versions = [
        {"name": f"v{number}", "served": True, "storage": number == 1}
        | {"schema": {"openAPIV3Schema": {"properties": {"status": status}}}}
        for number, status in enumerate(statuses, 1)
    ]
    names = {"kind": "Site", "plural": "sites", "singular": "site"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": versions}
    established = {"acceptedNames": names, "conditions": [{"type": "Established", "status": "True"}]}
    definition = {"metadata": {"name": "sites.example.com"}, "spec": spec, "status": established}
    return allowed_values(next(iter(rows_of(definition))), ("status", "phase"), definition)


def test_a_custom_field_has_the_values_of_all_versions():
    first = {"properties": {"phase": {"enum": ["Up", "Down"]}}}
    assert phases_of(first, {"properties": {"phase": {"enum": ["Up", "Paused"]}}}) == ("Up", "Down", "Paused")
    assert phases_of(first, {"properties": {}}) == ("Up", "Down")
    assert phases_of(first, {"properties": {"phase": {"type": "string"}}}) is None
    assert phases_of(first, {"x-kubernetes-preserve-unknown-fields": True}) is None


def test_the_error_suggests_the_closest_value():
    choices = '(it can be "Failed", "Pending", "Running", "Succeeded" or "Unknown")'
    assert (
        impossible_value("phase", "RUNNING", PHASES) == f'phase is never "RUNNING"; did you mean "Running"? {choices}'
    )
    assert impossible_value("phase", 3, PHASES) == f"phase is never 3 {choices}"
