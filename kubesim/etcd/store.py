"""The store of one etcd member: every key at every revision (multi-version concurrency control).

Nothing is overwritten. Each transaction that changes something makes the next revision, and the state at
any past revision stays readable until it is compacted. Reading the latest value of a key is one dict
look-up; a prefix is one slice of the sorted keys.

The store is synchronous and pure: no clock, no loop. `kubesim.etcd.watch` observes its commits,
`kubesim.etcd.state_machine` gives its leases a time to live, `kubesim.etcd.member` puts it on the network.
Left out: disks, authentication.

Upstream: server/storage/mvcc/kvstore.go, kvstore_txn.go, server/etcdserver/txn.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from msgspec.structs import replace

from kubesim.etcd import compaction
from kubesim.etcd.errors import CompactedError, EmptyKeyError, FutureRevisionError, KeyNotFoundError, LeaseNotFoundError
from kubesim.etcd.key_index import EMPTY_STORE_REVISION, RevisionLog
from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    EventType,
    KeyValue,
    Operation,
    PutRequest,
    PutResponse,
    RangeOptions,
    RangeRequest,
    RangeResponse,
    SortOrder,
    SortTarget,
    TxnRequest,
    TxnResponse,
)
from kubesim.etcd.tree_index import FROM_KEY, StoreView, TreeIndex
from kubesim.etcd.txn import Branch, check_put, check_txn, choose, in_range, plain_put

Observer = Callable[[int, list[Event]], None]
Response = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse

_PUT = EventType.PUT
_DELETE = EventType.DELETE


class MvccStore:
    """Keys and values with their whole history."""

    def __init__(self) -> None:
        self.revision = EMPTY_STORE_REVISION
        self.compacted_revision = 0  # Below it nothing can be read; it itself can. 0: never compacted.
        self.leases: dict[int, dict[bytes, None]] = {}  # The keys attached to each living lease.
        self._index = TreeIndex()
        self._log = RevisionLog()
        self._observers: list[Observer] = []

    def observe(self, observer: Observer) -> None:
        """Calls `observer(revision, events)` at every commit, in order of registration."""
        self._observers.append(observer)

    # -- the operations -------------------------------------------------------------------------------

    def range(self, request: RangeRequest) -> RangeResponse:
        """Reads, at the latest or at a past revision."""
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
        """Compares, then acts: at one revision or, if refused, not at all."""
        changes: list[Event] = []
        if (put := plain_put(request)) is not None and self._holds_plainly(request, put):
            done = self._put(put, changes)
            self._commit(changes)
            return TxnResponse(self.revision, True, (done,))
        check_txn(request)
        branch = choose(request, self._index)
        self._check_branch(branch)
        responses = self._run(branch, changes)
        self._commit(changes)
        return TxnResponse(self.revision, branch.succeeded, responses)

    def follow(self, events: Sequence[Event]) -> None:
        """Takes over the next revision of another store, whose leases are no concern of this one."""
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
        """Forgets what was overwritten at or before `revision`."""
        if revision <= self.compacted_revision:
            raise CompactedError
        if revision > self.revision:
            raise FutureRevisionError
        compaction.compact(self._index, self._log, revision)
        self.compacted_revision = revision

    def thin(self, prefix: bytes, first: int, revision: int) -> list[KeyValue]:
        """Forgets what was overwritten under `prefix` from `first` to `revision`; the result is that."""
        return compaction.thin(self._index, self._log, prefix, first, revision)

    def view(self) -> StoreView:
        """The past up to now, for a reader in another thread."""
        return self._index.view(self._log)

    def living(self) -> tuple[KeyValue, ...]:
        """Every key as it is now, in order."""
        latest = self._index.latest
        return tuple([latest[key] for key in self._index.keys(FROM_KEY, FROM_KEY)])

    # -- for leases and watches -----------------------------------------------------------------------

    def delete_keys(self, keys: Iterable[bytes]) -> None:
        """Deletes keys in the given order, in one revision: what the end of a lease does."""
        changes: list[Event] = []
        for key in keys:
            self._delete(key, changes)
        self._commit(changes)

    def history(self, key: bytes, range_end: bytes, revision: int) -> Iterator[KeyValue]:
        """Every change of [key, range_end) from `revision` on, in order; a deletion has version 0."""
        if not range_end:
            return iter(self._index.since(key, revision))
        return (kv for kv in self._log.since(revision) if in_range(kv.key, key, range_end))

    def replaced_by(self, kv: KeyValue) -> KeyValue | None:
        """What a change replaced; None if it created the key, or if that is compacted away."""
        created = kv.create_revision == kv.mod_revision
        found = None if created else self._index.at(kv.key, kv.mod_revision - 1)
        return found if found is not None and found.mod_revision < kv.mod_revision else None

    # -- reading --------------------------------------------------------------------------------------

    def _range(self, request: RangeRequest, latest_revision: int) -> RangeResponse:
        if request.options is not None:
            return arranged(request, lambda plain: self._range(plain, latest_revision))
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
            kvs, count = ([], 0) if kv is None else ([kv], 1)
        else:
            keys = self._index.keys(key, request.range_end)
            count = len(keys)
            kvs = [] if request.count_only else [latest[k] for k in (keys[:limit] if limit > 0 else keys)]
        if request.count_only:
            return RangeResponse(latest_revision, count=count)
        if request.keys_only:
            kvs = [KeyValue(v.key, b"", v.create_revision, v.mod_revision, v.version, v.lease) for v in kvs]
        return RangeResponse(latest_revision, tuple(kvs), count > len(kvs), count)

    # -- writing: every check has passed, nothing here may fail ---------------------------------------

    def _run(self, branch: Branch, changes: list[Event]) -> tuple[Response, ...]:
        return tuple([self._step(step, changes) for step in branch.steps])

    def _step(self, step: Operation | Branch, changes: list[Event]) -> Response:
        if isinstance(step, PutRequest):
            return self._put(step, changes)
        if isinstance(step, RangeRequest):
            return self._range(step, self.revision + bool(changes))
        if isinstance(step, DeleteRangeRequest):
            return self._delete_range(step, changes)
        assert isinstance(step, Branch), "`choose` has decided every nested transaction"
        return TxnResponse(0, step.succeeded, self._run(step, changes))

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
            self._move(kv.key, old_lease, lease)
        changes.append(Event(_PUT, kv, previous))
        return PutResponse(revision, previous if request.prev_kv else None)

    def _delete_range(self, request: DeleteRangeRequest, changes: list[Event]) -> DeleteRangeResponse:
        keys = self._index.keys(request.key, request.range_end)
        latest = self._index.latest
        deleted = tuple([latest[key] for key in keys]) if request.prev_kv else ()
        for key in keys:
            self._delete(key, changes)
        return DeleteRangeResponse(self.revision + bool(changes), len(keys), deleted)

    def _delete(self, key: bytes, changes: list[Event]) -> None:
        revision = self.revision + 1
        last = self._index.latest[key]
        self._move(last.key, last.lease, 0)
        kv = self._index.delete(key, revision)
        # A transaction nested before this one may have put the key: then it is not what was there before.
        before = self._index.at(key, self.revision) if last.mod_revision == revision else last
        changes.append(Event(_DELETE, kv, before))

    def _holds_plainly(self, request: TxnRequest, put: PutRequest) -> bool:
        """Whether the condition of a plain put (see `plain_put`) is met, and nothing else stands against it."""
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

    def _move(self, key: bytes, old_lease: int, lease: int) -> None:
        """Attaches a key to another lease; 0 is none."""
        if old_lease in self.leases:
            self.leases[old_lease].pop(key, None)
        if lease:
            self.leases[lease][key] = None

    # -- checks against the state, all before the first write -----------------------------------------

    def _check_branch(self, branch: Branch) -> None:
        """As a real etcd, complains of a put before it looks at a range."""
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


# Ranges that are sorted or narrowed by revision: `etcdctl get --sort-by`, `--order` and clients of their own.
#
# An apiserver never asks for them, so the store's plain way does not know them. As upstream, all keys are read, then
# the bounds are applied, then they are sorted and cut to the limit; `count` is how many there were before any of it.
#
# Upstream: server/etcdserver/txn/range.go.

PROPERTIES: dict[SortTarget, Callable[[KeyValue], Any]] = {
    SortTarget.KEY: lambda kv: kv.key,
    SortTarget.VERSION: lambda kv: kv.version,
    SortTarget.CREATE: lambda kv: kv.create_revision,
    SortTarget.MOD: lambda kv: kv.mod_revision,
    SortTarget.VALUE: lambda kv: kv.value,
}


def arranged(request: RangeRequest, read: Callable[[RangeRequest], RangeResponse]) -> RangeResponse:
    """The answer to a request with options. `read` answers one without."""
    options = request.options
    limit = request.limit
    assert options is not None, "the store answers the others itself"
    reads_all = limit <= 0 or replace(options, sort_target=SortTarget.KEY) != RangeOptions()
    response = read(replace(request, options=None, keys_only=False, limit=0 if reads_all else limit + 1))
    kvs = [kv for kv in response.kvs if is_within(kv, options)]
    kvs.sort(key=PROPERTIES[options.sort_target], reverse=options.sort_order is SortOrder.DESCEND)
    more = 0 < limit < len(kvs)
    kvs = kvs[:limit] if more else kvs
    if request.keys_only:
        kvs = [replace(kv, value=b"") for kv in kvs]
    return replace(response, kvs=tuple(kvs), more=more)


def is_within(kv: KeyValue, options: RangeOptions) -> bool:
    """Whether a key was created and last changed within the bounds."""
    return options.min_mod_revision <= kv.mod_revision <= (
        options.max_mod_revision or kv.mod_revision
    ) and options.min_create_revision <= kv.create_revision <= (options.max_create_revision or kv.create_revision)
