"""Reads registry credentials from a Pod's `imagePullSecrets`.

These are Secrets of type kubernetes.io/dockerconfigjson or the older kubernetes.io/dockercfg. A missing Secret is
reported in an event, and the pull is tried without it.

Upstream: pkg/credentialprovider, and `getPullSecretsForPod` in pkg/kubelet/kubelet_pods.go. Left out: credential
provider plugins.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Mapping
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.image_names import (
    DEFAULT_REGISTRY,
    covers,
    split_image,
)
from kubesim.api.resources import SECRETS
from kubesim.client.client import Client
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime.cri import Credentials


class PullSecrets:
    """Finds the credentials of one kubelet's Pods."""

    def __init__(self, client: Client, events: PodEvents) -> None:
        self._client = client
        self._events = events

    async def credentials_for(self, pod: PodState, image: str) -> tuple[list[Credentials], list[str]]:
        """The Pod's credentials for an image, most specific first, and the Secrets that could not be read."""
        names = [each["name"] for each in pod.stored.object["spec"].get("imagePullSecrets") or () if each.get("name")]
        auths: dict[str, Credentials] = {}
        missing = []
        for name in names:
            try:
                secret = (await self._client.get(SECRETS, name, pod.stored.namespace)).object
            except (ApiError, TransportError):
                missing.append(name)
                continue
            auths = docker_config(secret.get("data") or {}) | auths
        if missing:
            self._events.warning(
                pod,
                "",
                "FailedToRetrieveImagePullSecret",
                f"Unable to retrieve some image pull secrets ({', '.join(missing)}); attempting to pull the image may "
                "not succeed.",
            )
        return matching_credentials(auths, image), missing


def docker_config(data: dict[str, str]) -> dict[str, Credentials]:
    """The credentials in a Secret's data, by registry. Malformed entries are skipped."""
    found: dict[str, Credentials] = {}
    for key in (".dockerconfigjson", ".dockercfg"):
        try:
            config: Any = json_codec.loads(base64.b64decode(data.get(key, ""), validate=True) or b"{}")
        except (binascii.Error, json_codec.JSONDecodeError):
            continue
        auths = config.get("auths") if key == ".dockerconfigjson" and isinstance(config, dict) else config
        for registry, entry in (auths if isinstance(auths, dict) else {}).items():
            if isinstance(entry, dict) and (credentials := _credentials(entry)) is not None:
                found[registry] = credentials
    return found


def _credentials(entry: dict[str, Any]) -> Credentials | None:
    """Reads `username` and `password`, or else `auth`, which is "user:password" in base64."""
    if entry.get("username"):
        return Credentials(str(entry["username"]), str(entry.get("password", "")))
    try:
        user, colon, password = base64.b64decode(str(entry.get("auth", "")), validate=True).decode().partition(":")
    except (binascii.Error, UnicodeDecodeError):
        return None
    return Credentials(user, password) if colon else None


def matching_credentials(auths: Mapping[str, Credentials], image: str) -> list[Credentials]:
    """The credentials of a Docker config that match an image, most specific first."""
    registry, repository, _ = split_image(image)
    found: list[tuple[int, Credentials]] = []
    for key, credentials in auths.items():
        name = key.removeprefix("https://").removeprefix("http://").rstrip("/")
        if name in ("index.docker.io/v1", "index.docker.io", "registry-1.docker.io"):
            name = DEFAULT_REGISTRY
        if _host_matches(name.partition("/")[0], registry) and covers(
            "/".join((registry, *name.split("/")[1:])), f"{registry}/{repository}"
        ):
            found.append((-len(name), credentials))
    return [credentials for _, credentials in sorted(found, key=lambda each: each[0])]


def _host_matches(pattern: str, host: str) -> bool:
    """Matches a registry host. In `*.example.com`, the wildcard matches one DNS label."""
    wanted = pattern.split(".")
    given = host.split(".")
    return len(wanted) == len(given) and all(one in ("*", other) for one, other in zip(wanted, given, strict=True))
