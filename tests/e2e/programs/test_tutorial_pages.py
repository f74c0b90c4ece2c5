"""Follows the tutorials, "Running a cluster" and the README's examples, in a new directory and without a cluster."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from tests.e2e.support.guides import BLOCK, DOCS, follow

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.full("programs")]

PAGES = [*sorted(DOCS.glob("tutorials/*.md")), DOCS / "running-a-cluster.md"]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_a_tutorial_prints_what_its_page_shows(page, unstarted, programs_of):
    directory = unstarted.home / "work"
    directory.mkdir()
    path = [Path(sys.executable).parent, programs_of("1.37"), os.environ["PATH"]]
    unstarted.environment["PATH"] = os.pathsep.join(map(str, path))
    follow(page.read_text(encoding="utf-8"), unstarted, directory)


def test_the_readme_shows_the_code_and_the_output_of_its_examples(unstarted):
    readme = (DOCS.parent / "README.md").read_text(encoding="utf-8")
    sections = readme[readme.index("## Test") : readme.index("## Limits")]
    excerpt = BLOCK.search(sections)
    _, file, code = excerpt.groups()
    directory = unstarted.home / "clone"
    shutil.copytree(DOCS.parent / "examples", directory / "examples")
    assert (directory / file).read_text(encoding="utf-8").endswith(code)
    unstarted.environment["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    follow(readme[readme.index("This writes such a lesson") : readme.index("## Test")], unstarted, directory)
    follow(sections[excerpt.end() :], unstarted, directory)
