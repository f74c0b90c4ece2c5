"""Counterexamples that earlier releases have saved. Never regenerate them."""

import io
from typing import Any

import pytest

from kubesim.history.recording import decode_lines, read_recording
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario
from kubesim.scenario.running.counterexample import pytest_command, reads_of
from kubesim.scenario.running.runner import run_scenario
from kubesim.sim import run
from tests.stored import STORED

SCENARIO = STORED / "0.5.0/counterexample/scenario.yaml"


@pytest.mark.parametrize(
    ("directory", "broken"),
    [
        ("0.5.0/counterexample", "Every pod has a node"),
        # Its state needs the defaults of 0.6.0: a PVC stays Pending, nginx:1.161 runs, and 100 Pods appear at once.
        ("0.6.0/counterexample", "Every pod has a node"),
        ("0.6.0/strict-counterexample", "Every pod is running"),
        # Its state needs a late watch and the defaults of 0.7.0: a PVC is bound, and nginx:1.161 cannot be pulled.
        ("0.7.0/race", "The Pod with the lowest deletion cost is deleted"),
    ],
)
def test_a_stored_counterexample_is_not_marked_as_edited_and_still_breaks_its_property(
    directory: str, broken: str
) -> None:
    """Its fingerprint covers the parsed steps, so renaming a field or a flag inside kubesim fails this test."""
    loaded = load_scenario(STORED / directory / "scenario.yaml")
    result = run(lambda: run_scenario(loaded, lambda _: None))
    assert (result.has_failed, result.judged[0].text, result.advice) == (True, broken, "")


def test_a_stored_counterexample_keeps_its_test_and_what_the_test_read() -> None:
    counterexample = load_scenario(SCENARIO).scenario.spec.counterexample
    assert pytest_command(counterexample) == "pytest test_web.py::test_every_pod_has_a_node"
    reads = reads_of(counterexample)
    assert (reads.objects, reads.fields) == (("Pod",), ("nodeName",))


def test_a_stored_recording_explains_the_pods_that_its_test_read() -> None:
    """Without its `reads`, it has no stops about the first Pod's node and about the cause."""
    stops, omitted = stops_of(read_recording(STORED / "0.5.0/counterexample.jsonl.gz"), draws=False)
    assert not omitted
    *earlier, cause, last = (stop.words.say for stop in stops)
    assert any("binds Pod A to node-2" in say for say in earlier)
    assert "disk=ssd" in cause
    assert "This does not hold: **Every pod is scheduled**." in last


def test_a_stored_race_keeps_its_delay_and_the_last_revision_that_the_test_read() -> None:
    counterexample = load_scenario(STORED / "0.7.0/race/scenario.yaml").scenario.spec.counterexample
    assert (counterexample.delays, counterexample.revision) == (["controller-manager pods"], 407)


def test_the_stored_recording_of_a_race_explains_the_stale_cache_and_has_a_masked_secret() -> None:
    stops, omitted = stops_of(read_recording(STORED / "0.7.0/race.jsonl.gz"), draws=False)
    assert not omitted
    first, *_, cause, _ = (stop.words.say for stop in stops)
    assert "--from-literal=password=REDACTED" in first
    assert "The cache of the controller manager was stale" in cause
    assert "The watch event arrived 0.01 s late." in cause


def rows_of_failed_run(directory: str) -> list[dict[str, Any]]:
    """The recording of a counterexample, which must reach its state and must not be marked as edited."""
    loaded = load_scenario(STORED / directory / "scenario.yaml")
    recording = io.BytesIO()
    result = run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording))
    assert (result.has_failed, result.advice) == (True, "")
    return list(decode_lines(recording.getvalue().splitlines()))


def test_a_stored_counterexample_loses_the_same_requests_after_the_same_steps() -> None:
    """Its third step has `meanwhile`, so it runs during `rollout status`. With `readsFirst`, `scale` sends a GET."""
    rows = rows_of_failed_run("0.8.0/lost-requests")
    *_, first, _, last = (stop.words.say for stop in stops_of(rows, draws=False)[0])
    assert "still has a rule for Pod A, which is terminating" in first
    assert "This does not hold: **A drain loses no request**. 2 of 40 requests to web failed." in last
    assert [row["t"] for row in rows if "step" in row][:3] == [0, 0, 2]
    requests = (row["fields"] for row in rows if row.get("record") == "api_request")
    sent = ", ".join(f"{each['verb']} {each['resource']}" for each in requests if each["by"] == "kubectl")
    assert "create services, get deployments, patch deployments" in sent


def test_a_stored_counterexample_installs_its_application_and_keeps_the_cause_and_the_fix_of_its_finding() -> None:
    *_, cause, last = (stop.words for stop in stops_of(rows_of_failed_run("0.8.0/application"), draws=False)[0])
    assert cause.say == "Deployment default/shop has only one replica."
    assert cause.note == "Possible fix: Change spec.replicas of Deployment default/shop. Run at least 2 replicas."
    assert "This does not hold: **The shop survives a drain**." in last.say


@pytest.mark.parametrize(
    ("name", "cause", "note"),
    [
        ("lost-requests", "It went to Pod A, which had just terminated.", "The watch event arrived 1 s late."),
        ("application", "Deployment default/shop has only one replica.", "Run at least 2 replicas."),
    ],
)
def test_a_stored_recording_keeps_the_cause_of_its_failed_request_or_finding(name: str, cause: str, note: str) -> None:
    stops, omitted = stops_of(read_recording(STORED / f"0.8.0/{name}.jsonl.gz"), draws=False)
    assert not omitted
    assert cause in stops[-2].words.say
    assert note in stops[-2].words.note
