"""Rewinding the dashboard of a large served cluster in headless Chromium: the time from an input to its paint."""

import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from benchmarks.measure import Figure
from benchmarks.user import DEPLOYMENTS, User, deployment, new_user

if TYPE_CHECKING:
    from tests.e2e.support.browser import Browser

NODES = 200
PODS = 2000
SAMPLES = 12
MILLISECONDS_MAX = 100
PAUSE_SECONDS = 0.1
PANELS = {
    "no panel": "",
    "the log": "details",
    "a node's Why": "show=Node node-7",
    "its kubelet": "open=node/node-7",
    "the scheduler": "open=scheduler",
}
# The present is drawn with data-seconds too. A task that an animation frame posts runs after that frame's paint.
INPUT_TO_PAINT = """new Promise((end) => {
  const began = performance.now();
  new MutationObserver((_, self) => {
    if (!document.querySelector(".is-rewound")) return;
    self.disconnect();
    requestAnimationFrame(() => setTimeout(() => end(performance.now() - began)));
  }).observe(document.getElementById("figure"), { attributeFilter: ["data-seconds"] });
  %s;
})"""
MOVE = "scrub.value = %f; scrub.dispatchEvent(new Event('input'))"


def rewinding() -> list[Figure]:
    from tests.e2e.support.browser import Browser

    with (
        new_user() as user,
        TemporaryDirectory(ignore_cleanup_errors=True) as profile,
        closing(Browser(Path(profile))) as chromium,
    ):
        user.run("start", "--nodes", NODES, "--no-rate-limits")
        user.ask("POST", DEPLOYMENTS, deployment("web", PODS))
        while user.ask("GET", f"{DEPLOYMENTS}/web")["status"].get("readyReplicas") != PODS:
            time.sleep(1)
        open_figure(user, chromium)
        user.run("node", "stop", "node-7")
        user.run("pause")
        user.run("step", "6m")
        user.run("resume")
        chromium.until("document.getElementById('figure').dataset.seconds > 360")
        return [figure for name, fragment in PANELS.items() for figure in inputs(chromium, name, fragment)]


def open_figure(user: User, chromium: Browser) -> None:
    address = user.run("dashboard", "--url").split()[0]
    chromium.resize(1366, 768)
    chromium.log_in(address)
    chromium.open(f"{address.partition('?')[0]}dashboard.html")
    chromium.until("document.querySelector('#figure text')")


def inputs(chromium: Browser, name: str, fragment: str) -> Iterator[Figure]:
    """Steps back from the present and forward again, and then jumps across the slider."""
    chromium.run(f"document.getElementById('now').click(); location.hash = '{fragment}'")
    chromium.until(f"document.getElementById('panel').hidden === !'{fragment}'")
    time.sleep(1)
    steps = ["back.click()"] * SAMPLES + ["next.click()"] * (SAMPLES // 2)
    moves = [MOVE % (number * 5 % SAMPLES / SAMPLES) for number in range(1, SAMPLES + 1)]
    for what, scripts in (("a step", steps), ("a move of the slider", moves)):
        times = [milliseconds_to_paint(chromium, script) for script in scripts]
        note = f"the median of {len(times)}; the slowest took {max(times):.0f} ms"
        yield Figure(f"{what}, with {name}", median(times), "ms", at_most=MILLISECONDS_MAX, note=note)


def milliseconds_to_paint(chromium: Browser, script: str) -> float:
    time.sleep(PAUSE_SECONDS)
    return float(chromium.run(INPUT_TO_PAINT % script))
