"""`kubesim exercise`: the cases that need no cluster."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kubesim.lessons.course import files
from kubesim.lessons.exercise import exercises, find_exercise
from kubesim.lessons.scenario import find_scenario
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "profiles"))
    return tmp_path / "profiles"


def test_the_list_has_every_exercise_with_its_title(call: Call) -> None:
    listed = json.loads(call("exercise", "list", "-o", "json").out)
    assert [row["name"] for row in listed] == list(exercises())
    assert "service-without-an-answer" in call("exercise", "list").out


def test_an_exercise_never_uses_a_cluster_of_the_user(call: Call, home: Path) -> None:
    """Starting an exercise replaces the cluster of its profile."""
    Profile(home, "lesson").save(Settings())
    for command in (("start", "pending-for-lack-of-memory"), ("reset",), ("check",)):
        outcome = call("exercise", *command, "-p", "lesson")
        assert outcome.code == 2
        assert 'profile "lesson" is a regular cluster, not an exercise; choose another with -p' in outcome.err


def test_hints_are_given_one_at_a_time_and_the_solution_at_once(call: Call, home: Path) -> None:
    profile = Profile(home, "exercise")
    profile.save(Settings(exercise=str(exercises()["service-without-an-answer"])))
    counts = [call("exercise", "hint").out.count("\n") for _ in range(2)]
    assert counts[0] < counts[1]
    assert call("exercise", "solution").out.startswith("kubectl patch service shop -p ")


def test_bad_input_is_one_sentence(call: Call) -> None:
    assert "no exercise was started; `kubesim exercise list`" in call("exercise", "check").err
    assert 'there is no exercise named "service-without-answer"; did you mean' in (
        call("exercise", "start", "service-without-answer").err
    )
    assert 'named "xyz"; `kubesim exercise list` lists the exercises\n' in call("exercise", "start", "xyz").err
    assert call("exercise", "test", "pending-for-lack-of-memory").out.startswith("✔")


@pytest.mark.parametrize("step", ["lesson/rolling-update", "exercise/killed-at-work", "practice/failure"])
def test_a_step_is_found_by_the_name_that_a_course_prints(
    step: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    find = find_scenario if step.startswith("lesson/") else find_exercise
    monkeypatch.chdir(tmp_path)
    assert find(step) == files()[step]
    Path(step).parent.mkdir()
    Path(step).touch()
    assert find(step) == Path(step)


def test_a_step_of_another_kind_is_refused_with_the_right_command(call: Call) -> None:
    assert "use `kubesim exercise start practice/failure`" in call("run", "practice/failure").err
    assert "use `kubesim run lesson/drain`" in call("exercise", "start", "lesson/drain").err


@pytest.mark.parametrize("value", ["8080", "[port, 8080]"])
def test_a_number_in_place_of_the_text_of_a_file_needs_quotes(call: Call, tmp_path: Path, value: str) -> None:
    path = tmp_path / "exercise.yaml"
    path.write_text(f"{exercises()['killed-at-work'].read_text()}  files: {{answer.txt: {value}}}\n")
    assert (
        "answer.txt: expected text, found the number 8080; put it in quotes" in call("exercise", "test", str(path)).err
    )
