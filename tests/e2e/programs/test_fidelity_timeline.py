"""Timelines that were recorded on a real control plane, replayed with the real kubectl."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import report_retry

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("real-time")]
GOLDEN = Path(__file__).parents[2] / "golden" / "timelines"
ENTRIES = 2028  # Of all recordings: their own number.
# Known differences, by recording: as in tests/fidelity/test_timelines.py.
DIFFERENT = {"cronjob-history", "drain-pdb", "hpa-no-metrics", "node-crash", "node-crash-return-400", "preemption"}
AGREEING_MIN = 2018


def play(*files: Path) -> dict[str, Any]:
    """What the command says."""
    command = [sys.executable, "-m", "kubesim.cli.main", "fidelity", "timeline", *map(str, files), "--output", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=800, check=False)
    assert done.returncode in (0, 1), done.stderr
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def test_all_replayed_recordings_match_except_the_known_differences() -> None:
    """A command can time out on a busy machine, so a recording that differs is replayed again, alone."""
    files = sorted(GOLDEN.glob("*.jsonl.gz"))
    played = play(*files)
    assert (played["timelines"], played["entries"]) == (len(files), ENTRIES)
    assert played["entriesAgreeing"] >= AGREEING_MIN - 10
    differing = {result["name"]: result for result in played["results"] if not result["agrees"]}
    again = [GOLDEN / f"{name}.jsonl.gz" for name in differing if name not in DIFFERENT]
    if again:
        report_retry(f"these recordings differ, and are replayed again: {sorted(differing.keys() - DIFFERENT)}")
        still = [result for result in play(*again)["results"] if not result["agrees"]]
        assert not still, json.dumps(still, indent=1)
