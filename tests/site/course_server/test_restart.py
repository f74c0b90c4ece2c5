"""What the course server reads from the cache after a restart, and what it records again."""

import shutil
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from kubesim.lessons.course import Catalog
from kubesim.lessons.course.consent import EVERYTHING
from kubesim.scenario import ScenarioError
from kubesim.serve.disk_cache import cache_home
from kubesim.site.course_server import files, lesson_recordings
from kubesim.site.course_server.manual import LocalManual
from tests.cli.shared.test_trust import SCHEDULER
from tests.site.course_server.test_own_course import POD, add_python, edit
from tests.site.course_server.test_own_course import course as course

DETAILS = "details-one.json"
DRILL = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: any}
spec:
  title: A drill
  parameters: {file: pod.yaml}
  cluster: {nodes: 2}
  until: 3s
  steps:
    - kubectl: apply -f ${file}
      stops:
        - {see: created pod, figure: scheduler, title: A Pod, say: New., ask: {question: Where, decide: scheduler}}
  levels:
    - {title: One, about: Select a node., rounds: [{file: pod.yaml}]}
"""


class Visit(NamedTuple):
    content: bytes | None
    runs: int


class CountingPool(Executor):
    runs = 0

    def submit(self, function: Callable[..., Any], /, *arguments: Any) -> Future[Any]:
        self.runs += 1
        future: Future[Any] = Future()
        future.set_result(function(*arguments))
        return future


@pytest.fixture(autouse=True)
def _without_scripts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "page_files", lambda _: {})


def visit(course: Path, name: str = DETAILS, *granted: str) -> Visit:
    """Starts a server, and requests a file twice."""
    pool = CountingPool()
    with closing(files.PageFiles(pool, Catalog(course, granted))) as pages:
        content = pages.get(name)
        assert pages.get(name) == content
    return Visit(content, pool.runs)


def add_drill(course: Path, text: str) -> None:
    (course / "drill").mkdir()
    (course / "drill/scenario.yaml").write_text(text)
    (course / "drill/pod.yaml").write_text(POD)
    edit(course / "course.yaml", "lesson/two", "drill/drill")


@pytest.mark.parametrize("name", [DETAILS, "film-one.html", "home-round.json", "drill-drill.json"])
def test_a_file_is_created_once(course: Path, name: str) -> None:
    add_drill(course, DRILL)
    first = visit(course, name)
    assert (bool(first.content), first.runs) == (True, 1)
    assert visit(course, name) == (first.content, 0)


@pytest.mark.parametrize("name", ["film-desired-and-actual-state.html", "drill-api-server.1.json"])
def test_a_built_in_step_runs_once(course: Path, name: str) -> None:
    edit(course / "course.yaml", "lesson/two", "lesson/desired-and-actual-state, drill/api-server")
    first = visit(course, name)
    assert (bool(first.content), first.runs) == (True, 1)
    assert visit(course, name) == (first.content, 0)


def test_a_stored_lesson_keeps_its_warnings(course: Path) -> None:
    edit(course / "one/scenario.yaml", "{pod}", "{pdo}")
    visit(course)
    with closing(files.PageFiles(Executor(), Catalog(course))) as pages:
        assert "pdo" in pages.problems("lesson/one")["warnings"][0].message


@pytest.mark.parametrize(
    ("argument", "name"),
    [
        ("../pod.yaml", "pod.yaml"),
        ("manifests/a.yaml", "one/manifests/a.yaml"),
        ("manifests", "one/manifests/new.yaml"),
        ("../shared", "shared/new.yaml"),
        ("../pod.yaml", "one/data.txt"),
    ],
)
def test_an_edit_of_a_file_that_a_lesson_reads_is_recorded(course: Path, argument: str, name: str) -> None:
    for directory in (course / "one/manifests", course / "shared"):
        directory.mkdir()
        (directory / "a.yaml").write_text(POD)
    (course / "one/data.txt").touch()
    edit(course / "one/scenario.yaml", "../pod.yaml", argument)
    reads_data = "    - {kubectl: create configmap data --from-file=data.txt}\n"
    edit(course / "one/scenario.yaml", "  steps:\n", f"  steps:\n{reads_data}")
    assert [visit(course).runs, visit(course).runs] == [1, 0]
    (course / name).write_text(POD.replace("first", "edited"))
    assert b"edited" in visit(course).content


def test_an_edit_of_the_scenario_or_the_course_is_applied(course: Path) -> None:
    visit(course)
    edit(course / "one/scenario.yaml", "title: A Pod", "title: Edited")
    assert b"Edited" in visit(course).content
    edit(course / "course.yaml", "lesson/one, ", "")
    assert visit(course) == (None, 0)


def test_an_edit_of_another_step_or_a_swap_file_keeps_the_recording(course: Path) -> None:
    visit(course)
    edit(course / "two/scenario.yaml", "title: A Pod", "title: Edited")
    (course / "one/.scenario.yaml.swp").touch()
    assert visit(course).runs == 0


def test_a_lesson_is_recorded_again_for_another_template(course: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    visit(course)
    monkeypatch.setattr("kubesim.web.report.text_of", lambda _: "another template")
    assert visit(course, "film-one.html").content == b"another template"


def test_a_drill_is_not_stored_if_only_a_round_names_a_shared_file(course: Path) -> None:
    add_drill(course, DRILL.replace("[{file: pod.yaml}]", "[{file: ../pod.yaml}]"))
    assert [visit(course, "drill-drill.json").runs for _ in range(2)] == [1, 1]


def test_a_lesson_is_not_stored_if_it_is_edited_before_its_run(course: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    record = lesson_recordings.record
    with monkeypatch.context() as patch:
        patch.setattr(
            lesson_recordings, "record", lambda *given: edit(course / "pod.yaml", "first", "edited") or record(*given)
        )
        assert b"edited" in visit(course).content
    (course / "pod.yaml").write_text(POD)
    assert b"edited" not in visit(course).content


def read_outside(step: Path) -> None:
    shutil.copy(step.parent / "pod.yaml", step.parent.parent)
    edit(step / "scenario.yaml", "../pod.yaml", "../../pod.yaml")


@pytest.mark.parametrize("change", [add_python, read_outside])
def test_a_lesson_that_needs_consent_is_never_stored(course: Path, change: Callable[[Path], None]) -> None:
    change(course / "one")
    assert [visit(course, DETAILS, EVERYTHING).runs for _ in range(2)] == [1, 1]
    with pytest.raises(ScenarioError, match="not allowed"):
        visit(course)


def test_a_stored_lesson_needs_consent_after_its_file_has_become_a_link(course: Path) -> None:
    visit(course)
    (course / "pod.yaml").symlink_to((course / "pod.yaml").rename(course.parent / "pod.yaml"))
    with pytest.raises(ScenarioError, match="not allowed"):
        visit(course)


def test_a_damaged_or_unwritable_cache_gives_the_same_file(course: Path) -> None:
    first = visit(course)
    for path in cache_home().glob("results/*"):
        path.write_bytes(path.read_bytes()[:-9])
    assert visit(course) == first
    shutil.rmtree(cache_home())
    cache_home().touch()
    assert visit(course) == first


def add_command(course: Path, command: str) -> None:
    edit(course / "one/scenario.yaml", "  steps:\n", f"  steps:\n    - kubectl: {command}\n")


@pytest.mark.parametrize(
    ("command", "name"), [("create configmap data --from-file=data", "pod.swp"), ("apply -f data/pod~", "pod~")]
)
def test_an_edit_of_a_backup_file_is_recorded_if_the_lesson_reads_it(course: Path, command: str, name: str) -> None:
    (course / "one/data").mkdir()
    (course / "one/data" / name).write_text(POD.replace("first", "second"))
    add_command(course, command)
    assert [visit(course).runs, visit(course).runs] == [1, 0]
    edit(course / "one/data" / name, "second", "edited")
    assert b"edited" in visit(course).content


def test_a_lesson_is_recorded_again_after_a_link_points_to_another_directory(course: Path) -> None:
    for name in ("second", "edited"):
        (course / "one" / name).mkdir()
        (course / "one" / name / "pod.yaml").write_text(POD.replace("first", name))
        (course / "one" / name / "kustomization.yaml").write_text("resources: [pod.yaml]")
    link = course / "one/current"
    link.symlink_to("second")
    add_command(course, "apply -k current")
    assert [visit(course).runs, visit(course).runs] == [1, 0]
    link.unlink()
    link.symlink_to("edited")
    assert b"edited" in visit(course).content


def test_a_lesson_is_not_stored_if_it_may_run_an_installed_plugin(
    course: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (course / "one/scheduler.yaml").write_text(SCHEDULER.replace("mine.py:Mine", "NodeName"))
    edit(course / "one/scenario.yaml", "nodes: 1", "nodes: 1, schedulerConfig: scheduler.yaml")
    assert [visit(course).runs, visit(course).runs] == [1, 0]
    shutil.rmtree(cache_home())
    monkeypatch.setattr("importlib.metadata.entry_points", lambda group: [group])
    assert [visit(course).runs, visit(course).runs] == [1, 1]


def test_the_search_index_follows_the_order_of_the_steps(course: Path) -> None:
    steps = {"lesson/one": course / "one/scenario.yaml", "lesson/two": course / "two/scenario.yaml"}
    manual = LocalManual()
    assert manual.get("search.json", steps) != manual.get("search.json", dict(reversed(steps.items())))
