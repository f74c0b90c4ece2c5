"""Traffic in scenarios: the requests, their responses, and how they are reported."""

import re
from pathlib import Path

import pytest
import yaml

from kubesim.history.narration.events import Line
from kubesim.scenario import RunResult, ScenarioError, load_scenario, run_scenario
from kubesim.scenario.experiment.charts import chart_window
from kubesim.scenario.experiment.schema import Experiment
from kubesim.scenario.spec.schema import Spec, Traffic
from kubesim.sim import run as run_on_virtual_time

SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "nodePort": 30080}], "type": "NodePort"},
}


def play(folder: Path, traffic: dict[str, object], *steps: object, until: str = "40s") -> tuple[RunResult, list[str]]:
    """Runs a scenario with one load on two replicas of nginx; the lines about the load, with their causes."""
    (folder / "service.yaml").write_text(yaml.safe_dump(SERVICE))
    first = {"at": "0s", "kubectl": ["create deployment web --image=nginx --replicas=2", "apply -f service.yaml"]}
    spec = {
        "title": "x",
        "until": until,
        "cluster": {"nodes": 2},
        "steps": [first, *steps],
        "traffic": [{"name": "load", "from": "node-1", "to": "http://web/", "at": "10s", **traffic}],
    }
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": folder.name}}
    (folder / "scenario.yaml").write_text(yaml.safe_dump({**document, "spec": spec}))
    lines: list[Line] = []
    loaded = load_scenario(folder / "scenario.yaml")
    result = run_on_virtual_time(lambda: run_scenario(loaded, lines.append))
    told = (line for line in lines if line.actor == "traffic/load")
    return result, [" ← ".join(filter(None, (line.text, line.because))) for line in told]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    made = tmp_path / "load"
    made.mkdir()
    return made


def test_an_open_loop_sends_at_its_rate_regardless_of_responses(folder: Path) -> None:
    result, told = play(folder, {"rate": 10, "failed": {"max": 0}, "answered": {"min": 290}})
    assert told == ["290 of 290 requests were answered by 2 Pods"]
    assert result.ok


def test_failed_requests_are_counted_by_cause(folder: Path) -> None:
    down = {"at": "20s", "kubectl": "scale deployment web --replicas=0"}
    up = {"at": "25s", "kubectl": "scale deployment web --replicas=1"}
    result, told = play(folder, {"rate": 2, "failed": {"max": 0}}, down, up)
    assert result.has_failed
    assert [entry.text for entry in result.judged] == ["no requests from load failed"]
    assert told[0].startswith("requests fail: ")
    assert "requests succeed again" in told[1]
    assert "refused" in told[-1]


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([{"kubectl": "set selector service web app=none"}], "refused ← default/web has no endpoints"),
        ([{"fault": {"crash": "node-2"}}], r"timed out ← the Pod default/web-\S+ is on node-2, which is down .*"),
        ([{"fault": {"partition": ["node-1", "node-2"]}}], "timed out ← node-2 is unreachable from node-1"),
        (
            [{"fault": {"stop": "kube-proxy/node-1"}}, {"kubectl": "delete pods --all"}],
            r".* ← node-1's kube-proxy still has a rule for the Pod \S+, which is \w+; its rules have not .*",
        ),
    ],
)
def test_the_first_failure_has_its_cause(folder: Path, steps: list[dict[str, object]], expected: str) -> None:
    _, told = play(folder, {"rate": 2}, *({"at": "20.2s"} | step for step in steps))
    assert re.fullmatch(f"requests fail: {expected}", told[0])


def test_a_failure_has_no_cause_in_a_step_whose_stops_ask_a_question(folder: Path) -> None:
    stops = [{"after": "5s", "title": "Errors", "say": "It fails.", "ask": {"question": "Why?", "answer": "No Pods."}}]
    _, told = play(folder, {"rate": 2}, {"at": "20.2s", "kubectl": "set selector service web app=none", "stops": stops})
    assert told[0] == "requests fail: refused"


def test_external_traffic_reaches_all_pods_through_a_node_port(folder: Path) -> None:
    _, told = play(folder, {"from": "outside", "to": "node-2:30080", "rate": 1})
    assert told == ["29 of 29 requests were answered by 2 Pods"]


def test_a_closed_loop_sends_the_next_request_after_the_response(folder: Path) -> None:
    _, told = play(folder, {"clients": 3, "think": "1s"})
    assert told == ["87 of 87 requests were answered by 2 Pods"]


def test_requests_to_an_unknown_name_or_from_a_missing_sender_fail(folder: Path) -> None:
    _, told = play(folder, {"to": "http://shop/", "rate": 1})
    assert told[-1].startswith("0 of 29 requests were answered; 29 failed: 29 name not found; from 10.0 s")
    _, told = play(folder, {"from": "pod/nobody", "rate": 1})
    assert "sender not running" in told[-1]


def test_the_rate_is_interpolated_linearly_between_points() -> None:
    points = [{"after": 0, "rate": 2}, {"after": 10, "rate": 12}, {"after": 20, "rate": 0}]
    traffic = Traffic.model_validate({"name": "x", "to": "y", "rate": points})
    assert [traffic.rate_at(seconds) for seconds in (0, 5, 10, 15, 20, 99)] == [2, 7, 12, 6, 0, 0]


@pytest.mark.parametrize(
    ("traffic", "sentence"),
    [
        ({}, "traffic needs either a rate or a number of clients"),
        ({"rate": 1, "clients": 1}, "traffic needs either a rate or a number of clients"),
        ({"rate": -1}, "a rate must be a number from 0 to 10000"),
        ({"rate": 1, "until": "5s"}, "until is before at"),
        ({"rate": 1, "to": "web:http"}, "the port must be a number"),
        ({"rate": 1, "from": "client"}, "write a Pod as pod/NAME"),
    ],
)
def test_invalid_traffic_is_rejected(folder: Path, traffic: dict[str, object], sentence: str) -> None:
    with pytest.raises(ScenarioError, match=sentence):
        play(folder, traffic)


def test_the_default_sender_does_not_return_to_a_restarting_node(folder: Path) -> None:
    drain = {"at": "1s", "kubectl": "drain node-1 --ignore-daemonsets"}
    faults = [{"at": "30s", "fault": {"crash": "node-1"}}, {"at": "35s", "fault": {"restart": "node-1"}}]
    _, told = play(folder, {"from": "", "at": "32s", "rate": 1}, drain, *faults)
    assert told[-1].startswith("7 of 7 requests")


def test_a_load_curve_is_followed_from_a_low_rate(folder: Path) -> None:
    _, told = play(folder, {"rate": [{"after": 0, "rate": 0.01}, {"after": 1, "rate": 2}]}, until="16s")
    assert told[0].startswith("9 of 9 requests")


def test_a_limit_on_failures_is_not_met_without_a_request(folder: Path) -> None:
    assert play(folder, {"rate": 1, "failed": {"max": 0}}, until="1s")[0].has_failed


def test_an_https_url_does_not_reach_port_80(folder: Path) -> None:
    _, told = play(folder, {"to": "https://web/", "rate": 1}, until="12s")
    assert told[-1].startswith("0 of 1 request was answered")


def test_charts_end_with_the_last_request_also_if_the_traffic_has_an_until() -> None:
    for until, end in {None: 55, 60: 55, 30: 60}.items():
        traffic = Traffic.model_validate({"name": "x", "to": "y", "rate": 1, "timeout": 5, "until": until})
        assert chart_window(Experiment.model_construct(), Spec.model_construct(until=60, traffic=[traffic])).end == end


def test_a_completed_pod_sends_no_requests(folder: Path) -> None:
    client = {"kubectl": "run client --image=busybox --restart=Never -- sleep 2"}
    _, told = play(folder, {"from": "pod/client", "rate": 1}, client, until="12s")
    assert "sender not running" in told[-1]
