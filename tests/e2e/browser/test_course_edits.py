"""A teacher edits a course while `kubesim course open` serves it."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import local_course
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import FRAME, READY, Student
from tests.site.course_server.test_own_course import edit

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.full("browser")]


@pytest.fixture
def course(unstarted: Served) -> Path:
    unstarted.kubesim("new", "course", str(unstarted.home / "class"))
    return unstarted.home / "class"


@pytest.fixture
def root(course: Path, unstarted: Served, browser: Browser) -> Iterator[str]:
    with local_course(unstarted, str(course)) as address:
        browser.resize(1366, 768)
        browser.open(address)
        Student(browser).sees("Start the course")
        yield f"{address.partition('?')[0]}?course=class"


def test_a_reload_shows_an_error_then_a_warning_and_the_edit(course: Path, root: str, browser: Browser) -> None:
    teacher = Student(browser)
    lesson = course / "deleted-pods/scenario.yaml"
    edit(course / "course.yaml", "minutes: 20", "minutes: <b>soon</b>")
    edit(lesson, "until:", "untl:")
    browser.open(f"{root}&lesson=deleted-pods")
    teacher.sees("course.yaml, line")
    teacher.sees("<b>soon</b>")
    assert serious_violations(browser) == []
    edit(course / "course.yaml", "<b>soon</b>", "5")
    teacher.click("Reload")
    teacher.sees("deleted-pods/scenario.yaml, line")
    edit(lesson, "untl:", "until:")
    edit(lesson, "{name} runs", "{name} now has")
    edit(lesson, "{ready}", "{redy}")
    teacher.click("Reload")
    teacher.sees("web now has", FRAME)
    browser.run("document.querySelector('.load-warnings summary').click()")
    teacher.sees("is omitted")
    assert serious_violations(browser) == []
    teacher.click("Details", FRAME)
    teacher.sees("are Running and ready", FRAME)
    teacher.click("Try it yourself")
    teacher.type("kubectl get deployments", "2/2")
    assert browser.complaints == []


def test_an_edit_of_an_exercise_never_loses_work(course: Path, root: str, unstarted: Served, browser: Browser) -> None:
    student = Student(browser)
    exercise = course / "too-few-replicas/exercise.yaml"
    edit(exercise, "kubectl: apply -f start.yaml", "kubectl: delete pod missing")
    browser.open(page := f"{root}&exercise=too-few-replicas")
    student.sees("exercise.yaml, line")
    edit(exercise, "delete pod missing", "apply -f start.yaml")
    student.open(page)
    student.type("kubectl create configmap my-work", "created")
    edit(exercise, "hints:", "hnts:")
    browser.open(page)
    student.sees("This exercise cannot be opened")
    assert "exercise.yaml, line" in unstarted.try_(sys.executable, "-m", "kubesim.cli.main", "exercise", "reset").output
    unstarted.kubesim("stop", "-p", "exercise")
    edit(exercise, "hnts:", "hints:")
    edit(exercise, "Can you help?", "Please hurry.")
    student.click("Reload")
    student.sees("This step was edited")
    student.click("Keep my cluster")
    student.until(READY)
    student.type("kubectl get configmaps -o name", "configmap/my-work")
    edit(exercise, "Please hurry.", "Take your time.")
    browser.open(page)
    student.click("Replace it")
    student.sees("Take your time.")
    student.type("kubectl scale deployment/web --replicas=4", "scaled")
    student.sees("keeps spec.replicas Pods running")
    assert '"done": 1' in unstarted.kubesim("course", "show", str(course), "-o", "json")
    student.click("Next: ")
    student.sees("Chapter 2 of 2")


def test_an_edited_experiment_can_be_watched_and_tried(course: Path, root: str, browser: Browser) -> None:
    student = Student(browser)
    browser.open(f"{root}&experiment=drain-budget")
    student.click("Watch this run")
    student.sees("1 of", FRAME)
    edit(course / "drain-budget/scenario.yaml", "create deployment web", "create deployment renamed")
    browser.open(f"{root}&experiment=drain-budget&watch=")
    student.sees("renamed", FRAME)
    browser.open(f"{root}&experiment=drain-budget")
    student.click("Try it yourself")
    student.type("kubectl get deployments", "renamed")
