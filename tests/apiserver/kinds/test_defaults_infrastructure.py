"""Defaults of infrastructure kinds, and fields that are written even when they are empty."""

import pytest

from kubesim.api.resources import (
    API_SERVICES,
    CLUSTER_ROLES,
    CSI_DRIVERS,
    INGRESS_CLASSES,
    INGRESSES,
    LEASES,
    NODES,
    POD_DISRUPTION_BUDGETS,
    PRIORITY_LEVELS,
    RESOURCE_CLAIMS,
    Resource,
)
from kubesim.apiserver.kinds.builtin import kind_of


@pytest.mark.parametrize(
    ("resource", "given", "made"),
    [
        (LEASES, {}, {"spec": {}}),
        (CLUSTER_ROLES, {}, {"rules": None}),
        (INGRESSES, {}, {"spec": {}, "status": {"loadBalancer": {}}}),
        (INGRESS_CLASSES, {"spec": {"parameters": {"kind": "P"}}},
         {"spec": {"parameters": {"kind": "P", "scope": "Cluster"}}}),
        (POD_DISRUPTION_BUDGETS, {"spec": {}}, {"spec": {}, "status": {
            "disruptionsAllowed": 0, "currentHealthy": 0, "desiredHealthy": 0, "expectedPods": 0}}),
        (RESOURCE_CLAIMS, {"spec": {"devices": {"requests": [{"exactly": {"deviceClassName": "a"}}]}}},
         {"spec": {"devices": {"requests": [
             {"exactly": {"deviceClassName": "a", "allocationMode": "ExactCount", "count": 1}}]}}, "status": {}}),
        (API_SERVICES, {"spec": {"service": {"name": "a"}}},
         {"spec": {"service": {"name": "a", "port": 443}}, "status": {}}),
        (PRIORITY_LEVELS, {"spec": {"limited": {"limitResponse": {"type": "Queue", "queuing": {"queues": 2}}}}},
         {"spec": {"limited": {"nominalConcurrencyShares": 30, "lendablePercent": 0, "limitResponse": {
             "type": "Queue", "queuing": {"queues": 2, "handSize": 8, "queueLengthLimit": 50}}}}, "status": {}}),
    ],
)  # fmt: skip
def test_omitted_fields_get_their_defaults(resource: Resource, given: dict, made: dict) -> None:
    assert kind_of(resource).with_defaults(given) == made
    assert kind_of(resource).with_defaults(made) is made


def test_a_csi_driver_gets_its_defaults_and_keeps_explicit_values() -> None:
    spec = kind_of(CSI_DRIVERS).with_defaults({"spec": {"attachRequired": False}})["spec"]
    assert spec["attachRequired"] is False
    assert spec["volumeLifecycleModes"] == ["Persistent"]


def test_a_node_without_a_status_gets_an_empty_node_info() -> None:
    """`kubectl describe` expects these fields to be present."""
    assert kind_of(NODES).with_defaults({})["status"]["nodeInfo"]["kubeletVersion"] == ""
