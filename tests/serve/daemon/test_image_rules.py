"""Which image rules a served cluster gets from its profile and from its scenario."""

import pytest

from kubesim.api.meta import field
from kubesim.serve.control.images import change_registry, load_image
from kubesim.serve.control.saved_scenario import images_to_delete
from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Settings
from tests.flags.test_manifests import served

PUSH = {"publish": "student/app:2"}


@pytest.mark.parametrize(
    ("of_profile", "of_scenario", "expected"),
    [(True, None, True), (False, None, False), (False, True, True), (True, False, False)],
)
async def test_the_profile_selects_strict_images_unless_the_scenario_does(of_profile, of_scenario, expected, profile):
    overrides = () if of_scenario is None else (f"cluster.strictImages={of_scenario}",)
    settings = Settings(
        nodes=("node-1",), scenario="rolling-update", scenario_overrides=overrides, strict_images=of_profile
    )
    registries = Description(settings, profile).cluster(seed=1).registries
    assert registries.has("team/app:wrong-tag") != expected


async def outcome(cluster, image, policy="Always"):
    await cluster.kubectl(f"run probe --image={image} --image-pull-policy={policy}")
    await cluster.run_for(5)
    (status,) = cluster.get("pods", "default/probe").object["status"]["containerStatuses"]
    await cluster.kubectl("delete pod probe --force --grace-period=0")
    return (field(status, "state.waiting.reason") or "Running").replace("ImagePullBackOff", "ErrImagePull")


@pytest.mark.parametrize("minikube_env", [False, True])
async def test_after_minikube_env_a_repository_has_only_the_provided_tags(tmp_path, minikube_env):
    async with served(tmp_path, minikube_env=minikube_env) as (cluster, _):
        change_registry(cluster, PUSH)
        load_image(cluster, {"name": "site:latest"})
        found = [await outcome(cluster, "student/app:3"), await outcome(cluster, "site:v2", "Never")]
        assert found == (["ErrImagePull", "ErrImageNeverPull"] if minikube_env else ["Running", "Running"])
        assert await outcome(cluster, "student/app:2") == await outcome(cluster, "site", "Never") == "Running"
        deleted = images_to_delete(cluster.registries, set())
        assert deleted == (["student/app:3", "site:v2"] if minikube_env else [])
        load_image(cluster, {"name": "site:v2"})
        assert await outcome(cluster, "site:v2", "Never") == "Running"


async def test_a_behavior_or_a_well_known_repository_hides_no_other_tag(tmp_path):
    async with served(tmp_path, minikube_env=True) as (cluster, _):
        change_registry(cluster, PUSH | {"behavior": {"readyAfter": "1s"}})
        load_image(cluster, {"name": "nginx:1.27"})
        assert await outcome(cluster, "student/app:3") == await outcome(cluster, "nginx:1.28") == "Running"


async def test_a_tag_that_a_pod_has_used_still_exists_also_after_a_restart(tmp_path):
    async with served(tmp_path, minikube_env=True) as (cluster, save):
        assert await outcome(cluster, "student/app:0") == "Running"
        await cluster.kubectl("cordon node-1")
        await cluster.kubectl("run pending --image=student/app:1")
        await cluster.run_for(1)
        change_registry(cluster, PUSH)
        await cluster.kubectl("uncordon node-1")
        await cluster.kubectl("run stuck --image=student/app:3")
        await cluster.run_for(5)
        change_registry(cluster, PUSH)
        load_image(cluster, {"name": "site:v1"})
        saved = save()
    async with served(tmp_path, saved, minikube_env=True, registry_changes=(PUSH, PUSH)) as (cluster, _):
        await cluster.run_for(60)
        found = [await outcome(cluster, f"student/app:{tag}") for tag in range(4)]
        assert found == ["Running", "Running", "Running", "ErrImagePull"]
        assert await outcome(cluster, "site:v2", "Never") == "ErrImageNeverPull"
