"""Stabilization windows, scaling policies and the replica range of an HPA."""

import msgspec
import pytest

from kubesim.api.views import HorizontalPodAutoscalerSpec
from kubesim.controllers.horizontal_pod_autoscaler.limits import ConditionValue, ScalingHistory, set_condition_in_list


def spec(rules=None, minimum=2, maximum=100):
    fields = {"minReplicas": minimum, "maxReplicas": maximum}
    if rules is not None:
        rules = {"stabilizationWindowSeconds": 0, "policies": [policy("Pods", 1000)]} | rules
        fields["behavior"] = {"scaleUp": rules, "scaleDown": rules}
    return msgspec.convert(fields, HorizontalPodAutoscalerSpec)


def policy(type_, value, seconds=60):
    return {"type": type_, "value": value, "periodSeconds": seconds}


BOTH = [policy("Pods", 3), policy("Percent", 25)]


@pytest.mark.parametrize(
    ("limits", "current", "desired", "replicas", "reason"),
    [
        (spec(), 1, 9, 4, "ScaleUpLimit"),
        (spec(), 5, 11, 10, "ScaleUpLimit"),
        (spec(), 5, 10, 10, "DesiredWithinRange"),
        (spec(maximum=10), 5, 11, 10, "TooManyReplicas"),
        (spec(), 5, 1, 2, "TooFewReplicas"),
        (spec(), 5, 2, 2, "DesiredWithinRange"),
        (spec({"policies": BOTH}), 22, 99, 28, "ScaleUpLimit"),
        (spec({"policies": BOTH}), 22, 28, 28, "DesiredWithinRange"),
        (spec({"policies": BOTH}, maximum=28), 22, 99, 28, "TooManyReplicas"),
        (spec({"policies": BOTH}), 22, 2, 16, "ScaleDownLimit"),
        (spec({"policies": BOTH}), 22, 16, 16, "DesiredWithinRange"),
        (spec({"policies": BOTH}, minimum=16), 22, 2, 16, "TooFewReplicas"),
        (spec({"policies": BOTH, "selectPolicy": "Min"}), 22, 99, 25, "ScaleUpLimit"),
        (spec({"policies": BOTH, "selectPolicy": "Min"}), 22, 2, 19, "ScaleDownLimit"),
        (spec({"selectPolicy": "Disabled"}), 22, 2, 22, "ScaleDownLimit"),
        (spec({"policies": [policy("Percent", 10)]}), 50, 99, 56, "ScaleUpLimit"),  # 50 * 1.1 is more than 55.
        (spec({"policies": [policy("Percent", 80)]}, minimum=1), 20, 1, 3, "ScaleDownLimit"),
    ],
)
def test_one_step_is_limited(limits, current, desired, replicas, reason):
    result = ScalingHistory(current, 0, 300).normalize_desired_replicas(limits, current, desired, 1000)
    assert (result.replicas, result.scaling_limited.reason) == (replicas, reason)
    assert result.scaling_limited.status == str(replicas != desired)
    assert result.able_to_scale.reason == "ReadyForNewScale"


@pytest.mark.parametrize(
    ("limits", "steps"),
    [
        (
            spec(),
            [(10, 12, 12, "ReadyForNewScale"), (309, 4, 12, "ScaleDownStabilized"), (310, 3, 4, "ScaleDownStabilized")],
        ),
        (
            spec({"stabilizationWindowSeconds": 60}),
            [(59, 14, 10, "ScaleUpStabilized"), (60, 20, 14, "ScaleUpStabilized")],
        ),
        (
            spec({"stabilizationWindowSeconds": 60}),
            [(59, 6, 10, "ScaleDownStabilized"), (60, 4, 6, "ScaleDownStabilized")],
        ),
    ],
)
def test_a_recommendation_counts_for_the_stabilization_window(limits, steps):
    history = ScalingHistory(10, 0, 300)
    for now, desired, replicas, reason in steps:
        result = history.normalize_desired_replicas(limits, 10, desired, now)
        assert (result.replicas, result.able_to_scale.reason) == (replicas, reason)
        assert result.scaling_limited.status == "False"


@pytest.mark.parametrize(
    ("events", "now", "highest", "lowest"),
    [
        ([(0, 8, 10)], 59, 11, 5),
        ([(0, 8, 10)], 60, 13, 7),
        ([(0, 12, 10)], 59, 15, 9),
        ([(0, 8, 9), (30, 9, 10)], 59, 11, 5),
        ([(0, 2, 10)], 1, 10, 2),
        ([(0, 20, 10)], 1, 23, 10),
    ],
)
def test_a_policy_counts_from_the_replicas_at_the_start_of_its_period(events, now, highest, lowest):
    limits = spec({"policies": [policy("Pods", 3)]})
    history = ScalingHistory(10, 0, 300)
    for time, before, after in events:
        history.store_scale_event(limits.behavior, before, after, time)
    assert history.normalize_desired_replicas(limits, 10, 99, now).replicas == highest
    assert history.normalize_desired_replicas(limits, 10, 1, now).replicas == lowest


def test_the_history_predicts_when_a_limit_ends():
    behavior = spec({"stabilizationWindowSeconds": 40, "policies": [policy("Pods", 2)]}).behavior
    for before, desired in ((8, 20), (12, 2)):
        history = ScalingHistory(10, 5, 300)
        history.store_scale_event(behavior, before, 10, 0)
        assert history.rate_limit_end(behavior, 10, desired, [30, 60, 90]) == 60
        assert history.stabilization(behavior, 10, desired) == (40, 45)
    assert history.stabilization(None, 10, 20) is None
    assert history.stabilization(None, 11, 2) is None
    assert history.stabilization(None, 10, 2) == (300, 305)


def test_the_transition_time_of_a_condition_changes_only_with_its_status():
    conditions = []
    for now, type_, status in (("1", "A", "True"), ("2", "B", "True"), ("3", "A", "True"), ("4", "B", "False")):
        conditions = set_condition_in_list(conditions, type_, ConditionValue(status, now, ""), now)
    assert [(each["reason"], each["lastTransitionTime"]) for each in conditions] == [("3", "1"), ("4", "4")]


def test_the_longer_stabilization_window_decides_how_long_recommendations_are_kept():
    policies = [policy("Pods", 99)]
    behavior = {"scaleUp": {"stabilizationWindowSeconds": 0, "policies": policies}, "scaleDown": {"policies": policies}}
    limits = msgspec.convert({"maxReplicas": 20, "behavior": behavior}, HorizontalPodAutoscalerSpec)
    history = ScalingHistory(10, 0, 300)
    assert [history.normalize_desired_replicas(limits, 10, 2, now).replicas for now in (1, 299, 300)] == [10, 10, 2]


def test_a_scale_event_replaces_only_one_outdated_event():
    history = ScalingHistory(10, 0, 300)
    for now, before, after in ((10, 10, 11), (20, 11, 13), (100, 13, 17)):
        history.store_scale_event(spec({}).behavior, before, after, now)
    limits = spec({"policies": [policy("Pods", 1, seconds=600)]})
    assert history.normalize_desired_replicas(limits, 17, 2, 110).replicas == 17 - (1 + 4) - 1


def test_periods_and_windows_end_on_time_between_whole_seconds():
    limits = spec({"stabilizationWindowSeconds": 15, "policies": [policy("Pods", 3, seconds=15)]})
    for tenths in range(200):
        history = ScalingHistory(10, tenths / 10, 300)
        history.store_scale_event(limits.behavior, 7, 10, tenths / 10)
        assert history.normalize_desired_replicas(limits, 10, 99, (tenths + 150) / 10).replicas == 13
