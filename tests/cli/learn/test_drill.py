"""A drill on a terminal, in a course, and in `kubesim course check`."""

import json
import re
from pathlib import Path

import click
import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.serve.profiles.results import FILE, Result, results_in, save_result
from tests.manual_drill import write_drill

COURSE = "title: A\nabout: B\nchapters:\n  - {title: C, minutes: 5, steps: [drill/free-cpu]}\n"
ROUND_1 = "{used1: 1, used2: 3.5, request: 1}"


@pytest.fixture
def course(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    (tmp_path / "mine").mkdir()
    monkeypatch.chdir(tmp_path / "mine")
    Path("course.yaml").write_text(COURSE)
    write_drill(Path())
    return Path()


@pytest.fixture
def press(monkeypatch):
    def set_keys(keys):
        remaining = iter(keys)
        monkeypatch.setattr("sys.stdin.isatty", lambda: True)
        monkeypatch.setattr("sys.stdout.isatty", lambda: True)
        monkeypatch.setattr("click.getchar", lambda: next(remaining))

    return set_keys


def test_only_three_correct_first_tries_in_a_row_complete_a_drill(call, course, press):
    press(" " + "a" + "ab" + "\r" + "aa" + "q")
    text = " ".join(click.unstyle(call("course", "start", ".").out).split())
    assert "a) node-1: 3 CPUs free b) node-2: 0.5 CPU free c) No node" in text
    assert "node-1 has 1 CPU free, but Pod C requests 2 CPUs." in text
    assert "2 of 3 in a row" in text
    assert call("course", "next").code == 1

    press(" abc")
    assert "You have completed all levels." in call("run", "free-cpu").out
    assert "You have completed all steps." in call("course", "next").out


def test_a_drill_that_is_completed_at_its_start_sets_no_condition(call, course, press):
    press(" abc")
    assert call("course", "start", ".").out.endswith("This step is done. `kubesim course next` continues.\n")


def test_a_shuffled_level_shows_how_much_is_left_until_it_is_complete(call, course, press):
    rounds = ("{used1: 3, used2: 2, request: 2}", "{used1: 3, used2: 2.5, request: 2}")
    write_drill(course, *[(each, ROUND_1) for each in rounds], ("      rounds:", "      shuffle: true\n      rounds:"))
    press(" " + "aa" + "ba" + "a" * 7)
    text = " ".join(click.unstyle(call("run", "free-cpu").out).split())
    assert "7 rounds in a row without a mistake complete the level." in text
    assert re.findall(r"(\d) of 7 in a row", text) == list("120123456")
    assert "You have completed all levels." in text


def test_a_single_round_asks_its_question_before_the_later_output(call, course, press):
    write_drill(course, ("  levels:", "    - {at: 3s, kubectl: get pod new -o wide, stops: []}\n  levels:"))
    press("ab ")
    text = call("run", "free-cpu", "--set", "used1=3.5").out
    assert text.index("Only node-2 passes") < text.index("kubectl get pod new")
    assert "Correct answers: 0 of 1." in text
    assert "q: skip all questions." in text


def test_tell_runs_one_round_on_a_terminal_too(call, course, press):
    press("")
    assert "Pod new is bound to" in click.unstyle(call("run", "free-cpu", "--tell", "story").out)


def test_the_copy_of_a_drill_comes_with_advice_for_a_drill(call, course):
    text = call("new", "scenario", "copy", "--from", "drill/scheduler").out
    assert "kubesim manual drills" in text
    assert "drill/copy" in text


def test_course_check_names_an_unfair_round_and_a_fixed_answer(call, course):
    def check():
        [step] = json.loads(call("course", "check", "-o", "json").out)["steps"]
        return [[(each["line"], each["message"]) for each in step[kind]] for kind in ("errors", "warnings")]

    assert check() == [[], []]
    write_drill(course, ("{used1: 3, used2: 2, request: 2}", ROUND_1))
    [], [(_, warning)] = check()
    assert '"node-1" is correct 3 times in a row, from question 4 on' in warning
    write_drill(course, ("{name: node-1, cpu: 4}", "{name: node-1, cpu: 4, pods: 1}"))
    errors, _ = check()
    assert [line for line, message in errors if "the question is unfair" in message] == [26, 28, 29, 30, 31]


def test_course_check_names_a_pod_that_its_kubelet_rejects(call, course):
    write_drill(course, (ROUND_1, "{used1: 3.5, used2: 5, request: 1}"))
    [step] = json.loads(call("course", "check", "-o", "json").out)["steps"]
    [warning] = step["warnings"]
    assert (step["errors"], warning["line"]) == ([], 28)
    assert "The kubelet of node-2 rejected Pod b with OutOfcpu" in warning["message"]


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        (ROUND_1, "{used: 1}", "line 28: levels.0.rounds.0: unknown parameter 'used'"),
        ("decide: scheduler", "decide: scheduler\n            choices: [a, b]", "remove either decide or choices"),
        ("decide: scheduler", "decide: scheduler\n            after: 1s", "remove after, or move it to the stop"),
        ("  levels:\n", "  levels: []\n  expect:\n", "levels: a drill needs at least one level"),
        (
            "decide: scheduler",
            "choices:\n            - a\n            - {text: b, mark: nothing}",
            "line 23: steps.1.stops.0.ask.choices.1.mark: unknown part 'nothing'",
        ),
        ("decide: scheduler", "choices: [a, {text: b, mark: node/node-1}]", "a part of the figure, not an object"),
        ("decide: scheduler", "choices: [{text: a, mark: etcd}, {text: b, mark: etcd}]", "choice also marks 'etcd'"),
    ],
)
def test_a_mistake_in_a_drill_is_reported_when_it_is_loaded(tmp_path, old, new, problem):
    with pytest.raises(ScenarioError) as raised:
        load_scenario(write_drill(tmp_path, (old, new)))
    assert problem in str(raised.value)


def test_the_latest_result_counts_and_a_damaged_line_is_skipped(tmp_path):
    (tmp_path / FILE).write_text('{"step": "drill/a", "part": "One", "value": "missed"}\n{"step": \n[1]\n')
    save_result(tmp_path, Result("drill/a", "One", "passed"))
    assert results_in(tmp_path) == [Result("drill/a", "One", "passed")]


def test_a_result_after_a_line_that_is_cut_off_begins_a_new_line(tmp_path):
    (tmp_path / FILE).write_text('{"step": "drill/a", "pa')
    results = [Result("drill/a", title, "passed") for title in ("One", "Two")]
    for each in results:
        save_result(tmp_path, each)
    assert results_in(tmp_path) == results
    assert len((tmp_path / FILE).read_text().splitlines()) == 3
