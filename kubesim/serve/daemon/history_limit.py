"""Limits the memory that the history of a long-running cluster uses.

A real kube-apiserver compacts etcd every five minutes, dropping revisions that are older than five minutes. Here users
can inspect the history, so it is only compacted when it exceeds its memory limit. A watch on a compacted revision gets
410 Gone and relists. The limit covers etcd's revisions, the trace with its decisions, and the decoded objects in the
watch caches. It is checked both periodically and by the amount written, so it holds at any speed and while paused.

Idle nodes mostly write heartbeats, in which only the timestamp matters. After five minutes only that is kept, which
leaves room for more of the other history.

Upstream: k8s.io/apiserver/pkg/storage/etcd3/compact.go.
"""

import asyncio
import gc
import itertools
import re
from bisect import bisect_left
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple
from weakref import WeakSet

from kubesim.api.resources import RESOURCES
from kubesim.apiserver.storage import etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.etcd import EtcdError, Member
from kubesim.etcd.balancer import Balancer
from kubesim.etcd.messages import Event, KeyValue, RangeRequest
from kubesim.etcd.store import MvccStore
from kubesim.history.recording import ATTEMPT
from kubesim.history.stored_past import NODE_LEASES
from kubesim.sim import NANOSECONDS_PER_SECOND

if TYPE_CHECKING:  # Most clusters need no Raft.
    from kubesim.etcd.replica import Replica

LOOK_NS = 60 * NANOSECONDS_PER_SECOND
LOOKS_BETWEEN_COLLECTIONS = 24 * 60
COLLECTED_PODS_MAX = 1000  # With more Pods, a garbage collection would delay requests.
DECODED_STEPS_MAX = 60
FULL_SECONDS = 300  # The full history is kept for this long, as in a real etcd.
LEASES = b"/registry/leases/"
REVISION_BYTES = 800  # The overhead of a revision: its key, its log and index entries, and its origin.
THINNED_BYTES = 16  # What remains of a discarded heartbeat: its empty slot in the log.
RECORD_BYTES = 1500
DECISION_BYTES = 700
# Shares of the limit. A decoded object is about five times as large as its JSON, and the allocator adds overhead.
STORED_SHARE = 0.6
AFTER_COMPACTION_SHARE = 0.55
DECODED_SHARE = 0.03
STEP_SHARE = 0.01
# User actions: rare, and needed to save a scenario.
LASTING = ("fault", "registry_changed", "image_loaded", "etcd_restored")
KEY_PREFIXES: Mapping[str, str] = {row.kind: etcd_prefix(row) for row in reversed(RESOURCES)}
ALL_KEYS = b"\x00"
SIZE = re.compile(r"(\d+(?:\.\d+)?)\s*([kKMG]i?)?B?")
UNITS = {"": 1, "k": 10**3, "K": 10**3, "M": 10**6, "G": 10**9, "ki": 2**10, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30}


class Step(NamedTuple):
    """The history between two checks: its last revision and its size in memory."""

    revision: int
    size_bytes: int
    time_ns: int


class History:
    """Tracks the memory that a cluster's history uses, with one entry per check."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._trace = cluster.sim.trace
        self._steps: deque[Step] = deque()  # Oldest first.
        self._seen = 0  # The last revision that was counted.
        self._records = 0  # The number of trace records that were counted.
        self._decisions = 0  # The number of decisions that were counted.
        self._thinned = 0  # The revision up to which heartbeats are thinned.
        self.size_bytes = 0

    def look(self) -> None:
        """Accounts for the history that was added since the last check."""
        self._cluster.observer.flush()  # It buffers changes until the loop is idle, which may never happen.
        store = self._cluster.etcd.store
        records = len(self._trace.records)
        decisions = self._trace.decisions.count
        if (store.revision, records, decisions) == (self._seen, self._records, self._decisions):
            return
        for record in self._trace.records[self._records :]:
            if record.event == "etcd_restored":  # Later revisions are used again.
                self._seen = min(self._seen, record.fields["revision"])
                self._steps = deque(step._replace(revision=min(step.revision, self._seen)) for step in self._steps)
        first = max(self._seen, store.compacted_revision) + 1  # A client of etcd may compact, too.
        size = sum(map(size_of, store.history(ALL_KEYS, ALL_KEYS, first))) + RECORD_BYTES * (records - self._records)
        size += DECISION_BYTES * (decisions - self._decisions)
        self._decisions = decisions
        self._seen = store.revision
        self._records = records
        self._steps.append(Step(self._seen, size, self._cluster.sim.clock.now_ns()))
        self.size_bytes += size

    def thin(self) -> None:
        """Keeps only the timestamps of heartbeats that a real etcd would already have compacted."""
        before_ns = self._cluster.sim.clock.now_ns() - FULL_SECONDS * NANOSECONDS_PER_SECOND
        trace = self._trace
        whole = sum(1 for _ in itertools.takewhile(lambda step: step.revision > self._thinned, reversed(self._steps)))
        for place in range(-whole, 0):
            step = self._steps[place]
            if step.time_ns > before_ns:
                break
            forgotten = self._cluster.etcd.store.thin(LEASES, self._thinned + 1, step.revision)
            for kv in sorted(forgotten, key=lambda kv: kv.mod_revision):
                self._cluster.observer.seen.pop(kv.mod_revision, None)
                origin = trace.origins.pop(kv.mod_revision, None)
                if origin is not None and kv.key.startswith(NODE_LEASES):
                    runs = trace.heartbeats.setdefault(kv.key.removeprefix(NODE_LEASES).decode(), [])
                    record_heartbeat(runs, origin.time_ns, self._cluster.extra_config.kubelet.overdue_seconds)
            size = sum(size_of(kv) - THINNED_BYTES for kv in forgotten)
            self._steps[place] = step._replace(size_bytes=step.size_bytes - size)
            self.size_bytes -= size
            self._thinned = step.revision

    def shorten_windows(self, size_bytes: float) -> None:
        """Limits the decoded changes in the watch caches to the newest `size_bytes`, and to one hour at most."""
        for count, step in enumerate(reversed(self._steps)):
            size_bytes -= step.size_bytes
            if size_bytes < 0 or count == DECODED_STEPS_MAX:
                for server in self._cluster.apiservers:
                    for registry in server.registries.values():
                        registry.cache.shorten_window(step.revision)
                return

    async def forget_down_to(self, size_bytes: float) -> None:
        """Compacts the oldest steps until `size_bytes` remain.

        The newest step is kept for lists that are in progress.
        """
        last = None
        while len(self._steps) > 1 and self.size_bytes > size_bytes:
            last = self._steps.popleft()
            self.size_bytes -= last.size_bytes
        if last is None:
            return
        with suppress(EtcdError):  # No quorum or no space; the next compaction also covers these steps.
            if last.revision > self._cluster.etcd.store.compacted_revision:
                await self._cluster.etcd.compact(last.revision)
            self._forget_trace(last)
            for replica in replicas_of(self._cluster):  # Raft's log holds the same values.
                from kubesim.etcd.replica import ENTRIES_KEPT

                replica.snapshot(min(ENTRIES_KEPT, max(0, self._seen - last.revision)))

    def _forget_trace(self, last: Step) -> None:
        trace = self._trace
        observer = self._cluster.observer
        trace.forget_origins_below(last.revision)
        trace.decisions.forget_before(last.time_ns, self._exists)
        for counts in (observer.seen, observer.deleted):
            for revision in [each for each in counts if each < last.revision]:
                del counts[revision]
        for runs in trace.heartbeats.values():
            runs[:-1] = [run for run in runs[:-1] if run[1] >= last.time_ns]
        end = bisect_left(trace.records, last.time_ns, key=lambda record: record.time_ns)
        old = trace.records[:end]
        pods = observer.latest.get("Pod", {})
        # `explain-schedule` needs the last attempt of every Pod that still exists.
        attempts = {each.fields["pod"]: each for each in old if each.event == ATTEMPT and each.fields["pod"] in pods}
        kept = [each for each in old if each.event in LASTING or attempts.get(each.fields.get("pod")) is each]
        trace.records = kept + trace.records[end:]  # A new list: another thread may be reading the old one.
        self._records -= end - len(kept)

    def _exists(self, subject: str) -> bool:
        """Whether the subject of a decision still exists. One that is no API object, such as an etcd member, does."""
        kind, _, key = subject.partition(" ")
        if kind in self._cluster.observer.latest:
            return key in self._cluster.observer.latest[kind]
        if kind not in KEY_PREFIXES:
            return True
        return bool(self._cluster.etcd.store.range(RangeRequest(f"{KEY_PREFIXES[kind]}{key}".encode())).kvs)


def replicas_of(cluster: SimCluster) -> list[Replica]:
    """The running members of a multi-member etcd."""
    return list(cluster.etcd.cluster.replicas.values()) if isinstance(cluster.etcd, Balancer) else []


def size_of(kv: KeyValue) -> int:
    """The memory that a revision takes."""
    return len(kv.value) + REVISION_BYTES


def record_heartbeat(runs: list[tuple[int, int]], time_ns: int, gap_seconds: float) -> None:
    """Extends the last series of heartbeats, or starts a new one after a gap."""
    if runs and time_ns - runs[-1][1] <= gap_seconds * 1e9:
        runs[-1] = runs[-1][0], time_ns
    else:
        runs.append((time_ns, time_ns))


async def enforce_history_limit(cluster: SimCluster, bytes_max: int) -> None:
    """Checks the limit every virtual minute and after large writes, until cancelled."""
    history = History(cluster)
    is_due = asyncio.Event()
    etcd = cluster.etcd
    loop = cluster.sim.loop
    written = 0
    observed: WeakSet[MvccStore] = WeakSet()  # Only used for membership tests.

    def count(_: int, events: list[Event]) -> None:
        nonlocal written
        written += size_of(events[0].kv) * len(events)
        if written > STEP_SHARE * bytes_max:
            is_due.set()

    for look in itertools.count(1):
        if look % LOOKS_BETWEEN_COLLECTIONS == 0 and len(cluster.observer.latest.get("Pod", ())) < COLLECTED_PODS_MAX:
            # A stopped kubelet leaves reference cycles, and old objects are rarely collected automatically.
            gc.collect()
        # In a multi-member etcd, any member may crash and restart with a new store.
        for store in (etcd.store, *(replica.machine.store for replica in replicas_of(cluster))):
            if store not in observed:
                observed.add(store)
                store.observe(count)
        timer = loop.call_periodic(loop.now_ns + LOOK_NS, LOOK_NS, is_due.set)
        try:
            await is_due.wait()
        finally:
            timer.cancel()
        written = 0
        is_due.clear()
        history.look()
        if isinstance(etcd, Member):  # Multiple members each have a history, and these must stay identical.
            history.thin()
        history.shorten_windows(DECODED_SHARE * bytes_max)
        if history.size_bytes > STORED_SHARE * bytes_max:
            await history.forget_down_to(AFTER_COMPACTION_SHARE * bytes_max)


def parse_size(text: str) -> int:
    """Parses `256MB`, `1Gi` or `1000000` into bytes. Raises ValueError for anything else."""
    match = SIZE.fullmatch(text.strip())
    if match is None:
        raise ValueError(text)
    return int(float(match[1]) * UNITS[match[2] or ""])
