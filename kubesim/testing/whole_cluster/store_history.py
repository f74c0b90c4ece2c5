"""Reads every write from etcd's history. Unlike a watch, this misses nothing during a fault, and sends no request."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from kubesim.api import json_codec
from kubesim.cluster import SimCluster
from kubesim.etcd import KeyValue, prefix_end
from kubesim.etcd.balancer import Balancer
from kubesim.testing.whole_cluster.fault_log import FaultLog
from kubesim.testing.whole_cluster.state import ApiObject, State

REGISTRY = b"/registry/"
IGNORED = (b"/registry/leases/", b"/registry/events/")
BATCH_SECONDS = 1  # A component sends the writes of one sync within this time, even if it is rate-limited.


@dataclass(frozen=True)
class Write:
    """One write, and what its writer can have known."""

    old: ApiObject | None  # None for a creation.
    new: ApiObject  # For a removal, the last revision.
    is_removal: bool
    by: str  # Empty if the API server did not get etcd's response.
    request: str  # Such as `patch pods/status`.
    after: State
    known_seconds: float  # The time up to which the writer's cache was certainly current.
    views: Sequence[State]  # The states that the writer's cache can have shown. The last is that before the write.
    is_reliable: bool  # Whether the control plane was free of faults that lose or delay requests.
    history: StoreHistory

    def creates(self, kind: str) -> bool:
        """Whether it creates an object of this kind."""
        return self.new.kind == kind and self.old is None

    def deletes(self, kind: str) -> bool:
        """Whether it begins the deletion of an object of this kind."""
        was_alive = self.old is not None and not self.old.is_terminating
        return self.new.kind == kind and was_alive and (self.is_removal or self.new.is_terminating)

    def versions(self, obj: ApiObject) -> list[ApiObject]:
        """The revisions of an object that the writer can have seen."""
        found = dict.fromkeys(view.version_of(obj) for view in self.views)
        return [each for each in found if each]

    def owners(self) -> list[ApiObject]:
        """The revisions of the object's controller that the writer can have seen."""
        found = dict.fromkeys(view.resolve(self.new.controller) for view in self.views)
        return [each for each in found if each]


class StoreHistory:
    """The states of a cluster's store so far."""

    def __init__(self, cluster: SimCluster, faults: FaultLog) -> None:
        self.cluster = cluster
        self.faults = faults
        self.revision = 0
        self.namespaces = {"", "default"}  # Those whose writes are yielded. "" stands for cluster-scoped objects.
        self.deleted_by: dict[str, str] = {}  # By UID.
        self.evicted: set[str] = set()  # UIDs.
        self.released: set[str] = set()  # The values of the labels `app` that Pods have lost.
        self._states = [State({}, 0)]
        self._read_seconds = 0.0
        self._latest: dict[bytes, ApiObject] = {}
        self._values: dict[tuple[bytes, int], bytes] = {}  # By key and revision.

    @property
    def state(self) -> State:
        """The latest state that has been read."""
        return self._states[-1]

    def since(self, seconds: float) -> list[State]:
        """The state just before a time, and all later ones."""
        first = bisect_left(self._states, seconds, key=attrgetter("seconds"))
        return self._states[max(first - 1, 0) :]

    def new_writes(self) -> Iterator[Write]:
        """Yields the writes since the last call."""
        for kv in self.cluster.etcd.store.history(REGISTRY, prefix_end(REGISTRY), self.revision + 1):
            self.revision = kv.mod_revision
            self._values[kv.key, kv.mod_revision] = kv.value
            if not kv.key.startswith(IGNORED) and (write := self._read(kv)):
                yield write
        self._read_seconds = self.cluster.sim.clock.now()

    def divergent_members(self) -> Iterator[str]:
        """Describes the etcd members that hold a value which is not in this history."""
        etcd = self.cluster.etcd
        members = etcd.cluster.replicas if isinstance(etcd, Balancer) else {}
        for name, member in members.items():
            for kv in member.store.current_kvs():
                if kv.key.startswith(REGISTRY) and self._values.get((kv.key, kv.mod_revision)) != kv.value:
                    yield f"{name} has another value of {kv.key.decode()} at revision {kv.mod_revision}"
                    break

    def _read(self, kv: KeyValue) -> Write | None:
        old = self._latest.pop(kv.key, None)
        stored = None
        if kv.version:
            stored = self._latest[kv.key] = ApiObject(json_codec.loads(kv.value))
        new = stored or old
        assert new is not None, "etcd deletes only keys that exist"

        origin = self.cluster.sim.trace.origins.get(kv.mod_revision)
        seconds = max(self.state.seconds, origin.time_ns / 1e9 if origin else self._read_seconds)
        after = self.state.changed(new.scoped_kind, new.name, stored, seconds)
        if new.namespace not in self.namespaces:
            self._states.append(after)
            return None

        decided = origin.decision.time_ns / 1e9 if origin and origin.decision else seconds
        known_seconds = self.faults.caches_current_at(decided) - BATCH_SECONDS
        write = Write(
            old=old,
            new=new,
            is_removal=stored is None,
            by=origin.by if origin else "",
            request=origin.request if origin else "",
            after=after,
            known_seconds=known_seconds,
            views=self.since(known_seconds),
            is_reliable=self.faults.is_reliable(seconds),
            history=self,
        )
        self._states.append(write.after)
        if old is not None and "app" in old.labels and "app" not in new.labels:
            self.released.add(old.labels["app"])
        if write.deletes(new.kind):
            self.deleted_by[new.uid] = write.by
            if write.request.endswith("/eviction"):
                self.evicted.add(new.uid)
        return write
