"""Fixtures that run the browser version without a browser, and those of a served cluster."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from kubesim.site.browser.journal import Start
from tests.serve.conftest import home as home
from tests.serve.conftest import profile as profile
from tests.site.browser.page import Page


@pytest.fixture
def visit(tmp_path: Path) -> Iterator[Callable[..., Page]]:
    """Opens a link; `kept` is the stored state after a reload. Any unhandled error in the cluster fails the test."""
    pages: list[Page] = []

    def opened(step: str = "", kept: bytes = b"", **more: Any) -> Page:
        pages.append(Page(tmp_path, Start(step, **more), kept))
        return pages[-1]

    yield opened
    for page in pages:
        page.tab.close()
    assert [trouble for page in pages for trouble in page.all("trouble")] == []
