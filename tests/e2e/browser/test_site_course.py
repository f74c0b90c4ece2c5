"""The first course on the built site, in a real browser."""

import pytest

from kubesim.lessons.course import file_of, read_course
from kubesim.lessons.exercise import load_exercise
from tests.e2e.support.built_site import address as address
from tests.e2e.support.built_site import site as site
from tests.e2e.support.built_site import student as student
from tests.e2e.support.live_pages import RUN_PART
from tests.e2e.support.visitor import EDITOR, FRAME, MOMENT, READY, Student

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("browser")]


def test_the_first_class_runs_from_its_first_step_to_its_last(address: str, student: Student) -> None:
    course = read_course("first-class")
    steps = course.steps
    chapter_of = {step: number for number, chapter in enumerate(course.chapters, 1) for step in chapter.steps}
    student.browser.resize(1366, 768)
    student.browser.open(address)
    student.click("A first class")
    student.sees("What this course assumes")
    student.click("Start chapter 1")
    for step in steps:
        student.until(f"location.search.startsWith('?{step.replace('/', '=')}&')")
        student.sees(f"Chapter {chapter_of[step]} of 8")
        if step.startswith("lesson/"):
            student.until(f"{FRAME}.querySelector('#figure text') && {MOMENT} >= 0")
            student.see_all_stops()
        else:
            solve(student, step)
        student.click("Finish" if step == steps[-1] else "Next")
    student.sees("You have completed every step.")
    student.sees("A Service gives the ready Pods")
    student.sees("Questions to review from the lessons")
    student.click("Go to the labs")
    student.sees("kubesim lab start scheduler")


def solve(student: Student, step: str) -> None:
    spec = load_exercise(file_of(step)).spec
    student.until(READY)
    student.browser.run("kubesim.ask('do/speed', {speed: 200})")
    if spec.guided:
        student.until(f"!{RUN_PART}")
    if step == "practice/manifests":
        student.until(f"{EDITOR}.getValue().includes('nginx:1.27')")
        student.browser.run(f"{EDITOR}.setValue({EDITOR}.getValue().replace('image: nginx:1.27', 'image: nginx:1.28'))")
        student.browser.run(f"{EDITOR}.setValue({EDITOR}.getValue().replace('replicas: 1', 'replicas: 2'))")
        student.click("Save and close")
    for script in () if spec.guided else [*(f"kubectl {line}" for line in spec.solution), *spec.scripts]:
        student.type(script.replace("\n", "\r"))
    student.sees("Solved.")
    assert student.browser.out_of_view(".goals li, .next") == []
