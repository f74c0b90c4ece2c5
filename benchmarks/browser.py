"""The cluster in a tab, in headless Chromium from a server on loopback: bytes, seconds and memory of two visits.

Needs Linux, Node.js and chromium.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from benchmarks.measure import Figure

SETTLE_SECONDS = 10
IDLE_SECONDS = 5
IDLE_CPU_SECONDS_MAX = 0.1
FIRST_STOP = "querySelector('#figure text')"
LIVE_FIGURE = "querySelector('#figure [data-letter]')"
# The page's own milliseconds at which something is first true.
WHEN = """new Promise((end) => { const look = () => {
  try { if (%s) return end(performance.now()); } catch {} setTimeout(look, 20); }; look(); })"""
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
        return [*visits(site, Path(name, "visits")), take_over_after_watching(site, Path(name, "watching"))]


def visits(site: Path, profile: Path) -> Iterator[Figure]:
    from kubesim.serve.browser.site.files import SiteHandler
    from tests.e2e.browser import Browser
    from tests.e2e.visitor import FRAME, READY, SCREEN, Student, serving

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
    from kubesim.serve.browser.site.files import SiteHandler
    from tests.e2e.browser import Browser
    from tests.e2e.visitor import FRAME, READY, serving

    with serving(site, SiteHandler) as (root, _), closing(Browser(profile)) as chromium:
        chromium.open(f"{root}?lesson=node-failure&t=30")
        chromium.run(WHEN % f"{FRAME}.{FIRST_STOP}")
        before = processor_seconds_when_idle(chromium.pid)
        chromium.run("take.click()")
        chromium.run(WHEN % f"{READY} && {FRAME}.{LIVE_FIGURE}")
        return Figure(
            "tab: Take over to a live cluster, after watching", processor_seconds(chromium.pid) - before, "CPU s"
        )


def processor_seconds_when_idle(pid: int) -> float:
    """Waits until the browser's pages use almost no CPU time, and returns what they have used so far."""
    used = processor_seconds(pid)
    while True:
        time.sleep(IDLE_SECONDS)
        before = used
        used = processor_seconds(pid)
        if used - before < IDLE_CPU_SECONDS_MAX:
            return used


def family(pid: int) -> list[int]:
    """A process and all that it has started."""
    listed = subprocess.run(["ps", "-eo", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    pairs, found = [[int(word) for word in line.split()] for line in listed.splitlines()], [pid]
    for known in found:
        found.extend(child for child, parent in pairs if parent == known)
    return found


def of_renderers(pid: int, name: str) -> Iterator[str]:
    for each in family(pid):
        with suppress(OSError):
            if "--type=renderer" in Path(f"/proc/{each}/cmdline").read_text():
                yield Path(f"/proc/{each}/{name}").read_text()


def megabytes(pid: int) -> float:
    return max(int(re.findall(r"Pss: +(\d+)", text)[0]) for text in of_renderers(pid, "smaps_rollup")) * 1024 / 1e6


def processor_seconds(pid: int) -> float:
    ticks = [int(field) for text in of_renderers(pid, "stat") for field in text.rpartition(")")[2].split()[11:13]]
    return sum(ticks) / os.sysconf("SC_CLK_TCK")
