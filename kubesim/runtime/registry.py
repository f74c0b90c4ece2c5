"""Simulated image registries: their images, credentials, outages and rate limits.

Every image exists unless it was deleted or, with strict images, `well_known_tags.py` rules it out. A tag can be
published with a behaviour. A registry can be private, down, slow or rate-limited. Docker Hub limits pulls by client
address, which all nodes share, so the count is per cluster. Resolving a tag (HEAD) is not counted. Fetching a
manifest is, and only a node that lacks the image fetches it.

A failed pull raises `Refusal`, which each runtime turns into its own error message.
Upstream: the OCI distribution specification; hub.docker.com's pull rate limit.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from hashlib import sha256
from typing import Any, NamedTuple

from kubesim.api.image_names import DEFAULT_REGISTRY, covers, normalised, repository_of, split_image
from kubesim.containers.behaviour import Behaviour
from kubesim.runtime.cri import Credentials
from kubesim.runtime.layers import Layer, Manifest, library_manifest, published_layers
from kubesim.runtime.well_known_tags import absence_of, is_known_repository, is_local_image, realistic_absence
from kubesim.sim import NANOSECONDS_PER_SECOND

BYTES_PER_SECOND = 80_000_000
LOOKUP_SECONDS = 0.15
TIMEOUT_SECONDS = 30.0  # How long a runtime waits for an unresponsive registry.
LIMIT_WINDOW_SECONDS = 6 * 3600.0  # Docker Hub's rate limit window.
REQUESTED_MAX = 16
DOWN_KINDS = ("refused", "timeout", "no-such-host", "unavailable")


class Refusal(Exception):  # noqa: N818 - the runtime turns it into an error
    """A registry's rejection of a pull.

    `kind` is no-tag, no-repository, denied (credentials required), unauthorized (wrong credentials), limit, refused,
    timeout, no-such-host or unavailable.
    """

    def __init__(self, kind: str) -> None:
        super().__init__(kind)
        self.kind = kind


class Limit(NamedTuple):
    """A rate limit: the number of pulls allowed per window."""

    pulls: int
    window_seconds: float


OnChange = Callable[[dict[str, Any]], None]


class Registries:
    """All registries that a cluster can reach. `missing`: registries, repositories or tags that do not exist."""

    def __init__(self, missing: Sequence[str] = ()) -> None:
        self._listeners: list[OnChange] = []
        self.on_request: Callable[[], None] = lambda: None  # Called when a pull begins, and when it is counted.
        self._requested: dict[str, None] = {}  # The images that were pulled last.
        self.is_strict = False  # Whether well-known repositories have only plausible tags.
        self.is_lifelike = False  # Whether other names are checked too, and nodes have local images preloaded.
        self.refused: dict[str, None] = {}  # The requested images that these checks rejected.
        self._unchecked: dict[str, bool] = {}  # Pulled without these checks -> whether ever with the policy Always.
        self._missing: dict[str, None] = dict.fromkeys(missing)
        self.local_images: set[str] = set()  # The full names of the images that the user has loaded, but not pushed.
        self._published: dict[str, Manifest] = {}  # By full name with its tag.
        self._digests: dict[str, Manifest] = {}
        self._private: dict[str, Credentials] = {}  # By registry, repository or repository prefix.
        self._down: dict[str, str] = {}
        self._speed: dict[str, float] = {}
        self._limits: dict[str, Limit] = {}
        self._pulls: dict[tuple[str, str], list[int]] = {}  # (registry, user) -> when, in virtual nanoseconds.

    def use_strict_images(self) -> None:
        """Selects the image rules of `kubesim start`."""
        self.is_strict = True
        self.is_lifelike = True

    @property
    def assumed_images(self) -> list[str]:
        """The images that kubelets have pulled, but that strict images would have refused, in order of first pull."""
        return [
            image
            for image, is_always_pulled in self._unchecked.copy().items()  # A served cluster has its own thread.
            # With strict images, the nodes have a local image, so only the policy Always would pull it.
            if realistic_absence(image) is not None and (is_always_pulled or not is_local_image(image))
        ]

    def copy_from(self, other: Registries) -> None:
        """Copies the images, credentials and outages of `other`, but not its listeners or pull counts."""
        self.is_strict = other.is_strict
        self.is_lifelike = other.is_lifelike
        self._missing = dict(other._missing)
        self.local_images = set(other.local_images)
        self._published = dict(other._published)
        self._digests = dict(other._digests)
        self._private = dict(other._private)
        self._down = dict(other._down)
        self._speed = dict(other._speed)
        self._limits = dict(other._limits)

    def subscribe(self, listener: OnChange) -> None:
        """Registers `listener` to be called for every change that a user or a scenario makes."""
        self._listeners.append(listener)

    def announce(self, change: dict[str, Any]) -> None:
        """Notifies the listeners of a change, described by its scenario fields."""
        for listener in self._listeners:
            listener(change)

    def changes(self) -> list[tuple[str, str, str]]:
        """All differences from working public registries, as (name, state, details). Passwords are omitted."""
        limits = self._limits.items()
        return sorted(
            [(name, "published", manifest.digest) for name, manifest in self._published.items()]
            + [(name, "deleted", "") for name in self._missing]
            + [(name, "private", f"for {user.username}") for name, user in self._private.items()]
            + [(name, "down", how) for name, how in self._down.items()]
            + [(name, "slow", f"{speed:.0f} bytes per second") for name, speed in self._speed.items()]
            + [(name, "limited", f"{limit.pulls} pulls in {limit.window_seconds:g}s") for name, limit in limits]
        )

    def summary(self) -> dict[str, Any]:
        """Whether the requested images exist and are private, the outages, and each limit with its anonymous pulls."""
        images = {
            normalised(image): {
                "exists": self.has(image),
                "is_private": self._needed(repository_of(image)) is not None,
            }
            for image in self._requested
        }
        limits = {name: (limit, tuple(self._pulls.get((name, ""), ()))) for name, limit in self._limits.items()}
        return {"images": images, "down": list(self._down), "limits": limits}

    # -- changes ------------------------------------------------------------------------------------------

    def publish(self, image: str, behaviour: Behaviour | None = None, size_bytes: int = 0) -> Manifest:
        """Publishes an image, like `docker build` and `docker push`. An existing tag gets a new digest."""
        name = normalised(image)
        self._missing.pop(image, None)
        before = self._published.get(name)
        version = before.version + 1 if before is not None else 1
        digest = f"sha256:{sha256(f'{name}#{version}'.encode()).hexdigest()}"
        manifest = Manifest(name, digest, published_layers(image, version, size_bytes), behaviour, version)
        self._published[name] = self._digests[f"{repository_of(image)}@{digest}"] = manifest
        return manifest

    def delete(self, image: str) -> None:
        """Deletes a tag, a repository or all images of a registry. Nodes keep their copies."""
        for manifests in (self._published, self._digests):
            for name in [name for name in manifests if _absence_after_deleting(image, name)]:
                del manifests[name]
        self._missing[image] = None

    def mark_local(self, image: str) -> None:
        """Stops assuming that an image was pushed, because the user has built or loaded it."""
        if self.is_assumed(image):
            self.local_images.add(normalised(image))

    def down(self, registry: str, how: str = "refused") -> None:
        """Makes a registry unreachable: connections are refused or time out, DNS fails, or it returns 503."""
        assert how in DOWN_KINDS, "the schema knows the kinds"
        self._down[registry] = how

    def up(self, registry: str) -> None:
        """Restores a registry to full speed without a rate limit."""
        for facts in (self._down, self._speed, self._limits):
            facts.pop(registry, None)

    def slow(self, registry: str, bytes_per_second: float) -> None:
        """Limits a registry's bandwidth."""
        self._speed[registry] = bytes_per_second

    def limit(self, registry: str, pulls: int, window_seconds: float = LIMIT_WINDOW_SECONDS) -> None:
        """Limits anonymous pulls per window, including earlier pulls."""
        self._limits[registry] = Limit(pulls, window_seconds)

    def private(self, name: str, username: str, password: str) -> None:
        """Restricts a registry, or some of its repositories (`registry.example.com/team`), to this user."""
        self._private[name] = Credentials(username, password)

    # -- requests from nodes ------------------------------------------------------------------------------

    def note_request(self, image: str) -> None:
        """Adds an image that a kubelet is about to pull to the `summary`."""
        self._requested[image] = None
        if len(self._requested) > REQUESTED_MAX:
            del self._requested[next(iter(self._requested))]
        self.on_request()

    def note_pull(self, image: str, policy: str) -> None:
        """Remembers for `assumed_images` that a kubelet has pulled an image with this `imagePullPolicy`."""
        if not (self.is_lifelike or self._is_published(image)):
            self._unchecked[image] = self._unchecked.get(image, False) or policy == "Always"

    def trouble(self, image: str) -> str:
        """The kind of outage of the image's registry; "" if it can be reached."""
        return self._down.get(split_image(image)[0], "")

    def look_up(self, image: str, credentials: Sequence[Credentials] = ()) -> Manifest:
        """Resolves an image name to its manifest with these credentials; raises `Refusal` on failure."""
        registry, repository, tag = split_image(image)
        if kind := self.trouble(image):
            raise Refusal(kind)
        wanted = self._needed(f"{registry}/{repository}")
        if wanted is not None and wanted not in credentials:
            raise Refusal("unauthorized" if credentials else "denied")
        name = normalised(image)
        published = self._digests.get(name) if tag.startswith("@") else self._published.get(name)
        if published is not None:
            return published
        if (absence := self._absence(image)) is not None:
            if self._deleted(image) is None:
                self.refused[image] = None
            raise Refusal(absence)
        return library_manifest(image)

    def has(self, image: str) -> bool:
        """Whether an image exists in its registry, even if that is private or down."""
        return self._is_published(image) or self._absence(image) is None

    def published_behaviour(self, image: str) -> Behaviour | None:
        """The behaviour that was published with an image, if any."""
        name = normalised(image)
        manifest = self._published.get(name) or self._digests.get(name)
        return None if manifest is None else manifest.behaviour

    def is_assumed(self, image: str) -> bool:
        """Whether image names are checked, but this image is neither published nor well-known."""
        return self.is_lifelike and not self._is_published(image) and not is_known_repository(image)

    def was_loaded(self, image: str) -> bool:
        """Whether a local image was loaded onto every node instead of being published."""
        is_kept = normalised(image) not in self._published and self._deleted(image) is None
        return self.is_lifelike and is_local_image(image) and is_kept

    def count(self, image: str, credentials: Sequence[Credentials], now_ns: int) -> None:
        """Counts one pull; raises `Refusal` if it exceeds the rate limit."""
        registry = split_image(image)[0]
        limit = self._limits.get(registry)
        user = credentials[0].username if credentials else ""
        times = self._pulls.setdefault((registry, user), [])
        if limit is not None and not user:
            since_ns = now_ns - round(limit.window_seconds * NANOSECONDS_PER_SECOND)
            times[:] = [each for each in times if each > since_ns]
            if len(times) >= limit.pulls:
                raise Refusal("limit")
        times.append(now_ns)
        del times[:-1000]
        self.on_request()

    def seconds_for(self, image: str, layers: Sequence[Layer]) -> float:
        """The time it takes to download these layers."""
        speed = self._speed.get(split_image(image)[0], BYTES_PER_SECOND)
        return sum(layer.size_bytes for layer in layers) / speed

    def _is_published(self, image: str) -> bool:
        name = normalised(image)
        return name in self._published or name in self._digests

    def _needed(self, repository: str) -> Credentials | None:
        """The credentials that a repository requires, by longest prefix match; None if it is public."""
        covering = [name for name in self._private if covers(name, repository)]
        return self._private[max(covering, key=len)] if covering else None

    def _absence(self, image: str) -> str | None:
        """The reason why an image does not exist; None if it exists."""
        if (deleted := self._deleted(image)) is not None:
            return deleted
        absence = None
        if normalised(image) in self.local_images:
            absence = "no-repository"
        elif self.is_lifelike:
            absence = realistic_absence(image)
        elif self.is_strict:
            absence = absence_of(image)
        return absence

    def _deleted(self, image: str) -> str | None:
        """Returns "no-tag" or "no-repository" if the tag or its repository was deleted, else None."""
        for name in self._missing:
            if absence := _absence_after_deleting(name, image):
                return absence
        return None


def _absence_after_deleting(name: str, image: str) -> str | None:
    """Why `image` is missing once the registry, repository or tag `name` is deleted; None if it is not affected."""
    if name == split_image(image)[0]:
        return "no-repository"
    if ":" in name.rpartition("/")[2]:
        return "no-tag" if normalised(name) == normalised(image) else None
    return "no-repository" if repository_of(name) == repository_of(image) else None


def host_of(registry: str) -> str:
    """The host name that clients contact for a registry."""
    return "registry-1.docker.io" if registry == DEFAULT_REGISTRY else registry


def address_of(registry: str) -> str:
    """The registry's IP address, from a range reserved for documentation."""
    number = sha256(registry.encode()).digest()[0] % 250 + 2
    host, _, port = host_of(registry).partition(":")
    return f"{'127.0.0.1' if host == 'localhost' else f'203.0.113.{number}'}:{port or 443}"
