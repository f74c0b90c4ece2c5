"""`kubesim grade`: the cases that need no cluster."""

import io
from itertools import chain, repeat
from pathlib import Path
from threading import Barrier
from unittest.mock import Mock

import pytest

from kubesim.cli.learn.exercise import exercise_named
from kubesim.cli.learn.exercise_cluster import confirm_scripts
from kubesim.cli.teach.grade import exercises_named, run
from kubesim.cli.teach.grade_report import print_csv, print_grades
from kubesim.grading import attempts
from kubesim.grading.attempts import Grade, GradingAttempt
from kubesim.grading.jobs import Job, run_jobs
from kubesim.lessons.exercise.results import Result, points_of
from kubesim.lessons.exercise.script import ScriptEnvironment, ScriptResult
from kubesim.serve.profiles.home import home_of_environment
from kubesim.serve.profiles.profile import Profile
from tests.cli.conftest import Call


def grade(student: str, exercise: str, points: int) -> Grade:
    return Grade(student, exercise, 1, 7, points == 3, points, 3, 60, [])


def test_the_table_is_as_narrow_as_it_can_be(capsys: pytest.CaptureFixture[str]) -> None:
    print_grades([grade("alice", "dns", 3), grade("bob", "dns", 1)])
    assert capsys.readouterr().out == "STUDENT   dns     POINTS\nalice     3/3 ✔   3/3\nbob       1/3     1/3\n"
    print_grades([grade("alice", "dns", 3), grade("alice", "quota", 1)])
    assert capsys.readouterr().out == "EXERCISE   alice\ndns        3/3 ✔\nquota      1/3\nPOINTS     4/6\n"


def test_with_several_attempts_the_solved_ones_are_counted(capsys: pytest.CaptureFixture[str]) -> None:
    print_grades([grade("agent", "dns", 3), grade("agent", "dns", 0)])
    assert "agent     1 of 2 attempts   3/6\n" in capsys.readouterr().out


def test_an_empty_submission_gets_no_points_and_needs_no_cluster(call: Call, tmp_path: Path) -> None:
    (tmp_path / "alice").mkdir()
    outcome = call("grade", "service-without-an-answer", "--students", str(tmp_path))
    assert (outcome.code, outcome.out.splitlines()[1]) == (1, "alice     0/3                         0/3")
    assert outcome.err == "alice, service-without-an-answer: nothing was submitted\n"


def test_a_missing_argument_or_submission_is_reported_in_one_sentence(call: Call, tmp_path: Path) -> None:
    assert "either --students DIR or --agent COMMAND" in call("grade", "impatient-probe").err
    assert "expected one per student" in call("grade", "impatient-probe", "--students", str(tmp_path)).err
    (tmp_path / "alice" / "impatient-probe").mkdir(parents=True)
    (tmp_path / "alice" / "impatient-probe" / "solve.sh").write_text("")
    refused = call("grade", "impatient-probe", "--students", str(tmp_path))
    assert "alice/impatient-probe/solve.sh. Read them, then allow them with --allow-scripts" in refused.err


def test_goals_that_held_at_the_start_count_only_if_another_was_reached() -> None:
    """Otherwise an empty submission would get points."""
    kept, missed = Result("kept", holds=True, points=2, given=True), Result("missed", holds=False)
    assert points_of([kept, missed]) == 0
    assert points_of([kept, missed, Result("reached", holds=True)]) == 3


def test_the_table_and_the_csv_list_the_missed_goals(capsys: pytest.CaptureFixture[str]) -> None:
    """The CSV escapes a leading "=" so that a spreadsheet does not run it as a formula."""
    goals = [Result("Names it", holds=False, seen='a.txt says "node-9"'), Result("Stays up", holds=False, lost=True)]
    grades = [Grade("=eve", "dns", 1, 7, False, 1, 3, 60, [goal._asdict() for goal in goals])]
    print_grades(grades)
    assert capsys.readouterr().out.splitlines()[-2:] == [
        '=eve      dns        Names it   a.txt says "node-9"',
        "=eve      dns        Stays up   violated during the attempt",
    ]
    print_csv(grades)
    assert capsys.readouterr().out.splitlines() == [
        "student,dns,points,possible,percent,remarks",
        '\'=eve,1,1,3,33,"dns: Names it (a.txt says ""node-9""); dns: Stays up (violated during the attempt)"',
    ]


def test_no_student_gets_zero_without_the_reason(call: Call, tmp_path: Path) -> None:
    (tmp_path / "=ana\x1b[2J").mkdir()
    (tmp_path / "=ana\x1b[2J" / "a;=1\n.pdf").write_text("")
    (tmp_path / "marks.xlsx").write_text("")
    outcome = call("grade", "impatient-probe", "--students", str(tmp_path), "-o", "csv")
    row = outcome.out.splitlines()[1]
    assert row.startswith("'=ana^[[2J,0,0,")
    assert "none of the submitted files can be graded; ignored a;'=1\ufffd.pdf (not a script" in row
    assert outcome.err == f"ignored {tmp_path}/marks.xlsx (not a student's submission)\n"


def test_an_internal_error_affects_only_one_grade(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.grading.submissions.grading.grade", lambda *_: 1 / 0)
    (tmp_path / "ana").mkdir()
    (tmp_path / "ana" / "a.yaml").write_text("kind: Pod")
    (tmp_path / "bo").mkdir()
    outcome = call("grade", "impatient-probe", "--students", str(tmp_path))
    assert [line.split()[0] for line in outcome.out.splitlines()] == ["STUDENT", "ana", "bo"]
    assert "ana, impatient-probe: internal error, grade it by hand: ZeroDivisionError" in outcome.err


def test_each_graded_cluster_is_the_profile_exercise_of_a_separate_data_directory() -> None:
    """The commands that `kubesim exercise solution` prints have `-p exercise`."""
    profiles: list[Profile] = []
    both = Barrier(2)

    def note(profile: Profile) -> Grade:
        profiles.append(profile)
        both.wait(60)
        return grade("ana", "dns", 3)

    run_jobs([Job(GradingAttempt("ana", exercise_named("impatient-probe")), note)] * 2, 2, lambda *_: None)
    assert [each.name for each in profiles] == ["exercise", "exercise"]
    assert len({home_of_environment(), *(each.home for each in profiles)}) == 3


def test_the_path_of_an_agent_is_relative_to_the_current_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("agent").write_text("#!/bin/sh\n")
    Path("agent").chmod(0o700)
    Path("empty").mkdir()
    attempt = GradingAttempt("agent", exercise_named("impatient-probe"), command="./agent --quiet")
    assert attempts.work(Profile(tmp_path, "a"), ScriptEnvironment(tmp_path), attempt, tmp_path / "empty", 0) == []


def test_a_manifest_that_needs_a_later_one_is_applied_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attempts, "real_kubectl", lambda: "kubectl")
    names = ["invalid.yaml", "pod.yaml", "serviceaccount.yaml"]
    for name in names:
        (tmp_path / name).write_text(name)
    place = Mock()
    outputs = [(1, "is invalid"), (1, 'serviceaccount "bot" not found'), (0, ""), (0, "")]
    place.run_command.side_effect = [ScriptResult(code, text, 60) for code, text in outputs]
    assert list(map(bool, attempts.apply_manifests(place, names, tmp_path, 60))) == [True, False, False]
    assert place.run_command.call_args.args[-1] == b"pod.yaml"


def test_a_task_is_graded_with_its_contexts_and_setup_errors_after_its_pods_had_time_to_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    served = Mock()
    served.renew.return_value = []
    served.ask.return_value = {"seconds": 0, "goals": []}
    served.task_run().check.return_value = ["setup.sh failed"]
    for name in ("renew", "ask", "task_run", "make_place"):
        monkeypatch.setattr(attempts, name, getattr(served, name))
    task = exercise_named(str(Path(__file__).parents[2] / "lessons/exercise/foreign/bakery"))
    result = attempts.grade(Profile(tmp_path, "a"), GradingAttempt("ana", task))
    paths = [call.args[2] for call in served.ask.call_args_list]
    assert (served.make_place.call_args.args[2], paths[-2:], result.problem) == (
        ["exercise", "bakery-cluster"],
        ["skip", "exercise"],
        "setup.sh failed",
    )


def test_the_question_about_scripts_is_not_part_of_a_redirected_csv(monkeypatch, capsys) -> None:
    monkeypatch.setattr("sys.stdin", io.StringIO("y\n"))
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    confirm_scripts("This runs scripts", ["solve.sh"])
    out, err = capsys.readouterr()
    assert (out, "solve.sh.\nRun them?" in err) == ("", True)


def test_submissions_may_be_in_a_directory_that_is_named_after_the_course(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("pod", "control-plane"):
        Path(name).mkdir()
    assert [each.name for each in exercises_named(["pod", "control-plane"])][:2] == ["pod", "change-the-spec"]


def test_two_exercises_with_one_name_are_not_merged(call: Call, tmp_path: Path) -> None:
    call("new", "exercise", own := str(tmp_path / "impatient-probe"))
    assert "grade them separately" in call("grade", own, "impatient-probe", "--students", str(tmp_path)).err


def test_options_that_cannot_work_are_reported_before_grading(call: Call, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.cli.teach.grade.run", run := Mock(return_value=[]))
    (tmp_path / "ana").mkdir()
    (tmp_path / "file").touch()
    command = ("grade", "impatient-probe", f"--students={tmp_path}")
    assert call(*command, f"--gradescope={tmp_path}/file/results").code == 2
    assert call("grade", "impatient-probe", "--agent=").code == 2
    assert not run.called
    assert "--times applies only to agents" in call(*command, "--times=3").err


def test_the_progress_line_is_cleared_before_a_line_of_json(monkeypatch, capsys) -> None:
    monkeypatch.setattr("kubesim.cli.cluster.start.show_progress", lambda text: print(f"\r{text}", end=""))
    monkeypatch.setattr("kubesim.grading.jobs.run_jobs", lambda _, __, show: show(Mock(_asdict=dict), 1))
    run([Mock()], 1, "json")
    assert "\r{}\n" in capsys.readouterr().out


def test_an_undecided_goal_is_not_lost_while_grading_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    undecided = Result("Succeeds", holds=False, undecided=True)._asdict()
    sheets = chain([undecided], repeat(Result("Succeeds", holds=False, seen="there is no Job")._asdict()))
    monkeypatch.setattr(attempts, "ask", lambda *_: {"goals": [next(sheets)]})
    assert attempts.wait_for_goals(None) == [undecided]


def test_undecided_points_are_listed_apart_from_missed_ones(capsys: pytest.CaptureFixture[str]) -> None:
    goals = [
        Result("Exists", holds=True),
        Result("Succeeds", holds=False, points=2, undecided=True, reason="not run", remedy="check it"),
    ]
    attempt = GradingAttempt("ana", exercise_named("impatient-probe"))
    graded = attempts.grade_goals(attempt, [each._asdict() for each in goals], [], 60)
    print_grades([graded])
    printed = capsys.readouterr().out
    assert ("1/3 (2 undecided)" in printed, "MISSED" in printed) == (True, False)
    assert "Succeeds    not run; check it\n" in printed
    print_csv([graded])
    assert capsys.readouterr().out == (
        "student,impatient-probe,points,possible,percent,undecided,remarks\n"
        "ana,1,1,3,33,2,impatient-probe: Succeeds (undecided: not run; check it)\n"
    )
