"""The MVCC (multi-version concurrency control) store: every key at every revision.

A write never overwrites a value. Each transaction that changes something creates the next revision, and earlier
revisions stay readable until they are compacted. Reading the latest value of a key is one dict lookup, and a prefix is
one slice of the sorted keys.

The store is synchronous and pure: it has no clock and does no I/O. `kubesim.etcd.watch` observes its commits,
`kubesim.etcd.lease` expires its leases and `kubesim.etcd.member` connects it to the network.

Upstream: server/storage/mvcc/kvstore.go, kvstore_txn.go, server/etcdserver/txn.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from kubesim.etcd import compaction
from kubesim.etcd.errors import CompactedError, EmptyKeyError, FutureRevisionError, KeyNotFoundError, LeaseNotFoundError
from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    EventType,
    KeyValue,
    Operation,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
)
from kubesim.etcd.range_options import range_with_options
from kubesim.etcd.revision_log import EMPTY_STORE_REVISION, RevisionLog
from kubesim.etcd.tree_index import FROM_KEY, StoreView, TreeIndex
from kubesim.etcd.txn import Branch, check_put, check_txn, compare_and_swap_put, compare_to_path, in_range

Observer = Callable[[int, list[Event]], None]
Response = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse

_PUT = EventType.PUT
_DELETE = EventType.DELETE


class MvccStore:
    """Keys and values with their whole history."""

    def __init__(self) -> None:
        self.revision = EMPTY_STORE_REVISION
        self.compacted_revision = 0  # The oldest readable revision, or 0 before the first compaction.
        self.leases: dict[int, dict[bytes, None]] = {}  # The keys attached to each lease.
        self._index = TreeIndex()
        self._log = RevisionLog()
        self._observers: list[Observer] = []

    def observe(self, observer: Observer) -> None:
        """Calls `observer(revision, events)` at every commit, in order of registration."""
        self._observers.append(observer)

    # -- operations -------------------------------------------------------------------------------------

    def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys, at the latest or an earlier revision."""
        self._check_range(request)
        return self._range(request, self.revision)

    def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        check_put(request)
        self._check_lease(request)
        self._check_previous(request)
        changes: list[Event] = []
        response = self._put(request, changes)
        self._commit(changes)
        return response

    def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes the keys of a range in one revision."""
        if not request.key:
            raise EmptyKeyError
        changes: list[Event] = []
        response = self._delete_range(request, changes)
        self._commit(changes)
        return response

    def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction: all of its writes share one revision, and a rejected one writes nothing."""
        changes: list[Event] = []
        # Fast path: almost every transaction of an API server is a successful compare-and-swap of one key.
        if (put := compare_and_swap_put(request)) is not None and self._can_swap(request, put):
            done = self._put(put, changes)
            self._commit(changes)
            return TxnResponse(self.revision, True, (done,))
        check_txn(request)
        branch = compare_to_path(request, self._index)
        self._check_branch(branch)
        responses = self._execute_branch(branch, changes)
        self._commit(changes)
        return TxnResponse(self.revision, branch.succeeded, responses)

    def apply_events(self, events: Sequence[Event]) -> None:
        """Applies the next revision of another store to this replica of it. Leases are not tracked."""
        changes: list[Event] = []
        for event in events:
            key = event.kv.key
            previous = self._index.latest.get(event.kv.key)
            if event.type is _DELETE:
                self._delete(key, changes)
            else:
                kv = self._index.put(key, event.kv.value, event.kv.lease, self.revision + 1)
                changes.append(Event(_PUT, kv, previous))
        self._commit(changes)

    def compact(self, revision: int) -> None:
        """Discards all values that were overwritten at or before `revision`."""
        if revision == self.compacted_revision == 0:  # There was no compaction yet, and nothing is this old.
            return
        if revision <= self.compacted_revision:
            raise CompactedError
        if revision > self.revision:
            raise FutureRevisionError
        compaction.compact(self._index, self._log, revision)
        self.compacted_revision = revision

    def thin(self, prefix: bytes, first: int, revision: int) -> list[KeyValue]:
        """Removes and returns the values under `prefix` that were overwritten between `first` and `revision`."""
        return compaction.thin(self._index, self._log, prefix, first, revision)

    def view(self) -> StoreView:
        """Returns a view of the history that another thread can read."""
        return self._index.view(self._log)

    def current_kvs(self) -> tuple[KeyValue, ...]:
        """The latest value of every existing key, sorted by key."""
        latest = self._index.latest
        return tuple([latest[key] for key in self._index.keys(FROM_KEY, FROM_KEY)])

    # -- for leases and watches -----------------------------------------------------------------------

    def delete_keys(self, keys: Iterable[bytes]) -> None:
        """Deletes keys in the given order in one revision, as the revocation of a lease does."""
        changes: list[Event] = []
        for key in keys:
            self._delete(key, changes)
        self._commit(changes)

    def has_history(self, revision: int) -> bool:
        """Whether all changes from `revision` on are known. A snapshot has no changes, not even the latest."""
        return revision >= self.compacted_revision and max(revision, EMPTY_STORE_REVISION + 1) >= self._log.first

    def history(self, key: bytes, range_end: bytes, revision: int) -> Iterator[KeyValue]:
        """Every change of [key, range_end) from `revision` on, in order; a deletion has version 0."""
        if not range_end:
            return iter(self._index.since(key, revision))
        return (kv for kv in self._log.since(revision) if in_range(kv.key, key, range_end))

    def previous_value(self, kv: KeyValue) -> KeyValue | None:
        """The value that `kv` replaced, or None if it created the key or that value has been compacted."""
        created = kv.create_revision == kv.mod_revision
        found = None if created else self._index.at(kv.key, kv.mod_revision - 1)
        return found if found is not None and found.mod_revision < kv.mod_revision else None

    # -- reading --------------------------------------------------------------------------------------

    def _range(self, request: RangeRequest, latest_revision: int) -> RangeResponse:
        if request.options is not None:
            return range_with_options(request, lambda without_options: self._range(without_options, latest_revision))
        key = request.key
        limit = request.limit
        revision = request.revision
        latest = self._index.latest
        if 0 < revision < latest_revision:
            kvs = self._index.range_at(key, request.range_end, revision)
            count = len(kvs)
            kvs = kvs[:limit] if limit > 0 else kvs
        elif not request.range_end:
            kv = latest.get(key)
            kvs = [] if kv is None else [kv]
            count = len(kvs)
        else:
            keys = self._index.keys(key, request.range_end)
            count = len(keys)
            selected = keys[:limit] if limit > 0 else keys
            kvs = [] if request.count_only else [latest[name] for name in selected]
        if request.count_only:
            return RangeResponse(latest_revision, count=count)
        if request.keys_only:
            kvs = [KeyValue(v.key, b"", v.create_revision, v.mod_revision, v.version, v.lease) for v in kvs]
        return RangeResponse(latest_revision, tuple(kvs), count > len(kvs), count)

    # -- writing: all checks have passed, so nothing here may fail --------------------------------------

    def _execute_branch(self, branch: Branch, changes: list[Event]) -> tuple[Response, ...]:
        return tuple([self._execute_operation(step, changes) for step in branch.steps])

    def _execute_operation(self, step: Operation | Branch, changes: list[Event]) -> Response:
        if isinstance(step, PutRequest):
            return self._put(step, changes)
        if isinstance(step, RangeRequest):
            return self._range(step, self._revision_after(changes))
        if isinstance(step, DeleteRangeRequest):
            return self._delete_range(step, changes)
        assert isinstance(step, Branch), "compare_to_path has resolved every nested transaction"
        return TxnResponse(0, step.succeeded, self._execute_branch(step, changes))

    def _put(self, request: PutRequest, changes: list[Event]) -> PutResponse:
        revision = self.revision + 1
        key = request.key
        value = request.value
        lease = request.lease
        previous = self._index.latest.get(key)
        if previous is not None:
            value = previous.value if request.ignore_value else value
            lease = previous.lease if request.ignore_lease else lease
        kv = self._index.put(key, value, lease, revision)
        old_lease = 0 if previous is None else previous.lease
        if lease != old_lease:
            self._attach_lease(kv.key, old_lease, lease)
        changes.append(Event(_PUT, kv, previous))
        return PutResponse(revision, previous if request.prev_kv else None)

    def _delete_range(self, request: DeleteRangeRequest, changes: list[Event]) -> DeleteRangeResponse:
        keys = self._index.keys(request.key, request.range_end)
        latest = self._index.latest
        deleted = tuple([latest[key] for key in keys]) if request.prev_kv else ()
        for key in keys:
            self._delete(key, changes)
        return DeleteRangeResponse(self._revision_after(changes), len(keys), deleted)

    def _delete(self, key: bytes, changes: list[Event]) -> None:
        revision = self.revision + 1
        last = self._index.latest[key]
        self._attach_lease(last.key, last.lease, 0)
        kv = self._index.delete(key, revision)
        # If an earlier nested transaction put the key, prev_kv is the value from before the whole transaction.
        before = self._index.at(key, self.revision) if last.mod_revision == revision else last
        changes.append(Event(_DELETE, kv, before))

    def _revision_after(self, changes: list[Event]) -> int:
        """The revision that the store will have once `changes` are committed."""
        return self.revision + 1 if changes else self.revision

    def _can_swap(self, request: TxnRequest, put: PutRequest) -> bool:
        """Whether the key of a compare-and-swap has the expected mod_revision, and its lease exists."""
        kv = self._index.latest.get(put.key)
        revision = 0 if kv is None else kv.mod_revision
        return revision == request.compare[0].operand and (not put.lease or put.lease in self.leases)

    def _commit(self, changes: list[Event]) -> None:
        if not changes:
            return
        self.revision += 1
        self._log.append([event.kv for event in changes])
        for observer in self._observers:
            observer(self.revision, changes)

    def _attach_lease(self, key: bytes, old_lease: int, lease: int) -> None:
        """Moves a key from one lease to another. 0 means no lease."""
        if old_lease in self.leases:
            self.leases[old_lease].pop(key, None)
        if lease:
            self.leases[lease][key] = None

    # -- checks against the current state, all before the first write -----------------------------------

    def _check_branch(self, branch: Branch) -> None:
        """Checks all puts before any range, so that the first error is the same as in etcd."""
        operations = branch.operations()
        for operation in operations:
            if isinstance(operation, PutRequest):
                self._check_previous(operation)
                self._check_lease(operation)
        for operation in operations:
            if isinstance(operation, RangeRequest):
                self._check_range(operation)

    def _check_lease(self, request: PutRequest) -> None:
        if request.lease and request.lease not in self.leases:
            raise LeaseNotFoundError

    def _check_previous(self, request: PutRequest) -> None:
        if (request.ignore_value or request.ignore_lease) and request.key not in self._index.latest:
            raise KeyNotFoundError

    def _check_range(self, request: RangeRequest) -> None:
        if not request.key:
            raise EmptyKeyError
        if request.revision > self.revision:
            raise FutureRevisionError
        if 0 < request.revision < self.compacted_revision:
            raise CompactedError
