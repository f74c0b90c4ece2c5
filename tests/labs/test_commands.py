"""`kubesim lab`, from the student's side."""

import json
import os
import re
from pathlib import Path

import pytest

from kubesim.cli.learn import lab_check
from kubesim.cli.shared import trust
from kubesim.extras import install_advice
from kubesim.labs import checker
from kubesim.labs.library import library, load_lab
from tests.cli.conftest import Call, call

__all__ = ["call"]

SOLVES_FIRST_STAGE = "import time\nfrom api import create\ncreate('one')\nprint('done')\ntime.sleep(60)\n"
SOLVES_BOTH_STAGES = "import time\nfrom api import create\ncreate('one')\ncreate('two')\ntime.sleep(60)\n"


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    trust.remember_trust(tmp_path / "home" / trust.TRUSTED_LIST, tmp_path / "teacher" / "configmaps")
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def started(lab_directory: Path, call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    assert call("lab", "start", str(lab_directory)).code == 0
    monkeypatch.chdir("configmaps")


def test_start_creates_the_starter_and_only_the_first_text(call: Call) -> None:
    assert {"name": "scheduler", "stages": 8, "title": "Write a scheduler"} in json.loads(
        call("lab", "list", "-o", "json").out
    )
    code, _, err = call("lab", "start", "scheduler")
    assert (code, err) == (0, "")
    assert sorted(os.listdir("scheduler")) == ["README.md", "kubesim-lab.yaml", "scheduler.py", "stage-1-bind.md"]
    code, _, err = call("lab", "start", "scheduler")
    assert (code, "already exists" in err) == (2, True)


@pytest.mark.usefixtures("started")
def test_a_student_advances_stage_by_stage(call: Call) -> None:
    code, out, _ = call("lab", "check", "../configmaps")
    assert "run `kubesim lab hint ../configmaps`" in out
    assert (code, out.splitlines()[:3]) == (1, ["FAIL  1  The first one", "", "Broken rule: missing"])
    assert not Path("stage-2-second.md").exists()
    assert "Call create." not in call("lab", "hint").out
    assert "Hint 2 of 2 for missing\nCall create." in call("lab", "hint").out

    Path("main.py").write_text(SOLVES_FIRST_STAGE)
    code, out, _ = call("lab", "check", "--report")
    assert (code, out.splitlines()[:2]) == (1, ["PASS  1  The first one", "FAIL  2  The second one"])
    assert "0:00.000  mine  | done" in out
    assert Path("stage-2-second.md").exists()
    assert "configmaps: second" in Path("report.html").read_text()

    Path("main.py").write_text(SOLVES_BOTH_STAGES)
    code, out, _ = call("lab", "check")
    assert (code, out.splitlines()[-1]) == (0, "All 2 stages pass.")
    assert call("lab", "hint").code == 2
    assert [stage["number"] for stage in json.loads(call("lab", "check", "--stage=2", "-o", "json").out)["stages"]] == [
        2
    ]


@pytest.mark.usefixtures("started")
def test_watch_checks_the_failed_stage_first_after_each_change(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    versions = iter([SOLVES_FIRST_STAGE, SOLVES_FIRST_STAGE + "\n", SOLVES_BOTH_STAGES])

    def save_next_version() -> None:
        if (code := next(versions, None)) is None:
            raise KeyboardInterrupt
        before = Path("main.py").stat().st_mtime
        Path("main.py").write_text(code)
        os.utime("main.py", (before + 2, before + 2))

    monkeypatch.setattr(lab_check, "pause", save_next_version)
    code, out, _ = call("lab", "check", "--watch")
    checks = [[line[:7] for line in each.splitlines() if line[:4] in ("PASS", "FAIL")] for each in out.split("Waiting")]
    assert checks == [["FAIL  1"], ["PASS  1", "FAIL  2"], ["FAIL  2"], ["PASS  1", "PASS  2"], []]
    assert code == 130


def test_a_teachers_lab_runs_only_with_consent(
    lab_directory: Path, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("home", trust.TRUSTED_LIST).unlink()
    (lab_directory / "lab.py").write_text("print('it ran')")
    monkeypatch.setattr(trust, "has_terminal", lambda: True)
    monkeypatch.setattr("click.confirm", lambda *_, **__: False)
    Path("kubesim-lab.yaml").write_text("lab: teacher/configmaps")
    for arguments in (("start", str(lab_directory)), ("check",), ("hint",)):
        code, out, err = call("lab", *arguments)
        assert (code, out) == (2, "")
        assert "runs Python on this machine (lab.py), and you do not trust it" in err
        assert "must define `LAB" in call("lab", *arguments, "--allow-scripts").err


def test_a_missing_client_library_is_named_with_its_extra(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checker, "find_spec", lambda _: None)
    code, _, err = call("lab", "start", "scheduler")
    assert (code, install_advice("labs") in err) == (2, True)


@pytest.mark.parametrize(
    ("config", "arguments", "message"),
    [
        ("", (), "kubesim lab start NAME"),
        ("lab: schedular", (), 'did you mean "scheduler"?'),
        ("lab: [", (), "kubesim-lab.yaml: while parsing"),
        ("lab: scheduler\ncommand: x", (), "unknown field `command`"),
        ("lab: scheduler\ncommands: {mine: python a.py}", (), "this lab has: my-scheduler"),
        ("lab: scheduler\ncommands: {my-scheduler: ./scheduler}", (), "there is no program"),
        ("lab: kubelet\ncommands: {my-kubelet: go run .}", (), "can only be written in Python"),
        ("lab: store\ncommands: {my-store: go run .}", (), "can only be written in Python"),
        ("lab: scheduler", (), "there is no file"),
        ("lab: scheduler", ("--stage=9",), "has stages 1 to 8"),
    ],
)
def test_bad_input_is_explained(config: str, arguments: tuple[str, ...], message: str, call: Call) -> None:
    Path("kubesim-lab.yaml").write_text(config)
    code, _, err = call("lab", "check", *arguments)
    assert code == 2
    assert message in err


@pytest.mark.usefixtures("started")
def test_the_whole_output_and_traceback_are_in_a_file_that_the_failure_names(call: Call) -> None:
    code = "for number in range(20): print('line', number)\nprint('x' * 900)\nbreakpoint()\ndef fail(): 1 / 0\nfail()"
    Path("main.py").write_text(code)

    exit_code, out, err = call("lab", "check")

    assert (exit_code, "skipped the breakpoint at main.py:3" in err) == (1, True)
    assert "line 14" not in out
    assert "(lines left out: 15 of the 21 that your program printed)" in out
    assert "is in lab-output.txt" in out
    output, traceback = Path("lab-output.txt").read_text().split("Traceback (most recent call last):\n")
    printed = [*(f"line {number}" for number in range(20)), "x" * 900]
    assert output.splitlines() == [f"0:00.000  mine  {line}" for line in printed]
    assert re.findall(r'main.py", line (\d)|(ZeroDivisionError)', traceback) == [
        ("5", ""),
        ("4", ""),
        ("", "ZeroDivisionError"),
    ]


@pytest.mark.usefixtures("started")
def test_a_program_that_ends_the_process_fails_its_stage(call: Call) -> None:
    Path("main.py").write_text("import posix\nprint('last words')\nposix._exit(0)")
    code, out, _ = call("lab", "check", "--stage=2", "-o", "json")
    result = json.loads(out)
    [stage] = result["stages"]
    assert (code, stage["number"], stage["failure"]["rule"]) == (1, 2, "crash")
    assert "last words" in Path(result["output_file"]).read_text()
    assert "crash" in call("lab", "hint").out


GENERATED_LAB = """
from kubesim.labs import Step, Workload

class Number(Step, int):
    __str__ = int.__repr__

async def crashes(run):
    run.note_fault("delay the start")
    await run.start()

async def rejects(run, steps):
    await run.start()
    raise RuleViolationError("rejected", "No case passes.")

WORKLOAD = Workload(lambda random: [Number(random.randrange(10**9))], rejects)
crashes.__name__ = "first"
LAB = Lab(programs=LAB.programs, cluster=LAB.cluster, stages=[Stage(crashes), Stage(first, workload=WORKLOAD)])
"""


@pytest.mark.usefixtures("started")
def test_a_seed_selects_the_workload_and_the_program_does_not_get_it(call: Call, lab_directory: Path) -> None:
    with (lab_directory / "lab.py").open("a") as file:
        file.write(GENERATED_LAB)
    Path("main.py").write_text("import os, sys\nprint(sys.orig_argv, os.environ)\n" + SOLVES_FIRST_STAGE)

    examples = [call("lab", "check", "--stage=2", *seed).out for seed in ((), ("--seed=987654321",))]

    assert [re.findall(r"\(seed (\d+)\)", out) for out in examples] == [["1"], ["987654321"]]
    assert len({re.findall(r"\n +1\. (\d+)\n", out)[0] for out in examples}) == 2
    output = Path("lab-output.txt").read_text()
    assert ("KUBECONFIG" in output, "987654321" in output) == (True, False)


@pytest.mark.usefixtures("started")
def test_a_stage_that_passes_lists_the_crashes_after_its_faults(call: Call, lab_directory: Path) -> None:
    with (lab_directory / "lab.py").open("a") as file:
        file.write(GENERATED_LAB)
    Path("main.py").write_text("from api import create\ncreate('one')\n{}['key']")
    code, out, _ = call("lab", "check", "--stage=1")
    assert (code, "Your program crashed with KeyError: 'key' [main.py:3]" in out) == (0, True)


def test_start_prints_a_cd_that_works(call: Call) -> None:
    assert "  cd 'my lab'\n" in call("lab", "start", "store", "my lab").out
    assert "  cd ./-lab\n" in call("lab", "start", "store", "./-lab").out


def test_a_script_of_the_starter_stays_executable(call: Call, lab_directory: Path) -> None:
    (lab_directory / "starter" / "main.py").chmod(0o555)
    call("lab", "start", str(lab_directory))
    assert [Path("configmaps", name).stat().st_mode & 0o700 for name in ("main.py", "api.py")] == [0o700, 0o600]


def test_start_beside_the_lab_itself_asks_for_a_directory(lab_directory: Path, call: Call) -> None:
    assert "is the lab itself" in call("lab", "start", str(lab_directory), str(lab_directory)).err


def test_the_list_counts_the_stages_that_each_lab_defines(call: Call) -> None:
    listed = {row["name"]: row["stages"] for row in json.loads(call("lab", "list", "-o", "json").out)}
    assert listed == {name: len(load_lab(name).definition.stages) for name in library()}
