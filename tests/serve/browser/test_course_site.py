"""What the site of a teacher's course publishes, and where, as far as that needs no Node.js."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.cli.site import choose_directories
from kubesim.lessons.course import Catalog
from kubesim.serve.browser.links import files_of
from kubesim.serve.browser.site.files import step_files
from kubesim.serve.browser.site.steps import published_steps
from tests.serve.browser.own_course import edit, write_course

OLD_INDEX = "kubesim-0123456789ab"


@pytest.fixture
def course(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return write_course(tmp_path / "class")


def test_a_directory_with_a_course_is_the_course_unless_it_is_already_a_site(course: Path) -> None:
    for given in ((course, None), (None, course / "course.yaml"), (course, course)):
        assert choose_directories(*given, serve=False) == (course / "public", course)
        assert choose_directories(*given, serve=True) == (None, course)
    (course / "index.html").write_text(OLD_INDEX)
    assert choose_directories(course, None, serve=False) == (course, None)


def test_only_the_public_files_of_listed_steps_are_published(course: Path, tmp_path: Path) -> None:
    edit(course / "course.yaml", "practice/pod, ", "")
    for name in (".env", "answers.md", "exercise.yaml"):
        (course / "drain" / name).write_text("secret")
    steps = published_steps(Catalog(course), tmp_path / "copy", pytest.fail)
    assert [step.name for step in steps if step.packed] == ["drain", "small-experiment", "wrong-port"]
    assert list(files_of(steps[0].packed)) == ["drain/lesson.md", "drain/scenario.yaml"]


def test_all_invalid_steps_are_reported_and_the_previous_site_stays(course: Path, tmp_path: Path) -> None:
    (course / "public").mkdir()
    (course / "public" / "index.html").write_text(OLD_INDEX)
    edit(course / "drain" / "scenario.yaml", "until:", "untill:")
    edit(course / "01-wrong-port" / "exercise.yaml", "start.yaml", "../small-experiment/web.yaml")
    (course / "small-experiment" / "plugin.py").touch()
    (course / "pod").symlink_to((course / "pod").rename(tmp_path / "pod"))
    result = CliRunner().invoke(kubesim, ["site", str(course)])
    assert result.exit_code
    assert f"{course}/drain/scenario.yaml, line 7" in result.stderr
    assert f"{course}/01-wrong-port/exercise.yaml, line 8: it reads ../small-experiment/web.yaml" in result.stderr
    assert "it contains Python code (small-experiment/plugin.py)" in result.stderr
    assert f"{course}/pod points outside the course" in result.stderr
    assert [path.read_text() for path in (course / "public").iterdir()] == [OLD_INDEX]


@pytest.mark.full("browser")
def test_a_lesson_is_recorded_again_only_after_an_edit_and_always_warns(course: Path, tmp_path: Path) -> None:
    def is_recorded() -> bool:
        progress: list[str] = []
        warnings: list[str] = []
        catalog = Catalog(course)
        lesson, *_ = published_steps(catalog, tmp_path / "copy", pytest.fail)
        files = step_files(catalog, [lesson], progress.append, warnings.append)
        assert json.loads(files.on_demand["lesson-drain.json"])["title"] == "Our first Pod"
        (warning,) = warnings
        assert warning.startswith(f"{course}/drain/scenario.yaml, line 12: steps.0.stops.1 is omitted")
        return bool(progress)

    edit(course / "drain" / "scenario.yaml", "pod_ready", "deleted")
    assert [is_recorded(), is_recorded()] == [True, False]
    (course / "drain" / "data.txt").touch()
    assert is_recorded()
