"""A scenario is simulated, and also recorded on a served cluster that is driven from outside. The runs must match."""

import json
import sys
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("real-time")]

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
MATCH = "✔ kubesim and the cluster agree."
SCENARIO = "node-failure"
SPEED = 3  # A higher speed magnifies the delays of a busy machine.
SLACK_SECONDS = 10


def test_a_recorded_run_matches_the_simulated_run(unstarted: Served) -> None:
    cluster, simulated = unstarted, unstarted.home / "simulated.jsonl.gz"
    cluster.kubesim("run", SCENARIO, "--quiet", "--trace", str(simulated))
    driver = cluster.home / "driver.yaml"
    driver.write_text(f"node:\n  crash: {' '.join(KUBESIM)} node stop {{node}} -p demo\n"
                      f"  restart: {' '.join(KUBESIM)} node start {{node}} -p demo\n")  # fmt: skip
    output = replay_and_compare(cluster, driver, simulated)
    assert MATCH in output, output
    nodes = json.loads(cluster.kubesim("node", "list", "-p", "demo", "-o", "json"))
    assert {node["machine"] for node in nodes} == {"running"}
    assert "kubesim-" not in cluster.kubectl("get", "namespaces", "-o", "name")


def replay_and_compare(cluster: Served, driver: Path, simulated: Path) -> str:
    """Replays on a new cluster, and returns the output of the comparison, or of the replay if that fails."""
    recorded = cluster.home / "recorded.jsonl.gz"
    cluster.kubesim("start", "-p", "demo", "--speed", str(SPEED))
    options = (
        "--driver",
        f"exec:{driver}",
        "--allow-disruption",
        "--slack",
        str(SLACK_SECONDS),
        "--trace",
        str(recorded),
    )
    done = cluster.try_(*KUBESIM, "replay", SCENARIO, "--context", "demo", *options, seconds=400)
    if done.code:
        return done.output
    compare = (*KUBESIM, "compare", str(simulated), str(recorded), "--tolerance", f"{SLACK_SECONDS + 2}s")
    notes = json.loads(cluster.try_(*compare, "--output", "json").output).get("notes", [])
    # Both sides are kubesim, so the same events must occur.
    if events := [note for note in notes if note["aspect"] in ("event", "change") and "known" not in note]:
        return json.dumps(events, indent=2)
    return cluster.try_(*compare).output
