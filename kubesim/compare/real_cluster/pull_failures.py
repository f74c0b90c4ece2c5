"""Finds the pulls in a recording, and recognizes the failures that are due to the registry instead of the image."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object

PULL_ERRORS = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "RegistryUnavailable")
STATUS_FIELDS = {
    "initContainers": "initContainerStatuses",
    "containers": "containerStatuses",
    "ephemeralContainers": "ephemeralContainerStatuses",
}
TOO_SLOW = "the pull did not finish in time"
# In the words of containerd, Docker and CRI-O. 401, 403 and 404 are missing: registries use them for unknown images.
UNAVAILABLE_REGISTRY = re.compile(
    r"toomanyrequests:|too many requests|rate limit|rate exceeded|registry is unavailable"
    r"|(?:status|code|registry|HTTP|:) (?:408|429|50[0234]|52\d)\b(?![.:/-])"
    # Docker's first request names no image. A proxy's refusal has only the status text.
    r'|/v2/": |": (?:Forbidden|Proxy Authentication Required|Service Unavailable|Bad Gateway|Gateway Time-?out)'
    r"|failed to do request|pinging container registry|(?:dial|read|write) (?:tcp|udp)|proxyconnect"
    r"|x509: |: tls: |handshake timeout|http2: |stream error: "
    rf"|deadline exceeded|request canceled|context canceled|unexpected EOF|: EOF|HTTP response to HTTPS|{TOO_SLOW}",
    re.IGNORECASE,
)


class FailedPull(NamedTuple):
    """An image, and the kubelet's message."""

    image: str
    message: str

    @property
    def is_registry_unavailable(self) -> bool:
        """Whether the registry could not be reached, was out of order or has refused because of a rate limit."""
        return UNAVAILABLE_REGISTRY.search(self.message) is not None


def failed_pulls(rows: Iterable[Object]) -> Iterator[FailedPull]:
    """Yields a failure for each row in which a container waits after one."""
    for image, state in _container_states(rows):
        if field(state, "waiting.reason") in PULL_ERRORS:
            yield FailedPull(image, state["waiting"].get("message", ""))


def pulled_images(rows: Iterable[Object]) -> set[str]:
    """The images that a node has got for a container, or was getting without a failure."""
    reasons: dict[str, set[str | None]] = {}
    for image, state in _container_states(rows):
        reasons.setdefault(image, set()).add(field(state, "waiting.reason"))
    without_image = {*PULL_ERRORS, "ContainerCreating", "PodInitializing"}
    return {image for image, seen in reasons.items() if seen.isdisjoint(PULL_ERRORS) or seen - without_image}


def _container_states(rows: Iterable[Object]) -> Iterator[tuple[str, Object]]:
    for row in rows:
        if row.get("kind") != "Pod" or row["namespace"].startswith("kube-"):
            continue
        for containers, statuses in STATUS_FIELDS.items():
            states = {each["name"]: each.get("state") for each in field(row["object"], f"status.{statuses}") or ()}
            for container in field(row["object"], f"spec.{containers}") or ():
                if state := states.get(container["name"]):
                    yield container.get("image", ""), state


def no_verdict_message(failure: FailedPull, missing: Iterable[str], profile: str = "PROFILE") -> str:
    """Says why a run has no verdict, and how to get the missing images without the nodes' access to the registry."""
    lines = [
        f"the cluster cannot pull {failure.image}, so there is no verdict: {' '.join(failure.message.split())}",
        "Try again when the registry is available. Or pull the images on this machine (`docker login` raises a rate "
        "limit), and load them into the cluster; for minikube:",
        *(f"  docker pull {image} && minikube image load {image} -p {profile}" for image in dict.fromkeys(missing)),
        "A loaded image is not used with `imagePullPolicy: Always`, the default for no tag or `latest`.",
        "An image that exists only in the simulation needs an entry in `replay.standIns`.",
    ]
    return "\n".join(lines)
