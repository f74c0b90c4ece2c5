"""Registries: their images, authentication, rate limits and outages."""

import pytest

from kubesim.runtime import make_registries
from kubesim.runtime.cri import Credentials
from kubesim.runtime.registry import Refusal, Registries

USER = Credentials("me", "secret")


def refusal(registries: Registries, image: str, *credentials: Credentials) -> str:
    try:
        registries.look_up(image, credentials)
    except Refusal as refused:
        return refused.kind
    return ""


@pytest.mark.parametrize(
    ("missing", "gone", "there"),
    [
        ("nginx:broken", ["nginx:broken", "docker.io/library/nginx:broken"], ["nginx", "nginx:1.27"]),
        ("nginx", ["nginx", "nginx:1.27"], ["team/nginx", "httpd"]),
        ("registry.corp", ["registry.corp/a:1", "registry.corp/b/c"], ["a:1"]),
        ("docker.io/team/app", ["team/app:v1"], ["team/other"]),
    ],
)
def test_a_registry_repository_or_tag_can_be_marked_as_missing(missing: str, gone: list[str], there: list[str]) -> None:
    registries = Registries([missing])
    assert all(refusal(registries, image) in ("no-tag", "no-repository") for image in gone)
    assert not any(refusal(registries, image) for image in there)


def test_a_private_registry_requires_the_right_password() -> None:
    """Missing and wrong credentials cause different errors."""
    registries = Registries()
    registries.private("registry.example.com/team", "me", "secret")
    assert refusal(registries, "registry.example.com/team/app:1") == "denied"
    assert refusal(registries, "registry.example.com/team/app:1", Credentials("me", "x")) == "unauthorized"
    assert refusal(registries, "registry.example.com/team/app:1", USER) == ""
    assert refusal(registries, "registry.example.com/other/app:1") == ""


def test_a_rate_limit_counts_pulls_in_a_window() -> None:
    """Docker Hub limits the pulls in six hours, and counts those of all nodes together."""
    registries = Registries()
    registries.limit("docker.io", 2, 60)
    for second in (0, 1):
        registries.count("nginx", (), second * 10**9)
    with pytest.raises(Refusal, match="limit"):
        registries.count("httpd", (), 2 * 10**9)
    registries.count("httpd", (USER,), 2 * 10**9)  # Who is logged in is counted apart.
    registries.count("quay.io/app", (), 2 * 10**9)
    registries.count("httpd", (), 61 * 10**9)


@pytest.mark.parametrize("how", ["refused", "timeout", "no-such-host", "unavailable"])
def test_a_registry_can_be_down_in_several_ways(how: str) -> None:
    registries = Registries()
    registries.down("quay.io", how)
    assert refusal(registries, "quay.io/app:1") == how
    assert refusal(registries, "nginx") == ""
    registries.up("quay.io")
    assert refusal(registries, "quay.io/app:1") == ""


def test_a_deleted_tag_is_gone_until_it_is_published() -> None:
    registries = Registries()
    registries.delete("example.com/app:1")
    assert refusal(registries, "example.com/app:1") == "no-tag"
    registries.publish("example.com/app:1")
    assert refusal(registries, "example.com/app:1") == ""


def test_a_loaded_image_cannot_be_pulled_until_it_is_published() -> None:
    registries = make_registries("plausible", strict_images=True)
    for image in ("team/shop", "team/shop:1", "localhost/shop:latest"):
        assert not refusal(registries, image)
        registries.mark_local(image)
        copy = Registries()
        copy.copy_from(registries)
        assert refusal(registries, image) == refusal(copy, image) == "no-repository"
        registries.publish(image)
        assert not refusal(registries, image)


def test_a_well_known_image_can_still_be_pulled_after_it_is_loaded() -> None:
    registries = make_registries("plausible", strict_images=True)
    for image in ("nginx", "grafana/grafana", "registry.k8s.io/busybox"):
        registries.mark_local(image)
        assert not refusal(registries, image)


@pytest.mark.parametrize("name", ["localhost:5000/app", "localhost:5000"])
def test_deleting_a_repository_or_registry_deletes_its_published_images(name: str) -> None:
    registries = Registries()
    digest = registries.publish("localhost:5000/app:1").digest
    registries.publish("example.com/app:1")
    registries.delete(name)
    assert {refusal(registries, f"localhost:5000/app{end}") for end in (":1", ":2", f"@{digest}")} == {"no-repository"}
    assert refusal(registries, "example.com/app:1") == ""
