"""What the site of a teacher's course publishes, and where, as far as that needs no Node.js."""

import json
import mimetypes
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.cli.teach.site import choose_directories, print_phase
from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.serve.pinned_packages import SiteError
from kubesim.site.browser.links import files_of
from kubesim.site.builder.experiments import combinations_of, compute_outcome
from kubesim.site.builder.files import SiteHandler, check_destination, step_files
from kubesim.site.builder.pages import index_page
from kubesim.site.builder.steps import publish_step, published_steps
from tests.site.browser.own_course import edit, write_course

OLD_INDEX = "kubesim-0123456789ab"
PNG = b"\x89PNG"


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
    answers = ("answers.md", "Answers.md", "answers.md~", "#answers.md#", "answers.md.bak")
    for name in (".env", "exercise.yaml", "ana.tab (1).json", "ana.tab-1.json", "answers copy.md", *answers):
        (course / "drain" / name).write_text("secret")
    steps = published_steps(Catalog(course), tmp_path / "copy", pytest.fail)
    assert [step.name for step in steps if step.packed] == ["drain", "small-experiment", "wrong-port"]
    assert list(files_of(steps[0].packed)) == ["drain/lesson.md", "drain/scenario.yaml"]


def test_a_binary_file_is_left_out_with_a_warning(course: Path, tmp_path: Path) -> None:
    file = course / "01-wrong-port" / "exercise.yaml"
    file.with_name("logo.png").write_bytes(PNG)
    warnings: list[str] = []
    step = publish_step("exercise/wrong-port", file, tmp_path / "copy", warnings.append)
    assert list(files_of(step.packed)) == ["01-wrong-port/exercise.yaml", "01-wrong-port/start.yaml"]
    assert warnings == [f"{file.parent}/logo.png: this file is not published, because it is not UTF-8 text"]
    shared = CliRunner().invoke(kubesim, ["share", str(file)])
    assert shared.stdout.endswith(f"#shared={step.packed}\n")
    assert warnings[0] in shared.stderr


def test_an_exercise_that_needs_a_binary_file_is_not_published(course: Path) -> None:
    file = course / "01-wrong-port" / "exercise.yaml"
    file.with_name("logo.png").write_bytes(PNG)
    edit(file, "apply -f start.yaml", "create configmap images --from-file=logo.png")
    for command in (["site", str(course)], ["share", str(file)]):
        result = CliRunner().invoke(kubesim, command)
        assert result.exit_code
        assert "exercise.yaml, line 8" in result.stderr


def test_the_built_in_site_does_not_replace_that_of_a_course(course: Path, tmp_path: Path) -> None:
    (tmp_path / "index.html").write_bytes(index_page(OLD_INDEX))
    check_destination(tmp_path, LIBRARY)
    (tmp_path / "index.html").write_bytes(index_page(OLD_INDEX, catalog=Catalog(course)))
    check_destination(tmp_path, Catalog(course))
    with pytest.raises(SiteError, match='the course "class"; add --course DIRECTORY'):
        check_destination(tmp_path, LIBRARY)


def test_all_invalid_steps_are_reported_and_the_previous_site_stays(course: Path, tmp_path: Path) -> None:
    (course / "public").mkdir()
    (course / "public" / "index.html").write_text(OLD_INDEX)
    edit(course / "drain" / "scenario.yaml", "until:", "untill:")
    edit(course / "01-wrong-port" / "exercise.yaml", "start.yaml", "../../web.yaml")
    (course / "small-experiment" / "plugin.py").touch()
    (course / "pod").symlink_to((course / "pod").rename(tmp_path / "pod"))
    result = CliRunner().invoke(kubesim, ["site", str(course)])
    assert result.exit_code
    assert f"{course}/drain/scenario.yaml, line 7" in result.stderr
    assert f"{course}/01-wrong-port/exercise.yaml, line 8: it reads ../../web.yaml" in result.stderr
    assert "it contains Python code (small-experiment/plugin.py)" in result.stderr
    assert f"{course}/pod points outside the course" in result.stderr
    assert [path.read_text() for path in (course / "public").iterdir()] == [OLD_INDEX]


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


def test_each_phase_is_printed_once_without_a_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    printed: set[str] = set()
    for text in ("fetching {}", "recording the lessons: {} of 2", "running drain-{}: 0 of 4 combinations"):
        print_phase(printed, text.format(1))
        print_phase(printed, text.format(2))
    assert capsys.readouterr() == ("", "fetching packages …\nrecording the lessons …\nrunning the experiments …\n")


@pytest.mark.parametrize("name", [".env", "../outside.env"])
def test_an_exercise_that_reads_an_omitted_file_is_not_published(course: Path, tmp_path: Path, name: str) -> None:
    file = course / "01-wrong-port" / "exercise.yaml"
    (file.parent / name).write_text("A=1")
    edit(file, "apply -f start.yaml", f"create configmap settings --from-env-file={name}")
    with pytest.raises(SiteError, match=name):
        publish_step("exercise/wrong-port", file, tmp_path / "copy", pytest.fail)
    assert CliRunner().invoke(kubesim, ["share", str(file)]).exit_code == 2


def test_a_failed_step_is_an_error_of_its_file(course: Path) -> None:
    step = "    - {packet: {from: node-1, to: never, answered: 1}}\n"
    for name in ("drain", "small-experiment"):
        edit(course / name / "scenario.yaml", "  steps:\n", f"  steps:\n{step}")
    *_, combination = combinations_of(load_scenario(course / "small-experiment" / "scenario.yaml")).values()
    with pytest.raises(ScenarioError, match="never"):
        compute_outcome(combination)
    assert "never" in CliRunner().invoke(kubesim, ["share", str(course / "drain")]).stderr


def test_sharing_a_lesson_warns_about_an_omitted_stop(course: Path) -> None:
    file = course / "drain" / "scenario.yaml"
    step = "    - {at: 0s, kubectl: get pods, stops: [{see: deleted pod/never, title: Never, say: Never.}]}\n"
    edit(file, "  steps:\n", f"  steps:\n{step}")
    shared = CliRunner().invoke(kubesim, ["share", str(file)])
    assert shared.exit_code == 0, shared.output
    assert f"Warning: {file}, line " in shared.stderr


def test_scripts_are_served_as_javascript_whatever_the_system_says(monkeypatch: pytest.MonkeyPatch) -> None:
    mimetypes.init()
    monkeypatch.setitem(mimetypes.types_map, ".js", "text/plain")
    assert SiteHandler.guess_type(SiteHandler, "tab.js") == "text/javascript"
