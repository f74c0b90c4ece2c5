"""Which images a cluster can run."""

import pytest
from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.cluster import SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.profile import PROFILES
from kubesim.kubelet import NodeConfig

DESCRIBED = ("nginx:slow", "docker.io/library/busybx", "described", "nginx")  # Images, repositories, short names.
# The image and the pull policy of a Pod, whether it runs, and whether it ran with the earlier rules.
PULLS = [
    ("nginx:1.27", "IfNotPresent", True, True),
    ("nginx:1.161", "IfNotPresent", False, False),
    ("ngnix", "Always", False, False),
    ("team/app:2", "Always", True, True),
    ("team/app:wrong-tag", "IfNotPresent", False, False),
    ("my-app", "Always", False, True),
    ("my-app:latest", "Always", False, True),
    ("compose-web", "IfNotPresent", True, True),
    ("my-app:1.0", "Never", True, True),
    ("my-app:2.0", "Always", False, False),
    ("kafka:dev", "IfNotPresent", True, False),
    ("redis1:v1", "IfNotPresent", True, False),
    ("team/app:404", "IfNotPresent", True, False),
    ("traefik:mimolette", "IfNotPresent", True, False),
    ("redis:invalid-tag", "IfNotPresent", True, True),  # It is published.
    ("httpd:invalid-tag", "IfNotPresent", True, False),  # Another node lists it.
    ("nginx:slow", "Always", True, False),
    ("busybx:1", "IfNotPresent", True, False),
    ("described:1", "Always", True, False),
    ("described:2", "Never", True, True),
]


def new_cluster(profile: str = "plausible", **options) -> SimCluster:
    behavior = replace(PROFILES[profile], behaviours=dict.fromkeys(DESCRIBED, Behaviour()))
    nodes = [NodeConfig("node-1"), NodeConfig("node-2", images=("httpd:invalid-tag",))]
    return SimCluster(nodes, behavior=behavior, **options)


async def missing_images(cluster: SimCluster) -> set[str]:
    async with cluster:
        cluster.registries.publish("redis:invalid-tag")
        await cluster.kubectl("cordon node-2")
        for number, (image, policy, *_) in enumerate(PULLS):
            await cluster.kubectl(f"run pod-{number} --image={image} --image-pull-policy={policy}")
        await cluster.run_for(30)
        statuses = [pod.object["status"]["containerStatuses"][0] for pod in cluster.pods()]
        return {each["image"] for each in statuses if "Pull" in (field(each, "state.waiting.reason") or "")}


async def test_by_default_an_image_that_cannot_exist_is_not_pulled() -> None:
    assert await missing_images(new_cluster()) == {image for image, _, runs, _ in PULLS if not runs}


async def test_a_stored_run_keeps_the_earlier_rules() -> None:
    cluster = new_cluster()
    use_earlier_rules(cluster)
    assert await missing_images(cluster) == {image for image, _, _, ran in PULLS if not ran}
    assert cluster.registries.advice("my-app:2.0", is_on_node=True) == ""


async def test_without_strict_images_every_image_is_pulled() -> None:
    never_pulled = {image for image, policy, *_ in PULLS if policy == "Never"}
    assert await missing_images(new_cluster(strict_images=False)) == never_pulled


@pytest.mark.parametrize("profile", ["healthy", "hollow"])
async def test_healthy_and_hollow_nodes_have_every_image(profile: str) -> None:
    assert await missing_images(new_cluster(profile)) == set()
