"""The figure of a Service on a live cluster, in a real browser."""

import pytest

from tests.e2e.live_pages import run_part

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]


def test_a_traced_packet_passes_the_rules_of_the_clients_node(unstarted, browser):
    unstarted.kubesim("course", "start", "control-plane", "service-rules")
    browser.resize(1366, 768)
    browser.open(unstarted.kubesim("dashboard", "--url", "-p", "exercise").strip())
    browser.reads("#figure", "No Service")
    browser.reads(".screen", "$ ")
    run_part(browser)
    browser.reads("#figure", "50%")
    run_part(browser)
    browser.reads("#figure", "1 answered")
    browser.reads("#figure", "to 10.244.")
    assert "kube-proxy on node-1 is connected" in browser.run("document.querySelector('#figure').ariaLabel")
    assert browser.complaints == []
