"""Every stop of every built-in lesson, in a real browser."""

from __future__ import annotations

from pathlib import Path

import pytest

from kubesim.history.web.report import report_of
from kubesim.lessons.exercise.course import read_course
from kubesim.lessons.scenario import find_scenario
from kubesim.lessons.scenario.library import library
from tests.e2e.browser import Browser
from tests.e2e.lesson_pages import MOVING, problems_of_stop, visit_stops
from tests.e2e.picture_pages import serious_violations
from tests.history.stops.lessons import rows_of

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]

COURSE = [step.removeprefix("lesson/") for step in read_course("control-plane").steps if step.startswith("lesson/")]


@pytest.mark.parametrize("name", library())
def test_every_stop_is_readable_and_its_movement_can_be_drawn(browser: Browser, tmp_path: Path, name: str) -> None:
    page = tmp_path / "lesson.html"
    page.write_text(report_of(rows_of(find_scenario(name))), encoding="utf-8")
    browser.before_every_page("{ let time = 0; performance.now = () => (time += 400); }")
    problems = []
    for size, theme in (((1366, 768), "light"), ((390, 844), "dark")):
        browser.resize(*size)
        for number in visit_stops(browser, page, f"theme={theme}"):
            found = problems_of_stop(browser)
            if name in COURSE or number == 1:  # axe-core is slow, and the course has every figure and control.
                found += serious_violations(browser)
            problems += [f"stop {number} at {size[0]} px: {problem}" for problem in found]
    browser.resize(1366, 768)
    for _ in visit_stops(browser, page):
        browser.run("document.querySelector('#stop-replay').click()")
        browser.until(f"!{MOVING}")
    assert problems == []
    assert browser.complaints == []
