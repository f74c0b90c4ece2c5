"""A lesson that differs on a real cluster runs once more. Recordings stand in for the cluster."""

import gzip
from contextlib import nullcontext
from pathlib import Path

import pytest

from kubesim.compare.real_cluster.batch import Batch
from kubesim.compare.scenarios import lessons
from kubesim.compare.scenarios.recordings import shipped_recordings
from kubesim.compare.scenarios.request import RealRuns
from kubesim.history.compare.pair import Rules
from kubesim.scenario import library, load_scenario

NAME = "sidecar"


@pytest.mark.parametrize(
    ("runs", "status"),
    [
        (["good"], "agrees"),
        (["bad", "good"], "agrees"),
        (["bad", "bad"], "differs"),
        (["good stalled"], "agrees"),
        (["bad stalled", "good"], "agrees"),
        (["bad stalled", "bad"], "differs"),
        (["bad stalled", "bad stalled"], "not run"),
        (["bad stalled", "aborted"], "not run"),
    ],
)
def test_a_lesson_differs_only_if_its_repetition_does_too(
    runs: list[str], status: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    good = gzip.decompress(shipped_recordings()[NAME].read_bytes())
    remaining = list(runs)

    async def replay(batch, **_):
        run = remaining.pop(0)
        if run == "aborted":
            batch.results[NAME].error = "the connection was lost"
            return
        batch._save(NAME, good if "good" in run else good.replace(b'"succeeded":1', b'"succeeded":0'))
        if "stalled" in run:
            batch.results[NAME].stalls.append("the connection had no response for 5 s")

    monkeypatch.setattr(Batch, "run", replay)
    monkeypatch.setattr(lessons, "connect", lambda _: nullcontext((None, None)))
    shown = []
    (result,) = lessons.lesson_results(
        RealRuns(), {NAME: load_scenario(library()[NAME])}, Rules(), tmp_path, print,
        lambda report: shown.append((report.status, len(remaining))),
    )  # fmt: skip
    assert shown == ([("differs", 1)] if len(runs) == 2 else [])
    assert (result.status, remaining) == (status, [])
    assert ("repeated once" in result.summary) == (len(runs) == 2 and status != "not run")
    assert ("had no response for 5 s" in result.summary) == (status == "not run")
