"""How many replicas an HPA proposes, and how fast it may scale."""

from typing import Any

import pytest
from msgspec.structs import replace

from kubesim.api.stored import Stored
from kubesim.api.views import HorizontalPodAutoscalerBehavior as Behavior
from kubesim.api.views import HorizontalPodAutoscalerSpec as Spec
from kubesim.api.views import HPAScalingRules
from kubesim.api.views.autoscaling import HPAScalingPolicy
from kubesim.api.views.metrics import PodMetrics
from kubesim.controllers.horizontal_pod_autoscaler.limits import (
    IN_RANGE,
    TOO_FAST_DOWN,
    TOO_FAST_UP,
    TOO_FEW,
    TOO_MANY,
    ScalingHistory,
)
from kubesim.controllers.horizontal_pod_autoscaler.metrics_client import MetricsError, PodMetric, usages_of
from kubesim.controllers.horizontal_pod_autoscaler.replica_calculator import (
    Tolerances,
    calc_plain_metric_replicas,
    get_resource_replicas,
)
from kubesim.flags.configuration import HpaConfiguration

LONG_AGO = "1970-01-01T00:00:00Z"
NOW = 10_000.0


def pod(name: str, *, phase: str = "Running", ready: str = "True", cpu: str = "100m", **metadata: Any) -> Stored:
    condition = {"type": "Ready", "status": ready, "lastTransitionTime": LONG_AGO}
    container: dict[str, Any] = {"name": "c", "resources": {"requests": {"cpu": cpu}} if cpu else {}}
    return Stored(1, {
        "metadata": {"name": name, "namespace": "default", **metadata},
        "spec": {"containers": [container]},
        "status": {"phase": phase, "startTime": LONG_AGO, "conditions": [condition]},
    })  # fmt: skip


def wanted(pods: list[Stored], usage: dict[str, int], target: int = 50, current: int | None = None) -> int:
    metrics = {name: PodMetric(value, NOW) for name, value in usage.items()}
    count = len(pods) if current is None else current
    return get_resource_replicas(
        pods, metrics, target, "cpu", "", count, Tolerances(0.1, 0.1), NOW, HpaConfiguration()
    ).replicas


@pytest.mark.parametrize(
    ("usage", "replicas"),
    [
        ({"a": 50, "b": 50}, 2),
        ({"a": 54, "b": 54}, 2),
        ({"a": 75, "b": 75}, 3),
        ({"a": 10, "b": 10}, 1),
        ({"a": 90}, 2),
        ({"a": 10}, 2),
    ],
)
def test_desired_replicas_are_the_usage_ratio_times_the_number_of_pods(usage: dict[str, int], replicas: int) -> None:
    """A Pod without a metric never makes a change larger."""
    assert wanted([pod("a"), pod("b")], usage) == replicas


def test_failed_terminating_and_pending_pods_are_ignored_and_missing_data_is_an_error() -> None:
    going = pod("x", deletionTimestamp=LONG_AGO)
    assert wanted([pod("a"), going, pod("f", phase="Failed")], {"a": 100, "x": 900, "f": 900}, current=1) == 2
    assert wanted([pod("a"), pod("p", phase="Pending")], {"a": 120}) == 3
    assert wanted([pod("a"), pod("p", phase="Pending")], {"a": 80}) == 2
    with pytest.raises(MetricsError, match="missing request for cpu in container c of Pod a"):
        wanted([pod("a", cpu="")], {"a": 1})
    with pytest.raises(MetricsError, match="did not receive metrics for targeted pods"):
        wanted([pod("a")], {})
    with pytest.raises(MetricsError, match="no pods returned by selector"):
        wanted([], {"a": 1})


def test_an_average_value_target_needs_no_resource_requests() -> None:
    found = calc_plain_metric_replicas(
        [pod("a", cpu="")], {"a": PodMetric(250, NOW)}, 100, "cpu", 1, Tolerances(0.1, 0.1), NOW, HpaConfiguration()
    )
    assert (found.replicas, found.usage.average, found.usage.percent) == (3, 250, None)


SPEC = Spec(min_replicas=1, max_replicas=20)
UP = HPAScalingRules(
    policies=(HPAScalingPolicy(type="Pods", value=2, period_seconds=60),), stabilization_window_seconds=0
)
DOWN = HPAScalingRules(
    policies=(HPAScalingPolicy(type="Percent", value=50, period_seconds=60),), stabilization_window_seconds=0
)
RULED = replace(SPEC, behavior=Behavior(scale_up=UP, scale_down=DOWN))


def test_by_default_scale_up_at_most_doubles_and_scale_down_waits_five_minutes() -> None:
    history = ScalingHistory(5, 0.0, 300)
    up = history.normalize_desired_replicas(SPEC, 5, 30, 0.0)
    assert (up.replicas, up.scaling_limited) == (10, ("True", *TOO_FAST_UP))
    held = history.normalize_desired_replicas(SPEC, 10, 3, 100.0)
    assert (held.replicas, held.able_to_scale.reason) == (20, "ScaleDownStabilized")
    later = history.normalize_desired_replicas(SPEC, 10, 3, 500.0)
    assert (later.replicas, later.able_to_scale.reason, later.scaling_limited) == (
        3,
        "ReadyForNewScale",
        ("False", *IN_RANGE),
    )
    assert history.normalize_desired_replicas(replace(SPEC, min_replicas=4), 10, 3, 1000.0).scaling_limited == (
        "True",
        *TOO_FEW,
    )
    assert history.normalize_desired_replicas(replace(SPEC, max_replicas=8), 7, 9, 2000.0).scaling_limited == (
        "True",
        *TOO_MANY,
    )


def test_scaling_policies_count_the_changes_within_their_period() -> None:
    history = ScalingHistory(5, 0.0, 300)
    assert history.normalize_desired_replicas(RULED, 5, 9, 10.0)[::2] == (7, ("True", *TOO_FAST_UP))
    history.store_scale_event(RULED.behavior, 5, 7, 10.0)
    assert history.normalize_desired_replicas(RULED, 7, 9, 40.0).replicas == 7
    assert history.normalize_desired_replicas(RULED, 7, 9, 80.0).replicas == 9
    assert history.normalize_desired_replicas(RULED, 8, 1, 200.0)[::2] == (4, ("True", *TOO_FAST_DOWN))


def test_behavior_can_disable_scale_down_and_stabilize_scale_up() -> None:
    slow, never = replace(UP, stabilization_window_seconds=60), replace(DOWN, select_policy="Disabled")
    spec = replace(SPEC, behavior=Behavior(scale_up=slow, scale_down=never))
    history = ScalingHistory(4, 0.0, 300)
    held = history.normalize_desired_replicas(spec, 4, 6, 30.0)
    assert (held.replicas, held.able_to_scale.reason) == (4, "ScaleUpStabilized")
    assert history.normalize_desired_replicas(spec, 4, 6, 61.0).replicas == 6
    assert history.normalize_desired_replicas(spec, 6, 1, 200.0).replicas == 6


def test_a_pod_without_the_container_of_a_metric_has_no_usage_and_no_request() -> None:
    """A Pod without the container only counts as missing for averageValue, but fails a utilization target."""
    measured = Stored(1, {"metadata": {"name": "old"}, "containers": [{"name": "c", "usage": {"cpu": "1"}}]})
    assert usages_of(measured.view(PodMetrics), "cpu", "sidecar") == {}
    with pytest.raises(MetricsError, match="container sidecar not found in Pod old"):
        get_resource_replicas(
            [pod("old")],
            {"old": PodMetric(1, NOW)},
            50,
            "cpu",
            "sidecar",
            1,
            Tolerances(0.1, 0.1),
            NOW,
            HpaConfiguration(),
        )


def test_a_ready_condition_needs_no_transition_time() -> None:
    status = {"phase": "Running", "startTime": LONG_AGO, "conditions": [{"type": "Ready", "status": "True"}]}
    assert wanted([Stored(1, pod("a").object | {"status": status})], {"a": 100}) == 2
