"""A lesson that differs on a real cluster runs once more. Recordings stand in for the cluster."""

from __future__ import annotations

import gzip
from contextlib import nullcontext
from pathlib import Path

import pytest

from kubesim.history.compare.pair import Rules
from kubesim.interop.comparison import lessons
from kubesim.interop.comparison.recordings import shipped_recordings
from kubesim.interop.comparison.request import RealRuns
from kubesim.interop.realcluster.batch import Batch
from kubesim.lessons.scenario import library, load_scenario

NAME = "sidecar"


@pytest.mark.parametrize(
    ("runs", "status"), [(["good"], "agrees"), (["bad", "good"], "agrees"), (["bad", "bad"], "differs")]
)
def test_a_lesson_differs_only_if_its_repetition_does_too(
    runs: list[str], status: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    good = gzip.decompress(shipped_recordings()[NAME].read_bytes())
    recordings = [good if run == "good" else good.replace(b'"succeeded":1', b'"succeeded":0') for run in runs]

    async def replay(batch, **_):
        batch._save(NAME, recordings.pop(0))

    monkeypatch.setattr(Batch, "run", replay)
    monkeypatch.setattr(lessons, "connect", lambda _: nullcontext((None, None)))
    (result,) = lessons.lesson_results(RealRuns(), {NAME: load_scenario(library()[NAME])}, Rules(), tmp_path, print)
    assert (result.status, recordings) == (status, [])
    assert ("repeated once" in result.summary) == (len(runs) == 2)
