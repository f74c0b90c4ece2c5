"""Which credentials in a pull secret apply to an image."""

from __future__ import annotations

import pytest

from kubesim.kubelet.pull_secrets import matching_credentials
from kubesim.runtime.cri import Credentials

USER = Credentials("me", "secret")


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
        ("quay.io", "nginx", False),
    ],
)
def test_a_docker_config_is_matched_by_host_and_path(key: str, image: str, matches: bool) -> None:
    assert bool(matching_credentials({key: USER}, image)) is matches
