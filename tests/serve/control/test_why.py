"""Asking a cluster why, as `kubesim why` does."""

from typing import Any

import pytest

from kubesim.api.conditions import condition
from kubesim.api.errors import ApiError, BadRequestError, NotFoundError
from kubesim.api.resources import NODES, PODS
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.control.why import moment
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import Simulation
from kubesim.why.questions.answer_text import sections_of
from tests.explained import rules_of, stated

ADMIN = User("kubernetes-admin", (MASTERS,))


async def ask(cluster: SimCluster, wanted: str, **body: Any) -> dict[str, Any]:
    return await Control(cluster).handle(ADMIN, "POST", PREFIX + "why", {"object": wanted, **body})


def pods_on(cluster: SimCluster, node: str) -> list[str]:
    return [pod.name for pod in cluster.all(PODS) if pod.object["spec"].get("nodeName") == node]


async def test_a_replacement_pod_is_traced_back_to_the_stopped_node(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(30)
    before = {pod.name for pod in cluster.all(PODS)}
    (lost,) = pods_on(cluster, "node-2")
    await cluster.faults.stop("node-2")
    await cluster.run_for(400)
    (new,) = {pod.name for pod in cluster.all(PODS)} - before
    answer = await ask(cluster, f"pod/{new}")
    assert answer["now"].startswith(f"Pod {new} is Running and ready on node-")
    assert rules_of(answer)[1:] == [
        "replicaset.scale-up",
        "taint-eviction.toleration-expired",
        "node.no-execute.add",
        "node.heartbeat.grace-period-expired",
    ]
    stated(answer, "replicaset.scale-up", desired=3, actual=2)
    assert stated(answer, "taint-eviction.toleration-expired")["object"] == f"Pod default/{lost}"
    assert answer["said"][-2] == "45 s before that, node-2 was stopped."
    assert answer["said"][-1].startswith("`kubesim explain-schedule web-")
    assert [line["actor"] for line in answer["lines"]][:3] == ["kubectl", "deployment-controller", "fault"]
    old = await ask(cluster, lost)
    assert rules_of(old)[:3] == ["pod-gc.kubelet-unreachable", "deletion.awaits-kubelet", "node.heartbeat.unreachable"]


async def test_a_bare_name_prefers_a_pod_and_lists_the_other_objects_with_that_name(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=0")
    await cluster.kubectl.run("expose deployment web --port=80")
    without_pods = await ask(cluster, "web")
    assert (without_pods["object"], without_pods["namesakes"]) == ("Deployment default/web", ["service/web"])
    await cluster.kubectl.run("scale deployment web --replicas=1")
    await cluster.run_for(10)
    answer = await ask(cluster, "web")
    assert answer["object"].startswith("Pod default/web-")
    assert sections_of(answer)[-1].paragraphs[-1].endswith("asked about: deployment/web, service/web.")
    assert "namesakes" not in await ask(cluster, "svc/web")
    assert (await ask(cluster, "node-2"))["object"] == "Node node-2"


async def test_a_bare_name_is_the_workload_if_it_lacks_pods_and_its_newest_pod_is_ready(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create quota few --hard=pods=3")
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=5")
    await cluster.run_for(30)
    answer = await ask(cluster, "web")
    assert answer["object"] == "Deployment default/web"
    assert "few" in answer["summary"]["headline"]


async def test_a_node_is_not_predicted_to_become_unknown_without_the_controller_manager(cluster: SimCluster) -> None:
    await cluster.faults.stop("controller-manager")
    await cluster.faults.stop("node-2")
    await cluster.run_for(20)
    answer = await ask(cluster, "node/node-2")
    assert answer["awaited"] == []
    assert any("no controller marks the node as Ready=Unknown" in each for each in answer["reasons"])
    cluster.faults.restart("controller-manager")


async def test_the_answer_says_if_a_pause_holds_the_writes_of_components(cluster: SimCluster) -> None:
    cluster.gate.close()
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(1)
    assert (await ask(cluster, "web"))["notes"][-1].startswith("The clock is paused")
    cluster.gate.open()
    await cluster.run_for(10)
    (note,) = (await ask(cluster, "web"))["notes"]
    assert note.startswith("`kubesim explain-schedule web ")


async def test_an_object_can_be_explained_as_of_an_earlier_time(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(30)
    await cluster.faults.stop("node-2")
    await cluster.run_for(400)
    early = await ask(cluster, "node/node-2", at="385s")
    assert early["now"].startswith("Node node-2 still shows as Ready")
    assert early["awaited"][0]["text"] == "node-2 is marked Ready=Unknown if no heartbeat arrives"
    assert (await ask(cluster, "node/node-2", at="09:00:45"))["seconds"] == 45.0
    assert (await ask(cluster, "node/node-2", at="2024-01-13T09:02:00Z"))["now"].startswith("Node node-2 is not Ready")


async def test_the_answer_says_where_the_compacted_history_begins(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=1")
    await cluster.run_for(30)
    revision = cluster.etcd.store.revision
    await cluster.etcd.compact(revision)
    cluster.sim.trace.forget_origins_below(revision)
    await cluster.run_for(30)
    (pod,) = cluster.all(PODS)
    answer = await ask(cluster, pod.name)
    assert answer["knownSince"].startswith("2024-01-13T09:00:")
    assert answer["said"][-2] == f"Pod {pod.name} already existed at the start of the recorded history."


@pytest.mark.parametrize(
    ("wanted", "more", "error", "words"),
    [
        ("pod/nobody", {}, NotFoundError, 'there is no Pod "nobody" in the namespace "default"'),
        ("node/node-9", {}, NotFoundError, 'no Node "node-9", now or in the history; available: node-1, node-2'),
        ("wizard/merlin", {}, BadRequestError, 'unknown kind "wizard"'),
        ("pod/", {}, BadRequestError, "specify an object"),
        ("node/node-1", {"at": "yesterday"}, BadRequestError, '"yesterday" is not a time'),
        ("node/node-1", {"at": "5h"}, BadRequestError, "outside the lifetime of this cluster"),
    ],
)  # fmt: skip
async def test_an_invalid_question_gets_a_one_sentence_error(
    cluster: SimCluster, wanted: str, more: dict[str, Any], error: type[ApiError], words: str
) -> None:
    with pytest.raises(error, match=words):
        await ask(cluster, wanted, **more)


async def test_upcoming_deadlines_are_returned_as_data(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    cluster.faults.crash("node-2")
    await cluster.run_for(20)
    told = await Control(cluster).handle(ADMIN, "GET", f"{PREFIX}deadlines", {})
    (lost,) = [each for each in told["awaited"] if each["object"].startswith("Node")]
    assert (lost["object"], lost["text"]) == ("Node node-2", "node-2 is marked Ready=Unknown if no heartbeat arrives")
    assert told["heartbeats"]["node-2"]["seconds"] < told["seconds"] - 12 < told["heartbeats"]["node-1"]["seconds"]
    await cluster.run_for(lost["seconds"] - told["seconds"] - 0.01)
    assert condition(cluster.get(NODES, "node-2").object, "Ready")["status"] == "True"  # type: ignore[union-attr]
    await cluster.run_for(0.02)
    assert condition(cluster.get(NODES, "node-2").object, "Ready")["status"] == "Unknown"  # type: ignore[union-attr]


async def test_a_bare_name_does_not_select_the_pod_of_another_workload(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(2)
    await cluster.kubectl.run("run web-client --image=nginx")
    assert (await ask(cluster, "web"))["object"] == f"Pod {cluster.pods('web')[0].key}"


@pytest.mark.parametrize("text", ["09:00:00", "9:00", "9:00:00", "2024-01-13 09:00", "2024-01-13T10:00+01:00"])
async def test_a_time_needs_no_leading_zero_and_no_zone(sim: Simulation, text: str) -> None:
    assert moment(sim.clock, text) == 0


async def test_a_request_without_the_timeline_omits_only_the_lines_about_pods(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(10)
    await cluster.kubectl.run("delete pod -l app=web")
    await cluster.run_for(10)
    whole = await ask(cluster, "deployment/web")
    short = await ask(cluster, "deployment/web", timeline=False)
    assert "deleted" in [line["type"] for line in whole.pop("lines")]
    assert "deleted" not in [line["type"] for line in short.pop("lines")]
    assert short == whole
