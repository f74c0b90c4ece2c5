"""The scripts of `kubesim new autograder` install kubesim and grade a submission, as Gradescope runs them."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.conftest import Call, call

__all__ = ["call"]

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

# CI downloads nothing, so the system's Python and its installers are mocks. They link to the kubesim under test.
PYTHON = f"""\
#!/bin/bash
echo "$0 $*" >> "$AUTOGRADER_ROOT/calls"
if [ "$1" = - ]; then
  {sys.executable} -c 'import ast, sys; ast.parse(sys.stdin.read(), feature_version=(3, 10))' || exit
  mkdir -p "$2/bin" && cp "$0" "$2/bin/python"
elif [[ "$*" == *.whl* ]]; then
  ln -s {Path(sys.executable).with_name("kubesim")} "$(dirname "$0")/kubesim"
fi
"""


def run_script(root: Path, name: str) -> subprocess.CompletedProcess[str]:
    (root / "bin").mkdir(exist_ok=True)
    (root / "bin/python3").write_text(PYTHON)
    (root / "bin/python3").chmod(0o755)
    environment = {**os.environ, "AUTOGRADER_ROOT": str(root), "PATH": f"{root}/bin:/usr/bin:/bin"}
    environment["PATH"] += f":{os.environ['PATH']}"  # For kubectl.
    return subprocess.run([root / "source" / name], env=environment, capture_output=True, text=True, check=False)


def results_for(root: Path, files: dict[str, str]) -> dict:
    (root / "source/kubesim-1-py3-none-any.whl").touch()
    (root / "submission").mkdir()
    for name, text in files.items():
        (root / "submission" / name).write_text(text)
    for script in ("setup.sh", "run_autograder"):
        ended = run_script(root, script)
        assert ended.returncode == 0, ended.stderr
    installed = f"{root}/kubesim/bin/python -m pip install --quiet {root}/source/kubesim-1-py3-none-any.whl[labs]"
    assert (root / "calls").read_text().splitlines()[-1] == installed
    return json.loads((root / "results/results.json").read_text())


def test_an_autograder_for_a_teachers_exercise_gives_points_for_each_goal(call: Call, tmp_path: Path) -> None:
    call("new", "exercise", str(tmp_path / "too-few"))
    assert call("new", "autograder", str(tmp_path / "source"), str(tmp_path / "too-few")).code == 0
    manifest = (tmp_path / "too-few/start.yaml").read_text().replace("replicas: 2", "replicas: 4")

    results = results_for(tmp_path, {"fix.yaml": manifest})

    assert (results["score"], results["output_format"]) == (2, "text")
    assert [(test["name"][:17], test["score"]) for test in results["tests"]] == [
        ("too-few: Four web", 1),
        ("too-few: At least", 1),
    ]


@pytest.mark.full("programs")
def test_an_autograder_for_a_lab_succeeds_when_the_submission_fails(call: Call, tmp_path: Path) -> None:
    assert call("new", "autograder", str(tmp_path / "source"), "store").code == 0

    results = results_for(tmp_path, {"store.py": "class Store: ..."})

    assert results["score"] == 0
    assert {test["status"] for test in results["tests"]} == {"failed"}


@pytest.mark.full("programs")
def test_a_missing_wheel_several_wheels_and_an_unknown_name_are_reported(call: Call, tmp_path: Path) -> None:
    assert "no-such-exercise" in call("new", "autograder", str(tmp_path / "source"), "no-such-exercise").err
    call("new", "autograder", str(tmp_path / "source"), "store")
    ended = run_script(tmp_path, "setup.sh")
    assert (ended.returncode, "wheel is missing" in ended.stderr) == (1, True)
    for version in (1, 2):
        (tmp_path / f"source/kubesim-{version}-py3-none-any.whl").touch()
    ended = run_script(tmp_path, "setup.sh")
    assert (ended.returncode, "keep only one: kubesim-1-py3-none-any.whl kubesim-2" in ended.stderr) == (1, True)


def test_only_an_autograder_for_labs_installs_go_and_limits_the_memory(call: Call, tmp_path: Path) -> None:
    for name, is_lab in (("scheduler", True), ("over-the-quota", False)):
        call("new", "autograder", str(tmp_path / name), name)
        assert ("go-nocgo" in (tmp_path / name / "setup.sh").read_text()) == is_lab
        assert ("--memory 500" in (tmp_path / name / "run_autograder").read_text()) == is_lab
