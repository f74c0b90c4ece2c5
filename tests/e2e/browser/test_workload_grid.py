"""The grid of an application's workloads agrees with the API while a node fails, and fits each of its rooms."""

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.sim import run
from tests.e2e.browser.test_live_cluster_figure import open_canvas
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_figure
from tests.e2e.support.visitor import patiently
from tests.presentation.figures.application import application
from tests.serve.dashboard.test_live_figure import Viewer
from tests.tiers import full_cases

pytestmark = pytest.mark.e2e

KINDS = "deployments,statefulsets,daemonsets,cronjobs,jobs,replicasets,pods"
FAILED_NODE = "node-2"
# The seconds to run, and what the figure then says about the failed node.
PHASES = {"undetected": (5, "powered off"), "toleration": (90, "evicted in"), "evicted": (330, "waits for")}
ROOMS = ((1350, 680), (1424, 808), (990, 680), (382, 0))  # A phone's figure has any height.
APPLICATIONS = [(4, 3, "default"), (19, 3, "default"), (40, 10, "shop,backoffice,platform")]


def key_of(obj: dict[str, Any]) -> str:
    return f"{obj['kind']} {obj['metadata']['namespace']}/{obj['metadata']['name']}"


def count_of(obj: dict[str, Any]) -> str:
    status = obj["status"]
    if obj["kind"] == "DaemonSet":
        return f"{status['numberReady']}/{status['desiredNumberScheduled']}"
    if obj["kind"] == "Job":
        return f"{status.get('succeeded', 0)}/{obj['spec']['completions']}"
    return "" if obj["kind"] == "CronJob" else f"{status.get('readyReplicas', 0)}/{obj['spec']['replicas']}"


def rows_in_api(served: Served) -> dict[str, dict[str, Any]]:
    items = json.loads(served.kubectl("get", KINDS, "-A", "-o", "json"))["items"]
    objects = {each["metadata"]["uid"]: each for each in items if each["metadata"]["namespace"] != "kube-system"}
    rows: dict[str, dict[str, Any]] = {}
    for obj in objects.values():
        top = obj
        while owners := top["metadata"].get("ownerReferences"):
            top = objects[owners[0]["uid"]]
        first = {
            "name": top["metadata"]["name"],
            "count": count_of(top),
            "pods": {},
            "isDown": "Job" not in top["kind"],
        }
        row = rows.setdefault(key_of(top), first)
        if obj["kind"] == "Pod":
            node = row["pods"][key_of(obj)] = obj["spec"].get("nodeName", "")
            is_ready = any((each["type"], each["status"]) == ("Ready", "True") for each in obj["status"]["conditions"])
            row["isDown"] &= not is_ready or node == FAILED_NODE
    return rows


def differences(drawn: list[dict[str, Any]], expected: dict[str, dict[str, Any]]) -> list[str]:
    if sorted(row["key"] for row in drawn) != sorted(expected):
        return [f"the rows are {[row['key'] for row in drawn]}"]
    found = []
    for row in drawn:
        wanted = expected[row["key"]]
        has_its_pods = Counter(node for node, _ in row["pods"]) == Counter(wanted["pods"].values())
        has_its_pods &= all(wanted["pods"].get(key) == node for node, key in row["pods"] if key)
        if not has_its_pods or any(row[field] != wanted[field] for field in ("name", "count", "isDown")):
            found.append(f"{row} instead of {wanted}")
    return found


@pytest.mark.parametrize(
    ("workloads", "nodes", "namespaces"), full_cases("browser", APPLICATIONS, in_ci=[APPLICATIONS[1]])
)
def test_each_row_agrees_with_the_api_and_keeps_its_place_while_a_node_fails(
    unstarted: Served, browser: Browser, workloads: int, nodes: int, namespaces: str
) -> None:
    served = unstarted
    served.kubesim("start", "--nodes", str(nodes))
    served.kubesim("pause")
    manifest = {"apiVersion": "v1", "kind": "List", "items": application(workloads, namespaces.split(","))}
    served.kubectl("apply", "--validate=false", "-f", "-", stdin=json.dumps(manifest))
    served.kubesim("step", "60")
    browser.prefer_reduced_motion()
    browser.resize(1366, 724)  # A laptop's window without the bar of the workspace.
    open_figure(browser, served)
    for name in ("lesson_checks.js", "grid_checks.js"):
        browser.run((Path(__file__).parents[1] / "support" / name).read_text("utf-8"))
    served.kubesim("node", "stop", FAILED_NODE)
    places = []
    for phase, (seconds, note) in PHASES.items():
        served.kubesim("step", str(seconds))
        expected = rows_in_api(served)
        assert len(expected) == workloads
        browser.reads("#figure", note)
        patiently(lambda expected=expected: not differences(browser.run("drawnRows()"), expected))
        drawn = browser.run("drawnRows()")
        assert differences(drawn, expected) == [], phase
        browser.until("!document.querySelector('#figure').matches('.is-moving')")
        assert browser.run("gridProblems()") == [], phase
        assert "+0 more" not in browser.run("document.querySelector('#figure').textContent")
        places.append({row["key"]: row["place"] for row in drawn})
    assert places == [places[0]] * len(PHASES)

    browser.run("document.querySelector('#marks [data-kind=fault]').click()")
    browser.until("!document.querySelector('#figure').textContent.includes('Unknown')")
    assert {row["key"]: row["place"] for row in browser.run("drawnRows()")} == places[0]
    browser.push("Back to live")
    pod = "document.querySelector('#figure [data-letter][data-object*=\"/checkout\"]')"
    browser.until(f"({pod}?.focus(), {pod})")
    browser.press("Enter")
    symbol = "document.querySelector('.panel-title .pod-symbol')"
    browser.until(f"{symbol}?.dataset.colour")
    assert browser.run(f"[{symbol}.dataset.colour, {pod}.querySelectorAll('rect')[1].style.stroke]") == [
        "1",
        "var(--pod-1)",
    ]
    assert browser.complaints == []


async def frames_of(workloads: int, nodes: int) -> dict[str, Any]:
    frames = {}
    async with SimCluster(nodes) as cluster:
        viewer = Viewer(cluster, "cluster")

        async def add(name: str, seconds: float, *commands: str) -> None:
            for command in commands:
                await cluster.kubectl.run(command)
            await viewer.labels(seconds)
            frames[name] = {"state": viewer.state, "now": cluster.sim.clock.now()}

        await cluster.apply(*application(workloads))
        await add("running", 60)
        zones = (
            f"label node node-{each + 1} topology.kubernetes.io/zone=eu-west-1{'abc'[each % 3]}"
            for each in range(nodes)
        )
        await add("misspelt image", 30, *zones, "set image deployment/checkout main=nginx:1.72", "cordon node-1")
        await add("large", 30, "scale deployment storefront --replicas=30")
        cluster.faults.crash("node-2")
        await add("off", 70)
        cluster.faults.crash("node-3")
        for name, seconds in (("two off", 30), ("evicted", 400)):
            await add(name, seconds)
        frames["booting"] = frames["evicted"] | {"state": viewer.state | {"bootingNodes": 2}}
    return frames


@pytest.mark.full("browser")
@pytest.mark.parametrize(("workloads", "nodes"), [(4, 3), (19, 3), (12, 6), (19, 30)])
def test_no_text_is_small_clipped_or_covered(browser: Browser, tmp_path: Path, workloads: int, nodes: int) -> None:
    open_canvas(browser, tmp_path)
    problems = [
        f"{name} in {width} x {height}: {problem}"
        for name, frame in run(lambda: frames_of(workloads, nodes)).items()
        for width, height in ROOMS
        for problem in browser.run(f"draw({json.dumps(frame)}, {width}, {height}), figureProblems(14)")
    ]
    assert problems == []
