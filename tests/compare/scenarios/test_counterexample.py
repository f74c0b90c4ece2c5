"""A run on a real cluster that misses the state of a counterexample has not checked its property."""

import io
from pathlib import Path

import pytest
from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.cli.comparison.counterexample import advice_for
from kubesim.cli.comparison.lessons import exit_code
from kubesim.cli.comparison.recordings import show
from kubesim.cli.comparison.table import lesson_verdict
from kubesim.cli.shared.timeline import Timeline
from kubesim.compare.real_cluster.fitting import with_spec
from kubesim.compare.scenarios.request import RealRuns
from kubesim.compare.scenarios.simulating import has_transient_state, simulate
from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import compare_runs
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.running.staged_run import StagedRun
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.sim import run
from kubesim.testing.repeating.limits import with_pytest_options

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: scaled}
spec:
  title: Scaled
  until: %s
  steps: [{kubectl: create deployment web --image=nginx}, {at: 20s, kubectl: scale deployment/web --replicas=3}]
  counterexample: {property: Few Pods, state: {Deployment/web: {pods: %s}}}
"""


@pytest.fixture
def saved(tmp_path):
    def load(until, pods):
        (tmp_path / "scenario.yaml").write_text(SCENARIO % (until, pods))
        return load_scenario(tmp_path / "scenario.yaml")

    return load


def report_of(loaded):
    """Both runs end a little after the scenario, as they do in a comparison with a real cluster."""
    outline = Outline.of(loaded).model_copy(update={"is_transient": has_transient_state(loaded)})
    recording = simulate(with_spec(loaded, until=loaded.scenario.spec.until + 0.05), 1, outline)
    rows = [json_codec.loads(line) for line in recording.splitlines()]
    runs = [replace(run_of(rows, "run"), rows=tuple(rows))]
    return judge_lesson(compare_runs(runs, runs, Rules()), Rules())


def compared(loaded):
    report = report_of(loaded)
    return report.expectations[0], lesson_verdict(report, everything=False)[0].plain


@pytest.mark.parametrize(
    ("until", "pods", "is_transient"), [("20s", 2, True), ("20s", 3, False), ("30s", 3, False), ("20s", 9, False)]
)
def test_a_state_is_transient_only_if_it_ends(saved, until, pods, is_transient):
    assert has_transient_state(saved(until, pods)) == is_transient


@pytest.mark.parametrize("until", ["20s", "20.002s"])
def test_a_state_that_ends_when_the_new_pods_are_ready_is_transient(saved, until):
    assert has_transient_state(saved(until, "3, ready: 1"))


def test_a_missed_transient_state_is_not_checked_and_gets_no_tick(saved):
    row, verdict = compared(saved("20s", 2))
    assert (row.status, *row.cells) == ("not recorded", "-", "-")
    assert "transient" in row.remark
    assert verdict.startswith("? The counterexample could not be checked.")


@pytest.mark.parametrize(("until", "pods", "code"), [("20s", 2, 2), ("30s", 3, 0)])
def test_a_comparison_that_cannot_check_the_state_is_no_success(saved, until, pods, code):
    report = report_of(saved(until, pods))
    assert show(report, everything=False, report=None, output="json") == code
    assert exit_code([LessonResult("scaled", report)]) == code


def test_a_comparison_without_events_is_no_success(saved, capsys):
    report = replace(report_of(saved("30s", 3)), expectations=None, same=())
    assert show(report, everything=False, report=None, output="text") == 2
    assert "? nothing to compare" in capsys.readouterr().out


def test_a_reached_state_is_marked_as_a_failure(saved):
    row, verdict = compared(saved("30s", 3))
    assert (row.status, *row.cells) == ("agrees", "✘ yes", "✘ yes")
    assert row.as_object()["a"] == {"met": True}
    assert verdict == "✔ A and B agree."


def test_a_real_run_that_misses_the_state_reports_no_success(saved):
    loaded = saved("30s", 9)
    output = io.StringIO()
    timeline = Timeline(output, quiet=True)

    async def play():
        async with ScenarioRun(loaded, lambda _: None).cluster as cluster:
            return await StagedRun(loaded, timeline.show_line, cluster, None).play()

    timeline.verdicts(run(play), 1)
    assert "? No verdict: this run does not reach" in output.getvalue()
    assert "\nNo verdict (" in output.getvalue()
    assert "✔" not in output.getvalue()


def test_pytest_gets_the_kubeconfig_from_the_environment():
    found = Counterexample(property="p", state={"Nodes": {}}, test="test_a.py")
    advice = advice_for(found, RealRuns(Path("my config"), "real"))
    assert advice.endswith(f"\n  KUBECONFIG='{Path.cwd()}/my config' pytest test_a.py --kubesim-context real")
    assert with_pytest_options("name one with --kubeconfig") == "name one with KUBECONFIG=FILE"
