"""Replays of recordings from a real control plane must have the same outcome."""

from pathlib import Path

import pytest

from kubesim.history.compare import compare_timelines
from kubesim.history.recording import ordered_outcome
from kubesim_fidelity.timeline import play_timeline, read_timeline

GOLDEN = Path(__file__).parent.parent / "golden" / "timelines"
NAMES = sorted(path.name.removesuffix(".jsonl.gz") for path in GOLDEN.glob("*.jsonl.gz"))
SHORT = ("first-pod", "deployment-of-3", "self-heal", "scale-3-10-2", "rolling-update-default")
# What still differs, and why: see tests/golden/README.md.
KNOWN: dict[str, tuple[str, ...]] = {
    # kubectl took a moment from one object of a file to the next, so the real PDB had no Pods for less time;
    # the emulated one takes none.
    "drain-pdb": ("count (step 0) Event PodDisruptionBudget/web [reason=NoPods,",),
    # The real kubectl took over a second between two commands, so the first rollout ended before the second began.
    # With a COMMAND_SECONDS of 1.2, nothing differs.
    "hpa-no-metrics": (
        "missing (step 0) Deployment web [condition=Progressing,",
        "extra (step 0) Deployment web [condition=Progressing,",
        "order (step 0) Deployment web [condition=Available,",
    ),
    # Its cache was a little behind, so the real controller told of one Job twice.
    "cronjob-history": ("count (step 2) Event CronJob/tick [reason=SawCompletedJob,",),
    # Which of four waiting Pods are tried when a victim goes, and whether the event recorder counts it as news, is
    # a matter of milliseconds: one that was tried for the third time told so, ours had told before.
    "preemption": ("missing (step 6) Event Pod/low-<rs1>-<p> [reason=FailedScheduling,",),
    # The real kubelet reported the Pod as Ready before it saw the deletion.
    "node-crash-return-400": ("missing (step 4) Pod bare [podready=",),
    # The real NoExecute taint came 10 s after Ready=Unknown. In node-crash-return-400, it came at once.
    "node-crash": ("time (step 2) Node node-2 [taint=+node.kubernetes.io/unreachable:NoExecute]",),
}


async def differences(name: str, seed: int, *, as_recorded: bool = True) -> list[str]:
    """What differs, without what is known."""
    lines = read_timeline(GOLDEN / f"{name}.jsonl.gz")
    ours = await play_timeline(lines, seed=seed, as_recorded=as_recorded)
    assert [line for line in ours if line.get("unplayed")] == []
    found = compare_timelines(ordered_outcome(lines), ordered_outcome(ours))
    told = [str(each) for verdict in found.verdicts for each in verdict.differences] + list(map(str, found.settled))
    return [text for text in told if not text.startswith(KNOWN.get(name, ("\0",)))]


@pytest.mark.parametrize("name", NAMES)
async def test_the_ordered_outcome_is_that_of_the_real_control_plane(name: str) -> None:
    assert await differences(name, 1) == []


@pytest.mark.parametrize("seed", [2, 3])
@pytest.mark.parametrize("name", ["node-crash", "node-deleted", "statefulset", "hpa-no-metrics", "daemonset-new-node"])
async def test_the_phase_of_heartbeats_and_loops_does_not_matter(name: str, seed: int) -> None:
    """Each delay is measured from its cause."""
    assert await differences(name, seed) == []


@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("name", SHORT)
async def test_the_outcome_does_not_depend_on_random_names_uids_or_tie_breaks(name: str, seed: int) -> None:
    assert await differences(name, seed, as_recorded=False) == []
