"""The KV service: reads, writes, transactions and compaction.

Upstream: server/etcdserver/api/v3rpc/key.go.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from kubesim.etcd.errors import RequestTooLargeError
from kubesim.etcd.grpc import convert
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.etcd.messages import Operation, needs_space
from kubesim.etcd.txn import REQUEST_BYTES_MAX


class KV:
    """The KV service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def range(self, request: Any) -> Any:
        """Reads keys."""
        return await self._execute(self._served.member.range, convert.range_request(request), writes=False)

    async def put(self, request: Any) -> Any:
        """Writes a key."""
        check_size(request)
        return await self._execute(self._served.member.put, convert.put_request(request), writes=True)

    async def delete_range(self, request: Any) -> Any:
        """Deletes a key or a range of keys."""
        return await self._execute(
            self._served.member.delete_range, convert.delete_range_request(request), writes=False
        )

    async def txn(self, request: Any) -> Any:
        """Runs a transaction."""
        txn = convert.txn_request(request)
        if needs_space(txn):
            check_size(request)
        return await self._execute(self._served.member.txn, txn, writes=needs_space(txn))

    async def compact(self, request: Any) -> Any:
        """Compacts the history. `physical` has no effect, because compaction is always synchronous."""
        await self._served.member.compact(request.revision)
        return pb.CompactionResponse(header=self._served.header())

    async def _execute(self, execute: Callable[[Any], Awaitable[Any]], request: Operation, *, writes: bool) -> Any:
        """Checks alarms and permissions, then runs the request. `writes` is true if it stores new data."""
        self._served.alarms.check(writes=writes)
        self._served.access.check(request)
        response = await execute(request)
        message = convert.response_message(response)
        message.header.CopyFrom(self._served.header(response.revision))
        return message


def check_size(request: Any) -> None:
    """Rejects a request that is too large for one Raft entry. All of its keys and values count together."""
    if request.ByteSize() > REQUEST_BYTES_MAX:
        raise RequestTooLargeError
