"""The panel's tabs for an object and for the cluster, in a recording and in a running cluster."""

from pathlib import Path

import pytest

from kubesim.web import report_of
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.picture_pages import open_picture, serious_violations, text_of
from tests.presentation.stops.lessons import lesson_rows

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

BODY = "#panel-body"


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    page = tmp_path_factory.mktemp("failure") / "run.html"
    page.write_text(report_of(lesson_rows("node-failure")), encoding="utf-8")
    return page


def read_tab(browser: Browser, name: str) -> str:
    browser.run(f"document.querySelector('#tab-{name}').click()")
    browser.until("!document.querySelector('#panel-body [aria-busy]')")
    return text_of(browser, BODY)


def test_no_tab_of_a_recording_shows_what_happens_later(browser: Browser, report: Path) -> None:
    effects = {"why": "NoExecute", "yaml": "unreachable", "events": "NodeNotReady", "history": "NoExecute"}
    for seconds, has_failed in ((70, False), (200, True)):
        open_picture(browser, report, f"t={seconds}&show=Node node-2")
        assert ("Ready=Unknown" in text_of(browser, "#panel-state")) == has_failed
        for tab, effect in effects.items():
            assert (effect in read_tab(browser, tab)) == has_failed, tab
            assert browser.run("checks.unreadable()") == []
    assert browser.complaints == []


def test_the_history_of_a_workload_has_the_failure_of_its_pods(browser: Browser, report: Path) -> None:
    for seconds, has_failed in ((70, False), (200, True)):
        open_picture(browser, report, f"t={seconds}&show=Deployment default/web")
        assert ("are not ready" in read_tab(browser, "history")) == has_failed
    assert browser.complaints == []


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_a_pod_can_be_found_and_read_with_the_keyboard(browser: Browser, report: Path, theme: str) -> None:
    browser.resize(1366, 768)
    open_picture(browser, report, f"t=200&theme={theme}")
    assert serious_violations(browser) == []
    browser.tab_to("Log")
    browser.press("ArrowRight")
    browser.tab_to("Filter the objects")
    browser.strike("pod node-2")
    browser.reads(BODY, "Pod (2)")
    assert serious_violations(browser) == []
    browser.press("Tab")
    browser.press("Enter")
    browser.reads("#panel-name", "Pod web-")
    browser.tab_to("Why")
    for text in ("Deployment web", "kind: Pod", "NodeNotReady", "Field changes"):
        browser.reads(BODY, text)
        assert serious_violations(browser) == []
        browser.press("ArrowRight")
    assert text_of(browser, "#clock").startswith("3:20")
    assert browser.complaints == []


def test_the_log_can_be_reached_from_the_tables_of_a_component(browser: Browser, report: Path) -> None:
    open_picture(browser, report, "t=200&open=scheduler")
    browser.tab_to("Cluster")
    browser.press("Enter")
    browser.reads("#lines", "NoExecute")


def test_a_secret_is_listed_before_the_built_in_objects(served: Served, browser: Browser) -> None:
    browser.open(served.kubesim("dashboard", "--url").strip())
    browser.open(browser.run("location.origin") + "/dashboard.html#show=cluster&tab=objects")
    browser.reads(BODY, "Built-in ClusterRole")
    served.kubectl("create", "secret", "generic", "login", "--from-literal=password=secret")
    browser.reads(BODY, "Secret (1)")
    own = text_of(browser, BODY).partition("Built-in")[0]
    assert "login" in own
    assert "kube" not in own
    assert browser.complaints == []


def test_a_live_pod_is_explained_now_and_at_an_earlier_moment(served: Served, browser: Browser) -> None:
    served.kubectl("run", "web", "--image=nginx")
    served.kubectl("wait", "--for=condition=Ready", "pod/web")
    browser.open(served.kubesim("dashboard", "--url").strip())
    browser.open(browser.run("location.origin") + "/dashboard.html#show=Pod default/web")
    browser.reads(".panel-lead", "Running and ready")
    browser.run("document.querySelector('#panel-scheduling summary').click()")
    browser.reads("#panel-scheduling", "NodeResourcesFit")
    served.kubectl("set", "image", "pod/web", "web=nginx:no-such-tag")
    browser.reads(".panel-answer", "no-such-tag")
    assert "Started" in read_tab(browser, "events")
    assert "Refresh" in read_tab(browser, "logs")

    read_tab(browser, "history")
    browser.run("document.querySelector('.thread .own button').click()")
    browser.reads("#panel-state", " at ")
    assert "no-such-tag" not in read_tab(browser, "why") + read_tab(browser, "yaml")
    assert "Started" not in read_tab(browser, "events")
    assert "not part of the history" in read_tab(browser, "logs")
    assert browser.complaints == []


def test_the_history_of_a_live_workload_has_its_deleted_pod(served: Served, browser: Browser) -> None:
    served.kubectl("create", "deployment", "web", "--image=nginx")
    served.kubectl("rollout", "status", "deployment/web")
    browser.open(served.kubesim("dashboard", "--url").strip())
    browser.open(browser.run("location.origin") + "/dashboard.html#show=Deployment default/web&tab=history")
    browser.reads(BODY, "NewReplicaSetAvailable")
    served.kubectl("delete", "pod", "-l", "app=web")
    browser.reads(BODY, "is deleted")
    assert browser.complaints == []
