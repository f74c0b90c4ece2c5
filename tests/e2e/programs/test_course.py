"""The courses from end to end, as a student at a terminal takes them: with bash, the real kubectl and helm."""

import json
import os
import sys
from pathlib import Path
from threading import Event
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

import pytest

from kubesim.cli.learn.exercise_cluster import resume_cluster
from kubesim.cli.shared.quiz import Quiz
from kubesim.lessons.course import CourseProgress, courses, file_of, is_scenario, read_course
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.lessons.exercise.schema import Mistake, Repair
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.settings import combinations
from kubesim.scenario.spec.questions import Question
from kubesim.serve.control.client import ask
from kubesim.serve.courses.progress import loaded_step, save_position
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile
from kubesim.site.builder.experiments import all_outcomes
from kubesim.site.course_server.cluster import ClusterRequest, CourseCluster, WorkInProgressError
from tests.cli.conftest import Call
from tests.cli.conftest import call as call
from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

# The whole library takes minutes, so `make release-check` runs it. Other tests run its steps with the built-in kubectl.
EVERYTHING = bool(os.environ.get("WHOLE_LIBRARY"))
WITH_REAL_PROGRAMS = [name for name, path in exercises().items() if EVERYTHING or "\n  needs:" in path.read_text()]


@pytest.fixture
def student(unstarted: Served, programs_of, monkeypatch: pytest.MonkeyPatch) -> Served:
    """A home and an empty folder, for programs and for kubesim in this process."""
    unstarted.environment["PATH"] = os.pathsep.join(
        map(str, (Path(sys.executable).parent, programs_of("1.37"), os.environ["PATH"]))
    )
    for name in ("HOME", "KUBESIM_HOME", "KUBECONFIG", "PATH"):
        monkeypatch.setenv(name, unstarted.environment[name])
    (unstarted.home / "work").mkdir()
    monkeypatch.chdir(unstarted.home / "work")
    return unstarted


@pytest.mark.full("programs")
@pytest.mark.parametrize("name", courses() if EVERYTHING else ["first-class"])
def test_every_course_step_fails_at_first_and_passes_with_its_solution(
    name: str, student: Served, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    answered = []

    def answer(_: Quiz, question: Question) -> None:
        answered.append(any(question.reply(given).right for given in (*question.lettered, *question.accept)))

    monkeypatch.setattr(Quiz, "ask", answer)
    monkeypatch.setattr("kubesim.cli.learn.drill.read_key", lambda _: " ")
    monkeypatch.setattr(
        "kubesim.cli.learn.drill.play_turn", lambda _, __, turn: any(each.is_right for each in turn.options)
    )
    for stream in (sys.stdin, sys.stdout):
        monkeypatch.setattr(stream, "isatty", lambda: True)
    steps, told = read_course(name).steps, call("course", "start", name)
    for step in steps:
        if step.startswith("lesson/"):
            assert "expectations met" in told.out, step
            assert "✘" not in told.out, step
        elif step.startswith("drill/"):
            assert "You have completed all levels." in told.out, step
        elif step.startswith("experiment/"):
            assert call("course", "next").code == 1, step
            key = next(key for key, outcome in all_outcomes(file_of(step)).items() if outcome.is_solution)
            settings = combinations(load_scenario(file_of(step)).parameters)[key]
            call("run", step, "--no-ask", *(f"--set={each}" for each in settings))
        else:
            assert call("course", "next").code == 1, step
            call("speed", "5", "-p", "exercise")
            commands = call("exercise", "solution").out.rpartition("\n\n")[0]
            student.run("bash", "-ec", commands)
            ask(Profile(student.home / "profiles", "exercise"), "POST", "skip", {"seconds": 100})
        told = call("course", "next", "--wait", "60")
        assert told.code == 0, f"{step}: {told.out}{told.err}"
    assert told.out.endswith("You have completed all steps.\n")
    assert answered == [True] * sum(map(questions_in, steps))


def questions_in(step: str) -> int:
    if step.startswith("drill/"):
        return 0
    if not is_scenario(step):
        return file_of(step).read_text().count("question:") - 1
    steps = load_scenario(file_of(step)).scenario.spec.steps
    return sum(len(each.ask) if each.stops is None else sum(bool(stop.ask) for stop in each.stops) for each in steps)


@pytest.mark.full("programs")
def test_a_course_starts_in_the_dashboard_even_at_a_lesson(
    student: Served, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webbrowser.open", lambda _: False)
    message, address = call("course", "start", "control-plane", "--dashboard").out.splitlines()[-2:]
    assert "Open this single-use URL" in message
    with build_opener(ProxyHandler({}), HTTPCookieProcessor()).open(address) as page:
        assert page.url.endswith("/?lesson=desired-and-actual-state&course=control-plane")
    found = ask(Profile(student.home / "profiles", "exercise"), "POST", "course", {})
    assert (found["loaded"], found["canGo"]) == ("lesson/desired-and-actual-state", True)
    assert found["next"]["id"] == "practice/change-the-spec"


@pytest.mark.full("programs")
def test_the_page_leads_through_a_lesson_to_an_exercise(student: Served, call: Call) -> None:
    assert "`kubesim course next -p mine` checks" in call("course", "start", "first-class", "2", "-p", "mine").out
    profile = Profile(student.home / "profiles", "mine")
    for step in ("lesson/rolling-update", "exercise/rollout-that-hangs"):
        assert ask(profile, "POST", "course", {})["next"]["id"] == step
        ask(profile, "POST", "course/go", {"step": step})
        while loaded(profile) != step:
            Event().wait(0.1)
    assert " ✔ rolling-update " in call("scenarios", "list").out
    student.kubectl("rollout", "undo", "deployment/checkout")
    assert "3. Services (step 1 of 4)" in call("course", "next", "-p", "mine", "--wait", "60").out

    # The unfinished practice is replaced only after the student has skipped it.
    refusal = '"service" is in progress, and your changes to its cluster would be lost; use '
    save_position(profile.home, CourseProgress(course="first-class", at="practice/pod"))
    restart = "`kubesim course start first-class practice/pod -p mine --replace`"
    assert f"{refusal}{restart}" in call("course", "next", "-p", "mine").err
    for done in ("lesson/rolling-update", "exercise/rollout-that-hangs"):
        save_position(profile.home, CourseProgress(course="first-class", at=done))
        assert f"{refusal}--skip" in call("course", "next", "-p", "mine").err
    save_position(profile.home, CourseProgress(course="first-class", at="practice/service"))
    assert "3. Services (step 2 of 4)" in call("course", "next", "-p", "mine", "--skip").out
    assert "3. Services (step 3 of 4)" in call("course", "next", "-p", "mine").out


@pytest.mark.full("programs")
def test_a_failed_check_says_if_kubectl_uses_another_cluster(student: Served, call: Call) -> None:
    call("course", "start", "first-class")
    assert "--wait 60" in call("exercise", "check").err
    call("pause", "-p", "exercise")
    paused = "The clock is paused, so the components cannot act. `kubesim resume -p exercise` resumes it.\n"
    assert call("exercise", "check").err == call("course", "next", "--wait", "0.5").err == paused
    student.kubectl("config", "set", "current-context", "other")
    assert 'the context "other"; `kubectl config use-context exercise`' in call("course", "next").err


@pytest.mark.full("programs")
def test_a_stopped_step_is_restored_with_its_work(student: Served, call: Call) -> None:
    profile = Profile(student.home / "profiles", "exercise")
    call("course", "start", "first-class")
    student.kubectl("create", "configmap", "mine")
    for command in (["next"], ["start", "first-class"]):
        call("stop", "-p", "exercise")
        assert "running again with your work" in call("course", *command).out
        student.kubectl("get", "configmap", "mine")

    call("stop", "-p", "exercise")
    pages = CourseCluster(profile, lambda _: pytest.fail("it was replaced"), resume_cluster, Path.cwd())
    with pytest.raises(WorkInProgressError):
        pages.open(ClusterRequest("practice/service"))
    pages.open(ClusterRequest(loaded_step(profile)))
    student.kubectl("get", "configmap", "mine")


def loaded(profile: Profile) -> str:
    try:
        return str(ask(profile, "POST", "course", {})["loaded"])
    except ServiceError:
        return ""  # It begins anew.


@pytest.mark.parametrize("name", WITH_REAL_PROGRAMS)
def test_submitted_solutions_are_graded_correctly(name: str, student: Served, call: Call) -> None:
    """Each fix is submitted as one student. One more student submits a script that does nothing."""
    exercise = load_exercise(exercises()[name])
    repairs = [*exercise.spec.other_solutions, *exercise.spec.mistakes]
    if exercise.spec.needs:  # A trial in virtual time cannot run its solution.
        repairs.append(Repair(say="The solution", run=exercise.spec.scripts))
    for number, scripts in enumerate([*(repair.run for repair in repairs), ["true"]]):
        folder = student.home / "class" / str(number) / name
        folder.mkdir(parents=True)
        for file, text in {**exercise.manifests(), "solve.sh": "set -e\n" + "\nsleep 40\n".join(scripts)}.items():
            (folder / file).write_text(text)
    graded = call("grade", name, "--students", str(student.home / "class"), "--allow-scripts", "-o", "json")
    *grades, idle = map(json.loads, graded.out.splitlines())
    assert [(each["solved"], each["problem"]) for each in grades] == [
        (not isinstance(repair, Mistake), "") for repair in repairs
    ]
    assert idle["points"] == 0


@pytest.mark.full("programs")
def test_the_solutions_that_need_helm_pass_the_exercises_test(student: Served, call: Call) -> None:
    tested = call("exercise", "test", "chart-with-other-values")
    assert (tested.code, tested.out.count("✔")) == (0, 6), tested.out
