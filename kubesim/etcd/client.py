"""The client interface to etcd. A single member, a Raft cluster and an external etcd all implement it.

Upstream: go.etcd.io/etcd/client/v3.
"""

from collections.abc import Callable
from typing import Protocol

from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
    WatchResponse,
)


class Watch(Protocol):
    """A watch on a key or a range of keys."""

    async def next(self) -> WatchResponse:
        """Waits for events and returns all that occurred since the last call, in revision order."""
        ...

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Delivers responses to `receive` without waking a task for each one.

        This is an optimization. It may return at any time, and the caller then continues with `next`.
        """
        ...

    def request_progress(self) -> None:
        """Requests a progress notification: a response without events that reports the watch's revision."""
        ...

    def cancel(self) -> None:
        """Cancels the watch. A pending `next` returns `canceled=True`."""
        ...


class EtcdClient(Protocol):
    """The etcd v3 KV, Watch and Lease APIs. Failures raise `kubesim.etcd.errors.EtcdError`."""

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range. Raises CompactedError or FutureRevisionError if the revision is not available."""
        ...

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        ...

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        ...

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        ...

    async def compact(self, revision: int) -> None:
        """Discards old values up to `revision`. Raises CompactedError or FutureRevisionError if it is not available."""
        ...

    def watch(self, request: WatchRequest) -> Watch:
        """Starts a watch."""
        ...

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease, whose keys are deleted when it expires. If `lease_id` is 0, etcd chooses the ID."""
        ...

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        ...

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        ...
