"""The components' tables, mainly the controller manager's, in a real browser."""

from pathlib import Path

import pytest

from kubesim.history.recording import read_recording
from kubesim.web import report_of
from tests.e2e.support.browser import Browser
from tests.e2e.support.picture_pages import open_picture, serious_violations, text_of
from tests.presentation.stops.lessons import lesson_rows

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

GOLDEN = Path(__file__).parents[2] / "golden"
MANAGER = '[data-part="controller-manager"]'
COMPONENTS = ("controller-manager", "scheduler", "apiserver", "etcd", "node/node-1")
STEPS_MAX = 60


@pytest.fixture(scope="module")
def rollout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    page = tmp_path_factory.mktemp("rollout") / "run.html"
    page.write_text(report_of(lesson_rows("rolling-update")), encoding="utf-8")
    return page


def step_to(browser: Browser, rule: str) -> str:
    """Steps forward to the next reconcile that applies a rule, and returns its card."""
    for _ in range(STEPS_MAX):
        browser.press("ArrowRight")
        if f"rule {rule}" in (card := text_of(browser, ".cm-reconcile.is-current")):
            return card
    pytest.fail(f"stepping does not reach {rule}")


def switch_to(browser: Browser, component: str, seconds: float) -> None:
    browser.run(f"location.hash = 't={seconds}&open={component}'")
    browser.until(f"document.querySelector('.panel-tables')?.dataset.part === '{component}'")


def test_a_reconcile_shows_its_trigger_cache_values_and_rule(browser: Browser, rollout: Path) -> None:
    open_picture(browser, rollout, "t=61&open=controller-manager")
    brief = "only 6 of 7 available Pods must stay, so the old ReplicaSet shrinks to 5"
    assert brief in step_to(browser, "deployment.scale-down-old")
    card = step_to(browser, "replicaset.scale-up")
    assert "trigger ReplicaSet web-77d8bd94cd: spec.replicas 4 → 5" in card
    assert "cache " in card
    assert "desired 5 actual 4 count 1" in card
    assert "replicaset: web-77d8bd94cd processing" in text_of(browser, ".cm-queues")
    assert "rev 2 5 desired, 5 actual, 1 ready nginx:1.27" in text_of(browser, "[data-owner].is-current")
    pods = "[...document.querySelectorAll('.cm-dots [data-state]')]"
    assert len(set(browser.run(f"{pods}.map((pod) => pod.dataset.colour)"))) == 2

    browser.push("replicaset.scale-up")
    browser.reads("#rule", "def plan_replicas(")
    assert "kubesim/controllers/replica_set.py:" in text_of(browser, "#rule")
    assert "SCALE_UP(" in text_of(browser, "#rule mark")
    assert serious_violations(browser) == []
    browser.run("document.querySelector('#rule button').click()")
    assert not browser.run("document.querySelector('#rule').open")
    assert browser.complaints == []


def test_stepping_reaches_a_decision_that_writes_nothing_and_the_url_names_it(browser: Browser, rollout: Path) -> None:
    open_picture(browser, rollout, "t=61&open=controller-manager")
    card = step_to(browser, "deployment.rolling-update-waits")
    assert "waiting for new Pods: at most 10 may exist, and 6 must stay available" in card
    picture = text_of(browser, "#panel")
    browser.press("ArrowRight")
    assert text_of(browser, "#panel") != picture
    browser.press("ArrowLeft")
    assert text_of(browser, "#panel") == picture
    browser.run("new Promise((end) => setTimeout(end, 400))")  # Fires after the page's timer that updates the URL.
    open_picture(browser, rollout, browser.run("location.hash.slice(1)"))
    assert text_of(browser, ".cm-reconcile.is-current") == card


@pytest.mark.parametrize("size", [(1366, 768), (390, 800)], ids=["laptop", "phone"])
def test_the_tables_fit_into_the_panel(browser: Browser, rollout: Path, size: tuple[int, int]) -> None:
    browser.resize(*size)
    open_picture(browser, rollout)
    for component in COMPONENTS:
        switch_to(browser, component, 61)
        assert browser.run("checks.checkNextSteps(15, checks.unreadable)") == [], component
    assert browser.complaints == []


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_axe_finds_no_serious_violation(browser: Browser, rollout: Path, theme: str) -> None:
    browser.resize(1366, 768)
    for component in COMPONENTS:
        open_picture(browser, rollout, f"t=61&theme={theme}&open={component}")
        browser.until("document.getAnimations().every((each) => each.playState !== 'running')")
        assert serious_violations(browser) == [], component


def test_the_timers_of_a_node_failure_count_down(browser: Browser, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    page.write_text(report_of(lesson_rows("node-failure")), encoding="utf-8")
    open_picture(browser, page, "t=95&open=controller-manager")
    assert "Node node-2 heartbeat overdue: Ready=Unknown in 10 s" in text_of(browser, ".cm-timer")
    open_picture(browser, page, "t=200&open=controller-manager")
    assert "and 1 more evicted in 3 min 25 s, when its toleration of 5 min expires" in text_of(browser, ".cm-timer")


@pytest.mark.parametrize(
    "file", ["stored/run.jsonl.gz", "stored/untyped-lines.jsonl.gz", "timelines/node-crash.jsonl.gz"]
)
def test_older_and_real_recordings_show_the_data_that_they_contain(browser: Browser, tmp_path: Path, file: str) -> None:
    page = tmp_path / "run.html"
    page.write_text(report_of(read_recording(GOLDEN / file)), encoding="utf-8")
    open_picture(browser, page)
    for component in reversed(COMPONENTS):
        switch_to(browser, component, 30)
    assert "ReplicaSet " in text_of(browser, MANAGER)
    assert "The history contains no decisions of controllers." in text_of(browser, MANAGER)
    assert browser.run("checks.checkNextSteps(Infinity, checks.wrongCounters)") == []
    assert browser.complaints == []
