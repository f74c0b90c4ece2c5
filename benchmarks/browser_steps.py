"""What a student waits for in the live steps of a course, and the memory of the tab after several of them."""

import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from statistics import median

from benchmarks.browser_processes import megabytes, processor_seconds
from benchmarks.measure import Figure

FIRST_STOP = "querySelector('#figure text')"
LIVE_FIGURE = "querySelector('#figure [data-letter]')"
# The page's own milliseconds at which something is first true.
WHEN = """new Promise((end) => { const look = () => {
  try { if (%s) return end(performance.now()); } catch {} setTimeout(look, 20); }; look(); })"""
FIRST_INSTRUCTIONS = "document.querySelector('#sheet .prose p').offsetHeight"
CLICK_TO_PAINT = """new Promise((end) => {
  const began = performance.now();
  document.querySelectorAll(".option")[%d].dispatchEvent(new Event("click", { bubbles: true }));
  requestAnimationFrame(() => setTimeout(() => end(performance.now() - began)));
})"""
PRACTICES = ("image", "pod", "manifests", "deployment", "service", "parts")
READING_SECONDS = 10  # In each step. The browser meanwhile stores Python and optimizes its code.
MEGABYTES_MAX = 450


def course_steps(site: Path, profiles: Path) -> Iterator[Figure]:
    from kubesim.site.builder.files import SiteHandler
    from tests.e2e.support.visitor import serving

    with serving(site, SiteHandler) as (root, sent):
        yield from first_practice(root, profiles / "practice")
        yield from six_practices(root, profiles / "chromium", "Chromium")
        yield from six_practices(root, profiles / "firefox", "Firefox")
        yield watched_run(root, profiles / "run")
        yield from drill(root, sent, profiles / "drill")


def first_practice(root: str, profile: Path) -> Iterator[Figure]:
    from tests.e2e.support.browser import Browser
    from tests.e2e.support.visitor import FRAME, READY, Student

    with closing(Browser(profile)) as chromium:
        time.sleep(3)  # The browser's own start is over.
        chromium.open(f"{root}?practice=pod")
        yield Figure("practice: first visit, until its text", chromium.run(WHEN % FIRST_INSTRUCTIONS) / 1e3, "s")
        yield Figure("practice: until its figure", chromium.run(WHEN % f"{FRAME}.{LIVE_FIGURE}") / 1e3, "s")
        yield Figure("practice: until its cluster runs", chromium.run(WHEN % READY) / 1e3, "s")
        time.sleep(READING_SECONDS)
        began = time.monotonic()
        Student(chromium).type("kubesim why deployment/frontend", "Deployment frontend has")
        yield Figure("practice: the first why", time.monotonic() - began, "s")


def six_practices(root: str, profile: Path, name: str) -> Iterator[Figure]:
    from tests.e2e.support.browser import Browser
    from tests.e2e.support.visitor import FRAME, READY, Firefox, Student

    starts = []
    with closing(Firefox(profile) if name == "Firefox" else Browser(profile)) as browser:
        for practice in PRACTICES:
            browser.open(f"{root}?practice={practice}")
            starts.append(browser.run(WHEN % f"{READY} && {FRAME}.{FIRST_STOP}") / 1e3)
            Student(browser).type("kubectl get nodes", "STATUS")
            time.sleep(READING_SECONDS)
        yield Figure(f"{name}: start of the second and third practice", median(starts[1:3]), "s")
        yield Figure(f"{name}: start of the fourth to sixth practice", median(starts[3:]), "s")
        yield Figure(f"{name}: memory after six practices (PSS)", megabytes(browser.pid), "MB", at_most=MEGABYTES_MAX)


def watched_run(root: str, profile: Path) -> Figure:
    from tests.e2e.support.browser import Browser
    from tests.e2e.support.visitor import FRAME, Student

    with closing(Browser(profile)) as chromium:
        time.sleep(3)
        used = processor_seconds(chromium.pid)
        chromium.open(f"{root}?experiment=autoscaling&watch=")
        Student(chromium).until(f"{FRAME}.{FIRST_STOP} !== null")
        return Figure("experiment: Watch this run, first visit", processor_seconds(chromium.pid) - used, "CPU s")


def drill(root: str, sent: list[int], profile: Path) -> Iterator[Figure]:
    from tests.e2e.support.browser import Browser

    with closing(Browser(profile)) as chromium:
        time.sleep(3)
        before = sum(sent)
        times = []
        for number in range(1, 6):
            chromium.open(f"{root}?drill=scheduler&course=control-plane&level=1&round={number}")
            chromium.until("document.querySelector('.option')")
            if number == 1:
                yield Figure("drill: download", (sum(sent) - before) / 1e3, "KB", at_most=200)
            times.append(chromium.run(CLICK_TO_PAINT % (number - 1)))
        yield Figure("drill: click to verdict, slowest of five", max(times), "ms", at_most=100)
