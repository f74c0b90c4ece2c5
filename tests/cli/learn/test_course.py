"""`kubesim course` and the grouped lists, without a served cluster. tests/e2e runs the courses."""

import json
import re
import shutil
import socket
from contextlib import nullcontext
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock

import pytest

from kubesim.cli.teach.grade import exercises_named, path_of
from kubesim.lessons.course import (
    LEVELS,
    Catalog,
    CourseProgress,
    courses,
    file_of,
    files,
    matches_search,
    overview,
    read_course,
    title_in,
    topics,
)
from kubesim.lessons.exercise.task import Step, Task
from kubesim.scenario.library import experiments
from kubesim.serve.courses.hints import give_hint, hints_given
from kubesim.serve.courses.profile_flag import default_profiles, with_profile_flag
from kubesim.serve.courses.progress import load_progress, save_position
from kubesim.serve.courses.task_run import TaskRun
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.serve.profiles.results import Result, save_result
from kubesim.serve.shell_commands import PAGE_COMMANDS
from tests.cli.conftest import Call
from tests.serve.tiny_experiment import tiny as tiny
from tools import default_profiles as generator

STORED_PROGRESS = Path(__file__).parent.parent.parent / "golden" / "stored" / "0.3.0" / "course-progress"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    return tmp_path


def test_courses_and_topics_name_only_existing_steps() -> None:
    """A step has one topic and appears once in a course, and the first class fits into three hours."""
    placed = [step for topic in topics() for step, level in topic.levels.items() if level in LEVELS]
    assert len(placed) == len(set(placed) & set(files()))
    for steps in (read_course(name).steps for name in courses()):
        assert len(steps) == len(set(steps) & set(placed))
    minutes = {course["name"]: course["minutes"] for course in overview(CourseProgress())["courses"]}
    assert (list(minutes), minutes["first-class"]) == (["first-class", "ckad", "cka", "control-plane"], 180)
    assert minutes["control-plane"] == 335


def test_the_manual_has_the_chapters_and_minutes_of_inside_the_control_plane() -> None:
    manual = (Path(__file__).parents[3] / "docs" / "course.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| \d+\. (.+?) \| (\d+) \|(.*)$", manual, re.MULTILINE)
    course = read_course("control-plane")
    assert len(rows) == len(course.chapters)
    for (title, minutes, rest), chapter in zip(rows, course.chapters, strict=True):
        assert (title, int(minutes)) == (chapter.title, chapter.minutes)
        tasks = [step for step in chapter.steps if not step.startswith(("lesson/", "practice/"))]
        assert re.findall("`(.+?)`", rest) == tasks


def test_a_student_continues_at_the_next_unfinished_step() -> None:
    learned = CourseProgress().after("practice/image").going("first-class")
    assert (learned.at, learned.next_step()) == ("practice/pod", "practice/manifests")
    assert learned.going(step="2").at == learned.going(step="deployment").at == "practice/deployment"
    assert learned.going(step="lesson/quota").next_step() == "practice/pod"
    assert learned.going(step="find-the-bug").next_step() == ""


def test_progress_stored_by_5b634c66_names_the_same_steps_and_skips_none(call: Call, home: Path) -> None:
    """Compose was the second step of the first class in that release."""
    (home / "course.txt").write_text("practice/compose\nfirst-class\n")
    (home / "done.txt").write_text("practice/image\npractice/compose\n")
    assert "You are at practice/compose in first-class" in call("course").out
    assert json.loads(call("course", "-o", "json").out)[0]["done"] == 2
    assert load_progress(home).next_step() == "practice/pod"
    assert load_progress(home).after("practice/service").next_step() == "lesson/crash-loop"


def test_progress_and_chapter_numbers_of_0_3_0_keep_their_meaning(call: Call, home: Path) -> None:
    """In that release, each of these chapters had a lesson and a practice, and there were no experiments."""
    chapters = {
        "lesson/desired-and-actual-state": "practice/change-the-spec",
        "lesson/life-of-a-request": "practice/request-stages",
        "lesson/informer-cache": "practice/watch-events",
        "lesson/rolling-update": "practice/one-reconcile",
        "lesson/choosing-a-node": "practice/filter-and-score",
        "lesson/node-failure": "practice/heartbeats",
        "lesson/path-of-a-packet": "practice/service-rules",
        "lesson/etcd-leader-dies": "practice/quorum",
    }
    shutil.copytree(STORED_PROGRESS, home, dirs_exist_ok=True)
    outline = call("course", "control-plane").out
    assert (outline.count("✔"), "→✔ practice/one-reconcile " in outline) == (3, True)
    assert load_progress(home).next_step() == "experiment/rollout-limits"
    (home / "course.txt").write_text("practice/quorum\ncontrol-plane\n")  # The end of that release's course.
    (home / "done.txt").write_text("".join(f"{lesson}\n{practice}\n" for lesson, practice in chapters.items()))
    learned = load_progress(home)
    assert [learned.going("control-plane", str(number)).at for number in range(1, 9)] == list(chapters)
    assert json.loads(call("course", "control-plane", "-o", "json").out)["done"] == 16
    assert learned.next_step() == "experiment/election-timeout"
    assert learned.going("control-plane").at == "drill/api-server"
    graded = [*chapters.values(), *read_course("control-plane").chapters[-1].steps]
    assert list(map(path_of, exercises_named(["control-plane"]))) == list(map(file_of, graded))


def test_an_experiment_is_done_only_when_a_run_meets_its_goals(
    call: Call, tiny: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    tiny.write_text(tiny.read_text().replace("name: tiny", "name: autoscaling"))
    module = import_module("kubesim.scenario.library")
    files_in = module.files_in
    monkeypatch.setattr(
        module,
        "files_in",
        lambda *place: files_in(*place) | ({"autoscaling": tiny} if place[0].name == "experiments" else {}),
    )
    started = call("course", "start", "control-plane", "autoscaling")
    assert (started.code, "9. Scaling (step 4 of 5)" in started.out) == (0, True)
    refused = call("course", "next")
    assert (refused.code, "`kubesim run experiment/autoscaling`" in refused.out) == (1, True)
    assert "9. Scaling (step 5 of 5)" in call("course", "next", "--skip").out
    assert "✔ experiment/autoscaling " not in call("course", "control-plane").out
    call("course", "start", "control-plane", "autoscaling")
    call("run", "autoscaling", "--set", "replicas=3")
    assert "9. Scaling (step 5 of 5)" in call("course", "next").out
    assert "✔ experiment/autoscaling " in call("course", "control-plane").out


def test_next_continues_after_a_shown_solution_but_gives_no_tick(
    call: Call, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    start_step = Mock()
    monkeypatch.setattr(import_module("kubesim.cli.learn.course"), "start_step", start_step)
    save_position(home, CourseProgress().going("control-plane", "autoscaling"))
    save_result(home, Result("experiment/placement", "solution", "shown"))
    assert call("course", "next").code == 1
    save_result(home, Result("experiment/autoscaling", "solution", "shown"))
    assert call("course", "next").code == 0
    assert start_step.call_args.args[1].at == "lesson/autoscaler-new-case"
    assert "✔" not in call("course", "control-plane").out


def test_an_experiment_has_no_cluster_for_a_classroom(call: Call) -> None:
    with socket.create_server(("127.0.0.1", 0)) as broker:
        address = f"mqtt://127.0.0.1:{broker.getsockname()[1]}"
        refused = call("course", "start", "control-plane", "placement", "--mqtt", address)
    assert "experiment/placement has no cluster that could join a classroom" in refused.err


def test_the_first_class_teaches_a_tool_before_it_is_needed() -> None:
    steps = read_course("first-class").steps
    first_exercise = next(step for step in steps if step.startswith("exercise/"))
    assert steps.index("practice/manifests") < steps.index(first_exercise)
    assert steps.index("practice/deployment") < steps.index("practice/service") < steps.index("practice/compose")


def test_completed_steps_have_a_check_mark(call: Call) -> None:
    call("run", "eager-liveness-probe", "--quiet")
    assert call("scenarios", "list", "--topic", "probes").out == (
        "Probes (probes)\n ✔ eager-liveness-probe  easy    A liveness probe kills a slow-starting container\n"
        f"   liveness-probe        medium  Experiment: {title_in(file_of('experiment/liveness-probe'))}\n"
        "   kubelet               medium  Drill: You are the kubelet\n\n"
        "1 of 3 done. `kubesim course` lists the guided courses.\n"
    )
    assert [each["done"] for each in json.loads(call("course", "-o", "json").out)] == [0, 1, 0, 1]
    assert " ✔ lesson/eager-liveness-probe " in call("course", "ckad").out


def test_a_lesson_of_a_course_needs_no_cluster(call: Call) -> None:
    assert "8. Find the bug (step 1 of 1)" in call("course", "start", "first-class", "8").out
    assert "You are at lesson/find-the-bug in first-class" in call("course").out
    assert "That was the last step of first-class. Steps left: 17;" in call("course", "next").out


def test_the_end_of_a_course_points_to_its_missed_questions(
    call: Call, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    save_position(home, CourseProgress().going("first-class", "8"))
    save_result(home, Result("lesson/of-another-course", "question A: B?", "missed"))
    assert "--review" not in call("course", "next", "--skip").out
    save_result(home, Result("lesson/find-the-bug", "question A: B?", "missed"))
    assert "`kubesim course open first-class --review`" in call("course", "next", "--skip").out

    open_page = Mock()
    monkeypatch.setattr("kubesim.cli.learn.course_pages.open_in_foreground", open_page)
    call("course", "open", "first-class", "--review")
    assert open_page.call_args.args[2] == "course=first-class&end"
    assert call("course", "open", "--review").code == 2


def test_bad_input_is_one_sentence(call: Call, home: Path) -> None:
    assert 'did you mean "first-class"' in call("course", "first-clas").err
    assert 'cka has no step "99"; `kubesim course cka` lists them' in call("course", "start", "cka", "99").err
    assert "no course was started" in call("course", "next").err
    assert 'did you mean "storage"' in call("exercise", "list", "--topic", "storag").err
    assert "; the topics are: pods, " in call("exercise", "list", "--topic", "rollouts").err
    (home / "course.txt").write_bytes(b"\xff gone")
    assert (call("course").code, call("course", "next").code) == (0, 2)


def test_printed_commands_include_the_profile_flag_where_needed() -> None:
    """Exercises have a different default profile than all other commands."""
    text = "kubesim exercise check; kubesim ssh node-1 ls; kubesim run drain"
    assert (
        with_profile_flag(text, "exercise")
        == "kubesim exercise check; kubesim ssh -p exercise node-1 ls; kubesim run drain"
    )
    assert with_profile_flag(text, "b") == "kubesim exercise check -p b; kubesim ssh -p b node-1 ls; kubesim run drain"


def test_a_page_leaves_out_the_profile_flag_for_the_commands_of_its_shell() -> None:
    text = with_profile_flag("kubesim why web; kubesim addons list", "exercise", except_for=PAGE_COMMANDS)
    assert text == "kubesim why web; kubesim addons list -p exercise"


@pytest.mark.parametrize(
    "printed",
    [
        "kubesim node disconnect -p b node-2",
        "Use `kubesim explain-schedule -p b web` and `kubesim service -p b web`.",
        "kubesim registry up -p b; kubesim image load -p b shop:1",
        "Run kubesim node start-runtime -p b node-1, then `kubesim status -p b`.",
        "kubesim ssh -p b node-1 mkdir -p /data; kubesim start --nodes 2 -p second",
        "Read what kubesim logs, and how does kubesim start a Pod?",
        "cd ~/kubesim\nkubectl --context kubesim delete pod web; kubectl config use-context kubesim\nkubectl get pods",
        "The kubesim shell is simulated, so try kubesim step-by-step.",
    ],
)
def test_the_profile_flag_is_added_once_to_every_command_for_a_cluster(printed: str) -> None:
    assert with_profile_flag(printed.replace(" -p b", ""), "b") == printed
    assert with_profile_flag(printed, "b") == printed


def test_the_table_of_commands_with_a_profile_is_up_to_date() -> None:
    assert default_profiles() == generator.default_profiles(), "run `make reference`"


def test_every_step_has_tags() -> None:
    items = [item for topic in overview(CourseProgress())["topics"] for item in topic["items"]]
    assert [item["id"] for item in items if len(item["tags"]) < 3] == []


def test_a_search_finds_steps_by_tag_in_any_letter_case(call: Call) -> None:
    found = json.loads(call("exercise", "list", "--search", "crashloopbackoff", "-o", "json").out)
    assert "crash-loop-after-a-move" in [item["name"] for item in found]
    assert all("CrashLoopBackOff" in item["tags"] for item in found)
    listed = call("scenarios", "list", "--search", "raft quorum").out
    assert "etcd loses quorum [" in listed
    assert "node-failure" not in listed
    assert "rolling-update" in call("scenarios", "list", "--search", "rolling updates").out
    assert "running-and-never-ready" in call("exercise", "list", "--search", "readinessProbe").out
    assert f"0 of {len(experiments())} done" in call("scenarios", "list", "--search", "experiments").out
    assert 'No lesson matches "zzz"' in call("scenarios", "list", "--search", "zzz").out


def test_a_search_for_a_plural_finds_the_singular() -> None:
    item = {"kind": "lesson", "name": "a", "title": "A crash", "tags": ["Ingress", "Pod"]}
    assert [word for word in ("pods", "ingresses", "crashes", "nodes") if not matches_search(item, word)] == ["nodes"]


def test_a_course_directory_gets_double_quotes_on_windows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.system.processes.IS_WINDOWS", True)
    monkeypatch.chdir(tmp_path)
    catalog = Catalog()
    catalog.directory = tmp_path / "class 8"
    assert catalog.argument_for("class-8") == '"./class 8"'


def test_every_step_of_a_task_is_set_up_and_begins_without_hints(tmp_path: Path, monkeypatch) -> None:
    profile = Profile(tmp_path)
    profile.folder.mkdir()
    steps = tuple(Step(name, "", setup=(Path(name),)) for name in "abc")
    run = TaskRun(profile, Task("task", "", tmp_path, steps, in_order=True), tmp_path)
    monkeypatch.setattr("kubesim.serve.courses.task_run.speed_up_clock", nullcontext)
    monkeypatch.setattr(run, "_run", script := Mock())
    give_hint(profile, 1)
    run.check()
    run.check()
    assert ([call.args[0].name for call in script.call_args_list], hints_given(profile)) == (["b", "c"], 0)


def test_a_student_returns_from_another_built_in_course_to_the_running_step(
    call: Call, home: Path, monkeypatch
) -> None:
    Profile(home, "exercise").save(Settings(exercise=str(file_of("practice/image"))))
    (home / "course.txt").write_text("lesson/node-failure\ncontrol-plane\n")
    monkeypatch.setattr(Profile, "pid", lambda _: 0)
    monkeypatch.setattr("kubesim.cli.learn.course.start_step", Mock())
    assert "still running with your work" in call("course", "start", "first-class").out
