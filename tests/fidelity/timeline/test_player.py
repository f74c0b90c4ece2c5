"""Replaying scenarios with unsupported steps, and invalid recordings."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest

from kubesim_fidelity.timeline import TimelineError, attempt, best_attempt, read_timeline
from kubesim_fidelity.timeline.player import loop_phase, with_our_hashes

STEPS: list[dict[str, Any]] = [
    {"at": 1, "run": "$KUBECTL run hello --image=nginx"},
    {"at": 2, "kill_node": "node-9"},
    {"at": 3, "freeze_node": "node-1"},
    {"at": 4, "kubelet": {"node": "fake-1", "rules": []}},
]


def recording(**changes: Any) -> list[dict[str, Any]]:
    scenario = {"name": "x", "until": 10, "steps": STEPS, "color": "red", **changes}
    return [{"t": 0.0, "meta": {"scenario": scenario, "server": "v1.36.2"}}, {"t": 1.0, "step": STEPS[0], "n": 0}]


def test_an_unsupported_step_is_reported_and_counts_as_a_difference() -> None:
    trial = attempt(recording(), 1)
    assert trial.unplayed == 3
    assert not trial.agrees
    assert [note.partition(":")[0] for note in trial.notes] == [
        "the unknown scenario field 'color' was ignored",
        "step 1 was not replayed",
        "step 2 was not replayed",
        "step 3 was not replayed",
    ]
    assert "unknown kind of step: freeze_node" in trial.notes[2]


def test_only_the_hash_of_a_replica_set_with_an_owner_is_replaced() -> None:
    def added(hash_: str, **metadata: Any) -> dict[str, Any]:
        template = {"metadata": {"labels": {"pod-template-hash": hash_}}, "spec": {"containers": [{"name": "c"}]}}
        obj = {"metadata": metadata, "spec": {"template": template}}
        return {"t": 1.0, "verb": "ADDED", "kind": "ReplicaSet", "name": f"web-{hash_}", "object": obj}

    bare = added("1")
    owned = added("5d4f8b7c9d", ownerReferences=[{"kind": "Deployment", "name": "web"}])
    new_bare, new_owned = with_our_hashes([bare, owned])
    assert new_bare == bare
    assert new_owned["name"] != owned["name"]


def test_a_replay_that_fails_counts_every_entry_as_missing() -> None:
    pod = {"metadata": {"name": "p", "namespace": "t-x", "uid": "u"}, "spec": {}, "status": {"phase": "Pending"}}
    created = {"t": 1.5, "verb": "ADDED", "kind": "Pod", "namespace": "t-x", "name": "p", "object": pod}
    trial = attempt([*recording(files={"../x": "y"}), created, {"t": 9.0, "end": True}], 1)
    assert not trial.agrees
    assert (trial.comparison.entries, trial.comparison.count("missing")) == (2, 2)
    assert trial.unplayed == len(STEPS)
    assert trial.notes == (
        "the replay failed: TimelineError: a file of the scenario must have a plain name, not '../x'",
    )


def test_the_closest_result_of_several_seeds_is_reported() -> None:
    trial = best_attempt(recording(steps=[]), (4, 5))
    assert (trial.seed, trial.comparison.entries) == (4, 0)


NO_TIMES = json.dumps({"meta": {"scenario": {"name": "x", "until": 3, "steps": [{}]}}})


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("{", "cannot be read as a recording"),
        ('{"t": 0}\n', "its first line has no scenario"),
        ("", "its first line has no scenario"),
        ('{"meta": {"scenario": {"name": "x"}}}', "the scenario's `steps` is missing"),
        (NO_TIMES, "every step of the scenario needs a time"),
    ],
)
def test_an_invalid_recording_is_rejected_with_a_one_line_error(tmp_path: Path, text: str, words: str) -> None:
    path = tmp_path / "x.jsonl.gz"
    path.write_bytes(gzip.compress(text.encode()))
    with pytest.raises(TimelineError, match=words):
        read_timeline(path)


def test_an_invalid_compressed_file_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "x.jsonl.gz"
    path.write_bytes(b"x")
    with pytest.raises(TimelineError, match="cannot be read as a recording"):
        read_timeline(path)


def test_the_phase_of_a_periodic_loop_is_inferred_from_its_recorded_effects() -> None:
    """The phase is random, but all loops start with the controller manager."""
    condition = {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByPodGC"}
    collected = {"t": 59.4, "verb": "MODIFIED", "kind": "Pod", "object": {"status": {"conditions": [condition]}}}
    silent = {"t": 56.8, "lease_last": {"node": "node-2", "renewed_t": 5.0}}
    assert loop_phase([*recording(), silent, collected]) == (20.0, 59.4)
    assert loop_phase([*recording(), silent]) == (5.0, 56.8)
    assert loop_phase(recording()) == (5.0, 0.0)
