"""Files of the first release, in tests/golden/stored: whatever is new, they open and mean what they meant.

The state of a cluster is opened in tests/serve/daemon/test_state.py. Never write these files again.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kubesim.history.picture import Picture, clock_of
from kubesim.history.recording import read_recording
from kubesim.history.web import data_of
from tests.cli.conftest import Call

STORED = Path(__file__).parent.parent / "golden" / "stored"
RECORDING = str(STORED / "run.jsonl.gz")


def test_a_stored_scenario_runs_unchanged(call: Call) -> None:
    """Teaches: who wrote a lesson for v1alpha1 need not touch it."""
    done = call("run", str(STORED / "stale-proxy"))
    assert (done.code, done.err) == (0, "")
    assert "✔ node-1 is Ready all the time" in done.out
    assert "✔ the rollout succeeds, as far as the cluster can tell" in done.out


def test_a_stored_recording_is_compared(call: Call) -> None:
    """Teaches: a run of last year may stand beside one of today."""
    told = json.loads(call("compare", RECORDING, RECORDING, "-o", "json").out)
    assert (told["apiVersion"], told["differs"]) == ("kubesim.dev/comparison/v1", False)


def test_a_stored_recording_explains_the_scheduler(call: Call) -> None:
    """Teaches: the tables of the scheduler are read as they were written."""
    pods = json.loads(call("explain-schedule", "--trace", RECORDING, "-o", "json").out)
    assert len(pods) == 10
    assert pods[0] == {"pod": "default/web-767f58dbf7-7c55r", "attempts": 1, "node": "node-3", "message": ""}


@pytest.mark.parametrize("command", ["narrate", "why"])
def test_a_stored_recording_is_told(command: str, call: Call) -> None:
    """Teaches: what is new works with what is old."""
    arguments = (RECORDING,) if command == "narrate" else ("deploy/web", "--trace", RECORDING)
    done = call(command, *arguments)
    assert done.code == 0
    assert "Deployment web is scaled from 3 to 10" in done.out


def picture_of(name: str, seconds: float) -> Picture:
    data = data_of(read_recording(STORED / name))
    rows = data["changes"] + data["lines"]
    return Picture(data["shown"], (row for row in rows if row.get("t", row.get("seconds", 0)) <= seconds))


def test_a_recording_without_lines_has_a_picture() -> None:
    """Teaches: 0.1.0 recorded no narration, so it is narrated now."""
    assert max(picture_of("run.jsonl.gz", seconds).whole.ready for seconds in (30, 60, 90)) == 10


def test_lines_without_types_are_read_at_the_door() -> None:
    """Teaches: faults and deadlines of an old recording are known only by their texts."""
    clocks = [clock_of(picture_of("untyped-lines.jsonl.gz", at).nodes["Node node-2"], at) for at in (30, 95, 200, 450)]
    assert clocks == ["", "down, no heartbeat for 41 s", "Pods evicted in 3 min 25 s", "down"]


def test_a_moment_is_seconds_or_a_duration(call: Call) -> None:
    """Teaches: --at takes 95, 95s and 1m35s alike."""
    file = str(STORED / "untyped-lines.jsonl.gz")
    (said,) = {call("why", "node/node-2", "--trace", file, "--at", at).out for at in ("95", "95s", "1m35s")}
    assert "In 10 s node-2 is marked Ready=Unknown" in said
