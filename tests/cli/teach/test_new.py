"""`kubesim new`: what it writes works as it is."""

import gzip
import json
import re
import shlex
from base64 import urlsafe_b64decode
from pathlib import Path

import pytest

from tests.cli.conftest import Call, Files


def test_a_new_exercise_passes_its_test(call: Call, tmp_path: Path) -> None:
    folder = tmp_path / "90-broken-shop"
    assert call("new", "exercise", str(folder)).code == 0
    outcome = call("exercise", "test", str(folder))
    first, *repairs = outcome.out.splitlines()
    assert (outcome.code, first) == (0, "✔ The initial state is broken, and the solution fixes it.")
    assert [line.partition(":")[0] for line in repairs] == ["✔ accepted"] * 2 + ["✔ rejected"] * 2
    assert outcome.err.endswith("at all times\nAn empty answer gets 0 of 2 points.\n")


def test_exercise_test_finds_goals_that_grade_incorrectly(call: Call, tmp_path: Path) -> None:
    """A goal that only counts Pods also accepts bare Pods without a controller."""
    folder = tmp_path / "lax"
    call("new", "exercise", str(folder))
    lax = ("deployment/web\n        where: {status.availableReplicas: 4}", "pods\n        count: 4")
    Files(folder).change("exercise.yaml", *lax)
    Files(folder).change("exercise.yaml", "replicas: 4/", "replicas: 5/")
    outcome = call("exercise", "test", str(folder))
    assert outcome.code == 1
    file = folder / "exercise.yaml"
    goal_line = file.read_text().partition("say: Four web Pods")[0].count("\n") + 1
    assert [line for line in outcome.out.splitlines() if line.startswith("✘")] == [
        f"✘ The manifest is changed: {file}, line {goal_line}: expect.0: not solved: Four web Pods are available: "
        "pods with the tested values: 5 of 5",
        "✘ Two bare Pods without a controller: it is accepted as a solution, at least briefly",
    ]


def test_a_new_scenario_runs_successfully(call: Call, tmp_path: Path) -> None:
    folder = tmp_path / "71-mine"
    assert call("new", "scenario", str(folder)).code == 0
    outcome = call("run", str(folder), "--tell", "story")
    assert outcome.code == 0
    assert "The Deployment web runs 2 Pods." in outcome.out
    assert "kubesim run mine" in call("scenarios", "show", str(folder)).out
    assert "1. Scale" in call("scenarios", "show", str(folder), "--answers").out


def test_the_commands_that_a_new_scenario_prints_show_all_of_its_stops(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    printed = call("new", "scenario", "my lessons/mine").out.replace("URL", "https://a.test/").splitlines()
    run, narrate, share = (call(*shlex.split(line)[1:]) for line in printed if line.startswith("  kubesim "))
    assert [(each.code, each.err) for each in (run, narrate, share)] == [(0, "")] * 3
    assert all(title in run.out for title in ("A Deployment", "Deletion", "Replacement", "Recovery"))
    assert (tmp_path / "mine.html").is_file()


def test_the_tutorial_leads_to_a_link_with_five_stops(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    tutorial = (Path(__file__).parents[3] / "docs" / "writing-lessons.md").read_text("utf-8")
    outcomes = []
    for language, block in re.findall(r"```(console|yaml)\n(.*?)```", tutorial, re.DOTALL):
        if language == "yaml":
            Files(tmp_path / "my-lesson").change("scenario.yaml", "  expect:", f"{block}  expect:")
        else:
            outcomes += [call(*shlex.split(line)[2:]) for line in block.splitlines()]
    assert {(each.code, each.err) for each in outcomes} == {(0, "")}
    *_, moments, link = outcomes
    assert "see: pod_ready pod" in moments.out
    lesson = json.loads(gzip.decompress(urlsafe_b64decode(link.out.strip().partition("&stops=")[2] + "==")))
    assert len(lesson["stops"]) == 5
    assert f'says "{"".join(lesson["stops"][-1]["say"])}"' in tutorial


def test_existing_files_are_not_overwritten(call: Call, tmp_path: Path) -> None:
    (tmp_path / "mine").mkdir()
    (tmp_path / "mine" / "notes.txt").write_text("keep me")
    outcome = call("new", "exercise", str(tmp_path / "mine"))
    assert outcome.code == 2
    assert "is not empty; choose a new directory" in outcome.err
    assert [path.name for path in (tmp_path / "mine").iterdir()] == ["notes.txt"]
    assert 'is not a valid name: use lowercase letters, digits and "-"' in (
        call("new", "scenario", str(tmp_path / "My Lesson")).err
    )


def test_only_a_number_with_a_hyphen_is_removed_from_the_name(call: Call, tmp_path: Path) -> None:
    call("new", "scenario", str(tmp_path / "3tier"))
    assert 'name: "3tier"' in (tmp_path / "3tier/scenario.yaml").read_text()


@pytest.mark.parametrize("name", ["scheduler", "over-the-quota"])
def test_an_autograder_does_not_copy_a_solution_that_has_the_built_in_name(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.chdir(tmp_path)
    Path(name).mkdir()
    assert call("new", "autograder", "grader", name).code == 0
    assert f"names=({name})" in Path("grader/run_autograder").read_text()
    assert not Path("grader", name).exists()


def test_an_autograder_does_not_merge_directories_of_the_same_name(call: Call, tmp_path: Path) -> None:
    labs = [tmp_path / week / "lab" for week in ("week-1", "week-2")]
    for lab in labs:
        lab.mkdir(parents=True)
        (lab / "lab.py").touch()
    assert "different names" in call("new", "autograder", str(tmp_path / "grader"), *map(str, labs)).err
