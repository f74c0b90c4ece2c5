"""`kubesim grade` with the directory of a teacher's course."""

import json
import shutil
from pathlib import Path

import pytest

from kubesim.cli.teach.grade import course_names, exercises_named
from kubesim.grading.journal_replay import OTHER_FILES
from kubesim.grading.submissions.origins import DownloadMatcher
from kubesim.site.browser.journal import Start
from kubesim.site.browser.links import pack_step
from tests.cli.conftest import Call, Files
from tests.site.browser.page import Page

OWN = "too-few-replicas"
SHADOW = "impatient-probe"  # It has the name of a built-in exercise, and the metadata.name of OWN.


@pytest.fixture(autouse=True)
def course(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Files:
    monkeypatch.chdir(tmp_path)
    call("new", "course", "mine")
    shutil.copytree(f"mine/{OWN}", f"mine/{SHADOW}")
    files = Files(Path("mine"))
    files.change("course.yaml", "lesson/rolling-update", f"exercise/{SHADOW}")
    Path("class/ana").mkdir(parents=True)
    return files


def download(step: str, course: str = "", files: str = "", shared: str = "") -> bytes:
    start = {"step": step, "course": course, "shared": shared}
    return json.dumps({"format": 1, "start": start, "legs": [{"files": files}]}).encode()


def test_the_exercises_have_the_order_and_the_names_of_their_steps(call: Call) -> None:
    Path(f"class/ana/{SHADOW}.tab.json").write_bytes(download(f"exercise/{SHADOW}"))
    header, row = call("grade", "mine", "--students", "class", "-o", "csv").out.splitlines()
    assert header.startswith(f"student,pod,{OWN},{SHADOW},points")
    assert f"{SHADOW}: none of the submitted files can be graded" in row
    assert f"belongs to the exercise/{SHADOW} that is built in" in row


def test_a_download_counts_only_for_the_exercise_that_was_open() -> None:
    directory = f"mine/{SHADOW}"
    own = download(f"exercise/{SHADOW}", "mine", "hash")
    expected = {
        "mine": {
            own: SHADOW,
            download(f"exercise/{SHADOW}", "mine"): SHADOW,  # From before the teacher copied it.
            download(f"exercise/{SHADOW}", "other", "hash"): "",
            download(f"lesson/{SHADOW}", "mine", "hash"): "",
            download("practice/pod"): "pod",
            download("practice/pod", "other", "hash"): "",
            download("", shared=pack_step(Path(directory, "exercise.yaml"))): SHADOW,
        },
        SHADOW: {own: "", download(f"exercise/{SHADOW}", "other"): SHADOW},
        directory: {own: OWN, download(f"exercise/{OWN}", "mine", "hash"): ""},
    }
    for argument, downloads in expected.items():
        matcher = DownloadMatcher(exercises_named([argument]), course_names([argument]))
        assert {content: match.exercise for content in downloads if (match := matcher.match(content))} == downloads


def test_a_course_that_cannot_be_graded_is_an_error(call: Call, course: Files) -> None:
    assert "grade them separately" in call("grade", "mine", SHADOW, "--students", "class").err
    course.change("course.yaml", "practice/pod", "practice/pot")
    assert 'did you mean "practice/pod"' in call("grade", "mine", "--students", "class").err
    Path("mine/course.yaml").write_text(
        "{title: A, about: B, chapters: [{title: C, minutes: 5, steps: [lesson/drain]}]}"
    )
    assert "has no exercises or practices" in call("grade", "mine", "--students", "class").err


def test_a_download_is_replayed_on_the_teachers_current_files(call: Call, course: Files, tmp_path: Path) -> None:
    files = pack_step(Path("mine", SHADOW, "exercise.yaml"))
    (tmp_path / "tab").mkdir()
    page = Page(tmp_path / "tab", Start(f"exercise/{SHADOW}", files, course="mine"))
    page.type("kubectl scale deployment/web --replicas=4")
    journal = json.loads(page.ask("journal"))
    page.tab.close()
    journal["start"]["shared"] = files  # The grader must not use them.
    Path("class/ana/work.tab.json").write_text(json.dumps(journal))

    def grade() -> tuple[int, list[str]]:
        result = json.loads(call("grade", "mine", "--submission", "class/ana", "-o", "json").out.splitlines()[-1])
        return result["points"], result["notes"][:1]

    assert grade() == (2, [])
    course.change(f"{SHADOW}/start.yaml", "replicas: 2", "replicas: 3")
    assert grade() == (2, [f"work.tab.json: {OTHER_FILES}"])
    course.change(f"{SHADOW}/exercise.yaml", "availableReplicas: 4", "availableReplicas: 5")
    assert grade() == (0, [f"work.tab.json: {OTHER_FILES}"])


def test_a_directory_with_the_name_of_a_built_in_course_gets_a_note(call: Call, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.cli.teach.grade.exercises_named", lambda _: [])
    Path("mine").rename("first-class")
    Path("class/ana").rmdir()
    assert "For your directory, use ./first-class" in call("grade", "first-class", "--students", "class").err
