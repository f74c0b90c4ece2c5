"""The patch from one Pod status to the next."""

from kubesim.kubelet.status.status_manager import status_patch


def test_an_unchanged_status_needs_no_patch() -> None:
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    assert status_patch(status, {**status}) == {}


def test_only_what_changed_is_sent() -> None:
    old = {
        "phase": "Pending",
        "reason": "x",
        "qosClass": "Burstable",
        "conditions": [{"type": "Ready", "status": "False", "reason": "r"}, {"type": "PodScheduled", "status": "True"}],
        "containerStatuses": [{"name": "c", "ready": False}],
    }
    new = {
        "phase": "Running",
        "qosClass": "Burstable",
        "conditions": [{"type": "Ready", "status": "True"}, {"type": "PodScheduled", "status": "True"}],
        "containerStatuses": [{"name": "c", "ready": True}],
    }
    assert status_patch(old, new) == {
        "reason": None,
        "phase": "Running",
        "conditions": [{"reason": None, "status": "True", "type": "Ready"}],
        "$setElementOrder/conditions": [{"type": "Ready"}, {"type": "PodScheduled"}],
        "containerStatuses": [{"name": "c", "ready": True}],
    }


def test_the_patch_omits_conditions_of_other_components() -> None:
    others = {"type": "DisruptionTarget", "status": "True"}
    assert status_patch({"conditions": []}, {"conditions": [others]}) == {}
    assert status_patch({"conditions": [others]}, {"conditions": []}) == {}


def test_a_removed_address_is_deleted_with_a_patch_directive() -> None:
    patch = status_patch({"podIPs": [{"ip": "10.0.0.1"}]}, {"podIPs": [{"ip": "10.0.0.2"}]})
    assert patch["podIPs"] == [{"ip": "10.0.0.2"}, {"$patch": "delete", "ip": "10.0.0.1"}]
