"""The verdicts that apply in every lab, and the interfaces for labs whose code does more than use the API."""

from collections.abc import Callable
from pathlib import Path

import msgspec
import pytest

from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording.moments import recorded
from kubesim.history.recording.writer import decode_lines
from kubesim.labs import load_lab, watchdog
from kubesim.labs.checker import check_lab
from kubesim.labs.errors import LabError
from kubesim.labs.results import Failure, LabResult

WriteProgram = Callable[[str], Path]


def failure_of(lab_directory: Path, student: Path) -> Failure:
    failed = check_lab(load_lab(str(lab_directory)), student).failed_stage
    assert failed is not None
    assert failed.failure is not None
    return failed.failure


def extend_lab(lab_directory: Path, code: str) -> None:
    with (lab_directory / "lab.py").open("a") as file:
        file.write(code)


def test_a_broken_rule_ends_the_run_at_the_write(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program("time.sleep(2)\nprint('before')\ncreate('forbidden')\nprint('after')")
    failure = failure_of(lab_directory, student)
    assert (failure.rule, failure.message) == ("wrong-name", "You created forbidden.")
    assert (failure.location, failure.source) == ("api.py:12", "urllib.request.urlopen(request).close()")
    assert [(line.seconds, line.actor, line.text) for line in failure.timeline] == [
        (0, "lab", "starts mine"),
        (2, "mine", "before"),
        (2, "mine", "create configmap forbidden  [api.py:12]"),
    ]


def test_a_recording_ends_with_the_verdict(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program("print('hello')\ncreate('forbidden')")
    [stage] = check_lab(load_lab(str(lab_directory)), student, records=True).stages
    lines = narrate_moments(recorded(decode_lines(stage.recording.encode().splitlines())))
    assert [(line.actor, line.text, line.style) for line in lines] == [
        ("lab", "starts mine", "step"),
        ("mine", "hello", "output"),
        ("lab", "You created forbidden. api.py:12", "failed"),
    ]


def test_the_result_is_plain_data_and_the_same_every_time(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program("import random\nprint(random.random(), time.time())\ncreate('two')\ntime.sleep(60)")
    lab = load_lab(str(lab_directory))
    result = check_lab(lab, student, keep_going=True)
    assert [stage.failure is None for stage in result.stages] == [False, True]
    assert msgspec.json.decode(msgspec.json.encode(result), type=LabResult) == result
    assert check_lab(lab, student, keep_going=True) == result


@pytest.mark.parametrize(
    ("code", "rule", "location"),
    [
        ("create('other')\n{}['key']", "crash", "main.py:4"),
        ("def broken(:", "crash", "main.py:3"),
        ("import not_installed", "crash", "main.py:3"),
        ("raise SystemExit(2)", "crash", ""),
        ("input()", "crash", "main.py:3"),
        ("threading.Thread(target=lambda: 1 / 0).start()\ntime.sleep(60)", "thread-crash", "main.py:3"),
        ("def main(): create('one')", "no-requests", ""),
        ("for number in range(1000): create(f'map-{number}')", "busy-loop", "api.py:12"),
    ],
)
def test_a_program_that_cannot_work_gets_a_rule_with_hints(
    code: str, rule: str, location: str, lab_directory: Path, write_program: WriteProgram
) -> None:
    failure = failure_of(lab_directory, write_program(code))
    assert (failure.rule, failure.location) == (rule, location)
    assert load_lab(str(lab_directory)).hints(rule)


@pytest.mark.parametrize(
    "code",
    [
        "while True:\n    total = 1\n    total += 1",
        "while True:\n    try:\n        sum(range(10))\n    except BaseException:\n        pass",
        "def spin():\n    while True: pass\nthreading.Thread(target=spin).start()\ntime.sleep(60)",
        "while True: time.sleep(0)",
    ],
)
def test_an_endless_loop_is_interrupted(
    code: str, lab_directory: Path, write_program: WriteProgram, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watchdog, "STALL_CPU_SECONDS_MAX", 1)
    failure = failure_of(lab_directory, write_program(code))
    assert failure.rule == "endless-loop"
    assert failure.source.startswith("while True:")


STORE_LAB = """
async def first(run):
    if (answer := run.import_file("main.py").answer()) != 42:
        raise RuleViolationError("wrong-answer", f"You returned {answer}.")

LAB = Lab(cluster=LAB.cluster, stages=[Stage(first)])
"""


@pytest.mark.parametrize(
    ("body", "rule", "location"),
    [
        ("return 41", "wrong-answer", ""),
        ("return 1 / 0", "crash", "main.py:4"),
        ("raise SystemExit(0)", "crash", "main.py:4"),
        ("while True: pass", "endless-loop", "main.py:4"),
    ],
)
def test_a_lab_can_call_the_students_code_directly(
    body: str,
    rule: str,
    location: str,
    lab_directory: Path,
    write_program: WriteProgram,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watchdog, "STALL_CPU_SECONDS_MAX", 1)
    extend_lab(lab_directory, STORE_LAB)
    failure = failure_of(lab_directory, write_program(f"def answer():\n    {body}"))
    assert (failure.rule, failure.location) == (rule, location)


def test_a_program_can_block_on_a_call_into_the_cluster(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program(
        """
        from kubesim.labs import RuleViolationError, current_run
        run = current_run()
        run.call_blocking(lambda: run.wait(3))
        def refuse():
            raise RuleViolationError("refused", f"At {run.now:g} s.")
        run.call_blocking(refuse)
        """
    )
    failure = failure_of(lab_directory, student)
    assert (failure.message, failure.location) == ("At 3 s.", "main.py:8")


def test_the_fault_search_reports_the_fault_that_a_program_does_not_survive(
    lab_directory: Path, write_program: WriteProgram
) -> None:
    extend_lab(
        lab_directory,
        """
from kubesim.labs import FaultSearch
from kubesim.testing import faults

SEARCH = FaultSearch(faults.refused_writes())
LAB = Lab(programs=LAB.programs, cluster=LAB.cluster, stages=[Stage(first, search=SEARCH)])
""",
    )
    student = write_program("try:\n    create('one')\nexcept OSError as error:\n    error.close()\ntime.sleep(600)")
    failure = failure_of(lab_directory, student)
    assert failure.faults == ("server error at write 1",)
    assert failure.message == "Expected within 65 s: one exists. But not yet."


def test_an_error_in_the_lab_is_not_blamed_on_the_student(lab_directory: Path, write_program: WriteProgram) -> None:
    extend_lab(lab_directory, "LAB.rules.append(lambda run, write: write.typo)\n")
    with pytest.raises(LabError, match=r"the lab has an error at .*lab\.py:\d+: AttributeError"):
        check_lab(load_lab(str(lab_directory)), write_program("create('one')"))


def test_the_watchdog_does_not_keep_the_students_variables_alive(
    lab_directory: Path, write_program: WriteProgram
) -> None:
    extend_lab(lab_directory, STORE_LAB)
    student = write_program(
        """
        import weakref
        def use(value):
            time.sleep(0.2)  # In real time, so the watchdog samples the run.
            return weakref.ref(value)
        def answer():
            return 41 if use(set())() is not None else 42
        """
    )
    assert check_lab(load_lab(str(lab_directory)), student).failed_stage is None
