"""Pods that were recorded on real nodes: every line is ours too, unless the slow machine explains it."""

import re
from pathlib import Path

import msgspec
import pytest
from click.testing import CliRunner

from kubesim_fidelity.command import fidelity
from kubesim_fidelity.node import Case, play, read_cases

GOLDEN = Path(__file__).parents[1] / "golden" / "node"
SEEN_RUNNING = r"phase=Running|\w+: running.*"  # A program that ends at once.
EXPLAINED = {
    **dict.fromkeys(("always-succeeds", "exit-codes", "init-fails", "job", "termination-message"), SEEN_RUNNING),
    **dict.fromkeys(("liveness", "readiness"), r".*Client\.Timeout exceeded.*"),
    "emptydir-limit": r"Warning ExceededGracePeriod .*",
}


@pytest.mark.parametrize("case", read_cases(GOLDEN), ids=lambda case: case.name)
def test_a_case_has_the_recorded_lines(case: Case) -> None:
    """The expected lines are the exact output of a real kubelet and containerd."""
    missing = [line for result in play(case) for line in result.only_real]
    assert [line for line in missing if not re.fullmatch(EXPLAINED.get(case.name, ""), line)] == []
    assert bool(missing) == (case.name in EXPLAINED)


def test_a_changed_manifest_gives_different_lines() -> None:
    """This shows that the lines come from the simulation, not from the recording."""
    folder, missing = read_cases(GOLDEN, "command-(is-folder|missing)$")
    (result,) = play(msgspec.structs.replace(folder, manifests=missing.manifests))
    assert any("is a directory" in line for line in result.only_real)


def test_the_command_counts_lines(tmp_path: Path) -> None:
    assert "pods 1/1 lines " in CliRunner().invoke(fidelity, ["node", str(GOLDEN), "--only", "image-never"]).output
    assert "has no cases/NAME.yaml" in CliRunner().invoke(fidelity, ["node", str(tmp_path)]).output
