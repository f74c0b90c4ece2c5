"""Image names: what `nginx` is short for."""

import pytest

from kubesim.api.image_names import (
    default_pull_policy,
    familiar,
    is_valid_image,
    normalised,
    repository_of,
    split_image,
    why_invalid,
)


@pytest.mark.parametrize(
    ("image", "full"),
    [
        ("nginx", "docker.io/library/nginx:latest"),
        ("nginx:1.27", "docker.io/library/nginx:1.27"),
        ("index.docker.io/nginx", "docker.io/library/nginx:latest"),
        ("bitnami/redis", "docker.io/bitnami/redis:latest"),
        ("registry.k8s.io/pause:3.10", "registry.k8s.io/pause:3.10"),
        ("localhost:5000/app", "localhost:5000/app:latest"),
        ("localhost/app:2", "localhost/app:2"),
        (f"nginx@sha256:{'a' * 64}", f"docker.io/library/nginx@sha256:{'a' * 64}"),
    ],
)
def test_a_short_image_name_expands_to_the_full_name(image: str, full: str) -> None:
    assert normalised(image) == full


def test_a_name_has_registry_repository_and_tag() -> None:
    """The first component is a registry only if it looks like a host name."""
    assert split_image("quay.io/team/app:v1") == ("quay.io", "team/app", ":v1")
    assert repository_of("team/app:v1") == "docker.io/team/app"


@pytest.mark.parametrize("image", ["bad image", "Nginx", "nginx:", "", "a//b", "nginx:v1:v2", "nginx:é", "a..io/b"])
def test_an_invalid_reference_is_rejected(image: str) -> None:
    assert not is_valid_image(image)


def test_valid_references_are_accepted() -> None:
    for image in (
        "nginx",
        "[::1]:5000/a",
        f"a@sha512:{'0' * 128}",
        "localhost:5000/a/b:v1",
        "ghcr.io/a/b-c_d.e:1.2-rc1",
        f"a@sha256:{'0' * 64}",
    ):
        assert is_valid_image(image)


def test_latest_is_always_pulled() -> None:
    assert default_pull_policy("nginx") == "Always"
    assert default_pull_policy("nginx:1.27") == "IfNotPresent"
    assert default_pull_policy(f"nginx:latest@sha256:{'0' * 64}") == "Always"


@pytest.mark.parametrize(
    ("image", "message"),
    [
        ("a" * 64, f"invalid repository name ({'a' * 64}), cannot specify 64-byte hexadecimal strings"),
        ("a" * 248, "repository name must not be more than 255 characters"),
        (f"a@md5:{'a' * 32}", "unsupported digest algorithm"),
        (f"a@sha256:{'A' * 64}", "invalid checksum digest format"),
        (f"a@sha256:{'a' * 63}", "invalid checksum digest length"),
    ],
)
def test_the_error_names_the_invalid_part_of_a_reference(image: str, message: str) -> None:
    assert why_invalid(image) == message


def test_only_an_official_image_is_shown_without_library() -> None:
    assert [familiar("library/a:1"), familiar("library/a/b:1")] == ["a:1", "library/a/b:1"]
