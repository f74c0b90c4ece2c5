"""Each application in examples/availability has one mistake, which is found and replayed. Its repaired twin passes."""

from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from kubesim.api import json_codec
from kubesim.cli.main import kubesim
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run

# On a busy machine, a search can exceed the default.
pytestmark = [pytest.mark.timeout(600), pytest.mark.full("searches")]

EXAMPLES = Path(__file__).parents[3] / "examples" / "availability"
POD = "spec.template.spec."
MAX_UNAVAILABLE = "spec.strategy.rollingUpdate.maxUnavailable"
# Example → the kinds of its findings, the sequence of the first one, the field to change, and a part of the cause.
EXPECTED = {
    "anti-affinity-rollout": ("stuck-rollout", "rollout", MAX_UNAVAILABLE, "anti-affinity excluded 3 of 3 nodes"),
    "host-port": ("stuck-rollout", "rollout", MAX_UNAVAILABLE, "needs host port 8080"),
    "max-unavailable": ("outage", "rollout", MAX_UNAVAILABLE, "terminated too many Pods"),
    "no-headroom": ("unschedulable", "drain", f"{POD}containers[].resources.requests", "Insufficient cpu"),
    "no-pdb": ("outage", "node-upgrade", "spec.maxUnavailable", "evicted before the replacements"),
    "no-readiness-probe": ("outage", "rollout", f"{POD}containers[].readinessProbe", "before its program listens"),
    "one-zone": ("outage", "zone-loss zone-loss", f"{POD}topologySpreadConstraints", "ran in zone zone-1"),
    "pinned": ("outage blocked-drain unschedulable", "crash", f"{POD}nodeSelector", "ran on node-1"),
    "preferred-anti-affinity": ("outage", "drain crash", f"{POD}affinity.podAntiAffinity", "Node node-2 crashed"),
    "quorum": ("lost-quorum", "node-upgrade", "spec.minAvailable", "evicted before the replacements"),
    "quota": ("stuck-rollout", "rollout", MAX_UNAVAILABLE, "ResourceQuota pods had no room"),
    "read-write-once": ("stuck-rollout", "rollout", "spec.strategy.type", "access mode allows only one node"),
    "recreate": ("outage", "rollout", "spec.strategy.type", "uses the Recreate strategy"),
    "single-replica": ("single-replica", "crash", "spec.replicas", "only one replica"),
    "strict-pdb": ("blocked-drain", "drain", "spec.minAvailable", "allows no disruption"),
    "wrong-selector": ("not-started", "", "spec.selector", "closest labels"),
}


def search(path: Path, save_to: Path, *options: str) -> dict[str, Any]:
    """Runs the command that the file's second line gives."""
    flags = path.read_text(encoding="utf-8").splitlines()[1].partition(path.name)[2].split()
    arguments = ["test", "app", str(path), *flags, *options, "--save", str(save_to), "-o", "json"]
    result = CliRunner().invoke(kubesim, arguments, standalone_mode=False, catch_exceptions=False)
    report: dict[str, Any] = json_codec.loads(result.stdout)
    assert result.return_value == (0 if report["ok"] else 1)
    return report


def test_every_example_is_tested_and_listed() -> None:
    names = sorted(each.name for each in EXAMPLES.iterdir() if each.is_dir())
    assert names == sorted(EXPECTED)
    listing = (EXAMPLES / "README.md").read_text(encoding="utf-8")
    assert [name for name in names if f"({name})" not in listing] == []


@pytest.mark.parametrize("name", EXPECTED)
def test_the_mistake_is_found_and_replayed(name: str, tmp_path: Path) -> None:
    kinds, sequence, field, cause = EXPECTED[name]
    depth = 2 if " " in sequence or sequence == "node-upgrade" else 1  # The twins are tested at the full depth.
    findings = search(EXAMPLES / name / "broken.yaml", tmp_path, f"--depth={depth}")["findings"]
    assert [each["kind"] for each in findings] == kinds.split()
    assert {each["fix"]["field"] for each in findings} == {field}
    first = findings[0]
    assert [each["kind"] for each in first["sequence"]] == sequence.split()
    assert cause in " ".join(first["cause"])
    assert "Only a change to spec.template" not in " ".join(first["cause"])
    loaded = load_scenario(Path(first["scenario"]) / "scenario.yaml")
    replay = run(lambda: run_scenario(loaded, lambda _: None))
    assert replay.judged
    assert replay.ok


@pytest.mark.parametrize("name", EXPECTED)
def test_the_repaired_twin_passes(name: str, tmp_path: Path) -> None:
    report = search(EXAMPLES / name / "fixed.yaml", tmp_path)
    assert report["findings"] == []
    assert report["sequences"] >= 3
    assert report["skipped"] == 0
