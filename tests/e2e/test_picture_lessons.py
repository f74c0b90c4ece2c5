"""The picture of every lesson, at every narration line, in one browser."""

from __future__ import annotations

import gzip
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.history.web import data_of, live_page
from kubesim.history.web.report import bundle_modules, bundle_styles, file_of
from kubesim.lessons.scenario.library import library
from tests.e2e.browser import Browser
from tests.e2e.picture_pages import open_picture, record_lesson

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(180)]

FIRST_PICTURE_BYTES_MAX = 150_000


@pytest.fixture(scope="module")
def shared_browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    browser = Browser(tmp_path_factory.mktemp("browser"))
    browser.resize(1366, 768)
    try:
        yield browser
    finally:
        browser.close()


@pytest.mark.parametrize("name", library())
def test_actors_counters_and_arrows_are_right_and_the_page_is_small(
    shared_browser: Browser, name: str, tmp_path: Path
) -> None:
    data = data_of(record_lesson(name))
    downloads = (live_page(name, module="film.js", data=data), bundle_modules("main.js"), bundle_styles())
    assert sum(len(gzip.compress(each.encode())) for each in downloads) < FIRST_PICTURE_BYTES_MAX
    page = tmp_path / "lesson.html"
    page.write_text(file_of("index.html", "main.js", data, title=name), encoding="utf-8")
    shared_browser.complaints.clear()
    open_picture(shared_browser, page, "open=controller-manager")
    problems = "checks.checkEveryLine(checks.wrongCounters, checks.misplacedActors, checks.badArrows)"
    assert shared_browser.run(problems) == []
    assert shared_browser.complaints == []
