"""Generated workloads, their shrinking, and what a crash after a fault means for a stage."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import pytest

from kubesim.labs import Step, load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.errors import LabError
from kubesim.labs.results import StageResult
from kubesim.labs.workloads import Case, shrink

WriteProgram = Callable[[str], Path]

GENERATED_LAB = """
from dataclasses import dataclass
from kubesim.labs import Step, Workload

@dataclass(frozen=True)
class Add(Step):
    amount: int

    def __str__(self):
        return f"add {self.amount}"

    def simpler(self):
        return [Add(self.amount - 1)] if self.amount else []

def generate(random):
    return [Add(random.randrange(1, 9)) for _ in range(8)]

async def add(run, steps):
    if len(steps) == 1:
        raise RuleViolationError("another-rule", "There is one step.")
    if (total := sum(step.amount for step in steps)) > LIMIT:
        raise RuleViolationError("too-much", f"The total is {total}.")

async def first(run):
    pass

LAB = Lab(cluster=LAB.cluster, stages=[Stage(first, workload=Workload(generate, add, cases=3, shrink_runs=RUNS))])
"""
FAULTY_LAB = """
async def first(run):
    run.note_fault("etcd is slow")
    await expect(run, "one")
    await run.wait(15)

LAB = Lab(programs=LAB.programs, cluster=LAB.cluster, stages=[Stage(first, must_keep_running=MUST_KEEP_RUNNING)])
"""


def first_stage(lab_directory: Path, code: str, student: Path, seed: int = 1) -> StageResult:
    with (lab_directory / "lab.py").open("a") as file:
        file.write(code)
    return check_lab(load_lab(str(lab_directory)), student, seed=seed).stages[0]


@dataclass(frozen=True)
class Number(Step):
    value: int


def test_shrinking_keeps_the_steps_that_matter_in_their_order() -> None:
    needed = (Number(3), Number(17))
    assert shrink(tuple(map(Number, range(24))), lambda case: set(needed) <= set(case), runs=30) == needed


def test_shrinking_stops_after_its_runs() -> None:
    tried: list[Case] = []

    def still_fails(case: Case) -> bool:
        tried.append(case)
        return False

    case = tuple(map(Number, range(24)))
    assert shrink(case, still_fails, runs=5) == case
    assert len(tried) == 5


def test_generated_cases_run_after_the_fixed_example(lab_directory: Path, tmp_path: Path) -> None:
    stage = first_stage(lab_directory, f"LIMIT = 100\nRUNS = 0\n{GENERATED_LAB}", tmp_path)
    assert (stage.runs, stage.failure) == (4, None)


def test_a_failing_case_is_shrunk_to_one_that_breaks_the_same_rule(lab_directory: Path, tmp_path: Path) -> None:
    failure = first_stage(lab_directory, f"LIMIT = 0\nRUNS = 30\n{GENERATED_LAB}", tmp_path, seed=7).failure
    assert failure is not None
    assert (failure.message, failure.example, failure.seed) == ("The total is 1.", ("add 1", "add 0"), 7)


def test_the_seed_selects_the_cases(lab_directory: Path, tmp_path: Path) -> None:
    first = first_stage(lab_directory, f"LIMIT = 0\nRUNS = 0\n{GENERATED_LAB}", tmp_path).failure
    same = first_stage(lab_directory, "", tmp_path).failure
    other = first_stage(lab_directory, "", tmp_path, seed=2).failure
    assert first is not None
    assert other is not None
    assert same == first
    assert other.example != first.example


def test_an_error_in_a_generator_is_an_error_in_the_lab(lab_directory: Path, tmp_path: Path) -> None:
    with pytest.raises(LabError, match=r"the lab has an error at .*lab\.py:\d+: TypeError"):
        first_stage(lab_directory, f"RUNS = 0\n{GENERATED_LAB}\nAdd = None\n", tmp_path)


@pytest.mark.parametrize(("ending", "location"), [("1 / 0", "main.py:4"), ("raise SystemExit(1)", ""), ("pass", "")])
def test_a_program_that_ends_fails_a_stage_about_errors(
    ending: str, location: str, lab_directory: Path, write_program: WriteProgram
) -> None:
    student = write_program(f"create('one')\n{ending}")
    failure = first_stage(lab_directory, f"MUST_KEEP_RUNNING = True\n{FAULTY_LAB}", student).failure
    assert failure is not None
    assert (failure.rule, failure.location) == ("unhandled-error", location)
    assert load_lab(str(lab_directory)).hints(failure.rule)


def test_other_stages_pass_and_list_each_crash_once(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program("try:\n    create('one')\nexcept OSError as error:\n    error.close()\n1 / 0")
    stage = first_stage(lab_directory, f"MUST_KEEP_RUNNING = False\n{FAULTY_LAB}", student)
    assert stage.failure is None
    assert [(crash.message, crash.location) for crash in stage.crashes] == [
        ("Your program crashed with ZeroDivisionError: division by zero", "main.py:7")
    ]
