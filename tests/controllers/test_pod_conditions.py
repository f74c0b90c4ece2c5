"""Tests of kubesim.controllers.pod_conditions."""

from typing import Any

from kubesim.api.stored import Stored
from kubesim.controllers.pod_conditions import disruption_target, status_patch, with_pod_condition

BEFORE = "2024-01-13T09:00:00Z"
NOW = "2024-01-13T09:01:00Z"
READY = {"type": "Ready", "status": "True", "lastTransitionTime": BEFORE}


def pod(*conditions: dict[str, Any]) -> dict[str, Any]:
    status = {"phase": "Running", "conditions": list(conditions)}
    return {"metadata": {"name": "p", "uid": "u", "generation": 3}, "spec": {}, "status": status}


def test_a_condition_is_updated_in_place_and_its_transition_time_follows_the_status() -> None:
    changed = with_pod_condition(pod({"type": "Initialized"}, READY), READY | {"status": "False"}, NOW)
    assert changed["status"]["conditions"] == [
        {"type": "Initialized"},
        {"type": "Ready", "status": "False", "lastTransitionTime": NOW},
    ]


def test_setting_an_unchanged_condition_returns_the_same_object() -> None:
    before = pod(READY)
    assert with_pod_condition(before, dict(READY), NOW) is before
    words = with_pod_condition(before, READY | {"reason": "Because"}, NOW)
    assert words["status"]["conditions"][0]["lastTransitionTime"] == BEFORE


def test_the_disruption_target_condition_has_the_observed_generation() -> None:
    """These are the fields that Kubernetes v1.36 writes."""
    assert disruption_target(Stored(1, pod()), "DeletionByPodGC", "PodGC: node no longer exists") == {
        "type": "DisruptionTarget",
        "observedGeneration": 3,
        "status": "True",
        "reason": "DeletionByPodGC",
        "message": "PodGC: node no longer exists",
    }


def test_a_patch_holds_what_changed_and_the_order_of_conditions() -> None:
    """Conditions are merged by type. The UID protects a newer Pod with the same name."""
    before = pod(READY)
    after = with_pod_condition(before, disruption_target(Stored(1, before), "R", "M"), NOW)
    after = after | {"status": after["status"] | {"phase": "Failed"}}
    patch = status_patch(before, after)
    assert patch["metadata"] == {"uid": "u"}
    assert patch["status"]["phase"] == "Failed"
    assert patch["status"]["$setElementOrder/conditions"] == [{"type": "Ready"}, {"type": "DisruptionTarget"}]
    assert [condition["type"] for condition in patch["status"]["conditions"]] == ["DisruptionTarget"]
    assert status_patch(before, before)["status"] == {}
