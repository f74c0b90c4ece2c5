"""When an expectation is met, and when it has failed permanently."""

from typing import Any

import pytest

from kubesim.api.stored import Stored
from kubesim.scenario.judging.expectations import TrackedExpectation, Verdict, track_expectations
from kubesim.scenario.spec.schema import Expectation

WORLD = {"Node": {"node-1": Stored(1, {"metadata": {"name": "node-1"}})}}
EMPTY: dict[str, dict[str, Stored]] = {}


def expectation(kind: str, **fields: Any) -> TrackedExpectation:
    return track_expectations([Expectation.model_validate({kind: {"get": "node/node-1"}, **fields})], 100)[0]


@pytest.mark.parametrize(
    ("kind", "story", "verdict", "at"),
    [
        ("eventually", [(1, False), (5, True), (9, False), (20, False)], Verdict.MET, 5),
        ("eventually", [(1, False), (20, False), (50, True)], Verdict.FAILED, 20),
        ("eventually", [(1, False), (20, True)], Verdict.MET, 20),
        ("always", [(1, True), (5, False), (20, True)], Verdict.FAILED, 5),
        ("always", [(1, True), (20, True), (50, False)], Verdict.MET, 20),
        ("never", [(1, False), (7, True), (20, False)], Verdict.FAILED, 7),
        ("never", [(1, False), (20, False), (50, True)], Verdict.MET, 20),
        ("stays", [(1, False), (5, True), (20, True), (90, True)], Verdict.MET, 5),
        ("stays", [(5, True), (8, False), (12, True), (90, True)], Verdict.MET, 12),
        ("stays", [(5, True), (8, False), (20, False)], Verdict.FAILED, 20),
        ("stays", [(5, True), (20, True), (90, False)], Verdict.FAILED, 90),
        ("stays", [(1, False), (20, False), (50, True)], Verdict.FAILED, 20),
    ],
)
def test_each_kind_of_expectation_gets_its_verdict_at_the_right_time(
    kind: str, story: list[tuple[float, bool]], verdict: Verdict, at: float
) -> None:
    """`eventually` and `always` check a window that ends at `by`. `stays` checks everything after it."""
    entry = expectation(kind, by=20)
    for now, holds in story:
        entry.judge(now, WORLD if holds else EMPTY)
    assert entry.verdict is verdict
    assert entry.at_seconds == at


def test_states_before_the_from_time_are_ignored() -> None:
    entry = expectation("eventually", **{"from": 10, "by": 20})
    entry.judge(5, WORLD)
    assert entry.verdict is Verdict.OPEN
    entry.judge(10, WORLD)
    assert entry.verdict is Verdict.MET
