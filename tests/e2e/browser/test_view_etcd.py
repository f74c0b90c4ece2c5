"""The inside of etcd in a real browser."""

import pytest

from tests.e2e.browser.test_report import kubesim

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

ROLES = "[...document.querySelectorAll('[data-member]')].map((member) => member.dataset.role)"


def test_an_election_can_be_stepped_forwards_and_backwards(browser, tmp_path):
    page = tmp_path / "run.html"
    kubesim("run", "etcd-partition", "--report", str(page))
    browser.resize(1366, 768)
    browser.open(f"{page.as_uri()}#details=1&ask=0&t=61.5&open=etcd")
    browser.reads('[data-member="etcd-0"]', "timeout in 0.1 s")
    assert browser.run("document.querySelectorAll('[data-member=\"etcd-2\"] .is-uncommitted').length") == 2
    assert browser.pale_texts() == []
    browser.open("about:blank")
    browser.open(f"{page.as_uri()}#details=1&ask=0&t=59&open=etcd")
    browser.reads('[data-member="etcd-2"]', "leader")
    for _ in range(6):
        browser.press("ArrowRight")
        if browser.run(ROLES)[0] == "pre-candidate":
            break
    # The candidacy and the vote each have a step and a narration line.
    for role in ("pre-candidate", *["candidate"] * 4, "leader"):
        browser.press("ArrowRight")
        browser.until(f"{ROLES}[0] === '{role}'")
    browser.press("ArrowLeft")
    browser.press("ArrowLeft")
    browser.reads('[data-member="etcd-1"]', "vote granted")
    assert browser.run(ROLES) == ["candidate", "follower", "leader"]
    assert browser.run("document.querySelectorAll('.raft-links .is-sent').length") == 1
    assert browser.complaints == []


def test_a_single_member_shows_its_keys_and_revisions(browser, tmp_path):
    page = tmp_path / "run.html"
    kubesim("run", "preemption", "--report", str(page))
    browser.open(f"{page.as_uri()}#details=1&ask=0&t=10&open=etcd")
    browser.reads(".etcd-keys", "pods/4")
    browser.reads('[data-part="etcd"]', "status.readyReplicas: 3 → 4")
    assert browser.complaints == []
