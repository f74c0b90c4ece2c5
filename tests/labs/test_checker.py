"""The verdicts that apply in every lab, and the interfaces for labs whose code does more than use the API."""

import os
import sys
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
from kubesim.labs.results import Failure, LabResult, ScoreRow
from kubesim.labs.run import crash_violation, describe_error
from kubesim.labs.submission import Config, Submission, read_config, split_command
from kubesim.testing.test_run.errors import ExitError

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
        "while True:\n    for number in range(10**9):\n        if number:\n            last = number",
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


def test_a_stage_that_is_named_twice_counts_once(lab_directory: Path, write_program: WriteProgram) -> None:
    assert len(check_lab(load_lab(str(lab_directory)), write_program("create('one')"), stages=[1, 1]).stages) == 1


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("LAB.stages.append(first)", r"Stage\(SCRIPT\)"),
        ("LAB = Lab(stages=Stage(first))", "must define"),
        ("LAB.stages[0] = Stage(first, programs=['typo'])", "no program to start"),
        ("async def rule(run, write): pass\nLAB.rules.append(rule)", "not `async def`"),
    ],
)
def test_a_lab_that_cannot_check_is_rejected(
    code: str, message: str, lab_directory: Path, write_program: WriteProgram
) -> None:
    extend_lab(lab_directory, code)
    with pytest.raises(LabError, match=message):
        check_lab(load_lab(str(lab_directory)), write_program("create('one')"))


def test_one_of_two_programs_that_sends_no_request_gets_a_verdict(
    lab_directory: Path, write_program: WriteProgram
) -> None:
    extend_lab(lab_directory, "LAB.programs.append(StudentProgram('idle', 'python main.py'))")
    student = write_program("import os\ncreate('other') if os.environ['HOSTNAME'] == 'mine' else time.sleep(1)")
    assert failure_of(lab_directory, student).rule == "no-requests"


def test_a_request_counts_once_after_a_second_start(lab_directory: Path, write_program: WriteProgram) -> None:
    script = """
async def expect(run, name):
    await run.start()
    await run.cluster.remove("mine")
    await run.start()
    raise RuleViolationError("count", str(run.connection.requests.total()))
"""
    extend_lab(lab_directory, script)
    assert failure_of(lab_directory, write_program("create(f'at-{time.time()}')")).message == "2"


def test_the_rules_see_each_object_of_a_deleted_collection(lab_directory: Path, write_program: WriteProgram) -> None:
    rule = """
@LAB.rules.append
def rule(run, write):
    if write.verb == "delete":
        raise RuleViolationError("deleted", write.before["metadata"]["name"])
"""
    extend_lab(lab_directory, rule)
    student = write_program("import deleting\ncreate('kept')\ncreate('gone')\ndeleting.create('')")
    request = (student / "api.py").read_text()
    (student / "deleting.py").write_text(
        request.replace('", body, headers', '?fieldSelector=metadata.name=gone", method="DELETE"')
    )
    assert failure_of(lab_directory, student).message == "gone"


def test_a_text_may_begin_with_a_byte_order_mark(lab_directory: Path) -> None:
    (lab_directory / "README.md").write_text("# Title", encoding="utf-8-sig")
    assert load_lab(str(lab_directory)).introduction == "# Title"


@pytest.mark.parametrize("content", [b"lab: store\ncommands:\nsettings:\n  # a: b\n", "lab: store".encode("utf-16")])
def test_a_configuration_may_have_empty_sections_or_be_utf_16(content: bytes, tmp_path: Path) -> None:
    (tmp_path / "kubesim-lab.yaml").write_bytes(content)
    assert read_config(tmp_path) == Config("store")


def test_a_command_keeps_its_options_and_windows_paths(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.system.processes.IS_WINDOWS", True)
    assert split_command(r"bin\mine --plugin=a.py", tmp_path) == [r"bin\mine", "--plugin=a.py"]


def test_a_python_installation_in_the_students_directory_is_not_their_code(lab_directory: Path) -> None:
    submission = Submission(Path(os.__file__).parents[2], load_lab(str(lab_directory)).definition)
    files = (os.__file__, ".venv/lib/site-packages/six.py", "my-packages/main.py")
    assert [submission.owns(str(submission.directory / file)) for file in files] == [False, False, True]


def test_a_module_of_a_neighboring_solution_is_the_students_code(tmp_path: Path) -> None:
    (tmp_path / "finale").mkdir()
    (tmp_path / "kubelet").mkdir()
    (tmp_path / "kubelet" / "kubesim-lab.yaml").write_text("commands: {my-kubelet: python -m main}")
    assert Submission(tmp_path / "finale", load_lab("finale").definition).owns(str(tmp_path / "kubelet" / "main.py"))


def test_an_exit_message_is_quoted(lab_directory: Path, tmp_path: Path) -> None:
    submission = Submission(tmp_path, load_lab(str(lab_directory)).definition)
    messages = [crash_violation(ExitError(status), submission).message for status in (2, "no nodes")]
    assert messages == ["Your program exited with 2.", 'Your program exited with the message "no nodes".']


def test_a_long_error_without_spaces_keeps_its_beginning() -> None:
    assert describe_error(ValueError("x" * 500)) == f"ValueError: {'x' * 400} …"


def test_an_api_exception_is_described_by_its_message() -> None:
    text = "(409)\nReason: Conflict\nHTTP response headers: HTTPHeaderDict({'Date': 'today'})\nHTTP response body: "
    error = ValueError(text + r'{"kind":"Status","message":"pods \"web\" already exists","code":409}')
    assert describe_error(error) == 'ValueError: (409) Reason: Conflict: pods "web" already exists'


@pytest.mark.parametrize("replaces", ["", "replicaset-controller"])
def test_a_score_may_be_a_number_and_needs_no_built_in_process(
    replaces: str, lab_directory: Path, write_program: WriteProgram
) -> None:
    code = f"""
async def measure(run):
    await first(run)
    run.score["requests"] = run.connection.requests.total()

PROGRAMS = [StudentProgram("mine", "python main.py", replaces="{replaces}")]
LAB = Lab([Stage(first, programs="mine")], PROGRAMS, cluster=LAB.cluster, score=Stage(measure))
"""
    extend_lab(lab_directory, code)
    result = check_lab(load_lab(str(lab_directory)), write_program("create('one')"))
    assert result.score == (ScoreRow("requests", "1", "-"),)


def test_imported_code_can_import_and_pickle_in_a_function(lab_directory: Path, write_program: WriteProgram) -> None:
    extend_lab(lab_directory, STORE_LAB)
    student = write_program(
        """
        class Entry: pass
        def answer():
            import late, pickle
            return pickle.loads(pickle.dumps((late.ANSWER, Entry(), create)))[0]
        """
    )
    (student / "late.py").write_text("ANSWER = 42")
    assert check_lab(load_lab(str(lab_directory)), student).failed_stage is None
    assert "late" not in sys.modules
    assert str(student) not in sys.path


def test_the_files_of_a_conda_environment_are_not_watched(tmp_path: Path) -> None:
    for name in ("store.py", "env/conda-meta/history", "env/lib/os.py"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert list(Submission(tmp_path, load_lab("store").definition).program_files()) == [tmp_path / "store.py"]


@pytest.mark.skipif(sys.platform != "linux", reason="other systems may reject the stack size")
def test_a_thread_that_cannot_start_is_a_crash(lab_directory: Path, write_program: WriteProgram) -> None:
    student = write_program(
        """
        size = threading.stack_size(2**60)
        try: threading.Thread().start()
        finally: threading.stack_size(size)
        """
    )
    assert failure_of(lab_directory, student).message.startswith("Your program crashed with RuntimeError")


def test_a_variable_that_names_a_python_file_is_no_script(tmp_path: Path) -> None:
    assert split_command("PLUGIN=a.py python b.py", tmp_path) == ["PLUGIN=a.py", "python", str(tmp_path / "b.py")]
