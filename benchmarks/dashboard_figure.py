"""The dashboard's figures with 200 nodes and 2,000 Pods: how long it takes to step to the next write of a rollout.

A step is the CPU time of the server, from the request to its update, plus the time in which the page draws that update.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

from benchmarks.dashboard import ADMIN, address
from benchmarks.measure import Figure, cpu_seconds
from kubesim.api.conditions import is_ready
from kubesim.api.resources import PODS as POD_RESOURCE
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import SimLoop, run
from tests.e2e.browser import Browser

NODES = 200
PODS = 2000
START_SECONDS = 300
STEPS = 20  # For each figure.
FIGURES = ("cluster", "rolling-update", "scheduler", "node-failure")
SETTLE_SECONDS = 0.5  # The server sends its updates in batches.
STEP = "fetch('do/step', {method: 'POST', body: JSON.stringify({event: true})}).then((response) => response.ok)"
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
        await cluster.run_for(START_SECONDS)
        assert sum(is_ready(pod.object) for pod in cluster.all(POD_RESOURCE)) >= PODS
        loop.pace(1.0)
        control = Control(cluster)
        await control.handle(ADMIN, "POST", f"{PREFIX}pause", None)
        await cluster.kubectl.run("set image deployment/web nginx=nginx:1.28")
        url = await address(control)
        try:
            # A paused clock cannot step while a thread of the loop's executor runs.
            with ThreadPoolExecutor(1) as thread:
                return await asyncio.wrap_future(thread.submit(steps_in, url))
        finally:
            await control.stop()
            await loop.shutdown_default_executor()
            loop.virtual()


def steps_in(url: str) -> dict[str, list[tuple[float, float]]]:
    """Steps through the rollout in a browser."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        browser = Browser(Path(folder))
        try:
            browser.before_every_page(TIMER)
            browser.prefer_reduced_motion()  # Each update is then drawn when it arrives.
            browser.open(url)
            browser.reads("#figure", "node-1")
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
        assert browser.run(STEP)
        time.sleep(SETTLE_SECONDS)
        steps.append(((cpu_seconds() - began) * 1000, browser.run("drawing")))
    return steps
