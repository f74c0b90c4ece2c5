"""The YAML that a recording's page shows."""

from kubesim.api.meta import merged
from kubesim.api.yaml_writer import to_yaml
from kubesim.web.manifests import manifests_of


def test_the_pieces_of_each_revision_are_what_kubectl_prints() -> None:
    first = {
        "kind": "Widget",
        "metadata": {"name": "a", "annotations": {"b10": "on", "b2": "long words " * 20, "script": "a\nb\n\n"}},
        "spec": {"ports": [{"port": 80}], "empty": {}, "Zone": "1e3"},
        "status": {},
    }
    patch = {"spec": {"Zone": None}, "status": {"phase": "Ready"}}
    key = {"kind": "Widget", "name": "a"}
    found = manifests_of([key | {"patch": first}, key | {"patch": patch}, key])
    texts = ["".join(found["pieces"][index] for index in revision) for revision in found["revisions"]]
    assert texts == [to_yaml(first), to_yaml(merged(first, patch)), to_yaml(merged(first, patch))]
    assert len(found["pieces"]) == len(set(found["pieces"]))
