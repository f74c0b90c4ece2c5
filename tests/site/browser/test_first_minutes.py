"""What a student sees first in the browser version, and that sessions saved by an earlier release still open."""

import gzip
import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from kubesim.lessons.course import file_of
from kubesim.scenario.library import library
from kubesim.serve.courses.exercise import unwrap_paragraphs
from kubesim.serve.workspace.lesson_text import lesson_text
from kubesim.site.browser.links import pack_directory
from tests.site.browser.page import Page

Visit = Callable[..., Page]


@pytest.mark.parametrize("step", ["", "practice/image", "practice/compose"])
def test_a_new_cluster_narrates_nothing_until_the_student_acts(visit: Visit, step: str) -> None:
    page = visit(step)
    page.wait(5)
    assert [line["text"] for line in page.ask("cluster")["lines"]] == []
    page.type("kubectl create namespace mine")
    page.wait(5)
    assert page.ask("cluster")["lines"][0]["text"] == "Namespace mine is created"


def test_no_lesson_text_refers_to_local_files_or_commands() -> None:
    texts = {name: json.dumps(lesson_text(path.parent)) for name, path in library().items()}
    assert [name for name, text in texts.items() if re.search(r"answers\.md|kubesim run", text)] == []
    assert '["details", {}, ["summary", {}, "Answers"], ["ol"' in texts["node-failure"]
    assert '{"href": "?lesson=statefulset-identity"}' in texts["node-failure"]


def test_the_lists_of_an_exercise_reach_the_page(visit: Visit, tmp_path: Path) -> None:
    folder = shutil.copytree(file_of("exercise/image-that-is-not-there").parent, tmp_path / "mine")
    file = folder / "exercise.yaml"
    file.write_text(file.read_text().replace("  question: |\n", "  question: |\n    - one\n    - two\n\n", 1))
    prose = visit(shared=pack_directory(folder)).ask("do/exercise")["prose"]
    assert prose["question"][0] == ["ul", {}, ["li", {}, "one"], ["li", {}, "two"]]
    assert (prose["hints"], prose["because"]) == ([], [])


def test_a_first_class_session_saved_by_5b634c66_opens_at_the_same_step(visit: Visit) -> None:
    kept = gzip.decompress((Path(__file__).parent / "stored" / "practice-pod.kept.gz").read_bytes())
    page = visit("practice/pod", kept)
    assert page.type("cat note") == "hi"
    page.wait(20)
    page.type("kubectl delete pods -l app=frontend")
    page.wait(10)
    sheet = page.ask("do/exercise")
    assert (sheet["title"], sheet["solved"]) == ("Pods and their controllers", True)


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("`kubesim run --seed 2 drain`", "kubesim run --seed 2 drain"),
        ("`kubesim run .`", "kubesim run ."),
        ("`kubesim run 03-drain/scenario.yaml`", "?lesson=drain"),
        ("`kubesim run failure-timers`", "?experiment=failure-timers"),
        ("Why is the Pod Pending? See [answers.md](answers.md).", "Why is the Pod Pending?"),
        ("```sh\nkubesim run drain\nkubectl get pods\n```", "kubectl get pods"),
    ],
)
def test_a_teachers_notes_lose_no_text_and_get_no_broken_link(tmp_path: Path, written: str, shown: str) -> None:
    (tmp_path / "lesson.md").write_text(written)
    assert shown in json.dumps(lesson_text(tmp_path))


def test_a_question_as_plain_text_keeps_its_code_blocks_and_lists() -> None:
    blocks = "- one\n- two\n\n```yaml\nspec:\n\n  replicas: 2\n```"
    assert unwrap_paragraphs(f"Do\nthis:\n\n{blocks}\n") == f"Do this:\n\n{blocks}"
