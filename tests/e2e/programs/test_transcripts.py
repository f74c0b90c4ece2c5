"""665 kubectl commands recorded on a real control plane, replayed on a served cluster with the real kubectl."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import report_retry

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200), pytest.mark.full("real-time")]
GOLDEN = Path(__file__).parents[2] / "golden" / "kubectl" / "transcripts.json.gz"
# Every command that is answered otherwise, and why.
DIFF = "the recorded build mounts one ConfigMap more, so the line numbers of the refused change differ"
GARBAGE = "our garbage collector has already deleted the Pods of the deleted Deployment"
HASH = "kubesim keeps the hash of a Pod template stable across releases"
TRIGGER = "the recorded kubelets report a Pod ready before they know its address"
# Case → how the command begins → why.
DIFFERENT: dict[str, dict[str, str]] = {
    "debug-ephemeral": {"kubectl patch pod p1 -p": DIFF},
    "delete-basic": {"kubectl delete pods --all": GARBAGE},
    "describe-svc": {"kubectl describe ep web": TRIGGER},
    "get-deploy-json": {"kubectl get rs -o json": HASH},
    "pod-resize": {"kubectl patch pod p1 -p": DIFF},
    "s-pod-invalid-update": {"kubectl set env pod/p1 A=1": DIFF},
    "s-replace-force-pod": {"sed -i": DIFF},
}
KNOWN = sum(map(len, DIFFERENT.values()))


def play(only: str, jobs: int) -> dict[str, Any]:
    """What `kubesim fidelity kubectl` says of some cases, by their ids."""
    options = ["--only", only, "--jobs", str(jobs), "--output", "json"]
    command = [sys.executable, "-m", "kubesim.cli.main", "fidelity", "kubectl", str(GOLDEN), *options]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode in (0, 1), done.stderr
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def unexpected(played: dict[str, Any]) -> dict[str, dict[str, str]]:
    """Case → command → difference, of those that are not known."""
    found: dict[str, dict[str, str]] = {}
    for result in played["results"]:
        known = tuple(DIFFERENT.get(result["id"], ()))
        for difference in result["differences"]:
            if not difference["cmd"].startswith(known or ("\0",)):
                found.setdefault(result["id"], {})[difference["cmd"]] = "\n".join(difference["lines"])
    return found


def test_every_recorded_command_has_identical_output_except_the_known_differences() -> None:
    """The 20 s per case may be too short on a busy machine, so a case that differs is replayed again, alone."""
    played = play("", jobs=4)
    assert played["commands"] == 665
    different = unexpected(played)
    for _ in range(2):
        if different:
            report_retry(f"these cases differ, and are replayed alone: {json.dumps(different, indent=1)}")
            different = unexpected(play(f"^({'|'.join(map(re.escape, different))})$", jobs=1))
    assert not different, json.dumps(different, indent=1)
    assert 665 - KNOWN >= 0.97 * 665
