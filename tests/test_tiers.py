"""The tiers, their budgets and the virtual deadline, on a small test suite."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.budget import BUDGET_SECONDS, Duration, Group, budget_problems, machine_slowdown
from tests.durations import read_durations

ROOT = Path(__file__).parents[1]
TESTS = """
import pytest
from tests.tiers import full_cases

@pytest.mark.parametrize("name", full_cases("library", "abc", in_ci=["a"]))
def test_lesson(name): pass
"""
WAITING = """
import asyncio

async def test_waits(cluster):
    await asyncio.Event().wait()
"""


@pytest.fixture
def run_pytest(tmp_path):
    for name, text in {"etcd/test_a.py": TESTS, "cli/test_b.py": TESTS, "durations.txt": ""}.items():
        path = tmp_path / "tests" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    (tmp_path / "pytest.ini").touch()
    plugins = "xdist.plugin,kubesim.testing.plugin,tests.tiers,tests.durations,tests.deadline"
    own = {
        "PYTHONPATH": str(ROOT),
        "PYTEST_PLUGINS": plugins,
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_ADDOPTS": "",
    }

    def run(*arguments):
        command = [sys.executable, "-m", "pytest", "-q", *arguments]
        return subprocess.run(command, cwd=tmp_path, env=os.environ | own, capture_output=True, text=True)

    return run


def test_the_check_fails_until_every_file_is_recorded_in_each_of_its_tiers(run_pytest, tmp_path):
    assert "1 passed, 2 deselected" in run_pytest("--record-durations", "--tier", "core").stdout
    refused = run_pytest("--check-budgets")
    assert refused.returncode == 1
    assert "pytest --record-durations --tier library tests/cli/test_b.py tests/etcd/test_a.py" in refused.stdout
    run_pytest("--record-durations", "-n", "1")
    assert {group: duration.cases for group, duration in read_durations(tmp_path).items()} == {
        ("core", "tests/etcd/test_a.py"): 1,
        ("ci", "tests/cli/test_b.py"): 1,
        ("library", "tests/etcd/test_a.py"): 2,
        ("library", "tests/cli/test_b.py"): 2,
    }
    assert run_pytest("--check-budgets").returncode == 0


def test_a_file_that_ran_in_part_is_not_recorded(run_pytest, tmp_path):
    done = run_pytest("--record-durations", "--tier", "library", "-k", "lesson[b]")
    assert "Not recorded: tests/cli/test_b.py (1 of 2 cases passed)" in done.stdout
    assert read_durations(tmp_path) == {}


def test_a_skipped_case_is_not_recorded_as_a_fast_one(run_pytest, tmp_path):
    (tmp_path / "tests/cli/test_b.py").write_text(f"{TESTS}def test_other_system(): pytest.skip()")
    run_pytest("--record-durations", "--tier", "ci")
    assert [duration.cases for duration in read_durations(tmp_path).values()] == [1]


def test_an_unknown_part_is_an_error(run_pytest, tmp_path):
    (tmp_path / "tests/cli/test_b.py").write_text(TESTS.replace("library", "libary"))
    assert "takes one positional argument: browser, library" in run_pytest("--check-budgets").stderr


def test_new_cases_count_against_the_budget():
    group = Group("core", "tests/etcd/test_a.py")
    recorded = {group: Duration(BUDGET_SECONDS["core"] / 2, 10)}
    assert list(budget_problems({group: 20}, recorded)) == []
    (problem,) = budget_problems({group: 21}, recorded)
    assert problem.startswith("The tier core takes")
    assert problem.endswith(group.file)


def test_one_slower_file_is_not_taken_for_a_slower_machine():
    recorded = {Group("ci", str(number)): Duration(10, 1) for number in range(20)}
    slower = {Group("ci", "0"): Duration(100, 1)}
    assert machine_slowdown(slower, recorded) == 1
    assert machine_slowdown(dict.fromkeys(recorded, Duration(30, 2)) | slower, recorded) == 1.5


def test_an_async_test_that_waits_for_ever_fails_where_it_waits(run_pytest, tmp_path):
    (tmp_path / "tests/test_waiting.py").write_text(WAITING)
    done = run_pytest("tests/test_waiting.py")
    assert done.returncode == 1
    assert "still running after 1 day, 0:00:00 of virtual time" in done.stdout
    assert "await asyncio.Event().wait()" in done.stdout
