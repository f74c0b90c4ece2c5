"""The panel's actions in a real browser."""

from __future__ import annotations

import json

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_figure
from tests.e2e.support.picture_pages import serious_violations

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
