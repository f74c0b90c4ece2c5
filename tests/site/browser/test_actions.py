"""The panel's actions: their commands, their journal entries and their steps in a saved scenario."""

import asyncio
from base64 import b64decode
from collections.abc import Callable
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from kubesim.cluster import SimCluster
from kubesim.grading.journal_replay import replay
from kubesim.history.narration.words import SEPARATE_CONTROL_PLANE
from kubesim.scenario import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.checkpoint.faults import active_faults
from kubesim.serve.control.action_runner import PAUSED
from kubesim.serve.control.actions import actions_on, requests_of
from kubesim.serve.control.why import explain_object
from kubesim.serve.daemon.control_api import Control
from kubesim.serve.host_shell import ARGUMENT
from kubesim.serve.shell_commands import COMMANDS
from kubesim.sim import run
from tests.explained import ask
from tests.site.browser.page import Page

Visit = Callable[..., Page]
NODE = "Node node-2"
WEB = "Deployment shop/web"
POD = "a Pod of web"
COMPONENTS = {
    "scheduler": "component scheduler", "controller-manager": "component controller-manager",
    "etcd": "component etcd", "API server": "component apiserver",
    "kubelet": NODE, "kube-proxy": NODE, "container runtime": NODE,
}  # fmt: skip
EVERY_BUTTON = [
    (POD, "Service shop/web"), (NODE, "Service shop/web"), ("Service shop/web", "Node node-1"),
    (POD, "Delete"), (POD, "Scale +"), (WEB, "Scale +"), (WEB, "Scale \N{MINUS SIGN}"),
    (NODE, "Cut link"), (NODE, "Restore link"), (NODE, "Power off"), (NODE, "Power on"),
    *((key, f"{verb} {title}") for title, key in COMPONENTS.items() for verb in ("Stop", "Start")),
]  # fmt: skip


def with_web(page: Page) -> Page:
    page.type("k create ns shop; k -n shop create deploy web --image=nginx; k -n shop expose deploy web --port=80")
    page.ask("do/pause")
    page.ask("do/step", seconds=20)
    return page


def key_of(page: Page, key: str) -> str:
    pods = page.tab.running.cluster.observer.latest["Pod"]
    return f"Pod {max(pods)}" if key == POD else key


def offered(page: Page, key: str) -> dict[str, Any]:
    offer = page.ask("do/actions", key=key_of(page, key))
    return {action["label"]: action for action in offer["actions"] + offer["requests"]}


def press(page: Page, key: str, label: str) -> Any:
    return page.ask("do/act", key=key_of(page, key), name=offered(page, key)[label]["name"])


def faults_of(cluster: SimCluster) -> list[object]:
    return [record.fields for record in cluster.sim.trace.records if record.event == "fault"]


def runs_in_the_local_terminal(command: str) -> bool:
    program, _, arguments = command.partition(" ")
    return program == "kubectl" or (arguments.startswith(COMMANDS) and all(map(ARGUMENT.fullmatch, arguments.split())))


def test_every_button_leads_to_the_same_state_as_its_command(visit: Visit) -> None:
    pressed = with_web(visit())
    typed = with_web(visit())
    for key, label in EVERY_BUTTON:
        command = offered(typed, key)[label]["command"]
        assert runs_in_the_local_terminal(command)
        assert typed.type(f"{command}; echo $?").endswith("\n0"), typed.screen
        result = press(pressed, key, label)
        assert result["command"] == command
        assert not result.get("isFailed")
        assert result["text"] != PAUSED
        for page in (pressed, typed):
            page.ask("do/step", seconds=2)
        assert pressed.tab.running.digest() == typed.tab.running.digest(), label
        assert faults_of(pressed.tab.running.cluster) == faults_of(typed.tab.running.cluster), label


def test_every_button_is_repeated_by_a_reload_by_grading_and_by_a_saved_scenario(visit: Visit, tmp_path: Path) -> None:
    page = with_web(visit())
    for key, label in EVERY_BUTTON:
        press(page, key, label)
        page.ask("do/step", seconds=20)
    assert "do/actions" not in [each.path for each in page.tab.running.segment.inputs]
    assert len(visit(kept=page.tab.kept()).tab.journal().segments) == 1
    assert replay(page.tab.journal()).is_same

    async def run_saved() -> list[object]:
        scenario = ScenarioRun(load_scenario(tmp_path / "tab/scenario.yaml"), lambda _: None)
        async with scenario.cluster:
            assert (await scenario.play()).ok
            return faults_of(scenario.cluster)

    ZipFile(BytesIO(b64decode(page.ask("scenario.zip")))).extractall(tmp_path)
    assert run(run_saved) == faults_of(page.tab.running.cluster)
    saved = (tmp_path / "tab/scenario.yaml").read_text()
    assert (saved.count("delete "), saved.count("scale deployment/web")) == (1, 3), saved


def test_grading_deletes_a_pod_of_the_same_workload_if_its_name_differs_in_the_replay(visit: Visit) -> None:
    page = with_web(visit())
    press(page, POD, "Delete")
    page.tab.running.segment.inputs[-1].body["key"] = "Pod shop/web-bcdfghjklm-zzzzz"
    assert replay(page.tab.journal()).is_same


def test_every_listed_request_and_the_shell_have_a_working_command(visit: Visit) -> None:
    page = with_web(visit())
    page.type("kubectl run client --image=nginx; kubesim step 20")
    for key in ("Pod default/client", NODE, "Service shop/web"):
        for request in page.ask("do/actions", key=key)["requests"]:
            result = press(page, key, request["label"])
            assert page.type(request["command"]).endswith(result["text"])
            assert "shop/" not in f"{key} {request['label']}" or "HTTP 200" in result["text"], request
    page.type(offered(page, POD)["Shell"]["command"])
    assert page.type("hostname").startswith("web-")


def test_an_action_that_cannot_complete_in_a_paused_cluster_says_why(visit: Visit) -> None:
    page = with_web(visit())
    for title in ("API server", "etcd"):
        press(page, COMPONENTS[title], f"Stop {title}")
        assert f"{title}, which is stopped" in press(page, WEB, "Scale +")["text"]
        assert "HTTP 200" in press(page, NODE, "Service shop/web")["text"]
        press(page, COMPONENTS[title], f"Start {title}")
        page.ask("do/step", seconds=5)
    page.ask("do/fault", slow=["*", "apiserver"], latency=1)
    assert press(page, WEB, "Scale +")["text"] == PAUSED
    page.ask("do/step", seconds=20)
    assert "--replicas=3" in offered(page, WEB)["Scale +"]["command"]
    assert page.ask("do/act", key=NODE, name="start") == '"start" is not possible for Node node-2 in its current state'
    for key in ("", "cluster", "component clients", "Node gone", "Pod shop/gone", "Namespace shop"):
        assert offered(page, key) == {}


async def test_the_labels_follow_the_actual_state_whatever_has_caused_it() -> None:
    async with SimCluster(2, etcd_members=3) as cluster:
        cluster.faults.crash("kubelet/node-2")
        cluster.faults.partition("*", "node-2", one_way=True)
        cluster.faults.crash("etcd-1")
        assert [each.label for each in actions_on(cluster, NODE)][:3] == ["Power off", "Restore link", "Start kubelet"]
        labels = [each.label for each in actions_on(cluster, "component etcd")]
        assert labels == ["Stop etcd", "Stop etcd-0", "Start etcd-1", "Stop etcd-2"]


async def act(cluster: SimCluster, key: str, name: str) -> Any:
    return await Control(cluster).commands["POST act"]({"key": key, "name": name})


@pytest.mark.parametrize("apiservers", [1, 2])
async def test_a_disconnected_node_reaches_no_api_server_and_why_names_the_command(apiservers: int) -> None:
    async with SimCluster(2, apiservers=apiservers) as cluster:
        await asyncio.sleep(1)
        kernels = cluster.pod_network.kernels
        await act(cluster, NODE, "disconnect")
        await cluster.kubectl("create service clusterip web --tcp=80")
        await asyncio.sleep(60)
        assert "NotReady" in await cluster.kubectl("get node node-2")
        assert [name for name in kernels if kernels[name].frozen_seconds is not None] == ["node-2"]
        assert "`kubesim node reconnect node-2`" in str(await explain_object(cluster, {"object": "node/node-2"}))
        assert "apiserver is unreachable" in (await act(cluster, NODE, "request Service default/kubernetes"))["text"]
        await act(cluster, NODE, "reconnect")
        await asyncio.sleep(60)
        assert "NotReady" not in await cluster.kubectl("get node node-2")
        assert kernels["node-2"].frozen_seconds is None


async def test_the_buttons_end_the_faults_of_lessons() -> None:
    async with SimCluster(2, etcd_members=3) as cluster:
        cluster.faults.partition("kube-proxy/node-2", "apiserver")
        cluster.faults.crash("etcd-1")
        cluster.faults.crash("control-plane")
        await act(cluster, NODE, "reconnect")
        await act(cluster, "component etcd", "start etcd etcd-1")
        await act(cluster, "component apiserver", "start apiserver")
        assert active_faults(cluster) == []


async def test_a_pod_on_a_powered_off_node_is_not_the_first_sender_of_a_request(cluster: SimCluster) -> None:
    await cluster.kubectl("create deployment web --image=nginx --replicas=3")
    await cluster.kubectl("expose deployment web --port=80")
    await cluster.run_for(10)
    first = next(requests_of(cluster, "Service default/web")).label
    pod = cluster.observer.latest["Pod"][first.replace("Pod ", "default/")]
    await cluster.faults.stop(pod.object["spec"]["nodeName"])
    senders = [each.label for each in requests_of(cluster, "Service default/web") if each.label.startswith("Pod web")]
    assert senders[-1] == first


def test_powering_off_the_first_node_says_that_the_control_plane_keeps_running(visit: Visit) -> None:
    page = with_web(visit())
    assert "real cluster" not in page.type("kubesim why node/node-1")
    assert press(page, NODE, "Power off")["text"] == "node-2 was powered off."
    assert press(page, "Node node-1", "Power off")["text"] == f"node-1 was powered off. {SEPARATE_CONTROL_PLANE}"
    for seconds in (1, 60):
        page.ask("do/step", seconds=seconds)
        summary = ask(page.tab.running.cluster, "node/node-1")["summary"]
        assert " 6 system Pods." in summary["headline"]
        assert summary["reasons"][0] == SEPARATE_CONTROL_PLANE
    assert SEPARATE_CONTROL_PLANE in ask(page.tab.running.cluster, "pod/etcd-node-1", "kube-system")["said"]
    assert SEPARATE_CONTROL_PLANE not in ask(page.tab.running.cluster, "node/node-2")["said"]
