"""Where the data of a volume is, who may write it, and what happens to it when its Pod moves."""

from typing import Any

import pytest

from kubesim.addons import Addons
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.containers.environment import File, large_file, size_of
from kubesim.serve.checkpoint.files import load_folder, save_folder
from tests.addons.test_storage import claim, enabled
from tests.explained import ask
from tests.serve.control.test_ssh import ssh

pytestmark = pytest.mark.cluster(nodes=2, behavior="plausible", default_storage=False)
STANDARD = ("default-storageclass", "storage-provisioner")
PATH = "/tmp/hostpath-provisioner/default/data"
CLAIMED = {"persistentVolumeClaim": {"claimName": "data"}}
USER = {"runAsUser": 1000, "runAsGroup": 1000}


def container(name: str, script: str, **mount: str) -> Object:
    mounts = [{"name": "v", "mountPath": "/v", **mount}]
    return {"name": name, "image": "busybox", "command": ["sh", "-c", script], "volumeMounts": mounts}


async def output(
    cluster: SimCluster, script: str, node: str = "node-1", volume: Object = CLAIMED, sub_path: str = "", **spec: Any
) -> str:
    """Replaces the Pod `app` with one that runs a script with the volume at /v, and returns its log."""
    await cluster.kubectl.run("delete pod app --ignore-not-found")
    spec |= {"nodeName": node, "restartPolicy": "Never", "volumes": [{"name": "v", **volume}]}
    spec["containers"] = [container("c", script, subPath=sub_path)]
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "app"}, "spec": spec})
    await cluster.run_for(30)
    return "\n".join(await cluster.kubectl.run("logs app -c c")).strip()


async def with_claim(cluster: SimCluster, *addons: str, **spec: Any) -> None:
    await enabled(cluster, *addons)
    await cluster.apply(claim(**spec))
    await cluster.run_for(5)


def reasons(cluster: SimCluster) -> str:
    return " ".join(ask(cluster, "pod/app")["reasons"])


async def test_data_on_shared_storage_follows_its_pod(cluster: SimCluster) -> None:
    await with_claim(cluster, *STANDARD, "shared-storage")
    await output(cluster, "echo kept > /v/a")
    assert await output(cluster, "cat /v/a", "node-2") == "kept"
    assert "only because the addon shared-storage" in reasons(cluster)
    assert await output(cluster, f"cat /v{PATH}/a", "node-2", {"hostPath": {"path": "/"}}) == "kept"
    await Addons(cluster).disable("shared-storage")
    assert await output(cluster, "ls /v") == ""


@pytest.mark.parametrize("volume", [CLAIMED, {"hostPath": {"path": "/mnt/site"}}])
async def test_why_reports_a_host_path_that_is_empty_after_a_move(cluster: SimCluster, volume: Object) -> None:
    await with_claim(cluster, *STANDARD)
    await output(cluster, "echo lost > /v/a", volume=volume)
    assert await output(cluster, "cat /v/a", volume=volume) == "lost"
    assert "hostPath" not in reasons(cluster)
    assert await output(cluster, "ls /v", "node-2", volume) == ""
    assert "the data written on node-1 stays there and is missing here" in reasons(cluster)


@pytest.mark.parametrize("more", [(), ("shared-storage",)])
async def test_a_provisioned_volume_is_at_its_path_on_the_node(cluster: SimCluster, more: tuple[str, ...]) -> None:
    await with_claim(cluster, *STANDARD, *more)
    assert await ssh(cluster, f"echo node > {PATH}/a") == ""
    assert await output(cluster, "cat /v/a; echo pod > /v/b", securityContext=USER) == "node"
    assert await ssh(cluster, f"cat {PATH}/b; ls /tmp/hostpath-provisioner") == "pod\ndefault\n"
    await cluster.kubectl.run("delete pod/app pvc/data")
    await cluster.run_for(5)
    assert await ssh(cluster, "ls /tmp/hostpath-provisioner/default") == ""


@pytest.mark.parametrize(("policy", "left"), [("Delete", ""), ("Retain", "a")])
async def test_a_recreated_pvc_finds_only_retained_data(cluster: SimCluster, policy: str, left: str) -> None:
    """minikube names the directory after the PVC, not after the PersistentVolume."""
    await with_claim(cluster, *STANDARD)
    await output(cluster, "touch /v/a")
    (volume,) = await cluster.kubectl.run("get pv -o name")
    await cluster.kubectl.run(f'patch {volume} -p \'{{"spec":{{"persistentVolumeReclaimPolicy":"{policy}"}}}}\'')
    await cluster.kubectl.run("delete pod/app pvc/data")
    await with_claim(cluster)
    assert await output(cluster, "ls /v") == left


async def test_a_user_needs_fs_group_to_write_to_a_new_disk(cluster: SimCluster) -> None:
    await with_claim(cluster, "network-disk", storageClassName="network-disk")
    assert "Permission denied" in await output(cluster, "echo x > /v/a", securityContext=USER)
    assert "Permission denied" in await output(cluster, "echo x > /v/a", sub_path="db", securityContext=USER)
    await output(cluster, "echo root > /v/a")
    script = "echo user >> /v/a; touch /v/db/b; cat /v/a; stat -c '%a %g' /v; ls /v"
    printed = await output(cluster, script, securityContext={**USER, "fsGroup": 2000})
    assert printed.splitlines() == ["root", "user", "2775 2000", "a", "db"]


async def test_an_init_container_can_give_a_new_disk_to_a_user(cluster: SimCluster) -> None:
    await with_claim(cluster, "network-disk", storageClassName="network-disk")
    chown = container("chown", "chown -R 1000:1000 /v") | {"securityContext": {"runAsUser": 0}}
    assert await output(cluster, "echo x > /v/a; ls /v", securityContext=USER, initContainers=[chown]) == "a"


async def test_fs_group_does_not_apply_to_a_host_path(cluster: SimCluster) -> None:
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/mnt/data"}}
    await cluster.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "pv"}, "spec": spec})
    await with_claim(cluster)
    context = {**USER, "fsGroup": 1000}
    assert "Permission denied" in await output(cluster, "touch /v/a", securityContext=context)
    assert await ssh(cluster, "chown 1000 /mnt/data") == ""
    assert await output(cluster, "touch /v/a; ls /v", securityContext=context) == "a"


async def test_a_directory_that_was_created_on_the_node_passes_the_type_check(cluster: SimCluster) -> None:
    await ssh(cluster, "mkdir /mnt/site; echo hello > /mnt/site/a")
    assert await output(cluster, "cat /v/a", volume={"hostPath": {"path": "/mnt/site", "type": "Directory"}}) == "hello"


def test_saved_volumes_are_loaded_with_their_owners_and_sizes() -> None:
    folder = {"/": File(mode=0o2775, group=2), "a": File(b"x", 0o600, 1), "big": large_file(1 << 30, File(), b"y")}
    loaded = load_folder(save_folder(folder))
    assert loaded == folder
    assert size_of(loaded["big"]) == 1 << 30
