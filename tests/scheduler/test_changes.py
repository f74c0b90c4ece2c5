"""Which changes may matter to a waiting Pod."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler.event_handlers import assigned_pod_changes, node_changes, waiting_pod_changes
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.pod_info import PodInfo


@pytest.mark.parametrize(
    ("changed", "events"),
    [
        ({}, []),
        ({"cpu": "8"}, [ClusterEvent.NODE_ALLOCATABLE]),
        ({"labels": {"disk": "ssd"}}, [ClusterEvent.NODE_LABEL]),
        ({"unschedulable": True}, []),
        ({"taints": [{"key": "a", "effect": "NoSchedule"}]}, [ClusterEvent.NODE_TAINT]),
        ({"cpu": "8", "labels": {"x": "y"}}, [ClusterEvent.NODE_ALLOCATABLE, ClusterEvent.NODE_LABEL]),
    ],
)
def test_node_updates_are_classified_into_cluster_events(
    node: Callable[..., Stored], changed: dict[str, Any], events: list[ClusterEvent]
) -> None:
    assert node_changes(node("n").view(Node), node("n", **changed).view(Node)) == events


@pytest.mark.parametrize(
    ("changed", "events"),
    [
        ({}, [ClusterEvent.POD_UPDATE]),
        ({"labels": {"a": "b"}}, [ClusterEvent.POD_LABEL]),
        ({"requests": {"cpu": "1"}}, [ClusterEvent.POD_SCALE_DOWN]),
        ({"requests": {"cpu": "3"}}, [ClusterEvent.POD_UPDATE]),
        ({"tolerations": [{"operator": "Exists"}]}, [ClusterEvent.POD_TOLERATION]),
    ],
)
def test_updates_of_a_pending_pod_are_classified_into_cluster_events(
    info: Callable[..., PodInfo], changed: dict[str, Any], events: list[ClusterEvent]
) -> None:
    before = {"requests": {"cpu": "2"}}
    assert waiting_pod_changes(info(**before), info(generation=2, **(before | changed))) == events


def test_removing_the_last_scheduling_gate_is_an_event(info: Callable[..., PodInfo]) -> None:
    two, one = [{"name": "a"}, {"name": "b"}], [{"name": "a"}]
    gated = info(schedulingGates=two)
    assert waiting_pod_changes(gated, info(generation=2, schedulingGates=one)) == [ClusterEvent.POD_UPDATE]
    assert waiting_pod_changes(gated, info(generation=2)) == [ClusterEvent.POD_GATES_ELIMINATED]


def test_only_label_and_request_changes_of_an_assigned_pod_are_events(info: Callable[..., PodInfo]) -> None:
    before = info(requests={"cpu": "2"})
    assert assigned_pod_changes(before, info(requests={"cpu": "2"}, phase="Running")) == []
    assert assigned_pod_changes(before, info(requests={"cpu": "1"})) == [ClusterEvent.ASSIGNED_POD_SCALE_DOWN]
    relabelled = info(requests={"cpu": "2"}, labels={"a": "b"})
    assert assigned_pod_changes(before, relabelled) == [ClusterEvent.ASSIGNED_POD_LABEL]


def test_uncordoning_counts_as_a_taint_change(node: Callable[..., Stored]) -> None:
    assert node_changes(node("n", unschedulable=True).view(Node), node("n").view(Node)) == [ClusterEvent.NODE_TAINT]
    assert node_changes(node("n").view(Node), node("n", unschedulable=True).view(Node)) == []
