"""A drill whose levels are functions, on a terminal and in a teacher's course."""

import sys
from pathlib import Path

import click
import pytest

from kubesim.scenario import ScenarioError, load_scenario
from tests.cli.learn.test_drill import press as press

DRILL = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: counting}
spec:
  title: Counting
  levels:
    - title: Count
      about: Count the Pods.
      question: Which Pods count?
      function: replicaset_controller.count_pods
      streak: 2
      rounds: [{seed: 6}]
"""
COURSE = "title: A\nabout: B\nchapters:\n  - {title: C, minutes: 5, steps: [drill/counting]}\n"


@pytest.fixture
def drill(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    (tmp_path / "mine/counting").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "mine")
    Path("course.yaml").write_text(COURSE)
    Path("counting/scenario.yaml").write_text(DRILL)
    return Path("counting/scenario.yaml")


def plain(result):
    return " ".join(click.unstyle(result.out).split())


def test_a_terminal_asks_one_row_at_a_time_and_counts_only_a_round_without_a_mistake(call, drill, press):
    right = "baabad"
    press(" " + right + "a" + right[1:] + "\r" + right[1:] + right * 2)
    text = plain(call("run", "counting"))
    assert "Pod A: Terminating. a) Count b) Do not count a, b?" in text
    assert "> a ✘ Not quite. Pod A does not count." in text
    assert "The answer is b. Pod A does not count." in text
    assert "Correct. The controller creates 1 Pod. ReplicaSet web needed 4 Pods and had 3" in text
    assert [part[-1] for part in text.split(" of 2 in a row")[:-1]] == list("1001")
    assert "You have completed all levels." in text


def test_without_a_terminal_it_prints_the_answers_of_one_round_and_rejects_the_options_of_a_run(call, drill):
    assert "The answer is d. The controller creates 1 Pod." in plain(call("run", "counting"))
    refused = call("run", "counting", "--report", "report.html")
    assert (refused.code, "has no steps" in refused.err) == (2, True)


@pytest.mark.parametrize(
    "command", ["share counting", "sweep counting --seeds 1", "narrate counting", "start --scenario counting"]
)
def test_a_command_that_needs_steps_rejects_it(call, drill, command):
    refused = call(*command.split())
    assert refused.code != 0
    assert "the drill counting has only questions" in refused.err


def test_a_course_can_include_a_built_in_level(call, drill):
    assert call("course", "check", ".").code == 0


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("replicaset_controller.", "own_level.", "levels.0.function: unknown function 'own_level.count_pods'"),
        ("count_pods", "_workload", "levels.0.function: unknown function"),
        ("{seed: 6}", "{seed: x}", "levels.0.rounds.0: expected a whole number"),
        ("{seed: 6}", "{seed: 1, replicas: 2}", "levels.0.rounds.0: unknown parameter 'replicas'"),
        ("      question: Which Pods count?\n", "", "needs both `function` and `question`"),
    ],
)
def test_a_level_names_a_built_in_function_and_has_only_seeds(drill, monkeypatch, old, new, problem):
    Path("counting/own_level.py").write_text("LEVELS = {'count_pods': None}")
    monkeypatch.syspath_prepend("counting")
    drill.write_text(DRILL.replace(old, new))
    with pytest.raises(ScenarioError, match=problem):
        load_scenario(drill)
    assert "own_level" not in sys.modules
