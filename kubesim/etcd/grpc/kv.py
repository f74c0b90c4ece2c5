"""The KV service: reads, writes, transactions and compaction.

Upstream: server/etcdserver/api/v3rpc/key.go.
"""

from collections.abc import Awaitable, Callable
from typing import Any

from kubesim.etcd.errors import RequestTooLargeError
from kubesim.etcd.grpc import convert
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.etcd.messages import Operation, RangeRequest, needs_space
from kubesim.etcd.txn import REQUEST_BYTES_MAX


class KV:
    """The KV service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def range(self, request: Any) -> Any:
        """Reads keys."""
        return await self._execute(self._served.member.range, convert.range_request(request))

    async def put(self, request: Any) -> Any:
        """Writes a key."""
        self._check_write(request, needs_space=True)
        return await self._execute(self._served.member.put, convert.put_request(request))

    async def delete_range(self, request: Any) -> Any:
        """Deletes a key or a range of keys."""
        self._check_write(request, needs_space=False)
        return await self._execute(self._served.member.delete_range, convert.delete_range_request(request))

    async def txn(self, request: Any) -> Any:
        """Runs a transaction."""
        txn = convert.txn_request(request)
        is_read_only = all(isinstance(operation, RangeRequest) for operation in txn.success + txn.failure)
        if not is_read_only:
            self._check_write(request, needs_space=needs_space(txn))
        return await self._execute(self._served.member.txn, txn)

    async def compact(self, request: Any) -> Any:
        """Compacts the history. `physical` has no effect, because compaction is always synchronous."""
        self._check_write(request, needs_space=False)
        await self._served.member.compact(request.revision)
        return pb.CompactionResponse(header=self._served.header())

    async def _execute(self, execute: Callable[[Any], Awaitable[Any]], request: Operation) -> Any:
        """Checks permissions, then runs the request."""
        self._served.access.check(request)
        response = await execute(request)
        message = convert.response_message(response)
        message.header.CopyFrom(self._served.header(response.revision))
        return message

    def _check_write(self, request: Any, *, needs_space: bool) -> None:
        """Rejects a write that is too large for one Raft entry, or that an alarm blocks."""
        if request.ByteSize() > REQUEST_BYTES_MAX:
            raise RequestTooLargeError
        self._served.alarms.check_write(needs_space=needs_space)
