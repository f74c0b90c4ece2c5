"""The defaults of a new cluster from `kubesim start`."""

import json
from pathlib import Path
from typing import Any

import click
import pytest

from kubesim.cli.cluster.ssh import is_meant_as_node
from kubesim.cli.cluster.start import chosen_settings, minikube_node_of
from kubesim.serve.control.saved_nodes import machines_of
from kubesim.serve.profiles.profile import Profile, Settings

STORAGE = ("default-storageclass", "storage-provisioner", "shared-storage")


@pytest.mark.parametrize(
    ("changes", "addons"),
    [
        ({}, (*STORAGE, "dns")),
        ({"nodes": 1, "etcd_members": 3}, (*STORAGE, "dns")),
        ({"nodes": 0}, ()),
        ({"without": ("scheduler",)}, STORAGE),
        ({"scheduler_config": "/scheduler.yaml"}, STORAGE),
        ({"etcd_servers": "http://127.0.0.1:2379"}, STORAGE[:2]),
        ({"behavior": "hollow"}, ()),
        ({"without": ("kubelet",)}, ()),
        ({"scenario": "/lesson", "names": ("node-1",), "addons": ("dns",)}, ("dns",)),
    ],
)
def test_a_new_cluster_has_storage_and_dns(tmp_path: Path, changes: dict[str, Any], addons: tuple[str, ...]) -> None:
    """As in minikube and kind, PVCs are provisioned by default. A scenario lists its addons itself."""
    profile = Profile(tmp_path, "new")
    assert chosen_settings(profile, {"nodes": None, "without": None, **changes}).addons == addons


@pytest.mark.parametrize(
    ("changes", "has_pods"),
    [({}, True), ({"etcd_members": 3}, True), ({"without": ("proxy",)}, False), ({"nodes": 21}, False)],
)
def test_a_new_cluster_has_the_pods_of_kube_proxy(tmp_path: Path, changes: dict[str, Any], *, has_pods: bool) -> None:
    assert chosen_settings(Profile(tmp_path), {"nodes": None, "without": None, **changes}).kube_proxy_pods == has_pods


@pytest.mark.parametrize("nodes", [20, 21])
def test_only_a_small_new_cluster_waits_for_the_probes_of_its_control_plane(tmp_path: Path, nodes: int) -> None:
    assert chosen_settings(Profile(tmp_path), {"nodes": nodes, "without": None}).complete_manifests == (nodes == 20)


def test_an_existing_cluster_keeps_its_settings(tmp_path: Path) -> None:
    """A later version must not add new defaults to a stored cluster."""
    profile = Profile(tmp_path, "old")
    profile.save(Settings(strict_images=False))
    settings = chosen_settings(profile, {"nodes": None, "without": None})
    assert (settings.addons, settings.strict_images, settings.kube_proxy_pods) == ((), False, False)
    assert not settings.complete_manifests


def test_strict_images_is_the_default_for_every_new_cluster(tmp_path: Path) -> None:
    new, lesson = (Profile(tmp_path, name) for name in ("new", "lesson"))
    assert chosen_settings(new, {"nodes": None, "without": None}).strict_images
    described = {"nodes": None, "without": None, "scenario": "/lesson", "names": ("node-1",)}
    assert chosen_settings(lesson, described).strict_images


@pytest.mark.parametrize("more", [{}, {"addons": list(STORAGE[:2]), "strict_images": True, "control_plane_pods": True}])
def test_a_profile_of_an_earlier_release_keeps_its_nodes_and_addons(tmp_path: Path, more: dict[str, Any]) -> None:
    stored = json.loads((Path(__file__).parents[2] / "golden/stored/format-1/profile.json").read_bytes()) | more
    profile = Profile(tmp_path)
    profile.make_folder()
    profile.settings_file.write_text(json.dumps(stored), "utf-8")
    settings = start_as_minikube(profile, None)
    assert (list(settings.nodes), list(settings.addons)) == (stored["nodes"], stored["addons"])
    assert not any(node.labels for node in machines_of(settings, {}))


def start_as_minikube(profile: Profile, nodes: int | None) -> Settings:
    with click.Context(click.Command("minikube"), info_name="minikube"):
        return chosen_settings(profile, {"nodes": nodes, "without": None}, minikube_node_of(profile))


@pytest.mark.parametrize(
    ("profile", "count", "names"),
    [
        ("kubesim", None, ["minikube"]),
        ("k8s2", 3, ["k8s2", "k8s2-m02", "k8s2-m03"]),
        ("ingress", None, ["ingress-m01"]),  # The addon's process has the profile's name.
    ],
)
def test_a_new_minikube_has_minikubes_nodes(tmp_path: Path, profile: str, count: int | None, names: list[str]) -> None:
    nodes = machines_of(start_as_minikube(Profile(tmp_path, profile), count), {})
    assert [node.name for node in nodes] == names
    assert [node.internal_ip() for node in nodes] == [f"192.168.49.{2 + place}" for place in range(len(names))]
    assert [node.name for node in nodes if "node-role.kubernetes.io/control-plane" in node.labels] == names[:1]


def test_the_first_word_of_ssh_is_a_node_only_if_it_looks_like_one() -> None:
    nodes = ("node-1", "worker")
    words = (
        "node-1",
        "worker",
        "node-7",
        "nod1",
        "Node1",
        "wroker",
        "m02",
        "ls",
        "ls /",
        "docker",
        "sha256sum",
        "sudo",
    )
    assert [word for word in words if is_meant_as_node(word, nodes)] == list(words[:7])


@pytest.mark.parametrize(("cpus", "expected"), [(8, ["8", "8", "8"]), (4, ["4", "4", "2"])])
def test_a_new_size_applies_to_all_stored_nodes(tmp_path: Path, cpus: int, expected: list[str]) -> None:
    profile = Profile(tmp_path)
    machines = {"node-2": {"capacity": {"cpu": "4", "memory": "4Gi"}}, "node-3": {"labels": {"pool": "small"}}}
    profile.save(Settings(cpus=4, machines=machines))
    nodes = machines_of(chosen_settings(profile, {"nodes": None, "without": None, "cpus": cpus}), {})
    assert [node.capacity["cpu"] for node in nodes] == expected
    assert {node.capacity["memory"] for node in nodes} == {"4Gi"}
