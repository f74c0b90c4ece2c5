"""`kubesim grade` for labs, from the teacher's side."""

import json
import shutil
from collections.abc import Mapping
from pathlib import Path
from zipfile import ZipFile

import msgspec
import pytest

from kubesim.grading.labs.process import location_in_stacks
from kubesim.grading.labs.submissions import LabSubmission, prepare, read_students
from kubesim.grading.labs.worker import shortened
from kubesim.labs import load_lab
from kubesim.labs.results import Crash, Failure, StageResult
from kubesim.labs.submission import Config, Submission, read_config
from kubesim.sim import threads
from tests.cli.conftest import Call, call
from tests.labs.conftest import API

__all__ = ["call"]

pytestmark = pytest.mark.timeout(600)

FIRST = "import os, time\nfrom api import create\ncreate('one')\n"
# Stage 1 ends as soon as its ConfigMap exists, so only stage 2 reaches the code after this.
UNTIL_SECOND = f"{FIRST}time.sleep(3)\n"
MANY_THREADS = "import threading\nfor _ in range(260): threading.Timer(60, print).start()\n"


def write_tree(directory: Path, files: Mapping[str, str]) -> Path:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return directory


def write_class(directory: Path, programs: Mapping[str, str]) -> str:
    for student, code in programs.items():
        write_tree(directory / student, {"main.py": code, "api.py": API})
    return str(directory)


def submissions_in(tmp_path: Path, files: Mapping[str, str], *names: str) -> dict[tuple[str, str], LabSubmission]:
    with ZipFile(tmp_path / "export.zip", "w") as archive:
        for path, text in files.items():
            archive.writestr(path, text)
    labs = [load_lab(name) for name in names]
    students, _ = read_students(tmp_path / "export.zip", labs)
    return {
        (name, lab.name): prepare(name, student, lab, names, tmp_path / name / lab.name)
        for name, student in students.items()
        for lab in labs
    }


def test_a_runaway_program_fails_only_its_student(call: Call, lab_directory: Path, tmp_path: Path) -> None:
    programs = {
        "exits": f"{UNTIL_SECOND}import posix\nposix._exit(0)",
        "floods": f"{UNTIL_SECOND}while True: os.write(1, b'x' * 10**6)",
        "memory": f"{UNTIL_SECOND}data = bytearray(3 * 10**9)",
        "solves": f"{FIRST}breakpoint()\n{MANY_THREADS}create('two')\ntime.sleep(60)",
    }
    students = write_class(tmp_path / "class", programs)
    options = ["--allow-scripts", "--output", "json", "--gradescope", str(tmp_path / "results")]

    code, out, err = call("grade", str(lab_directory), "--students", students, *options)

    assert (code, "not in a sandbox" in err) == (1, True)
    grades = {each["student"]: each for each in map(json.loads, out.splitlines())}
    assert {name: each["points"] for name, each in grades.items()} == {**dict.fromkeys(programs, 1), "solves": 2}
    assert "stage 2: the program ended the process with exit code 0" in grades["exits"]["problem"]
    assert "skipped the breakpoint at main.py:4" in grades["solves"]["notes"][0]
    assert "more than 10 MB" in grades["floods"]["problem"]
    assert "2000 MB of memory" in grades["memory"]["problem"]
    results = json.loads((tmp_path / "results" / "exits" / "results.json").read_text())
    assert [(test["score"], test["max_score"]) for test in results["tests"]] == [(1, 1), (0, 1)]
    assert "exit code 0" in results["tests"][1]["output"]


def test_a_loop_that_cannot_be_interrupted_hits_the_cpu_limit(call: Call, lab_directory: Path, tmp_path: Path) -> None:
    students = write_class(tmp_path / "class", {"ana": "sum(range(10**15))"})
    code, _, err = call("grade", str(lab_directory), "--students", students, "--allow-scripts", "--limit", "3")
    assert (code, "exceeded the limit of 3 s of CPU time" in err) == (1, True)


def test_an_autograder_gets_the_failure_of_each_stage(call: Call, tmp_path: Path) -> None:
    reference = Path(__file__).with_name("solutions") / "store" / "reference" / "store.py"
    code = reference.read_text().replace("entry.revision > after", "entry.revision >= after")
    submission = write_tree(tmp_path / "submission", {"store.py": code, "msgspec.py": "raise SystemExit"})

    call("grade", "store", "--submission", str(submission), "--gradescope", str(tmp_path), "--allow-scripts")

    results = json.loads((tmp_path / "results.json").read_text())
    assert [test["status"] for test in results["tests"][:5]] == ["passed"] * 4 + ["failed"]
    assert results["score"] == sum(test["score"] for test in results["tests"])
    assert results["tests"][4]["name"] == "store: 5. Resuming a watch"
    assert results["tests"][4]["output"].startswith("Broken rule: wrong-event\nwatch('/pods/', send, 6) sent")


def test_no_code_runs_without_consent(call: Call, tmp_path: Path) -> None:
    students = write_tree(tmp_path / "class", {"ana/store.py": f"open({str(tmp_path / 'ran')!r}, 'w')"})
    code, _, err = call("grade", "store", "--students", str(students))
    assert (code, "--allow-scripts" in err, "not in a sandbox" in err) == (2, True, True)
    assert not (tmp_path / "ran").exists()


def test_environments_and_metadata_are_skipped_and_reported(call: Call, tmp_path: Path) -> None:
    write_tree(tmp_path, {"venv/pyvenv.cfg": ""})
    for directory in (".git", ".venv/lib", "__MACOSX", "node_modules", "venv/lib"):
        write_tree(tmp_path / directory, {"store.py": ""})
    _, _, err = call("grade", "store", "--submission", str(tmp_path))
    assert "ignored .git, .venv, __MACOSX, node_modules, venv (metadata of an operating system or a tool)" in err
    assert "no Python file was submitted" in err


def test_an_empty_submission_has_no_points(call: Call, tmp_path: Path) -> None:
    (tmp_path / "ana").mkdir()
    code, out, _ = call("grade", "store", "--students", str(tmp_path), "--output", "csv")
    assert (code, out.splitlines()[1]) == (1, "ana,0,0,8,0,store: no Python file was submitted for this lab")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["store"], "either --students or --submission"),
        (["store", "--agent", "x"], "no --agent"),
        (["store", "impatient-probe", "--students", "."], "impatient-probe is not a lab"),
        (["impatient-probe", "--submission", ".", "--memory", "500"], "only for labs"),
    ],
)
def test_wrong_options_are_explained(call: Call, arguments: list[str], message: str) -> None:
    code, _, err = call("grade", *arguments)
    assert (code, message in err) == (2, True)


def test_an_exercise_in_a_directory_with_the_name_of_a_lab_stays_an_exercise(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    [exercise] = (Path(__file__).parents[2] / "exercises").glob("*-impatient-probe")
    shutil.copytree(exercise, tmp_path / "store")
    (tmp_path / "class" / "ana").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    assert "nothing was submitted" in call("grade", "store", "--students", "class").err


@pytest.mark.parametrize(
    "files",
    [
        {"ana/store.py": "mine", "ben/store.py": ""},
        {"ana.py": "mine", "ben.py": ""},
        {"ana_12_3456_store-1.py": "mine", "ben_13_3457_store.py": ""},
        {"ana_12_assignsubmission_file_/work/store/store.py": "mine", "ben_13_assignsubmission_file_/store.py": ""},
        {"ana/a/store.py": "", "ana/b/store.py": "mine", "ana/b/kubesim-lab.yaml": "lab: store", "ben/store.py": ""},
        {"ana/store.py": "mine", "ana/tests/test.py": "", "ana/old/store.py": "", "ben/store.py": ""},
        {"ana/store.py": "mine", "ana/store_tests/test.py": "", "ben/store.py": ""},
        {"ana/store.py": "mine", "ana/store-backup/store.py": "", "ben/store.py": ""},
        {"ana/src/store.py": "mine", "ana/tests/store/test_put.py": "", "ben/store.py": ""},
        {"ana/my_store.py": "mine", "ana/test_store.py": "", "ben/store.py": ""},
        {"ana/store.py": "mine", "ana/scheduler.py": "", "ana/kubesim-lab.yaml": "lab: scheduler", "ben/store.py": ""},
        {"ana/old-store/store.py": "", "ana/store/store.py": "mine", "ben/store.py": ""},
    ],
)
def test_the_solution_is_found_in_each_layout(tmp_path: Path, files: dict[str, str]) -> None:
    directory = submissions_in(tmp_path, files, "store")["ana", "store"].directory
    assert directory is not None
    assert (directory / "store.py").read_text() == "mine"


def test_each_lab_gets_its_directory(tmp_path: Path) -> None:
    files = {"ana/scheduler/scheduler.py": "", "ana/store/store.py": "", "ben/store.py": ""}
    found = submissions_in(tmp_path, files, "scheduler", "store")
    names = [each.directory and each.directory.name for each in found.values()]
    assert names == ["scheduler", "store", None, "files"]


@pytest.mark.parametrize(
    ("config", "is_used"),
    [
        ("commands: {my-scheduler: python main.py --fast}", True),
        ("commands: {my-scheduler: python -m main}", True),
        ("commands: {my-scheduler: .venv/bin/python -B main.py}", True),
        ("commands: {my-scheduler: ./main.py --plugin=a.py}", True),
        (r"commands: {my-scheduler: python .\main.py}", True),
        (r"commands: {my-scheduler: python ..\ben\scheduler.py}", False),
        ("commands: {my-scheduler: python ../ben/scheduler.py}", False),
        ("commands: {my-scheduler: python /solutions/scheduler.py}", False),
        ("commands: {my-scheduler: python -m kubesim}", False),
        ("commands: {my-scheduler: go run ./cmd --fast}", True),
        ("commands: {my-scheduler: go run ../ben}", False),
        ("commands: {my-scheduler: go run example.com/scheduler@latest}", False),
        ("commands: {my-scheduler: ./scheduler}", False),
        ("commands: {other: python main.py}", False),
        ("{lab: ./easy, settings: {schedulerName: default-scheduler}}", False),
        ("stages: [1", False),
    ],
)
def test_only_commands_that_run_submitted_code_are_used(tmp_path: Path, config: str, is_used: bool) -> None:
    files = {"ana/main.py": "", "ana/cmd/main.go": "", "ana/kubesim-lab.yaml": config, "ben/scheduler.py": ""}
    submission = submissions_in(tmp_path, files, "scheduler")["ana", "scheduler"]
    assert submission.directory is not None
    used = read_config(submission.directory)
    assert used == Config(commands=used.commands)
    assert (bool(used.commands), bool(submission.notes)) == (is_used, not is_used)


def test_a_lack_of_memory_is_not_blamed_on_the_lab(call: Call, lab_directory: Path, tmp_path: Path) -> None:
    file = lab_directory / "lab.py"
    file.write_text(file.read_text().replace('await expect(run, "one")', "raise MemoryError"))
    students = write_class(tmp_path / "class", {"ana": FIRST})
    assert "MB of memory" in call("grade", str(lab_directory), "--students", students, "--allow-scripts", "-ojson").out


def test_the_configuration_of_a_neighboring_solution_cannot_change_the_checks(tmp_path: Path) -> None:
    files = {
        "ana/finale/kubesim-lab.yaml": "lab: finale",
        "ana/scheduler/kubesim-lab.yaml": "{commands: {my-scheduler: ./mine}, settings: {schedulerName: other}}",
        "ana/scheduler/go.mod": "",
        "ana/scheduler/main.go": "",
        "ana/replicaset/kubesim-lab.yaml": "commands: {my-replicaset: python ../../ben/replicaset.py}",
        "ana/kubelet/kubelet (1).py": "mine",
        "ben/replicaset.py": "",
    }
    found = submissions_in(tmp_path, files, "finale")["ana", "finale"]
    assert found.directory is not None
    used = Submission(found.directory, found.lab.definition)
    assert (used.commands["my-scheduler"], used.settings) == (["go", "run", "."], {"schedulerName": ""})
    assert Path(used.commands["my-replicaset"][1]).parent.name == "replicaset"
    assert Path(used.commands["my-kubelet"][1]).read_text() == "mine"
    assert len(found.notes) == 2


def test_a_configuration_that_canvas_has_renamed_is_used(tmp_path: Path) -> None:
    files = {
        "ana_12_3456_kubesim-lab-1.yaml": "commands: {my-scheduler: ./mine}",
        "ana_12_3457_go-1.mod": "",
        "ana_12_3458_main-1.go": "",
    }
    directory = submissions_in(tmp_path, files, "scheduler")["ana", "scheduler"].directory
    assert directory is not None
    assert read_config(directory).commands == {"my-scheduler": "go run ."}
    assert len(list(directory.glob("*.go"))) == 1


@pytest.mark.parametrize(("name", "escaped"), [("ana", "ana"), ("josé", r"jos\xe9")])
def test_a_limit_names_the_line_of_the_thread_that_was_running(tmp_path: Path, name: str, escaped: str) -> None:
    main = f'  File "{tmp_path / escaped / "main.py"}"'
    waiting = f'Thread 0x2:\n  File "{threads.__file__}", line 1 in wait\n{main}, line 3 in watch\n'
    (tmp_path / "output").write_text(f"{waiting}\nThread 0x1:\n{main}, line 9 in main\n")
    submission = Submission(tmp_path / name, load_lab("store").definition)
    assert location_in_stacks(tmp_path / "output", submission) == "main.py:9"


def test_a_message_with_undecodable_bytes_can_be_reported() -> None:
    stage = StageResult(1, "first", "First", 1, Failure("crash", "a\udcff"), crashes=(Crash("a\udcff"),))
    assert msgspec.json.encode(shortened(stage)).count(b'"a?"') == 2


def test_a_file_is_found_if_its_name_contains_that_of_the_starter(tmp_path: Path) -> None:
    files = {"ana/Scheduler.py": "scheduler", "ana/ana_store.py": "store", "ana/test_store.py": ""}
    for (_, lab), found in submissions_in(tmp_path, files, "scheduler", "store").items():
        assert found.directory is not None
        assert (found.directory / f"{lab}.py").read_text() == lab
