"""Reads registry credentials from a Pod's `imagePullSecrets`.

These are Secrets of type kubernetes.io/dockerconfigjson or the older kubernetes.io/dockercfg. If a Secret is
missing, the pull is tried without it.

Upstream: pkg/credentialprovider, and `getPullSecretsForPod` in pkg/kubelet/kubelet_pods.go. Left out: credential
provider plugins.
"""

import base64
import binascii
import re
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.image_names import (
    DEFAULT_REGISTRY,
    split_image,
)
from kubesim.api.resources import SECRETS
from kubesim.api.stored import Object
from kubesim.kubelet.object_cache import ObjectCache
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime.cri import Credentials

CONFIG_KEYS = {"kubernetes.io/dockerconfigjson": ".dockerconfigjson", "kubernetes.io/dockercfg": ".dockercfg"}
DOCKER_HUB = "index.docker.io"  # The name under which `docker login` stores the credentials of docker.io.


class PullSecrets:
    """Finds the credentials of one kubelet's Pods."""

    def __init__(self, objects: ObjectCache) -> None:
        self._objects = objects

    async def credentials_for(self, pod: PodState, image: str) -> tuple[list[Credentials], list[str]]:
        """The Pod's credentials for an image, most specific first, and the Secrets that could not be read."""
        names = [each["name"] for each in pod.stored.object["spec"].get("imagePullSecrets") or () if each.get("name")]
        auths: list[tuple[str, Credentials]] = []
        missing = []
        for name in names:
            try:
                secret = await self._objects.get(pod.stored, SECRETS, name)
            except ApiError, TransportError:
                secret = None
            if secret is None:
                missing.append(name)
                continue
            auths += docker_config(secret).items()
        return matching_credentials(auths, image), missing


def missing_secrets_message(names: Iterable[str]) -> str:
    """The message of the event FailedToRetrieveImagePullSecret, which follows a failed pull."""
    listed = ", ".join(names)
    return f"Unable to retrieve some image pull secrets ({listed}); attempting to pull the image may not succeed."


def docker_config(secret: Object) -> dict[str, Credentials]:
    """The credentials in a Secret, by registry. Malformed entries and Secrets of other types are skipped."""
    key = CONFIG_KEYS.get(secret.get("type", ""))
    try:
        config: Any = json_codec.loads(base64.b64decode((secret.get("data") or {}).get(key, "")) or b"{}")
    except binascii.Error, json_codec.JSONDecodeError:
        return {}
    auths = config.get("auths") if key == ".dockerconfigjson" and isinstance(config, dict) else config
    found: dict[str, Credentials] = {}
    for registry, entry in (auths if isinstance(auths, dict) else {}).items():
        if isinstance(entry, dict) and (credentials := _credentials(entry)) is not None:
            found[registry] = credentials
    return found


def _credentials(entry: dict[str, Any]) -> Credentials | None:
    """Reads `auth`, which is "user:password" in base64 with optional padding, or else `username` and `password`."""
    if not entry.get("auth"):
        return Credentials(str(entry["username"]), str(entry.get("password", ""))) if entry.get("username") else None
    try:
        user, colon, password = base64.b64decode(f"{entry['auth']}==").decode().partition(":")
    except ValueError:
        return None
    return Credentials(user, password) if colon else None


def matching_credentials(auths: Iterable[tuple[str, Credentials]], image: str) -> list[Credentials]:
    """The credentials whose registry matches an image, most specific first."""
    registry, repository, _ = split_image(image)
    keyring: dict[tuple[str, str], list[Credentials]] = {}
    for url, credentials in auths:
        host, _, path = url.removeprefix("https://").removeprefix("http://").partition("/")
        keyring.setdefault((host, re.sub(r"^v[12]/", "", path)), []).append(credentials)
    found: list[Credentials] = []
    for host, path in sorted(keyring, reverse=True):
        if _host_matches(host, registry) and repository.startswith(path):
            found += keyring[host, path]
    if not found and registry == DEFAULT_REGISTRY:
        return keyring.get((DOCKER_HUB, ""), [])
    return found


def _host_matches(pattern: str, host: str) -> bool:
    """Matches a registry host. In `*.example.com`, the wildcard matches one DNS label. The ports must be equal."""
    has_same_port = pattern.partition(":")[2] == host.partition(":")[2]
    return has_same_port and pattern.count(".") == host.count(".") and fnmatchcase(host, pattern)
