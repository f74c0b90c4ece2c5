"""The site and its recordings, built once for all workers of a run, and the fixtures of its browser tests."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from kubesim.cli.site import VISIT
from kubesim.serve.browser.site.files import BuildArtifacts, build_artifacts, build_site
from tests.e2e.browser import Browser
from tests.e2e.conftest import locked, require
from tests.e2e.visitor import Student, serving


@cache
def artifacts() -> BuildArtifacts:
    """The first worker builds them, and the others then find them in kubesim's cache."""
    require("node", "npm")
    with locked(VISIT):
        return build_artifacts(VISIT)


@pytest.fixture
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The server's root. The site is in its directory `class`, as on GitHub Pages.

    Unless the test is marked `full`, the site has only two lessons: that of the home page, and node-failure. It
    then has no outcomes of experiments either.
    """
    name, lessons = ("site", []) if request.node.get_closest_marker("full") else ("small-site", ["node-failure"])
    require("node", "npm")
    own = tmp_path_factory.getbasetemp()
    root = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / name
    with locked(VISIT):
        if not (root / "class" / "index.html").exists():
            build_site(root / "class", VISIT, lessons=lessons, with_experiments=not lessons)
    return root


@pytest.fixture
def address(site: Path) -> Iterator[str]:
    with serving(site) as (root, _):
        yield f"{root}class/"


@pytest.fixture
def student(browser: Browser) -> Iterator[Student]:
    yield Student(browser)
    assert browser.complaints == []
