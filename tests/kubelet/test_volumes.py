"""Volumes: what a Pod waits for, the messages and retries, and what its containers see."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    SECRETS,
)
from kubesim.api.session import STDOUT
from kubesim.api.wire import EXEC, KubeletCall
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]


def mounting(**more: Any) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "nginx:1.27", "volumeMounts": [{"name": "v", "mountPath": "/etc/v", **more}]}]


def bind(world: Any, source: dict[str, Any], **more: Any) -> None:
    world.bind(containers=mounting(**more), volumes=[{"name": "v", **source}])


def put(world: Any, resource: Any, name: str, **fields: Any) -> None:
    namespace = {"namespace": "default"} if resource.namespaced else {}
    world.api.put(resource, {"metadata": {"name": name, **namespace}, **fields})


def failures(world: Any) -> list[tuple[float, str]]:
    return [
        (round(second, 3), message) for second, _, reason, message in world.events("web") if reason == "FailedMount"
    ]


async def cat(world: Any, path: str) -> str:
    call = KubeletCall(EXEC, "default", "web", "c", {"command": ["cat", path], "stdin": False, "tty": False})
    session = await world.kubelet._server.handle(call)
    text = b""
    while (frame := await session.receive()) is not None:
        if frame.channel == STDOUT:
            text += frame.data
    return text.decode()


async def test_a_git_repo_volume_can_no_longer_be_mounted(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    bind(world, {"gitRepo": {"repository": "https://example.com/site.git"}})
    await world.run_until(1)
    assert world.status()["phase"] == "Pending"
    words = "git-repo volume plugin has been disabled; if necessary, it may be re-enabled by enabling the feature-gate"
    told = f'MountVolume.SetUp failed for volume "v" : {words} `GitRepoVolumeDriver`'
    assert failures(world) == [(0.0, told), (0.5, told)]


async def test_a_missing_config_map_keeps_the_pod_in_container_creating(sim: Simulation, new_world: NewWorld) -> None:
    """The delay between attempts starts at half a second and doubles."""
    world = new_world(sim)
    bind(world, {"configMap": {"name": "settings"}})
    await world.run_until(20)
    words = 'MountVolume.SetUp failed for volume "v" : configmap "settings" not found'
    tried = sorted({second for second, message in failures(world) if message == words})
    assert tried == [0.0, 0.5, 1.5, 3.5, 7.5, 15.5]
    assert world.container()["state"] == {"waiting": {"reason": "ContainerCreating"}}
    assert world.status()["phase"] == "Pending"
    put(world, CONFIG_MAPS, "settings", data={"a": "1"})
    await world.run_until(33)
    assert world.container()["state"]["running"]["startedAt"]
    assert await cat(world, "/etc/v/a") == "1"


@pytest.mark.parametrize(
    ("source", "words"),
    [
        ({"secret": {"secretName": "s"}}, 'secret "s" not found'),
        ({"configMap": {"name": "there", "items": [{"key": "x", "path": "x"}]}},
         "configmap references non-existent config key: x"),
        ({"projected": {"sources": [{"secret": {"name": "s"}}]}}, 'secret "s" not found'),
        ({"projected": {"sources": [{"secret": {"name": "s"}}, {"configMap": {"name": "c"}}]}},
         '[secret "s" not found, configmap "c" not found]'),
        ({"hostPath": {"path": "/data", "type": "Directory"}}, "hostPath type check failed: /data is not a directory"),
        ({"hostPath": {"path": "/data/x", "type": "File"}}, "hostPath type check failed: /data/x is not a file"),
    ],
)  # fmt: skip
async def test_failed_mount_names_the_missing_source(
    sim: Simulation, new_world: NewWorld, source: dict[str, Any], words: str
) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "there", data={"a": "1"})
    bind(world, source)
    await world.run_until(5)
    assert failures(world)[0] == (0.0, f'MountVolume.SetUp failed for volume "v" : {words}')
    assert world.status()["phase"] == "Pending"


@pytest.mark.parametrize(
    "source",
    [
        {"emptyDir": {}},
        {"configMap": {"name": "none", "optional": True}},
        {"secret": {"secretName": "none", "optional": True}},
        {"projected": {"sources": [{"configMap": {"name": "none", "optional": True}}]}},
        {"hostPath": {"path": "/data"}},
        {"hostPath": {"path": "/data", "type": "DirectoryOrCreate"}},
        {"hostPath": {"path": "/var/log", "type": "Directory"}},
        {"hostPath": {"path": "/run/containerd/containerd.sock", "type": "Socket"}},
        {"downwardAPI": {"items": [{"path": "name", "fieldRef": {"fieldPath": "metadata.name"}}]}},
    ],
)
async def test_optional_and_generated_volumes_do_not_block_the_pod(
    sim: Simulation, new_world: NewWorld, source: dict[str, Any]
) -> None:
    world = new_world(sim)
    bind(world, source)
    await world.run_until(2)
    assert (world.status()["phase"], failures(world)) == ("Running", [])


async def test_a_volume_that_no_container_mounts_is_not_needed(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(volumes=[{"name": "v", "configMap": {"name": "none"}}])
    await world.run_until(2)
    assert world.status()["phase"] == "Running"


async def test_a_config_map_change_reaches_the_mounted_files_at_the_next_sync(
    sim: Simulation, new_world: NewWorld
) -> None:
    """This takes about a minute. A subPath mount changes only when its container restarts."""
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "old"})
    both = [{"name": "v", "mountPath": "/etc/v"}, {"name": "v", "mountPath": "/etc/one", "subPath": "a"}]
    containers = [{"name": "c", "image": "nginx:1.27", "volumeMounts": both}]
    world.bind(containers=containers, volumes=[{"name": "v", "configMap": {"name": "settings"}}])
    await world.run_until(30)
    put(world, CONFIG_MAPS, "settings", data={"a": "new"})
    await world.run_until(59)
    assert await cat(world, "/etc/v/a") == "old"
    await world.run_until(61)
    assert await cat(world, "/etc/v/a") == "new"
    assert await cat(world, "/etc/one") == "old"
    [container] = world.runtime.pod_status(world.pod()["metadata"]["uid"]).running()
    world.runtime.kill(container, 137, "Error")
    await world.run_until(70)
    assert await cat(world, "/etc/one") == "new"


async def test_deleting_an_optional_config_map_empties_its_volume(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "old"})
    containers = [{"name": "c", "image": "nginx:1.27", "volumeMounts": [{"name": "v", "mountPath": "/etc/v"}]}]
    world.bind(containers=containers, volumes=[{"name": "v", "configMap": {"name": "settings", "optional": True}}])
    await world.run_until(10)
    world.api.remove(CONFIG_MAPS, "default/settings")
    assert await cat(world, "/etc/v/a") == "old"
    await world.run_until(70)
    assert not await cat(world, "/etc/v/a")


async def test_an_unbound_pvc_is_reported(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    bind(world, {"persistentVolumeClaim": {"claimName": "data"}})
    await world.run_until(5)
    begin = "Unable to attach or mount volumes: unmounted volumes=[v], unattached volumes=[], failed to process "
    assert failures(world)[0][1].startswith(
        f"{begin}volumes=[v]: error processing PVC default/data: failed to fetch PVC"
    )
    put(world, PERSISTENT_VOLUME_CLAIMS, "data", spec={}, status={"phase": "Pending"})
    await world.run_until(15)
    assert failures(world)[-1][1] == f"{begin}volumes=[v]: error processing PVC default/data: PVC is not bound"


async def test_a_network_disk_must_be_attached_before_it_is_mounted(sim: Simulation, new_world: NewWorld) -> None:
    """The attach/detach controller writes volumesAttached, and the kubelet writes volumesInUse."""
    world = new_world(sim)
    put(world, CSI_DRIVERS, "disk.example.com", spec={"attachRequired": True})
    put(world, PERSISTENT_VOLUMES, "pv", spec={"csi": {"driver": "disk.example.com", "volumeHandle": "h"}})
    put(world, PERSISTENT_VOLUME_CLAIMS, "data", spec={"volumeName": "pv"}, status={"phase": "Bound"})
    bind(world, {"persistentVolumeClaim": {"claimName": "data"}})
    await world.run_until(15)
    assert (world.status()["phase"], failures(world)) == ("Pending", [])
    name = "kubernetes.io/csi/disk.example.com^h"
    node = world.node_object()
    world.api.put(NODES, {**node, "status": {**node["status"], "volumesAttached": [{"name": name, "devicePath": ""}]}})
    await world.run_until(16)
    assert world.status()["phase"] == "Running"
    await world.run_until(30)
    assert world.node_object()["status"]["volumesInUse"] == [name]
    await world.delete()
    await world.run_until(45)
    assert "volumesInUse" not in world.node_object()["status"]


async def test_deleting_a_mounted_secret_does_not_affect_the_pod(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, SECRETS, "s", data={"k": "eA=="})
    bind(world, {"secret": {"secretName": "s"}})
    await world.run_until(5)
    world.api.remove(SECRETS, "default/s")
    world.runtime.exit(world.runtime.pod_status(world.pod()["metadata"]["uid"]).running()[0], 1)
    await world.run_until(20)
    assert world.container()["restartCount"] == 1
    assert await cat(world, "/etc/v/k") == "x"


async def test_a_pod_on_a_hollow_node_also_waits_for_its_config_map(sim: Simulation, new_world: NewWorld) -> None:
    """A hollow node runs the real kubelet code. The Pending Pod shows as Ready because no probes run."""
    world = new_world(sim, "hollow")
    bind(world, {"configMap": {"name": "settings"}})
    await world.run_until(10)
    assert (world.status()["phase"], world.condition("Ready")["status"]) == ("Pending", "True")
    assert world.container()["state"] == {"waiting": {"reason": "ContainerCreating"}}
    put(world, CONFIG_MAPS, "settings", data={"a": "b"})
    await world.run_until(20)
    assert world.status()["phase"] == "Running"
    assert world.events("web") == []


async def test_an_image_can_be_a_volume(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    bind(world, {"image": {"reference": "redis:8", "pullPolicy": "IfNotPresent"}})
    await world.run_until(10)
    pulled = [message for *_, reason, message in world.events("web") if reason == "Pulling"]
    assert pulled == ['Pulling image "redis:8"']
    assert world.status()["phase"] == "Running"
    world.bind(
        "other", containers=mounting(), volumes=[{"name": "v", "image": {"reference": "r:1", "pullPolicy": "Never"}}]
    )
    await world.run_until(20)
    message = 'Container image "r:1" is not present with pull policy of Never'
    assert world.container("other")["state"]["waiting"] == {"reason": "ErrImageNeverPull", "message": message}


@pytest.mark.parametrize(
    ("spec", "hostname"),
    [
        ({}, "web"),
        ({"hostname": "shop", "subdomain": "s"}, "shop"),
        ({"hostname": "shop", "hostnameOverride": "shop.example.com"}, "shop.example.com"),
        ({"hostNetwork": True}, "node-1"),
    ],
)
async def test_the_hostname_follows_the_pod_spec(
    sim: Simulation, new_world: NewWorld, spec: dict[str, Any], hostname: str
) -> None:
    """hostnameOverride takes precedence, and may contain dots."""
    world = new_world(sim)
    world.bind(**spec)
    await world.run_until(5)
    assert await cat(world, "/etc/hostname") == f"{hostname}\n"
