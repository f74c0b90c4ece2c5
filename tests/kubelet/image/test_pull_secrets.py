"""Which credentials in a pull secret apply to an image."""

import base64
import json
from typing import Any

import pytest

from kubesim.api.resources import SECRETS
from kubesim.kubelet.image.pull_secrets import matching_credentials
from kubesim.runtime.cri import Credentials
from kubesim.sim import Simulation
from tests.kubelet.volume.test_volumes import NewWorld, put

USER = Credentials("me", "secret")
RIGHT = {"username": "me", "password": "secret"}
WRONG = {"username": "me", "password": "expired"}


@pytest.mark.parametrize(
    ("key", "image", "matches"),
    [
        ("https://index.docker.io/v1/", "nginx", True),
        ("docker.io", "team/app:1", True),
        ("registry.example.com", "registry.example.com/a/b:1", True),
        ("registry.example.com/a", "registry.example.com/a/b:1", True),
        ("registry.example.com/c", "registry.example.com/a/b:1", False),
        ("*.example.com", "registry.example.com/a:1", True),
        ("*.example.com", "example.com/a:1", False),
        ("https://quay.io/v2/", "quay.io/a/b:1", True),
        ("*-docker.pkg.dev", "europe-docker.pkg.dev/a/b:1", True),
        ("quay.*", "quay.io:5000/a/b:1", False),
        ("registry-1.docker.io", "nginx", False),
        ("quay.io", "nginx", False),
    ],
)
def test_a_docker_config_is_matched_by_host_and_path(key: str, image: str, matches: bool) -> None:
    assert bool(matching_credentials([(key, USER)], image)) is matches


async def pull(world: Any, *entries: dict[str, str], kind: str = "kubernetes.io/dockerconfigjson") -> str:
    """Runs a Pod with one pull Secret for each entry of a Docker config, and returns its phase."""
    for number, entry in enumerate(entries):
        config = base64.b64encode(json.dumps({"auths": {"docker.io": entry}}).encode()).decode()
        put(world, SECRETS, f"s{number}", type=kind, data={".dockerconfigjson": config})
    container = {"name": "c", "image": "nginx:1.27", "imagePullPolicy": "Always"}
    world.bind(containers=[container], imagePullSecrets=[{"name": f"s{number}"} for number in range(len(entries))])
    await world.run_until(3)
    return str(world.status()["phase"])


@pytest.mark.parametrize(
    ("entries", "phase"),
    [
        ([RIGHT], "Running"),
        ([WRONG], "Pending"),
        ([WRONG, RIGHT], "Running"),
        ([{**WRONG, "auth": "bWU6c2VjcmV0"}], "Running"),
    ],
)
async def test_every_secret_is_tried_and_auth_overrides_the_password(
    sim: Simulation, new_world: NewWorld, entries: list[dict[str, str]], phase: str
) -> None:
    world = new_world(sim)
    world.runtime.registries.private("docker.io", *USER)
    assert await pull(world, *entries) == phase


async def test_an_opaque_secret_is_not_used_for_a_pull(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.runtime.registries.private("docker.io", *USER)
    assert await pull(world, RIGHT, kind="Opaque") == "Pending"


@pytest.mark.parametrize("record", [[], [USER]])
async def test_another_pull_does_not_restrict_an_image_or_repeat_its_record(
    sim: Simulation, new_world: NewWorld, record: list[Credentials]
) -> None:
    world = new_world(sim)
    world.runtime.pull_records["docker.io/library/nginx:1.27"] = list(record)
    assert await pull(world, RIGHT) == "Running"
    assert list(world.runtime.pull_records.values()) == [record]


async def test_a_missing_secret_is_not_reported_if_the_image_is_present(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(imagePullSecrets=[{"name": "none"}])
    await world.run_until(3)
    assert world.reasons() == ["Pulled", "Created", "Started"]


async def test_a_missing_secret_is_reported_after_a_failed_pull_only(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.runtime.registries.private("r.example.com", "me", "secret")
    for name, image in (("public", "redis:7"), ("private", "r.example.com/app:1")):
        world.bind(name, containers=[{"name": "app", "image": image}], imagePullSecrets=[{"name": "none"}])
    await world.run_until(9)
    assert world.reasons("public") == ["Pulling", "Pulled", "Created", "Started"]
    failed_pull = ["Pulling", "Failed", "Failed", "FailedToRetrieveImagePullSecret"]
    assert world.reasons("private") == [*failed_pull, *["BackOff", "Failed"] * 2]
