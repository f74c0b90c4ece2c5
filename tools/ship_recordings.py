"""Copies recordings of real replays into kubesim_fidelity/lessons, for `kubesim compare lessons --recorded`.

    python -m tools.ship_recordings "minikube 1.38.1 (docker driver)" KEEP/*/real/1.jsonl.gz

The first argument describes the cluster. What identifies the machine is removed, and so is what only takes space.
"""

import gzip
import sys
from pathlib import Path

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.compare.scenarios.recordings import SUFFIX, recording_name
from kubesim.history.compare.recorded_run import LESSON, REPLAY, checked_lines

DIRECTORY = Path(__file__).parents[1] / "kubesim_fidelity" / "lessons"
MACHINE_FIELDS = ("machineID", "systemUUID", "bootID", "kernelVersion")


def ship(path: Path, cluster: str) -> Path:
    """Writes the published form of one recording, and returns its path."""
    lines = [line for line in checked_lines(path) if not (line.get("initial") and line["kind"] == "Event")]
    meta = lines[0]["meta"]
    nodes = len(meta[REPLAY]["nodes"])
    size = "1 node" if nodes == 1 else f"{nodes} nodes"
    meta[REPLAY]["recordedOn"] = f"Kubernetes {meta['server']} with {size} on {cluster}"
    for line in lines:
        if "object" in line:
            remove_machine_details(line["object"])
    target = DIRECTORY / (recording_name(meta["scenario"]["name"], meta[LESSON].get("changes", ())) + SUFFIX)
    target.write_bytes(gzip.compress(b"".join(json_codec.dumps(line) + b"\n" for line in lines), mtime=0))
    return target


def remove_machine_details(obj: Object) -> None:
    """Removes managed fields, and a Node's identifiers and cached images."""
    obj["metadata"].pop("managedFields", None)
    status = obj.get("status") or {}
    if "nodeInfo" in status:
        status["nodeInfo"] |= dict.fromkeys(MACHINE_FIELDS, "")
        status.pop("images", None)


if __name__ == "__main__":
    DIRECTORY.mkdir(exist_ok=True)
    for name in sys.argv[2:]:
        print(ship(Path(name), sys.argv[1]))
