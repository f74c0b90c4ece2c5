"""The images that a kubelet's Pods need: how they are pulled, and removed when the disk is full.

Pulls of one node are serialised by default (serializeImagePulls); an event gives both how long a pull took and how long
it took with waiting. An image that was pulled with credentials is for Pods that bring the same ones; for others it is
pulled again (KubeletEnsureSecretPulledImages). An error of code Unknown is shown without gRPC's frame.

Credentials come from imagePullSecrets: Secrets of type kubernetes.io/dockerconfigjson (or the older dockercfg). One
that is missing is reported in an event, and the pull is tried without it.

Every five minutes the kubelet looks at the disk: above the high threshold (85 %) it removes unused images, the longest
unused first, until the low one (80 %) is reached; those that came within the last two minutes stay, and so does the
pause image. If that is not enough it says FreeDiskSpaceFailed, and ImageGCFailed when it happens again.

Upstream: pkg/kubelet/images, pkg/credentialprovider, getPullSecretsForPod in pkg/kubelet/kubelet_pods.go. Left out:
credential providers, imageMaximumGCAge.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
from collections.abc import Callable, Mapping
from typing import Any

import orjson

from kubesim.api.durations import go_duration
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.image_names import (
    DEFAULT_REGISTRY,
    covers,
    default_pull_policy,
    is_valid_image,
    normalised,
    split_image,
    why_invalid,
)
from kubesim.api.resources import SECRETS
from kubesim.api.views import Container as ContainerSpec
from kubesim.client.client import Client
from kubesim.kubelet.back_off import BackOff
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodEvents, PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import REGISTRY_UNAVAILABLE, Credentials, CriError, Image
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

PERIOD_NS = 300 * NANOSECONDS_PER_SECOND
AGE_MIN_NS = 120 * NANOSECONDS_PER_SECOND


class StartError(Exception):
    """A container cannot be started now: the reason and message of its `waiting` state."""

    def __init__(self, reason: str, message: str, *, retry_ns: int = 0) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message
        self.retry_ns = retry_ns  # Not before so long; 0: whenever the Pod is looked at again.


class ImageManager:
    """The images that one kubelet's Pods need."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, events: PodEvents, secrets: PullSecrets, node: NodeConfig
    ) -> None:
        self._clock = sim.clock
        self._runtime = runtime
        self._events = events
        self._secrets = secrets
        self._back_off = BackOff()
        self._messages: dict[str, str] = {}  # Image → how its last pull failed.
        at_once = 1 if node.serialize_image_pulls else node.max_parallel_image_pulls
        self._slots = asyncio.Semaphore(at_once) if at_once else None

    async def ensure(self, pod: PodState, container: ContainerSpec) -> None:
        """Returns when the image is there; StartError if it cannot be had."""
        image = container.image
        if not is_valid_image(image):
            why = f'couldn\'t parse image name "{image}": {why_invalid(image)}'
            message = f'Failed to apply default image tag "{image}": {why}'
            self._events.warning(pod, container.name, "InspectFailed", message)
            raise StartError("InvalidImageName", message)
        try:
            present = self._runtime.image_status(image) is not None
        except CriError as error:
            message = f'Failed to inspect image "{image}": {error}'
            self._events.warning(pod, container.name, "InspectFailed", message)
            raise StartError("ImageInspectError", message) from None
        policy = container.image_pull_policy or default_pull_policy(image)
        if policy == "Never" and not present:
            self._never(pod, container)
        if not present or (policy == "Always" and not self._runtime.is_hollow):
            await self._pull(pod, container, await self._secrets.of(pod, image))
            return
        if not await self._may_use(pod, image):
            if policy == "Never":
                self._never(pod, container)
            await self._pull(pod, container, await self._secrets.of(pod, image))
            return
        message = f'Container image "{image}" already present on machine and can be accessed by the pod'
        self._events.normal(pod, container.name, "Pulled", message)

    def _never(self, pod: PodState, container: ContainerSpec) -> None:
        """Fails with the same words for a missing and a forbidden image, so as not to reveal which images are here."""
        message = f'Container image "{container.image}" is not present with pull policy of Never'
        self._events.warning(pod, container.name, "ErrImageNeverPull", message)
        raise StartError("ErrImageNeverPull", message)

    async def _may_use(self, pod: PodState, image: str) -> bool:
        """Whether a Pod may use a present image: one that was pulled with credentials needs the same credentials."""
        records = self._runtime.pull_records.get(normalised(image))
        if not records:
            return True
        return any(credentials in records for credentials in await self._secrets.of(pod, image))

    async def _pull(self, pod: PodState, container: ContainerSpec, credentials: list[Credentials]) -> None:
        image = container.image
        key = f"{pod.uid}/{container.image}"
        began_ns = self._clock.now_ns()
        wait_ns = self._back_off.remaining_since_update_ns(key, began_ns)
        if wait_ns:
            message = f'Back-off pulling image "{image}"'
            self._events.normal(pod, container.name, "BackOff", message)
            raise StartError("ImagePullBackOff", f"{message}: {self._messages.get(key, '')}", retry_ns=wait_ns)
        self._events.normal(pod, container.name, "Pulling", f'Pulling image "{image}"')
        try:
            pulled, took_ns = await self._pull_in_turn(image, credentials)
        except CriError as error:
            now_ns = self._clock.now_ns()
            self._back_off.next(key, now_ns, now_ns)
            words = error.description if error.code == "Unknown" else str(error)
            reason, told = evaluated(image, words)
            self._messages[key] = f"{reason}: {told}"
            self._events.warning(pod, container.name, "Failed", f'Failed to pull image "{image}": {words}')
            raise StartError(reason, told) from None
        took = duration(took_ns)
        waited = duration(self._clock.now_ns() - began_ns)
        self._events.normal(
            pod,
            container.name,
            "Pulled",
            f'Successfully pulled image "{image}" in {took} ({waited} including waiting). '
            f"Image size: {pulled.size_bytes} bytes.",
        )

    async def _pull_in_turn(self, image: str, credentials: list[Credentials]) -> tuple[Image, int]:
        """The image, and how long it took once it was its turn. Each of several credentials is tried."""
        if self._slots is None:
            return await self._try_pull(image, credentials)
        async with self._slots:
            return await self._try_pull(image, credentials)

    async def _try_pull(self, image: str, credentials: list[Credentials]) -> tuple[Image, int]:
        began_ns = self._clock.now_ns()
        for place, one in enumerate(credentials):
            try:
                pulled = await self._runtime.pull_image(image, (one,))
            except CriError:
                if place + 1 == len(credentials):
                    raise
                continue
            self._runtime.pull_records.setdefault(normalised(image), []).append(one)
            return pulled, self._clock.now_ns() - began_ns
        pulled = await self._runtime.pull_image(image)
        self._runtime.pull_records[normalised(image)] = []  # Every Pod may use it.
        return pulled, self._clock.now_ns() - began_ns

    def forget(self, pod: PodState) -> None:
        """The Pod is gone."""
        self._back_off.forget(f"{pod.uid}/")
        for key in [key for key in self._messages if key.startswith(f"{pod.uid}/")]:
            del self._messages[key]


def evaluated(image: str, words: str) -> tuple[str, str]:
    """The reason of a failed pull and what the Pod's status says: CRI-O reports an unreachable registry."""
    if not words.startswith(REGISTRY_UNAVAILABLE):
        return "ErrImagePull", words
    more = words.removeprefix(REGISTRY_UNAVAILABLE)
    return REGISTRY_UNAVAILABLE, f"image pull failed for {image} because the registry is unavailable{more}"


def duration(nanoseconds: int) -> str:
    """A duration as events print it: rounded down to milliseconds."""
    return go_duration(nanoseconds // 1_000_000 / 1000)


class ImageGarbageCollector:
    """The collector of one kubelet. `warn(reason, message)` writes an event about the node."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, node: NodeConfig, warn: Callable[[str, str], None]
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._node = node
        self._warn = warn
        self._began_ns = sim.clock.now_ns()
        self._failed = False  # The last time.
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Begins to look; the first look is five minutes from now."""
        self._timer = self._sim.loop.call_at_ns(self._next_ns(), self._look)

    def stop(self) -> None:
        """The kubelet ends."""
        if self._timer is not None:
            self._timer.cancel()

    def _next_ns(self) -> int:
        now_ns = self._sim.clock.now_ns()
        return now_ns + PERIOD_NS - (now_ns - self._began_ns) % PERIOD_NS

    def _look(self) -> None:
        self._timer = self._sim.loop.call_at_ns(self._next_ns(), self._look)
        if self._runtime.is_up:
            self.collect()

    def used_percent(self) -> int:
        """How full the disk is, as the kubelet rounds it."""
        disk = self._runtime.disk
        return 100 - disk.available_bytes() * 100 // disk.capacity_bytes if disk.capacity_bytes else 0

    def collect(self) -> None:
        """Checks the disk once, and removes images if it is too full."""
        used = self.used_percent()
        if used < self._node.image_gc_high_percent:
            self._failed = False
            return
        disk = self._runtime.disk
        wanted = disk.capacity_bytes * (100 - self._node.image_gc_low_percent) // 100 - disk.available_bytes()
        freed = self.free(wanted)
        if freed >= wanted:
            self._failed = False
            return
        message = (
            f"Insufficient free disk space on the node's image filesystem ({used}% of {size(disk.capacity_bytes)} "
            f"used). Failed to free sufficient space by deleting unused images (freed {freed} bytes). Investigate disk "
            "usage, as it could be used by active images, logs, volumes, or other data."
        )
        self._warn("FreeDiskSpaceFailed", message)
        if self._failed:
            self._warn("ImageGCFailed", message)
        self._failed = True

    def free(self, wanted: int) -> int:
        """Removes unused images until so many bytes are free; returns how many became so."""
        now_ns = self._sim.clock.now_ns()
        kept = dict.fromkeys(self._images_in_use())
        arrivals = self._runtime.image_arrivals()
        unused = [name for name in arrivals if name not in kept and now_ns - arrivals[name] >= AGE_MIN_NS]
        freed = 0
        used = self._runtime.image_uses()
        for name in sorted(unused, key=lambda each: (used.get(each, 0), arrivals[each])):
            if freed >= wanted:
                break
            before = self._runtime.image_fs_info()
            self._runtime.remove_image(name)
            freed += self._runtime.disk.unpacked(before - self._runtime.image_fs_info())
        return freed

    def _images_in_use(self) -> list[str]:
        """The full names of the images of all containers, dead ones too, and of the sandboxes."""
        found = [self._runtime.pause_image]
        for uid in self._runtime.pods():
            containers = self._runtime.pod_status(uid).containers
            found += [self._runtime.full_name(each.spec.image) for each in containers if each.spec is not None]
        return found


def size(amount: int) -> str:
    """Bytes as this collector prints them: 58.4 GiB."""
    units = ("B", "KiB", "MiB", "GiB", "TiB")
    power = min(max(amount.bit_length() - 1, 0) // 10, len(units) - 1)
    return f"{amount / (1 << 10 * power):.1f} {units[power]}" if power else f"{amount} B"


class PullSecrets:
    """Finds the credentials of one kubelet's Pods."""

    def __init__(self, client: Client, events: PodEvents) -> None:
        self._client = client
        self._events = events

    async def of(self, pod: PodState, image: str) -> list[Credentials]:
        """What a Pod has for an image, the most exact first."""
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
                pod, "", "FailedToRetrieveImagePullSecret",
                f"Unable to retrieve some image pull secrets ({', '.join(missing)}); attempting to pull the image may "
                "not succeed.",
            )  # fmt: skip
        return matching(auths, image)


def docker_config(data: dict[str, str]) -> dict[str, Credentials]:
    """The credentials in a secret's data by registry; what cannot be read is none."""
    found: dict[str, Credentials] = {}
    for key in (".dockerconfigjson", ".dockercfg"):
        try:
            config: Any = orjson.loads(base64.b64decode(data.get(key, ""), validate=True) or b"{}")
        except (binascii.Error, orjson.JSONDecodeError):
            continue
        auths = config.get("auths") if key == ".dockerconfigjson" and isinstance(config, dict) else config
        for registry, entry in (auths if isinstance(auths, dict) else {}).items():
            if isinstance(entry, dict) and (credentials := _credentials(entry)) is not None:
                found[registry] = credentials
    return found


def _credentials(entry: dict[str, Any]) -> Credentials | None:
    """`auth` is "user:password" in base64; `username` and `password` may stand beside it."""
    if entry.get("username"):
        return Credentials(str(entry["username"]), str(entry.get("password", "")))
    try:
        user, colon, password = base64.b64decode(str(entry.get("auth", "")), validate=True).decode().partition(":")
    except (binascii.Error, UnicodeDecodeError):
        return None
    return Credentials(user, password) if colon else None


def matching(auths: Mapping[str, Credentials], image: str) -> list[Credentials]:
    """The credentials of a docker config that are for an image, the most exact first."""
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
    """`*.example.com` stands for one label."""
    wanted = pattern.split(".")
    given = host.split(".")
    return len(wanted) == len(given) and all(one in ("*", other) for one, other in zip(wanted, given, strict=True))
