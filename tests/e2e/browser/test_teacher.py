"""A teacher follows "Writing a course" with an installed wheel, and two students take the course in a browser."""

import os
from contextlib import closing

import pytest

from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import student as student
from tests.e2e.support.experiment_pages import choose
from tests.e2e.support.guides import DOCS, follow
from tests.e2e.support.visitor import FRAME, READY, Student, patiently, serving
from tests.wheels import install
from tests.wheels import wheel as wheel

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("browser")]

PREVIEW = "$ kubesim course open ./class-8\n"  # It runs until Ctrl-C, and has separate tests.
OWN_EXERCISE = "?exercise=too-few-replicas&course=class-8"


def section(title):
    guide = (DOCS / "writing-courses.md").read_text(encoding="utf-8")
    return guide.partition(f"\n## {title}\n")[2].partition("\n## ")[0].replace(PREVIEW, "")


def edit(file, old, new):
    text = file.read_text(encoding="utf-8")
    assert old in text
    file.write_text(text.replace(old, new), encoding="utf-8")


def solve(student, command):
    student.until(READY)
    student.type(f"kubesim speed 20; {command}")
    student.sees("Solved.")


def hand_in(student, directory, exercise):
    directory.mkdir(parents=True, exist_ok=True)
    student.browser.save_to(directory)
    student.click("Download")
    assert patiently((directory / f"{exercise}.tab.json").exists)


@pytest.fixture
def teacher(unstarted, wheel, tmp_path):
    programs = install(wheel, tmp_path / "environment")
    unstarted.environment["PATH"] = f"{programs}{os.pathsep}{os.environ['PATH']}"
    unstarted.environment["HOME"] = os.environ["HOME"]  # For the settings of npm and pip.
    return unstarted


def test_a_course_is_written_published_taken_edited_continued_and_graded(teacher, student, tmp_path):
    work = tmp_path / "work"
    work.mkdir()
    for title in ("Create it", "Add steps", "Check it", "Publish it"):
        follow(section(title), teacher, work)
    recorded = {path.stem.removeprefix("film-") for path in work.glob("public/*/film-*.html")}
    assert recorded == {"deleted-pods", "rolling-update", "our-crash"}
    with serving(work / "public") as (address, _):
        take_the_first_chapter(student, address)
        hand_in(student, work / "submissions/ada", "too-few-replicas")
        student.click("Next")
        student.until(f"{FRAME}.querySelector('#figure text') && location.search.includes('rolling-update')")

        edit(work / "class-8/course.yaml", "Running a web shop", "Running our web shop")
        edit(work / "class-8/course.yaml", "lesson/rolling-update, ", "")
        edit(work / "class-8/too-few-replicas/exercise.yaml", "Can you help?", "Please fix it.")
        follow(section("Publish it"), teacher, work)

        take_the_second_chapter(student, address)
        hand_in(student, work / "submissions/ada", "rollout-that-hangs")
        with closing(Browser(tmp_path / "second-browser")) as browser:
            ben = Student(browser)
            ben.open(address + OWN_EXERCISE)
            ben.sees("Please fix it.")
            ben.type("kubectl scale deployment/web --replicas=3", "scaled")
            hand_in(ben, work / "submissions/ben", "too-few-replicas")
    follow(section("Grade it"), teacher, work)  # The guide shows the expected points.


def take_the_first_chapter(student, address):
    student.browser.resize(1366, 768)
    student.browser.open(address)
    student.sees("Running a web shop")
    student.click("Start")
    student.sees("A Deployment 1 of 4", FRAME)
    student.see_all_stops()
    student.click("Next")
    solve(student, "kubectl scale deployment/web --replicas=4")


def take_the_second_chapter(student, address):
    """The student's last step has been removed, so the course continues at the first unfinished one."""
    student.browser.open(address)
    student.sees("Running our web shop")
    student.click("Continue")
    student.until("Boolean(document.querySelector('.settings :checked'))")
    student.sees("Can you drain a node quickly and safely?")
    choose(student.browser, "replicas", "6")
    student.click("Higher")
    choose(student.browser, "budget", "2")
    student.sees("A small budget keeps more Pods ready")
    student.click("Continue")
    solve(student, "kubectl rollout undo deployment/checkout")
