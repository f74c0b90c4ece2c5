"""Images are removed when the disk is nearly full."""

import re
from collections.abc import Callable
from typing import Any

import msgspec

from kubesim.kubelet import NodeConfig
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
GIBIBYTE = 1 << 30


def small(*images: str) -> NodeConfig:
    capacity = {"cpu": "2", "memory": "4Gi", "pods": "110", "ephemeral-storage": "10Gi"}
    return NodeConfig("node-1", capacity=capacity, images=(*images, "busybox:1.36"))


def names(world: Any) -> list[str]:
    return sorted(each["names"][1].rsplit("/", 1)[-1] for each in world.node_object()["status"]["images"])


async def test_unused_images_are_removed_from_85_down_to_80_percent_disk_usage(
    sim: Simulation, new_world: NewWorld
) -> None:
    """The least recently used image is removed first."""
    world = new_world(sim, node=small("mysql:9", "mongo:8", "golang:1.25"))
    world.bind(containers=[{"name": "c", "image": "busybox:1.36", "command": ["sleep", "infinity"]}])
    await world.run_until(250)
    world.runtime.disk.other_bytes = round(6.6 * GIBIBYTE)  # With 2.3 GB of images 88 %.
    await world.run_until(320)
    assert names(world) == ["busybox:1.36", "golang:1.25", "pause:3.10.2"]
    assert "FreeDiskSpaceFailed" not in world.reasons("node-1")


async def test_images_in_use_are_kept_and_the_failure_to_free_space_is_reported(
    sim: Simulation, new_world: NewWorld
) -> None:
    """The first failure is FreeDiskSpaceFailed. ImageGCFailed follows only if it happens again."""
    world = new_world(sim, node=small("mysql:9"))
    world.bind(containers=[{"name": "c", "image": "busybox:1.36", "command": ["sleep", "infinity"]}])
    await world.run_until(250)
    world.runtime.disk.other_bytes = round(9.5 * GIBIBYTE)
    await world.run_until(320)
    assert names(world) == ["busybox:1.36", "pause:3.10.2"]
    said = [(reason, message) for *_, reason, message in world.events("node-1") if "Failed" in reason]
    assert [reason for reason, _ in said] == ["FreeDiskSpaceFailed"]
    words = (
        r"Insufficient free disk space on the node's image filesystem \(\d+% of 10\.0 GiB used\)\. Failed to free "
        r"sufficient space by deleting unused images \(freed \d+ bytes\)\. Investigate disk usage, .*\."
    )
    assert re.fullmatch(words, said[0][1]), said[0][1]
    await world.run_until(620)
    reasons = [each for each in world.reasons("node-1") if "Failed" in each]
    assert reasons == ["FreeDiskSpaceFailed", "FreeDiskSpaceFailed", "ImageGCFailed"]


async def test_a_recently_pulled_image_is_not_removed(sim: Simulation, new_world: NewWorld) -> None:
    """The minimum image age is two minutes."""
    world = new_world(sim, node=small("mysql:9"))
    await world.run_until(290)
    await world.runtime.pull_image("python:3.14")
    world.runtime.disk.other_bytes = 10 * GIBIBYTE
    await world.run_until(320)
    assert names(world) == ["pause:3.10.2", "python:3.14"]


async def test_the_image_of_an_image_volume_is_in_use(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=small("nginx:1.27", "alpine:3.22"))
    container = {"name": "c", "image": "nginx:1.27", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    world.bind(containers=[container], volumes=[{"name": "v", "image": {"reference": "alpine:3.22"}}])
    await world.run_until(250)
    world.runtime.disk.other_bytes = 10 * GIBIBYTE
    await world.run_until(320)
    assert names(world) == ["alpine:3.22", "nginx:1.27", "pause:3.10.2"]


async def test_a_high_threshold_of_100_disables_image_garbage_collection(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=msgspec.structs.replace(small(), image_gc_high_percent=100))
    await world.run_until(250)
    world.runtime.disk.other_bytes = 10 * GIBIBYTE
    await world.run_until(320)
    assert "busybox:1.36" in names(world)
