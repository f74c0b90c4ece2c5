"""What the figure and the panel of a running cluster say about an application, and what Space does after a click."""

import json

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_figure, open_workspace, share_packages
from tests.e2e.support.visitor import FRAME, patiently
from tests.presentation.figures.application import workload

pytestmark = pytest.mark.e2e

APPS = ("cart", "catalog", "checkout", "email", "payment", "shipping")


def apply(served: Served, *manifests: object) -> None:
    served.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests}))


def open_application(served: Served, browser: Browser) -> None:
    """The page is open while the cluster, which is paused, starts a Pod for each app."""
    served.kubesim("start")
    served.kubesim("pause")
    browser.prefer_reduced_motion()
    browser.resize(1366, 724)
    open_figure(browser, served)
    browser.reads("#now", "Paused")
    apply(served, *(workload(name, "Deployment") for name in APPS))
    served.kubesim("step", "30")


def show(browser: Browser, key: str, tab: str) -> None:
    browser.run(f"location.hash = new URLSearchParams({json.dumps({'show': key, 'tab': tab})})")
    browser.reads("#panel-name", key.rpartition("/")[2])


def click(browser: Browser, text: str, where: str = "document") -> None:
    """Clicks with the mouse on the button, or the shape of the figure, whose name begins so."""
    named = f"(each.ariaLabel ?? each.textContent).startsWith({json.dumps(text)})"
    found = f"[...{where}.querySelectorAll('button, [role=button]')].find((each) => {named})"
    browser.until(found)
    box = browser.run(f"{found}.getBoundingClientRect().toJSON()")
    frame = browser.run(f"{where}.defaultView.frameElement?.getBoundingClientRect().toJSON() ?? {{x: 0, y: 0}}")
    point = (frame["x"] + box["x"] + box["width"] / 2, frame["y"] + box["y"] + box["height"] / 2)
    browser.drag(point, point)


def test_the_history_has_only_its_workloads_causes_in_the_colours_of_the_grid(
    unstarted: Served, browser: Browser
) -> None:
    open_application(unstarted, browser)
    for app in APPS:
        show(browser, f"Deployment default/{app}", "history")
        browser.reads("#panel-body", "NewReplicaSetAvailable")
        lines = browser.run("[...document.querySelectorAll('.thread :is(.own, .cause)')].map((li) => li.textContent)")
        assert [line for line in lines if app not in line and any(other in line for other in APPS)] == []
        assert any(" bound " in line for line in lines), lines
        colours = browser.run("[...document.querySelectorAll('.thread .pod-symbol')].map((pod) => pod.dataset.colour)")
        assert set(colours) == {"1"}
    assert browser.complaints == []


def test_the_grid_and_the_panel_name_failing_jobs_stuck_rollouts_and_stale_counts(
    unstarted: Served, browser: Browser
) -> None:
    served = unstarted
    open_application(served, browser)
    served.kubectl("create", "job", "once", "--image=nginx:1.277")
    served.kubectl("create", "cronjob", "often", "--image=nginx:1.277", "--schedule=* * * * *")
    served.kubesim("step", "70")
    served.kubectl("create", "quota", "few", "--hard=pods=1")
    served.kubectl("rollout", "restart", "deployment/email")
    served.kubesim("step", "10")
    for words in ("2 failing", "1 stuck"):
        browser.reads("#figure", words)
    for row in ("Job default/once, 0/1, failing", "CronJob default/often, failing", "default/email, 1/1, stuck"):
        browser.until(f"document.querySelector('#figure [aria-label$=\"{row}\"]')")

    node = served.kubectl("get", "pods", "-l", "app=cart", "-o", "jsonpath={.items[0].spec.nodeName}")
    served.kubesim("node", "stop", node)
    show(browser, "Deployment default/cart", "why")
    browser.reads("#panel-state", f"1 of 1 Pod still shows as ready, but {node} is powered off")
    browser.reads(".panel-lead", "still shows 1 of 1 Pod as ready")
    browser.reads("#figure", "off, but still shows as ready")
    assert browser.run(
        "[...document.querySelectorAll('#panel-body code .word')].every((word) => word.offsetHeight < 25)"
    )
    assert browser.complaints == []


def test_the_page_of_a_cluster_that_has_ended_says_what_to_do(unstarted: Served, browser: Browser) -> None:
    served = unstarted
    served.kubesim("start")
    open_figure(browser, served)
    browser.reads("#now", "Live")
    served.kubesim("stop")
    browser.reads("#figure-notice", "The cluster is not running")
    show(browser, "Node node-1", "why")
    browser.reads("#panel-body", "The cluster is not running.")
    served.kubesim("start")
    browser.reads(".panel-lead", "Node node-1")
    served.kubesim("delete")
    browser.reads("#figure-notice", "If it was deleted, run kubesim dashboard again.")


def test_space_pauses_after_a_click_and_presses_a_button_that_the_keyboard_has_reached(
    unstarted: Served, browser: Browser
) -> None:
    served = unstarted
    share_packages(served)
    served.kubesim("start")
    served.kubectl("create", "deployment", "web", "--image=nginx")
    student = open_workspace(browser, served)
    status = f"{FRAME}.querySelector('#now').textContent"

    def replicas() -> str:
        return served.kubectl("get", "deployment", "web", "-o", "jsonpath={.spec.replicas}")

    student.until(f"{status} === 'Live' && !!{FRAME}.querySelector('#figure [data-object^=Deployment]')")
    clicks = (("Figure", "document"), ("Deployment", FRAME), ("Speed", FRAME), ("Scale +", FRAME))
    for number, (name, where) in enumerate(clicks):
        click(browser, name, where)
        browser.press(" ")
        action = "Pause" if number % 2 else "Resume"
        student.until(f"{FRAME}.querySelector('#play:not([aria-busy])')?.title.startsWith('{action}')")
    assert patiently(lambda: replicas() == "2")
    student.until(f"{FRAME}.querySelector('.actions-result').textContent.includes('scaled')")
    browser.press("Tab", shift=True)
    browser.press(" ")
    assert patiently(lambda: replicas() == "1")
    assert browser.run(f"{FRAME}.querySelector('#play').title").startswith("Pause")
