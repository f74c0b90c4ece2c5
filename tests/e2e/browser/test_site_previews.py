"""The live pages of the built site before Python has started, and after the student has left them."""

import json
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from kubesim.lessons.course import files
from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import address as address
from tests.e2e.support.built_site import site as site
from tests.e2e.support.built_site import student as student
from tests.e2e.support.site_requests import Requests
from tests.e2e.support.visitor import EDITOR, FRAME, READY, SCREEN, Firefox, Student, serving

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("browser")]

HAS_FIGURE = f"{FRAME}.querySelector('#figure text') !== null"
BOXES = f"""[
  ...document.querySelectorAll('#text-panel, #terminal-panel, iframe, #sheet [data-command]'),
  ...{FRAME}.querySelectorAll('#figure [data-letter]'),
].map((each) => JSON.stringify(each.getBoundingClientRect()))"""
IS_AT_REST = f"{FRAME}.getAnimations().every((each) => each.effect.getTiming().iterations === Infinity)"


@pytest.fixture
def requests() -> Iterator[Requests]:
    """Holds back Python until the test releases it."""
    requests = Requests()
    requests.may_send_large_files.clear()
    yield requests
    requests.may_send_large_files.set()


def first_words(file: Path) -> str:
    """The plain words at the start of a practice's first paragraph."""
    paragraphs = yaml.safe_load(file.read_text("utf-8"))["spec"]["question"].split("\n\n")
    first = next(paragraph for paragraph in paragraphs if not paragraph.startswith("#"))
    return " ".join(first.replace("`", "").replace("*", "").partition("[")[0].split())


def test_every_practice_shows_its_first_instructions_without_python(
    site: Path, student: Student, requests: Requests
) -> None:
    practices = {step: file for step, file in files().items() if step.startswith("practice/")}
    assert practices
    with serving(site, requests.handler) as (root, _):
        for step, file in practices.items():
            student.browser.open(f"{root}class/?{step.replace('/', '=')}")
            student.sees(first_words(file))
            student.until(HAS_FIGURE)
            assert not student.browser.run(READY)


def test_an_exercise_and_the_sandbox_show_their_text_without_python(
    site: Path, student: Student, requests: Requests
) -> None:
    with serving(site, requests.handler) as (root, _):
        for query, text in (("exercise=pending-for-lack-of-memory", "We moved the report"), ("sandbox", "Create Pods")):
            student.browser.open(f"{root}class/?{query}")
            student.sees(text)
            student.until(HAS_FIGURE)


def test_nothing_moves_when_the_cluster_starts_and_an_early_run_is_carried_out(
    site: Path, student: Student, browser: Browser, requests: Requests
) -> None:
    browser.resize(1366, 768)
    with serving(site, requests.handler) as (root, _):
        browser.open(f"{root}class/?practice=pod")
        student.until(f"{HAS_FIGURE} && {IS_AT_REST}")
        before = browser.run(BOXES)
        student.click("kubectl get pods")
        student.sees("Your command will run when the cluster has started.")
        requests.may_send_large_files.set()
        student.until(f"{READY} && {SCREEN}.includes('Running')")
        student.until("document.querySelector('.forward').matches('.is-main')")
        assert browser.run(BOXES) == before
        student.leave()


def test_a_reload_before_the_start_keeps_the_part(site: Path, student: Student, requests: Requests) -> None:
    with serving(site, requests.handler) as (root, _):
        student.browser.open(f"{root}class/?practice=pod")
        student.click("Continue")
        student.sees("2 of 3")
        student.browser.open(f"{root}class/?practice=pod")
        requests.may_send_large_files.set()
        student.until(READY)
        student.sees("2 of 3")
        student.leave()


def test_python_starts_below_the_service_worker_of_another_site(site: Path, student: Student, tmp_path: Path) -> None:
    host = tmp_path / "host"
    host.mkdir()
    (host / "class").symlink_to(site / "class")
    (host / "index.html").write_text('<!doctype html><link rel="icon" href="data:,">', "utf-8")
    (host / "other.js").write_text("onfetch = (event) => event.respondWith(fetch(event.request));", "utf-8")
    with serving(host) as (root, _):
        student.browser.open(root)
        student.browser.run("void navigator.serviceWorker.register('other.js')")
        student.until("navigator.serviceWorker.getRegistration().then((found) => found?.active?.state === 'activated')")
        student.open(f"{root}class/?sandbox")
        assert student.browser.run("navigator.serviceWorker.controller.scriptURL") == f"{root}other.js"
        student.browser.complaints[:] = [each for each in student.browser.complaints if "asm.wasm" not in each]


@pytest.mark.parametrize("kind", [Browser, Firefox], ids=["chromium", "firefox"])
def test_the_back_button_restores_the_inputs_that_came_just_before_leaving(
    address: str, tmp_path: Path, kind: type
) -> None:
    command = json.dumps("kubectl create configmap last")
    with closing(kind(tmp_path / "browser")) as browser:
        student = Student(browser)
        student.open(f"{address}?practice=pod")
        student.type("echo first > note.txt; echo done", "done")
        student.click("Editor")
        student.until(f"{EDITOR}.getValue().includes('first')")
        leave = "location.search = '?sandbox'"
        browser.run(f"void ({EDITOR}.replaceSelection('typed '), kubesim.run({command}), {leave})")
        student.until(f"location.search === '?sandbox' && {READY}")
        browser.run("history.back()")
        student.until(f"location.search === '?practice=pod' && {READY}")
        student.type("cat note.txt; kubectl get configmap/last -o name | tr a-z A-Z", "CONFIGMAP/LAST")
        screen = browser.run(SCREEN)
        assert "typed first" in screen
        assert "already exists" not in screen
