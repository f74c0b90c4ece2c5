"""The kubelet's API."""

import json
from typing import Any

import pytest

from kubesim.api.wire import ATTACH, LOGS, KubeletCall, KubeletError
from kubesim.kubelet import KubeletConfiguration, NodeConfig
from kubesim.sim import Simulation
from tests.kubelet.test_static_pods import MANIFEST
from tests.kubelet.volume.test_volumes import NewWorld, bind


async def get(world: Any, path: str) -> bytes:
    session = await world.kubelet._server.handle(KubeletCall(path, "default", "web", "c", {}))
    return bytes((await session.receive()).data)


async def test_configz_shows_the_settings_of_the_node(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NodeConfig("node-1", serialize_image_pulls=False, image_gc_high_percent=90))
    found = json.loads(await get(world, "/configz"))["kubeletconfig"]
    assert (found["serializeImagePulls"], found["imageGCHighThresholdPercent"]) == (False, 90)
    assert found["nodeStatusUpdateFrequency"] == "10s"


async def test_running_pods_have_a_sandbox_and_their_current_status(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NodeConfig("node-1", configuration=KubeletConfiguration(static_pods=(MANIFEST,))))
    bind(world, {"configMap": {"name": "none"}})
    await world.run_until(15)
    for path, phases in (("/pods", ["Running", "Pending"]), ("/runningpods/", ["Running"])):
        assert [pod["status"]["phase"] for pod in json.loads(await get(world, path))["items"]] == phases


async def test_attach_needs_a_running_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    bind(world, {"configMap": {"name": "none"}})
    await world.run_until(1)
    with pytest.raises(KubeletError, match="container c not found in pod web_default"):
        await get(world, ATTACH)


async def test_a_removed_container_has_no_log(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=[{"name": "c", "image": "busybox:1.36", "command": ["true"]}], restartPolicy="Never")
    await world.run_until(10)
    world.runtime.remove_pod(world.pod()["metadata"]["uid"])
    assert (await get(world, LOGS)).startswith(b"unable to retrieve container logs for containerd://")
