"""Counterexamples that earlier releases have saved. Never regenerate them."""

import pytest

from kubesim.history.recording import read_recording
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
