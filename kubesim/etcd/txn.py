"""Transactions: validation of requests and evaluation of conditions. Nothing here writes.

A transaction is an atomic if/then/else. If every condition is true, the success operations run. Otherwise the failure
operations run. The API server builds optimistic concurrency on this: if the key's mod_revision equals the
resourceVersion that was read, put the new value, else get the current one.

All conditions, including those of nested transactions, are evaluated before the first write. All checks also run before
the first write, so a transaction is never partly applied.

Upstream: server/etcdserver/api/v3rpc/key.go (checks), server/etcdserver/txn (conditions).
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import msgspec

from kubesim.etcd.errors import (
    DuplicateKeyError,
    EmptyKeyError,
    LeaseProvidedError,
    RequestTooLargeError,
    TooManyOperationsError,
    ValueProvidedError,
)
from kubesim.etcd.messages import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    KeyValue,
    Operation,
    PutRequest,
    RangeRequest,
    TxnRequest,
)
from kubesim.etcd.tree_index import FROM_KEY, TreeIndex

OPERATIONS_MAX = 128
REQUEST_BYTES_MAX = 1_572_864  # 1.5 MiB

# Looking up a member of an Enum class costs more than the comparison that follows.
_MOD = CompareTarget.MOD
_VERSION = CompareTarget.VERSION
_CREATE = CompareTarget.CREATE
_VALUE = CompareTarget.VALUE
_LEASE = CompareTarget.LEASE
_EQUAL = CompareResult.EQUAL
_NOT_EQUAL = CompareResult.NOT_EQUAL
_GREATER = CompareResult.GREATER

_MISSING = KeyValue(b"", b"", 0, 0, 0)


class Branch(msgspec.Struct, frozen=True, gc=False):
    """The branch of a transaction that will run, with nested transactions resolved to their branches too."""

    succeeded: bool
    steps: Sequence[Operation | Branch]

    def operations(self) -> list[Operation]:
        """The operations in order, including those of nested transactions."""
        flat: list[Operation] = []
        for step in self.steps:
            flat.extend(step.operations() if isinstance(step, Branch) else (step,))
        return flat


# -- conditions -----------------------------------------------------------------------------------------


def compare_to_path(request: TxnRequest, index: TreeIndex) -> Branch:
    """Evaluates the conditions against the latest revision and returns the branch to run."""
    succeeded = True
    for compare in request.compare:
        if not apply_compare(compare, index):
            succeeded = False
            break
    steps = request.success if succeeded else request.failure
    for step in steps:
        if isinstance(step, TxnRequest):
            return Branch(succeeded, [compare_to_path(s, index) if isinstance(s, TxnRequest) else s for s in steps])
    return Branch(succeeded, steps)


def apply_compare(compare: Compare, index: TreeIndex) -> bool:
    """Whether a condition is true for its key, or for every key in its range.

    For a missing key or an empty range, the numeric fields are 0 and a comparison of the value is false.
    """
    kv = index.latest.get(compare.key)
    if compare.range_end:
        keys = index.keys(compare.key, compare.range_end)
        if keys:
            return all(_compare_kv(compare, index.latest[key]) for key in keys)
        kv = None
    if kv is None:
        return compare.target is not _VALUE and _compare_kv(compare, _MISSING)
    return _compare_kv(compare, kv)


def _compare_kv(compare: Compare, kv: KeyValue) -> bool:
    actual = _target_value(kv, compare.target)
    operand = compare.operand
    result = compare.result
    if result is _EQUAL:
        return bool(actual == operand)
    if result is _NOT_EQUAL:
        return bool(actual != operand)
    return bool(actual > operand if result is _GREATER else actual < operand)


def _target_value(kv: KeyValue, target: CompareTarget) -> Any:
    if target is _MOD:
        return kv.mod_revision
    if target is _VERSION:
        return kv.version
    if target is _CREATE:
        return kv.create_revision
    return kv.lease if target is _LEASE else kv.value


def compare_and_swap_put(request: TxnRequest) -> PutRequest | None:
    """Returns the put of a valid "if MOD(key) == N, put key, else get key", or None for any other transaction.

    The API server's creates and updates have this form, so the store has a fast path for it.
    """
    if len(request.compare) != 1 or len(request.success) != 1 or len(request.failure) != 1:
        return None
    compare = request.compare[0]
    put = request.success[0]
    get = request.failure[0]
    if type(put) is not PutRequest or type(get) is not RangeRequest or not put.key == compare.key == get.key:
        return None
    if compare.target is not _MOD or compare.result is not _EQUAL or compare.range_end or get.range_end:
        return None
    if put.prev_kv or put.ignore_value or put.ignore_lease or get.revision or not put.key:
        return None
    return put if len(put.value) <= REQUEST_BYTES_MAX else None


# -- validation -----------------------------------------------------------------------------------------


def check_put(request: PutRequest) -> None:
    """Rejects a put that has no key, has conflicting flags or is too large."""
    if not request.key:
        raise EmptyKeyError
    if request.ignore_value and request.value:
        raise ValueProvidedError
    if request.ignore_lease and request.lease:
        raise LeaseProvidedError
    if len(request.value) > REQUEST_BYTES_MAX:
        raise RequestTooLargeError


def check_txn(request: TxnRequest, operations_max: int = OPERATIONS_MAX) -> None:
    """Rejects a transaction that has too many operations, an invalid one, or two that write the same key."""
    nested = _check_operations(request, operations_max)
    if nested or len(request.success) > 1:
        _check_intervals(request.success)
    if nested or len(request.failure) > 1:
        _check_intervals(request.failure)


def _check_operations(request: TxnRequest, operations_max: int) -> bool:
    """Validates each operation in order. Returns whether there are nested transactions."""
    left = operations_max - max(len(request.compare), len(request.success), len(request.failure))
    if left < 0:
        raise TooManyOperationsError
    for compare in request.compare:
        if not compare.key:
            raise EmptyKeyError
    nested = False
    for operation in request.success + request.failure:
        if isinstance(operation, PutRequest):
            check_put(operation)
        elif isinstance(operation, TxnRequest):
            nested = True
            _check_operations(operation, left)
        elif not operation.key:
            raise EmptyKeyError
    return nested


class _Writes(NamedTuple):
    puts: dict[bytes, None]
    deletes: list[tuple[bytes, bytes]]

    def deleted(self, key: bytes) -> bool:
        return any(in_range(key, start, end) for start, end in self.deletes)

    def add(self, key: bytes, allowed: dict[bytes, None] | None = None) -> None:
        """Records a put. `allowed` holds the puts of the opposite branch, which cannot run together with this one."""
        if (key in self.puts and not (allowed and key in allowed)) or self.deleted(key):
            raise DuplicateKeyError
        self.puts[key] = None


def _check_intervals(operations: Sequence[Operation]) -> _Writes:
    """Returns the writes of a branch. Raises DuplicateKeyError if a put overlaps another put or a delete.

    As upstream, two deletes may overlap, and a put may precede a delete in a later nested transaction.
    """
    writes = _Writes({}, [(op.key, op.range_end) for op in operations if isinstance(op, DeleteRangeRequest)])
    for operation in operations:
        if isinstance(operation, TxnRequest):
            then = _check_intervals(operation.success)
            otherwise = _check_intervals(operation.failure)
            for key in then.puts:
                writes.add(key)
            for key in otherwise.puts:
                writes.add(key, allowed=then.puts)
            writes.deletes.extend(then.deletes + otherwise.deletes)
    for operation in operations:
        if isinstance(operation, PutRequest):
            writes.add(operation.key)
    return writes


def in_range(key: bytes, start: bytes, range_end: bytes) -> bool:
    """Whether `key` is in [start, range_end). An empty end selects only `start`, and a zero byte is unbounded."""
    if not range_end:
        return key == start
    return key >= start and (range_end == FROM_KEY or key < range_end)
