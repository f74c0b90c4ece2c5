"""An `EtcdClient` that connects to any etcd over gRPC.

Upstream: client/v3.
"""

import asyncio
import ssl
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from grpclib.client import Channel, StreamStreamMethod, UnaryStreamMethod, UnaryUnaryMethod
from grpclib.exceptions import GRPCError, StreamTerminatedError

from kubesim.etcd import errors
from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import EtcdError, LeaseNotFoundError, RequestTimedOutError
from kubesim.etcd.grpc import client_convert
from kubesim.etcd.grpc.errors import error_class
from kubesim.etcd.grpc.messages import METHODS, pb
from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseTimeToLiveResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
    WatchResponse,
)

ROUTES = {method.name: method for method in METHODS}
ERROR_CLASSES = {
    kind.message: kind for kind in vars(errors).values() if isinstance(kind, type) and issubclass(kind, EtcdError)
}


class GrpcClient(EtcdClient):
    """A client of the etcd at `host` and `port`. It uses TLS if `context` is given. Call `close` when done."""

    def __init__(self, host: str, port: int, context: ssl.SSLContext | None = None) -> None:
        self._channel = Channel(host, port, ssl=context)

    def close(self) -> None:
        """Closes the connection."""
        self._channel.close()

    async def call(self, name: str, request: Any) -> Any:
        """Calls a unary method."""
        method = ROUTES[name]
        with as_etcd_errors():
            return await UnaryUnaryMethod(self._channel, method.route, method.request, method.response)(request)

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys."""
        response = client_convert.response_of(await self.call("Range", client_convert.message_of(request)))
        assert isinstance(response, RangeResponse)
        return response

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        response = client_convert.response_of(await self.call("Put", client_convert.message_of(request)))
        assert isinstance(response, PutResponse)
        return response

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        response = client_convert.response_of(await self.call("DeleteRange", client_convert.message_of(request)))
        assert isinstance(response, DeleteRangeResponse)
        return response

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        response = client_convert.response_of(await self.call("Txn", client_convert.message_of(request)))
        assert isinstance(response, TxnResponse)
        return response

    async def compact(self, revision: int) -> None:
        """Discards all values that were overwritten at or before `revision`."""
        await self.call("Compact", pb.CompactionRequest(revision=revision))

    def watch(self, request: WatchRequest) -> GrpcWatch:
        """Starts a watch."""
        return GrpcWatch(self._channel, request)

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease and returns its ID."""
        granted: int = (await self.call("LeaseGrant", pb.LeaseGrantRequest(TTL=ttl_seconds, ID=lease_id))).ID
        return granted

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        await self.call("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease_id))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        method = ROUTES["LeaseKeepAlive"]
        keep_alive = StreamStreamMethod(self._channel, method.route, method.request, method.response)
        with as_etcd_errors():
            (response,) = await keep_alive([pb.LeaseKeepAliveRequest(ID=lease_id)])
        if not response.TTL:
            raise LeaseNotFoundError
        ttl_seconds: int = response.TTL
        return ttl_seconds

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease."""
        lease = await self.call("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease_id, keys=keys))
        return LeaseTimeToLiveResponse(lease.ID, lease.TTL, lease.grantedTTL, tuple(lease.keys))

    async def snapshot(self) -> bytes:
        """Downloads the whole database, followed by its SHA-256."""
        method = ROUTES["Snapshot"]
        stream = UnaryStreamMethod(self._channel, method.route, method.request, method.response)
        with as_etcd_errors():
            return b"".join([piece.blob for piece in await stream(pb.SnapshotRequest())])


class GrpcWatch(Watch):
    """A watch with a separate gRPC stream."""

    def __init__(self, channel: Channel, request: WatchRequest) -> None:
        self._channel = channel
        self._request = request
        self._responses: asyncio.Queue[WatchResponse] = asyncio.Queue()
        self._requests: asyncio.Queue[Any] = asyncio.Queue()
        self._created: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._reader = asyncio.get_running_loop().create_task(self._read(), name="etcd-watch")

    async def created(self) -> None:
        """Waits until the server has created the watch."""
        await self._created

    async def next(self) -> WatchResponse:
        """Waits for and returns the next batch of events."""
        return await self._responses.get()

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Returns immediately: a remote watch has no fast path, so the reader continues with `next`."""

    def request_progress(self) -> None:
        """Requests a progress notification: a response without events that reports the watch's revision."""
        self._requests.put_nowait(pb.WatchRequest(progress_request=pb.WatchProgressRequest()))

    def cancel(self) -> None:
        """Cancels the watch. A pending `next` returns `canceled=True`."""
        self._reader.cancel()
        self._responses.put_nowait(WatchResponse(0, canceled=True))

    async def _read(self) -> None:
        method = ROUTES["Watch"]
        watch = StreamStreamMethod(self._channel, method.route, method.request, method.response)
        with suppress(GRPCError, StreamTerminatedError, OSError):
            async with watch.open() as stream:
                await stream.send_message(client_convert.watch_request_of(self._request))
                sender = asyncio.get_running_loop().create_task(self._send_requests(stream))
                try:
                    async for message in stream:
                        if message.created and not self._created.done():
                            self._created.set_result(None)
                        if not message.created or message.canceled:
                            self._responses.put_nowait(client_convert.watch_response_of(message))
                finally:
                    sender.cancel()
        self._responses.put_nowait(WatchResponse(0, canceled=True))  # The connection is closed.

    async def _send_requests(self, stream: Any) -> None:
        while True:
            await stream.send_message(await self._requests.get())


@contextmanager
def as_etcd_errors() -> Iterator[None]:
    """Converts the errors of a call. A lost connection counts as a timeout, because the outcome is unknown."""
    try:
        yield
    except GRPCError as error:
        raise error_of(error) from None
    except (OSError, StreamTerminatedError) as error:
        raise RequestTimedOutError from error


def error_of(error: GRPCError) -> EtcdError:
    """Converts a gRPC error to the EtcdError with the same message."""
    message = error.message or ""
    kind = ERROR_CLASSES.get(message) or error_class(error.status.value, message, prefix="")
    return kind()
