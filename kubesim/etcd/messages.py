"""The requests, responses and events of the etcd v3 API, as frozen structs.

Names and meanings follow api/etcdserverpb/rpc.proto and api/mvccpb/kv.proto. Keys and values are bytes. The revision
counts the transactions that changed something.

Write requests are stored in the WAL as tagged arrays (`kubesim.etcd.storage`). To keep old files readable, add new
fields only at the end and with a default, and never move or remove a field.

These structs cannot be part of a reference cycle, so they are hidden from the garbage collector (`gc=False`). A store
holds one KeyValue per change, and scanning a million of them is slow.
"""

from enum import Enum
from typing import Union

import msgspec

from kubesim.etcd.auth import AuthRequest


class KeyValue(msgspec.Struct, frozen=True, gc=False):
    """A key at one revision. `version` counts the writes since the key was created. `lease` is 0 if there is none."""

    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int = 0


class EventType(Enum):
    """The type of a watch event."""

    PUT = "PUT"
    DELETE = "DELETE"


class Event(msgspec.Struct, frozen=True, gc=False):
    """One change. A DELETE carries only the key and mod_revision. `prev_kv` is set only if the watch requested it."""

    type: EventType
    kv: KeyValue
    prev_kv: KeyValue | None = None


class SortOrder(Enum):
    """The sort order of a range. As in etcd, NONE with a target other than KEY sorts only the keys up to the limit."""

    NONE = "NONE"
    ASCEND = "ASCEND"
    DESCEND = "DESCEND"


class SortTarget(Enum):
    """The field by which a range is sorted."""

    KEY = "KEY"
    VERSION = "VERSION"
    CREATE = "CREATE"
    MOD = "MOD"
    VALUE = "VALUE"


class RangeOptions(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """Sorts a range and filters it by create and mod revision. A bound of 0 is ignored."""

    sort_order: SortOrder = SortOrder.NONE
    sort_target: SortTarget = SortTarget.KEY
    min_mod_revision: int = 0
    max_mod_revision: int = 0
    min_create_revision: int = 0
    max_create_revision: int = 0


class RangeRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="range"):
    """Reads the keys in [key, range_end). An empty `range_end` selects one key, and a zero byte all keys from `key` on.

    `revision` 0 reads the latest revision, and `limit` 0 means no limit. Without `options` the result is sorted by key.
    A read is linearizable by default: it sees every acknowledged write. A `serializable` read is served by one member
    alone and may be stale.
    """

    key: bytes
    range_end: bytes = b""
    limit: int = 0
    revision: int = 0
    count_only: bool = False
    keys_only: bool = False
    serializable: bool = False
    options: RangeOptions | None = None


class RangeResponse(msgspec.Struct, frozen=True, gc=False):
    """`count` is the number of matching keys, regardless of the limit. `revision` is the store's current revision."""

    revision: int
    kvs: tuple[KeyValue, ...] = ()
    more: bool = False
    count: int = 0


class PutRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="put"):
    """Writes one key."""

    key: bytes
    value: bytes
    lease: int = 0
    prev_kv: bool = False
    ignore_value: bool = False
    ignore_lease: bool = False


class PutResponse(msgspec.Struct, frozen=True, gc=False):
    """The revision of the write."""

    revision: int
    prev_kv: KeyValue | None = None


class DeleteRangeRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="delete-range"):
    """Deletes the keys in [key, range_end)."""

    key: bytes
    range_end: bytes = b""
    prev_kv: bool = False


class DeleteRangeResponse(msgspec.Struct, frozen=True, gc=False):
    """The number of deleted keys. Deleting no keys does not create a revision."""

    revision: int
    deleted: int = 0
    prev_kvs: tuple[KeyValue, ...] = ()


class CompareTarget(Enum):
    """The field that a comparison reads. For a missing key the numeric fields are 0, and VALUE never matches."""

    VERSION = "VERSION"
    CREATE = "CREATE"
    MOD = "MOD"
    VALUE = "VALUE"
    LEASE = "LEASE"


class CompareResult(Enum):
    """The comparison operator."""

    EQUAL = "EQUAL"
    GREATER = "GREATER"
    LESS = "LESS"
    NOT_EQUAL = "NOT_EQUAL"


class Compare(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """One condition of a transaction; with a range_end it must hold for every key of the range."""

    key: bytes
    target: CompareTarget
    result: CompareResult
    operand: int | bytes
    range_end: bytes = b""


Operation = Union[RangeRequest, PutRequest, DeleteRangeRequest, "TxnRequest"]


class TxnRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="txn"):
    """Atomically runs `success` if all conditions in `compare` are true, and `failure` otherwise."""

    compare: tuple[Compare, ...] = ()
    success: tuple[Operation, ...] = ()
    failure: tuple[Operation, ...] = ()


class TxnResponse(msgspec.Struct, frozen=True, gc=False):
    """Whether the conditions were true, and the responses of the operations that ran.

    As in etcd, the response of a nested transaction has revision 0.
    """

    revision: int
    succeeded: bool
    responses: tuple[RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse, ...] = ()


class CompactionRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="compact"):
    """Discards all values that were overwritten at or before `revision`."""

    revision: int


class LeaseGrantRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="lease-grant"):
    """Creates a lease. The ID is chosen before the request is logged, so that every replay produces the same lease."""

    ttl_seconds: int
    lease_id: int


class LeaseRevokeRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="lease-revoke"):
    """Revokes a lease and deletes its keys. An expired lease is revoked with the same request."""

    lease_id: int


class LeaseKeepAliveRequest(msgspec.Struct, frozen=True, gc=False, array_like=True, tag="lease-keep-alive"):
    """Renews a lease. Only a multi-member cluster logs this request. Upstream, the leader renews without logging."""

    lease_id: int


WriteRequest = (
    TxnRequest
    | PutRequest
    | DeleteRangeRequest
    | CompactionRequest
    | LeaseGrantRequest
    | LeaseRevokeRequest
    | LeaseKeepAliveRequest
    | AuthRequest
)


def needs_space(request: WriteRequest) -> bool:
    """Whether the request stores new data. The NOSPACE alarm rejects such requests, but allows deletes."""
    if isinstance(request, TxnRequest):
        return any(isinstance(operation, PutRequest) for operation in (*request.success, *request.failure))
    return isinstance(request, PutRequest | LeaseGrantRequest)


class WatchRequest(msgspec.Struct, frozen=True, gc=False):
    """Watches [key, range_end) from `start_revision` on, or from the next revision if that is 0."""

    key: bytes
    range_end: bytes = b""
    start_revision: int = 0
    prev_kv: bool = False
    progress_notify: bool = False
    filters: tuple[EventType, ...] = ()  # Event types to omit.


class WatchResponse(msgspec.Struct, frozen=True, gc=False):
    """A batch of events from complete revisions. Without events it is a progress notification up to `revision`.

    If `compact_revision` is set, the watch was canceled because the history that it needs has been compacted.
    """

    revision: int
    events: tuple[Event, ...] = ()
    compact_revision: int = 0
    canceled: bool = False


class LeaseTimeToLiveResponse(msgspec.Struct, frozen=True, gc=False):
    """The remaining TTL of a lease in whole seconds. `ttl_seconds` is -1 if the lease does not exist."""

    lease_id: int
    ttl_seconds: int
    granted_ttl_seconds: int = 0
    keys: tuple[bytes, ...] = ()


def prefix_end(prefix: bytes) -> bytes:
    """The range_end that selects every key with this prefix."""
    end = bytearray(prefix)
    while end:
        if end[-1] < 0xFF:
            end[-1] += 1
            return bytes(end)
        end.pop()
    return b"\0"
