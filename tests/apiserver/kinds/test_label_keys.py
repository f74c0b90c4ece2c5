"""matchLabelKeys: a selector that the server completes."""

from typing import Any

import pytest

from kubesim.apiserver.kinds.core.pod import merge_label_keys

LABELS = {"app": "web", "pod-template-hash": "5d4"}
SELECTOR: dict[str, Any] = {"matchLabels": {"app": "web"}}


def merged(term: dict[str, Any]) -> Any:
    """The selector of the term, as a topology spread constraint and as both forms of affinity terms."""
    affinity = {
        "requiredDuringSchedulingIgnoredDuringExecution": [term],
        "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": term}],
    }
    spec = {"affinity": {"podAntiAffinity": affinity}, "topologySpreadConstraints": [term]}
    done = merge_label_keys(spec, LABELS)
    (constraint,) = done["topologySpreadConstraints"]
    kinds = done["affinity"]["podAntiAffinity"]
    (required,), (preferred,) = kinds.values()
    assert constraint == required == preferred["podAffinityTerm"]
    return constraint.get("labelSelector")


@pytest.mark.parametrize(("keys", "operator"), [("matchLabelKeys", "In"), ("mismatchLabelKeys", "NotIn")])
def test_the_label_value_of_the_pod_is_added_to_the_selector(keys: str, operator: str) -> None:
    added = {"key": "pod-template-hash", "operator": operator, "values": ["5d4"]}
    selector = merged({"topologyKey": "zone", "labelSelector": SELECTOR, keys: ["pod-template-hash"]})
    assert selector == {"matchLabels": {"app": "web"}, "matchExpressions": [added]}


def test_a_key_that_is_not_a_label_of_the_pod_is_ignored() -> None:
    assert merged({"labelSelector": SELECTOR, "matchLabelKeys": ["none"]}) == SELECTOR
    assert merged({"matchLabelKeys": ["app"]}) is None


def test_a_spec_without_keys_is_not_copied() -> None:
    spec = {"affinity": {"podAffinity": {}}, "topologySpreadConstraints": [{"labelSelector": SELECTOR}]}
    assert merge_label_keys(spec, LABELS) is spec
