"""Control API: names a full disk in the answers of `status` and `why`.

The simulation sees only the effects: etcd reports that its space is exceeded, and the nodes' heartbeats stop.
"""

import tempfile
from pathlib import Path
from typing import Any

import msgspec

from kubesim.etcd.wal import FULL
from kubesim.sim.blocking_work import off_loop

PROBE_BYTES = 64 << 10
REMEDY = "Free some space on that disk, or in your quota. The cluster then recovers, and no object is lost."


async def full_disk_problem(folder: Path | None) -> str:
    """The sentence about a cluster's directory whose disk is full; otherwise ""."""
    if folder is None or not await off_loop(lambda: is_full(folder)):
        return ""
    return f"The disk of {folder} is full, so the API server rejects writes, including the nodes' heartbeats."


def is_full(folder: Path) -> bool:
    """Tries a write, because the free space of a file system does not show a user's quota."""
    try:
        with tempfile.TemporaryFile(dir=folder) as file:
            file.write(b"x" * PROBE_BYTES)
    except OSError as error:
        return error.errno in FULL
    return False


def with_full_disk(answer: dict[str, Any], problem: str) -> dict[str, Any]:
    """An answer of `why` with the full disk as its cause. No other remedy works until there is space."""
    if "problems" in answer:
        from kubesim.why.questions.overview import Problem

        return answer | {
            "problems": [msgspec.to_builtins(Problem(problem, [], remedy=REMEDY))],
            "limits": ["other problems, because the objects' status cannot be updated"],
        }
    summary = answer["summary"]
    reasons = [summary["headline"], *summary["reasons"]]
    return answer | {
        "summary": summary | {"headline": problem, "reasons": reasons, "remedies": [REMEDY]},
        "said": [problem, *answer["said"]],
        "reasons": [problem, *answer["reasons"]],
        "remedies": [REMEDY],
    }
