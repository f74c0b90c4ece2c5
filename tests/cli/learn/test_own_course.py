"""A teacher's course in a terminal: its errors, its steps, and a student's progress while the teacher edits it."""

import json
import shutil
from pathlib import Path

import pytest

from kubesim.cli.learn.course import has_work_at, progress_in
from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.serve.courses.course import settings_for
from kubesim.serve.courses.step_files import checked_settings, is_edited, update_consent
from kubesim.serve.profiles.profile import Profile, Settings
from tests.serve.tiny_experiment import SCENARIO as EXPERIMENT

LESSON = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: NAME}
spec:
    title: >-
        Über
        NAME
    cluster: {nodes: 1}
    until: 1s
    steps: [{say: Hello.}]
"""


def write_course(*steps, directory="Class 8", head=""):
    lines = [f"{head}title: Mine", "about: Text.", "chapters:", "- title: One", "  minutes: 5", "  steps:"]
    Path(directory, "course.yaml").write_text("\n".join([*lines, *(f"  - {step}" for step in steps)]))


def write_step(name, text=LESSON):
    Path("Class 8", name).mkdir(parents=True)
    Path("Class 8", name, "scenario.yaml").write_text(
        text.replace("NAME", name.removeprefix("02-")), "utf-8-sig", newline="\r\n"
    )


def done_in(call, directory):
    outline = json.loads(call("course", directory, "-o", "json").out)
    return [step["name"] for step in outline["chapters"][0]["steps"] if step["done"]]


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    for name in ("first", "02-second", "third"):
        write_step(name)
    write_step("count", EXPERIMENT)
    write_course("lesson/first", "lesson/second", "lesson/third", "lesson/drain")


def test_the_outline_mixes_own_and_built_in_steps(call):
    shown = call("course", "Class 8/course.yaml").out
    assert "lesson/second          Über second" in shown
    assert "lesson/drain" in shown
    assert "`kubesim course start './Class 8'`" in shown


def test_a_subdirectory_takes_precedence_over_a_built_in_step():
    assert Catalog(Path("Class 8")).file_of("lesson/drain") == LIBRARY.file_of("lesson/drain")
    write_step("drain")
    assert "lesson/drain" in Catalog(Path("Class 8")).own()


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("lesson/thrid", 'there is no thrid/scenario.yaml; did you mean "lesson/third"?'),
        ("exercise/drain", 'did you mean "lesson/drain"?'),
        ("./third/", 'did you mean "lesson/third"?'),
        ("lesson/../first", "is not a step"),
        ("lesson/count", "has spec.experiment, so its step is experiment/count"),
        ("lesson/first", "is listed twice"),
        ("{lesson: third}", "expected text"),
    ],
)
def test_a_wrong_step_is_reported_with_its_line(call, step, message):
    write_course("lesson/first", step)
    refused = call("course", "Class 8")
    assert refused.code == 2
    assert "course.yaml, line 8: " in refused.err
    assert message in refused.err


def test_progress_survives_when_steps_are_moved_and_removed(call):
    call("course", "start", "Class 8")
    call("course", "next")
    write_course("lesson/third", "lesson/first")
    assert "Your last step is no longer part of class-8" in call("course").out
    assert "Über third" in call("course", "next").out
    Path("Class 8/02-second").rename("Class 8/07-second")
    write_course("lesson/second", "lesson/first", "lesson/third")
    assert done_in(call, "Class 8") == ["second", "first", "third"]


def test_progress_belongs_to_the_name_of_the_course(call):
    call("course", "start", "Class 8")
    shutil.move("Class 8", "other")
    assert "your course is no longer in" in call("course", "next").err
    assert call("course").code == 0
    assert done_in(call, "other") == []
    write_course("lesson/first", directory="other", head="name: class-8\n")
    assert done_in(call, "other") == ["first"]


def test_a_built_in_step_counts_only_for_the_course_in_which_it_was_taken(call):
    write_course("lesson/life-of-a-request")
    call("course", "start", "Class 8")
    courses = json.loads(call("course", "-o", "json").out)
    assert [each["name"] for each in courses if each["done"]] == ["class-8"]


def test_an_own_experiment_is_done_when_a_run_meets_its_goals(call):
    write_course("experiment/count")
    call("course", "start", "Class 8")
    refused = call("course", "next")
    assert refused.code == 1
    assert "`kubesim run './Class 8/count'`" in refused.out
    call("run", "./Class 8/count", "--set", "replicas=3")
    assert "You have completed all steps" in call("course", "next").out
    assert "You have completed all steps" in call("course").out


def test_an_experiment_that_is_already_done_sets_no_condition(call):
    write_course("experiment/count")
    assert "When all goals are met" in call("course", "start", "Class 8").out
    call("run", "./Class 8/count", "--set", "replicas=3")
    again = call("course", "start", "Class 8", "count")
    assert again.out.endswith("This step is done. `kubesim course next` continues.\n")


def test_a_built_in_name_gets_a_note_if_a_directory_has_that_name(call):
    shutil.copytree("Class 8/first", "drain")
    shutil.copytree("Class 8", "cka")
    assert "use ./drain" in call("run", "drain", "--set", "unknown=1").err
    assert "use ./cka" in call("course", "cka").err
    assert call("run", "./drain").err == ""
    assert call("course", "./cka").err == ""


def test_a_path_is_never_taken_for_a_built_in_name(call):
    shutil.copytree("Class 8/first", "drain")
    assert "steps.0: Hello." in call("narrate", "./drain", "--moments").out
    call("report", "./drain", "page.html")
    assert "Über first" in Path("page.html").read_text(encoding="utf-8")


def test_an_invalid_exercise_can_be_skipped(call):
    Path("Class 8/broken").mkdir()
    Path("Class 8/broken/exercise.yaml").write_text("spec: {}")
    write_course("lesson/first", "exercise/broken", "lesson/third")
    call("course", "start", "Class 8")
    assert call("course", "next").code == 2
    assert "Über third" in call("course", "next", "--skip").out


@pytest.fixture
def profile(call, tmp_path):
    """The profile of a student who is at the exercise `fix`. It has no process."""
    call("new", "exercise", "Class 8/fix")
    write_course("exercise/fix", head="name: mine\n")
    profile = Profile(tmp_path / "home", "exercise")
    profile.save(checked_settings(settings_for("exercise/fix", Settings(), Catalog(Path("Class 8")))))
    return profile


def test_a_cluster_finds_its_step_after_it_was_renumbered_and_its_course_was_moved(call, profile):
    Path("Class 8/fix").rename("Class 8/03-fix")
    assert call("exercise", "hint").code == 0
    shutil.move("Class 8", "other")
    update_consent(profile, Catalog(Path("other")))
    assert call("exercise", "hint").code == 0


def test_a_reset_uses_the_nodes_of_the_edited_exercise(call, profile, monkeypatch):
    started = []
    monkeypatch.setattr("kubesim.serve.profiles.daemon.reset_exercise_cluster", lambda _: True)
    monkeypatch.setattr("kubesim.cli.learn.exercise_cluster.begin", lambda _, exercise, *__: started.append(exercise))
    assert not is_edited(profile.settings())
    file = Path("Class 8/fix/exercise.yaml")
    file.write_bytes(file.read_bytes().replace(b"nodes: 2", b"nodes: 4"))
    call("exercise", "reset")
    assert [each.spec.cluster.nodes for each in started] == [4]


def test_a_student_returns_from_another_course_to_the_running_exercise(call, profile, monkeypatch):
    monkeypatch.setattr(Profile, "pid", lambda _: 0)
    assert "still running with your work" in call("course", "start", "Class 8").out
    assert "You are at exercise/fix in mine" in call("course").out
    monkeypatch.setattr("kubesim.cli.learn.course_pages.open_in_background", lambda *_: None)
    assert "still running with your work" in call("course", "start", "Class 8", "--dashboard").out


def test_an_exercise_that_failed_to_start_is_not_restored(profile):
    learned = progress_in(profile.home, "Class 8")
    assert has_work_at(profile, learned)
    profile.save(settings_for(learned.at, Settings(), learned.catalog))
    assert not has_work_at(profile, learned)
