"""The measurements, marks and charts of small runs."""

import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.experiment.outcomes import run_experiment
from tests.scenario.experiment.small import PEAK, PODS, SPEC, STEPS, write_experiment


def outcome_of(directory, *settings, spec=None, **experiment):
    return run_experiment(load_scenario(write_experiment(directory, spec, **experiment)), settings)


def replicas(number):
    return {"get": "deployment/web", "where": {"spec.replicas": number}}


@pytest.mark.parametrize(
    ("number", "measurement", "text"),
    [
        (0, {"failedRequests": "users"}, "29"),
        (0, {"failedRequests": "users", "until": 10}, "0"),
        (3, {"latency": "users"}, "250 ms"),
        (0, {"latency": "users", "from": 20}, "no answers"),
        (3, {"timeUntil": replicas(3)}, "6 s"),
        (3, {"timeUntil": replicas(1)}, "over 36 s"),
        (3, {"timeUntilFirst": "created pod"}, "6 s"),
        (3, {"times": "created pod"}, "2"),
        (3, {"times": "attempt", "from": 0}, "3"),
        (3, {"times": {"see": "deployment.complete", "where": {"name": "other"}}}, "0"),
        (3, {"peak": PODS | {"distinct": "spec.nodeName"}}, "2"),
        (3, {"lowest": PODS | {"ready": True}}, "1"),
        (3, {"integral": PODS}, "1.6"),
        (3, {"peak": {"get": "deployments", "sum": "spec.replicas"}}, "3"),
        (3, {"peak": PODS | {"sum": "spec.terminationGracePeriodSeconds"}}, "90"),
        (7, {"peak": PODS}, "7"),
    ],
)
def test_a_measurement_has_its_exact_value(tmp_path, number, measurement, text):
    outcome = outcome_of(tmp_path, f"replicas={number}", measurements=[{"title": "X", "atMost": 100} | measurement])
    (result,) = outcome.results
    assert result.text == text
    assert result.is_met == text[0].isdigit()


def test_each_case_has_its_steps_traffic_marks_and_measurements(tmp_path):
    scale = {
        "case": "busy",
        "forEach": {"N": [4, 5]},
        "steps": [{"after": 1, "kubectl": "scale deploy web --replicas=${N}"}],
    }
    outcome = outcome_of(
        tmp_path,
        spec={"steps": [*STEPS, scale], "traffic": [SPEC["traffic"][0] | {"case": "busy"}]},
        cases={"calm": "Calm", "busy": "Busy"},
        measurements=[PEAK | {"case": "busy"}, PEAK | {"title": "Other", "case": "calm"}],
        marks=[{"label": "new", "each": "created pod"}, {"label": "rest", "case": "calm", "at": 5, "until": 9}],
    )
    calm, busy = outcome.cases
    assert [each.value for each in outcome.results] == [5, 3]
    assert [(each.label, each.times, each.until) for each in calm.marks] == [("rest", [5], 9), ("new", [10], None)]
    assert [each.times for each in busy.marks] == [[10, 11, 12]]
    assert calm.charts[0] == {"": [[(4, 0)], [(4, 0)]]}


def test_a_request_counts_in_the_bar_in_which_it_was_sent(tmp_path):
    cluster = {"images": {"example.com/web": {"answerTime": "5s", "http": [{"body": "ok"}]}}}
    failed, answered = outcome_of(tmp_path, spec={"cluster": cluster}).cases[0].charts[0][""]
    assert failed == [(4, 1)]
    assert answered == [(4, 0)]


def test_a_chart_has_a_row_for_each_value_of_a_field_or_for_each_object_with_a_state(tmp_path):
    states = [{"label": "exists", "since": "created pod"}, {"label": "deleted", "since": "deleted pod"}]
    charts = [
        {"title": "Nodes", "per": "metadata.labels.app", "series": [{"label": "Pods", "count": PODS}]},
        {"title": "Pods", "series": states},
    ]
    counts, pods = outcome_of(tmp_path, "replicas=0", charts=charts).cases[0].charts
    assert counts == {"web": [[(4, 1), (10, 0)]]}
    assert list(pods.values()) == [[[(4, 1), (10, 0)], [(4, 0), (10, 1)]]]


def test_a_listed_row_exists_without_any_object(tmp_path):
    chart = {"title": "Pods", "per": "metadata.labels.app", "rows": ["db"], "series": [{"label": "All", "count": PODS}]}
    (rows,) = outcome_of(tmp_path, charts=[chart]).cases[0].charts
    assert list(rows) == ["db", "web"]
    assert rows["db"] == [[(4, 0)]]


def test_a_step_that_waits_in_vain_still_gives_measurements(tmp_path):
    steps = [*STEPS, {"when": replicas(9), "kubectl": "get pods"}]
    assert outcome_of(tmp_path, spec={"steps": steps}).results[0].value == 3


def test_a_rejected_command_gives_the_error_of_the_api_server(tmp_path):
    steps = [STEPS[0], {"kubectl": """patch deployment web -p '{"spec":{"minReadySeconds":-${replicas}}}'"""}]
    outcome = outcome_of(tmp_path, spec={"steps": steps})
    assert "spec.minReadySeconds: Invalid value: -3" in outcome.rejection
    assert not outcome.is_solution


def test_a_rejected_flag_gives_the_error_of_its_component(tmp_path):
    timeout = {"title": "Timeout", "values": [100, 1000], "default": 1000}
    cluster = {"etcdMembers": 3, "extraConfig": {"etcd.election-timeout": "${timeout}"}}
    spec = {"parameters": SPEC["parameters"] | {"timeout": timeout}, "cluster": cluster}
    rejection = outcome_of(tmp_path, "timeout=100", spec=spec).rejection
    assert "5 times" in rejection
    assert "scenario.yaml" not in rejection


@pytest.mark.parametrize("line", ["scale deployment wbe --replicas=1", "wait deploy/web --for=delete --timeout=1s"])
def test_a_missing_object_or_a_timeout_is_no_rejection_of_the_settings(tmp_path, line):
    with pytest.raises(ScenarioError, match=r"line \d+: steps.1.kubectl: .*\n.*mayFail"):
        outcome_of(tmp_path, spec={"steps": [STEPS[0], {"kubectl": line}]})
