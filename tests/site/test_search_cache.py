"""The stored index of the search."""

from collections.abc import Mapping
from pathlib import Path
from unittest.mock import Mock

import msgspec
import pytest

from kubesim.lessons.course import LIBRARY
from kubesim.site.manual import CONTENTS, Page, read_pages
from kubesim.site.search import index
from kubesim.site.search.index import Index, build_index, cached_index

PAGES = {CONTENTS: Page(CONTENTS, "# Manual\n\n## Reference\n"), "etcd": Page("etcd", "# etcd\n\nIt needs a quorum.\n")}


@pytest.fixture(autouse=True)
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


@pytest.fixture
def builds(monkeypatch: pytest.MonkeyPatch) -> Mock:
    monkeypatch.setattr(index, "build_index", spy := Mock(side_effect=build_index))
    return spy


@pytest.fixture
def step(tmp_path: Path) -> Path:
    (tmp_path / "scenario.yaml").write_text("spec: {title: First}")
    return tmp_path / "scenario.yaml"


def test_the_stored_index_is_the_same_as_the_built_one(builds: Mock) -> None:
    built = cached_index(read_pages(), LIBRARY.listed())
    stored = cached_index(read_pages(), LIBRARY.listed())
    assert builds.call_count == 1
    assert msgspec.json.encode(stored) == msgspec.json.encode(built)


def test_an_edit_of_a_page_or_a_step_is_indexed(step: Path) -> None:
    def check(pages: Mapping[str, Page], name: str) -> None:
        assert cached_index(pages, {name: step}) == build_index(pages, {name: step})

    check(PAGES, "lesson/mine")
    check(PAGES | {"etcd": Page("etcd", "# etcd\n\nIt elects a leader.\n")}, "lesson/mine")
    check(PAGES, "lesson/renamed")
    step.write_text("spec: {title: Other}")
    check(PAGES, "lesson/mine")
    step.unlink()
    check(PAGES, "lesson/mine")


def test_an_index_is_not_stored_if_a_step_is_edited_meanwhile(step: Path, builds: Mock) -> None:
    def edit_and_build(pages: Mapping[str, Page], steps: Mapping[str, Path]) -> Index:
        step.write_text("spec: {title: Other}")
        return build_index(pages, steps)

    builds.side_effect = edit_and_build
    assert cached_index(PAGES, {"lesson/mine": step}).results[-1].title == "Other"
    builds.side_effect = build_index
    step.write_text("spec: {title: First}")
    assert cached_index(PAGES, {"lesson/mine": step}).results[-1].title == "First"


def test_a_damaged_index_is_built_again(cache: Path, builds: Mock) -> None:
    built = cached_index(PAGES, {})
    (file,) = cache.rglob("search-*")
    file.write_bytes(file.read_bytes()[:-10])
    assert cached_index(PAGES, {}) == built
    assert builds.call_count == 2


def test_a_search_needs_no_writable_cache(cache: Path) -> None:
    cache.write_text("This file is in place of the directory.")
    assert cached_index(PAGES, {}) == build_index(PAGES, {})
