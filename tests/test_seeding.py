"""What decides the examples of a property test. Each run is a separate pytest process."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

pytestmark = pytest.mark.timeout(300)

TESTS = """
import json, pathlib, pytest
from hypothesis import given, settings, strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule
from tests.seeding import run_state_machine, seeds

seen = {"given": [], "machine": [], "seeds": [], "timeouts": []}

@pytest.fixture(autouse=True)
def record(request):
    seen["timeouts"].append(request.node.get_closest_marker("timeout").args[0])
    yield
    pathlib.Path("seen.json").write_text(json.dumps(seen))

pytestmark = pytest.mark.timeout(100)

@pytest.mark.parametrize("case", [1, 2])
@settings(max_examples=50)
@given(st.integers())
def test_given(case, number):
    seen["given"].append(number)

class Machine(RuleBasedStateMachine):
    @initialize(number=st.integers())
    def start(self, number):
        seen["machine"].append(number)

    @rule()
    def step(self): ...

@pytest.mark.property
def test_machine():
    run_state_machine(Machine, max_examples=5, stateful_step_count=2)

@pytest.mark.property
def test_loop():
    seen["seeds"] += seeds(2)

def test_that_is_not_selected():
    assert False
"""


def run_pytest(directory: Path, source: str = TESTS, **variables: str) -> tuple[dict[str, Any], str]:
    """The examples that the tests got, and the output."""
    (directory / "test_it.py").write_text(source, encoding="utf-8")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("CI", "PROPERTY_"))}
    environment |= {"PYTHONPATH": str(Path(__file__).parents[1]), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    command = [sys.executable, "-m", "pytest", "-q", "-p", "timeout", "-p", "tests.seeding", "-m", "property"]
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads((directory / "seen.json").read_text(encoding="utf-8")), done.stdout


def test_the_examples_do_not_depend_on_ci_on_names_or_on_imported_modules(tmp_path: Path) -> None:
    first, _ = run_pytest(tmp_path)
    (tmp_path / "literals.py").write_text(f"NUMBERS = {list(range(5000, 5100))}", encoding="utf-8")
    second, _ = run_pytest(tmp_path, "import literals\n" + TESTS.replace("def test_", "def test_renamed_"), CI="1")
    assert first == second
    assert (len(first["given"]), first["seeds"], first["timeouts"]) == (100, [0, 1], [100] * 4)


def test_a_fresh_seed_is_printed_and_repeatable_and_the_scale_multiplies_examples_and_timeouts(tmp_path: Path) -> None:
    fresh, output = run_pytest(tmp_path, PROPERTY_SEED="fresh", PROPERTY_SCALE="3")
    (seed,) = set(re.findall(r"PROPERTY_SEED=(\d+) PROPERTY_SCALE=3", output))
    assert run_pytest(tmp_path, PROPERTY_SEED=seed, PROPERTY_SCALE="3")[0] == fresh
    assert (len(fresh["given"]), len(fresh["seeds"]), fresh["timeouts"]) == (300, 6, [300] * 4)
    assert len(fresh["machine"]) >= 15
    default, _ = run_pytest(tmp_path, PROPERTY_SCALE="3")
    assert [name for name in fresh if fresh[name] == default[name]] == ["timeouts"]
