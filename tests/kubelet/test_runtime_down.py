"""A container runtime outage: the node is not ready, but its containers keep running."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.kubelet import NodeConfig
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
SLEEPING = [{"name": "c", "image": "busybox:1.36", "command": ["sleep", "infinity"]}]
SOCKET = "/run/containerd/containerd.sock"
UNAVAILABLE = (
    'rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: dial unix '
    f'{SOCKET}: connect: connection refused"'
)


class Daemon:
    """The runtime's own process."""

    def __init__(self, world: Any) -> None:
        self._world = world
        self._task = world.sim.loop.create_task(world.runtime.run())

    async def crash(self) -> None:
        self._task.cancel()
        await asyncio.sleep(0)

    async def restart(self) -> None:
        self._task = self._world.sim.loop.create_task(self._world.runtime.run())
        await asyncio.sleep(0)


def ready(world: Any) -> list[tuple[float, str, str]]:
    """(second, status, message) of the node's condition Ready whenever it changed."""
    told: list[tuple[float, str, str]] = []
    for second, _, plural, stored in world.api.log:
        if plural == "nodes":
            condition = next(each for each in stored.object["status"]["conditions"] if each["type"] == "Ready")
            if not told or told[-1][1:] != (condition["status"], condition["message"]):
                told.append((second, condition["status"], condition["message"]))
    return told


async def test_a_node_without_its_runtime_is_not_ready_after_half_a_minute(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    world.bind(containers=SLEEPING)
    await world.run_until(100.5)
    await daemon.crash()
    await world.run_until(400)
    second, status, message = next(each for each in ready(world) if each[0] > 100)
    assert 130 < second < 141  # The last answer was at 100 s; the status is looked at every 10 s.
    assert (status, message) == ("False", "container runtime is down")
    later = [each for each in ready(world) if each[0] > 290]
    ago = f"{later[0][0] - 100:.3f}".rstrip("0").rstrip(".")
    assert later[0][2].startswith("[container runtime is down, PLEG is not healthy: pleg was last seen active 3m"), (
        f"{ago} s after the last list"
    )
    assert later[0][2].endswith(" ago; threshold is 3m0s]")
    assert world.node_object()["status"]["nodeInfo"]["containerRuntimeVersion"] == "containerd://Unknown"
    assert ("Normal", "NodeNotReady", "Node node-1 status is now: NodeNotReady") in [
        event[1:] for event in world.events("node-1")
    ]
    assert ("Warning", "ContainerGCFailed", UNAVAILABLE) in [event[1:] for event in world.events("node-1")]
    assert "running" in world.container()["state"]
    assert sum(plural == "leases" for second, _, plural, _ in world.api.log if second > 150) > 20


async def test_a_short_runtime_outage_affects_neither_readiness_nor_containers(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    world.bind(containers=SLEEPING)
    await world.run_until(100.5)
    await daemon.crash()
    await world.run_until(120)
    await daemon.restart()
    await world.run_until(300)
    assert [each for each in ready(world) if each[0] > 100] == []
    assert world.container()["restartCount"] == 0


async def test_a_pod_waits_for_the_runtime(sim: Simulation, new_world: NewWorld) -> None:
    """Sandbox creation fails at first. Once the runtime is marked as down, the kubelet stops syncing Pods."""
    world = new_world(sim)
    daemon = Daemon(world)
    await world.run_until(100.5)
    await daemon.crash()
    await world.run_until(110)
    world.bind(containers=SLEEPING)
    await world.run_until(125)
    failed = [message for *_, reason, message in world.events("web") if reason == "FailedCreatePodSandBox"]
    assert failed[0] == f"Failed to create pod sandbox: {UNAVAILABLE}"
    tries = len(failed)
    await world.run_until(200)
    assert len([1 for *_, reason, _ in world.events("web") if reason == "FailedCreatePodSandBox"]) <= tries + 2
    await daemon.restart()
    await world.run_until(220)
    assert "running" in world.container()["state"]
    assert ready(world)[-1][1] == "True"


async def test_a_deleted_pod_stays_terminating_until_the_runtime_is_back(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    world.bind(containers=SLEEPING, terminationGracePeriodSeconds=5)
    await world.run_until(100.5)
    await daemon.crash()
    await world.run_until(101)
    await world.delete()
    await world.run_until(300)
    assert world.pod() is not None
    uid = world.pod()["metadata"]["uid"]
    quoted = UNAVAILABLE.replace('"', '\\"')
    assert (
        f'error killing pod: [failed to "KillContainer" for "c" with KillContainerError: "{quoted}", '
        f'failed to "KillPodSandbox" for "{uid}" with KillPodSandboxError: "{quoted}"]'
    ) in [message for *_, reason, message in world.events("web") if reason == "FailedKillPod"]
    await daemon.restart()
    await world.run_until(320)
    assert world.pod() is None


async def test_a_docker_crash_restarts_all_containers(sim: Simulation, new_world: NewWorld) -> None:
    """Without live-restore, every Pod on the node restarts in a new sandbox."""
    images = ("busybox:1.36",)
    world = new_world(sim, node=NodeConfig("node-1", images=images, runtime="docker"))
    daemon = Daemon(world)
    world.bind(containers=SLEEPING)
    await world.run_until(100.5)
    before = world.container()["containerID"]
    assert before.startswith("docker://")
    await daemon.crash()
    await world.run_until(110)
    assert world.container()["containerID"] == before  # Nobody has looked yet.
    await daemon.restart()
    await world.run_until(130)
    assert world.container()["restartCount"] == 1
    assert world.container()["containerID"] != before
    assert "SandboxChanged" in world.reasons()
    assert world.node_object()["status"]["nodeInfo"]["containerRuntimeVersion"] == "docker://28.5.2"


@pytest.mark.parametrize("kind", ["containerd", "docker", "cri-o"])
async def test_container_ids_and_images_use_the_format_of_the_runtime(
    sim: Simulation, new_world: NewWorld, kind: str
) -> None:
    world = new_world(sim, node=NodeConfig("node-1", images=("busybox:1.36",), runtime=kind))
    world.bind(containers=SLEEPING)
    await world.run_until(10)
    assert world.container()["containerID"].startswith(f"{kind}://")
    assert world.node_object()["status"]["nodeInfo"]["containerRuntimeVersion"].startswith(f"{kind}://")
    name = "busybox:1.36" if kind == "docker" else "docker.io/library/busybox:1.36"
    assert world.container()["image"] == name
    assert name in [each["names"][1] for each in world.node_object()["status"]["images"]]


async def test_the_runtime_version_is_unknown_after_a_minute(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    await world.run_until(5)
    await daemon.crash()
    for second, version in ((60, world.runtime.version), (76, "containerd://Unknown")):
        await world.run_until(second)
        assert world.node_object()["status"]["nodeInfo"]["containerRuntimeVersion"] == version


async def test_a_resize_waits_for_the_runtime(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    world.bind(containers=[{**SLEEPING[0], "resources": {"requests": {"cpu": "500m"}}}])
    await world.run_until(5)
    await daemon.crash()
    world.patch(spec={"containers": [{**SLEEPING[0], "resources": {"requests": {"cpu": "1"}}}]})
    await world.run_until(60)
    assert "ResizeCompleted" not in world.reasons()
    await daemon.restart()
    await world.run_until(75)
    assert world.container()["resources"]["requests"] == {"cpu": "1"}


async def test_an_exec_probe_reports_the_outage_instead_of_its_earlier_error(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    daemon = Daemon(world)
    world.bind(containers=[SLEEPING[0] | {"readinessProbe": {"exec": {"command": ["nosuch"]}, "periodSeconds": 10}}])
    await world.run_until(5)
    await daemon.crash()
    await world.run_until(15)
    await daemon.restart()
    await world.run_until(25)
    before, during, after = (message for *_, reason, message in world.events("web") if reason == "Unhealthy")
    assert during == f"Readiness probe errored and resulted in unknown state: {UNAVAILABLE}"
    assert all('exec: "nosuch": executable file not found in $PATH' in message for message in (before, after))
