"""Read-your-writes consistency: delays a sync until the informer caches contain the controller's own writes.

Since Kubernetes 1.36, a ReplicaSet is not synced from a cache that is older than the controller's last write. The sync
fails and is retried with backoff. Expectations alone are not enough: they only count Pods, and the owner's status can
be stale too.
Upstream: pkg/controller/util/consistency.
"""

from kubesim.api.stored import Stored
from kubesim.client.informer import Informer
from kubesim.controllers.controller import StaleCacheError


class ConsistencyStore:
    """The latest revision written to each resource, by the owner's key."""

    def __init__(self) -> None:
        # Each revision follows the informer's `rewinds`, so that no sync waits for a write that an etcd restore undid.
        self._written: dict[str, dict[Informer, tuple[int, int]]] = {}

    def wrote_at(self, key: str, informer: Informer, revision: int) -> None:
        """Records a write, made on behalf of the owner `key`, to an object that `informer` caches."""
        written = self._written.setdefault(key, {})
        written[informer] = max((informer.rewinds, revision), written.get(informer, (0, 0)))

    def ensure_ready(self, key: str) -> None:
        """Raises StaleCacheError if a cache does not contain the recorded writes yet."""
        written = self._written.get(key)
        if not written:
            return
        for informer, (rewinds, revision) in written.items():
            if informer.rewinds == rewinds and informer.revision < revision:
                raise StaleCacheError(
                    f"read version: {informer.revision} is not as new as written version: {revision} "
                    f"for group resource {informer.resource.qualified}"
                )
        del self._written[key]

    def clear(self, key: str) -> None:
        """Drops the records of a deleted owner."""
        self._written.pop(key, None)


def newest_version(cached: Stored | None, written_object: Stored) -> Stored | None:
    """Returns the newer of a cached object and the result of its last write, or None if it has been deleted."""
    is_stale = cached is not None and cached.uid == written_object.uid and cached.revision < written_object.revision
    return written_object if is_stale else cached
