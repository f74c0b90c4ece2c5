"""A registry that refuses or cannot be reached gives no verdict. These tests run in virtual time."""

from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest

from kubesim.api.image_names import default_pull_policy
from kubesim.compare.real_cluster import session, wanted_images
from kubesim.compare.real_cluster.batch import Batch
from kubesim.compare.real_cluster.errors import UnavailableRegistryError
from kubesim.compare.real_cluster.pull_failures import FailedPull
from kubesim.compare.real_cluster.requirements import real_image, requirements_of
from kubesim.compare.scenarios.lessons import comparable_lessons
from tests.compare.real_cluster.test_ending import Unreliable


@pytest.fixture
def target(cluster, tmp_path, monkeypatch):
    made = Unreliable(cluster, tmp_path)
    monkeypatch.setattr(session, "HttpTransport", lambda _: made)
    monkeypatch.setattr(wanted_images, "off_loop", in_thread)
    return made


async def in_thread(work):
    """A second simulation needs a thread without a running loop. Virtual time must not pass meanwhile."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(work).result()


def running(image, options=""):
    return {"kubectl": f"run web --image={image} {options}"}


@pytest.mark.parametrize("how", ["limit", "refused", "timeout", "no-such-host", "unavailable"])
@pytest.mark.parametrize(("registry", "image"), [("docker.io", "nginx:1.27"), ("quay.io", "quay.io/team/app:1")])
async def test_an_unavailable_registry_stops_a_replay_before_its_first_step(target, how, registry, image) -> None:
    if how == "limit":
        target.cluster.registries.limit(registry, 0, 3600)
    else:
        target.cluster.registries.down(registry, how)
    with pytest.raises(UnavailableRegistryError, match=rf"(?s)cannot pull {image}, so .* minikube image load {image} "):
        await target.replay(target.scenario(running(image), {"kubectl": "cordon node-1"}))
    assert not any("restoring" in message for message in target.messages)
    assert await target.leftovers() == []


async def test_a_missing_tag_still_runs(target) -> None:
    target.cluster.registries.delete("nginx:1.27")
    assert (await target.replay(target.scenario(running("nginx:1.27")))).ok


async def test_a_scenario_whose_own_pull_fails_still_runs(target) -> None:
    target.cluster.registries.down("quay.io", "no-such-host")
    loaded = target.scenario(running("quay.io/team/app:1"), cluster={"registries": [{"down": "quay.io"}]}, until="5s")
    assert (await target.replay(loaded)).ok


async def test_a_cached_image_needs_the_registry_only_if_it_is_always_pulled(target) -> None:
    await target.replay(target.scenario(running("nginx")))
    await target.cluster.run_for(60)
    target.cluster.registries.down("docker.io", "refused")
    assert (await target.replay(target.scenario(running("nginx", "--image-pull-policy=IfNotPresent")))).ok
    with pytest.raises(UnavailableRegistryError):
        await target.replay(target.scenario(running("nginx")))


@pytest.mark.parametrize("count", [1, 3])
async def test_a_batch_fails_once_and_runs_no_step(target, count) -> None:
    target.cluster.registries.down("docker.io", "refused")
    scenarios = {f"lesson-{n}": target.scenario(running(f"nginx:1.2{n}")) for n in range(count)}
    saved = Mock()
    batch = Batch(target.cluster.sim, target.access, target.options, scenarios, target.messages.append, saved)
    with pytest.raises(UnavailableRegistryError) as raised:
        await batch.run(parallel=4)
    assert str(raised.value).count("&& minikube image load") == count
    assert not any("kubectl run" in message for message in target.messages)
    assert (saved.call_count, await target.leftovers()) == (0, [])


@pytest.mark.parametrize(
    ("message", "is_unavailable"),
    [
        ("Error response from daemon: toomanyrequests: You have reached your pull rate limit.", True),
        ('Get "https://registry-1.docker.io/v2/": net/http: request canceled while waiting for connection', True),
        ('failed to do request: Head "https://ghcr.io/v2/a/manifests/1": x509: certificate has expired', True),
        ("reading manifest 1 in quay.io/a/b: received unexpected HTTP status: 502 Bad Gateway", True),
        ('Error response from daemon: Get "https://registry-1.docker.io/v2/": authenticationrequired', True),
        ('failed to fetch anonymous token: Get "https://auth.docker.io/token?scope=a": Forbidden', True),
        ("download failed after attempts=6: error parsing HTTP 429 response body: invalid character", True),
        ("Requesting bearer token: invalid status code from registry 503 (Service Unavailable)", True),
        ("failed to copy: stream error: stream ID 5; INTERNAL_ERROR; received from peer", True),
        ("Requesting bearer token: invalid status code from registry 403 (Forbidden)", False),
        ('Error response from daemon: Head "https://ghcr.io/v2/a/b/manifests/1": unauthorized', False),
        ('failed to resolve reference "docker.io/library/nginx:503": docker.io/library/nginx:503: not found', False),
        ("manifest for nginx:1.161 not found: manifest unknown: manifest unknown", False),
        ("pull access denied, repository does not exist or may require authorization", False),
        ("failed to fetch anonymous token: unexpected status: 403 Forbidden", False),
        ('failed to resolve reference "docker.io/team/mtls:1": docker.io/team/mtls: not found', False),
    ],
)
def test_an_answer_about_the_image_shows_that_the_registry_is_available(message, is_unavailable) -> None:
    assert FailedPull("image", message).is_registry_unavailable == is_unavailable


def test_every_replayable_lesson_can_run_from_loaded_images() -> None:
    for name, loaded in comparable_lessons(recorded=False).items():
        required = requirements_of(loaded)
        assert not required.always_pulled, name
        assert {default_pull_policy(real_image(loaded, image)) for image in required.images} <= {"IfNotPresent"}, name
