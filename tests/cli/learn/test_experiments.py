"""`kubesim run` and `kubesim sweep` for experiments."""

import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from kubesim.cli.learn.experiment_results import example_command, hint_for
from kubesim.cli.learn.run_progress import StepProgress
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.measurements import Result
from kubesim.scenario.experiment.outcomes import Outcome, run_experiment
from kubesim.scenario.experiment.settings import combinations
from kubesim.scenario.library import experiments
from kubesim.serve.profiles.home import finished_steps, home_of_environment
from kubesim.testing.sweeps.results import read_results
from tests.scenario.experiment.small import PEAK, STEPS, write_experiment

MANUAL = Path(__file__).parents[3] / "docs/experiments.md"


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))


def test_a_run_ends_with_all_cases_and_only_a_solution_shows_the_conclusion(call, tmp_path):
    measurement = PEAK | {"case": "b", "hint": "Scale down."}
    write_experiment(tmp_path, cases={"a": "First", "b": "Second"}, measurements=[measurement])
    missed = call("run", "scenario.yaml")
    solved = call("run", "scenario.yaml", "--set", "replicas=2", "--quiet")
    assert (missed.code, solved.code) == (0, 0)
    assert "Second (--set case=b narrates this case)\n  ✘ Most Pods  3  goal: at most 2" in missed.out
    assert 'Hint for "Most Pods": Scale down.' in missed.out
    assert missed.out.endswith("kubesim run scenario.yaml --set replicas=0\n")
    assert "Fewer Pods" not in missed.out
    assert solved.out.endswith("All goals are met.\nFewer Pods cost less.\n")


def test_the_hint_is_that_of_a_missed_goal_or_else_the_experiments(tmp_path):
    measurements = [PEAK | {"title": "A"}, PEAK | {"title": "B", "hint": "Fewer."}]
    experiment = load_scenario(write_experiment(tmp_path, measurements=measurements, hint="Think.")).experiment
    met = Result(2, "2", True)
    missed = Result(3, "3", False)
    assert hint_for(experiment, Outcome([met, missed])) == 'Hint for "B": Fewer.'
    assert hint_for(experiment, Outcome([missed, met])) == "Hint: Think."


def test_one_warning_says_that_the_progress_was_not_stored(tmp_path, capsys):
    (tmp_path / "file").touch()
    progress = StepProgress(tmp_path / "file", "experiment/failure-timers")
    progress.mark_done()
    assert capsys.readouterr().err.startswith(f"Warning: your progress was not stored in {tmp_path / 'file'}: ")
    progress.save_result("a part", "passed")
    assert capsys.readouterr().err == ""


def test_a_hidden_setting_is_suggested_only_after_it_was_changed():
    path = experiments()["election-timeout"]
    assert example_command("x", load_scenario(path, ["timeout=500"])) == "kubesim run x --set timeout=1000"
    assert "--set members=" in example_command("x", load_scenario(path, ["timeout=500", "members=3"]))


def test_the_moments_of_other_settings_can_be_listed(call, tmp_path):
    write_experiment(tmp_path)
    assert "deleted pod" in call("narrate", "scenario.yaml", "--moments", "--set", "replicas=0").out


def test_a_sweep_tabulates_and_plots_every_combination_and_goes_on_after_a_rejection(call, tmp_path):
    limits = '{"spec":{"strategy":{"rollingUpdate":{"maxSurge":0,"maxUnavailable":${replicas}}}}}'
    write_experiment(tmp_path, {"steps": [*STEPS, {"kubectl": f"patch deployment web -p '{limits}'"}]})
    done = call("sweep", "scenario.yaml", "--jobs", "1", "--plot", "plot.svg")
    assert done.code == 0
    assert "may not be 0 when `maxSurge` is 0" in done.out
    assert re.search(r"\n0 +rejected\n2 +✔ 2 +yes\n3 +✘ 3\n", done.out)
    plot = ElementTree.parse("plot.svg").getroot()
    assert "Most Pods (goal: at most 2)" in plot.itertext()
    assert [each.get("fill") for each in plot.findall(".//{*}circle")] == ["#369", "#c33"]


def test_the_example_of_the_manual_has_one_solution(call):
    Path("scenario.yaml").write_text(re.search(r"```yaml\n(.*?)```", MANUAL.read_text("utf-8"), re.DOTALL)[1])
    assert "with every seed: 1 of 9." in call("sweep", "scenario.yaml", "--jobs", "1", "--seeds", "4").out


def test_only_a_solution_completes_the_step(call):
    call("run", "rollout-limits", "--quiet")
    assert not finished_steps(home_of_environment())
    call("run", "experiment/rollout-limits", "--quiet", "--set=surge=2", "--set=unavailable=0", "--set=probe=http")
    assert list(finished_steps(home_of_environment())) == ["experiment/rollout-limits"]


@pytest.mark.parametrize("name", experiments())
def test_a_recorded_run_and_a_sweep_give_the_numbers_of_the_page(call, name):
    loaded = load_scenario(experiments()[name])
    settings = list(combinations(loaded.parameters).values())[2]
    titles = [each.title for each in loaded.experiment.measurements]
    page = {title: each.text for title, each in zip(titles, run_experiment(loaded, settings).results, strict=True)}
    ran = call("run", name, "--trace=run.jsonl", *(f"--set={each}" for each in settings))
    assert ran.err == ""
    assert dict(re.findall(r"[✔✘] (.+?)  +(.+?)  goal", ran.out)) == page
    call("sweep", name, "--results=sweep.jsonl", *(f"--vary={each}" for each in settings))
    (swept,) = read_results(Path("sweep.jsonl"))
    assert {title: goal.seen for title, goal in swept.goals.items()} == page


def test_a_recording_names_the_member_that_crashed_as_the_etcd_leader(call, tmp_path):
    steps = [{"at": at, "fault": {"crash": "etcd-leader"}} for at in (1, 1.1)]
    write_experiment(tmp_path, {"until": 5, "cluster": {"nodes": 0, "etcdMembers": 3}, "steps": steps, "traffic": []})
    ran = call("run", "scenario.yaml", "--trace=run.jsonl")
    (crash,) = re.findall(r"crash etcd-\d", ran.out)
    assert "this step crashes no member" in ran.out
    assert re.findall(r"crash etcd-\w+", call("narrate", "run.jsonl").out) == [crash]


def test_an_error_in_another_case_is_reported_before_the_run(call, tmp_path):
    spec = {"steps": [*STEPS, {"case": "b", "fault": {"crash": "node-9"}}]}
    write_experiment(tmp_path, spec, cases={"a": "First", "b": "Second"}, measurements=[PEAK | {"case": "a"}])
    done = call("run", "scenario.yaml")
    assert (done.code, done.out) == (2, "")
    assert "node-9" in done.err


@pytest.mark.parametrize("command", ["run --quiet", "sweep --jobs=1 --vary=replicas=0,2"])
def test_a_measurement_that_cannot_count_anything_leaves_no_verdict(call, tmp_path, command):
    misspelled = {"title": "New", "times": {"see": "created pod", "where": {"nmae": "web"}}, "atMost": 1}
    early = {"title": "Failed", "failedRequests": "users", "until": 4.1, "atMost": 1}
    write_experiment(tmp_path, {"until": 11}, measurements=[misspelled, early])
    done = call(*command.split(), "scenario.yaml")
    assert done.code == 2
    assert done.out.count("unknown value 'nmae'") == 1
    assert done.out.count('"Failed" covers no request') == 1


def test_a_plot_shows_a_time_that_no_run_has_reached(call, tmp_path):
    write_experiment(tmp_path, measurements=[{"title": "X", "timeUntilFirst": "deleted node", "atMost": 1}])
    assert call("sweep", "scenario.yaml", "--jobs=1", "--vary=replicas=0", "--plot=plot.svg").code == 0
    assert "1 x over 36 s" in ElementTree.parse("plot.svg").getroot().itertext()


def test_the_suggested_command_keeps_changed_fields(tmp_path):
    write_experiment(tmp_path)
    loaded = load_scenario(tmp_path / "scenario.yaml", ["cluster.nodes=5", "parameters.replicas=0"])
    assert example_command("a", loaded) == "kubesim run a --set cluster.nodes=5 --set replicas=2"


def test_the_suggested_command_has_no_single_quotes_on_windows(tmp_path, monkeypatch):
    write_experiment(tmp_path)
    loaded = load_scenario(tmp_path / "scenario.yaml")
    monkeypatch.setattr("kubesim.system.processes.IS_WINDOWS", True)
    assert example_command(r".\mine", loaded) == r"kubesim run .\mine --set replicas=0"
