"""`kubesim exercise`: the cases that need no cluster."""

import json
import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from kubesim.cli.learn import exercise_cluster
from kubesim.cli.learn.course import finish
from kubesim.cli.learn.exercise import exercise_named
from kubesim.cli.learn.exercise_texts import Texts, built_in_hints, texts_of, write_command
from kubesim.lessons.course import files
from kubesim.lessons.exercise import Result, exercises, find_exercise, load_exercise
from kubesim.lessons.exercise.library import practices
from kubesim.lessons.exercise.schema import Value
from kubesim.scenario import find_scenario
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import SimulationError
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


def test_code_and_lists_keep_their_lines_and_a_hint_has_one_number(capsys) -> None:
    text = (
        "Use\nthis:\n```yaml\nspec:\n\n  a: 1\n```\nThen:\n- one\n  more\n  - two\n\n    ls\n    pwd\n\n| a |\n| b |\n"
    )
    Texts("", (text, "```sh\nls\n``` "), (), "").print_hints(2)
    assert capsys.readouterr().out == (
        "1. Use this:\n\nspec:\n\n  a: 1\n\n   Then:\n   - one more\n     - two\n\nls\npwd\n\n| a |\n| b |\n2.\nls\n"
    )


@pytest.mark.parametrize("line", ["apply -f a.yaml", "apply -k .", "create cm a --from-file=a", "apply --filename=a"])
def test_the_solution_reads_the_exercises_files_and_writes_in_the_students_directory(line: str) -> None:
    found = exercise_named("killed-at-work")
    changes = {"solution": [line], "files": {"web/a.txt": ["1"]}, "because": "kubesim explain-schedule web"}
    texts = texts_of(found._replace(spec=found.spec.model_copy(update=changes)), 0, "exercise")
    assert texts.commands[1:] == (f"kubectl {line}", "cd -", "mkdir -p web", "cat > web/a.txt <<'END'\n1\nEND")
    assert texts.because == "kubesim explain-schedule -p exercise web"


@pytest.mark.parametrize(
    ("field", "path"),
    [
        ("spec.containers[0].image", ".spec.containers[0].image"),
        ("spec.containers[web].image", '.spec.containers[?(@.name=="web")].image'),
        ("status.conditions[Ready].status", '.status.conditions[?(@.type=="Ready")].status'),
        ("metadata.labels[a.io/b]", r".metadata.labels.a\.io/b"),
    ],
)
def test_the_solution_reads_a_value_with_valid_jsonpath(field: str, path: str) -> None:
    assert f"{{{path}}}" in write_command("a.txt", [Value(get="pod/a", field=field)])


def test_a_reset_keeps_the_cluster_if_the_exercise_has_become_invalid(call: Call, home: Path, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.serve.profiles.daemon.reset_exercise_cluster", reset := Mock(return_value=False))
    profile = Profile(home, "exercise")
    profile.save_exercise(Settings(exercise=str(home / "exercise.yaml")))
    profile.begin_exercise()
    os.utime(profile.exercise_file, (0, 0))
    (home / "exercise.yaml").write_text("kind: Exercise")
    assert (call("exercise", "reset").code, reset.called) == (2, False)


def test_a_resumed_cluster_stores_which_kubeconfig_has_its_credentials(home: Path, monkeypatch) -> None:
    monkeypatch.setenv("KUBECONFIG", str(home / "new"))
    monkeypatch.setattr(Profile, "lock", lambda _: -1)
    monkeypatch.setattr(exercise_cluster.daemon, "launch", lambda *_: {"found": [], "port": 0})
    monkeypatch.setattr(exercise_cluster, "write_kubeconfig", Mock())
    exercise_cluster.resume_cluster(Profile(home))
    assert Profile(home).settings().kubeconfig == str(home / "new")


def test_a_course_does_not_advise_waiting_after_a_temporary_fix(home: Path, monkeypatch) -> None:
    goals = [Result("Runs", holds=False, temporary=True)._asdict()]
    monkeypatch.setattr("kubesim.cli.learn.exercise.goals_now", lambda _: goals)
    monkeypatch.setattr("kubesim.cli.learn.exercise.print_other_causes", advice := Mock())
    assert not finish(Profile(home), home, 0)
    assert not advice.called


def test_an_undecided_goal_does_not_block_a_course(home: Path, monkeypatch) -> None:
    goals = [Result("Runs", holds=False, undecided=True)._asdict()]
    monkeypatch.setattr("kubesim.cli.learn.exercise.goals_now", lambda _: goals)
    monkeypatch.setattr("kubesim.cli.shared.quiz.Quiz", Mock())
    assert finish(Profile(home), exercises()["killed-at-work"], 0)


def test_a_solution_that_cannot_finish_is_the_authors_error(call: Call, monkeypatch) -> None:
    monkeypatch.setattr(
        "kubesim.cli.learn.exercise_solutions.try_solutions", Mock(side_effect=SimulationError("livelock"))
    )
    assert call("exercise", "test", "killed-at-work") == (2, "", "Error: livelock\n")


def test_markdown_keeps_placeholders_and_its_code_can_be_pasted(capsys: pytest.CaptureFixture[str]) -> None:
    code = f"cat <<EOF\na:\n  b: {'long ' * 40}line\nEOF"
    block = f"```bash\n{code}\n```"
    texts = Texts(f"Write <pod-name> to <code>a</code>.\n\n{block}\n\nDone.", (block,), (), "", is_markdown=True)
    texts.print_question()
    texts.print_hints(1)
    assert capsys.readouterr().out == f"Write <pod-name> to a.\n\n{code}\n\nDone.\n1.\n\n{code}\n"


def test_indented_code_keeps_its_indentation_after_an_empty_line(capsys: pytest.CaptureFixture[str]) -> None:
    Texts("Apply:\n\n    a:\n      b: 1\n\n      c: 2\n\nDone.", (), (), "").print_question()
    assert capsys.readouterr().out == "Apply:\n\na:\n  b: 1\n\n  c: 2\n\nDone.\n"


@pytest.mark.parametrize("file", ["week1/probes.yaml", "practice/probes.yaml", "01-probes/exercise.yaml"])
def test_unfinished_work_is_named_after_its_file_or_directory(file: str) -> None:
    assert exercise_cluster.name_of_work(Settings(exercise=file)) == '"probes"'


def test_a_markdown_list_or_comment_continues_after_a_code_block(capsys: pytest.CaptureFixture[str]) -> None:
    text = "1. Run:\n\n    ```\n    ls\n    ```\n\n    Then **wait**.\n1. Check.\n\n<!--\n```\nsolution\n```\n-->"
    Texts(text, (), (), "", is_markdown=True).print_question()
    assert capsys.readouterr().out == " 1 Run:\n\nls\n\n   Then wait.\n 2 Check.\n"


def test_indented_code_in_a_markdown_hint_keeps_its_lines(capsys: pytest.CaptureFixture[str]) -> None:
    Texts("", ("Run:\n\n    ls\n    pwd",), (), "", is_markdown=True).print_hints(1)
    assert capsys.readouterr().out == " 1 Run:\n\nls\npwd\n"


def test_the_hints_of_a_built_in_exercise_are_the_same_without_its_validation() -> None:
    for path in (*exercises().values(), *practices().values()):
        assert built_in_hints(path, "other").hints == texts_of(load_exercise(path), 0, "other").hints, path
