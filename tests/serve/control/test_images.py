"""Changing the registries and container runtimes of a served cluster."""

from typing import Any

import pytest

from kubesim.api.conditions import condition
from kubesim.api.errors import BadRequestError
from kubesim.api.resources import NODES, PODS
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("kubernetes-admin", (MASTERS,))


async def ask(cluster: SimCluster, path: str, **body: Any) -> dict[str, Any]:
    return await Control(cluster).handle(ADMIN, "POST", PREFIX + path, body)


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_a_published_image_has_the_behavior_that_it_was_built_with(cluster: SimCluster) -> None:
    behaviour = {"runsFor": "5s", "exitCode": 4}
    done = await ask(cluster, "registry", publish="example.com/job:2", behavior=behaviour)
    assert done["done"].startswith("docker push example.com/job:2: sha256:")
    await cluster.kubectl.run("run job --image=example.com/job:2 --restart=Never")
    await cluster.run_for(10)
    pod = cluster.get(PODS, "default/job")
    assert pod is not None
    assert pod.object["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 4


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_a_registry_outage_can_be_started_and_ended(cluster: SimCluster) -> None:
    await ask(cluster, "registry", down="docker.io", how="no-such-host")
    await cluster.kubectl.run("run web --image=nginx:1.29")
    await cluster.run_for(5)
    pod = cluster.get(PODS, "default/web")
    assert pod is not None
    waiting = pod.object["status"]["containerStatuses"][0]["state"]["waiting"]
    assert waiting["message"].endswith("lookup registry-1.docker.io on 192.168.49.1:53: no such host")
    await ask(cluster, "registry", up="docker.io")
    await cluster.run_for(30)
    pod = cluster.get(PODS, "default/web")
    assert pod is not None
    assert pod.object["status"]["phase"] == "Running"


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ({}, "a change to a registry is exactly one of publish, delete, down, up, slow, limit, private"),
        ({"up": "a", "down": "b"}, "a change to a registry is exactly one of"),
        ({"publish": "Not An Image"}, '"Not An Image" is not a valid image name'),
        ({"private": "r.example.com"}, "private needs a username and a password"),
        ({"slow": "docker.io", "speed": "0"}, "speed must be greater than 0"),
        ({"publish": "a:1", "behavior": {"exitCode": 300}}, "behavior.exitCode: "),
        ({"nonsense": 1}, "nonsense: there is no such field"),
    ],
)
async def test_an_invalid_registry_change_is_rejected(cluster: SimCluster, body: dict[str, Any], words: str) -> None:
    with pytest.raises(BadRequestError, match=words):
        await ask(cluster, "registry", **body)


@pytest.mark.cluster(nodes=1)
async def test_a_runtime_crash_makes_the_node_not_ready_until_it_restarts(cluster: SimCluster) -> None:
    await ask(cluster, "nodes/node-1/crash-runtime")
    await cluster.run_for(60)
    node = cluster.get(NODES, "node-1")
    assert node is not None
    assert condition(node.object, "Ready")["message"] == "container runtime is down"
    await ask(cluster, "nodes/node-1/start-runtime")
    await cluster.run_for(30)
    node = cluster.get(NODES, "node-1")
    assert node is not None
    assert condition(node.object, "Ready")["status"] == "True"


@pytest.mark.cluster(nodes=2, behavior="plausible")
async def test_a_loaded_image_is_on_every_node_and_needs_no_registry(cluster: SimCluster) -> None:
    await ask(cluster, "registry", publish="shop:dev", behavior={"runsFor": "5s", "exitCode": 4})
    loaded = await ask(cluster, "images", name="shop:dev")
    assert loaded == {"name": "docker.io/library/shop:dev", "nodes": ["node-1", "node-2"]}
    listed = await Control(cluster).handle(ADMIN, "GET", PREFIX + "images", None)
    assert {"name": "docker.io/library/shop:dev", "bytes": 10_000_000, "nodes": loaded["nodes"]} in listed["images"]
    await ask(cluster, "registry", down="docker.io")
    await cluster.kubectl.run("run shop --image=shop:dev --restart=Never")
    await cluster.run_for(10)
    pod = cluster.get(PODS, "default/shop")
    assert pod is not None
    assert pod.object["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 4
    with pytest.raises(BadRequestError, match='"Not An Image" is not a valid image name'):
        await ask(cluster, "images", name="Not An Image")
