"""What surrounds the dashboard's picture, on a laptop screen: task pane, run button, editor and questions."""

from __future__ import annotations

import json

import pytest

from tests.e2e.browser import Browser
from tests.e2e.conftest import Served
from tests.e2e.live_pages import open_details, run_all_parts

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

SCREEN = "document.querySelector('.screen').innerText"


def open_practice(unstarted: Served, browser: Browser, name: str) -> None:
    unstarted.kubesim("course", "start", "first-class", name)
    browser.resize(1366, 768)
    open_details(browser, unstarted, "-p", "exercise")
    browser.reads(".screen", "$ ")


def test_the_run_button_enters_one_command_at_a_time_beside_visible_goals(unstarted: Served, browser: Browser) -> None:
    open_practice(unstarted, browser, "parts")
    assert browser.run("document.querySelector('#headline').textContent").startswith("All 3 Pods")
    assert browser.out_of_view(".goals li, .forward") == []

    browser.push("Continue")
    browser.push("kubesim component stop")
    browser.until(rf"/~ \$ kubectl get pods\nNAME[^$]+Pending[^$]+Pending[^$]+\$/.test({SCREEN})")
    assert "~ $ kubectl scale deployment/web --replicas=5\ndeployment.apps/web scaled\n" in browser.run(SCREEN)

    width = "document.querySelector('#task').offsetWidth"
    before = browser.run(width)
    browser.run("document.querySelector('#task .splitter').focus()")
    browser.press("ArrowRight")
    assert browser.run(width) == before + 24
    browser.press("Enter")
    assert browser.run(width) == before
    assert browser.complaints == []


def test_an_object_is_edited_with_vi_keys_and_shown_as_kubectl_prints_it(unstarted: Served, browser: Browser) -> None:
    open_practice(unstarted, browser, "manifests")
    assert browser.run("window.CodeMirror === undefined")
    run_all_parts(browser)
    browser.reads(".editor .cm-atom", "apiVersion")
    browser.run("document.querySelector('.editor [type=checkbox]').click()")
    browser.strike("o\x1bu:%s/nginx:1.27/nginx:1.28/\r:wq\r")
    browser.reads(".solved", "Solved.")
    assert browser.out_of_view(".goals li, .next") == []

    unstarted.kubectl("rollout", "status", "deployment/greeter")
    browser.run("all = document.querySelector('#objects'); all.value = 'Deployment default/greeter'")
    browser.run("all.dispatchEvent(new Event('change')); document.querySelector('.manifest summary').click()")
    printed = unstarted.kubectl("get", "deployment", "greeter", "-o", "yaml")
    rows = "[...document.querySelectorAll('.manifest pre > :not(del)')]"
    browser.until(f"{rows}.map((row) => row.textContent.slice(2)).join('') === {json.dumps(printed)}")
    assert browser.complaints == []
