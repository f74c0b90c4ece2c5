"""Reading and summarizing recordings. The summaries equal those that came with the recordings of real clusters."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.history.compare.recorded_run import RecordingError, read_run
from kubesim.history.recording import AttemptsOfRecording, ordered_outcome, read_recording
from tools.recorders.timelines import summary_of

GOLDEN = Path(__file__).parents[2] / "golden" / "timelines"
NAMES = sorted(path.name.removesuffix(".jsonl.gz") for path in GOLDEN.glob("*.jsonl.gz"))


@pytest.mark.parametrize("name", NAMES)
def test_the_summary_of_a_recording_matches_the_stored_one(name: str) -> None:
    stored = json.loads(gzip.decompress((GOLDEN / f"{name}.outcome.json.gz").read_bytes()))
    summary = summary_of(list(read_recording(GOLDEN / f"{name}.jsonl.gz")))
    assert summary == {part: stored[part] for part in ("outcome", "settled", "objects")}


@pytest.mark.parametrize("text", ["\n", '\n{"t": 0}', '{"t": 0, "meta": {}}\n{"t": 0, "exit": 1}'])
def test_a_file_without_meta_or_with_a_stray_exit_code_is_rejected(text: str, tmp_path: Path) -> None:
    (tmp_path / "a.jsonl").write_text(text)
    with pytest.raises(RecordingError, match=r"is not a recording|line 2"):
        read_run(tmp_path / "a.jsonl")


def added(kind: str, namespace: str, spec: dict[str, Any]) -> dict[str, Any]:
    obj = {"metadata": {"name": "a", "uid": "new"}, "spec": spec}
    return {"t": 1, "verb": "ADDED", "kind": kind, "namespace": namespace, "name": "a", "object": obj}


def test_workloads_with_the_same_name_in_two_namespaces_have_separate_counters() -> None:
    rows = [added("Deployment", "dev", {"replicas": 1}), added("Deployment", "prod", {"replicas": 2})]
    state = ordered_outcome([{"t": 0, "meta": {}}, *rows]).settled[0].state
    replicas = {name: counters["spec.replicas"] for name, counters in state.items()}
    assert replicas == {"Deployment/dev/a": 1, "Deployment/prod/a": 2}


def test_a_recreated_pod_does_not_inherit_scheduling_attempts() -> None:
    for uid, count in (("new", 1), ("old", 0)):
        attempt = {"t": 0, "attempt": {"pod": "dev/a", "uid": uid, "attempt": 1}}
        assert len(AttemptsOfRecording([attempt, added("Pod", "dev", {})]).story("dev/a")["attempts"]) == count


def test_the_random_id_of_a_provisioner_is_not_part_of_its_events() -> None:
    row = added("Event", "dev", {})
    row["object"]["source"] = {"component": "hostpath_minikube_aaf7749d-f4aa-46c1-a500-661bd19e7a79"}
    assert ordered_outcome([{"t": 0, "meta": {}}, row]).entries[0].change["from"] == "hostpath_minikube"
