"""What the site shows of a live page while Python starts."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

from kubesim.serve.browser.site.previews import make_preview
from kubesim.serve.browser.site.steps import PublishedStep
from tests.serve.browser.page import Page


def test_a_preview_has_the_text_with_which_the_cluster_starts(visit: Callable[..., Page]) -> None:
    preview = json.loads(make_preview(PublishedStep("practice/pod", Path(), Path())))
    page = visit("practice/pod")
    assert preview["answers"] == {path: page.ask(path) for path in ("about", "do/exercise", "do/lesson")}
    assert "hello" in json.dumps(preview["live"]["figure"])


def test_a_step_that_cannot_start_has_no_preview() -> None:
    assert json.loads(make_preview(PublishedStep("practice/absent", Path(), Path()))) is None
