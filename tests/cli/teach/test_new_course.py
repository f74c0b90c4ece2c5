"""`kubesim new course`, and copies of built-in steps."""

import re
import shlex
from itertools import pairwise
from pathlib import Path

import pytest

from kubesim.cli.shared.trust import consent_for
from kubesim.cli.teach.new_copies import COMMANDS
from kubesim.lessons.course import LIBRARY, Catalog, is_scenario
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.placeholders import unfilled_placeholders
from tests.cli.conftest import Call, Files


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_a_new_course_mixes_own_and_built_in_steps_and_is_never_overwritten(call: Call) -> None:
    assert "kubesim course check './Class 8'" in call("new", "course", "Class 8").out
    catalog = Catalog(Path("Class 8"))
    assert (catalog.name, len(catalog.own()), len(catalog.listed())) == ("class-8", 3, 5)
    assert "is not empty" in call("new", "course", "Class 8", "--from", "ckad").err


def test_a_new_step_in_a_course_says_how_the_course_lists_it(call: Call) -> None:
    call("new", "course", "mine", "--from", "first-class")
    assert list(Catalog(Path("mine")).listed()) == LIBRARY.read_course("first-class").steps
    added = call("new", "exercise", "mine/02-first-pod", "--from", "pod")
    assert added.out.endswith("./mine/course.yaml:\n\n      - practice/first-pod\n")
    replaced = call("new", "scenario", "mine/crash-loop", "--from", "lesson/crash-loop")
    assert "already lists lesson/crash-loop, so the course now uses this directory" in replaced.out


def test_the_commands_of_a_copy_with_a_built_in_name_run_the_copy(call: Call) -> None:
    assert "kubesim run ./drain " in call("new", "scenario", "drain", "--from", "drain").out
    assert "kubesim run ./drain\n" in Path("drain/lesson.md").read_text("utf-8")


def test_a_copied_lesson_may_differ_with_other_settings_as_the_original_does(call: Call) -> None:
    call("new", "scenario", "mine", "--from", "drain")
    file = Path("mine/scenario.yaml")
    assert load_scenario(file, ["nodes=2"]).variation.may_differ
    assert not load_scenario(file, ["nodes=2", "writtenForDefaults=false"]).variation.may_differ


def test_an_autograder_gets_only_the_files_that_the_steps_of_a_course_need(call: Call) -> None:
    call("new", "course", "mine")
    Path("mine/handed-in").mkdir()
    Path("mine/too-few-replicas/start.yaml").rename("mine/web.yaml")
    Files(Path("mine")).change("too-few-replicas/exercise.yaml", "-f start.yaml", "-f ../web.yaml")
    assert call("new", "autograder", "grader", "mine").code == 0
    copied = sorted(path.name for path in Path("grader/mine").iterdir())
    assert copied == ["course.yaml", "deleted-pods", "drain-budget", "too-few-replicas", "web.yaml"]
    assert call("new", "autograder", "other", "min").err.startswith("Error: there is no exercise named")


def test_a_wrong_source_gets_a_suggestion_and_creates_nothing(call: Call) -> None:
    assert 'did you mean "node-failure"' in call("new", "scenario", "a", "--from", "node-failur").err
    assert "use `kubesim new experiment`" in call("new", "scenario", "a", "--from", "failure-timers").err
    assert 'did you mean "first-class"' in call("new", "course", "a", "--from", "first-clas").err
    assert not Path("a").exists()


@pytest.mark.parametrize("step", LIBRARY.files())
def test_the_copy_of_a_built_in_step_needs_nothing_outside_its_directory(call: Call, step: str) -> None:
    kind, _, name = step.partition("/")
    assert call("new", COMMANDS[kind], "01-mine", "--from", step).code == 0
    directory = Path("01-mine")
    file = directory / ("scenario.yaml" if is_scenario(step) else "exercise.yaml")
    consent = consent_for(file, refuses=True)
    if not is_scenario(step):
        exercise = load_exercise(file, consent)
        assert exercise.name == "mine"
        assert not list(unfilled_placeholders(exercise.start))
        assert kind == "exercise" or call("exercise", "test", "01-mine", "--allow-scripts").code == 0
        return
    assert not list(unfilled_placeholders(load_scenario(file, consent=consent)))
    assert not (directory / "narration.txt").exists()
    text = "\n".join(page.read_text("utf-8") for page in directory.glob("*.md"))
    assert all((directory / target).is_file() for target in re.findall(r"\]\((?!http)(.*?)\)", text))
    assert not re.findall(rf"(?:kubesim \w+|--scenario|show|compare) {name}(?![\w-])|scenarios/\d", text)
    for command in re.findall(r"^    kubesim run \./01-mine (.*)", text, re.MULTILINE):
        words = shlex.split(command, comments=True)
        overrides = [value for option, value in pairwise(words) if option == "--set"]
        original = load_scenario(LIBRARY.file_of(step), overrides)
        assert load_scenario(file, overrides, consent=consent).variation == original.variation
