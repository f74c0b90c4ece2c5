"""The figure of a Service on a live cluster, in a real browser."""

import pytest

from tests.e2e.support.live_pages import open_workspace, run_part, share_packages
from tests.e2e.support.visitor import FRAME, SCREEN

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]


def test_a_traced_packet_passes_the_rules_of_the_clients_node(unstarted, browser):
    share_packages(unstarted)
    unstarted.kubesim("course", "start", "control-plane", "service-rules")
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.sees("No Service", FRAME)
    student.until(f"{SCREEN}.includes('$')")
    run_part(browser)
    student.sees("50%", FRAME)
    run_part(browser)
    student.sees("1 answered", FRAME)
    student.sees("to 10.244.", FRAME)
    assert "kube-proxy on node-1 is connected" in browser.run(f"{FRAME}.querySelector('#figure').ariaLabel")
    assert browser.complaints == []
