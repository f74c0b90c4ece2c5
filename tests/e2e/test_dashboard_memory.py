"""The memory use of a dashboard that stays open. `make release-check` watches it for longer."""

from __future__ import annotations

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
LOOKS = 30
CHANGES_PER_LOOK = 500  # Each third of the looks must include a reset of the page, however busy the machine is.

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(MINUTES * 60 + 600)]


async def while_pods_change(
    nodes: int,
    changes_a_second: float,
    look: Callable[[str], list[float]],
    on_change: Callable[[], None],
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
    """Labels the Pods in turn."""
    pods = [pod for pod in cluster.all(PODS) if pod.namespace == "default"]
    for number in count():
        pod = pods[number % len(pods)]
        await cluster.client.merge_patch(PODS, pod.name, {"metadata": {"labels": {"turn": str(number)}}}, "default")
        cluster.observer.flush()  # On a busy machine the loop is never idle, and the pages would get nothing.
        on_change()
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
    changes = threading.Semaphore(0)

    def look(url: str) -> list[float]:
        browser.open(f"{url}#details")
        browser.until("document.querySelectorAll('.node').length === 3")
        found = []
        for _ in range(LOOKS):
            while changes.acquire(blocking=False):  # Changes during a slow measurement do not count for the next.
                pass
            time.sleep(MINUTES * 60 / LOOKS)
            assert all(changes.acquire(timeout=60) for _ in range(CHANGES_PER_LOOK))
            found.append(browser.megabytes())
        return found

    megabytes = run(lambda: while_pods_change(3, CHANGES_A_SECOND, look, changes.release))
    before, after = megabytes[LOOKS // 3 : 2 * LOOKS // 3], megabytes[2 * LOOKS // 3 :]
    assert min(after) < 1.2 * min(before), megabytes  # It goes up and down by half, as changes come and are forgotten.
    assert browser.complaints == []
