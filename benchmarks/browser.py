"""The cluster in a tab, in headless Chromium from a server on loopback: bytes, seconds and memory of two visits.

Chromium's own throttling spares workers, where the cluster runs. So the cheap laptop is a browser whose processes are
all stopped for five sixths of the time. Needs Linux, Node.js and chromium.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from threading import Event, Thread

from benchmarks.measure import Figure

SLICE_SECONDS = 0.002
SETTLE_SECONDS = 10
IDLE_SECONDS = 5
IDLE_CPU_SECONDS_MAX = 0.1
# The page's own milliseconds at which something is first true.
FIRST_STOP = "querySelector('#figure text, .pod')"  # Earlier releases draw no figure.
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
        return [*visits(site, Path(name, "quick"), 1), take_over_after_watching(site, Path(name, "watching"))]


def browser_slow() -> list[Figure]:
    """The same visits on a computer that is six times slower."""
    with TemporaryDirectory(ignore_cleanup_errors=True) as name:
        build_site(site := Path(name, "site"))
        slow = [each for each in visits(site, Path(name, "slow"), 6) if each.unit in ("s", "ms")]
    return [Figure(f"{each.what}, 6 times slower", each.measured, each.unit) for each in slow]


def visits(site: Path, profile: Path, slower: int) -> Iterator[Figure]:
    from kubesim.serve.browser.site.files import SiteHandler
    from tests.e2e.browser import Browser
    from tests.e2e.visitor import FRAME, READY, SCREEN, Student, serving

    ready = WHEN % f"{READY} && {FRAME}.querySelector('#figure [data-letter]')"
    with serving(site, SiteHandler) as (root, sent), closing(Browser(profile)) as chromium:
        time.sleep(3)  # The browser's own start is over.
        with throttled(chromium.pid, slower):
            student, link = Student(chromium), f"{root}?lesson=node-failure&t=30"
            chromium.open(f"{link}&embed")
            yield Figure("tab: a film plays", chromium.run(WHEN % f"{FRAME}.{FIRST_STOP}"), "ms", "≤", 500)
            yield Figure("tab: an embed's download", sum(sent) / 1e3, "KB", "≤", 200)
            chromium.open(link)
            student.until(f"{FRAME}.{FIRST_STOP} !== null")
            used = processor_seconds(chromium.pid)
            clicked = chromium.run("take.click(), performance.now()")
            yield Figure("tab: click to a ready cluster", (chromium.run(ready) - clicked) / 1e3, "s", "≤", 6.5)
            yield Figure("tab: the same, in CPU time", processor_seconds(chromium.pid) - used, "CPU s", "≤", 11)
            time.sleep(SETTLE_SECONDS)
            yield Figure("tab: first download", (first := sum(sent)) / 1e6, "MB", "≤", 9)
            times = []
            for _ in range(9):
                student.type("clear")
                chromium.type("kubectl get pods")
                student.until(f"{SCREEN} === '~ $ kubectl get pods'")
                chromium.run(KEY_TO_TEXT)
                chromium.press("Enter")
                times.append(chromium.run("took"))
            yield Figure("tab: kubectl get pods, key to text", median(times), "ms", "≤", 36)
            yield Figure("tab: memory of its process (PSS)", megabytes(chromium.pid), "MB", "≤", 330)
            cluster_link = chromium.run("location.href")
            student.leave()
            chromium.open(cluster_link)
            yield Figure("tab: second visit to a ready cluster", chromium.run(ready) / 1e3, "s", "≤", 3.4)
            yield Figure("tab: second download", (sum(sent) - first) / 1e3, "KB", "≤", 0)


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
        chromium.run(WHEN % f"{READY} && {FRAME}.querySelector('#figure [data-letter]')")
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


@contextmanager
def throttled(pid: int, slower: int) -> Iterator[None]:
    is_over = Event()

    def throttle() -> None:
        while slower > 1 and not is_over.is_set():
            pids = family(pid)
            for number, slices in [(signal.SIGCONT, 1), (signal.SIGSTOP, slower - 1)] * 40:
                for each in pids:
                    with suppress(ProcessLookupError):
                        os.kill(each, number)
                time.sleep(slices * SLICE_SECONDS)

    (thread := Thread(target=throttle)).start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
        for each in family(pid):
            with suppress(ProcessLookupError):
                os.kill(each, signal.SIGCONT)
