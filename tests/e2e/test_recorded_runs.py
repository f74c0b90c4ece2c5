"""A scenario is simulated, and also recorded on a served cluster that is driven from outside. The runs must match."""

from __future__ import annotations

import json
import sys
from itertools import pairwise
from pathlib import Path

import pytest

from tests.e2e.conftest import Served, report_retry

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
MATCH = "✔ kubesim and the cluster agree."


@pytest.mark.parametrize(
    ("scenario", "speeds", "slack"),
    [
        ("scale-up-and-down", (10, 4, 2), 3),
        ("rolling-update", (4, 2, 1), 5),  # It expects states that last only until a new Pod is ready.
        ("drain", (10, 4, 2), 3),
        ("node-failure", (4, 3), 10),
    ],
)
def test_a_recorded_run_matches_the_simulated_run(
    scenario: str, speeds: tuple[int, ...], slack: int, unstarted: Served
) -> None:
    """A higher speed magnifies the delays of a busy machine, so a run that differs is repeated more slowly."""
    cluster, simulated = unstarted, unstarted.home / "simulated.jsonl.gz"
    cluster.kubesim("run", scenario, "--quiet", "--trace", str(simulated))
    driver = cluster.home / "driver.yaml"
    driver.write_text(f"node:\n  crash: {' '.join(KUBESIM)} node stop {{node}} -p demo\n"
                      f"  restart: {' '.join(KUBESIM)} node start {{node}} -p demo\n")  # fmt: skip
    output = replay_and_compare(cluster, scenario, speeds[0], slack, driver, simulated)
    for failed, slower in pairwise(speeds):
        if MATCH in output:
            break
        report_retry(f"{scenario} differs at speed {failed}, and is repeated at speed {slower}:\n{output}")
        cluster.kubesim("delete", "-p", "demo")  # Its nodes have the images now, and the simulated ones have none.
        output = replay_and_compare(cluster, scenario, slower, slack, driver, simulated)
    assert MATCH in output, output
    nodes = json.loads(cluster.kubesim("node", "list", "-p", "demo", "-o", "json"))
    assert {node["machine"] for node in nodes} == {"running"}
    assert "kubesim-" not in cluster.kubectl("get", "namespaces", "-o", "name")


def replay_and_compare(cluster: Served, scenario: str, speed: int, slack: int, driver: Path, simulated: Path) -> str:
    """Replays on a new cluster, and returns the output of the comparison, or of the replay if that fails."""
    recorded = cluster.home / f"recorded-{speed}.jsonl.gz"
    cluster.kubesim("start", "-p", "demo", "--speed", str(speed))
    options = ("--driver", f"exec:{driver}", "--allow-disruption", "--slack", str(slack), "--trace", str(recorded))
    done = cluster.try_(*KUBESIM, "replay", scenario, "--context", "demo", *options, seconds=400)
    if done.code:
        return done.output
    compare = (*KUBESIM, "compare", str(simulated), str(recorded), "--tolerance", f"{slack + 2}s")
    notes = json.loads(cluster.try_(*compare, "--output", "json").output).get("notes", [])
    # Both sides are kubesim, so the same events must occur.
    if events := [note for note in notes if note["aspect"] in ("event", "change") and "known" not in note]:
        return json.dumps(events, indent=2)
    return cluster.try_(*compare).output
