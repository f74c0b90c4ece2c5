"""Tracks which version of a ConfigMap, Secret or token is visible in a Pod's volume.

The kubelet syncs each Pod once a minute and when the Pod is updated. Changes reach the files only then. A file mounted
with `subPath` keeps the content that it had when its container was created. kubesim has no timer for the periodic sync:
on each read it works out what the last sync would have written, from the time of the object's last change.

Upstream: pkg/kubelet/util/manager and pkg/kubelet/token. Left out: the jitter of up to 30 s. A real kubelet also
keeps the old files if a key in `items` is removed, or if it restarts after the object was deleted.
"""

from collections.abc import Mapping

from kubesim.api.stored import Object
from kubesim.runtime.cri import SubPathData
from kubesim.sim import Clock

Values = Mapping[str, bytes]
SYNC_SECONDS = 60.0
TOKEN_REFRESH_FRACTION = 0.8  # A token is replaced after this part of its lifetime.
TOKEN_AGE_SECONDS_MAX = 24 * 3600
Key = tuple[str, str, str]  # Pod UID, kind and name.
WHOLE_VOLUME = ""  # In place of a container's name: what a mount without `subPath` shows.


class MountedFiles:
    """The ConfigMap and Secret data that the Pods of one node have mounted."""

    def __init__(self, clock: Clock, sub_path_data: SubPathData) -> None:
        self._clock = clock
        self._known: dict[Key, tuple[Values, float]] = {}  # The current data, and the time of its sync.
        self._kept = sub_path_data
        # By Pod UID, then by audience and lifetime: a token, and the time at which it is replaced.
        self._tokens: dict[str, dict[tuple[str, int], tuple[bytes, float]]] = {}

    def record_sync(self, key: Key, values: Values) -> None:
        """Records that an object's files were written now."""
        self._known[key] = (values, self._clock.now())

    def write(self, key: Key, files: Values) -> None:
        """Stores files by path on the node, where they outlive the kubelet. Certificates cannot be read again."""
        self._kept.setdefault((key[0], WHOLE_VOLUME), {})[key] = files

    def keep(self, pod_uid: str, container: str) -> None:
        """Freezes the data that a new container sees through `subPath` mounts."""
        synced = {key: found[0] for key, found in self._known.items() if key[0] == pod_uid}
        self._kept[pod_uid, container] = synced | self._kept.get((pod_uid, WHOLE_VOLUME), {})

    def current(self, key: Key, obj: Object | None, values: Values, sub_path_user: str = "") -> Values:
        """The data as of the last sync. `sub_path_user` is the container, if it mounts it with `subPath`."""
        if key in (kept := self._kept.get((key[0], sub_path_user), {})):
            return kept[key]
        found = self._known.get(key)
        if found is None:
            return values
        old, synced = found
        if sub_path_user:
            return self._kept.setdefault((key[0], sub_path_user), {}).setdefault(key, old)
        if obj is None:
            return old
        since_sync = (self._clock.now() - synced) % SYNC_SECONDS
        if self._clock.now() - synced < SYNC_SECONDS or changed_seconds_ago(self._clock, obj) < since_sync:
            return old
        self._known[key] = (values, self._clock.now() - since_sync)
        return values

    def remove(self, key: Key) -> None:
        """Handles the deletion of an optional object: the next sync removes its files."""
        if (found := self._known.get(key)) is not None and self._clock.now() - found[1] >= SYNC_SECONDS:
            self._known[key] = ({}, found[1])

    def token(self, pod_uid: str, audience: str, seconds: int) -> tuple[bytes, bool]:
        """The Pod's current token with this audience and lifetime, and whether a new one must be requested."""
        token, refresh_at = self._tokens.get(pod_uid, {}).get((audience, seconds), (b"", 0.0))
        return token, self._clock.now() >= refresh_at

    def record_token(self, pod_uid: str, audience: str, seconds: int, token: bytes) -> None:
        """Records a token that was just issued."""
        refresh_at = self._clock.now() + min(seconds * TOKEN_REFRESH_FRACTION, TOKEN_AGE_SECONDS_MAX)
        self._tokens.setdefault(pod_uid, {})[audience, seconds] = (token, refresh_at)

    def forget(self, pod_uid: str) -> None:
        """Drops the data of a deleted Pod."""
        self._tokens.pop(pod_uid, None)
        for key in [key for key in self._known if key[0] == pod_uid]:
            del self._known[key]
        for pod_and_container in [each for each in self._kept if each[0] == pod_uid]:
            del self._kept[pod_and_container]


def source_key(pod_uid: str, volume: str, index: int) -> Key:
    """The key of the files that the kubelet writes for one source of a projected volume."""
    return pod_uid, "projected", f"{volume}/{index}"


def changed_seconds_ago(clock: Clock, obj: Object) -> float:
    """Seconds since an object was last changed. Removing a key leaves no timestamp, so it does not count."""
    metadata = obj["metadata"]
    dates = [each["time"] for each in metadata.get("managedFields") or () if each.get("time")]
    return min((clock.since(date) for date in (*dates, metadata["creationTimestamp"])), default=0.0)
