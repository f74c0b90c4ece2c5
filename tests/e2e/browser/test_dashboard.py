"""The dashboard of a served cluster in a real browser."""

import time
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from tests.e2e.support.live_pages import open_figure
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import patiently

pytestmark = pytest.mark.e2e

IS_POWERED_OFF = "document.querySelector('#figure').textContent.includes('powered off')"


def select(browser: Any, key: str) -> None:
    shape = f"document.querySelector('#figure [data-object=\"{key}\"]')"
    browser.until(f"({shape}?.focus(), {shape})")
    browser.press("Enter")


def test_the_dashboard_powers_off_a_node_explains_it_and_rewinds(served: Any, browser: Any) -> None:
    browser.prefer_reduced_motion()
    open_figure(browser, served)
    select(browser, "Node node-2")
    browser.push("Power off")
    browser.until(IS_POWERED_OFF)
    browser.run("document.querySelector('#play').click()")
    browser.reads("#now", "Paused")
    served.kubesim("step", "60")
    browser.reads("#figure", "Unknown")
    browser.reads("#panel-body", "node-2 was stopped")
    browser.run("document.querySelector('#marks [data-kind=fault]').click()")
    browser.until(f"{IS_POWERED_OFF} && !document.querySelector('#figure').textContent.includes('Unknown')")
    browser.run("void (location.hash = 'figure=scheduler')")
    browser.reads("#figure-title", "no drawing of this time")
    browser.push("← Whole cluster")
    browser.reads("#figure-title", "node-2")
    browser.push("Back to live")
    browser.reads("#figure", "Unknown")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_pod_shows_its_events_logs_and_history(served: Any, browser: Any) -> None:
    served.kubesim("resume")
    served.kubectl("run", "client", "--image=nginx")
    served.kubectl("wait", "--for=condition=Ready", "pod/client")
    open_figure(browser, served)
    select(browser, "Pod default/client")
    expected = {"YAML": "phase: Running", "Events": "Pulling image", "Logs": "worker process", "History": "scheduler"}
    for tab, text in expected.items():
        browser.push(tab)
        browser.reads("#panel-body", text)
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_the_panel_shows_no_later_state_for_a_time_whose_rows_were_dropped(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    unstarted.kubesim("pause")
    open_figure(browser, unstarted)
    unstarted.kubesim("step", "10")
    unstarted.kubesim("node", "stop", "node-2")
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=300")
    unstarted.kubesim("step", "7m")
    open_figure(browser, unstarted)
    select(browser, "Node node-2")
    browser.reads("#panel-state", "powered off")
    browser.run("scrub.value = 0; scrub.dispatchEvent(new Event('input'))")
    browser.until("document.querySelector('#panel-notice').checkVisibility()")
    assert "powered off" not in browser.run("document.querySelector('#panel').innerText")
    assert serious_violations(browser) == []
    browser.push("Back to live")
    browser.until("document.querySelector('#panel-body').checkVisibility()")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_the_clock_shows_the_time_of_what_is_drawn(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    unstarted.kubesim("pause")
    open_figure(browser, unstarted)
    browser.reads("#figure", "node-3")
    browser.run("window.time = performance.now(); performance.now = () => time")  # Holds the movements.
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    browser.until("document.querySelector('#figure.is-moving')")
    created = browser.run("document.querySelector('#clock').textContent")
    unstarted.kubesim("step", "90")
    browser.reads("#now", "Skip to now")
    assert browser.run("document.querySelector('#clock').textContent") == created
    browser.push("Skip to now")
    browser.until(f"document.querySelector('#clock').textContent !== '{created}'")


@pytest.mark.full("browser")
def test_a_failure_can_be_stepped_through_saved_and_repeated(unstarted: Any, browser: Any, tmp_path: Path) -> None:
    unstarted.kubesim("start")
    unstarted.kubesim("pause")
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    for command in ("step 30", "node stop node-2", "step 70"):
        unstarted.kubesim(*command.split())
    browser.save_to(tmp_path)
    open_figure(browser, unstarted)
    browser.until(IS_POWERED_OFF)
    assert patiently(lambda: browser.press("ArrowLeft") or not browser.run(IS_POWERED_OFF))
    assert "Unknown" not in browser.run("document.querySelector('#figure').textContent")
    browser.press("End")
    browser.until(IS_POWERED_OFF)

    browser.tab_to("Save as scenario")
    browser.press("Enter")
    browser.reads("#message", "Saved. Unzip it")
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
    open_figure(browser, served)
    browser.reads("#figure", "node-3")
    browser.run(f"document.documentElement.dataset.theme = '{theme}'")
    for width, height in ((1280, 800), (360, 740)):
        browser.resize(width, height)
        for fragment in ("", "show=Node node-1", "details"):
            browser.run(f"new Promise((end) => {{ location.hash = '{fragment}'; setTimeout(end, 400); }})")
            controls = browser.controls()
            assert len(controls) > 10
            assert [control for control in controls if not control[1] and control[0] != "RootWebArea"] == []
            assert serious_violations(browser) == []
            assert browser.run("document.querySelector('#live').scrollWidth") <= width
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_running_cluster_shows_its_reconciles_and_their_source(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    open_figure(browser, unstarted)
    select(browser, "component controller-manager")
    unstarted.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2")
    browser.reads("[data-owner^=ReplicaSet]", "2 desired, 2 actual, 2 ready")
    browser.press("End")
    for _ in range(60):
        browser.press("ArrowLeft")
        browser.until("!document.querySelector('#figure').ariaBusy")
        if "requests 2 more" in browser.run("document.querySelector('#panel').textContent"):
            break
    browser.reads(".cm-reconcile.is-current", "was created")
    browser.reads(".cm-queues", "processing")
    assert browser.run("location.hash") == "#open=controller-manager"
    assert browser.run("fetch('rules.json').then((answer) => answer.status)") == 200  # The first request is slow.
    browser.push("replicaset.scale-up")
    browser.reads("#rule", "def plan_replicas(")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_the_figures_of_components_and_nodes_open_by_keyboard(unstarted: Any, browser: Any) -> None:
    unstarted.kubesim("start")
    open_figure(browser, unstarted)
    select(browser, "component scheduler")
    browser.press("Escape")
    assert browser.run("document.activeElement.dataset.object") == "component scheduler"
    browser.press("Enter")
    browser.tab_to("Show how it works")
    browser.press("Enter")
    browser.reads("#figure-advice:not([hidden])", "Create a Pod")
    assert browser.run("[location.hash, document.activeElement.id]") == ["#figure=scheduler", "figure-menu"]
    unstarted.kubectl("run", "hello", "--image=nginx")
    browser.reads("#figure", "Pod A")
    assert "Create a Pod" not in browser.text()
    browser.press("Escape")
    browser.until("document.querySelector('[data-figure=cluster]')")
    select(browser, "Node node-2")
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
    open_figure(browser, served)
    browser.reads("#figure", "node-1")
    assert "The dashboard had an internal error" in browser.text()
    [complaint] = browser.complaints
    assert "TypeError" in complaint
