"""Image names, as people write them and as a runtime stores them.

`nginx` means `docker.io/library/nginx:latest`. The kubelet asks for the name as written, with the default tag
appended; containerd expands it. Upstream: github.com/distribution/reference, k8s.io/kubernetes/pkg/util/parsers.
"""

from __future__ import annotations

import re
from functools import lru_cache

DEFAULT_REGISTRY = "docker.io"
DEFAULT_TAG = "latest"
REFERENCE = re.compile(
    r"(?:[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?(?::[0-9]+)?/)?"  # Registry host and port.
    r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*"  # Repository.
    r"(?::\w[\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?"  # Tag and digest.
)


@lru_cache(maxsize=4096)
def is_valid_image(image: str) -> bool:
    """Whether `image` is a valid reference; if not, the kubelet reports InvalidImageName."""
    return REFERENCE.fullmatch(image) is not None


def why_invalid(image: str) -> str:
    """Upstream's error message for an invalid reference."""
    name, (_, repository, tag) = image.partition("@")[0], split_image(image)
    if (first := repository.partition(":")[0]) != first.lower():
        return f"invalid reference format: repository name ({first}) must be lowercase"
    if is_valid_image(name) and re.fullmatch(r"@sha256:[0-9a-f]{32,}", tag):
        return "invalid checksum digest length"
    return "invalid reference format"


@lru_cache(maxsize=4096)
def split_image(image: str) -> tuple[str, str, str]:
    """Registry, repository and tag (or digest, with its @) of an image name, with the defaults filled in."""
    name, at, digest = image.partition("@")
    head, slash, rest = name.rpartition("/")
    last, colon, tag = rest.partition(":")
    path = f"{head}{slash}{last}"
    first, _, remainder = path.partition("/")
    if remainder and ("." in first or ":" in first or first == "localhost" or first != first.lower()):
        registry = first
        repository = remainder
        if registry == DEFAULT_REGISTRY and "/" not in repository:
            repository = f"library/{repository}"
    else:
        registry = DEFAULT_REGISTRY
        repository = path if remainder else f"library/{path}"
    if at:
        return registry, repository, f"@{digest}"
    return registry, repository, f":{tag}" if colon else f":{DEFAULT_TAG}"


def normalised(image: str) -> str:
    """The full name: `docker.io/library/nginx:latest`."""
    return "".join(("/".join(split_image(image)[:2]), split_image(image)[2]))


def repository_of(image: str) -> str:
    """Registry and repository, without tag: `docker.io/library/nginx`."""
    return "/".join(split_image(image)[:2])


def short_name(image: str) -> str:
    """The last part of the repository: `nginx`. The image library looks images up by it, whatever their registry."""
    return repository_of(image).rsplit("/", 1)[-1]


def familiar(image: str) -> str:
    """The name as docker shows it: without docker.io and library/."""
    return normalised(image).removeprefix("docker.io/").removeprefix("library/")


def default_pull_policy(image: str) -> str:
    """The default imagePullPolicy that the API server sets: Always for `:latest`, otherwise IfNotPresent."""
    return "Always" if split_image(image)[2] == f":{DEFAULT_TAG}" else "IfNotPresent"


def covers(name: str, repository: str) -> bool:
    """Whether a registry, a repository prefix or a repository contains the fully qualified `repository`."""
    return repository == name or repository.startswith(f"{name.rstrip('/')}/") or repository == repository_of(name)
