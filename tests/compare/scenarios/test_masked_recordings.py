"""The masks in a recording decide no verdict."""

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import compare_runs


def recording(value="REDACTED", output="created"):
    rows = [
        {"t": 0, "meta": {"seed": 1, "lesson": {"stepTimes": [0], "until": 10, "sameOutput": [0]}}},
        {"t": 0, "step": {"kubectl": [f"create secret generic db --from-literal=k={value} -o yaml"]}, "n": 0},
        {"t": 0, "line": {"style": "output", "text": output}},
        {"t": 10, "end": True},
    ]
    return [replace(run_of(rows, "run"), rows=tuple(rows))]


@pytest.mark.parametrize(
    ("ours", "theirs", "status"),
    [
        ("k: REDACTED", "k: REDACTED", "not recorded"),
        ("k: REDACTED", "k: YQ==", "not recorded"),
        ("k: YQ==", "k: YQ==", "agrees"),
        ("k: Yg==", "k: YQ==", "differs"),
    ],
)
def test_a_masked_output_is_not_compared(ours, theirs, status):
    report = compare_runs(recording(output=ours), recording(output=theirs), Rules())
    assert [row.status for row in judge_lesson(report, Rules()).expectations] == [status]


def test_a_command_equals_its_masked_form():
    assert not compare_runs(recording("a"), recording(), Rules()).differences
