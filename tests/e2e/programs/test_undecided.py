"""Undecided goals in a served cluster, and solutions that need the programs of this machine."""

import json
import sys
from pathlib import Path

import pytest

from tests.cli.learn.test_exercise_solutions import EXISTS, SUCCEEDED, SUCCEEDS, UNKNOWN, exercise
from tests.e2e.programs.test_exercise import Student
from tests.e2e.programs.test_exercise import student as student

pytestmark = pytest.mark.e2e

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")


def test_a_job_that_was_not_run_is_neither_earned_nor_lost(student: Student, tmp_path: Path) -> None:
    (tmp_path / "ana").mkdir()
    (tmp_path / "ana" / "solve.sh").write_text(f"kubectl {UNKNOWN}\n")
    options = ("--submission", str(tmp_path / "ana"), "--gradescope", str(tmp_path), "--allow-scripts", "-o", "json")
    graded = student.try_(*KUBESIM, "grade", exercise(tmp_path, EXISTS, SUCCEEDED), *options)
    grade = json.loads(graded.output)
    assert (graded.code, grade["solved"], grade["points"], grade["undecided"]) == (2, False, 1, 1)
    results = json.loads((tmp_path / "results.json").read_text())
    assert [test.get("status") for test in results["tests"]] == ["passed", None]


@pytest.mark.full("programs")
def test_a_goal_stays_undecided_after_a_restart_until_its_job_is_replaced(student: Student, tmp_path: Path) -> None:
    student.start(exercise(tmp_path, SUCCEEDED))
    assert student.try_("bash", "-c", f"kubectl {UNKNOWN}").code == 0
    student.kubectl("wait", "--for=condition=Complete", "job/report", "--timeout=120s")
    student.kubectl("delete", "pods", "--all")
    for command in ("stop", "start"):
        assert student.try_(*KUBESIM, command, "-p", "exercise").code == 0
    code, told = student.exercise("check")
    assert (code, told.startswith("? It succeeded (undecided: kubesim did not run")) == (2, True), told
    student.kubectl("delete", "job", "report")
    student.kubectl(*SUCCEEDS.split())
    assert student.exercise("check", "--wait", "120")[0] == 0


@pytest.mark.full("programs")
@pytest.mark.parametrize("verify", [None, "kubectl wait --for=condition=Complete job/report"])
def test_a_task_has_no_verdict_without_evidence(student: Student, tmp_path: Path, verify: str | None) -> None:
    step = {"title": "Report", "text": "step.md"} | ({"verify": "verify.sh"} if verify else {})
    files = {
        "task/index.json": json.dumps({"details": {"steps": [step]}}),
        "task/step.md": "Create the Job.",
        "task/verify.sh": verify or "",
        "ana/solve.sh": f"kubectl {UNKNOWN}",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    options = ("--submission", str(tmp_path / "ana"), "--allow-scripts")
    graded = student.try_(*KUBESIM, "grade", str(tmp_path / "task"), *options)
    assert (graded.code, "0/1 (1 undecided)" in graded.output) == (2, True), graded.output


@pytest.mark.full("programs")
def test_scripts_that_need_a_program_are_run_with_it(student: Student, tmp_path: Path) -> None:
    uid = "{get: job/report, field: metadata.uid}"
    directory = exercise(
        tmp_path,
        "{say: Noted, now: {get: configmap/a}}",
        f"{{say: Answered, file: {{path: out/uid.txt, contains: {uid}}}}}",
        needs="env",
        files=f"{{out/uid.txt: [{uid}]}}",
        script="env kubectl create configmap a",
        otherSolutions="[{say: Wrong, run: env kubectl create configmap b}]",
        mistakes="[{say: Idle, run: env true, misses: Noted}]",
    )
    code, told = student.exercise("test", directory, "--allow-scripts")
    assert code == 1
    assert "✔ accepted: The solution\n✘ Wrong: not solved: Noted" in told
    assert "✔ rejected: Idle" in told
