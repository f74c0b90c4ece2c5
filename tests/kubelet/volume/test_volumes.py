"""Volumes: what a Pod waits for, the messages and retries, and what its containers see."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.errors import TransportError
from kubesim.api.meta import merged
from kubesim.api.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SECRETS,
)
from kubesim.api.session import STDERR, STDOUT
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
        ({"hostPath": {"path": "/etc", "type": "FileOrCreate"}}, "hostPath type check failed: /etc is not a file"),
        ({"hostPath": {"path": "/data/x", "type": "FileOrCreate"}}, "open /data/x: no such file or directory"),
        ({"secret": {"secretName": "there", "items": [{"key": "x", "path": "x"}]}},
         "references non-existent secret key: x"),
        ({"emptyDir": {"medium": "memory"}}, 'unknown storage medium "memory"'),
        ({"downwardAPI": {"items": [{"path": "x", "resourceFieldRef": {"containerName": "x"}}]}},
         "container x not found"),
    ],
)  # fmt: skip
async def test_failed_mount_names_the_missing_source(
    sim: Simulation, new_world: NewWorld, source: dict[str, Any], words: str
) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "there", data={"a": "1"})
    put(world, SECRETS, "there")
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
        {"hostPath": {"path": "/var/lib/kubelet/plugins_registry/", "type": "Directory"}},
        {"hostPath": {"path": "/run/containerd/containerd.sock", "type": "Socket"}},
        {"hostPath": {"path": "/var/run/containerd/containerd.sock", "type": "Socket"}},
        {"hostPath": {"path": "/etc/kubernetes/manifests", "type": "Directory"}},
        {"hostPath": {"path": "/var/lib/kubelet/config.yaml", "type": "File"}},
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


@pytest.mark.parametrize(
    ("change", "content"),
    [
        ({"metadata": {"annotations": {"a": "b"}}}, "new"),
        ({"metadata": {"labels": {"a": "b"}}}, "new"),
        ({"metadata": {"finalizers": ["example.com/a"]}}, "old"),
    ],
)
async def test_a_pod_update_refreshes_its_volumes(
    sim: Simulation, new_world: NewWorld, change: dict[str, Any], content: str
) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "old"})
    both = [{"name": "v", "mountPath": "/etc/v"}, {"name": "v", "mountPath": "/etc/one", "subPath": "a"}]
    containers = [{"name": "c", "image": "nginx:1.27", "volumeMounts": both}]
    world.bind(containers=containers, volumes=[{"name": "v", "configMap": {"name": "settings"}}])
    await world.run_until(10)
    put(world, CONFIG_MAPS, "settings", data={"a": "new"})
    world.patch(**change)
    await world.run_until(11)
    assert await cat(world, "/etc/v/a") == content
    assert await cat(world, "/etc/one") == "old"


async def test_a_failed_refresh_is_reported_and_keeps_the_files(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, SECRETS, "db", data={"a": "b2xk"})
    bind(world, {"secret": {"secretName": "db"}})
    await world.run_until(10)
    world.api.remove(SECRETS, "default/db")
    world.patch(metadata={"annotations": {"a": "b"}})
    await world.run_until(11)
    assert failures(world) == [(10.0, 'MountVolume.SetUp failed for volume "v" : secret "db" not found')]
    assert await cat(world, "/etc/v/a") == "old"


async def test_a_file_that_was_read_outlasts_its_key_until_the_next_sync(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "old"})
    bind(world, {"configMap": {"name": "settings"}})
    await world.run_until(70)
    assert await cat(world, "/etc/v/a") == "old"
    world.api.put(CONFIG_MAPS, {**world.api.objects["configmaps", "default/settings"].object, "data": {}})
    await world.run_until(119)
    assert await cat(world, "/etc/v/a") == "old"
    await world.run_until(121)
    assert not await cat(world, "/etc/v/a")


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


async def shell(world: Any, script: str) -> str:
    """The output and the errors of a script in the container."""
    session = await world.kubelet._server.handle(
        KubeletCall(EXEC, "default", "web", "c", {"command": ["sh", "-c", script]})
    )
    text = b""
    while (frame := await session.receive()) is not None:
        if frame.channel in (STDOUT, STDERR):
            text += frame.data
    return text.decode().strip()


def put_claim(world: Any, **volume: Any) -> None:
    put(world, PERSISTENT_VOLUMES, "pv", spec=volume)
    put(world, PERSISTENT_VOLUME_CLAIMS, "data", spec={"volumeName": "pv"}, status={"phase": "Bound"})


@pytest.mark.parametrize("read_only", [False, True])
@pytest.mark.parametrize(
    ("kind", "source"), [("persistentVolumeClaim", {"claimName": "data"}), ("nfs", {"server": "s", "path": "/"})]
)
async def test_a_read_only_source_makes_its_mounts_read_only(
    sim: Simulation, new_world: NewWorld, kind: str, source: dict[str, Any], read_only: bool
) -> None:
    world = new_world(sim)
    put_claim(world, hostPath={"path": "/data"})
    bind(world, {kind: {**source, "readOnly": read_only}})
    await world.run_until(2)
    assert ("Read-only file system" in await shell(world, "touch /etc/v/a")) is read_only


@pytest.mark.parametrize(
    ("item", "mount", "path"),
    [
        ("./a", {}, "/etc/v/a"),
        ("a", {"mountPath": "etc/v"}, "/etc/v/a"),
        ("a", {"mountPath": "./etc//v/"}, "/etc/v/a"),
        ("a", {"subPath": "./a"}, "/etc/v"),
        ("a", {"subPath": "."}, "/etc/v/a"),
    ],
)
async def test_the_paths_of_mounts_and_items_are_normalized(
    sim: Simulation, new_world: NewWorld, item: str, mount: dict[str, str], path: str
) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "1"})
    bind(world, {"configMap": {"name": "settings", "items": [{"key": "a", "path": item}]}}, **mount)
    await world.run_until(2)
    assert await cat(world, path) == "1"


async def test_a_file_can_have_the_mode_zero(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "1"})
    bind(world, {"configMap": {"name": "settings", "defaultMode": 0}}, subPath="a")
    await world.run_until(2)
    assert (await shell(world, "ls -l /etc/v")).startswith("----------")


async def test_file_or_create_creates_a_file(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    bind(world, {"hostPath": {"path": "/var/log/audit.log", "type": "FileOrCreate"}})
    await world.run_until(2)
    assert await shell(world, "test -f /etc/v && echo x >> /etc/v && cat /etc/v") == "x"
    assert world.runtime.written_files["var/log/audit.log"].data == b"x\n"


def only_on(node: str) -> dict[str, Any]:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    return {"local": {"path": "/mnt"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}


@pytest.mark.parametrize(
    ("volume", "error"),
    [
        (only_on("node-1"), ""),
        (only_on("node-2"), 'MountVolume.NodeAffinity check failed for volume "pv" : no matching NodeSelectorTerms'),
        ({"volumeMode": "Block"}, "volume v has volumeMode Block, but is specified in volumeMounts"),
        ({"hostPath": {"path": "/data", "type": "Directory"}},
         'MountVolume.SetUp failed for volume "pv" : hostPath type check failed: /data is not a directory'),
    ],
)  # fmt: skip
async def test_a_persistent_volume_must_fit_the_node_and_the_mount(
    sim: Simulation, new_world: NewWorld, volume: dict[str, Any], error: str
) -> None:
    world = new_world(sim)
    await world.run_until(1)
    put_claim(world, **volume)
    bind(world, {"persistentVolumeClaim": {"claimName": "data"}})
    await world.run_until(2)
    assert world.status()["phase"] == ("Pending" if error else "Running")
    assert {message.endswith(error) for _, message in failures(world)} == ({True} if error else set())


@pytest.mark.parametrize(("host_path", "command"), [("/mnt", ["mkdir", "/etc/v/ssd"]), ("/mnt/ssd", ["true"])])
async def test_a_local_volume_waits_for_its_directory(
    sim: Simulation, new_world: NewWorld, host_path: str, command: list[str]
) -> None:
    world = new_world(sim)
    put_claim(world, local={"path": "/mnt/ssd"})
    bind(world, {"persistentVolumeClaim": {"claimName": "data"}})
    await world.run_until(2)
    assert world.status()["phase"] == "Pending"
    message = 'MountVolume.NewMounter initialization failed for volume "pv" : path "/mnt/ssd" does not exist'
    assert failures(world)[0] == (0.0, message)
    volumes = [{"name": "v", "hostPath": {"path": host_path}}]
    world.bind("setup", [{**mounting()[0], "command": command}], volumes=volumes, restartPolicy="Never")
    await world.run_until(10)
    assert world.status()["phase"] == "Running"


async def test_a_volume_that_needs_no_attach_is_not_reported_in_use(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CSI_DRIVERS, "files.example.com", spec={"attachRequired": False})
    put_claim(world, csi={"driver": "files.example.com", "volumeHandle": "h"})
    bind(world, {"persistentVolumeClaim": {"claimName": "data"}})
    await world.run_until(25)
    assert world.status()["phase"] == "Running"
    assert "volumesInUse" not in world.node_object()["status"]


async def test_an_ephemeral_container_waits_for_a_volume_that_was_unused(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(volumes=[{"name": "v", "configMap": {"name": "none"}}])
    await world.run_until(2)
    spec = {"ephemeralContainers": [{**mounting()[0], "name": "debug"}]}
    world.api.put(PODS, merged(world.pod(), {"metadata": {"generation": 2}, "spec": spec}))
    await world.run_until(3)
    assert failures(world)[0] == (2.0, 'MountVolume.SetUp failed for volume "v" : configmap "none" not found')


async def test_file_or_create_can_use_the_directory_of_another_volume(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    volumes = [
        {"name": "d", "hostPath": {"path": "/data/app", "type": "DirectoryOrCreate"}},
        {"name": "f", "hostPath": {"path": "/data/app/log", "type": "FileOrCreate"}},
    ]
    mounts = [{"name": "d", "mountPath": "/d"}, {"name": "f", "mountPath": "/f"}]
    world.bind(containers=[{**mounting()[0], "volumeMounts": mounts}], volumes=volumes)
    await world.run_until(2)
    assert await shell(world, "echo x > /f; cat /d/log") == "x"


async def test_a_nested_mount_hides_the_files_below_it(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"hosts": "inner"})
    volumes = [{"name": "in", "configMap": {"name": "settings"}}, {"name": "out", "hostPath": {"path": "/"}}]
    mounts = [{"name": "in", "mountPath": "/host/etc"}, {"name": "out", "mountPath": "/host"}]
    world.bind(containers=[{**mounting()[0], "volumeMounts": mounts}], volumes=volumes)
    await world.run_until(2)
    assert await shell(world, "cat /host/etc/*") == "inner"


async def test_a_pod_writes_to_its_persistent_volume_if_the_api_fails_during_the_pull(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    put_claim(world, hostPath={"path": "/data"})
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
    world.bind(containers=[{**mounting()[0], "image": "redis:8"}], volumes=volumes)
    await world.run_until(0.1)
    world.api.failing = lambda _: TransportError("refused", definite=True)
    await world.run_until(10)
    await shell(world, "echo x > /etc/v/a")
    assert world.runtime.written_files["data/a"].data == b"x\n"


@pytest.mark.parametrize(("immutable", "content"), [(True, "old"), (False, "new")])
async def test_a_pod_keeps_the_data_of_an_immutable_config_map_that_is_recreated(
    sim: Simulation, new_world: NewWorld, immutable: bool, content: str
) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "settings", data={"a": "old"}, immutable=immutable)
    bind(world, {"configMap": {"name": "settings"}})
    await world.run_until(10)
    world.api.remove(CONFIG_MAPS, "default/settings")
    put(world, CONFIG_MAPS, "settings", data={"a": "new"}, immutable=immutable)
    await world.run_until(70)
    assert await cat(world, "/etc/v/a") == content
    world.patch(metadata={"annotations": {"a": "b"}})
    await world.run_until(71)
    assert await cat(world, "/etc/v/a") == content
