"""The inside of the scheduler in a real browser."""

import pytest

from tests.e2e.browser.test_report import kubesim

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

SCHEDULER = '[data-part="scheduler"]'
BARS = """[...document.querySelectorAll('.score-bar')].map((bar) => [
    [...bar.querySelectorAll('rect')].reduce((sum, part) => sum + Number(part.dataset.points), 0),
    Number(bar.previousElementSibling.lastChild.textContent)])"""


def test_scores_add_up_and_preemption_names_its_victim(browser, tmp_path):
    page = tmp_path / "run.html"
    kubesim("run", "preemption", "--report", str(page))
    browser.resize(1366, 768)
    browser.open(f"{page.as_uri()}#ask=0&at=0&open=scheduler")
    browser.reads(SCHEDULER, "Queue")
    for _ in range(12):
        browser.press("ArrowRight")
        if bars := browser.run(BARS):
            break
    assert len(bars) == 2
    assert all(parts == total for parts, total in bars)
    browser.reads(SCHEDULER, "Bind")
    assert browser.pale_texts() == []
    browser.open("about:blank")
    browser.open(f"{page.as_uri()}#details&t=30.5&open=scheduler")
    browser.reads(SCHEDULER, "Unschedulable (2)")
    browser.reads(SCHEDULER, "it has 200m cpu left")
    browser.reads(f"{SCHEDULER} .is-current .victim", "evict report-")
    assert browser.complaints == []
