"""A node's kubelet and kube-proxy in a real browser."""

import pytest

from tests.e2e.browser.test_view_apiserver import recording_of, show

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

FIRST = '[data-part="node/node-1"]'


def count(browser, selector):
    return browser.run(f"document.querySelectorAll('{selector}').length")


def test_a_disconnected_kube_proxy_keeps_stale_rules(browser, tmp_path):
    rows = recording_of("stale-proxy", tmp_path)
    browser.resize(1366, 768)
    show(browser, rows, tmp_path, "t=30&open=node/node-1")
    browser.reads(f"{FIRST} .heartbeat", "ago")
    assert count(browser, ".endpoints .pod-symbol") == 4

    show(browser, rows, tmp_path, "t=120&open=node/node-1")
    browser.reads(FIRST, "stale rules")
    browser.reads(FIRST, "kubelet.termination.deleted")
    assert count(browser, ".endpoints .is-stale") == 4
    assert browser.pale_texts() == []

    show(browser, rows, tmp_path, "t=240&open=node/node-1")
    browser.reads(FIRST, "Its rules follow the EndpointSlices.")
    assert count(browser, ".endpoints .is-stale") == 0

    show(browser, [row for row in rows if not row.keys() & {"record", "decision"}], tmp_path, "t=120&open=node/node-1")
    browser.reads(FIRST, "Its rules were not recorded.")
    assert browser.complaints == []


def test_an_open_node_steps_through_its_kubelets_decisions(browser, tmp_path):
    rows = recording_of("eager-liveness-probe", tmp_path)
    browser.resize(1366, 768)
    show(browser, rows, tmp_path, "t=11&open=node/node-1")
    browser.reads(FIRST, "liveness probe: failure 2 of 3")
    browser.press("ArrowRight")
    browser.reads("#panel-step", "liveness probe failed 3 times")
    browser.reads(f"{FIRST} .card.is-current", "kubelet.probe.kill")
    browser.press("ArrowRight")
    browser.reads(f"{FIRST} .agent-row", "SIGKILL in")
    assert browser.complaints == []
