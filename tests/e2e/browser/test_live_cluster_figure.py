"""The live figure of the whole cluster fits each of its rooms."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.web.assets import bundle_modules, bundle_styles
from tests.e2e.support.browser import Browser
from tests.serve.dashboard.test_live_cluster import CLAIM, ENVIRONMENT, SITE, curl, patch_site, run_all
from tests.serve.dashboard.test_live_figure import Viewer

ROOMS = ((870, 470), (864, 376), (670, 470), (672, 376), (1200, 680), (382, 0))  # A phone's figure has any height.
DRAW = """function draw({ state, now }, width, height, svg = document.querySelector("#figure")) {
  svg.style.cssText = `width: ${width}px; height: ${height ? `${height}px` : "auto"}`;
  const canvas = new FigureCanvas(svg);
  const scene = { now, messages: [], isNarrow: false, room: { width, height } };
  canvas.clear();
  canvas.draw(drawCluster(state, scene), [], false);
}"""
CROWD = (
    "create deployment a-long-name-for-a-shop --image=nginx:1.27 --replicas=14",
    "create namespace team",
    *(f"create secret generic password-{number} -n team" for number in range(9)),
    patch_site(CLAIM),
)


async def frames_of(nodes: int, servers: int = 1) -> dict[str, Any]:
    frames = {}
    async with SimCluster(nodes, apiservers=servers, etcd_members=servers) as cluster:
        viewer = Viewer(cluster, "cluster")

        async def add(name: str, *commands: str, seconds: float = 15) -> None:
            await run_all(cluster, viewer, *commands, seconds=seconds)
            frames[name] = {"state": viewer.state, "now": cluster.sim.clock.now()}

        await add("empty")
        await add("running", *SITE, "create configmap site-config")
        await add("missing", patch_site(ENVIRONMENT))
        await add("fixed", "create configmap siteconfig", seconds=60)
        await add("refused", curl("site"), seconds=70)
        await add("misspelt image", "create deployment landing-page --image=nginx:1.72 --replicas=2")
        await add("crowded", "delete deployment landing-page", *CROWD)
        cluster.faults.crash("node-1")
        for name, seconds in (("off", 1), ("grace", 30), ("toleration", 60), ("evicted", 300)):
            await add(name, seconds=seconds)
        cluster.faults.crash("apiserver" if servers == 1 else "apiserver-1")
        await add("stopped", seconds=1)
    return frames


def open_canvas(browser: Browser, directory: Path) -> None:
    exports = {"FigureCanvas": "figures/render.js", "drawCluster": "figures/whole_cluster/figure.js"}
    script = "".join(
        f'{{ {bundle_modules(path)}; window.{name} = MODULES["{path}"].{name}; }}' for name, path in exports.items()
    )
    script += (Path(__file__).parents[1] / "support" / "lesson_checks.js").read_text("utf-8")
    page = directory / "figure.html"
    head = f'<!doctype html><meta charset="utf-8"><style>{bundle_styles()}</style>'
    page.write_text(f'{head}<svg id="figure"></svg><script>{script}{DRAW}</script>', "utf-8")
    browser.resize(1366, 768)
    browser.open(page.as_uri())


@pytest.mark.full("browser")
@pytest.mark.parametrize(("nodes", "servers"), [(1, 1), (3, 1), (6, 1), (200, 1), (3, 3)])
def test_no_text_is_small_clipped_or_covered(browser: Browser, tmp_path: Path, nodes: int, servers: int) -> None:
    open_canvas(browser, tmp_path)
    problems = [
        f"{name} in {width} x {height}: {problem}"
        for name, frame in run(lambda: frames_of(nodes, servers)).items()
        for width, height in ROOMS
        for problem in browser.run(f"draw({json.dumps(frame)}, {width}, {height}), figureProblems(14)")
    ]
    assert problems == []
