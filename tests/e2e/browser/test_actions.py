"""The panel's actions in a real browser."""

import json

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_figure, open_workspace
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import FRAME

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]
HEIGHT = "document.querySelector('.actions-group').offsetHeight"


def select(browser: Browser, key: str) -> None:
    shape = f"document.querySelector({json.dumps(f'[data-object^={key!r}]')})"
    browser.until(f"{shape}?.dispatchEvent(new MouseEvent('click', {{ bubbles: true }})) !== undefined")
    browser.until(f"{HEIGHT} > 0")


def test_a_button_shows_its_command_keeps_the_focus_and_is_disabled_in_the_past(
    served: Served, browser: Browser
) -> None:
    served.kubesim("kubectl", "--", "create", "deployment", "web", "--image=nginx")
    served.kubesim("kubectl", "--", "expose", "deployment", "web", "--port=80")
    served.kubesim("pause")
    served.kubesim("step", "30")
    browser.resize(1366, 768)
    open_figure(browser, served)

    select(browser, "Service default/web")
    browser.push("Send")
    browser.reads(".actions-result", "HTTP 200")
    select(browser, "Pod default/web")
    assert browser.run("document.querySelector('.actions-row').offsetHeight") < 32  # One row.
    browser.push("Scale +")
    browser.reads(".actions-result", "deployment.apps/web scaled")

    select(browser, "Node node-2")
    height = browser.run(HEIGHT)
    browser.tab_to("Power off")
    browser.reads(".actions-command", "kubesim node stop node-2")
    assert browser.run(HEIGHT) == height
    browser.press("Enter")
    browser.reads(":focus", "Power on")
    browser.reads(".actions-result", "node-2 was powered off.")
    browser.press(" ")
    browser.reads(":focus", "Power off")
    browser.run("document.activeElement.dispatchEvent(new MouseEvent('click', { detail: 2 }))")  # A double click.
    assert "node-2 was powered on." in browser.text()
    browser.push("More")
    assert serious_violations(browser) == []

    served.kubesim("node", "disconnect", "node-2")
    browser.reads(".actions-row", "Restore link")
    browser.run("document.querySelector('[type=range]').focus()")
    browser.press("Home")
    browser.reads(".actions-command", "This is an earlier state.")
    assert browser.run("document.querySelector('.actions-row button').ariaDisabled") == "true"
    assert browser.complaints == []


def test_a_command_in_a_result_is_code(unstarted: Served, browser: Browser) -> None:
    unstarted.kubesim("start")
    browser.resize(1366, 768)
    open_figure(browser, unstarted)
    select(browser, "Node node-1")
    browser.push("Power off")
    browser.reads(".actions-result code", "kubesim component stop apiserver")
    assert "`" not in browser.text()


def test_the_caption_names_the_write_of_a_step_until_the_cluster_resumes(unstarted: Served, browser: Browser) -> None:
    unstarted.kubesim("start")
    unstarted.kubesim("pause")
    unstarted.kubesim("step", "30")
    unstarted.kubesim("kubectl", "--", "create", "deployment", "web", "--image=nginx")
    browser.resize(1366, 768)
    open_figure(browser, unstarted)
    browser.reads("#title", "Cluster ")
    browser.press("ArrowRight")
    browser.reads("#figure-title", "deployment-controller: ReplicaSet web-")
    browser.press(" ")
    browser.reads("#figure-title", "Select anything")


def test_the_dashboard_keeps_the_chosen_theme(served: Served, browser: Browser) -> None:
    student = open_workspace(browser, served)
    student.sees("Select anything", FRAME)
    browser.run(f"{FRAME}.querySelector('#theme').click(); location.reload()")
    browser.wait_for_page()
    student.sees("Select anything", FRAME)
    assert browser.run(f"[document, {FRAME}].map((page) => page.documentElement.dataset.theme)") == ["dark", "dark"]
