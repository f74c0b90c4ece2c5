"""Running a scenario: timing, conditions, rejected commands and narration."""

import asyncio
from io import BytesIO
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kubesim.cluster import NotReachedError
from kubesim.history.compare.recorded_run import read_run
from kubesim.history.narration.events import Line
from kubesim.scenario import RunResult, ScenarioError, load_scenario, run_scenario
from kubesim.scenario.judging.check import parse_check
from kubesim.scenario.judging.step_order import catch_up
from kubesim.scenario.running.result import StepTimeoutError
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.spec.schema import Check
from kubesim.sim import run as run_on_virtual_time

HEAD = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 60s
  cluster: {nodes: 2}
"""


def played(folder: Path, spec: str, **options: Any) -> tuple[RunResult, list[Line]]:
    """Runs a scenario with these steps and expectations."""
    (folder / "scenario.yaml").write_text(HEAD + spec)
    lines: list[Line] = []
    loaded = load_scenario(folder / "scenario.yaml")
    return run_on_virtual_time(lambda: run_scenario(loaded, lines.append, **options)), lines


def times(lines: list[Line], style: str) -> list[tuple[float, str]]:
    return [(line.seconds, line.text) for line in lines if line.style == style]


def test_steps_run_at_their_times(tmp_path: Path) -> None:
    """`at` counts from the start, and `after` from the previous step."""
    _, lines = played(tmp_path, "  steps: [{at: 10s, say: one}, {after: 5s, say: two}, {at: 20s, say: three}]\n")
    assert times(lines, "say") == [(10.0, "one"), (15.0, "two"), (20.0, "three")]


@pytest.fixture
def short_overrun(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.scenario.running.staged_run.OVERRUN_SECONDS_MAX", 30)


def test_a_drain_may_wait_for_a_long_grace_period_after_the_end_of_the_run(tmp_path: Path) -> None:
    steps = """\
  steps:
    - kubectl: run a --image=busybox -- sleep 99999
    - {at: 10s, kubectl: drain node-1 node-2 --force --grace-period=1200}
"""
    assert played(tmp_path, steps)[0].seconds > 1200


@pytest.mark.usefixtures("short_overrun")
def test_a_blocked_drain_fails_the_run_unless_its_step_interrupts_it(tmp_path: Path) -> None:
    steps = """\
  steps:
    - kubectl: [create deployment web --image=nginx, create pdb web --selector=app=web --min-available=1]
    - at: 10s
      kubectl: drain node-1 node-2 --ignore-daemonsets
"""
    with pytest.raises(StepTimeoutError, match=r"line 11: .* did not finish.*interruptAfter") as raised:
        played(tmp_path, steps)
    assert raised.value.result.seconds == 60 + 30
    assert played(tmp_path, f"{steps}      interruptAfter: 30s\n")[0].seconds == 60


@pytest.mark.usefixtures("short_overrun")
def test_a_command_may_outlast_the_run_until_its_timeout(tmp_path: Path) -> None:
    steps = "  steps: [{kubectl: wait node/node-1 --for=delete --timeout=2m, refused: timed out}]\n"
    assert played(tmp_path, steps)[0].seconds == 120


def test_a_step_can_wait_for_a_condition(tmp_path: Path) -> None:
    when = "{when: {get: pod/a, where: {status.phase: Running}}, say: it runs}"
    result, lines = played(
        tmp_path, f"  steps: [{{at: 1s, kubectl: run a --image=nginx}}, {when}, {{after: 1s, say: b}}]\n"
    )
    (first, _), (second, _) = times(lines, "say")
    assert 1 < first < 10
    assert second == pytest.approx(first + 1)
    assert (result.ok, result.seconds) == (True, 60.0)


def test_a_step_can_expect_its_command_to_be_rejected(tmp_path: Path) -> None:
    _, lines = played(tmp_path, "  steps: [{kubectl: scale deployment/x --replicas=1, refused: not found}]\n")
    assert times(lines, "output") == [(0.0, 'kubectl failed: deployments.apps "x" not found')]
    with pytest.raises(ScenarioError, match=r'line 8: steps\.0\.kubectl: "kubectl delete pod a" was refused'):
        played(tmp_path, "  steps: [{kubectl: delete pod a}]\n")


@pytest.mark.parametrize("line", ["run a --image=nginx --as=jane", "delete namespace default"])
def test_the_error_of_a_forbidden_command_names_the_fields_that_allow_it(tmp_path: Path, line: str) -> None:
    with pytest.raises(ScenarioError, match=r"\n.*`refused: TEXT`.*`mayFail: true`"):
        played(tmp_path, f"  steps: [{{kubectl: {line}}}]\n")


@pytest.mark.parametrize(
    ("fault", "told"),
    [
        ("{crash: node-1}", "crash node-1"),
        ("{stop: kubelet/node-1}", "stop kubelet/node-1"),
        ("{partition: [node-1, control-plane], oneWay: true}", "partition"),
        ("{hold: [node-1, control-plane]}", "hold"),
        ("{slow: [node-1, control-plane], latency: 250ms}", "slow"),
        ("{drop: [node-1, control-plane], probability: 0.5}", "drop"),
    ],
)
def test_a_fault_is_narrated(tmp_path: Path, fault: str, told: str) -> None:
    _, lines = played(tmp_path, f"  steps: [{{at: 3s, fault: {fault}}}]\n")
    (found,) = times(lines, "fault")
    assert found[0] == 3.0
    assert found[1].startswith(told)


def test_stopped_and_resumed_heartbeats_are_narrated(tmp_path: Path) -> None:
    """A heartbeat is overdue after 12 s."""
    steps = "  steps: [{at: 3s, fault: {crash: node-1}}, {at: 40s, fault: {restart: node-1}}]\n"
    _, lines = played(tmp_path, steps)
    assert any("has stopped sending heartbeats; the last one was at" in line.text for line in lines)
    assert any(line.text.startswith("sends heartbeats again after") for line in lines)


def test_the_result_keeps_the_last_lines_before_a_failure(tmp_path: Path) -> None:
    spec = "  steps: [{at: 1s, kubectl: run a --image=nginx}, {at: 15s, kubectl: get pod a -o json},"
    spec += " {at: 50s, say: later}]\n"
    spec += "  expect: [{eventually: {get: pod/b}, by: 20s, say: b is there}]\n"
    result, lines = played(tmp_path, spec)
    assert result.has_failed
    assert result.judged[0].at_seconds == 20.0
    assert any(line.text == "Pod a is Running and ready" for line in result.last_lines)
    assert all(line.seconds <= 20 for line in result.last_lines)
    assert (20.0, "✘ b is there") in times(lines, "failed")


def test_lines_come_in_the_order_of_their_times(tmp_path: Path) -> None:
    spec = "  steps: [{at: 1s, kubectl: create deployment web --image=nginx --replicas=4}]\n"
    spec += "  expect: [{eventually: {get: pods, where: {status.phase: Running}, count: 4}, say: four run}]\n"
    for everything in (False, True):
        _, lines = played(tmp_path, spec, everything=everything)
        assert [line.seconds for line in lines] == sorted(line.seconds for line in lines)
    texts = [line.text for line in lines]
    assert sum(text.endswith("is Running and ready") for text in texts) == 4, "whoever wants everything gets each"


def test_a_question_comes_between_the_text_and_the_action_unless_delayed(tmp_path: Path) -> None:
    ask = "[Guess, {question: Explain, after: 2s}]"
    _, lines = played(tmp_path, f"  steps: [{{at: 3s, say: Look, ask: {ask}, fault: {{crash: node-1}}}}]\n")
    assert [(line.seconds, line.style) for line in lines[:4]] == [(3, "say"), (3, "ask"), (3, "fault"), (5, "ask")]


def test_a_waiting_step_runs_anyway_after_its_timeout(tmp_path: Path) -> None:
    _, lines = played(tmp_path, "  steps: [{when: {get: pod/a}, timeout: 20s, say: onwards}]\n")
    assert times(lines, "warning") == [(20, "continuing after waiting 20 s for pod/a (there is no Pod a)")]
    assert times(lines, "say") == [(20, "onwards")]


def test_a_step_can_wait_for_the_age_of_an_object(tmp_path: Path) -> None:
    when = "{get: pod/a, where: {metadata.creationTimestamp: {olderThan: 20s}}}"
    _, lines = played(tmp_path, f"  steps: [{{kubectl: run a --image=nginx}}, {{when: {when}, say: old}}]\n")
    assert 19 <= times(lines, "say")[0][0] <= 21


def test_in_the_end_checks_only_the_final_state(tmp_path: Path) -> None:
    spec = "  steps: [{kubectl: run a --image=nginx}, {at: 9s, kubectl: delete pod a}]\n"
    spec += "  expect: [{inTheEnd: {get: pod/a}, say: there}, {inTheEnd: {get: pods, count: 0}, say: gone}]\n"
    _, lines = played(tmp_path, spec)
    assert (times(lines, "failed"), times(lines, "met")) == ([(60, "✘ there")], [(60, "✔ gone")])


LOOP = """\
  parameters: {PAUSE: 5s}
  steps:
    - forEach: {NODE: nodes}
      steps:
        - after: ${PAUSE}
          say: ${NODE} of ${HOME}
          fault:
            - crash: kubelet/${NODE}
            - crash: kube-proxy/${NODE}
"""


def test_loops_parameters_and_fault_lists_are_expanded(tmp_path: Path) -> None:
    """An undeclared variable is left unchanged for the shell."""
    _, lines = played(tmp_path, LOOP)
    assert times(lines, "say") == [(5, "node-1 of ${HOME}"), (10, "node-2 of ${HOME}")]
    assert times(lines, "fault")[2:] == [(10, "crash kubelet/node-2"), (10, "crash kube-proxy/node-2")]
    changed = load_scenario(tmp_path / "scenario.yaml", ["parameters.PAUSE=1s", "cluster.nodes=3"])
    assert [step.after for step in changed.scenario.spec.steps] == [1, None] * 3
    with pytest.raises(ScenarioError, match='did you mean "PAUSE"'):
        load_scenario(tmp_path / "scenario.yaml", ["parameters.PAUS=1s"])


@pytest.mark.parametrize(
    ("right", "wrong", "told"),
    [
        ("crash: kube-proxy", "crahs: kube-proxy", r'line 16: .*no such field; did you mean "crash"\?'),
        ("say: ${NODE} of ${HOME}", "say: [x]", "line 13: .*expected text, found a list.*"),
        ("after: ${PAUSE}", "after:\xa05s", "line 12: .*no-break space.*"),
        ("  steps:\n    -", "```\n    -", "line 9: .*Markdown.*"),
        ("{PAUSE: 5s}", "{a[Ready].status: 5s}", "line 8: .*needs quotes"),
    ],
)
def test_an_error_in_a_loop_is_reported_once_with_its_source_line(
    tmp_path: Path, right: str, wrong: str, told: str
) -> None:
    with pytest.raises(ScenarioError, match=f"^.*{told}$"):
        played(tmp_path, LOOP.replace(right, wrong))


def test_the_runner_asks_only_those_questions_of_stops_that_have_a_time(tmp_path: Path) -> None:
    stops = "[{title: A, say: a, ask: {question: Timed, after: 2s}}, {title: B, say: b, ask: {question: Untimed}}]"
    _, lines = played(tmp_path, f"  steps: [{{at: 3s, say: Look, stops: {stops}}}]\n")
    assert times(lines, "ask") == [(5, "Timed")]


def test_a_step_runs_after_a_long_timeout_in_an_idle_cluster(tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(HEAD.replace("60s", "2h") + "  steps: [{when: {get: pod/absent}, timeout: 40m, say: late}]\n")
    lines = []
    run_on_virtual_time(lambda: run_scenario(load_scenario(path), lines.append))
    assert times(lines, "say") == [(2400.0, "late")]


def test_a_negative_seed_keeps_the_written_stops(tmp_path):
    recording = BytesIO()
    steps = "  steps: [{at: 1s, say: Now., stops: [{after: 1s, title: Authored, say: Look.}]}]\n"
    played(tmp_path, steps, seed=-1, trace_to=recording)
    assert b"Authored" in recording.getvalue()


def test_a_stuck_rollout_fails_the_run_with_the_line_of_its_step(tmp_path):
    steps = """\
  steps:
    - kubectl: [create deployment web --image=nginx, rollout status deployment/web]
    - kubectl: [set resources deployment/web --requests=cpu=100, rollout status deployment/web]
"""
    with pytest.raises(ScenarioError, match=r"line 10: steps.1.kubectl: .* exceeded its progress deadline"):
        played(tmp_path, steps)


def test_a_stored_finding_keeps_the_earlier_rules_for_steps(tmp_path):
    spec = "  about: 'Found by `kubesim test app`. The sequence is: drain.'\n"
    spec += "  steps: [{kubectl: rollout status deployment/missing}]\n"
    assert played(tmp_path, spec)[0].ok


def test_an_expectation_begins_after_a_step_at_its_from_and_ends_before_one_at_its_by(tmp_path):
    spec = """\
  steps:
    - kubectl: [create configmap a, create configmap b]
    - {after: 30s, kubectl: delete configmap a}
    - {at: 60s, kubectl: delete configmap b}
  expect:
    - {eventually: {get: configmap/a}, from: 30s}
    - {eventually: {get: configmap/b}, from: 60s}
    - {eventually: {get: configmap/b, count: 0}, by: 20s}
    - {never: {get: configmap/a}, from: 30s}
    - {always: {get: configmap/a}, by: 30s}
    - {always: {get: configmap/a}, from: 30s, by: 30s}
    - {eventually: {get: configmap/b}, from: 30s}
    - {eventually: {get: configmap/b, count: 0}, from: 60s}
"""
    assert [each.verdict.value for each in played(tmp_path, spec)[0].judged] == ["failed"] * 3 + ["met"] * 5


def test_a_when_sees_the_writes_of_the_step_before_it(tmp_path):
    steps = """\
  steps:
    - kubectl: create configmap a
    - {at: 10s, kubectl: delete configmap a}
    - {when: {get: configmap/a}, say: It exists.}
"""
    with pytest.raises(StepTimeoutError, match="there is no ConfigMap a"):
        played(tmp_path, steps)


@pytest.mark.cluster(nodes=0)
async def test_a_check_on_a_real_cluster_waits_until_a_stale_cache_has_caught_up(cluster):
    await cluster.kubectl.run("create configmap a")
    await cluster.run_for(1)
    cache = SimpleNamespace(latest={"ConfigMap": dict(cluster.observer.latest["ConfigMap"])})
    check = parse_check(Check.model_validate({"get": "configmap/a"}))
    began = cluster.sim.clock.now()
    await catch_up(check, cluster.client, cache)
    assert cluster.sim.clock.now() == began
    await cluster.kubectl.run("delete configmap a")
    cluster.sim.loop.call_later(0.45, cache.latest.clear)
    await catch_up(check, cluster.client, cache)
    assert cluster.sim.clock.now() - began == pytest.approx(0.5)


def test_a_run_with_a_negative_seed_is_not_taken_for_a_real_cluster(tmp_path):
    path = tmp_path / "run.jsonl"
    with path.open("wb") as recording:
        result, _ = played(tmp_path, "  steps: [{at: 1s, say: Now.}]\n", seed=-1, trace_to=recording)
    assert not result.is_real
    assert read_run(path).is_simulated


def test_a_condition_sees_what_the_previous_step_has_written(tmp_path):
    spec = """\
  steps:
    - {after: 1s, kubectl: cordon node-1}
    - {when: {get: node/node-1, where: {spec.unschedulable: {exists: false}}}, timeout: 5s, say: onwards}
"""
    assert times(played(tmp_path, spec)[1], "say") == [(6, "onwards")]


@pytest.mark.parametrize("time", ["at: 60s", "after: 70s"])
def test_expectations_last_until_the_last_step_has_ended(tmp_path, time):
    spec = f"  steps: [{{{time}, kubectl: create configmap a}}]\n"
    spec += "  expect: [{inTheEnd: {get: cm/a}}, {never: {get: cm/a}}, {always: {get: cm/b}, from: 65s},\n"
    spec += "    {never: {get: cm/b}}]\n"
    assert [each.verdict.value for each in played(tmp_path, spec)[0].judged] == ["met", "failed", "failed", "met"]


def test_a_check_in_an_empty_namespace_gets_a_warning(tmp_path):
    spec = "  steps: [{say: a}]\n  expect: [{never: {get: pods, namespace: shp, where: {status.phase: Failed}}}]\n"
    [(_, warning)] = times(played(tmp_path, spec)[1], "warning")
    assert "there was no Pod in the namespace shp" in warning


def test_the_name_of_the_directory_is_removed_only_from_paths(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("nodes").mkdir()
    _, lines = played(Path("nodes"), "  steps: [{kubectl: wait node/node-1 --for=delete, mayFail: true}]\n")
    assert times(lines, "output")[0][1].endswith("on nodes/node-1")


async def test_a_cancelled_run_reports_no_later_verdict(tmp_path, cluster):
    path = tmp_path / "scenario.yaml"
    path.write_text(HEAD + "  steps: [{say: a}]\n  expect: [{eventually: {get: pod/a}, by: 3s}]\n")
    lines = []
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(1):
            await ScenarioRun(load_scenario(path), lines.append, cluster=cluster).play()
    await cluster.run_for(5)
    assert not times(lines, "failed")


def test_refused_may_name_the_reason_of_an_error(tmp_path):
    steps = "[{kubectl: get pod a, refused: NotFound}, {kubectl: get pods --as=bob, refused: Forbidden}]"
    assert played(tmp_path, f"  steps: {steps}\n")[0].ok


def test_a_connection_that_fails_right_after_a_command_gets_advice(tmp_path):
    step = "{kubectl: create service clusterip a --tcp=80, packet: {from: node-1, to: a, answered: 1}}"
    with pytest.raises(NotReachedError, match=r"steps\.0\.packet: .*\n.*`after: 2s`"):
        played(tmp_path, f"  steps: [{step}]\n")


def test_traffic_for_the_host_of_an_ingress_is_sent_from_outside(tmp_path):
    spec = """\
  steps:
    - kubectl: create ingress a --rule=shop.example.com/=web:80
    - kubectl: >-
        patch ingress a --subresource=status -p '{"status": {"loadBalancer": {"ingress": [{"ip": "192.168.49.2"}]}}}'
  traffic: [{name: a, to: shop.example.com, at: 58s, rate: 1}]
"""
    assert times(played(tmp_path, spec)[1], "warning") == [(58, "requests fail: refused")]  # No controller listens.


def test_by_name_deletes_the_objects_of_a_selector_by_their_names(tmp_path: Path) -> None:
    steps = """\
  steps:
    - kubectl: [run a --image=nginx -l n=1, run b --image=nginx -l n=2, run c --image=nginx -l n=2]
    - byName: true
      kubectl: [delete pods -l n=1 --wait=false, delete pods -l n=2 --force, delete pods -l n=3, get pods -l n=1]
"""
    _, lines = played(tmp_path, steps)
    assert [text for _, text in times(lines, "step")][3:] == [
        "kubectl delete pod a",
        "kubectl delete pod b c --force",
        "kubectl delete pods -l n=3",
        "kubectl get pods -l n=1",
    ]


def test_by_name_keeps_repeated_flags_and_the_selector_of_several_kinds(tmp_path: Path) -> None:
    steps = """\
  steps:
    - kubectl: [run a --image=nginx, run b --image=nginx, expose pod b --port=80]
    - byName: true
      kubectl: [delete pods -l run=a --as=x --as-group=system:masters --as-group=y, delete all -l run=b]
"""
    _, lines = played(tmp_path, steps)
    assert [text for _, text in times(lines, "step")][3:] == [
        "kubectl delete pod a --as=x --as-group=system:masters --as-group=y",
        "kubectl delete all -l run=b",
    ]


def test_by_name_does_not_wait_long_for_an_api_server_that_does_not_respond(tmp_path: Path) -> None:
    steps = """\
  steps:
    - fault: {pause: apiserver}
    - {at: 10s, byName: true, kubectl: delete pods -l run=a, interruptAfter: 5s}
"""
    assert times(played(tmp_path, steps)[1], "step") == [(12, "kubectl delete pods -l run=a")]
