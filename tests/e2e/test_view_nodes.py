"""The nodes, their kubelets and kube-proxies, and the traffic in a real browser."""

import pytest

from tests.e2e.test_view_apiserver import recording_of, show

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

FIRST = '[data-node="node-1"]'


def count(browser, selector):
    return browser.run(f"document.querySelectorAll('{selector}').length")


def test_requests_fail_on_the_node_with_stale_rules(browser, tmp_path):
    rows = recording_of("stale-proxy", tmp_path)
    browser.resize(1366, 768)
    show(browser, rows, tmp_path, "t=30&open=none")
    browser.reads(".service", "from node-1: 10 answered")
    browser.reads(f"{FIRST} .agents", "kube-proxy 4 endpoints")
    browser.reads(f"{FIRST} .heartbeat", "ago")
    badges = browser.run("[...document.querySelectorAll('.requests')].map((each) => each.textContent)")
    assert sum(int(badge.removeprefix("↑")) for badge in badges) == 10

    show(browser, rows, tmp_path, "t=120&open=none")
    browser.reads(".service", "from node-1: 10 timed out")
    browser.reads(f"{FIRST} .agents", "stale rules")
    browser.run(f"document.querySelector('{FIRST} .name').click()")
    browser.reads(f"{FIRST} .node-inside", "kubelet.termination.deleted")
    assert count(browser, ".endpoints .is-stale") == 4
    assert browser.pale_texts() == []

    show(browser, rows, tmp_path, "t=240&details")
    browser.reads(f"{FIRST} .node-inside", "Its rules follow the EndpointSlices.")
    assert count(browser, ".endpoints .is-stale") == 0

    show(browser, [row for row in rows if not row.keys() & {"record", "decision"}], tmp_path, "t=120&open=node/node-1")
    browser.reads(f"{FIRST} .node-inside", "Its rules were not recorded.")
    assert browser.complaints == []


def test_an_open_node_steps_through_its_kubelets_decisions(browser, tmp_path):
    rows = recording_of("eager-liveness-probe", tmp_path)
    browser.resize(1366, 768)
    show(browser, rows, tmp_path, "t=11")
    browser.reads(f"{FIRST} .node-inside", "liveness probe: failure 2 of 3")
    browser.press("ArrowRight")
    browser.reads("#headline", "liveness probe failed 3 times")
    browser.reads(f"{FIRST} .card.is-current", "kubelet.probe.kill")
    browser.press("ArrowRight")
    browser.reads(f"{FIRST} .agent-row", "SIGKILL in")
    assert browser.complaints == []
