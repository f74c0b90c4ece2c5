"""The dashboard of a served cluster in a real browser."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from tests.e2e.live_pages import open_details

pytestmark = pytest.mark.e2e


def test_the_dashboard_can_fail_a_node_and_shows_the_effects(served: Any, browser: Any) -> None:
    open_details(browser, served)
    browser.until("document.querySelector('#headline').textContent.startsWith('The cluster has no workloads')")
    served.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    browser.until("document.querySelectorAll('.node .pod[data-state=running]').length === 3")
    browser.until("document.querySelector('#lines').textContent.includes('Deployment web is created with 3 replicas')")
    browser.run("document.querySelector('[data-node=node-2] .power').click()")
    browser.until("document.querySelector('[data-node=node-2]').classList.contains('has-no-power')")
    browser.run("document.querySelector('#speed').click()")
    browser.until("document.querySelector('#speed').textContent.startsWith('10')")
    browser.until("document.querySelector('[data-node=node-2] .state').dataset.word === 'Unknown'")
    browser.run("document.querySelector('#play').click()")
    browser.until("document.querySelector('#pace').textContent.startsWith('The cluster is paused')")
    assert "paused" in served.kubesim("clock")
    browser.run("document.querySelector('[data-show=\"Node node-2\"]').click()")
    browser.push("Explain")
    browser.until("document.querySelector('.answer').textContent.includes('node-2 was stopped')")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_pod_shows_its_events_scheduling_connectivity_and_history(served: Any, browser: Any) -> None:
    served.kubesim("resume")
    served.kubectl("run", "client", "--image=nginx")
    served.kubectl("expose", "pod", "client", "--port=80")
    served.kubectl("wait", "--for=condition=Ready", "pod/client")
    open_details(browser, served)
    browser.until("document.querySelectorAll('.service').length === 1")
    browser.run("document.querySelector('[title^=\"Pod client\"]').click()")
    press = "[...document.querySelectorAll('.act-on')].find((one) => one.textContent === '{}').click()"
    answers = "document.querySelector('.answer').textContent.includes('{}')"
    browser.run(press.format("Events"))
    browser.until(answers.format("Pulling image"))
    browser.run(press.format("Explain scheduling"))
    browser.until(answers.format("is chosen"))
    browser.run(
        "(() => { const all = document.querySelector('select.act-on'); all.selectedIndex = 1;"
        " all.dispatchEvent(new Event('change')); })()"
    )
    browser.until(answers.format("HTTP 200"))
    browser.run("document.querySelector('.history summary').click()")
    browser.until("document.querySelector('.history').textContent.includes('status.phase: Running')")
    assert "scheduler" in browser.run("document.querySelector('.history').textContent")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_failure_can_be_watched_rewound_saved_and_repeated_with_the_keyboard(
    unstarted: Any, browser: Any, tmp_path: Path
) -> None:
    unstarted.kubesim("start")
    browser.save_to(tmp_path)
    open_details(browser, unstarted)
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    browser.until("document.querySelectorAll('.node .pod[data-state=running]').length === 3")
    browser.tab_to("Stop node-2")
    browser.press("Enter")
    browser.until("document.querySelector('[data-node=node-2]').classList.contains('has-no-power')")
    browser.tab_to("Speed 1")
    browser.press("Enter")
    browser.until("document.querySelector('[data-node=node-2] .state').dataset.word === 'Unknown'")
    browser.tab_to("Pause the cluster")
    browser.press("Enter")
    browser.until("document.querySelector('#pace').textContent.startsWith('The cluster is paused')")

    for _ in range(30):  # Back to before it.
        browser.press("ArrowLeft")
        if not browser.run("document.querySelector('[data-node=node-2]').classList.contains('has-no-power')"):
            break
    assert browser.run("document.querySelector('[data-node=node-2] .state').dataset.word") == "Ready"
    assert "Viewing the history; the cluster keeps running." in browser.text()
    browser.press("End")
    browser.until("document.querySelector('[data-node=node-2]').classList.contains('has-no-power')")

    browser.tab_to("Save as scenario")
    browser.press("Enter")
    browser.until("document.querySelector('#pace').textContent.startsWith('Saved. Unzip it')")
    saved = tmp_path / "kubesim.zip"
    while not saved.exists():
        time.sleep(0.05)
    with ZipFile(saved) as archive:
        archive.extractall(tmp_path)
    told = unstarted.kubesim("run", str(tmp_path / "kubesim"))
    assert "Node node-2 is not Ready" in told
    assert "2 of 2 expectations met" in told
    assert browser.complaints == []


@pytest.mark.full("browser")
@pytest.mark.parametrize("theme", ["light", "dark"])
def test_all_controls_have_names_and_all_texts_enough_contrast(served: Any, browser: Any, theme: str) -> None:
    open_details(browser, served)
    browser.until("document.querySelectorAll('.node').length === 3")
    browser.run(f"document.documentElement.dataset.theme = '{theme}'")
    for width, height in ((1280, 800), (360, 740)):
        browser.resize(width, height)
        for shown in ("", "Node node-1"):
            browser.run(
                f"(async () => {{ const all = document.querySelector('#objects'); all.value = '{shown}'; "
                "all.dispatchEvent(new Event('change')); await new Promise((end) => setTimeout(end, 400)); })()"
            )
            controls = browser.controls()
            assert len(controls) > 10
            assert [control for control in controls if not control[1] and control[0] != "RootWebArea"] == []
            assert browser.pale_texts() == []
            assert browser.run("document.querySelector('.page').scrollWidth") <= width
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_running_cluster_shows_its_reconciles_and_their_source(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    open_details(browser, unstarted)
    browser.push("kube-controller-manager")
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2")
    browser.reads("[data-owner^=ReplicaSet]", "2 desired, 2 actual, 2 ready")
    for _ in range(60):
        browser.press("ArrowLeft")
        if "requests 2 more" in browser.run("document.querySelector('#headline').textContent"):
            break
    browser.reads(".cm-reconcile.is-current", "was created")
    browser.reads(".cm-queues", "processing")
    assert browser.run("location.hash") == "#open=controller-manager"
    assert browser.run("fetch('rules.json').then((answer) => answer.status)") == 200  # The first request is slow.
    browser.push("replicaset.scale-up")
    browser.reads("#rule", "def plan_replicas(")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_the_dashboard_opens_with_a_figure_whose_components_open_by_keyboard(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    browser.open(unstarted.kubesim("dashboard", "--url").strip())
    browser.reads("#figure", "node-3")
    browser.tab_to("Scheduler")
    browser.press("Enter")
    browser.reads("#figure-advice:not([hidden])", "Create a Pod")
    assert browser.run("[location.hash, document.activeElement.id]") == ["#figure=scheduler", "figure-back"]
    unstarted.kubectl("run", "hello", "--image=nginx")
    browser.reads("#figure", "Pod A")
    assert "Create a Pod" not in browser.text()
    browser.push("Details")
    browser.until("document.querySelector('#cluster[data-open=scheduler]').checkVisibility()")
    browser.push("Back to the figure")
    browser.run("document.querySelector('#figure-back').focus()")
    browser.press("Escape")
    browser.until("document.activeElement.dataset.object === 'component scheduler'")
    browser.tab_to("Node node-2")
    browser.press("Enter")
    browser.push("Show heartbeats")
    browser.reads("#figure", "grace period")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_an_error_in_the_page_is_not_reported_as_a_stopped_cluster(served: Any, browser: Any) -> None:
    browser.before_every_page(
        """{
          const send = fetch;
          window.fetch = () => { window.fetch = send; return Promise.resolve(Response.json({})); };
        }"""
    )
    open_details(browser, served)
    browser.until("document.querySelector('.node')")
    assert "The dashboard had an internal error" in browser.text()
    [complaint] = browser.complaints
    assert "TypeError" in complaint
