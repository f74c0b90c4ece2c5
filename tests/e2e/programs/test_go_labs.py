"""A lab's solution in Go runs in virtual time, under the same rules as one in Python."""

import json
import shutil
from pathlib import Path

import pytest

from tests.cli.conftest import Call, call

__all__ = ["call"]

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("programs")]


def write_solution(directory: Path, command: str) -> str:
    shutil.copytree(Path(__file__).with_name("go_scheduler"), directory, dirs_exist_ok=True)
    config = f"lab: scheduler\ncommands: {{my-scheduler: {command}}}\nsettings: {{schedulerName: my-scheduler}}"
    (directory / "kubesim-lab.yaml").write_text(config)
    return str(directory)


def test_a_scheduler_that_ignores_the_nodes_passes_only_the_first_stage(call: Call, tmp_path: Path) -> None:
    code, out, err = call("lab", "check", write_solution(tmp_path, "go run ."), "-o", "json")
    first, second = json.loads(out)["stages"]
    assert (code, err, first["failure"], second["failure"]["rule"]) == (1, "", None, "cordoned-node")
    assert "selected node-1 for web-1" in (tmp_path / "lab-output.txt").read_text()


def test_a_panic_is_reported_with_its_line(call: Call, tmp_path: Path) -> None:
    code, out, _ = call("lab", "check", write_solution(tmp_path, "go run . no-cache"))
    assert (code, "Your program crashed with panic: no-cache" in out) == (1, True)
    assert "main.go:25: panic(os.Args[1])" in out


def test_a_program_that_does_not_compile_fails_with_the_compilers_message(call: Call, tmp_path: Path) -> None:
    (tmp_path / "typo.go").write_text("package main\n\nvar nodes = missing\n")
    code, out, _ = call("lab", "check", write_solution(tmp_path, "go run ."))
    assert (code, "typo.go:3:13: undefined: missing" in out) == (1, True)


def test_grading_builds_the_submitted_source(call: Call, tmp_path: Path) -> None:
    submission = write_solution(tmp_path, "./scheduler no-cache")
    _, out, _ = call("grade", "scheduler", "--submission", submission, "--allow-scripts", "-o", "json")
    assert json.loads(out)["goals"][0]["seen"] == "crash: Your program crashed with panic: no-cache [main.go:25]"
