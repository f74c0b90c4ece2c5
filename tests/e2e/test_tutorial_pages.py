"""Follows the tutorials and "Running a cluster" from top to bottom, in an empty directory and without a cluster."""

import os
import sys
from pathlib import Path

import pytest

from tests.e2e.guides import DOCS, follow

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.full("programs")]

PAGES = [*sorted(DOCS.glob("tutorials/*.md")), DOCS / "running-a-cluster.md"]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_a_tutorial_prints_what_its_page_shows(page, unstarted, programs_of):
    directory = unstarted.home / "work"
    directory.mkdir()
    path = [Path(sys.executable).parent, programs_of("1.37"), os.environ["PATH"]]
    unstarted.environment["PATH"] = os.pathsep.join(map(str, path))
    follow(page.read_text(encoding="utf-8"), unstarted, directory)
