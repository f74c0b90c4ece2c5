"""Failure files of an earlier release: a replay passes only if the operator is fixed."""

import json
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from click.testing import CliRunner
from hypothesis import strategies as st

from kubesim.api.resources import STORAGE_CLASSES
from kubesim.cli.test.replay_test import replay_test
from kubesim.testing import crd, simulate
from kubesim.testing.conditions.over_time import PRESENT
from kubesim.testing.operators.fault_search.failure_file import DIFFERENCE, REPLAY, FailureFile, read_failure
from tests.stored import RELEASE_0_8, use_later_version
from tests.testing.operators import mistakes
from tests.testing.operators.sites import DEFINITION

STORED = Path(__file__).parents[2] / "golden" / "stored" / "failure-files"
NOT_REACHED = "The recorded failure was not reached"


@pytest.fixture
def replay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Replays a file against an operator, as `kubesim test replay` does."""
    monkeypatch.chdir(tmp_path)

    def run(file: Path, operator: Any, runs: int) -> None:
        @simulate(operator=operator, explore="all", runs=runs, kinds=[crd(DEFINITION)], findings=1)
        async def test(cluster: Any) -> None:
            """Uses the default life cycle."""

        monkeypatch.setenv(REPLAY, str(file))
        monkeypatch.setenv("PYTEST_CURRENT_TEST", f"{read_failure(file).test} (call)")
        test()

    return run


def test_a_recorded_failure_is_reproduced_even_if_a_search_would_only_ask_about_it(replay: Any) -> None:
    """A replay fails if it finds the same difference as the one in the file."""
    with pytest.raises(AssertionError, match="port is 8002 instead of 8001") as failed:
        replay(STORED / "NumbersFromMemory.json", mistakes.NumbersFromMemory, runs=3)
    assert NOT_REACHED not in str(failed.value)


def test_a_file_of_format_2_reproduces_its_failure(replay: Any) -> None:
    with pytest.raises(AssertionError, match="port is 8001 instead of 8002") as failed:
        replay(STORED / "format-2.json", mistakes.NumbersFromMemory, runs=3)
    assert NOT_REACHED not in str(failed.value)


@pytest.mark.parametrize(("release", "has_default_storage"), [("0.2.0", False), ("0.7.0", True), ("0.8.0", True)])
def test_a_file_of_format_3_reproduces_its_failure_with_the_defaults_of_its_release(
    replay: Any, release: str, has_default_storage: bool
) -> None:
    seen = set()

    class RetriesAtOnce(mistakes.RetriesAtOnce):
        def retry(self, key: str) -> None:
            seen.add(bool(PRESENT.get().all(STORAGE_CLASSES)))
            super().retry(key)

    with pytest.raises(AssertionError, match=r"^retries-at-once retries without backoff"):
        replay(STORED.parent / release / "RetriesAtOnce.json", RetriesAtOnce, runs=3)
    assert seen == {has_default_storage}


@pytest.mark.parametrize(("changes", "differs"), [({}, False), ({"reason": "another failure"}, True)])
def test_a_replay_that_fails_for_another_reason_names_the_release_of_its_file(
    replay: Any, changes: dict[str, str], differs: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    file = Path("changed.json")
    file.write_text(json.dumps(json.loads((STORED.parent / "0.7.0" / "RetriesAtOnce.json").read_text()) | changes))
    with pytest.raises(AssertionError, match=r"^retries-at-once retries without backoff"):
        replay(file, mistakes.RetriesAtOnce, runs=3)
    assert ("not the recorded failure. The file is from kubesim 0.7.0" in capsys.readouterr().out) == differs


def test_a_replay_that_misses_the_bug_names_the_releases_in_the_origin_of_its_file(
    replay: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    use_later_version(monkeypatch)
    replay(STORED.parent / "0.8.0" / "RetriesAtOnce.json", mistakes.RetriesLater, runs=3)
    assert f"The file is from {RELEASE_0_8}." in capsys.readouterr().out


def test_a_replay_that_misses_the_bug_searches_again(replay: Any) -> None:
    with pytest.raises(AssertionError, match=f"(?s){NOT_REACHED}.*A new search found.*without backoff"):
        replay(STORED / "RetriesAtOnce.json", mistakes.RetriesAtOnce, runs=150)
    with pytest.raises(AssertionError, match=r"^retries-at-once retries without backoff"):
        replay(Path(".kubesim/test_gen.py-test_RetriesAtOnce-new.json"), mistakes.RetriesAtOnce, runs=3)


@pytest.mark.parametrize(
    ("name", "fixed"), [("NumbersFromMemory", mistakes.NumbersFromState), ("RetriesAtOnce", mistakes.RetriesLater)]
)
def test_a_fixed_operator_passes(replay: Any, name: str, fixed: Any, capsys: pytest.CaptureFixture[str]) -> None:
    replay(STORED / f"{name}.json", fixed, runs=3)
    output = capsys.readouterr().out
    assert NOT_REACHED in output
    assert "found no failure either" in output
    assert "not injected" not in output


def with_fault(fault: dict[str, Any]) -> Path:
    file = Path("changed.json")
    file.write_text(json.dumps({**json.loads((STORED / "RetriesAtOnce.json").read_text()), "faults": [fault]}))
    return file


def test_a_fault_that_is_not_injected_is_reported(replay: Any, capsys: pytest.CaptureFixture[str]) -> None:
    """A fault at a write that the operator no longer makes tests nothing."""
    replay(with_fault({"verb": "refuse", "number": 999}), mistakes.RetriesLater, runs=3)
    assert "was not injected, because the run did not reach it: server error at write 999" in capsys.readouterr().out


def test_an_unknown_fault_is_refused(replay: Any) -> None:
    with pytest.raises(ValueError, match='has no fault "flood"; search again'):
        replay(with_fault({"verb": "flood"}), mistakes.RetriesLater, runs=3)


def test_a_format_1_reason_matches_despite_its_old_wording() -> None:
    """A difference is compared by its details, but any error matches any other error."""
    difference = read_failure(STORED / "NumbersFromMemory.json")
    assert difference.has_reason(f"{DIFFERENCE}  Site blog: status.port is 8002 instead of 8001")
    assert not difference.has_reason(f"{DIFFERENCE}  Site blog: status.port is 8003 instead of 8001")
    error = read_failure(STORED / "RetriesAtOnce.json")
    assert error.has_reason("retries-at-once retries without backoff")
    assert not error.has_reason(f"{DIFFERENCE}  Site blog: status.port is 8002 instead of 8001")


@pytest.mark.usefixtures("replay")
def test_each_case_of_a_test_has_a_separate_file() -> None:
    tests = [f"tests/test_a.py::test_a[{case}]" for case in ("apps/v1", "batch/v1", "<1", ">1", "a" * 300)]
    files = [FailureFile(test=test, faults=(), arguments={}, reason="").write() for test in tests]
    assert [file and read_failure(file).test for file in files] == tests


@pytest.mark.usefixtures("replay")
def test_a_replay_gets_arguments_of_their_original_types(monkeypatch: pytest.MonkeyPatch) -> None:
    values = st.just([b"a", {"b", "c"}, (1, 2)])

    @simulate(nodes=0)
    async def test(cluster: Any, items: Any = values) -> None:
        assert items != [b"a", {"b", "c"}], "reproduced"

    file = FailureFile(test="test", faults=(), arguments={"items": [b"a", {"b", "c"}]}, reason="").write()
    monkeypatch.setenv(REPLAY, str(file))
    monkeypatch.setenv("PYTEST_CURRENT_TEST", "test (call)")
    with pytest.raises(AssertionError, match=r"^reproduced"):
        test()


def test_a_test_that_ran_below_the_root_directory_is_found(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "tests").mkdir()
    monkeypatch.chdir(tmp_path / "tests")
    Path("test_a.py").touch()
    file = FailureFile(test="tests/test_a.py::test_a", faults=(), arguments={}, reason="").write()
    monkeypatch.setattr("subprocess.run", run := Mock(return_value=Mock(returncode=0)))
    assert CliRunner().invoke(replay_test, [str(file)]).exit_code == 0
    assert Path(run.call_args.args[0][-1].removesuffix("::test_a")).is_file()


def test_tests_of_the_same_name_each_keep_their_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    tests = [f"{directory}/test_web.py::test_web" for directory in "abab"]
    paths = [FailureFile(test=test, faults=(), arguments={}, reason="").write() for test in tests]
    assert [read_failure(path).test for path in paths if path] == tests
    assert paths[:2] == paths[2:]
