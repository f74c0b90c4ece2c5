"""The messages of the store lab. test_library.py checks its solutions."""

import re
from pathlib import Path

import pytest

from kubesim.labs import load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.results import Failure

REFERENCE = Path(__file__).with_name("solutions") / "store" / "reference" / "store.py"


def failure_of(directory: Path, stage: int, old: str, new: str) -> Failure:
    assert old in REFERENCE.read_text()
    (directory / "store.py").write_text(REFERENCE.read_text().replace(old, new))
    [result] = check_lab(load_lab("store"), directory, stages=[stage]).stages
    assert result.failure is not None
    return result.failure


def test_a_wrong_result_names_the_call_and_the_return_statement(tmp_path: Path) -> None:
    edit = ("return self.latest.get(key)", "print('reading', key)\n        return self.history[-1]")
    failure = failure_of(tmp_path, 1, *edit)
    assert failure.message == (
        "get('/nodes/node-1') returned ('/pods/db', None, 6), but it must return ('/nodes/node-1', 'Ready', 2)."
    )
    assert failure.source == "return self.history[-1]"
    assert [line.text for line in failure.timeline[-2:]] == ["calls get('/nodes/node-1')", "reading /nodes/node-1"]
    assert failure_of(tmp_path, 1, *edit) == failure


def test_a_wrong_event_names_the_line_that_sent_it(tmp_path: Path) -> None:
    failure = failure_of(tmp_path, 4, "if key.startswith(prefix):", "if True:")
    assert (failure.rule, failure.source) == ("wrong-event", "send(entry)")


@pytest.mark.parametrize("stage", [1, 8])
@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        ("class Store:", "class Store", "SyntaxError"),
        ("class Store:", "class Database:", "must define the class Store"),
        ("return entry.revision", "raise SystemExit(3)", "SystemExit"),
    ],
)
def test_an_exception_is_a_crash(tmp_path: Path, stage: int, old: str, new: str, error: str) -> None:
    failure = failure_of(tmp_path, stage, old, new)
    assert failure.rule == "crash"
    assert error in failure.message
    assert ("The call was" in failure.message) == (error == "SystemExit")


def test_a_wrong_order_names_the_first_difference(tmp_path: Path) -> None:
    failure = failure_of(tmp_path, 3, "sorted(", "(lambda found: sorted(found, key=lambda e: e.key.split('/')))(")
    assert re.search(r"The first difference is at index \d+: (\(.*\)) instead of (?!\1)\(", failure.message)


def test_a_difference_inside_a_shortened_value_is_named(tmp_path: Path) -> None:
    failure = failure_of(
        tmp_path, 8, "send(entry)", "send((entry[0], entry[1].replace('metadata', 'Metadata'), entry[2]))"
    )
    assert "the shortened string has 'Metadata" in failure.message


def test_a_wrong_conflict_says_that_the_key_did_not_exist(tmp_path: Path) -> None:
    failure = failure_of(tmp_path, 2, "expected != current", "current and expected != current")
    assert failure.message.endswith("and the key did not exist.")


def test_generated_calls_find_a_mistake_and_are_shrunk(tmp_path: Path) -> None:
    failure = failure_of(tmp_path, 6, "self.compacted = revision", "self.compacted = revision; self.watches.clear()")
    assert failure.rule == "missing-event"
    assert [step.partition("(")[0] for step in failure.example] == ["watch", "compact", "put"]


@pytest.mark.parametrize(
    ("stage", "rule", "old", "new"),
    [
        (1, "wrong-revision", "return self.revision\n", "return self.revision if self.history else 0\n"),
        (2, "wrong-conflict", "expected != current", "expected is not current"),
        (3, "wrong-list", "if entry.key.startswith(prefix))", "if prefix <= entry.key < prefix + '~')"),
        (5, "wrong-event", "in self.history:", "in self.history[-100:]:"),
        (
            6,
            "history-kept",
            "self._apply(entry)",
            "self._apply(entry); globals().setdefault('log', []).append(str(entry))",
        ),
    ],
)
def test_a_stage_finds_a_mistake_at_a_boundary(tmp_path: Path, stage: int, rule: str, old: str, new: str) -> None:
    assert failure_of(tmp_path, stage, old, new).rule == rule
