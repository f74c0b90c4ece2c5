"""The input of the manual's static site. tests/e2e/browser/test_site.py builds the site and searches it."""

import re
from pathlib import Path

import pytest

from kubesim.scenario.library import library, library_folder
from kubesim.serve.pinned_packages import SiteError
from kubesim.site.builder.bundle import write
from kubesim.site.builder.manual import THEME, build_manual, project_files
from kubesim.site.course_server.manual import PageRenderer
from kubesim.site.manual import CONTENTS, DECISIONS, Page, absent_lessons, read_pages, table_of_contents

LESSON = "../../scenarios/01-node-failure/lesson.md"


def converted(directory: Path, text: str) -> str:
    """Zensical's input for reference/a.md."""
    write(directory, {"docs/README.md": b"# Contents\n## Tutorials", "docs/reference/a.md": text.encode()})
    return project_files(directory / "docs")["docs/reference/a.md"].decode()


def test_the_contents_list_every_page_in_four_sections() -> None:
    pages = read_pages()
    contents = table_of_contents(pages[CONTENTS])
    assert list(contents) == ["Tutorials", "How-to guides", "Reference", "Explanation"]
    listed = sorted(name for part in contents.values() for name in part if not name.startswith(DECISIONS))
    assert listed == sorted(name for name in pages if name != CONTENTS and not name.startswith(DECISIONS))


def test_every_link_of_the_manual_has_its_target() -> None:
    assert "docs/README.md" in project_files(library_folder("docs"))


def test_the_manual_does_not_link_to_a_lesson_that_a_course_lacks_or_replaces(tmp_path: Path) -> None:
    absent = absent_lessons({"lesson/drain": library()["drain"], "lesson/node-failure": tmp_path})
    assert absent == set(library()) - {"drain"}
    text = f'# A\n[a]({LESSON})\n\n[B]({LESSON} "figure: stop 4")'
    assert "?lesson" in converted(tmp_path, text)
    assert b"?lesson" not in project_files(tmp_path / "docs", absent)["docs/reference/a.md"]
    assert b"?lesson" not in PageRenderer(Page("reference/a", text), [], absent).render()


def test_links_lead_to_pages_and_lessons_and_source_files_become_text(tmp_path: Path) -> None:
    text = f"[a](../README.md#tutorials) [b]({LESSON}) [`c`](../../kubesim/sim/loop.py) [d](https://example.com/)"
    assert converted(tmp_path, text) == (
        '<p><a href="../index.html#tutorials">a</a> <a href="../../?lesson=node-failure">b</a> <code>c</code> '
        '<a href="https://example.com/">d</a></p>\n'
    )


def test_a_paragraph_that_is_only_a_figure_link_becomes_a_lazy_frame(tmp_path: Path) -> None:
    text = converted(tmp_path, f'[A]({LESSON} "figure: stop 4")\n\n[B]({LESSON} "figure: lesson")')
    assert re.findall(r'<iframe src="(.*?)" title="(.)" loading="lazy">', text) == [
        ("../../?lesson=node-failure&amp;stop=4&amp;embed=stop", "A"),
        ("../../?lesson=node-failure&amp;embed", "B"),
    ]


def test_a_table_can_get_the_keyboard_focus(tmp_path: Path) -> None:
    assert converted(tmp_path, "| a |\n|---|\n| b |").startswith('<table tabindex="0">')


def test_every_broken_link_and_figure_fails_the_build(tmp_path: Path) -> None:
    problems = {
        "[a](b.md)": "there is no page or image reference/b",
        "![a](b.svg)": "there is no page or image reference/b.svg",
        "[a](../README.md#b)": "README.md has no section #b",
        "[a](../../b.py)": "there is no file ../b.py",
        "[a](#b)": "reference/a.md has no section #b",
        "[a](../../scenarios/99-b/lesson.md)": "there is no lesson b",
        f'[a]({LESSON} "figure: stop 99")': "the lesson node-failure has no stop 99",
        f'[a]({LESSON} "figure 1")': (
            'a figure is a link to a lesson.md with the title "figure: stop N" or "figure: lesson"'
        ),
        f'See [a]({LESSON} "figure: stop 1")': f"the figure {LESSON} is not a separate paragraph",
    }
    (tmp_path / "pyproject.toml").touch()  # Source files can be checked only in a checkout.
    with pytest.raises(SiteError) as raised:
        converted(tmp_path, "\n\n".join(problems))
    assert str(raised.value).splitlines()[1:] == [f"  reference/a.md: {problem}" for problem in problems.values()]


def test_the_manual_is_not_written_over_another_directory(tmp_path: Path) -> None:
    write(tmp_path, {"manual/index.html": b"mine"})
    with pytest.raises(SiteError, match="is not kubesim's manual"):
        build_manual(tmp_path, {})
    assert (tmp_path / "manual/index.html").read_text() == "mine"


def test_the_locked_zensical_is_the_version_that_the_project_pins() -> None:
    (pin,) = re.findall(r"zensical==[\d.]+", (Path(__file__).parents[3] / "pyproject.toml").read_text())
    locked = (THEME / "requirements.txt").read_text()
    assert f"\n{pin} " in locked, "run `make lock`"
    assert "://" not in locked
