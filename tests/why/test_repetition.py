"""An answer states each decision and each piece of advice once."""

import io

import pytest

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.history.recording import decode_lines
from kubesim.scenario import find_scenario, load_scenario, run_scenario
from kubesim.sim import run
from kubesim.why import RecordingHistory, why
from tests.explained import ask, rules_of, stated


def test_a_recording_reports_a_preemption_once() -> None:
    file = io.BytesIO()
    run(lambda: run_scenario(load_scenario(find_scenario("preemption")), lambda _: None, trace_to=file))
    rows = list(decode_lines(file.getvalue().splitlines()))
    decisions = (row["decision"] for row in rows if "decision" in row)
    victim = next(each for each in decisions if each["rule"].startswith("preemption.victim"))

    answer = why(RecordingHistory(rows), PODS, victim["object"].removeprefix("Pod "))

    assert answer is not None
    assert [each.rule for each in answer.statements].count(victim["rule"]) == 1


@pytest.mark.cluster(nodes=2)
async def test_a_stopped_node_is_named_by_one_remedy_and_one_alternative(cluster: SimCluster) -> None:
    await cluster.kubectl.run("cordon node-1")
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(10)
    await cluster.faults.stop("node-2")

    await cluster.run_for(30)
    overdue = ask(cluster, "pod/web")
    assert len(overdue["remedies"]) == 1
    assert [each["seconds"] for each in overdue["awaited"]] == [
        stated(overdue, "node.heartbeat.overdue")["until"]["seconds"]
    ]

    await cluster.run_for(370)
    start, give_up = ask(cluster, "pod/web")["remedies"]
    assert "kubesim node start node-2" in start
    assert "--force" in give_up


async def test_an_error_that_contains_the_uid_of_its_pod_is_reported_once(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=0")
    patch = '{"spec":{"replicas":2,"template":{"spec":{"securityContext":{"runAsNonRoot":true}}}}}'
    await cluster.kubectl.run(f"patch deployment web -p '{patch}'")
    await cluster.run_for(30)
    assert rules_of(ask(cluster, "deploy/web")).count("kubelet.container.invalid-config") == 1
