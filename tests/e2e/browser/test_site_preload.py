"""When the pages of the built site load Python ahead of its use, and when they do not."""

from pathlib import Path

import pytest

from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import site as site
from tests.e2e.support.built_site import student as student
from tests.e2e.support.site_requests import Requests
from tests.e2e.support.visitor import FRAME, READY, Student, patiently, serving

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800), pytest.mark.full("browser")]

EXERCISE = "pending-for-lack-of-memory"
LESSON = "?lesson=node-failure"
# Notes for each worker of the page whether the recording had a picture when it was started, and whether it has ended.
WATCH_WORKERS = """window.workers = [];
window.Worker = class extends Worker {
  constructor(...parameters) {
    super(...parameters);
    const player = document.querySelector("iframe")?.contentDocument;
    workers.push(this.notes = { afterPicture: Boolean(player?.querySelector("#figure text")), hasEnded: false });
  }
  terminate() { this.notes.hasEnded = true; super.terminate(); }
};"""
SAVE_DATA = "Object.defineProperty(navigator, 'connection', { value: { saveData: true } })"


def test_python_is_preloaded_after_the_first_picture_and_a_click_meanwhile_does_not_load_it_again(
    site: Path, student: Student, browser: Browser
) -> None:
    requests = Requests()
    requests.may_send_large_files.clear()
    browser.before_every_page(WATCH_WORKERS)
    with serving(site, requests.handler) as (root, _):
        browser.open(f"{root}class/{LESSON}")
        assert patiently(lambda: requests.of_large_files == [1, 1])
        assert browser.run("notice.hidden")
        student.click("Try it yourself")
        student.until("!again.hidden")  # The page has connected to its worker.
        requests.may_send_large_files.set()
        student.until(READY)
        assert browser.run("workers") == [{"afterPicture": True, "hasEnded": False}]
        assert requests.of_large_files == [1, 1]


def test_a_failed_preload_shows_no_error_and_is_retried_on_the_click(site: Path, browser: Browser) -> None:
    student = Student(browser)
    browser.before_every_page(WATCH_WORKERS)
    for refused in ("worker.js", "kubesim.xz"):
        requests = Requests(refused)
        with serving(site, requests.handler) as (root, _):
            browser.open(f"{root}class/{LESSON}")
            student.until("workers[0].hasEnded")
            assert browser.run("notice.hidden")
            student.click("Try it yourself")
            student.until(READY)
            assert requests.counts[refused] == 2


def test_leaving_a_page_ends_its_preload_and_its_cluster(site: Path, student: Student, browser: Browser) -> None:
    """A worker that is frozen in the back/forward cache while it opens IndexedDB blocks the next page's worker."""
    leave = "(dispatchEvent(new PageTransitionEvent('pagehide', {persisted: true})), workers.map((w) => w.hasEnded))"
    browser.before_every_page(WATCH_WORKERS)
    with serving(site) as (root, _):
        browser.open(f"{root}class/{LESSON}")
        student.until("workers.length")
        assert browser.run(leave) == [True]
        student.click("Try it yourself")
        student.until(READY)
        assert browser.run(leave) == [True, True]


def test_a_course_page_stores_python_for_its_steps_once(site: Path, student: Student, browser: Browser) -> None:
    requests = Requests()
    browser.before_every_page(WATCH_WORKERS)
    with serving(site, requests.handler) as (root, _):
        for _ in range(2):
            browser.open(f"{root}class/?course")
            student.until("workers[0].hasEnded")
            assert requests.of_large_files == [1, 1]
        student.open(f"{root}class/?exercise={EXERCISE}")
        student.leave()  # The page needs the server until it has stored the files for offline use.
        assert requests.of_large_files == [1, 1]


@pytest.mark.parametrize(("query", "script"), [("&embed", ""), ("", SAVE_DATA)], ids=["embed", "Save-Data"])
def test_nothing_is_preloaded_in_an_embed_or_with_save_data(
    site: Path, student: Student, browser: Browser, query: str, script: str
) -> None:
    requests = Requests()
    browser.before_every_page(WATCH_WORKERS + script)
    with serving(site, requests.handler) as (root, _):
        for page, shown in ((LESSON, f"{FRAME}.querySelector('#figure text')"), ("?course", "sheet.firstChild")):
            browser.open(f"{root}class/{page}{query}")
            student.until(f"document.readyState === 'complete' && Boolean({shown})")
            for _ in range(5):  # A preload would start in the frame after the first picture.
                browser.run("new Promise((end) => requestAnimationFrame(() => setTimeout(end)))")
            assert browser.run("workers") == []
        assert requests.counts["worker.js"] == 0
        assert requests.of_large_files == [0, 0]
