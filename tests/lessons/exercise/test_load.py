"""A goal that can never match is an error when the exercise is loaded."""

from pathlib import Path

import pytest

from kubesim.lessons.exercise.load import load_exercise
from kubesim.scenario import ScenarioError
from tests.rows import assert_for_each

EXERCISE = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: mine}
spec:
  title: Mine
  question: Fix it.
  until: 20s
  hints: [Look.]
  solution: [create namespace shop]
  because: It was missing.
  expect:
    - say: It is fixed
      GOAL
"""


def load_with(folder: Path, goal: str) -> None:
    (folder / "exercise.yaml").write_text(EXERCISE.replace("GOAL", goal))
    load_exercise(folder / "exercise.yaml")


def test_a_goal_that_can_never_match_is_an_error_that_suggests_the_right_value(tmp_path: Path) -> None:
    rows = [
        ("access: {as: jane, verb: delte, resource: pods, allowed: false}", "delete"),
        ("access: {as: jane, verb: get, resource: pods/logs, allowed: false}", "log"),
        ("never: {get: pods, where: {status.phase: pending}}", "Pending"),
        ("now: {get: pvc, where: {spec.accessModes: {not: {contains: ReadWriteOne}}}}", "ReadWriteOnce"),
        ("command: {run: kubectl logs web, prints: {not: {contain: error}}}", "contains"),
        ("command: {run: kubectl logs web, prints: {not: {containing_text: error}}}", "contains"),
        ("file: {path: pod.yaml, where: {kind: Pod, spec.restartPolicy: {not: always}}}", "Always"),
        ("file: {path: pod.yaml, where: {kind: Pod, spec.hostNetwrk: {not: true}}}", "hostNetwork"),
    ]

    def check(row: tuple[str, str]) -> None:
        with pytest.raises(ScenarioError, match=rf'line 13: expect\.0\..*did you mean "{row[1]}"'):
            load_with(tmp_path, row[0])

    assert_for_each(rows, check)


def test_a_goal_that_can_match_is_no_error(tmp_path: Path) -> None:
    rows = [
        "access: {as: jane, verb: escalate, resource: roles}",
        "access: {as: jane, verb: get, resource: nodes/metrics}",
        "file: {path: pod.yaml, where: {kind: Pod, spec.hostNetwrk: {exists: false}}}",
        "file: {path: values.yaml, where: {image: {not: {tag: latest}}}}",
    ]
    assert_for_each(rows, lambda goal: load_with(tmp_path, goal))
