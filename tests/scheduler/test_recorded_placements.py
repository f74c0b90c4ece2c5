"""Compares our scheduler with a real kube-scheduler v1.37.0: 650 random clusters, 1,276 placements.

tests/golden/scheduler/recordings.jsonl.gz is described in `kubesim_fidelity.scheduler.recordings`.
"""

from pathlib import Path

import pytest

from kubesim_fidelity.scheduler import Recording, StepResult, play, read_recordings, totals

RECORDINGS = Path(__file__).parents[1] / "golden" / "scheduler" / "recordings.jsonl.gz"
DECISIONS, SCORES, MESSAGES, PREEMPTIONS = 1276, 18239, 441, 47


@pytest.fixture(scope="module")
def recordings() -> list[Recording]:
    return read_recordings(RECORDINGS)


def first_difference(results: list[StepResult]) -> str:
    return next((f"seed {r.seed}, {r.pod}: {difference}" for r in results for difference in r.differences), "")


def test_every_placement_matches_the_real_scheduler(recordings: list[Recording]) -> None:
    """Scores are compared as exact integers, so a rounding difference fails. Ties are broken randomly."""
    results = [result for recording in recordings for result in play(recording)]
    assert first_difference(results) == ""
    counts = totals(results)
    assert counts["decisions"] == (DECISIONS, DECISIONS)
    assert counts["scores"] == (SCORES, SCORES)
    assert counts["messages"] == (MESSAGES, MESSAGES)
    assert counts["preemptions"] == (PREEMPTIONS, PREEMPTIONS)


def test_the_fast_path_also_matches_the_real_scheduler(recordings: list[Recording]) -> None:
    """Only every fifth cluster is used, because setting up the columns costs more than placing a few Pods."""
    results = [result for recording in recordings[::5] for result in play(recording, columns=True)]
    assert first_difference(results) == ""
