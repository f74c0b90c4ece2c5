"""A recording has what `why` needs of the kinds that the recorder does not watch, but no value of a Secret."""

import base64
import io
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import NotFoundError
from kubesim.history.recording import decode_lines, read_recording
from kubesim.scenario import load_scenario, run_scenario
from kubesim.serve.control.why import answer_as_data
from kubesim.serve.control.why_in_run import why_in_run
from kubesim.sim import run
from kubesim.why import RecordingHistory

REAL_RECORDING = Path(__file__).parents[1] / "golden" / "timelines" / "node-deleted.jsonl.gz"
SECRET = "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: hunter2}}"
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 30s
  cluster: {nodes: 1}
  steps:
    - at: 5s
      kubectl:
        - apply -f secret.yaml
        - create ingress front --rule=/*=web:80
        - create serviceaccount bot
        - run client --image=busybox -- sh -c 'wget -T1 http://nowhere; sleep 99'
    - {at: 6s, kubectl: get pods --as ada, refused: forbidden}
"""
FAILING_PROBE = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: probe}
spec:
  title: A liveness probe fails, but stays below its threshold
  until: 90s
  cluster: {nodes: 1}
  steps:
    - at: 0s
      kubectl: >-
        run web --image=nginx --override-type=strategic --overrides='{"spec": {"containers": [{"name": "web",
        "livenessProbe": {"exec": {"command": ["false"]}, "failureThreshold": 100}}]}}'
"""


@pytest.fixture(scope="module")
def scenario(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("scenario")
    (directory / "secret.yaml").write_text(SECRET)
    (directory / "scenario.yaml").write_text(SCENARIO)
    return directory / "scenario.yaml"


@pytest.fixture(scope="module")
def recording(scenario: Path) -> bytes:
    out = io.BytesIO()
    run(lambda: run_scenario(load_scenario(scenario), lambda _: None, trace_to=out))
    return out.getvalue()


def rows_of(recording: bytes) -> list[dict[str, Any]]:
    return list(decode_lines(recording.splitlines()))


@pytest.mark.parametrize("wanted", ["ingress/front", "sa/bot", "secret/login", "refusal", "client", ""])
def test_a_recording_answers_as_the_cluster_does(scenario: Path, recording: bytes, wanted: str) -> None:
    live = why_in_run(load_scenario(scenario), None, {"object": wanted, "namespace": "default"})
    recorded = answer_as_data(RecordingHistory(rows_of(recording)), wanted, "default")
    for key in ("now", "reasons", "problems", "seconds"):
        assert recorded.get(key) == live.get(key)
    assert wanted != "client" or "nowhere" in recorded["reasons"][0]


def test_the_overview_of_a_recording_has_the_recurring_warnings(tmp_path: Path) -> None:
    (tmp_path / "scenario.yaml").write_text(FAILING_PROBE)
    out = io.BytesIO()
    run(lambda: run_scenario(load_scenario(tmp_path / "scenario.yaml"), lambda _: None, trace_to=out))
    [problem] = answer_as_data(RecordingHistory(rows_of(out.getvalue())), "", "default")["problems"]
    assert "The Warning Unhealthy has occurred" in problem["cause"]


def test_an_object_is_unknown_before_its_creation(recording: bytes) -> None:
    with pytest.raises(NotFoundError, match='there is no Ingress "front"'):
        answer_as_data(RecordingHistory(rows_of(recording), 4), "ingress/front", "default")


def test_a_secret_is_recorded_with_its_keys_but_without_its_values(recording: bytes) -> None:
    assert RecordingHistory(rows_of(recording)).get("Secret", "default/login").object["data"] == {
        "password": "REDACTED"
    }
    assert b"hunter2" not in recording
    assert base64.b64encode(b"hunter2") not in recording


def test_an_older_recording_says_what_it_has_not_recorded(recording: bytes) -> None:
    past = RecordingHistory(row for row in rows_of(recording) if "appendix" not in row)
    assert past.knows("Deployment", "shop")
    for wanted in ("ingress/front", "refusal"):
        with pytest.raises(NotFoundError, match=r"were (not )?recorded"):
            answer_as_data(past, wanted, "default")


def test_a_recording_of_a_real_cluster_knows_only_its_own_namespace() -> None:
    past = RecordingHistory(read_recording(REAL_RECORDING))
    namespace = past.keys("Pod")[0].partition("/")[0]
    assert [past.knows("Pod", each) for each in (namespace, "other", "")] == [True, False, False]
