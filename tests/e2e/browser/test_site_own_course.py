"""The site of a teacher's course in a browser, before and after the teacher's edits."""

import time
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from threading import Event

import pytest

from kubesim.cli.teach.site import VISIT
from kubesim.grading.journal_replay import decode_journal, replay
from kubesim.lessons.course import Catalog
from kubesim.site.builder.files import build_site
from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import packed_bundle
from tests.e2e.support.built_site import student as student
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import FRAME, READY, Student, patiently, serving
from tests.site.browser.own_course import edit, write_course

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("browser")]

BREAK = "  - {title: Break, minutes: 5}\n"
IS_STORED_FOR_OFFLINE = "caches.match('outdated').then((found) => !found)"
LESSON_LINKS = "[...document.querySelectorAll('a[href^=\"?lesson=\"]')].map((each) => each.search)"
ANSWER_WITH_REMOVED_CHOICE = """kubesim.ask("do/exercise").then(async ({ prose }) => {
  const current = prose.parts.findIndex((part) => part.prediction);
  await kubesim.ask("do/exercise/position", { current, reached: current, answers: { [current]: 8 } });
  return current;
})"""


@pytest.fixture
def course(tmp_path: Path) -> Path:
    packed_bundle()
    directory = write_course(tmp_path / "class-8")
    edit(directory / "course.yaml", BREAK, BREAK * 14)
    edit(directory / "pod" / "exercise.yaml", "name: pod", "name: copied")
    publish(directory)
    return directory


def publish(course: Path) -> None:
    build_site(course / "public", VISIT, catalog=Catalog(course))


def test_every_kind_of_step_works_also_offline(course: Path, student: Student, browser: Browser) -> None:
    assert [path.name for path in course.glob("public/*/film-*")] == ["film-drain.html"]
    with serving(course / "public") as (home, sent):
        browser.open(f"{home}?experiment=small-experiment&set.replicas=2&watch=down&stop=99&embed")
        student.sees("Most Pods goal: at least 2 2 ✔", FRAME)
        assert sum(sent) < 2_000_000, "a published run needs no Python"
        browser.open(home)
        student.sees("Klasse 8 <script>alert(1)</script> Skalierung und Ausfälle.")
        student.sees("16 chapters, about 2 hours")
        assert serious_violations(browser) == []
        student.click("Start the course")
        student.sees("The Pod exists.", FRAME)
        assert browser.run("location.search").startswith("?lesson=drain&course=class-8")
        student.click("Details", FRAME)
        student.sees("ours-", FRAME)
        student.click("Try it yourself")
        student.until(READY)
        student.type("kubectl get deployments -o name", "deployment.apps/ours")
        assert browser.run(LESSON_LINKS) == ["?lesson=drain"]
        for width in (1130, 1366):
            browser.resize(width, 768)
            assert browser.run("document.querySelector('#bar').scrollWidth") == width
        student.leave()
    browser.open(f"{home}?experiment=small-experiment")
    student.click("Watch this run")
    student.sees("Replicas: 1", FRAME)
    assert "runs/small-experiment/" in browser.complaints.pop(), "the download fails, so the worker records the run"
    student.open(f"{home}?experiment=small-experiment&set.replicas=2&try=calm")
    student.type("kubectl get deployment web", "/2")
    student.open(f"{home}?practice=pod")
    student.type("kubectl create configmap mine", "mine created")
    browser.save_to(course)
    student.click("Download")
    journal = decode_journal(patiently((course / "pod.tab.json").read_bytes), "")
    replayed = replay(journal, course / "pod" / "exercise.yaml")
    assert (replayed.is_same, replayed.has_other_files) == (True, False)
    student.open(f"{home}?practice=one-reconcile")
    assert browser.run(ANSWER_WITH_REMOVED_CHOICE) >= 0
    student.leave()
    student.open(f"{home}?practice=one-reconcile")
    student.until("document.querySelector('#sheet [aria-current=step] button') !== null")


def test_progress_survives_edits_and_is_separate_for_each_course(
    course: Path, student: Student, browser: Browser
) -> None:
    is_slow = Event()

    class Network(SimpleHTTPRequestHandler):
        def do_GET(self) -> None:
            if is_slow.is_set() and self.path == "/":
                time.sleep(3)  # Longer than the service worker waits.
            super().do_GET()

    with serving(course / "public", Network) as (home, sent):
        student.open(f"{home}?exercise=wrong-port")
        student.type("kubectl create configmap mine", "mine created")
        student.leave()
        browser.open(f"{home}?lesson=drain&stop=2")
        student.sees("The Pod is ready.", FRAME)
        edit(course / "drain" / "scenario.yaml", "- {see: pod_ready", "# {see: pod_ready")
        edit(course / "01-wrong-port" / "exercise.yaml", "spec:\n", "spec:\n  seed: 2\n")
        edit(course / "course.yaml", "practice/pod, ", "")
        edit(course / "course.yaml", "lesson/drain, experiment/small-experiment", "practice/pod, lesson/drain")
        publish(course)
        sent.clear()
        browser.open(f"{home}?experiment=small-experiment&course=class-8")
        student.sees('This course has no experiment "small-experiment"')
        student.click("Continue the course")
        student.sees("The Pod exists.", FRAME)
        student.click("Next step")
        student.sees("This step has been updated since you started it.")
        student.until(READY)
        student.type("kubectl get configmap mine -o name", "configmap/mine")
        assert max(sent) < 2_000_000, "Python is not downloaded again"
        student.until(IS_STORED_FOR_OFFLINE)
        edit(course / "course.yaml", "title: Klasse 8", "name: class-9\ntitle: Klasse 9")
        publish(course)
        is_slow.set()
        browser.open(f"{home}?course&end")
        student.until("caches.match('outdated').then(Boolean)")
        browser.open(home)
        student.sees("Klasse 9")
        student.sees("Start the course")
        student.open(f"{home}?exercise=wrong-port")
        student.type("kubectl get configmap mine", "NotFound")
        student.until(IS_STORED_FOR_OFFLINE)
