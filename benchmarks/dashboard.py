"""The tables of 200 nodes at 60 changes a second, with five viewers: how long a frame of the page takes.

One viewer is a chromium, whose page counts the time from frame to frame; the others read the stream of news.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Callable
from itertools import count
from pathlib import Path

import aiohttp

from benchmarks.measure import Figure
from kubesim.api.resources import PODS
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import SimLoop, run
from kubesim.sim.blocking_work import off_loop
from tests.e2e.browser import Browser

NODES = 200
CHANGES_A_SECOND = 60
OTHER_VIEWERS = 4
SECONDS = 15
ADMIN = User("kubernetes-admin", (MASTERS,))
FRAMES = f"""new Promise((end) => {{
  const times = [];
  let before = performance.now();
  const began = before;
  const frame = () => {{
    const now = performance.now();
    times.push(now - before);
    before = now;
    if (now - began < {SECONDS * 1000}) requestAnimationFrame(frame); else end(times.sort((a, b) => a - b));
  }};
  requestAnimationFrame(frame);
}})"""


def dashboard() -> list[Figure]:
    """Frames while Pods change all the time."""
    frames = run(lambda: watched(NODES, CHANGES_A_SECOND, frames_of))
    title = f"dashboard of {NODES} nodes, {CHANGES_A_SECOND} changes/s, {OTHER_VIEWERS + 1} viewers"
    return [
        Figure(f"{title}: 95 % of frames", frames[len(frames) * 95 // 100], "ms", "≤", 50),
        Figure(f"{title}: the longest", frames[-1], "ms", "≤", 250),
    ]


async def watched(
    nodes: int,
    changes_a_second: float,
    look: Callable[[str], list[float]],
    on_change: Callable[[], None] = lambda: None,
) -> list[float]:
    """What `look` finds in a browser, given the address of a page, while Pods change all the time."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
    async with SimCluster(nodes, seed=1) as cluster:
        await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={2 * nodes}")
        await cluster.run_for(60)
        loop.pace(1.0)
        control = Control(cluster)
        url, *others = [await address(control) for _ in range(1 + OTHER_VIEWERS)]
        tasks = [
            loop.create_task(change(cluster, changes_a_second, on_change)),
            *(loop.create_task(view(each)) for each in others),
        ]
        try:
            return await off_loop(lambda: look(url))
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await control.stop()
            await loop.shutdown_default_executor()
            loop.virtual()


async def address(control: Control) -> str:
    """What `kubesim dashboard --url` prints."""
    url: str = (await control.handle(ADMIN, "POST", f"{PREFIX}dashboard", None))["url"]
    return url


async def change(cluster: SimCluster, a_second: float, on_change: Callable[[], None]) -> None:
    """Pods get labels, one after the other."""
    pods = [pod for pod in cluster.all(PODS) if pod.namespace == "default"]
    for number in count():
        pod = pods[number % len(pods)]
        await cluster.client.merge_patch(PODS, pod.name, {"metadata": {"labels": {"turn": str(number)}}}, "default")
        cluster.observer.flush()  # On a busy machine the loop is never idle, and the pages would get nothing.
        on_change()
        await asyncio.sleep(1 / a_second)


async def view(url: str) -> None:
    """Reads what a page reads, for ever."""
    jar = aiohttp.CookieJar(unsafe=True)
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None), cookie_jar=jar) as session:
        async with session.get(url):
            base = url.partition("?")[0]
        while True:
            async with session.get(f"{base}cluster") as response:
                place = (await response.json())["place"]
            async with session.get(f"{base}events?after={place}") as response:
                await response.read()


def frames_of(url: str) -> list[float]:
    """What a browser measures, after a moment to begin."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        browser = Browser(Path(folder))
        try:
            browser.open(f"{url}#details")
            browser.until(f"document.querySelectorAll('.node').length === {NODES}")
            found: list[float] = browser.run(FRAMES)
            return found
        finally:
            browser.close()
