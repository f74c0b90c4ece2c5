"""The last stop on the page of `kubesim run`: the results of an experiment, or the doubts of a scenario."""

import json
from pathlib import Path

import pytest

from kubesim.history.recording import decode_lines
from kubesim.scenario.teaching.last_stop import describe_doubts
from kubesim.web import data_of
from tests.cli.learn.test_no_verdict import JOB_SUCCEEDS, NODES_EXIST, UNRUN_JOB, WEB
from tests.scenario.experiment.small import PEAK, STEPS, write_experiment


@pytest.fixture
def last_stop(call, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))

    def run(*options):
        call("run", "scenario.yaml", "--quiet", "--trace", "run.jsonl", *options)
        return data_of(list(decode_lines(Path("run.jsonl").read_bytes().splitlines())))["stops"][-1]

    return run


def test_an_experiment_ends_with_its_verdict_the_measurements_of_all_cases_and_its_settings(last_stop, tmp_path):
    measurements = [PEAK | {"case": "b"}, PEAK | {"case": "a", "title": "Few Pods", "atMost": 5}]
    write_experiment(tmp_path, cases={"a": "First", "b": "Second"}, measurements=measurements)
    missed = last_stop()
    assert (missed["title"], missed["say"]) == ("Results", [["strong", {}, "Goals met: 1 of 2."]])
    assert missed["tables"] == [
        {
            "heading": "First (this run)",
            "rows": [{"title": "Few Pods", "value": "3", "goal": "at most 5", "isMet": True}],
        },
        {"heading": "Second", "rows": [{"title": "Most Pods", "value": "3", "goal": "at most 2", "isMet": False}]},
        {"heading": "Settings", "rows": [{"title": "Replicas", "value": "3"}]},
    ]
    assert last_stop("--set", "replicas=2")["say"] == [["strong", {}, "All goals are met."]]


def test_the_report_of_a_recording_or_of_the_experiment_itself_is_that_of_its_run(call, last_stop, tmp_path):
    write_experiment(tmp_path)
    assert last_stop("--report", "run.html")["title"] == "Results"
    for source in ("run.jsonl", "scenario.yaml"):
        assert call("report", source, "again.html").code == 0
        assert Path("again.html").read_bytes() == Path("run.html").read_bytes()


def test_a_doubt_keeps_its_code_spans():
    assert describe_doubts(["no pod/a_*; write `a_b`"]) == r"no pod/a\_\*; write `a_b`"


def test_a_solution_with_a_doubt_has_no_verdict(last_stop, tmp_path):
    write_experiment(tmp_path, {"steps": [*STEPS, {"at": 11} | UNRUN_JOB]}, measurements=[PEAK | {"atMost": 9}])
    stop = last_stop()
    assert stop["say"] == [["strong", {}, "No verdict, although all goals are met."]]
    assert "assumed exit code 0" in str(stop["note"])


@pytest.mark.parametrize(
    ("step", "expectations", "is_undecided"),
    [
        (UNRUN_JOB, [JOB_SUCCEEDS], True),
        (UNRUN_JOB, [JOB_SUCCEEDS, {"always": {"get": "nodes", "count": 9}}], False),
        (WEB, [NODES_EXIST], False),
    ],
)
def test_only_a_scenario_without_a_verdict_ends_with_its_doubts(last_stop, tmp_path, step, expectations, is_undecided):
    spec = {"title": "Mine", "until": 20, "steps": [step], "expect": expectations}
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "mine"}}
    (tmp_path / "scenario.yaml").write_text(json.dumps(document | {"spec": spec}))
    stop = last_stop()
    assert (stop["title"] == "No verdict", "assumed exit code 0" in str(stop["note"])) == (is_undecided, is_undecided)
