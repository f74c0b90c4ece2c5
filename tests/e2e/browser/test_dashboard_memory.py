"""The memory use of a dashboard that stays open. `make release-check` watches it for longer."""

import asyncio
import os
import threading
import time
from collections.abc import Callable
from itertools import count
from typing import Any

import aiohttp
import pytest

from kubesim.api.resources import PODS
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import SimLoop, run
from kubesim.sim.blocking_work import off_loop

MINUTES = float(os.environ.get("DASHBOARD_MINUTES", "1"))
CHANGES_A_SECOND = 300 / MINUTES  # The same number of changes in any time: the page resets after 4,000.
OTHER_VIEWERS = 4
ADMIN = User("kubernetes-admin", (MASTERS,))
RESETS = 8

# The page's memory rises by half between two resets, so it is only comparable right after one. This script holds each
# request for the full state until the test has stopped the changes.
HOLD_RESETS = """{
  const send = fetch;
  window.fetch = async (url, ...rest) => {
    if (`${url}`.endsWith("cluster")) await new Promise((release) => { window.releaseReset = release; });
    return send(url, ...rest);
  };
  window.EventSource = class extends EventSource {
    constructor(url) { super(url); window.hasReset = true; }
  };
}"""

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(MINUTES * 60 + 600), pytest.mark.full("release")]


async def while_pods_change(
    nodes: int,
    changes_a_second: float,
    look: Callable[[str], list[float]],
    changing: threading.Event,
) -> list[float]:
    """Calls `look` with the dashboard's URL while Pods change and other viewers are connected."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
    async with SimCluster(nodes, seed=1) as cluster:
        await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={2 * nodes}")
        await cluster.run_for(60)
        loop.pace(1.0)
        control = Control(cluster)
        url, *others = [await address(control) for _ in range(1 + OTHER_VIEWERS)]
        tasks = [
            loop.create_task(change(cluster, changes_a_second, changing)),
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


async def change(cluster: SimCluster, a_second: float, changing: threading.Event) -> None:
    """Labels the Pods in turn, while `changing` is set."""
    pods = [pod for pod in cluster.all(PODS) if pod.namespace == "default"]
    for number in count():
        while not changing.is_set():  # noqa: ASYNC110 - another thread sets it
            await asyncio.sleep(0.05)
        pod = pods[number % len(pods)]
        await cluster.client.merge_patch(PODS, pod.name, {"metadata": {"labels": {"turn": str(number)}}}, "default")
        cluster.observer.flush()  # On a busy machine the loop is never idle, and the pages would get nothing.
        await asyncio.sleep(1 / a_second)


async def view(url: str) -> None:
    """Sends a page's requests until it is cancelled."""
    jar = aiohttp.CookieJar(unsafe=True)
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None), cookie_jar=jar) as session:
        async with session.get(url):
            base = url.partition("?")[0]
        while True:
            async with session.get(f"{base}cluster") as response:
                place = (await response.json())["place"]
            async with session.get(f"{base}events?after={place}") as response:
                await response.read()


def test_the_memory_of_an_open_dashboard_does_not_grow(browser: Any) -> None:
    changing = threading.Event()

    def wait_for(variable: str) -> None:
        """Waits longer than `Browser.until`: thousands of changes take minutes on a busy machine."""
        deadline = time.monotonic() + MINUTES * 60 + 240
        while not browser.run(f"Boolean(window.{variable})"):
            assert time.monotonic() < deadline, f"the page never sets {variable}: {browser.complaints} {browser.text()}"
            time.sleep(0.2)

    def look(url: str) -> list[float]:
        browser.log_in(url)
        browser.open(f"{url.partition('?')[0]}dashboard.html#details")
        browser.reads("#figure", "node-3")
        browser.run(f"{HOLD_RESETS}; null")
        found = []
        for _ in range(RESETS):
            changing.set()
            wait_for("releaseReset")
            changing.clear()
            browser.run("window.hasReset = false; releaseReset(); window.releaseReset = null")
            wait_for("hasReset")
            found.append(browser.megabytes())
        return found

    megabytes = run(lambda: while_pods_change(3, CHANGES_A_SECOND, look, changing))
    assert megabytes[-1] < 1.1 * megabytes[2], megabytes  # The first two resets warm up the page.
    assert browser.complaints == []
