"""Image names, as people write them and as a runtime stores them.

`nginx` means `docker.io/library/nginx:latest`. The kubelet asks for the name as written, with the default tag
appended; containerd expands it. Upstream: github.com/distribution/reference, k8s.io/kubernetes/pkg/util/parsers.
"""

import re
from functools import lru_cache

DEFAULT_REGISTRY = "docker.io"
DEFAULT_TAG = "latest"
LEGACY_REGISTRY = "index.docker.io"
REPOSITORY_LENGTH_MAX = 255
DIGEST_LENGTHS = {"sha256": 64, "sha384": 96, "sha512": 128}
_HOST_LABEL = "[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?"
_COMPONENT = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_ALGORITHM_PART = "[A-Za-z][A-Za-z0-9]*"
REFERENCE = re.compile(
    rf"(?:(?:{_HOST_LABEL}(?:\.{_HOST_LABEL})*|\[[a-fA-F0-9:]+\])(?::[0-9]+)?/)?"  # Registry host and port.
    rf"{_COMPONENT}(?:/{_COMPONENT})*"  # Repository.
    r"(?::\w[\w.-]{0,127})?"  # Tag.
    rf"(?:@(?P<algorithm>{_ALGORITHM_PART}(?:[-_+.]{_ALGORITHM_PART})*):(?P<hash>[0-9a-fA-F]{{32,}}))?",
    re.ASCII,
)


@lru_cache(maxsize=4096)
def is_valid_image(image: str) -> bool:
    """Whether `image` is a valid reference; if not, the kubelet reports InvalidImageName."""
    return not why_invalid(image)


def why_invalid(image: str) -> str:
    """Upstream's error message for a reference; "" if it is valid."""
    if re.fullmatch(r"[0-9a-f]{64}", image):
        return f"invalid repository name ({image}), cannot specify 64-byte hexadecimal strings"
    repository = split_image(image)[1].partition(":")[0]
    if repository != repository.lower():
        return f"invalid reference format: repository name ({repository}) must be lowercase"
    match = REFERENCE.fullmatch(image)
    if match is None:
        return "invalid reference format"
    if len(repository) > REPOSITORY_LENGTH_MAX:
        return f"repository name must not be more than {REPOSITORY_LENGTH_MAX} characters"
    return _validate_digest(match["algorithm"], match["hash"]) if match["hash"] else ""


def _validate_digest(algorithm: str, digits: str) -> str:
    if algorithm not in DIGEST_LENGTHS:
        return "unsupported digest algorithm"
    if len(digits) != DIGEST_LENGTHS[algorithm]:
        return "invalid checksum digest length"
    return "" if digits == digits.lower() else "invalid checksum digest format"


@lru_cache(maxsize=4096)
def split_image(image: str) -> tuple[str, str, str]:
    """Registry, repository and tag (or digest, with its @) of an image name, with the defaults filled in."""
    name, at, digest = image.partition("@")
    head, slash, rest = name.rpartition("/")
    last, colon, tag = rest.partition(":")
    path = f"{head}{slash}{last}"
    first, _, remainder = path.partition("/")
    if remainder and ("." in first or ":" in first or first == "localhost" or first != first.lower()):
        registry = DEFAULT_REGISTRY if first == LEGACY_REGISTRY else first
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
    name = normalised(image).removeprefix("docker.io/")
    return name.removeprefix("library/") if name.count("/") == 1 else name


@lru_cache(maxsize=1024)
def default_pull_policy(image: str) -> str:
    """The default imagePullPolicy that the API server sets: Always for `:latest`, otherwise IfNotPresent."""
    is_latest = split_image(image)[2] == f":{DEFAULT_TAG}" or f":{DEFAULT_TAG}@" in image
    return "Always" if is_latest and is_valid_image(image) else "IfNotPresent"


def covers(name: str, repository: str) -> bool:
    """Whether a registry, a repository prefix or a repository contains the fully qualified `repository`."""
    return repository == name or repository.startswith(f"{name.rstrip('/')}/") or repository == repository_of(name)
