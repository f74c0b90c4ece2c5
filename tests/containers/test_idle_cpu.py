"""An idle program uses 1m of CPU, but a behaviour that a user writes has the default 10m."""

import json

import msgspec
import pytest

from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, PROFILES, annotated_behaviours
from kubesim.runtime import PLAUSIBLE, Behaviour, Workload
from kubesim.scenario.spec.containers import ContainerBehavior, behaviour
from tests.containers.conftest import Pods

DESCRIPTIONS = {
    "empty": {},
    "slow": {"readyAfter": "1s"},
    "point": {"cpu": "500m", "usage": [{"after": "1s"}]},
    "custom": {"image": {"cmd": ["shop"], "ports": [3000]}},
    "like": {"image": {"like": "nginx"}},
    "explicit": {"image": {"like": "nginx"}, "cpu": "10m"},
}
IMAGES = {name: behaviour(ContainerBehavior.model_validate(fields)) for name, fields in DESCRIPTIONS.items()}


async def test_an_idle_program_uses_1m_unless_its_image_has_a_figure(pods: Pods) -> None:
    await pods.run("unknown", "example.com/app:1")
    await pods.run("known", "nginx:1.27")
    await pods.run("base", "busybox:1.36", "sleep", "999")
    await pods.run("tool", "grafana/grafana", command=["sleep", "999"])
    await pods.run("figure", "redis:7")
    used = {name: pods.cpu_milli(name) for name in ("unknown", "known", "base", "tool", "figure")}
    assert used == {"unknown": 1, "known": 1, "base": 1, "tool": 1, "figure": 3}


def test_every_profile_has_that_default() -> None:
    assert {profile.behaviour("example.com/app:1", (), ()).cpu_milli for profile in PROFILES.values()} == {1}


@pytest.mark.cluster(nodes=1, behavior=msgspec.structs.replace(PLAUSIBLE, behaviours=IMAGES))
async def test_the_images_of_a_scenario_use_10m(pods: Pods) -> None:
    for name in IMAGES:
        await pods.run(name, f"{name}:1")
        assert pods.cpu_milli(name) == 10, name


async def test_an_annotated_container_uses_10m(pods: Pods) -> None:
    spec = {"containers": [{"name": "main", "image": "nginx:1.27"}]}
    for name, fields in DESCRIPTIONS.items():
        metadata = {"name": name, "annotations": {BEHAVIOUR_ANNOTATION: json.dumps(fields)}}
        await pods.cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    await pods.cluster.run_for(20)
    assert {name: pods.cpu_milli(name) for name in DESCRIPTIONS} == dict.fromkeys(DESCRIPTIONS, 10)
    assert annotated_behaviours('{"main": {}}')["main"].cpu_milli == 10


def test_a_behaviour_in_python_uses_10m() -> None:
    assert Behaviour().cpu_milli == Workload.behaviour.cpu_milli == 10
