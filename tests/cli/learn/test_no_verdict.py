"""Commands whose run would pass, but has a doubt."""

import json

import pytest

from kubesim.testing.sweeps.results import read_results
from tests.scenario.experiment.small import STEPS, write_experiment

WEB = {"kubectl": "create deployment web --image=nginx"}
UNRUN_JOB = {"kubectl": "create job work --image=node:22 -- node -e 'process.exit(1)'"}
NODES_EXIST = {"always": {"get": "nodes", "count": 3}}
JOB_SUCCEEDS = {"eventually": {"get": "job/work", "where": {"status.succeeded": 1}}}
MISSPELT = {"never": {"get": "pods", "selector": "app=wbe", "where": {"status.phase": "Failed"}}}


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("COLUMNS", "400")


@pytest.fixture
def scenario(tmp_path):
    def write(steps, expect):
        spec = {"title": "Mine", "until": 20, "steps": steps, "expect": expect}
        document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "mine"}}
        (tmp_path / "scenario.yaml").write_text(json.dumps(document | {"spec": spec}, indent=1))
        return "scenario.yaml"

    return write


def words(text):
    return " ".join(text.split())


@pytest.mark.parametrize(
    ("step", "expectation", "doubt"),
    [
        (UNRUN_JOB, JOB_SUCCEEDS, "behavior"),
        (WEB, MISSPELT, "there was no Pod with app=wbe at any time during the run; correct it, or write `never`"),
        ({"fault": {"slow": ["node-1", "control-plane"], "seconds": 9}}, NODES_EXIST, "write latency instead"),
        ({"fault": {"pause": "runtime/node-1"}}, NODES_EXIST, 'no effect on "runtime/node-1"'),
        ({"kubectl": "create job j --image=busybox -- true\nget pods"}, NODES_EXIST, "read as one command"),
        ({"kubectl": [WEB["kubectl"], *["rollout pause deployment/web"] * 2]}, NODES_EXIST, "is already paused"),
        ({"kubectl": [WEB["kubectl"], "rollout resume deployment/web"]}, NODES_EXIST, "is not paused"),
    ],
)
def test_a_doubt_withholds_the_pass_and_the_report_is_written(call, scenario, tmp_path, step, expectation, doubt):
    ran = call("run", scenario([step], [expectation]), "--quiet", "--trace", "run.jsonl")
    assert ran.code == 2
    assert doubt in words(ran.out).partition("? No verdict: ")[2]
    assert "No verdict, with 1 of 1 expectations met" in ran.out
    recording = (tmp_path / "run.jsonl").read_text()
    assert "? No verdict: " in recording
    assert json.loads(recording.splitlines()[-1])["end"]


def test_a_failure_with_a_doubt_stays_a_failure(call, scenario):
    ran = call("run", scenario([UNRUN_JOB], [JOB_SUCCEEDS, {"always": {"get": "nodes", "count": 4}}]))
    assert ran.code == 1
    assert "No verdict" not in ran.out
    assert "assumed: kubesim did not run" in ran.out


def test_never_without_where_expects_an_absence(call, scenario):
    assert call("run", scenario([WEB], [{"never": {"get": "pods", "selector": "app=wbe"}}])).code == 0


@pytest.mark.parametrize(
    ("last", "code"),
    [
        ({"after": 5, "kubectl": "get jobs"}, 0),
        ({"kubectl": "wait --for=condition=Complete job/work"}, 2),
        ({"when": JOB_SUCCEEDS["eventually"], "kubectl": "get jobs"}, 2),
    ],
)
def test_without_expectations_only_a_wait_makes_a_claim(call, scenario, last, code):
    assert call("run", scenario([UNRUN_JOB, last], [])).code == code


def test_a_sweep_counts_the_runs_without_a_verdict(call, scenario, tmp_path):
    swept = call("sweep", scenario([WEB], [MISSPELT]), "--seeds", "2", "--jobs", "1", "--results", "results.jsonl")
    assert swept.code == 2
    assert "2 runs, 0 failed, 2 without a verdict" in swept.out
    assert all("app=wbe" in each.no_verdict for each in read_results(tmp_path / "results.jsonl"))


def test_only_the_solution_of_an_experiment_has_no_verdict(call, tmp_path):
    write_experiment(tmp_path, {"steps": [*STEPS, {"at": 11, "fault": {"pause": "runtime/node-1"}}]})
    missed = call("run", "scenario.yaml", "--quiet")
    solved = call("run", "scenario.yaml", "--quiet", "--set", "replicas=2")
    assert (missed.code, solved.code) == (0, 2)
    assert "No verdict" not in missed.out
    assert 'no effect on "runtime/node-1"' in words(solved.out).partition("No verdict, although all goals are met")[2]
    assert "Fewer Pods cost less" not in solved.out


def test_what_if_lists_a_doubt_and_keeps_its_exit_code(call, scenario):
    file = scenario([WEB, UNRUN_JOB], [])
    table = call("what-if", "scale", "deployment/web", "2", "--on", file)
    (assumption,) = json.loads(call("what-if", "drain", "node-1", "--on", file, "-o", "json").out)["assumptions"]
    assert table.code == 0
    assert "work" in assumption
    assert table.out.endswith(f"\nassumed: {assumption}\n")
