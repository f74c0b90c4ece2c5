"""Tests of kubesim.controllers.node_lifecycle.zones."""

import pytest

from kubesim.api.views import Node, ObjectMeta
from kubesim.controllers.node_lifecycle.zones import (
    ZoneCount,
    ZoneState,
    compute_zone_state,
    eviction_rate,
    get_zone_key,
    plan_disruption,
)
from kubesim.flags.configuration import NodeLifecycleConfiguration

CONFIG = NodeLifecycleConfiguration()
NORMAL, PARTIAL, FULL = ZoneState.NORMAL, ZoneState.PARTIAL_DISRUPTION, ZoneState.FULL_DISRUPTION


@pytest.mark.parametrize(
    ("ready", "not_ready", "expected"),
    [
        (3, 0, NORMAL),
        (1, 2, NORMAL),  # 67 %, but only two nodes.
        (3, 3, NORMAL),  # 50 %
        (2, 3, PARTIAL),  # 60 %
        (9, 11, PARTIAL),  # Exactly 55 %.
        (0, 1, FULL),
        (0, 0, NORMAL),
    ],
)
def test_a_zone_is_disrupted_when_most_of_its_nodes_are_not_ready(
    ready: int, not_ready: int, expected: ZoneState
) -> None:
    """The threshold is at least 55% of the nodes, and more than two. A network failure is then more likely."""
    assert compute_zone_state(ZoneCount(ready, not_ready), CONFIG) is expected


def test_evictions_slow_down_in_a_large_zone_and_stop_in_a_small_one() -> None:
    """The rates are one node per 10 s normally, one per 100 s in a large disrupted zone, and 0 in a small one."""
    assert eviction_rate(NORMAL, 10, CONFIG) == 0.1
    assert eviction_rate(FULL, 10, CONFIG) == 0.1
    assert eviction_rate(PARTIAL, 51, CONFIG) == 0.01
    assert eviction_rate(PARTIAL, 50, CONFIG) == 0.0


def test_one_fully_disrupted_zone_of_two_is_evicted_at_the_normal_rate() -> None:
    """The other zone can run the Pods, so there is no reason to wait."""
    plan = plan_disruption({"a": ZoneCount(0, 5), "b": ZoneCount(5, 0)}, {"a": NORMAL, "b": NORMAL}, CONFIG)
    assert plan.states == {"a": FULL, "b": NORMAL}
    assert plan.rates == {"a": 0.1}
    assert not plan.enters_full_disruption


def test_nothing_is_evicted_when_all_zones_are_fully_disrupted() -> None:
    """If no node is ready, the controller assumes that the control plane itself is disconnected."""
    plan = plan_disruption({"a": ZoneCount(0, 5), "b": ZoneCount(0, 1)}, {"a": NORMAL, "b": FULL}, CONFIG)
    assert plan.enters_full_disruption
    assert plan.rates == {"a": 0.0, "b": 0.0}
    again = plan_disruption({"a": ZoneCount(0, 5), "b": ZoneCount(0, 1)}, plan.states, CONFIG)
    assert not again.enters_full_disruption  # It was said once.
    assert again.rates == {}


def test_all_grace_periods_restart_when_the_first_node_recovers_from_a_total_outage() -> None:
    plan = plan_disruption({"a": ZoneCount(1, 4), "b": ZoneCount(0, 1)}, {"a": FULL, "b": FULL}, CONFIG)
    assert plan.leaves_full_disruption
    assert plan.states == {"a": PARTIAL, "b": FULL}
    assert plan.rates == {"a": 0.0, "b": 0.1}


def test_a_new_zone_gets_an_eviction_rate_and_a_zone_without_nodes_is_removed() -> None:
    plan = plan_disruption({"new": ZoneCount(1, 0)}, {"old": NORMAL}, CONFIG)
    assert plan.states == {"new": NORMAL}
    assert plan.rates == {"new": 0.1}


def test_a_cluster_without_nodes_is_not_disrupted() -> None:
    assert not plan_disruption({}, {}, CONFIG).enters_full_disruption


def test_region_and_zone_make_the_key_of_a_zone() -> None:
    labels = {"topology.kubernetes.io/region": "eu", "topology.kubernetes.io/zone": "1"}
    other = labels | {"topology.kubernetes.io/region": "us"}
    assert get_zone_key(Node()) == ""
    assert get_zone_key(Node(metadata=ObjectMeta(labels=labels))) != get_zone_key(
        Node(metadata=ObjectMeta(labels=other))
    )
    old = {"failure-domain.beta.kubernetes.io/region": "eu", "failure-domain.beta.kubernetes.io/zone": "1"}
    assert get_zone_key(Node(metadata=ObjectMeta(labels=old))) == get_zone_key(Node(metadata=ObjectMeta(labels=labels)))
