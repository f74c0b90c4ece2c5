"""`kubesim course check` reports every problem of a course with its file and line."""

import json
from pathlib import Path

import pytest

from kubesim.cli.in_tab import attempt
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.placeholders import unfilled_placeholders
from kubesim.serve.profiles.home import home_of_environment
from tests.cli.conftest import Call, Files

LESSON = "deleted-pods/scenario.yaml"
EXERCISE = "too-few-replicas/exercise.yaml"
EXPERIMENT = "drain-budget/scenario.yaml"


@pytest.fixture
def course(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Files:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    call("new", "course", str(tmp_path / "mine"))
    monkeypatch.chdir(tmp_path / "mine")
    return Files(Path())


def list_only(steps: str) -> None:
    Path("course.yaml").write_text(f"title: A\nabout: B\nchapters:\n  - {{title: C, minutes: 5, steps: [{steps}]}}\n")


def place_of(file: str, text: str) -> str:
    lines = Path(file).read_text("utf-8").splitlines()
    return next(f"{file}, line {number}" for number, line in enumerate(lines, 1) if text in line)


def test_a_new_course_passes_and_no_step_is_marked_as_done(call: Call, course: Files) -> None:
    outcome = call("course", "check")
    assert (outcome.code, outcome.err) == (0, "")
    assert [line[:1] for line in outcome.out.splitlines()[:6]] == list("✔-✔✔-✔")
    assert outcome.out.endswith("Errors: 0. Warnings: 0.\n")
    assert not list(home_of_environment().rglob("done.txt"))


def test_all_problems_are_reported_also_if_the_course_is_invalid(call: Call, course: Files) -> None:
    course.change("course.yaml", "lesson/rolling-update", "lesson/rolling-updat")
    course.change(LESSON, "{ready}", "{redy}")
    course.change(LESSON, "its number of", "${count}")
    course.change(LESSON, '"True"', '"False"')
    course.change(EXERCISE, "  solution:", "  # solution:")
    course.change(EXPERIMENT, "nodes: 2", "nodez: 2")
    outcome = call("course", "check", "-o", "json")
    report = json.loads(outcome.out)
    errors = [error for each in (report["course"], *report["steps"]) for error in each["errors"]]
    assert (outcome.code, report["passed"]) == (1, False)
    assert [f"{each['file']}, line {each['line']}" for each in errors] == [
        place_of("course.yaml", "rolling-updat"),
        place_of(LESSON, "${count}"),
        place_of(LESSON, "see: pod_ready"),
        place_of(LESSON, "available at the end"),
        place_of(EXPERIMENT, "nodez"),
        place_of(EXERCISE, "spec:"),
    ]


def test_the_example_notes_of_a_rewritten_lesson_give_a_warning(call: Call, course: Files) -> None:
    list_only("lesson/deleted-pods")
    course.change(LESSON, "A ReplicaSet replaces deleted Pods", "Readiness")
    assert "Warning: deleted-pods/lesson.md, line 1: this is still the example's" in call("course", "check").out


def test_ready_in_a_check_suggests_the_condition(call: Call, course: Files) -> None:
    list_only("experiment/drain-budget")
    course.change(EXPERIMENT, "count: 0", "count: 0, ready: true")
    assert 'write where: {"status.conditions[Ready].status": "True"}' in call("course", "check").out


def test_the_default_chart_shows_the_pods_that_are_measured(course: Files) -> None:
    course.change(EXPERIMENT, "ready: true", "ready: true, selector: app=web")
    (chart,) = load_scenario(Path(EXPERIMENT)).experiment.charts
    assert {series.count.selector for series in chart.series} == {"app=web"}


def test_unlisted_and_unpublishable_steps_are_only_warnings(call: Call, course: Files) -> None:
    list_only("lesson/deleted-pods")
    Path("deleted-pods/start.yaml").rename("../start.yaml")
    course.change(LESSON, "start.yaml", "../../start.yaml")
    outcome = call("course", "check")
    assert outcome.code == 0
    assert "Warning: course.yaml: drain-budget/ is not listed; its step is experiment/drain-budget" in outcome.out
    assert "`kubesim site`" in outcome.out
    refused = call("course", "check", "--untrusted")
    assert refused.code == 1
    assert "--untrusted forbids that" in refused.out


def test_the_kubesim_commands_of_a_solution_need_consent(call: Call, course: Files) -> None:
    list_only("exercise/too-few-replicas")
    course.change(EXERCISE, "  because:", "  script: if true; then kubesim pause; fi\n  because:")
    assert "(kubesim pause); --untrusted forbids that" in call("course", "check", "--untrusted").out


def test_a_terminal_is_asked_before_any_step_runs(call: Call, course: Files, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.cli.shared.trust.has_terminal", lambda: True)
    monkeypatch.setattr("click.confirm", lambda *_, **__: False)
    course.change(EXERCISE, "  because:", "  script: kubesim pause\n  because:")
    outcome = call("course", "check")
    assert (outcome.code, outcome.out) == (2, "")
    assert "you do not trust it" in outcome.err


def test_the_commands_of_a_solution_do_not_use_the_users_profiles(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KUBESIM_PROFILE", "work")
    assert attempt(["node", "list"], [], {}, "/home", 80).request == ("GET", "nodes", {})
    assert "not available" in attempt(["node", "join", "a", f"--data-dir={tmp_path}"], [], {}, "/home", 80).err


@pytest.mark.parametrize("text", ["${count}", "${max-surge}", "${ count }", "{pod.name}", "{ count }"])
def test_a_placeholder_in_an_exercise_is_found_in_any_spelling(course: Files, text: str) -> None:
    course.change(EXERCISE, "Which field", f"Which {text}")
    (problem,) = unfilled_placeholders(load_exercise(Path(EXERCISE)).start)
    assert problem.startswith(f"{place_of(EXERCISE, text)}: hints.0: {text}")


def test_placeholders_are_found_in_commands_and_in_indented_answers(course: Files) -> None:
    course.change(EXPERIMENT, "=${budget}", "=${budgte}")
    Path("drain-budget/answers.md").write_text("~~~\n${A}\n~~~\n\n1. It has\n    {pods}.\n")
    in_command, in_page = unfilled_placeholders(load_scenario(Path(EXPERIMENT)))
    assert in_command.endswith('unknown parameter ${budgte}; did you mean "budget"?')
    assert in_page.startswith("drain-budget/answers.md, line 6: {pods}")


def test_a_directory_without_a_course_is_a_usage_error(call: Call, tmp_path: Path) -> None:
    assert call("course", "check", str(tmp_path)).code == 2


def test_placeholders_are_found_in_prose_but_not_in_code(course: Files) -> None:
    course.change(EXPERIMENT, "How many Pods can", "See `{a}` `${HOME}` `${budgte}` {budget}")
    Path("drain-budget/lesson.md").write_text("```\n${A}\n```\n\n    {b}\n\n{app: web} has {pods}.\n")
    hint = f"{place_of(EXPERIMENT, 'hint:')}: experiment.hint"
    *in_hint, in_page = unfilled_placeholders(load_scenario(Path(EXPERIMENT)))
    assert in_hint == [
        f'{hint}: unknown parameter ${{budgte}}; did you mean "budget"?',
        f"{hint}: {{budget}} is filled in only in a stop; the parameter is ${{budget}}",
    ]
    assert in_page.startswith("drain-budget/lesson.md, line 7: {pods} is not filled in")


@pytest.mark.parametrize(
    ("file", "old", "new", "field", "message"),
    [
        (EXERCISE, "=4\n  because", "=3\n  because", "say: Four web Pods", "expect.0: not solved: Four web Pods"),
        (EXERCISE, "availableReplicas: 4", "availableReplicas: 2", "expect:", "expect: the initial state already"),
        (EXPERIMENT, "atLeast: 4", "atLeast: 9", "measurements:", "no combination meets all goals"),
    ],
)
def test_a_step_that_cannot_be_solved_as_written_fails(
    call: Call, course: Files, file: str, old: str, new: str, field: str, message: str
) -> None:
    list_only("exercise/too-few-replicas" if file == EXERCISE else "experiment/drain-budget")
    course.change(file, old, new)
    outcome = call("course", "check")
    assert outcome.code == 1
    assert f"Error: {place_of(file, field)}: {message}" in outcome.out
