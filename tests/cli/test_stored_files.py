"""Files of earlier releases, in tests/golden/stored, must still load and keep their meaning.

Never regenerate them. The stored cluster state is tested in tests/serve/daemon/test_state.py.
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from kubesim.history.recording import read_recording
from kubesim.presentation.picture.entries import clock_of
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.web import data_of
from tests.cli.conftest import Call

STORED = Path(__file__).parent.parent / "golden" / "stored"
RECORDING = str(STORED / "run.jsonl.gz")


def test_a_stored_scenario_runs_unchanged(call: Call) -> None:
    done = call("run", str(STORED / "stale-proxy"))
    assert (done.code, done.err) == (0, "")
    assert "✔ node-1 is Ready all the time" in done.out
    assert "✔ the rollout succeeds, as far as the cluster can tell" in done.out


def test_a_stored_manifest_with_an_unquoted_question_mark_gets_one_warning(call: Call) -> None:
    done = call("run", str(STORED / "question-mark"))
    assert (done.code, done.err) == (
        0,
        f"Warning: {STORED / 'question-mark' / 'start.yaml'}, line 8: kubectl rejects the unquoted ? in "
        "'http://shop/items?page=1'; put the value in quotes\n",
    )


def test_static_pods_kustomizations_and_patches_may_also_have_syntax_that_kubectl_rejects(
    call: Call, tmp_path: Path
) -> None:
    shutil.copy(STORED / "question-mark" / "start.yaml", tmp_path)
    (tmp_path / "kustomization.yaml").write_text("resources: [start.yaml]")
    (tmp_path / "patch.yaml").write_text(r'metadata: {annotations: {path: "a\/b"}}')
    spec = {
        "title": "Syntax",
        "until": "1s",
        "cluster": {"nodes": 1, "kubelet": {"staticPods": ["start.yaml"]}},
        "steps": [{"kubectl": ["apply -k .", "patch pod a --patch-file patch.yaml"]}],
    }
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "a"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(json.dumps(scenario))
    done = call("run", str(tmp_path / "scenario.yaml"))
    assert (done.code, done.err.count("Warning: ")) == (0, 3)


def test_a_stored_recording_can_be_compared(call: Call) -> None:
    told = json.loads(call("compare", RECORDING, RECORDING, "-o", "json").out)
    assert (told["apiVersion"], told["differs"]) == ("kubesim.dev/comparison/v1", False)


def test_a_stored_recording_explains_the_scheduler(call: Call) -> None:
    pods = json.loads(call("explain-schedule", "--trace", RECORDING, "-o", "json").out)
    assert len(pods) == 10
    assert pods[0] == {"pod": "default/web-767f58dbf7-7c55r", "attempts": 1, "node": "node-3", "message": ""}


@pytest.mark.parametrize("command", ["narrate", "why"])
def test_narrate_and_why_accept_a_stored_recording(command: str, call: Call) -> None:
    arguments = (RECORDING,) if command == "narrate" else ("deploy/web", "--trace", RECORDING, "--verbose")
    done = call(command, *arguments)
    assert done.code == 0
    assert "Deployment web is scaled from 3 to 10" in done.out


def picture_of(name: str, seconds: float) -> Picture:
    data = data_of(read_recording(STORED / name))
    rows = data["changes"] + data["lines"]
    return Picture(data["shown"], (row for row in rows if row.get("t", row.get("seconds", 0)) <= seconds))


def test_a_recording_without_narration_can_be_visualized() -> None:
    """Version 0.1.0 recorded no narration, so it is generated from the recording."""
    assert max(picture_of("run.jsonl.gz", seconds).whole.ready for seconds in (30, 60, 90)) == 10


def test_untyped_narration_lines_are_parsed_on_load() -> None:
    """An old recording has its faults and deadlines only as text."""
    clocks = [clock_of(picture_of("untyped-lines.jsonl.gz", at).nodes["Node node-2"], at) for at in (30, 95, 200, 450)]
    assert clocks == ["", "down, no heartbeat for 41 s", "Pods evicted in 3 min 25 s", "down"]


def test_at_accepts_seconds_or_a_duration(call: Call) -> None:
    file = str(STORED / "untyped-lines.jsonl.gz")
    (said,) = {call("why", "node/node-2", "--trace", file, "--at", at).out for at in ("95", "95s", "1m35s")}
    assert "In 10 s node-2 is marked Ready=Unknown" in said


def test_a_stored_recording_with_decisions_explains_a_crash_loop(call: Call) -> None:
    done = call("why", "deployment/app", "--trace", str(STORED / "0.2.0/decisions.jsonl.gz"), "--at", "100")
    text = " ".join(done.out.split())
    assert "Container app of Pod app-d59b584cc-d4csq exited with code 1" in text
    assert "The backoff is reset after the container has run for 10 min." in text


def test_a_stored_finding_still_shows_its_outage(call: Call) -> None:
    done = call("run", str(STORED / "0.2.0/finding"), "--no-ask")
    assert (done.code, done.err) == (0, "")
    assert "1 of 1 expectations met" in done.out


def test_a_stored_import_answers_why_and_what_if(call: Call) -> None:
    imported = str(STORED / "0.2.0/imported")
    assert "Deployment web has 2 of 2 replicas" in call("why", "deployment/web", "--scenario", imported).out
    assert "1 never evicted" in call("what-if", "drain", "node-2", "--on", imported).out


def test_a_stored_lab_directory_keeps_its_progress(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(shutil.copytree(STORED / "0.2.0/lab", tmp_path / "lab"))
    assert "Hint 1 of 2 for cordoned-node" in call("lab", "hint").out
    done = call("lab", "check")
    assert [line[:7] for line in done.out.splitlines()[:2]] == ["PASS  1", "FAIL  2"]
    assert "Broken rule: cordoned-node" in done.out


def test_a_stored_scenario_keeps_all_its_stops(call: Call) -> None:
    done = call("run", str(STORED / "0.3.0/stops"), "--no-ask", "--strict")
    assert (done.code, done.err) == (0, "")
    assert "The desired state changes from 3 to 10 replicas." in done.out


def test_a_stored_recording_keeps_all_its_stops() -> None:
    stops, omitted = stops_of(read_recording(STORED / "0.3.0/stops.jsonl.gz"))
    assert not omitted
    assert (len(stops), stops[3].words.title) == (10, "One number changes")


def test_a_stored_baseline_still_accepts_its_findings(call: Call) -> None:
    directory = STORED / "0.3.0/baseline"
    done = call("test", "app", str(directory / "app.yaml"), "--depth=1", "--baseline", str(directory / "baseline.yaml"))
    assert done.code == 0
    assert "1 finding and 1 warning, accepted by the baseline" in done.out
