"""An invalid experiment is refused when it is loaded, with its line."""

import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.library import experiments, library
from tests.scenario.experiment.small import PEAK, PODS, SPEC, STEPS, write_experiment

SIX = {"title": "X", "values": [1, 2, 3, 4, 5, 6], "default": 1}


def measuring(**fields):
    return {"measurements": [{"title": "X", "atMost": 1} | fields]}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (measuring(), "exactly one of failedRequests, latency"),
        (measuring(highest=PODS), "highest: there is no such field; valid fields: .* peak, lowest"),
        (measuring(peak=PODS, atLeast=1), "exactly one of atMost, atLeast"),
        (measuring(peak=PODS, atMost="5s"), "must be a number"),
        (measuring(failedRequests="user"), "traffic 'user'.*users"),
        (measuring(times="deletd pod"), "moment 'deletd'"),
        (measuring(peak=PODS | {"distinct": "spec.node"}), "spec.node"),
        (measuring(peak=PODS | {"sum": "spec.prio"}), "spec.prio"),
        (measuring(peak=PODS | {"sum": "spec.priority", "distinct": "spec.nodeName"}), "both distinct and sum"),
        (
            {"charts": [{"title": "X", "series": [{"label": "X", "since": "created pod", "line": True}]}]},
            "requires count",
        ),
        ({"spec": {"parameters": {"replicas": SIX | {"hidden": True}}}}, "a setting that is not hidden"),
        (measuring(timeUntil={"get": "deplyment/web"}), "deplyment"),
        (measuring(peak=PODS, until=2), "starts at 4 s, but ends at 2 s"),
        (measuring(peak=PODS, atMost="${replicas}"), "atMost: this must be the same in all runs"),
        (measuring(peak=PODS, title="Of ${replicas}"), "title: this must be the same in all runs"),
        (measuring(peak=PODS, hint="Not ${replicas}"), "hint: this must be the same in all runs"),
        ({"spec": {"until": "${replicas}m"}}, "until: this must be the same in all runs"),
        (
            {"spec": {"parameters": {"replicas": SIX, "names": {"a": "A"}}}, "cases": "${names}"},
            "write the names of the cases here",
        ),
        ({"measurements": [PEAK, PEAK]}, "the same title"),
        ({"cases": {"a": "A", "b": "B"}}, "needs a case: a or b"),
        ({"marks": [{"label": "X", "at": 5, "until": 4}]}, "until requires an earlier at"),
        ({"charts": [{"requests": "users", "per": "spec.nodeName"}]}, "per requires series"),
        ({"charts": [{"requests": "users", "rows": ["a"]}]}, "rows requires per"),
        ({"spec": {"steps": [*STEPS, {"case": "a", "say": "X"}]}}, "case 'a'"),
        ({"spec": {"traffic": [SPEC["traffic"][0] | {"case": "a"}]}}, "case 'a'"),
        ({"spec": {"expect": [{"always": PODS}]}}, "goals instead of expectations"),
        ({"spec": {"parameters": {"replicas": 3}}}, "needs a parameter with title"),
        ({"spec": {"parameters": {"replicas": SIX | {"default": 9}}}}, "9 is not one of"),
        ({"spec": {"parameters": {"replicas": {"title": "X", "default": 1, "min": 1, "max": 9}}}}, "2 to 6 different"),
        (
            {"spec": {"parameters": dict.fromkeys(["replicas", "a", "b"], SIX)}},
            "216 combinations exceed the limit of 100",
        ),
    ],
)
def test_an_error_names_its_line(tmp_path, arguments, message):
    with pytest.raises(ScenarioError, match=rf"scenario.yaml, line \d+: .*{message}"):
        load_scenario(write_experiment(tmp_path, **arguments))


def test_the_built_in_experiments_load_and_have_no_name_of_a_lesson():
    assert experiments().keys().isdisjoint(library())
    assert all(load_scenario(path).experiment for path in experiments().values())
