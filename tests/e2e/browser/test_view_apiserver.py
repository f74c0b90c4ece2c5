"""The inside of the API server in a real browser."""

from pathlib import Path
from typing import Any

import pytest

from kubesim.history.recording import read_recording
from kubesim.web import report_of
from tests.e2e.browser.test_report import kubesim

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

PART = '[data-part="apiserver"]'


def recording_of(lesson: str, directory: Path) -> list[dict[str, Any]]:
    path = directory / "run.jsonl"
    kubesim("run", lesson, "--no-ask", "--trace", str(path))
    return list(read_recording(path))


def show(browser: Any, rows: list[dict[str, Any]], directory: Path, fragment: str) -> None:
    page = directory / "run.html"
    page.write_text(report_of(rows), encoding="utf-8")
    browser.open("about:blank")
    browser.open(f"{page.as_uri()}#details=1&ask=0&{fragment}")


def test_a_pod_passes_the_stages_until_the_quota_rejects_one(browser: Any, tmp_path: Path) -> None:
    rows = recording_of("quota", tmp_path)
    browser.resize(1366, 768)
    show(browser, rows, tmp_path, "t=45&open=apiserver")
    browser.reads('[data-stage="validating"].is-refused', "must specify requests.cpu")
    browser.reads('[data-stage="mutating"].is-changed', "DefaultTolerationSeconds")
    browser.reads('[data-stage="storage"]', "did not run")
    browser.reads(PART, "403 Forbidden")
    browser.reads("#panel-step", "ResourceQuota rejects")
    browser.reads(PART, "This request caused no watch event.")
    browser.reads(PART, "Simplified: a real kubelet also watches Services and RuntimeClasses, and kube-proxy its Node.")
    assert browser.pale_texts() == []

    show(browser, rows, tmp_path, "t=9&open=apiserver")
    browser.reads(PART, "/api/v1/namespaces")
    for _ in range(12):
        browser.press("ArrowRight")
        if "added pod" in browser.text().lower():
            break
    browser.reads('[data-stage="storage"]', "put /registry/pods/team/web-")
    received = browser.run("[...document.querySelectorAll('.has-received')].map((each) => each.textContent).join()")
    assert "scheduler" in received
    assert "kubelet" not in received

    show(browser, [row for row in rows if "record" not in row], tmp_path, "t=45&open=apiserver")
    browser.reads(PART, "The stages of these requests were not recorded.")
    assert browser.complaints == []


def test_authorization_refuses_until_a_role_binding_exists(browser: Any, tmp_path: Path) -> None:
    rows = recording_of("forbidden", tmp_path)
    show(browser, rows, tmp_path, "t=55&open=apiserver")
    browser.reads('[data-stage="authentication"]', "ServiceAccount default/status-page, by bearer token")
    browser.reads('[data-stage="authorization"].is-refused', 'cannot list resource "pods"')
    show(browser, rows, tmp_path, "t=100&open=apiserver")
    browser.reads('[data-stage="authorization"].is-passed', "grants Role look-at-pods")
    assert browser.complaints == []
