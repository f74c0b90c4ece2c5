"""The cluster in a tab, in headless Chromium from a server on loopback: bytes, seconds and memory of two visits.

Needs Linux, Node.js, Chromium and Firefox.
"""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from benchmarks.browser_processes import megabytes, processor_seconds, processor_seconds_when_idle
from benchmarks.browser_steps import FIRST_STOP, LIVE_FIGURE, WHEN, course_steps
from benchmarks.measure import Figure

SETTLE_SECONDS = 10
KEY_TO_TEXT = """void (window.took = new Promise((end) => addEventListener("keydown", () => {
  const began = performance.now();
  const seen = () => /NAME.*Running/s.test(document.querySelector(".xterm-rows").textContent);
  new MutationObserver((_, self) => { if (seen()) { self.disconnect(); end(performance.now() - began); } })
    .observe(document.querySelector(".xterm-rows"), { childList: true, subtree: true });
}, { capture: true, once: true })))"""


def build_site(folder: Path) -> None:
    subprocess.run([sys.executable, "-m", "kubesim.cli.main", "site", str(folder)], check=True, capture_output=True)


def browser() -> list[Figure]:
    with TemporaryDirectory(ignore_cleanup_errors=True) as name:
        build_site(site := Path(name, "site"))
        return [
            *visits(site, Path(name, "visits")),
            take_over_after_watching(site, Path(name, "watching")),
            *course_steps(site, Path(name)),
        ]


def visits(site: Path, profile: Path) -> Iterator[Figure]:
    from kubesim.site.builder.files import SiteHandler
    from tests.e2e.support.browser import Browser
    from tests.e2e.support.visitor import FRAME, READY, SCREEN, Student, serving

    ready = WHEN % f"{READY} && {FRAME}.{LIVE_FIGURE}"
    with serving(site, SiteHandler) as (root, sent), closing(Browser(profile)) as chromium:
        time.sleep(3)  # The browser's own start is over.
        student, link = Student(chromium), f"{root}?lesson=node-failure&t=30"
        chromium.open(f"{link}&embed")
        yield Figure("tab: a recording plays", chromium.run(WHEN % f"{FRAME}.{FIRST_STOP}"), "ms")
        yield Figure("tab: an embed's download", sum(sent) / 1e3, "KB", at_most=200)
        chromium.open(link)
        student.until(f"{FRAME}.{FIRST_STOP} !== null")
        used = processor_seconds(chromium.pid)
        clicked = chromium.run("take.click(), performance.now()")
        yield Figure("tab: click to a ready cluster", (chromium.run(ready) - clicked) / 1e3, "s")
        yield Figure("tab: the same, in CPU time", processor_seconds(chromium.pid) - used, "CPU s")
        time.sleep(SETTLE_SECONDS)
        yield Figure("tab: first download", (first := sum(sent)) / 1e6, "MB", at_most=11)
        times = []
        for _ in range(9):
            student.type("clear")
            chromium.type("kubectl get pods")
            student.until(f"{SCREEN} === '~ $ kubectl get pods'")
            chromium.run(KEY_TO_TEXT)
            chromium.press("Enter")
            times.append(chromium.run("took"))
        yield Figure("tab: kubectl get pods, key to text", median(times), "ms")
        yield Figure("tab: memory of its process (PSS)", megabytes(chromium.pid), "MB")
        cluster_link = chromium.run("location.href")
        student.leave()
        chromium.open(cluster_link)
        yield Figure("tab: second visit to a ready cluster", chromium.run(ready) / 1e3, "s")
        yield Figure("tab: second download", (sum(sent) - first) / 1e3, "KB", at_most=0)


def take_over_after_watching(site: Path, profile: Path) -> Figure:
    """The CPU time after the click, on a first visit in which the page had time to finish its background work."""
    from kubesim.site.builder.files import SiteHandler
    from tests.e2e.support.browser import Browser
    from tests.e2e.support.visitor import FRAME, READY, serving

    with serving(site, SiteHandler) as (root, _), closing(Browser(profile)) as chromium:
        chromium.open(f"{root}?lesson=node-failure&t=30")
        chromium.run(WHEN % f"{FRAME}.{FIRST_STOP}")
        before = processor_seconds_when_idle(chromium.pid)
        chromium.run("take.click()")
        chromium.run(WHEN % f"{READY} && {FRAME}.{LIVE_FIGURE}")
        return Figure(
            "tab: Take over to a live cluster, after watching", processor_seconds(chromium.pid) - before, "CPU s"
        )
