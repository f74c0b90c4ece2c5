"""Every stop of every built-in lesson, in a real browser."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.scenario.library import library
from kubesim.web.report import report_of
from tests.e2e.support.browser import Browser
from tests.e2e.support.lesson_pages import CHECKS, STOP, count_stops
from tests.e2e.support.picture_pages import serious_violations
from tests.presentation.stops.lessons import COURSE, lesson_rows
from tests.tiers import full_cases

pytestmark = pytest.mark.e2e

PHONE = (390, 844)
LAPTOP = (1366, 768)


@pytest.fixture(scope="module")
def window(chromium: Browser) -> Iterator[Browser]:
    with chromium.private_window():
        yield chromium


@pytest.mark.parametrize("name", full_cases("browser", library(), in_ci=["node-failure", "drain"]))
def test_every_stop_is_readable_and_its_movement_can_be_drawn(window: Browser, tmp_path: Path, name: str) -> None:
    page = tmp_path / "lesson.html"
    page.write_text(report_of(lesson_rows(name)), encoding="utf-8")
    window.complaints.clear()
    window.resize(*PHONE)
    window.open(f"{page.as_uri()}#theme=dark")
    window.until(STOP)
    window.run(CHECKS)
    numbers = list(range(1, count_stops(window) + 1))
    audited = numbers if name in COURSE else [1]  # axe-core is slow, and the course has every control.
    problems = []
    for (width, height), theme, text_size_min in ((PHONE, "dark", 12.5), (LAPTOP, "light", 14)):
        window.resize(width, height)
        window.until(f"innerWidth === {width}")
        found = window.run(f"{numbers}.map((number) => (showStop(number, '{theme}'), lessonProblems({text_size_min})))")
        for number in audited:
            window.run(f"showStop({number}, '{theme}')")
            found[number - 1] += serious_violations(window)
        problems += [f"stop {number} at {width} px: {each}" for number in numbers for each in found[number - 1]]
    window.run(f"{numbers}.forEach(drawMovement)")
    assert problems == []
    assert window.complaints == []
