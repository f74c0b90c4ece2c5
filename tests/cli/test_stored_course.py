"""A teacher's course and drills, a recording, and students' results of earlier releases. Never regenerate them."""

import json
import re
import shutil
from pathlib import Path

import click
import pytest

from kubesim.history.recording import read_recording
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.description import describe_experiment
from kubesim.scenario.library import LIBRARIES
from kubesim.scenario.teaching.goal import Goal, goal_of
from kubesim.scenario.teaching.rounds import run_all_rounds
from kubesim.serve.profiles.home import progress_folder
from kubesim.serve.profiles.results import results_in
from tests.cli.conftest import Call
from tests.stored import STORED, unpack_state

COURSE = STORED / "0.5.0/class-9"
ANSWERS_OF_FUNCTIONS = {
    "replicaset_controller.count_pods": "Do not count, Count, Count, Do not count, Count, Create 1",
    "replicaset_controller.claim_pods": "Release, Adopt, Ignore, Keep, Create 1",
    "replicaset_controller.scale_down": "Delete E",
    "node_controller.heartbeats": "Leave Ready, Leave Ready, Mark Unknown, Mark Unknown",
    "node_controller.outage": "Evict, Keep, Evict, Evict",
    "kubelet.probes": "Not ready, Not ready, Ready, Restart",
    "kubelet.pressure": "Evict D",
    "kube_proxy.endpoints": "Leave out, Leave out, Forward, Leave out, Leave out",
    "kube_proxy.stale_rules": "Leave out, Forward, Leave out, Leave out",
    "api_server.conflicts": "Store, Store, 409 Conflict, 409 Conflict, Store",
    "api_server.watches": "Nothing, ADDED, DELETED, MODIFIED",
}


@pytest.fixture
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The student's data directory. The course is in the current directory."""
    monkeypatch.chdir(shutil.copytree(COURSE, tmp_path / "class-9"))
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "state"))
    unpack_state("0.5.0/course-state.tar.gz", tmp_path / "state", tmp_path)
    return tmp_path / "state"


def assert_has_both_questions(recording: Path) -> None:
    stops, omitted = stops_of(read_recording(recording))
    assert (len(stops), omitted) == (4, [])
    assert [choice["mark"] for choice in stops[0].words.ask["choices"]] == ["authentication", "authorization"]
    assert [turn.chosen for turn in stops[1].turns] == ["wait", "down", "up", "wait", "down"]


def test_a_stored_course_keeps_its_drill_and_the_outcomes_of_its_chapters(call: Call, state: Path) -> None:
    chapters = json.loads(call("course", "show", ".", "-o", "json").out)["chapters"]
    assert [(chapter["steps"][0]["id"], chapter["outcome"]) for chapter in chapters] == [
        ("drill/free-cpu", "A Pod needs a node with enough free CPU."),
        ("lesson/rollout-steps", "A rollout stays within maxSurge and maxUnavailable."),
    ]


def test_a_stored_drill_keeps_its_levels_and_the_answer_of_each_round() -> None:
    loaded = load_scenario(COURSE / "free-cpu/scenario.yaml")
    levels = loaded.scenario.spec.levels
    assert [(level.title, level.rule) for level in levels] == [
        ("Small Pods", "A node needs enough free CPU."),
        ("Large Pods", ""),
    ]
    assert [[turn.chosen for each in rounds for turn in each.turns] for rounds in run_all_rounds(loaded)] == [
        ["node-2", "node-1", "node-2", "no node"],
        ["no node", "node-2", "node-1"],
    ]


def test_a_stored_drill_keeps_its_shuffled_goal_and_the_answers_of_its_built_in_levels() -> None:
    loaded = load_scenario(STORED / "0.6.0/drill/scenario.yaml")
    (shuffled, rounds), *built_in = zip(loaded.scenario.spec.levels, run_all_rounds(loaded), strict=True)
    refutes = [["always the last node"], ["always the first node"]]
    assert goal_of(shuffled, rounds) == Goal(streak=2, is_shuffled=True, refutes=refutes, first=1)
    assert [each.turns[0].chosen for each in rounds] == ["node-1", "node-2"]
    assert {only.question for _, (only,) in built_in} == {"Decide."}
    answers = {
        level.function: ", ".join(option.key.partition("/")[2] for option in only.turns[0].options if option.is_right)
        for level, (only,) in built_in
    }
    assert answers == ANSWERS_OF_FUNCTIONS


def test_a_stored_lesson_keeps_its_questions_and_deletes_pods_by_name(call: Call, state: Path) -> None:
    recording = state / "run.jsonl"
    done = call("run", "rollout-steps", "--no-ask", "--strict", "--trace", str(recording))
    assert (done.code, done.err) == (0, "")
    assert re.search(r"\$ kubectl delete pod web-\S+ web-\S+\n", done.out)
    assert_has_both_questions(recording)


def test_a_stored_recording_keeps_its_marked_choices_and_the_decisions_that_it_asks_about() -> None:
    assert_has_both_questions(STORED / "0.5.0/rollout-steps.jsonl.gz")


def test_a_stored_experiment_keeps_its_hidden_setting_its_sum_its_line_and_its_hint(call: Call, state: Path) -> None:
    text = " ".join(call("run", "pod-counts").out.split())
    assert "✘ Ready replicas 3 goal: at least 7" in text
    assert "Both Deployments count." in text
    described = describe_experiment(load_scenario(COURSE / "pod-counts/scenario.yaml"))
    assert {each["name"]: each["isHidden"] for each in described["settings"]} == {"replicas": False, "workers": True}
    assert [layer["shape"] for layer in described["charts"][0]["layers"]] == ["area", "line"]


def test_all_stored_results_are_read(state: Path) -> None:
    """tests/e2e/browser/test_stored_pages.py checks what they mean for the pages."""
    assert set(results_in(progress_folder(state, "class-9"))) == {
        ("drill/free-cpu", "Small Pods", "passed"),
        ("lesson/rollout-steps", "stop 1", "seen"),
        ("lesson/rollout-steps", "question A request: Which stage checks the user's permissions?", "missed"),
        ("lesson/rollout-steps", "stop 2", "seen"),
        ("lesson/rollout-steps", "question A new image: What does the Deployment controller do?", "skipped"),
        ("lesson/rollout-steps", "stop 3", "seen"),
        ("experiment/pod-counts", "prediction", "asked"),
        ("experiment/pod-counts", "solution", "shown"),
        ("experiment/pod-counts", "solution replicas=5 workers=2", "shown"),
    }


def test_a_drill_continues_after_its_stored_level(call: Call, state: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setattr("click.getchar", iter(" cba").__next__)
    text = click.unstyle(call("run", "free-cpu").out)
    assert re.findall(r"Level \d of 2: .*", text) == ["Level 2 of 2: Large Pods"]
    assert "You have completed all levels." in text


def test_completed_built_in_drills_and_their_levels_stay_completed(call: Call, tmp_path: Path) -> None:
    home = shutil.copytree(STORED / "0.6.0/course-progress", tmp_path / "state")
    assert json.loads(call("course", "show", "control-plane", "--data-dir", str(home), "-o", "json").out)["done"] == 5
    levels = {
        (f"drill/{name}", level.title, "passed")
        for name, file in LIBRARIES["drill"]().items()
        for level in load_scenario(file).scenario.spec.levels
    }
    results = set(results_in(home))
    assert (len(results), results - levels) == (11, set())
