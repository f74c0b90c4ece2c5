"""The pages of a teacher's course: edits, errors and consent, without a browser or a running cluster."""

import json
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from urllib.error import HTTPError
from urllib.parse import urljoin
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

import click
import pytest

from kubesim.api.errors import BadRequestError
from kubesim.cli.shared import trust
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.scenario import ScenarioError
from kubesim.serve.courses.course import go_to_step
from kubesim.serve.courses.step_files import checked_settings, current_version
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.site.builder.experiments import version_of
from kubesim.site.course_server import experiment_recordings
from kubesim.site.course_server.cluster import ClusterRequest, CourseCluster, WorkInProgressError
from kubesim.site.course_server.files import PageFiles
from tests.cli.shared.test_trust import PLUGIN, SCHEDULER
from tests.serve.tiny_experiment import SCENARIO as EXPERIMENT

COURSE = """\
title: Class
about: Pods.
chapters:
  - {title: One, minutes: 5, steps: [lesson/one, lesson/two, experiment/tiny, practice/pod]}
"""
LESSON = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: any}
spec:
  title: A Pod
  cluster: {nodes: 1}
  until: 5s
  steps:
    - at: 0s
      kubectl: apply -f ../pod.yaml
      stops:
        - {see: pod_ready pod, title: Ready, say: "Pod {pod} is ready."}
"""
EXERCISE = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: any}
spec:
  title: An answer
  question: Write the Pod's name to answer.txt.
  until: 5s
  steps: [{kubectl: apply -f applied.yaml}]
  gives: {given.txt: text, applied.yaml: text}
  expect: [{say: The name, file: {path: answer.txt, contains: [first]}}]
  hints: [List the Pods.]
  solution: get pods
  because: It is the only Pod.
"""
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: first}\nspec: {containers: [{name: a, image: nginx}]}\n"
NO_PROBLEMS = {"errors": [], "warnings": [], "isCourseValid": True}


def edit(path: Path, old: str, new: str) -> None:
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def add_python(step: Path) -> None:
    (step / "scheduler.yaml").write_text(SCHEDULER)
    (step / "mine.py").write_text(PLUGIN)
    edit(step / "scenario.yaml", "nodes: 1", "nodes: 1, schedulerConfig: scheduler.yaml")


def add_filter(step: Path, statement: str) -> None:
    add_python(step)
    plugin = PLUGIN.replace("Plugin", "FilterPlugin").replace('print("I run")', "")
    (step / "mine.py").write_text(f"{plugin}    def filter(self, *_): {statement}\n")


@pytest.fixture
def course(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    directory = tmp_path / "class"
    for name, text in {"one": LESSON, "two": LESSON, "tiny": EXPERIMENT}.items():
        (directory / name).mkdir(parents=True)
        (directory / name / "scenario.yaml").write_text(text)
    (directory / "course.yaml").write_text(COURSE)
    (directory / "pod.yaml").write_text(POD)
    return directory


@pytest.fixture
def pages(course: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[PageFiles]:
    monkeypatch.setattr("kubesim.site.course_server.files.page_files", lambda _: {})  # The scripts are slow to build.
    with ThreadPoolExecutor(1) as pool, closing(PageFiles(pool, Catalog(course))) as files:
        yield files


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> CourseCluster:
    """Each of its clusters is stopped at once."""
    profile = Profile(tmp_path / "home", "exercise")

    def start(settings: Settings) -> None:
        profile.save_exercise(settings)
        profile.save(checked_settings(settings))
        profile.state_file.touch()

    monkeypatch.setattr(CourseCluster, "_log_in", lambda _: None)
    return CourseCluster(profile, start, lambda _: None, tmp_path)


def test_a_lesson_is_recorded_again_only_after_an_edit_of_its_files(course: Path, pages: PageFiles) -> None:
    before = pages.get("details-one.json")
    edit(course / "two/scenario.yaml", "until", "untl")
    (course / "one/.scenario.yaml.swp").touch()
    assert pages.problems("lesson/one") == NO_PROBLEMS
    assert pages.get("details-one.json") is before
    edit(course / "pod.yaml", "first", "renamed")
    assert pages.problems("lesson/one") == NO_PROBLEMS
    assert b"renamed" in pages.get("details-one.json")


def test_an_error_names_the_file_and_line_to_edit(course: Path, pages: PageFiles) -> None:
    edit(course / "pod.yaml", "kind: Pod", "kind: Pod: a")
    (error,) = pages.problems("lesson/one")["errors"]
    assert (error.file, error.line, error.excerpt[1]) == ("pod.yaml", 2, (2, "kind: Pod: a"))


@pytest.mark.parametrize("name", [".scenario.yaml.swp", ".scenario.yaml.kate-swp", "#scenario.yaml#"])
def test_a_swap_file_keeps_the_outcomes_of_an_experiment(course: Path, name: str) -> None:
    before = version_of(course / "tiny/scenario.yaml")
    (course / "tiny" / name).touch()
    assert version_of(course / "tiny/scenario.yaml") == before


def test_an_answer_in_the_directory_of_its_exercise_is_not_an_edit(course: Path) -> None:
    (course / "pod").mkdir()
    (course / "pod/exercise.yaml").write_text(EXERCISE)
    (course / "pod/applied.yaml").write_text(POD)
    before = current_version(Catalog(course), "practice/pod")
    for name in ("given.txt", "answer.txt"):
        (course / "pod" / name).write_text("mine")
    assert current_version(Catalog(course), "practice/pod") == before
    edit(course / "pod/applied.yaml", "first", "second")
    assert current_version(Catalog(course), "practice/pod") != before


def test_an_experiment_may_share_a_manifest_but_not_through_a_symbolic_link(course: Path, pages: PageFiles) -> None:
    edit(course / "tiny/scenario.yaml", "create deployment web --image=nginx --replicas=", "apply -f ../pod.yaml -n n")
    assert not pages.problems("experiment/tiny")["errors"]
    (course / "tiny/pod.yaml").symlink_to("../pod.yaml")
    edit(course / "tiny/scenario.yaml", "../pod.yaml", "./pod.yaml")
    (error,) = pages.problems("experiment/tiny")["errors"]
    assert "copy" in error.message
    assert "./pod.yaml" in dict(error.excerpt)[error.line]


def test_the_least_recently_watched_run_is_dropped(pages: PageFiles, monkeypatch: pytest.MonkeyPatch) -> None:
    recorded = []
    monkeypatch.setattr(experiment_recordings, "RECORDINGS_KEPT", 2)
    monkeypatch.setattr(experiment_recordings, "record_run", lambda _, settings, **__: recorded.extend(settings))
    for replicas in (1, 2, 1, 3, 1, 2):
        pages.get(f"runs/tiny/replicas={replicas}.json")
    assert recorded == ["replicas=1", "replicas=2", "replicas=3", "replicas=2"]


def test_a_command_warns_once_about_a_file_outside_the_course(course: Path, monkeypatch, capsys) -> None:
    (course.parent / "outside.md").touch()
    (course / "one/lesson.md").symlink_to(course.parent / "outside.md")
    monkeypatch.chdir(course)
    with click.Context(click.Command("start")):
        trust.with_course_consent(Catalog(course))
        trust.load_with_consent("./one")
    assert capsys.readouterr().err.count("reads files outside") == 1


def with_allowed_scripts(catalog: Catalog) -> Catalog:
    command = click.command()(allow_scripts_option(lambda: None))
    with command.make_context("open", ["--allow-scripts"]):
        return trust.with_course_consent(catalog)


def test_a_plugin_that_exits_is_an_error_of_its_lesson(course: Path, pages: PageFiles) -> None:
    add_filter(course / "one", "raise SystemExit(3)")
    pages.catalog = with_allowed_scripts(pages.catalog)
    assert "SystemExit: 3" in pages.problems("lesson/one")["errors"][0].message


def test_the_server_stops_while_a_lesson_is_being_recorded(course: Path) -> None:
    add_filter(course / "one", "import time; print('running', flush=True); time.sleep(600)")
    command = (sys.executable, "-m", "kubesim.cli.main", "course", "open", "--url", "--allow-scripts", str(course))
    browser = build_opener(ProxyHandler({}), HTTPCookieProcessor())
    with ThreadPoolExecutor(1) as pool, subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            address = server.stdout.readline()
            browser.open(address).close()
            request = pool.submit(browser.open, urljoin(address, "/problems?step=lesson/one"))
            assert server.stdout.readline() == "running\n"
            server.send_signal(signal.SIGINT)
            assert server.wait(30) == 130
        finally:
            server.kill()
    if isinstance(response := request.exception(), HTTPError):
        response.close()


def test_a_misspelled_experiment_is_an_error_of_its_step_only(course: Path, pages: PageFiles) -> None:
    edit(course / "tiny/scenario.yaml", "experiment:", "experimnt:")
    assert pages.problems("practice/pod") == NO_PROBLEMS
    assert pages.problems("experiment/tiny")["errors"][0].file == "tiny/scenario.yaml"


def test_an_unknown_placeholder_is_a_warning_with_its_line(course: Path, pages: PageFiles) -> None:
    edit(course / "one/scenario.yaml", "{pod}", "{pdo}")
    (warning,) = pages.problems("lesson/one")["warnings"]
    assert (warning.file, warning.line, "pdo" in warning.message) == ("one/scenario.yaml", 12, True)


def test_a_new_step_is_an_error_until_its_directory_exists(course: Path, pages: PageFiles) -> None:
    edit(course / "course.yaml", "lesson/two", "lesson/three")
    (error,) = pages.problems("")["errors"]
    assert (error.file, error.line) == ("course.yaml", 4)
    shutil.copytree(course / "two", course / "three")
    assert pages.problems("") == NO_PROBLEMS
    assert b"lesson/three" in pages.get("library.json")


def test_python_that_is_added_later_never_runs(course: Path, pages: PageFiles, cluster: CourseCluster, capsys) -> None:
    cluster.open(ClusterRequest("lesson/one"), pages.catalog)
    add_python(course / "one")
    add_python(course / "tiny")
    assert "not allowed" in pages.problems("lesson/one")["errors"][0].message
    for name in ("film-one.html", "experiment-tiny.json", "outcome-tiny.0.json", "runs/tiny/replicas=2.json"):
        with pytest.raises(ScenarioError, match="not allowed"):
            pages.get(name)
    with pytest.raises(ScenarioError, match="not allowed"):
        cluster.open(ClusterRequest("lesson/one", replace=True), pages.catalog)
    with pytest.raises(BadRequestError, match="not allowed"):
        go_to_step(cluster.profile, {"step": "lesson/one"})
    with pytest.raises(ServiceError, match="not allowed"):
        checked_settings(cluster.profile.settings())
    assert "I run" not in capsys.readouterr().out


def test_each_combination_needs_consent(course: Path, pages: PageFiles, cluster: CourseCluster) -> None:
    (course / "tiny/pod.yaml").write_text(POD)
    (course.parent / "pod.yaml").write_text(POD)
    edit(course / "tiny/scenario.yaml", "[1, 2, 3], default: 1", "[pod.yaml, ../../pod.yaml], default: pod.yaml")
    edit(course / "tiny/scenario.yaml", "create deployment web --image=nginx --replicas=", "apply -f ")
    assert json.loads(pages.get("outcome-tiny.0.json"))["results"][0]["value"] == 1
    for name in ("outcome-tiny.1.json", "runs/tiny/replicas=../../pod.yaml.json"):
        with pytest.raises(ScenarioError, match="outside"):
            pages.get(name)
    with pytest.raises(ScenarioError, match="outside"):
        cluster.open(ClusterRequest("experiment/tiny", settings=("replicas=../../pod.yaml",)), pages.catalog)


@pytest.mark.parametrize("name", ["one", "one/scenario.yaml", "one/lesson.md", "pod.yaml"])
def test_a_link_that_leaves_the_course_needs_consent(course: Path, name: str) -> None:
    (course / "one/lesson.md").touch()
    (course / name).symlink_to((course / name).rename(course.parent / "moved"))
    with pytest.raises(ScenarioError, match="--untrusted forbids"):
        trust.with_course_consent(Catalog(course), refuses=True)
    with pytest.raises(ScenarioError, match="--untrusted forbids"):
        trust.load_with_consent(str(course / "one"), refuses=True)
    with pytest.raises(ScenarioError, match="not allowed"):
        current_version(Catalog(course), "lesson/one")


def test_one_answer_covers_the_course_and_the_option_only_what_it_names(course: Path, monkeypatch) -> None:
    add_python(course / "one")
    allowed = with_allowed_scripts(Catalog(course))
    add_python(course / "two")
    assert current_version(allowed, "lesson/one")
    with pytest.raises(ScenarioError, match="not allowed"):
        current_version(allowed, "lesson/two")
    questions = []
    monkeypatch.setattr(trust, "has_terminal", lambda: True)
    monkeypatch.setattr("click.confirm", lambda text, **_: questions.append(text.splitlines()[-1]) or True)
    assert current_version(trust.with_course_consent(Catalog(course)), "lesson/two")
    trust.load_with_consent(str(course / "two"))
    assert questions == [f"Do you trust {course}?"]


def test_the_same_step_in_the_library_is_another_cluster(course: Path, cluster: CourseCluster) -> None:
    cluster.open(ClusterRequest("practice/pod"), Catalog(course))
    identifier = cluster.identifier()
    with pytest.raises(WorkInProgressError, match="in the course class"):
        cluster.open(ClusterRequest("practice/pod"), LIBRARY)
    cluster.open(ClusterRequest("practice/pod", replace=True), LIBRARY)
    assert cluster.identifier() != identifier


def test_the_cluster_of_an_edited_or_removed_step_is_not_replaced_unasked(course: Path, cluster: CourseCluster) -> None:
    cluster.open(ClusterRequest("lesson/one"), Catalog(course))
    (course / "one/lesson.md").write_text("New notes.")
    with pytest.raises(WorkInProgressError, match="was edited"):
        cluster.open(ClusterRequest("lesson/one"), Catalog(course))
    cluster.open(ClusterRequest("lesson/one", keep=True), Catalog(course))
    cluster.open(ClusterRequest("lesson/one"), Catalog(course))
    shutil.rmtree(course / "one")
    edit(course / "course.yaml", "lesson/one, ", "")
    with pytest.raises(WorkInProgressError, match="still exists"):
        cluster.open(ClusterRequest("lesson/two"), Catalog(course))
    with pytest.raises(ServiceError, match="no longer exists; restore it"):
        checked_settings(cluster.profile.settings())


@pytest.mark.parametrize("step", ["practice/pod", "lesson/one"])
def test_a_moved_course_keeps_its_cluster(course: Path, cluster: CourseCluster, step: str) -> None:
    cluster.open(ClusterRequest(step), Catalog(course))
    (course.parent / "term").mkdir()
    moved = Catalog(course.rename(course.parent / "term" / course.name))
    cluster.open(ClusterRequest(step), moved)
    assert cluster.has_page_in(moved)


def test_a_failed_expectation_is_a_warning(course: Path, pages: PageFiles) -> None:
    edit(course / "one/scenario.yaml", "  steps:", "  expect: [{never: {get: pod/first}}]\n  steps:")
    (warning,) = pages.problems("lesson/one")["warnings"]
    assert "an expectation fails" in warning.message
