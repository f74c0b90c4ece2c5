"""The steps of a course share a manifest, also in a link."""

import shutil
from pathlib import Path

import pytest

from kubesim.grading.journal_replay import OTHER_FILES, decode_journal, replay
from kubesim.lessons.course.shared_files import shared_files
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import files_id, files_of, pack_directory, pack_step, unpack
from tests.site.browser.own_course import edit, write_course
from tests.site.browser.test_replay import Visit
from tests.stored import STORED

POD = "{kind: Pod, apiVersion: v1, metadata: {name: shared}, spec: {containers: [{name: web, image: nginx}]}}\n"


@pytest.fixture
def course(tmp_path: Path) -> Path:
    course = write_course(tmp_path / "class")
    (course / "manifests").mkdir()
    for name in ("app.yaml", "unused.yaml", ".hidden.yaml", "manifests/a.yaml", "../private.yaml"):
        (course / name).write_text(f"---\n{POD}")
    return course


def applying(course: Path, path: str) -> Path:
    file = course / "drain/scenario.yaml"
    edit(file, "create deployment ours --image=nginx", f"apply -f {path}")
    return file


@pytest.mark.parametrize(("path", "name"), [("../app.yaml", "app.yaml"), ("../manifests", "manifests/a.yaml")])
def test_a_link_has_only_the_files_that_its_step_applies(course: Path, visit: Visit, path: str, name: str) -> None:
    file = applying(course, path)
    link = pack_step(file)
    assert link == pack_directory(file.parent)
    assert sorted(files_of(link)) == sorted(["drain/lesson.md", "drain/scenario.yaml", name])
    assert "name: shared" in visit(shared=link).type(f"cat {name}")


@pytest.mark.parametrize("path", ["../.hidden.yaml", "../../private.yaml"])
def test_a_hidden_file_and_one_outside_the_course_are_refused(course: Path, tmp_path: Path, path: str) -> None:
    link = pack_step(applying(course, path))
    assert len(files_of(link)) == 2
    with pytest.raises(OpeningError, match="outside its directory"):
        unpack(link, tmp_path / "place")


def test_without_a_course_nothing_above_the_directory_is_published(course: Path) -> None:
    (course / "course.yaml").unlink()
    assert "app.yaml" not in files_of(pack_step(applying(course, "../app.yaml")))


def test_a_parameter_can_select_the_shared_file(course: Path) -> None:
    file = applying(course, "${app}")
    edit(
        file,
        "  until:",
        "  parameters: {app: {title: App, values: [../app.yaml, ../unused.yaml], default: ../app.yaml}}\n  until:",
    )
    assert list(shared_files(file)) == ["app.yaml", "unused.yaml"]


@pytest.mark.parametrize(
    ("separator", "path"),
    [
        ("+", "../${size}+${safe}.yaml"),
        (" ", "'../${size} ${safe}.yaml'"),
        (" ", r"../${size}\ ${safe}.yaml"),
        (" ", "'../${size}\n          ${safe}.yaml'"),  # YAML folds the line break into a space.
    ],
)
def test_several_parameters_of_any_type_can_select_the_shared_file_together(
    course: Path, separator: str, path: str
) -> None:
    names = [f"{size}{separator}{safe}.yaml" for size in (1, 2) for safe in ("false", "true")]
    for name in names:
        (course / name).write_text(f"---\n{POD}")
    file = applying(course, path)
    size = "size: {title: Size, values: [1, 2], default: 1}"
    safe = "safe: {title: Safe, values: [true, false], default: true}"
    edit(file, "  until:", f"  parameters:\n    {size}\n    {safe}\n  until:")
    assert list(shared_files(file)) == names


def test_a_level_of_a_drill_can_select_the_shared_file(course: Path) -> None:
    file = shutil.copytree(STORED / "0.5.0/class-9/free-cpu", course / "free-cpu") / "scenario.yaml"
    for request in (1, 2):
        shutil.copy(file.with_name("new.yaml"), course / f"new-{request}.yaml")
    edit(file, "-f new.yaml", "-f ../new-${request}.yaml")
    assert list(shared_files(file)) == ["new-1.yaml", "new-2.yaml"]


def test_the_quotes_of_yaml_do_not_combine_the_parameters_of_a_command(
    course: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = applying(course, "../app.yaml")
    edit(file, "apply -f ../app.yaml", '"apply -f ../app.yaml --timeout=${a}s --request-timeout=${b}s"')
    parameters = "".join(f"    {name}: {{title: Seconds, values: [1, 2, 3], default: 1}}\n" for name in "ab")
    edit(file, "  until:", f"  parameters:\n{parameters}  until:")
    tried = []
    monkeypatch.setattr("kubesim.lessons.course.shared_files.load_scenario", lambda _, each, **__: tried.append(each))
    assert list(shared_files(file)) == ["app.yaml"]
    assert sorted(tried) == [(f"{name}={value}",) for name in "ab" for value in (1, 2, 3)]


def test_grading_notices_an_edit_of_the_shared_file_but_not_a_renamed_step(course: Path, visit: Visit) -> None:
    file = course / "01-wrong-port/exercise.yaml"
    edit(file, "  steps:\n", "  steps:\n    - kubectl: apply -f ../app.yaml\n")
    link = pack_step(file)
    download = visit("exercise/wrong-port", course="class", shared=link).ask("journal")
    journal = decode_journal(download.encode(), "")
    file = file.parent.rename(course / "02-wrong-port") / file.name
    assert files_id(pack_step(file)) == files_id(link)
    assert replay(journal, file).notes() == []
    edit(course / "app.yaml", "shared", "other")
    assert OTHER_FILES in replay(journal, file).notes()
