"""`kubesim exercise test` passes only with evidence."""

from pathlib import Path

import pytest

from tests.cli.conftest import Call

HEAD = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: mine}
spec:
  title: A report
  question: Create the Job report.
  until: 10s
  hints: [Look.]
  because: It is so.
"""
UNKNOWN = """create job report --image=node:22 -- node -e 'process.exit(1)'"""
SUCCEEDS = "create job report --image=busybox:1.37 -- true"
SUCCEEDED = "{say: It succeeded, now: {get: job/report, where: {status.succeeded: 1}}}"
EXISTS = "{say: It exists, now: {get: job/report}}"
TYPO = "{say: No Pod fails, never: {get: pods, selector: app=rport, where: {status.phase: Failed}}}"
REPLACES = f'[delete job report, "{SUCCEEDS}"]'
NOT_RUN = "no verdict: kubesim did not run"


def exercise(directory: Path, *goals: str, **fields: str) -> str:
    fields = {"cluster": "{nodes: 1}", "solution": SUCCEEDS, "expect": f"[{', '.join(goals)}]", **fields}
    (directory / "exercise.yaml").write_text(HEAD + "".join(f"  {name}: {text}\n" for name, text in fields.items()))
    return str(directory)


@pytest.mark.parametrize(
    ("goals", "fields", "code", "said"),
    [
        ([SUCCEEDED], {"solution": UNKNOWN}, 2, NOT_RUN),
        ([EXISTS], {"solution": UNKNOWN}, 0, "✔"),
        ([SUCCEEDED], {"solution": UNKNOWN, "cluster": "{images: {'node:22': {runsFor: 1s}}}"}, 0, "✔"),
        ([SUCCEEDED, "{say: Noted, now: {get: configmap/a}}"], {"solution": UNKNOWN}, 1, "not solved: Noted"),
        ([SUCCEEDED], {"otherSolutions": f'[{{say: Node, run: "kubectl {UNKNOWN}"}}]'}, 2, "? Not confirmed: accepted"),
        ([SUCCEEDED], {"mistakes": f'[{{say: Node, run: "kubectl {UNKNOWN}"}}]'}, 2, "? Not confirmed: rejected"),
        ([SUCCEEDED], {"steps": f'[{{kubectl: "{UNKNOWN}"}}]', "solution": REPLACES}, 2, NOT_RUN),
        ([EXISTS], {"steps": "[{fault: {slow: [node-1, control-plane], seconds: 5}}]"}, 2, "slow ignores seconds"),
        ([EXISTS, TYPO], {}, 2, 'the goal "No Pod fails" proves nothing'),
        ([EXISTS], {"needs": "no-such-program"}, 2, "because they need no-such-program"),
    ],
)  # fmt: skip
def test_a_doubt_that_matters_withholds_a_pass(call: Call, tmp_path: Path, goals, fields, code: int, said: str) -> None:
    tested = call("exercise", "test", exercise(tmp_path, *goals, **fields))
    assert (tested.code, said in tested.out) == (code, True), tested


def test_a_solution_is_run_if_its_programs_are_installed(call: Call, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("shutil.which", lambda program: program)
    assert call("exercise", "test", exercise(tmp_path, EXISTS, needs="jq")).code == 0
    assert call("exercise", "test", exercise(tmp_path, EXISTS, needs="jq", solution="create configmap b")).code == 1
    refused = call("exercise", "test", exercise(tmp_path, EXISTS, needs="jq", script="jq --version"))
    assert (refused.code, "runs its solutions on this machine" in refused.err) == (2, True)


def test_a_course_does_not_pass_with_an_exercise_that_has_no_verdict(call: Call, tmp_path: Path) -> None:
    assert call("new", "course", str(tmp_path / "class")).code == 0
    directory = next((tmp_path / "class").glob("*/exercise.yaml")).parent
    exercise(directory, SUCCEEDED, solution=UNKNOWN)
    checked = call("course", "check", str(tmp_path / "class"))
    assert (checked.code, NOT_RUN in checked.out) == (1, True), checked
