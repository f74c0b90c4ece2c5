"""Reads the writes of Secrets, Roles, custom objects and other unrecorded kinds from etcd's store.

More watches would change the cluster's timing whenever a page is open.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.apiserver.storage import at_revision, decode, etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.etcd.messages import KeyValue
from kubesim.history.appendix import WATCHED
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write
from kubesim.history.recording.writer import recorded_object
from kubesim.history.stored_past import REGISTRY, resource_of_key
from kubesim.sim import Origin


class UnwatchedWrites:
    """Follows the store after `revision`. As in a recording, a Secret has no values."""

    def __init__(self, cluster: SimCluster, revision: int) -> None:
        self._cluster = cluster
        self._revision = revision
        self._latest: dict[bytes, Change] = {}  # By the etcd key of each existing object.

    def remember(self, write: Write) -> Write:
        """Notes the object's new state, and returns the write as a page may see it."""
        change = write.change
        key = (etcd_prefix(change.resource) + change.new.key).encode()
        previous = self._latest.pop(key, None)
        old = previous.new if previous else None
        change = replace(change, old=old, new=Stored(change.revision, recorded_object(change)))
        if change.verb != DELETED:
            self._latest[key] = change
        return replace(write, change=change)

    def read_until(self, revision: int) -> Iterator[Write]:
        """Yields the new writes up to a revision."""
        if revision <= self._revision:
            return
        store = self._cluster.etcd.store
        if store.compacted_revision > self._revision:
            yield from self.list_again()
        for kv in store.history(REGISTRY, REGISTRY + b"\xff", self._revision + 1):
            if kv.mod_revision > revision:
                break
            self._revision = kv.mod_revision
            if not kv.key.startswith(WATCHED):
                yield from self._write_of(kv, self._cluster.sim.trace.origins.get(kv.mod_revision))

    def list_again(self) -> Iterator[Write]:
        """Yields the differences from the store, after a restore or a compaction has removed revisions."""
        store = self._cluster.etcd.store
        self._revision = store.revision
        present = {kv.key: kv for kv in store.current_kvs() if not kv.key.startswith(WATCHED)}
        known = {key: change.revision for key, change in self._latest.items()}
        for key, revision in known.items():
            if key not in present:
                yield self._deletion(key, revision, self._unknown_origin())
        for key, kv in present.items():
            if known.get(key) != kv.mod_revision:
                yield from self._write_of(kv, None)

    def _write_of(self, kv: KeyValue, origin: Origin | None) -> Iterator[Write]:
        origin = origin or self._unknown_origin()
        is_known = kv.key in self._latest
        if not kv.version:
            if is_known:
                yield self._deletion(kv.key, kv.mod_revision, origin)
            return
        try:
            new = decode(kv)
            resource = resource_of_key(kv.key.decode(), new.object)
        except ValueError, KeyError, TypeError:
            return  # The API server stores a few values that are not objects, and etcdctl can store anything.
        if resource is not None:
            change = Change(origin.time_ns, MODIFIED if is_known else ADDED, resource, None, new, False)
            yield self.remember(Write(origin.time_ns, change, origin))

    def _deletion(self, key: bytes, revision: int, origin: Origin) -> Write:
        last = self._latest.pop(key)
        change = Change(origin.time_ns, DELETED, last.resource, last.new, at_revision(last.new, revision), False)
        return Write(origin.time_ns, change, origin)

    def _unknown_origin(self) -> Origin:
        return Origin(self._cluster.sim.clock.now_ns(), "", ())
