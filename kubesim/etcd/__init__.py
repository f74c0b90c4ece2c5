"""etcd, the key-value store behind the API server.

In Kubernetes, etcd holds every API object, and only the API server talks to it. Three of its features matter most.
Every write increments one global revision, which becomes the object's `resourceVersion`. A transaction can compare a
key's revision before it writes, which gives optimistic concurrency. A watch streams all changes after a revision, which
is what informers are built on.

This package implements the etcd v3 KV, Watch and Lease APIs. It knows nothing about Kubernetes: keys and values are
bytes. By default a cluster has one in-memory member, and a request is a plain method call.

Reading order:

    messages.py     requests, responses and events
    store.py        the MVCC store; start at `MvccStore.txn`
    key_index.py    the revisions of one key
    watch.py        synced and unsynced watchers; start at `WatchableStore.watch`
    member.py       the store behind the simulated network, as the API server sees it
    lease.py        keys that expire

Skip at first:

    wal.py, storage.py, committer.py, snapshot.py   persistence, used only by served clusters
    raft/, replica.py, cluster.py, balancer.py      replication, used only with several members
    grpc/, auth.py                                  the wire protocol for etcdctl and other external clients
    tree_index.py, watcher_group.py                 indexes that make lookups fast

Upstream: github.com/etcd-io/etcd.
"""

from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import (
    CompactedError,
    DuplicateKeyError,
    EmptyKeyError,
    EtcdError,
    FutureRevisionError,
    KeyNotFoundError,
    LeaseExistsError,
    LeaseNotFoundError,
    LeaseProvidedError,
    LeaseTtlTooLargeError,
    NoSpaceError,
    RequestTimedOutError,
    RequestTooLargeError,
    StoppedError,
    TooManyOperationsError,
    ValueProvidedError,
)
from kubesim.etcd.member import Member
from kubesim.etcd.messages import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    EventType,
    KeyValue,
    LeaseTimeToLiveResponse,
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
    WatchRequest,
    WatchResponse,
    prefix_end,
)
from kubesim.etcd.store import MvccStore

__all__ = [
    "CompactedError",
    "Compare",
    "CompareResult",
    "CompareTarget",
    "DeleteRangeRequest",
    "DeleteRangeResponse",
    "DuplicateKeyError",
    "EmptyKeyError",
    "EtcdClient",
    "EtcdError",
    "Event",
    "EventType",
    "FutureRevisionError",
    "KeyNotFoundError",
    "KeyValue",
    "LeaseExistsError",
    "LeaseNotFoundError",
    "LeaseProvidedError",
    "LeaseTimeToLiveResponse",
    "LeaseTtlTooLargeError",
    "Member",
    "MvccStore",
    "NoSpaceError",
    "Operation",
    "PutRequest",
    "PutResponse",
    "RangeOptions",
    "RangeRequest",
    "RangeResponse",
    "RequestTimedOutError",
    "RequestTooLargeError",
    "SortOrder",
    "SortTarget",
    "StoppedError",
    "TooManyOperationsError",
    "TxnRequest",
    "TxnResponse",
    "ValueProvidedError",
    "Watch",
    "WatchRequest",
    "WatchResponse",
    "prefix_end",
]
