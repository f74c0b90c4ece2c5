"""`kubesim exercise`: the cases that need no cluster."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kubesim.lessons.exercise import exercises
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
