"""The dashboard's figures with 200 nodes and 2,000 Pods: how long it takes to step to the next write of a rollout.

A step is the CPU time of the server, from the request to its update, plus the time in which the page draws that update.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path
from statistics import median

from benchmarks.dashboard import address
from benchmarks.measure import Figure, cpu_seconds
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import Control
from kubesim.sim import SimLoop, run
from kubesim.sim.blocking_work import off_loop
from tests.e2e.browser import Browser

NODES = 200
PODS = 2000
STEPS = 20  # For each figure.
FIGURES = ("cluster", "rolling-update", "scheduler", "node-failure")
SETTLE_SECONDS = 0.5  # The server sends its updates in batches.
POST = "fetch('do/%s', {method: 'POST', body: JSON.stringify(%s)}).then((response) => response.ok)"
# Adds the time of each update, including its layout, to `drawing`.
TIMER = """
window.drawing = 0;
const { set } = Object.getOwnPropertyDescriptor(EventSource.prototype, "onmessage");
Object.defineProperty(EventSource.prototype, "onmessage", { set(listener) {
  set.call(this, (event) => {
    const began = performance.now();
    listener(event);
    document.body.getBoundingClientRect();
    window.drawing += performance.now() - began;
  });
} });
"""


def dashboard_figure() -> list[Figure]:
    """Steps through a rollout with each figure."""
    title = f"figure of {NODES} nodes and {PODS} Pods"
    results = []
    for name, steps in run(stepped).items():
        server, page = (median(each) for each in zip(*steps, strict=True))
        totals = sorted(map(sum, steps))
        note = f"medians: server {server:.0f} ms, page {page:.0f} ms"
        results.append(Figure(f"{title}, {name}: 90 % of steps", totals[STEPS * 9 // 10 - 1], "ms", "≤", 100, note))
    return results


async def stepped() -> dict[str, list[tuple[float, float]]]:
    """For each figure, the milliseconds of the server and of the page in each step."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
    async with SimCluster(NODES, seed=1) as cluster:
        await cluster.kubectl.run(f"create deployment web --image=nginx:1.27 --replicas={PODS}")
        await cluster.kubectl.run("rollout status deployment/web")
        loop.pace(1.0)
        control = Control(cluster)
        url = await address(control)
        try:
            return await off_loop(lambda: steps_in(url))
        finally:
            await control.stop()
            await loop.shutdown_default_executor()
            loop.virtual()


def steps_in(url: str) -> dict[str, list[tuple[float, float]]]:
    """Starts a rollout in the page's terminal, and steps through it."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        browser = Browser(Path(folder))
        try:
            browser.before_every_page(TIMER)
            browser.prefer_reduced_motion()  # Each update is then drawn when it arrives.
            browser.open(url)
            browser.push("Terminal")
            browser.reads(".screen", "$ ")
            assert browser.run(POST % ("pause", "{}"))
            browser.type("kubectl set image deployment/web nginx=nginx:1.28\n")
            browser.reads(".screen", "image updated")
            return {name: steps_with(browser, name) for name in FIGURES}
        finally:
            browser.close()


def steps_with(browser: Browser, figure: str) -> list[tuple[float, float]]:
    """Opens a figure, and measures the next steps."""
    browser.run(f"location.hash = 'figure={figure}'")
    browser.until(f"document.querySelector('#live-figure').dataset.figure === '{figure}'")
    steps = []
    for _ in range(STEPS):
        browser.run("drawing = 0")
        began = cpu_seconds()
        assert browser.run(POST % ("step", "{event: true}"))
        time.sleep(SETTLE_SECONDS)
        steps.append(((cpu_seconds() - began) * 1000, browser.run("drawing")))
    return steps
