"""The controller manager's tables in the course's lessons, and the size of every lesson's page."""

import gzip
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.scenario.library import library
from kubesim.site.builder.pages import first_page_data
from kubesim.web import live_page
from kubesim.web.assets import bundle_modules, bundle_styles
from kubesim.web.report import file_of
from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import recordings
from tests.e2e.support.picture_pages import open_picture
from tests.presentation.stops.lessons import COURSE

# The first test may have to build the site.
pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("browser")]

FIRST_PICTURE_BYTES_MAX = 150_000


@pytest.fixture(scope="module")
def window(chromium: Browser) -> Iterator[Browser]:
    with chromium.private_window():
        chromium.resize(1366, 768)
        yield chromium


@pytest.fixture(scope="module")
def script_and_style_bytes() -> int:
    return gzipped_bytes(bundle_modules("lesson/main.js", is_served=True)) + gzipped_bytes(bundle_styles())


def gzipped_bytes(text: str) -> int:
    return len(gzip.compress(text.encode()))


@pytest.mark.parametrize("name", library())
def test_the_page_of_a_lesson_is_small(script_and_style_bytes: int, name: str) -> None:
    data = json.loads(recordings()[name].player_data)
    page_bytes = gzipped_bytes(live_page(name, module="film.js", data=first_page_data(name, data)))
    assert page_bytes + script_and_style_bytes < FIRST_PICTURE_BYTES_MAX


@pytest.mark.parametrize("name", COURSE)
def test_the_tables_are_readable_and_count_correctly(window: Browser, name: str, tmp_path: Path) -> None:
    data = json.loads(recordings()[name].player_data)
    page = tmp_path / "lesson.html"
    page.write_text(file_of("shared/index.html", "lesson/main.js", data, title=name), encoding="utf-8")
    window.complaints.clear()
    open_picture(window, page, "at=0&open=controller-manager")
    problems = "checks.checkNextSteps(Infinity, checks.wrongCounters, checks.unreadable)"
    assert window.run(problems) == []
    assert window.complaints == []
