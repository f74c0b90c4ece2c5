"""The control endpoint: its authorization, the cluster status, and adding and stopping nodes."""

from typing import Any

import pytest

from kubesim.api.errors import ApiError, BadRequestError, ConflictError, ForbiddenError, NotFoundError
from kubesim.api.resources import NODES
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.serve.control.nodes import new_node
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import Mode, SimLoop

ADMIN = User("kubernetes-admin", (MASTERS,))


async def ask(control: Control, method: str, path: str, **body: Any) -> dict[str, Any]:
    return await control.handle(ADMIN, method, PREFIX + path, body)


def loop_of(cluster: SimCluster) -> SimLoop:
    loop = cluster.sim.loop
    assert isinstance(loop, SimLoop)
    return loop


async def test_the_control_endpoint_is_forbidden_to_ordinary_users(cluster: SimCluster) -> None:
    control = Control(cluster)
    with pytest.raises(ForbiddenError, match='User "jane" cannot post path "/kubesim/v1/pause"'):
        await control.handle(User("jane", ("system:authenticated",)), "POST", PREFIX + "pause", None)
    assert loop_of(cluster).mode is Mode.VIRTUAL


async def test_the_status_names_every_component_and_node(cluster: SimCluster) -> None:
    state = await ask(Control(cluster), "GET", "status")
    assert [component["name"] for component in state["components"]] == [
        "etcd-0",
        "apiserver",
        "controller-manager",
        "scheduler",
    ]
    assert {component["state"] for component in state["components"]} == {"running"}
    assert state["nodes"][0] == {
        "name": "node-1",
        "machine": "running",
        "ready": "True",
        "address": "192.168.49.2",
    }
    assert state["clock"]["date"] == "2024-01-13T09:00:10Z"


async def test_a_crashed_component_shows_in_the_status(cluster: SimCluster) -> None:
    cluster.faults.crash("scheduler")
    state = await ask(Control(cluster), "GET", "status")
    assert {"name": "scheduler", "state": "crashed"} in state["components"]
    cluster.faults.restart("scheduler")


async def test_an_added_node_joins_and_a_deleted_node_does_not_return(cluster: SimCluster) -> None:
    control = Control(cluster)
    added = await ask(control, "POST", "nodes")
    assert added == {"name": "node-4", "machine": "running", "ready": "Unknown", "address": "192.168.49.5"}
    await cluster.run_for(10)
    assert (await ask(control, "GET", "nodes"))["nodes"][3]["ready"] == "True"
    await ask(control, "DELETE", "nodes/node-2")
    await cluster.run_for(60)
    assert [node.key for node in cluster.all(NODES)] == ["node-1", "node-3", "node-4"]
    assert [node.name for node in cluster.nodes] == ["node-1", "node-3", "node-4"]
    assert cluster.sim.network.is_free  # Nobody pays for a machine that is not there.
    assert (await ask(control, "POST", "nodes"))["name"] == "node-2"
    await cluster.run_for(10)
    assert len(cluster.all(NODES)) == 4


async def test_a_stopped_node_is_detected_by_its_missing_heartbeats(cluster: SimCluster) -> None:
    control = Control(cluster)
    assert (await ask(control, "POST", "nodes/node-2/stop"))["machine"] == "stopped"
    assert (await ask(control, "GET", "nodes"))["nodes"][1]["ready"] == "True"
    await cluster.run_for(60)
    assert (await ask(control, "GET", "nodes"))["nodes"][1]["ready"] == "Unknown"
    assert (await ask(control, "POST", "nodes/node-2/start"))["machine"] == "running"
    await cluster.run_for(10)
    assert (await ask(control, "GET", "nodes"))["nodes"][1]["ready"] == "True"


@pytest.mark.parametrize(
    ("method", "path", "error", "words"),
    [
        ("POST", "nodes/node-9/stop", NotFoundError, 'no node "node-9"; available: node-1, node-2, node-3'),
        ("DELETE", "nodes/control-plane", NotFoundError, 'no node "control-plane"'),
        ("POST", "nodes/node-1/explode", NotFoundError, "unknown action explode"),
        ("GET", "nodes/node-1/stop", NotFoundError, "there is no GET"),
        ("POST", "nonsense", NotFoundError, "there is no POST /kubesim/v1/nonsense"),
    ],
)
async def test_an_unknown_node_or_path_is_an_error(
    cluster: SimCluster, method: str, path: str, error: type[ApiError], words: str
) -> None:
    with pytest.raises(error, match=words):
        await ask(Control(cluster), method, path)


@pytest.mark.parametrize(
    ("name", "error"), [("node-1", ConflictError), ("apiserver", ConflictError), ("No_Name", BadRequestError)]
)
async def test_a_node_name_must_be_valid_and_unique(cluster: SimCluster, name: str, error: type[ApiError]) -> None:
    with pytest.raises(error):
        await ask(Control(cluster), "POST", "nodes", name=name)


def test_a_new_node_gets_unused_addresses() -> None:
    others = (NodeConfig(name="node-1"), NodeConfig(name="node-2"))
    gpu = new_node("gpu", others)
    assert (gpu.internal_ip(), gpu.pod_network()) == ("192.168.49.4", "10.244.3.0/24")
    assert new_node("worker-2", others).internal_ip() == "192.168.49.4"
    assert new_node("node-7", others).internal_ip() == "192.168.49.8"


def test_an_added_node_has_the_size_of_the_first_node() -> None:
    first = new_node("node-1", (), size=Settings(cpus=4, memory="8Gi").size())
    assert new_node("node-2", (first,)).capacity == {**NodeConfig(name="x").capacity, "cpu": "4", "memory": "8Gi"}
    assert new_node("node-1", (), size=Settings().size()).capacity == NodeConfig(name="x").capacity


async def test_a_runtime_crash_leaves_the_machine_running(cluster: SimCluster) -> None:
    control = Control(cluster)
    assert (await ask(control, "POST", "nodes/node-2/crash-runtime"))["machine"] == "running"
    assert (await ask(control, "POST", "nodes/node-2/stop"))["machine"] == "stopped"


async def test_a_node_without_its_kubelet_is_still_powered_on(cluster: SimCluster) -> None:
    await cluster.faults.stop("kubelet/node-1")
    cluster.faults.crash("node-2")
    nodes = (await ask(Control(cluster), "GET", "nodes"))["nodes"]
    assert [node["machine"] for node in nodes] == ["running", "crashed", "running"]
    assert nodes[0]["kubelet"] == "stopped"


async def test_a_node_cannot_have_the_name_of_another_network_endpoint(cluster: SimCluster) -> None:
    for name in ("etcd-0", "kubectl", "outside"):
        with pytest.raises(ConflictError, match="already in use"):
            await ask(Control(cluster), "POST", "nodes", name=name)


async def test_the_empty_prefix_selects_all_keys_of_etcd(cluster: SimCluster) -> None:
    assert (await ask(Control(cluster), "POST", "etcd/get", key="", prefix=True, limit=1))["kvs"]


async def test_a_skew_beyond_the_calendar_is_rejected(cluster: SimCluster) -> None:
    with pytest.raises(BadRequestError, match="seconds"):
        await ask(Control(cluster), "POST", "fault", skew="node-1", seconds=1e12)
