"""The site and its recordings, built once for all workers of a run, and the fixtures of its browser tests."""

import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from kubesim.cli.teach.site import VISIT
from kubesim.scenario.library import library
from kubesim.site.builder.artifacts import Recording, large_files, record_lessons
from kubesim.site.builder.files import build_site
from kubesim.site.builder.steps import PublishedStep
from tests.e2e.conftest import locked, require
from tests.e2e.support.browser import Browser
from tests.e2e.support.visitor import Student, serving

SMALL_SITE = ["node-failure", "exercise/pending-for-lack-of-memory"]


@cache
def recordings() -> dict[str, Recording]:
    """Of all lessons. The first worker records them, and the others then find them in kubesim's cache."""
    lessons = [PublishedStep(f"lesson/{name}", file, file) for name, file in library().items()]
    with locked(VISIT):
        return record_lessons(lessons, lambda _: None, pytest.fail)


def packed_bundle() -> bytes:
    require("node", "npm")
    with locked(VISIT):
        return large_files(VISIT)["kubesim.xz"][0]


@pytest.fixture
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The server's root. The site is in its directory `class`, as on GitHub Pages.

    Unless the test is marked `full`, the site has only the lesson node-failure. It
    then has no drills and no outcomes of experiments either, and the preview of only one exercise.
    The full site publishes only the initial and the solving runs of experiments.
    """
    name, lessons = ("site", []) if request.node.get_closest_marker("full") else ("small-site", SMALL_SITE)
    require("node", "npm")
    own = tmp_path_factory.getbasetemp()
    root = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / name
    with locked(VISIT):
        if not (root / "class" / "index.html").exists():
            build_site(root / "class", VISIT, lessons=lessons, runs_max=0)
    return root


@pytest.fixture
def address(site: Path) -> Iterator[str]:
    with serving(site) as (root, _):
        yield f"{root}class/"


@pytest.fixture
def student(browser: Browser) -> Iterator[Student]:
    yield Student(browser)
    assert browser.complaints == []
