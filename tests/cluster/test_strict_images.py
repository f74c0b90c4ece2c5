"""`strict_images`, and the images that a cluster pulls only without it."""

from __future__ import annotations

import pytest

from kubesim.api.meta import field
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.phrases import join_names

# The image and the pull policy of a Pod, and whether strict images refuse its pull.
PULLS = [
    ("nginx:1.27", "IfNotPresent", False),
    ("nginx:1.161", "IfNotPresent", True),
    ("ngnix", "Always", True),
    ("team/app:2", "Always", False),
    ("team/app:wrong-tag", "IfNotPresent", True),
    ("my-app", "Always", False),
    ("my-app:1.0", "IfNotPresent", False),
    ("my-app:2.0", "Always", True),
    ("redis:invalid-tag", "IfNotPresent", False),  # It is published.
    ("httpd:invalid-tag", "IfNotPresent", False),  # The node has it.
]
REFUSED = [image for image, _, is_refused in PULLS if is_refused]


async def pull_all(**options) -> tuple[list[str], list[str]]:
    """The images that a cluster has not pulled, and those that it has assumed."""
    async with SimCluster([NodeConfig("node-1", images=("httpd:invalid-tag",))], **options) as cluster:
        cluster.registries.publish("redis:invalid-tag")
        for number, (image, policy, _) in enumerate(PULLS):
            await cluster.kubectl(f"run pod-{number} --image={image} --image-pull-policy={policy}")
            await cluster.run_for(5)
        statuses = [pod.object["status"]["containerStatuses"][0] for pod in cluster.pods()]
        waiting = [each for each in statuses if "Pull" in (field(each, "state.waiting.reason") or "")]
        return [each["image"] for each in waiting], cluster.registries.assumed_images


async def test_by_default_every_image_is_pulled_and_the_missing_ones_are_listed() -> None:
    assert await pull_all() == ([], REFUSED)


async def test_strict_images_refuse_exactly_those_images() -> None:
    assert await pull_all(strict_images=True) == (REFUSED, [])


@pytest.mark.parametrize("behavior", ["healthy", "hollow"])
@pytest.mark.parametrize("strict_images", [False, True])
async def test_no_image_is_refused_or_assumed_where_every_node_has_every_image(behavior, strict_images) -> None:
    assert await pull_all(behavior=behavior, strict_images=strict_images) == ([], [])


async def test_an_image_is_listed_once_and_only_after_its_pull_has_succeeded(cluster: SimCluster) -> None:
    cluster.registries.down("docker.io")
    await cluster.kubectl("create deployment web --image=nginx:1.161 --replicas=3")
    await cluster.run_for(5)
    assert cluster.registries.assumed_images == []
    cluster.registries.up("docker.io")
    await cluster.run_for(60)
    assert cluster.registries.assumed_images == ["nginx:1.161"]


def test_a_notice_names_at_most_three_images() -> None:
    names = [join_names(list(images)) for images in ("a", "ab", "abc", "abcde")]
    assert names == ["a", "a and b", "a, b and c", "a, b, c and 2 more"]
