"""Disk and PID pressure: what a node reclaims first, which Pods it evicts, and per-Pod limits."""

import json
from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from kubesim.api.views import PodSpec
from kubesim.kubelet import KubeletConfiguration, NodeConfig
from kubesim.kubelet.eviction.eviction_manager import local_storage_message
from kubesim.kubelet.eviction.pod_usage import ContainerUsage, PodUsage
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
GI = 1 << 30
CAPACITY = {"cpu": "2", "memory": "4Gi", "ephemeral-storage": "10Gi", "pods": "110"}
SMALL = NodeConfig("node-1", capacity=CAPACITY, images=("nginx:1.27", "busybox:1.36"))


def writing(**fields: Any) -> dict[str, str]:
    return {"kubesim.dev/behavior": json.dumps(fields)}


def limited(**limits: str) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "nginx:1.27", "resources": {"limits": {"ephemeral-storage": limits["disk"]}}}]


def pressures(world: Any) -> list[str]:
    return [each["type"] for each in world.node_object()["status"]["conditions"] if each["status"] == "True"]


async def test_unused_images_are_removed_before_pods_are_evicted(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=msgspec.structs.replace(SMALL, images=("nginx:1.27", "mysql:8.4")))
    before = world.runtime.disk.available_bytes()
    await world.run_until(125)  # Images that have just come stay.
    world.bind(annotations=writing(diskBytes=before - int(1.5 * GI) + 100_000_000))
    await world.run_until(140)
    assert world.status()["phase"] == "Running"
    assert "mysql:8.4" not in str(world.node_object()["status"]["images"])
    assert pressures(world) == ["DiskPressure", "Ready"]
    told = (130.0, "Warning", "EvictionThresholdMet", "Attempting to reclaim ephemeral-storage")
    assert told in world.events("node-1")


async def test_disk_pressure_evicts_the_pod_that_fills_the_disk_and_rejects_new_pods(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("logger", annotations=writing(diskBytesPerSecond=GI // 5))
    world.bind("calm", annotations=writing(diskBytes=1000))
    await world.run_until(45)
    status = world.status("logger")
    assert status["reason"] == "Evicted"
    begin = "The node was low on resource: ephemeral-storage. Threshold quantity: 1610612800, available: "
    assert status["message"].startswith(begin)
    assert "request is 0, has larger consumption of ephemeral-storage. " in status["message"]
    assert world.status("calm")["phase"] == "Running"
    world.bind("late")
    await world.run_until(46)
    assert world.status("late")["message"] == "Pod was rejected: The node had condition: [DiskPressure]. "
    assert "NodeHasDiskPressure" in world.reasons("node-1")


async def test_a_pod_above_its_ephemeral_storage_limit_is_evicted_without_disk_pressure(
    sim: Simulation, new_world: NewWorld
) -> None:
    """The limit is enforced by eviction, not by an error from write()."""
    world = new_world(sim, node=SMALL)
    world.bind(containers=limited(disk="1Gi"), annotations=writing(diskBytesPerSecond=GI // 10))
    await world.run_until(25)
    status = world.status()
    message = "Pod ephemeral local storage usage exceeds the total limit of containers 1Gi. "
    assert (status["reason"], status["message"]) == ("Evicted", message)
    assert pressures(world) == ["Ready"]
    assert not any(each["type"] == "DisruptionTarget" for each in status["conditions"])


async def test_an_empty_dir_has_a_size_limit(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind(
        containers=[
            {"name": "c", "image": "nginx:1.27", "volumeMounts": [{"name": "cache", "mountPath": "/cache"}]},
        ],
        volumes=[{"name": "cache", "emptyDir": {"sizeLimit": "500Mi"}}],
        annotations=writing(diskBytes=GI, diskVolume="cache"),
    )
    await world.run_until(12)
    message = 'Usage of EmptyDir volume "cache" exceeds the limit "500Mi". '
    assert (world.status()["reason"], world.status()["message"]) == ("Evicted", message)


async def test_a_fork_bomb_causes_pid_pressure_and_is_evicted(sim: Simulation, new_world: NewWorld) -> None:
    configuration = KubeletConfiguration(eviction_hard={"pid.available": "1000"}, pid_max=10_000)
    world = new_world(sim, node=msgspec.structs.replace(SMALL, configuration=configuration))
    world.bind("bomb", annotations=writing(processesPerSecond=500))
    world.bind("calm")
    await world.run_until(25)
    assert world.status("bomb")["reason"] == "Evicted"
    begin = "The node was low on resource: pids. Threshold quantity: 1k, available: "
    assert world.status("bomb")["message"].startswith(begin)
    assert pressures(world) == ["PIDPressure", "Ready"]
    assert world.status("calm")["phase"] == "Running"


async def test_a_threshold_of_zero_disables_eviction(sim: Simulation, new_world: NewWorld) -> None:
    """This is minikube's setting."""
    hard = {"nodefs.available": "0%", "nodefs.inodesFree": "0%", "imagefs.available": "0%"}
    node = msgspec.structs.replace(SMALL, configuration=KubeletConfiguration(eviction_hard=hard))
    world = new_world(sim, node=node)
    world.bind("logger", annotations=writing(diskBytesPerSecond=GI))
    await world.run_until(60)
    assert world.status("logger")["phase"] == "Running"


@pytest.mark.parametrize(("gibibytes", "is_evicted"), [(2, False), (4, True)])
@pytest.mark.parametrize("containers", [limited(disk="1Gi"), [{"name": "c"}]])
def test_the_storage_limit_of_an_init_container_counts(containers: Any, gibibytes: int, is_evicted: bool) -> None:
    init = {**limited(disk="3Gi")[0], "name": "init"}
    spec = msgspec.convert({"containers": containers, "initContainers": [init]}, PodSpec)
    usage = PodUsage((ContainerUsage("init", 0, gibibytes * GI, "", 1),), True)
    assert bool(local_storage_message(spec, usage)) == is_evicted


async def test_removing_images_must_resolve_every_threshold(sim: Simulation, new_world: NewWorld) -> None:
    configuration = KubeletConfiguration(eviction_minimum_reclaim={"nodefs.available": "3Gi"})
    node = msgspec.structs.replace(SMALL, images=("nginx:1.27", "mysql:8.4"), configuration=configuration)
    world = new_world(sim, node=node)
    await world.run_until(125)
    world.bind(annotations=writing(diskBytes=world.runtime.disk.available_bytes() - int(1.4 * GI)))
    await world.run_until(135)
    assert "Evicted" in world.reasons()


def test_a_sidecar_is_evicted_for_its_own_storage_limit() -> None:
    sidecar = {**limited(disk="1Gi")[0], "name": "logs", "restartPolicy": "Always"}
    spec = msgspec.convert({"containers": limited(disk="5Gi"), "initContainers": [sidecar]}, PodSpec)
    usage = PodUsage((ContainerUsage("logs", 0, 2 * GI, "", 1),), True)
    assert local_storage_message(spec, usage) == 'Container logs exceeded its local ephemeral storage limit "1Gi". '
