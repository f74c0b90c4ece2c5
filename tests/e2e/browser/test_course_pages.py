"""`kubesim course open` in a real browser, with its clusters in a background process."""

import gzip
import json
import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from zipfile import ZipFile

import pytest

from kubesim.serve.control.client import ask
from kubesim.serve.courses.progress import load_progress
from kubesim.serve.profiles.profile import Profile
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import local_course
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import EDITOR, FRAME, READY, Student, patiently

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


@pytest.fixture
def address(unstarted: Served) -> Iterator[str]:
    with local_course(unstarted) as found:
        yield found


def test_a_course_leads_from_the_home_page_through_local_clusters_to_its_end(
    address: str, unstarted: Served, browser: Browser
) -> None:
    student = Student(browser)
    root = address.partition("?")[0]
    unstarted.kubesim("run", "node-failure", "--no-ask")  # The README's first command does not start the course.
    browser.open(address)
    student.click("Start the course")
    student.click("Start chapter 1")
    student.sees("Chapter 1 of 11")
    student.sees("Desired state 1 of", FRAME)
    student.see_all_stops()
    student.click("Next step")
    student.until(READY)
    student.until("document.querySelector('.next') && (window.confirm = () => true, true)")
    browser.run("document.querySelector('.next').click()")
    student.sees("Chapter 2 of 11")
    assert "2/37" in unstarted.kubesim("course")

    browser.open(f"{root}?lesson=node-failure&course=control-plane&stop=7")
    student.click("Try it yourself")
    student.sees("What the API says", FRAME)
    student.sees("Next: ")
    assert "NotReady" in unstarted.kubesim("kubectl", "-p", "exercise", "--", "get", "nodes")
    assert browser.complaints == []

    unstarted.kubesim("new", "scenario", folder := str(unstarted.home / "mine"))
    link, _, packed = unstarted.kubesim("share", folder, "--site", root).strip().partition("&stops=")
    lesson = json.loads(gzip.decompress(urlsafe_b64decode(f"{packed}==")))
    lesson["stops"][0]["say"] = [["form", {"id": "forged"}, "Only ", ["a", {"href": "/cluster"}, "text"]]]
    browser.open(f"{link}&stops={urlsafe_b64encode(gzip.compress(json.dumps(lesson).encode())).decode()}")
    student.sees("1 of 4 Only text", FRAME)
    assert browser.run(f"{FRAME}.querySelector('.say').children.length") == 0
    assert "Try it yourself" not in browser.text()

    browser.open(f"{root}?lesson=quota&stop=4")
    student.click("Try it yourself")
    student.click("Replace it")
    student.sees("in namespace team", FRAME)
    student.type("ls manifests | xargs", "bare.yaml team.yaml web.yaml")

    browser.open(f"{root}?practice=quorum&course=control-plane")
    student.sees("your changes to it are lost")
    student.click("Replace it")
    student.until("document.querySelector('.next') && (window.confirm = () => true, true)")
    browser.run("document.querySelector('.next').click()")
    student.until("location.search.startsWith('?experiment=election-timeout&course=control-plane')")
    browser.open(f"{root}?exercise=impatient-probe&course=control-plane")
    student.until("document.querySelector('.next') && (window.confirm = () => true, true)")
    student.click("Finish the course")
    student.sees("steps are still open. The first: ")
    student.sees("Skipped in Desired and actual state, stop")
    student.click("Show answer", FRAME)
    student.click("Next question")
    assert "What you have learned" not in browser.text()
    assert patiently(lambda: "missed" in next(unstarted.home.rglob("results.jsonl")).read_text())


def test_the_files_of_a_solved_step_stay_after_next_and_can_be_downloaded(
    address: str, unstarted: Served, browser: Browser
) -> None:
    student = Student(browser)
    browser.open(address)
    student.open(step := f"{address.partition('?')[0]}?exercise=who-eats-the-memory")
    student.click("Editor")
    browser.run("void (window.prompt = () => 'hungry.txt')")
    student.click("New file")
    student.until(f"{EDITOR}.hasFocus()")
    browser.type("greeter")
    student.sees("Solved.")
    student.click("Next: ")
    student.until(f"!location.search.includes('who-eats') && {READY}")
    assert browser.run("kubesim.ask('read', {path: 'hungry.txt'})") is None
    browser.open(step)
    student.sees("Your files are kept")
    student.click("Replace it")
    student.until(READY)
    browser.save_to(unstarted.home)
    student.click("Download")
    archive = unstarted.home / "who-eats-the-memory.zip"
    assert patiently(archive.exists)
    with ZipFile(archive) as files:
        assert files.read("who-eats-the-memory/hungry.txt") == b"greeter"


@pytest.mark.full("browser")
def test_a_stopped_step_shows_its_last_state_and_a_reload_restores_it(
    address: str, unstarted: Served, browser: Browser
) -> None:
    student = Student(browser)
    browser.open(address)
    browser.open(step := f"{address.partition('?')[0]}?practice=manifests&course=first-class")
    student.until(READY)
    unstarted.kubesim("kubectl", "-p", "exercise", "--", "create", "deployment", "my-work", "--image=nginx")
    student.sees("my-work", FRAME)
    student.click("Continue")
    profile = Profile(next(unstarted.home.rglob("exercise.json")).parents[1], "exercise")
    patiently(lambda: ask(profile, "POST", "exercise")["position"]["current"])
    unstarted.kubesim("stop", "-p", "exercise")
    student.sees("The cluster is not running", FRAME)
    student.sees("my-work", FRAME)
    browser.open(step)
    student.sees("my-work", FRAME)
    student.until("document.querySelector('.parts .count')?.textContent.startsWith('2 of')")


@pytest.mark.full("browser")
def test_the_sandbox_has_instructions_and_an_editor_and_can_be_reset(address: str, browser: Browser) -> None:
    student = Student(browser)
    browser.open(address)
    student.open(f"{address.partition('?')[0]}?sandbox")
    student.sees("press Power off")
    student.click("Editor")
    student.until(f"({EDITOR}.focus(), true)")
    browser.type("{apiVersion: v1, kind: ConfigMap, metadata: {name: mine}}")
    student.click("Apply")
    student.sees("configmap/mine created")
    assert browser.complaints == []
    browser.run("void (window.confirm = window.isOldPage = () => true)")
    student.click("Reset")
    student.until(f"!window.isOldPage && {READY}")
    student.type("kubectl get configmap mine", "NotFound")


@pytest.mark.full("browser")
def test_the_figure_of_an_embedded_lesson_gets_most_of_the_width(address: str, browser: Browser) -> None:
    browser.open(address)
    browser.resize(1024, 730)
    browser.open(f"{address.partition('?')[0]}?lesson=node-failure&stop=6&embed")
    Student(browser).sees("6 of", FRAME)
    assert browser.run(f"{FRAME}.getElementById('figure').getBoundingClientRect().width") > 600


@pytest.mark.full("browser")
def test_a_last_stop_leads_on_and_the_manual_has_a_search(address: str, unstarted: Served, browser: Browser) -> None:
    student = Student(browser)
    root = address.partition("?")[0]
    browser.open(f"{address}&lesson=scale-up-and-down&stop=99")
    student.click("Next lesson", FRAME)
    student.until(f"location.href.startsWith('{root}?lesson=rolling-update')")

    unstarted.kubesim("new", "scenario", directory := str(unstarted.home / "mine"))
    browser.open(unstarted.kubesim("share", directory, "--site", root).strip().replace("#", "?stop=99#"))
    student.click("Library", FRAME)
    student.sees("Courses, lessons and exercises")

    browser.open(f"{root}?manual")
    student.sees("Search")
    browser.press("Tab")
    browser.strike("etcd members\r")
    student.click("Members")
    student.until(f"location.href === '{root}?manual=reference/etcd#members'")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_teachers_manual_opens_a_section_and_finds_an_edited_step(unstarted: Served, browser: Browser) -> None:
    student = Student(browser)
    directory = unstarted.home / "mine"
    unstarted.kubesim("new", "course", str(directory))
    with local_course(unstarted, str(directory)) as address:
        root = address.partition("?")[0]
        browser.open(f"{address}&manual=reference/comparisons#times")
        student.until("document.querySelector('.manual pre') !== null")
        browser.resize(390, 800)
        assert serious_violations(browser) == []
        browser.open(f"{root}?manual&search=zebra")
        student.sees("Nothing matches")
        file = next(directory.glob("*/exercise.yaml"))
        file.write_text(re.sub(r"(?m)^  title: .*", "  title: A <b>zebra</b>", file.read_text()))
        browser.open(f"{root}?manual&search=zebras")
        student.sees("A <b>zebra</b>")


@pytest.mark.parametrize("step", ["drill=deployment-controller", "experiment=failure-timers"])
def test_the_course_continues_at_a_step_without_stops(
    address: str, unstarted: Served, browser: Browser, step: str
) -> None:
    root = address.partition("?")[0]
    browser.open(address)
    browser.open(f"{root}?{step}&course=control-plane")
    assert patiently(lambda: load_progress(unstarted.home / "profiles").at == step.replace("=", "/"))
    browser.open(root)
    Student(browser).click("Continue the course")
    Student(browser).until(f"location.search.startsWith('?{step}&')")


def test_the_bar_of_an_experiments_cluster_fits_a_laptop(address: str, browser: Browser) -> None:
    browser.resize(1366, 768)
    browser.open(address)
    Student(browser).open(f"{address.partition('?')[0]}?experiment=failure-timers&course=control-plane&try=power")
    browser.reads("#course-name", "Inside the control plane")
    browser.run("document.querySelector('#open-download').hidden = false")  # The browser version has this button too.
    clipped = "[...document.querySelectorAll('#bar, #course-name')].some((each) => each.scrollWidth > each.clientWidth)"
    assert not browser.run(clipped)
