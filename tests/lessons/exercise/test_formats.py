"""Exercises in third-party formats are read without changes."""

import json
import shutil
from pathlib import Path

import pytest

from kubesim.lessons.exercise import Task, find_exercise, read_task
from kubesim.lessons.exercise.formats import index_json
from kubesim.scenario import ScenarioError

FOREIGN = Path(__file__).parent / "foreign"


def task(name: str) -> Task:
    found = read_task(find_exercise(str(FOREIGN / name)))
    assert found is not None
    return found


def test_a_task_has_a_prompt_scripts_and_patterns_for_the_answer() -> None:
    found = task("bakery")
    (step,) = found.steps
    assert found.title.startswith("Nobody in the namespace bakery has had bread")
    assert step.text.endswith("Write your answer into the file answer.txt.")
    assert [script.name for script in found.scripts()] == ["setup.sh", "verify.sh", "cleanup.sh"]
    assert [(check.answer, check.is_wanted) for check in step.checks[1:]] == [("no-such-oven", True), ("latest", False)]
    assert found.contexts() == ["bakery-cluster"]


def test_an_exam_has_weighted_checks_and_a_solution_for_each_question() -> None:
    found = task("small-exam")
    assert (found.name, found.nodes) == ("small-exam", ("k3d-cluster-agent-0", "k3d-cluster-server-0"))
    assert [[check.points for check in step.checks] for step in found.open_steps(0)] == [[1], [3, 1]]
    assert "kubectl scale deployment tickets" in found.steps[1].solution
    assert [script.name for script in found.steps[1].setup] == ["q2_setup.sh"]


def test_killercoda_steps_are_read_in_order_with_hints_and_solutions() -> None:
    """A collapsed section in Killercoda becomes a hint or the solution."""
    found = task("night-watch")
    assert [step.title for step in found.steps] == ["The watch begins", "The watch ends", "The end"]
    first = found.open_steps(0)[0]
    assert first.text.startswith("It is getting dark over the cluster.\n\nRun a Pod called `guard`")
    assert "details" not in first.text
    assert first.hints == ("Tip\n\n`kubectl run --help` shows how a single Pod is made.",)
    assert first.solution == "```plain\nkubectl run guard --image=nginx -n tower\n```"
    assert list(found.home_files) == ["lantern.yaml", "copies/lantern.yaml"]


@pytest.mark.parametrize(
    ("name", "change", "told"),
    [
        ("small-exam", {"questions": []}, "assessment.json: there are no questions"),
        ("small-exam", {"questions": ["?"]}, "assessment.json: questions.0 must be a mapping, not text"),
        ("small-exam", {"questions": [{"id": 1, "question": "?"}]}, "questions.0.verification is missing"),
        ("night-watch", {"details": {}}, "index.json: details.steps is missing, so there is nothing to do"),
        (
            "night-watch",
            {"details": {"steps": [{"text": "gone.md"}]}},
            "details.steps.0.text refers to gone.md, which does not exist",
        ),
        ("night-watch", {"details": {"steps": [{"verify": "../bakery/verify.sh"}]}}, "which is outside of"),
        ("bakery", {"script": []}, "task.yaml: script has no prompt, so there is nothing to do"),
        ("bakery", {"script": [{"prompt": "?"}], "expect": [{"contains": "("}]}, "is not a valid regular expression"),
    ],
)
def test_an_invalid_file_is_reported_in_one_sentence(
    tmp_path: Path, name: str, change: dict[str, object], told: str
) -> None:
    folder = shutil.copytree(FOREIGN / name, tmp_path / name)
    find_exercise(str(folder)).write_text(json.dumps(change))
    with pytest.raises(ScenarioError) as error:
        read_task(find_exercise(str(folder)))
    assert told in str(error.value)
    assert "\n" not in str(error.value)


def test_invalid_json_is_reported_with_a_line_number(tmp_path: Path) -> None:
    (tmp_path / "index.json").write_text('{\n"title": "x"\n"details": {}}')
    with pytest.raises(ScenarioError, match=r"index\.json, line 3: invalid JSON"):
        read_task(tmp_path / "index.json")


@pytest.mark.parametrize(
    ("file", "target"), [("link.txt", "~/"), ("plain.txt", "/root/../../elsewhere"), ("plain.txt", "~//elsewhere")]
)
def test_asset_paths_cannot_escape_their_directories(tmp_path: Path, file: str, target: str) -> None:
    """Assets are copied without a prompt, so both the source and the target are checked."""
    assets = tmp_path / "task" / "assets"
    assets.mkdir(parents=True)
    (tmp_path / "private.txt").write_text("secret")
    (assets / "link.txt").symlink_to(tmp_path / "private.txt")
    (assets / "plain.txt").write_text("text")
    (assets.parent / "intro.md").write_text("Play.")
    details = {"intro": {"text": "intro.md"}, "assets": {"host01": [{"file": file, "target": target}]}}
    (assets.parent / "index.json").write_text(json.dumps({"details": details}))
    with pytest.raises(ScenarioError, match=r"is outside of|must be a path in the home directory"):
        read_task(assets.parent / "index.json")


def test_files_that_the_original_tools_tolerate_are_accepted(tmp_path: Path) -> None:
    """A playground has no steps, an asset keeps its mode, and a missing script loses only its own points."""
    (tmp_path / "assets").mkdir()
    (tmp_path / "assets" / "go.sh").write_text("true")
    (tmp_path / "intro.md").write_text("Play.")
    assets = {"host01": [{"file": "go.sh", "target": "~/", "chmod": "+x"}]}
    (tmp_path / "index.json").write_text(json.dumps({"details": {"intro": {"text": "intro.md"}, "assets": assets}}))
    playground = read_task(tmp_path / "index.json")
    assert playground is not None
    assert ([step.text for step in playground.steps], playground.programs) == (["Play."], ("go.sh",))
    question = {"id": 1, "question": "?", "verification": [{"verificationScriptFile": "gone.sh", "weightage": 2}]}
    (tmp_path / "assessment.json").write_text(json.dumps({"questions": [question]}))
    exam = read_task(tmp_path / "assessment.json")
    assert exam is not None
    assert [(check.script, check.points) for check in exam.steps[0].checks] == [(None, 2)]


def killercoda(directory: Path, intro: str, asset: str = "*") -> Task:
    (directory / "intro.md").write_text(intro)
    details = {"intro": {"text": "intro.md"}, "assets": {"host01": [{"file": asset, "target": "~/"}]}}
    (directory / "index.json").write_text(json.dumps({"details": details}))
    found = read_task(directory / "index.json")
    assert found is not None
    return found


def test_killercoda_code_keeps_its_templates_and_html(tmp_path: Path) -> None:
    text = "Use `{{ .Values.name }}`%s\n\n```\necho '<h1>{{.a}}</h1>'\n```%s"
    assert killercoda(tmp_path, text % ("{{}}<br>", "{{exec}}")).steps[0].text == text % ("", "")


def test_the_collapsed_sections_of_an_introduction_are_kept(tmp_path: Path) -> None:
    text = '<details><summary>Tip</summary>a</details><details class="b"><summary>Solution</summary>b</details>'
    (step,) = killercoda(tmp_path, text).steps
    assert (step.text, step.hints, step.solution) == ("", ("Tip\n\na",), "b")


@pytest.mark.parametrize("pattern", ["**/*", "**", "app/**", "app/**.yaml"])
def test_two_asterisks_match_assets(tmp_path: Path, pattern: str) -> None:
    (tmp_path / "assets" / "app").mkdir(parents=True)
    (tmp_path / "assets" / "app" / "a.yaml").touch()
    assert list(killercoda(tmp_path, "Text", pattern).home_files) == ["app/a.yaml"]


def test_the_name_of_a_context_ends_before_punctuation(tmp_path: Path) -> None:
    assert killercoda(tmp_path, "Run kubectl config use-context a.b.").contexts() == ["a.b"]


def test_one_entry_of_expect_can_require_and_forbid_text(tmp_path: Path) -> None:
    (tmp_path / "task.yaml").write_text("script: [{prompt: Why}]\nexpect: [{contains: a, notContains: b}]")
    checks = task(str(tmp_path)).steps[0].checks
    assert [(check.answer, check.is_wanted) for check in checks] == [("a", True), ("b", False)]


@pytest.mark.parametrize(
    ("encoding", "solution"), [("utf-8", "a"), ("utf-8-sig", "a"), ("utf-8", "```sh\n# Question 1 needs a Pod\na\n```")]
)
def test_a_solution_is_read_in_full(tmp_path: Path, encoding: str, solution: str) -> None:
    folder = shutil.copytree(FOREIGN / "small-exam", tmp_path / "exam")
    (folder / "answers.md").write_text(f"## Question 1\n{solution}\n## Question 2\nb", encoding=encoding)
    assert [step.solution for step in task(str(folder)).steps] == [solution, "b"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_an_exam_may_have_one_question_and_a_byte_order_mark(tmp_path: Path, encoding: str) -> None:
    question = {"id": 1, "question": "?", "verification": [{"verificationScriptFile": "a.sh"}]}
    (tmp_path / "assessment.json").write_text(json.dumps({"questions": [question]}), encoding=encoding)
    assert task(str(tmp_path)).title == "An exam with 1 question"


def test_a_line_break_separates_words_and_an_answer_has_no_buttons(tmp_path: Path) -> None:
    (tmp_path / "index.json").write_text('{"details": {"steps": [{"text": "a.md", "answer": "a.md"}]}}')
    (tmp_path / "a.md").write_text("Name: web<br>Image: nginx<br>\n`ls`{{exec}}")
    [step] = index_json.read(tmp_path / "index.json").steps
    assert step.text == step.solution == "Name: web\nImage: nginx\n`ls`"
